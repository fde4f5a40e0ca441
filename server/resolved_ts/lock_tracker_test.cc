#include "server/resolved_ts/lock_tracker.h"

#include <gtest/gtest.h>

#include "lib/engine/mem/mem_engine.h"
#include "lib/env/posix/file_system.h"
#include "server/codec/records.h"

namespace tikv::server {
namespace {

class LockTrackerTest : public testing::Test {
 protected:
  // A `start_ts` of 0 unlocks.
  void Write(const std::string& key, uint64_t start_ts, bool reported = true,
             RecordType type = RecordType::kPut) {
    WriteCommand command;
    start_ts == 0 ? command.Delete(engine::Cf::kLock, key)
                  : command.Put(engine::Cf::kLock, key, LockRecord{type, key, start_ts}.Encode());
    engine::WriteBatch batch;
    ASSERT_TRUE(WriteCommand::AppendTo(command.encoded(), &batch).ok());
    ASSERT_TRUE(engine_->Write(&batch).ok());
    std::string_view encoded = command.encoded();
    if (reported) tracker_.OnApplied(*WriteOperation::Take(&encoded));
  }
  uint64_t Oldest(uint64_t below = UINT64_MAX) {
    for (;; ++scans_) {
      const uint64_t oldest = tracker_.Oldest(below)->value_or(TrackedLock()).start_ts;
      if (!tracker_.needs_scan()) return oldest;
      EXPECT_TRUE(tracker_.Scan().ok());
    }
  }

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

}  // namespace
}  // namespace tikv::server
