#include "pd/gc/range_changes.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "protocol/range_change.h"

namespace tikv::pd {
namespace {

using protocol::RangeChange;

class RangeChangesTest : public testing::Test {
 protected:
  void Trim(uint64_t safe_point) {
    meta::RangeResult records{.revision = ++revision_};
    for (const auto& [name, change] : log_) records.kvs.push_back({name, change.Encode()});
    for (const meta::Txn& txn : TrimRangeChanges(records, safe_point)) {
      EXPECT_LE(txn.then.size(), 128u);
      EXPECT_EQ(txn.when.size(), txn.then.size());
      for (const meta::Op& op : txn.then) {
        log_.erase(op.range.key);
        if (op.kind == meta::Op::Kind::kPut)
          log_[op.range.key] = RangeChange::Decode(op.value).value();
      }
    }
  }
  bool Covers(const RangeChange& change) const {
    return std::ranges::any_of(log_, [&](const auto& record) {
      const RangeChange& kept = record.second;
      return kept.deletion == change.deletion && kept.begin_ts <= change.begin_ts &&
             kept.end_ts >= change.end_ts && kept.start <= change.start &&
             (kept.end.empty() || (!change.end.empty() && kept.end >= change.end));
    });
  }

  std::map<std::string, RangeChange> log_;
  int64_t revision_ = 0;
};

TEST_F(RangeChangesTest, DropsWhatEndedBeforeTheSafePoint) {
  for (uint64_t ts = 0; ts < 300; ++ts) log_[std::to_string(ts)] = {"a", "b", true, 0, ts};
  Trim(299);
  EXPECT_EQ(log_.size(), 1u);
  EXPECT_TRUE(log_.contains("299"));
}

TEST_F(RangeChangesTest, MergingLosesNothingAndSparesWideGaps) {
  std::vector<RangeChange> all;
  for (uint64_t ts = 1; ts <= 6000; ++ts) {
    const std::string key = fmt::format("{}{:04}", ts % 2 == 0 ? 'a' : 'z', ts * 7919 % 10000);
    all.push_back({key, ts % 2000 == 1 ? "" : key + "x", ts % 3 == 0, ts, ts + 5});
    log_[std::to_string(ts)] = all.back();
    if (ts % 1500 != 0) continue;
    Trim(0);
    EXPECT_LE(log_.size(), kMaxRangeChanges);
    EXPECT_EQ(log_[std::to_string(ts)], all.back());
  }
  for (const RangeChange& change : all) ASSERT_TRUE(Covers(change)) << change.begin_ts;
  for (const bool deletion : {false, true})
    EXPECT_FALSE(Covers({"m", "n", deletion, UINT64_MAX, 0}));
}

TEST_F(RangeChangesTest, LeavesWhatItCannotRead) {
  const std::string bytes = RangeChange{"start", ""}.Encode();
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_TRUE(TrimRangeChanges({.kvs = {{"name", bytes.substr(0, size)}}}, 9).empty());
}

}  // namespace
}  // namespace tikv::pd
