#include "server/resolved_ts/lock_tracker.h"

#include <gtest/gtest.h>

#include "lib/engine/mem/mem_engine.h"
#include "lib/env/posix/file_system.h"
#include "server/codec/records.h"
#include "server/resolved_ts/lock_report.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {
namespace {

class LockTrackerTest : public testing::Test {
 protected:
  // A `start_ts` of 0 unlocks.
  void Write(const std::string& key, uint64_t start_ts, bool reported = true,
             RecordType type = RecordType::kPut, const std::string& primary = "",
             uint64_t floor = 0) {
    LockRecord lock{type, primary.empty() ? key : primary, start_ts};
    lock.commit_floor = floor;
    WriteCommand command;
    start_ts == 0 ? command.Delete(engine::Cf::kLock, key)
                  : command.Put(engine::Cf::kLock, key, lock.Encode());
    engine::WriteBatch batch;
    ASSERT_TRUE(WriteCommand::AppendTo(command.encoded(), &batch).ok());
    ASSERT_TRUE(engine_->Write(&batch).ok());
    std::string_view encoded = command.encoded();
    if (reported) tracker_.OnApplied(*WriteOperation::Take(&encoded));
  }
  uint64_t Oldest(uint64_t below = UINT64_MAX) {
    for (;; ++scans_) {
      const uint64_t oldest = tracker_.Oldest(below, pushed_)->value_or(TrackedLock()).limit_ts;
      if (!tracker_.needs_scan()) return oldest;
      EXPECT_TRUE(tracker_.Scan().ok());
    }
  }

  void Push(uint64_t start_ts, const std::string& primary, uint64_t ts) {
    const std::vector<std::pair<TxnId, uint64_t>> pushes = {{TxnId::Of(start_ts, primary), ts}};
    for (int round = 0; round < 2; ++round) pushed_.Update(pushes, {});
  }

  PushedTransactions pushed_;
  PosixFileSystem files_;
  std::unique_ptr<engine::KvEngine> engine_ = engine::NewMemEngine(&files_);
  LockTracker tracker_{engine_.get(), /*max_bytes=*/8 << 10};
  int scans_ = 0;
};

TEST_F(LockTrackerTest, ScansOnceAndThenFollowsTheWrites) {
  Write("before the start", 20, /*reported=*/false);
  EXPECT_EQ(Oldest(), 20U);
  Write("a", 10);
  Write("b", 5, /*reported=*/true, RecordType::kPessimistic);
  EXPECT_EQ(Oldest(), 10U);
  EXPECT_EQ(Oldest(10), 0U);
  Write("a", 0);
  EXPECT_EQ(Oldest(), 20U);
  EXPECT_EQ(scans_, 1);
}

TEST_F(LockTrackerTest, LocksThatVanishUnreportedHoldNothing) {
  Write("a", 10);
  Write("b", 11);
  Write("a", 0, /*reported=*/false);
  Write("b", 30);
  EXPECT_EQ(Oldest(), 30U);
}

TEST_F(LockTrackerTest, StaysExactBeyondItsMemory) {
  for (uint64_t ts = 300; ts > 0; --ts) Write(std::to_string(ts), ts);
  for (uint64_t ts = 1; ts <= 300; ++ts) {
    ASSERT_EQ(Oldest(), ts);
    Write(std::to_string(ts), 0, /*reported=*/ts % 2 == 0);
  }
  EXPECT_EQ(Oldest(), 0U);
  EXPECT_GT(scans_, 1);
}

TEST_F(LockTrackerTest, APushHoldsOnlyForItsOwnTransaction) {
  Write("a", 10);
  Write("b", 10);
  Push(10, "a", 50);
  EXPECT_EQ(Oldest(), 10U);
  Write("b", 0);
  EXPECT_EQ(Oldest(), 50U);
  Write("a", 0, /*reported=*/false);
  Write("a", 20);
  EXPECT_EQ(Oldest(), 20U) << "the entry of a lock that is gone must not hide the next";
}

TEST_F(LockTrackerTest, ALargeTransactionIsPushedAndLeavesRoomForOthers) {
  for (int i = 0; i < 1000; ++i) Write(std::to_string(i), 10, true, RecordType::kPut, "p");
  Push(10, "p", 500);
  EXPECT_EQ(Oldest(), 500U);
  for (uint64_t ts = 100; ts < 200; ++ts) {
    Write("small" + std::to_string(ts), ts);
    EXPECT_EQ(Oldest(), ts);
    Write("small" + std::to_string(ts), 0);
  }
  EXPECT_EQ(scans_, 1);
  for (int i = 1; i < 1000; ++i) Write(std::to_string(i), 0);
  EXPECT_EQ(Oldest(), 500U);
  Write("0", 0);
  EXPECT_EQ(Oldest(), 0U);
}

TEST_F(LockTrackerTest, AReportHasOnlyOldLocksThatAreStillThere) {
  Oldest();
  Write(TxnKey("write").encoded, 10);
  Write(TxnKey("pessimistic").encoded, 11, true, RecordType::kPessimistic);
  Write(TxnKey("vanished").encoded, 12);
  Write(TxnKey("vanished").encoded, 0, /*reported=*/false);
  Write("raw", 13);
  Write(TxnKey("young").encoded, 20);
  const replicapb::PatrolResponse report = LockReporter(&tracker_).Report(20).value();
  ASSERT_EQ(report.locks_size(), 2);
  EXPECT_EQ(report.locks(0).key(), "write");
  EXPECT_EQ(report.locks(1).kind(), replicapb::PatrolResponse::Lock::PESSIMISTIC);
  EXPECT_FALSE(report.partial());
}

TEST_F(LockTrackerTest, ReportsTakeTurnsAmongTooManyTransactions) {
  LockTracker roomy(engine_.get());
  for (int ts = 1; ts <= LockReporter::kMaxLocks + 5; ++ts) {
    Write(TxnKey(std::to_string(ts)).encoded, ts, /*reported=*/false);
  }
  ASSERT_TRUE(roomy.Scan().ok());
  LockReporter reporter(&roomy);
  for (const int count : {LockReporter::kMaxLocks, 5, LockReporter::kMaxLocks}) {
    const replicapb::PatrolResponse report = reporter.Report(UINT64_MAX).value();
    EXPECT_EQ(report.locks_size(), count);
    EXPECT_TRUE(report.partial());
  }
}

TEST_F(LockTrackerTest, ALateLockHoldsFromItsFloor) {
  Write("a", 5, true, RecordType::kPessimistic, "p");
  Write("a", 5, true, RecordType::kPut, "p", 70);
  Write("b", 5, true, RecordType::kPut, "p", 90);
  EXPECT_EQ(Oldest(), 70U);
  Write("a", 0);
  EXPECT_EQ(Oldest(), 90U);
  EXPECT_EQ(Oldest(80), 0U);
}

TEST_F(LockTrackerTest, ManyMidsizeTransactionsCanAllBePushed) {
  for (uint64_t ts = 1; ts <= 40; ++ts) {
    for (int i = 0; i < 300; ++i)
      Write(std::to_string(i) + "/" + std::to_string(ts), ts, false, RecordType::kPut, "p");
    Push(ts, "p", 500);
  }
  LockTracker tracker(engine_.get(), /*max_bytes=*/512 << 10);
  ASSERT_TRUE(tracker.Scan().ok());
  EXPECT_EQ(tracker.Oldest(UINT64_MAX, pushed_)->value().limit_ts, 500U);
  EXPECT_FALSE(tracker.needs_scan());
}

TEST_F(LockTrackerTest, ALockThatFoundNoRoomCanBePushedOnceThereIsSome) {
  Oldest();
  for (uint64_t ts = 100; ts < 1100; ++ts) Write(std::to_string(ts), ts);
  Write("late", 10);
  for (uint64_t ts = 100; ts < 1100; ++ts) Write(std::to_string(ts), 0);
  Push(10, "late", 500);
  ASSERT_TRUE(LockReporter(&tracker_).Report(UINT64_MAX).ok());
  EXPECT_EQ(Oldest(), 500U);
}

}  // namespace
}  // namespace tikv::server
