// Cleaning among thousands of groups, and calls that overlap with a file operation.
#include <gtest/gtest.h>

#include "lib/base/check.h"
#include "lib/raftlog/raft_log.h"
#include "lib/sim/file_system.h"

namespace tikv::raftlog {
namespace {

class ManyGroupsTest : public ::testing::Test {
 protected:
  static constexpr GroupId kBusy = 1'000'000;
  static constexpr uint64_t kSegmentBytes = 256 << 10;

  ManyGroupsTest() { Open(); }

  void Open() {
    const Options options{
        .dir = "/log", .segment_bytes = kSegmentBytes, .cache_bytes = 4096, .max_segments = 3};
    auto log = RaftLog::Open(&fs_, options, Random(++lives_));
    CHECK_OK(log);
    log_ = *std::move(log);
  }
  void Write() { CHECK_OK(log_->Append(&batch_, /*sync=*/true)); }

  // Groups 1 to `count`; the odd ones have entries.
  void AddIdleGroups(GroupId count) {
    for (GroupId id = 1; id <= count; ++id) {
      batch_.CompactTo(id, 5, 5);
      batch_.SetHardState(id, {.term = 6, .vote = id});
      batch_.Put(id, "peer", std::to_string(id));
      if (id % 2 == 1) batch_.AppendEntry(id, 6, 6, std::to_string(id));
      if (id % 100 == 0 || id == count) Write();
    }
  }
  void CheckIdleGroups(GroupId count) {
    for (GroupId id = 1; id <= count; ++id) {
      ASSERT_EQ(log_->GetHardState(id), (HardState{.term = 6, .vote = id}));
      ASSERT_EQ(log_->Get(id, "peer"), std::to_string(id));
      ASSERT_EQ(log_->FirstIndex(id), 6u);
      ASSERT_EQ(DataOf(id), id % 2 == 1 ? std::to_string(id) : "");
    }
  }
  // One more entry of a group that keeps only its last.  Returns what cleaning wrote meanwhile.
  uint64_t AppendToBusyGroup() {
    const uint64_t before = log_->Stats().rewritten_bytes, last = log_->LastIndex(kBusy);
    batch_.CompactTo(kBusy, last, 1);
    batch_.AppendEntry(kBusy, last + 1, 1, std::string(30'000, 'b'));
    Write();
    return log_->Stats().rewritten_bytes - before;
  }
  std::string DataOf(GroupId id) {
    std::string all;
    const auto add = [&](uint64_t, uint64_t, std::string_view data) { all += data; };
    const absl::Status s =
        log_->Read(id, log_->FirstIndex(id), log_->LastIndex(id) + 1, UINT64_MAX, add);
    return s.ok() ? all : s.ToString();
  }

  sim::SimFileSystem fs_{Random(1)};
  uint64_t lives_ = 0;
  std::unique_ptr<RaftLog> log_;
  LogBatch batch_;
};

TEST_F(ManyGroupsTest, IdleGroupsMoveRarelyAndAFewAtATime) {
  AddIdleGroups(3000);
  const uint64_t idle_bytes = log_->Stats().written_bytes;
  uint64_t largest_step = 0;
  for (int i = 0; i < 500; ++i) largest_step = std::max(largest_step, AppendToBusyGroup());
  const LogStats stats = log_->Stats();
  EXPECT_GT(stats.rewritten_bytes, idle_bytes);
  EXPECT_LT(stats.rewritten_bytes, stats.written_bytes / 30);
  EXPECT_LT(largest_step, idle_bytes / 3);
  EXPECT_LT(stats.segments, 25u);
  EXPECT_EQ(stats.groups, 3001u);
  EXPECT_EQ(stats.entries, 1501u);
  CheckIdleGroups(3000);
}

TEST_F(ManyGroupsTest, ACrashBetweenTwoStepsOfAMoveLosesNothing) {
  AddIdleGroups(2000);
  int crashes = 0;
  for (int i = 0; i < 200 && crashes < 2; ++i) {
    if (AppendToBusyGroup() < 1000) continue;
    ++crashes;
    log_.reset();
    fs_.Crash();
    Open();
    CheckIdleGroups(2000);
  }
  EXPECT_EQ(crashes, 2);
}

// Moving a segment that is all in use frees nothing.
TEST_F(ManyGroupsTest, ALogWithoutGarbageIsNotRewrittenOverAndOver) {
  constexpr uint64_t kGroups = 400, kBytes = 30'000;
  for (GroupId id = 1; id <= kGroups; ++id) {
    batch_.AppendEntry(id, 1, 1, std::string(kBytes, 'x'));
    Write();
  }
  EXPECT_LT(log_->Stats().rewritten_bytes, kGroups * kBytes / 3);
  EXPECT_GE(log_->OlderThan(0).size(), kGroups - 8) << "their owner has to compact them";
}

TEST_F(ManyGroupsTest, OlderThanNamesEachOfManyGroupsOnce) {
  AddIdleGroups(5000);
  for (int i = 0; i < 20; ++i) AppendToBusyGroup();
  EXPECT_TRUE(log_->OlderThan(log_->Stats().disk_bytes).empty());
  std::vector<std::pair<GroupId, uint64_t>> expected;
  for (GroupId id = 1; id <= 5000; id += 2) expected.emplace_back(id, 6);
  EXPECT_EQ(log_->OlderThan(kSegmentBytes), expected);
}

TEST_F(ManyGroupsTest, ReadersGetInDuringEveryFileOperationOfTheAppender) {
  AddIdleGroups(10);
  AppendToBusyGroup();
  int operations = 0;
  bool inside = false;
  fs_.FailWhen([&](const sim::DiskAccess&) {
    if (std::exchange(inside, true)) return false;
    ++operations;
    CheckIdleGroups(10);
    EXPECT_EQ(DataOf(kBusy).size(), 30'000u);
    inside = false;
    return false;
  });
  for (int i = 0; i < 40; ++i) AppendToBusyGroup();
  fs_.FailWhen(nullptr);
  EXPECT_GT(operations, 80);
  EXPECT_GT(log_->Stats().rewritten_bytes, 0u);
}

TEST_F(ManyGroupsTest, AReadFromDiskSurvivesCompactionAndTheRetirementOfItsSegment) {
  batch_.AppendEntry(1, 1, 1, "on disk, ");
  Write();
  AppendToBusyGroup();  // Larger than the cache.
  batch_.AppendEntry(1, 2, 1, "in the cache");
  Write();
  bool interrupted = false;
  fs_.FailWhen([&](const sim::DiskAccess&) {
    if (std::exchange(interrupted, true)) return false;
    batch_.CompactTo(1, 2, 1);
    for (int i = 0; i < 60; ++i) AppendToBusyGroup();
    return false;
  });
  EXPECT_EQ(DataOf(1), "on disk, in the cache");
  fs_.FailWhen(nullptr);
  EXPECT_FALSE(fs_.Exists("/log/0000000000000001.raftlog"));
  EXPECT_EQ(DataOf(1), "");
}

}  // namespace
}  // namespace tikv::raftlog
