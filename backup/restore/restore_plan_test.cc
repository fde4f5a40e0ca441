#include "backup/restore/restore_plan.h"

#include <gtest/gtest.h>

namespace tikv::client {
namespace {

std::string RangesText(const RangeSet& ranges) {
  std::string text;
  for (const auto& [start, end] : ranges.ranges())
    text.append("[").append(start).append(",").append(end).append(")");
  return text;
}

// A full backup at 10 and an increment at 20, with segments [,m) and [m,).
class RestorePlanTest : public testing::Test {
 protected:
  RestorePlanTest() {
    for (BackupDetails& details : details_) {
      details.checksums.Add({"", "m"}, {1, 1, 1});
      details.checksums.Add({"m", ""}, {2, 2, 2});
    }
  }
  void Change(const protocol::RangeChange& change) {
    details_[1].changes.push_back(change);
    details_[1].copied.Add({change.start, change.end});
    details_[1] = BackupDetails::Decode(details_[1].Encode()).value();
  }
  std::string Steps(uint64_t ts, const KeyMapping& keys = {}, const LogPiece& log = {}) {
    plan_ = RestorePlan::Of({{&full_, &increment_}, ts}, details_, keys, log);
    std::string text;
    for (const RestoreStep& step : plan_.steps) {
      text += step.backup->name + "/" + step.part + RangesText(step.ranges);
      text += step.checksum ? "=" + std::to_string(step.checksum->keys) + " " : " ";
    }
    return text;
  }

  const Manifest full_{.name = "f", .ts = 10};
  const Manifest increment_{.name = "i", .ts = 20, .parent = "f", .parent_ts = 10};
  std::vector<BackupDetails> details_{2};
  RestorePlan plan_;
};

TEST_F(RestorePlanTest, ADeletionAppliesFromItsTimeOn) {
  Change({"b", "c", true, 14, 15});
  EXPECT_EQ(Steps(13), "f/txn[,)=3 i/txn[,) ");
  EXPECT_EQ(RangesText(plan_.inexact), "[b,c)");
  EXPECT_EQ(Steps(16), "f/txn[,b)[c,)=2 i/changed[b,c) i/txn[,) ");
  EXPECT_EQ(RangesText(plan_.inexact), "");
  EXPECT_EQ(RangesText(plan_.compared), "[m,)");
  EXPECT_FALSE(plan_.Compares(plan_.steps[0]));
  EXPECT_EQ(Steps(20), "f/txn[,b)[c,) i/changed[b,c) i/txn[,)=3 ");
  EXPECT_TRUE(plan_.Compares(plan_.steps[0]));
}

TEST_F(RestorePlanTest, AnImportDoesNotBringALaterDeletionForward) {
  Change({"a", "d", false, 11, 12});
  Change({"b", "c", true, 14, 15});
  EXPECT_EQ(Steps(13), "f/txn[,a)[b,c)[d,)=2 i/changed[a,b)[c,d) i/txn[,) ");
}

TEST_F(RestorePlanTest, AChangeDuringTheBackupIsNotCompared) {
  Change({"b", "c", false, 21, 22});
  EXPECT_EQ(Steps(20), "f/txn[,) i/txn[,)=2 ");
}

TEST_F(RestorePlanTest, AMergedDeletionAppliesOnlyOnceItHasEnded) {
  Change({"b", "c", true, 5, 15});
  EXPECT_EQ(Steps(13), "f/txn[,)=3 i/txn[,) ");
}

TEST_F(RestorePlanTest, MovedKeysHaveNoChecksum) {
  const KeyMapping keys = KeyMapping::Of("a/", "\xff", {}, 0);
  EXPECT_EQ(Steps(20, keys), "f/txn[a/,a0) i/txn[a/,a0) ");
  EXPECT_EQ(keys.Apply(KeyRange{"a/x", "a0"}), (KeyRange{"\xffx", ""}));
  EXPECT_EQ(KeyMapping::Of("x\1\1\xff", "", {}, 4).from.end, std::string("x\1\2\0", 4));
}

TEST_F(RestorePlanTest, ACopyInTheLogReplacesEarlierBackupsAndRows) {
  LogPiece log{20, 50, {{{.name = "c", .ts = 40, .parent = "log", .parent_ts = 30}}}};
  log.ranges[0].details.changes.push_back({"m", "", true, 35, 36});
  log.ranges[0].details.copied.Add({"m", ""});
  EXPECT_EQ(Steps(20, {}, log), "f/txn[,m) i/txn[,m)=1 c/changed[m,) c/txn[m,) ");
  EXPECT_EQ(RangesText(plan_.log_rows.at(20)), "[,m)");
  EXPECT_EQ(RangesText(plan_.log_rows.at(40)), "[m,)");
  EXPECT_EQ(plan_.history_start_ts, 30U);
  EXPECT_TRUE(plan_.inexact.empty());
  log.to_ts = 34;
  EXPECT_EQ(Steps(20, {}, log), "f/txn[,) i/txn[,)=3 ");
  EXPECT_EQ(RangesText(plan_.log_rows.at(20)), "[,)");
  EXPECT_EQ(RangesText(plan_.inexact), "[m,)");
}

}  // namespace
}  // namespace tikv::client
