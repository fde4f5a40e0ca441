#include "server/importer/duplicate_scanner.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/memcomparable.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"
#include "server/storage/testing/fake_replicated_engine.h"

namespace tikv::server {
namespace {

using testing::ElementsAre;

class DuplicateScannerTest : public testing::Test {
 protected:
  DuplicateScannerTest() { request_.set_min_commit_ts(10); }

  void Commit(std::string_view key, uint64_t ts, RecordType type, std::string value = "v") {
    const auto at = [key](uint64_t version) {
      std::string stored = DataKey(EncodeMemcomparable(key));
      AppendTimestamp(&stored, version);
      return stored;
    };
    WriteRecord record;
    record.type = type;
    record.start_ts = ts - 1;
    engine::WriteBatch batch;
    if (value.size() > kMaxShortValue) {
      batch.Put(engine::Cf::kDefault, at(record.start_ts), value);
    } else if (type == RecordType::kPut) {
      record.short_value = std::move(value);
    }
    batch.Put(engine::Cf::kWrite, at(ts), record.Encode());
    ASSERT_TRUE(engine_.kv().Write(&batch).ok());
  }
  void Put(std::string_view key, uint64_t ts, std::string value = "v") {
    Commit(key, ts, RecordType::kPut, std::move(value));
  }

  // Returns "key@commit_ts=value" for each pair.
  std::vector<std::string> Duplicates() {
    RegionView view;
    engine_.TryLocalRead({}, ReadMode::kSnapshot, &view);
    DuplicateScanner scanner(std::move(view), request_);
    std::vector<std::string> found;
    for (scans_ = 0; !scanner.done(); ++scans_) {
      import_sstpb::DuplicateDetectResponse response;
      CHECK(scanner.Scan(&response).ok());
      for (const import_sstpb::KvPair& pair : response.pairs()) {
        found.push_back(fmt::format("{}@{}={}", pair.key(), pair.commit_ts(), pair.value()));
      }
    }
    return found;
  }

  FakeReplicatedEngine engine_;
  import_sstpb::DuplicateDetectRequest request_;
  int scans_ = 0;
};

TEST_F(DuplicateScannerTest, ReportsNewVersionsAndTheOneTheyReplace) {
  for (const uint64_t ts : {4, 10, 20, 30}) Put("dup", ts);
  for (const uint64_t ts : {4, 10}) Put("old", ts);
  Put("single", 20);
  EXPECT_THAT(Duplicates(), ElementsAre("dup@30=v", "dup@20=v", "dup@10=v"));
}

TEST_F(DuplicateScannerTest, ADeletionSeparatesVersionsButLocksAndRollbacksDoNot) {
  for (const char* key : {"deleted", "locked"}) {
    Put(key, 4);
    Put(key, 30);
  }
  Commit("deleted", 20, RecordType::kDelete);
  Commit("locked", 8, RecordType::kRollback);
  Commit("locked", 20, RecordType::kLock);
  EXPECT_THAT(Duplicates(), ElementsAre("locked@30=v", "locked@4=v"));
}

TEST_F(DuplicateScannerTest, HonorsTheRangeAndKeyOnly) {
  for (const char* key : {"a", "b", "c"}) {
    Put(key, 20);
    Put(key, 30);
  }
  request_.set_start_key("b");
  request_.set_end_key("c");
  request_.set_key_only(true);
  EXPECT_THAT(Duplicates(), ElementsAre("b@30=", "b@20="));
}

TEST_F(DuplicateScannerTest, LongValuesOfOneKeyAreSpreadOverResponses) {
  const std::string value(400 << 10, 'x');
  for (uint64_t ts = 20; ts < 34; ts += 2) Put("k", ts, value);
  const std::vector<std::string> found = Duplicates();
  ASSERT_EQ(found.size(), 7u);
  EXPECT_TRUE(found.back() == "k@20=" + value);
  EXPECT_EQ(scans_, 3);
}

}  // namespace
}  // namespace tikv::server
