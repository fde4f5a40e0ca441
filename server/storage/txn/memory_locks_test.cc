#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

class MemoryLocksTest : public TxnStorageTest {
 protected:
  void Lock(uint64_t start_ts, const std::string& key) {
    PessimisticLockRequest request = LockOf(start_ts, key);
    request.set_min_commit_ts(start_ts + 1);
    ASSERT_EQ(Call<PessimisticLockResponse>(request).errors_size(), 0);
  }
  // The transaction that another one finds on the key; 0 if it gets the lock itself.
  uint64_t HolderOf(const std::string& key) {
    PessimisticLockRequest request = LockOf(900, key);
    request.set_wait_timeout(-1);
    const auto response = Call<PessimisticLockResponse>(request);
    return response.errors().empty() ? 0 : response.errors(0).locked().lock_version();
  }
  PrewriteResponse PrewriteLocked(uint64_t start_ts, const std::string& key) {
    PrewriteRequest request = Puts(start_ts, {key});
    request.set_for_update_ts(start_ts);
    request.add_pessimistic_actions(PrewriteRequest::DO_PESSIMISTIC_CHECK);
    return Call<PrewriteResponse>(request);
  }
  void Release(uint64_t start_ts, const std::vector<std::string>& keys) {
    PessimisticRollbackRequest request;
    request.set_start_version(start_ts);
    request.set_for_update_ts(start_ts);
    for (const std::string& key : keys) request.add_keys(key);
    ASSERT_EQ(Call<PessimisticRollbackResponse>(request).errors_size(), 0);
  }
  std::vector<std::string> LockedKeys() {
    ScanLockRequest request;
    request.set_max_version(1000);
    const auto response = Call<ScanLockResponse>(request);
    std::vector<std::string> keys;
    for (const LockInfo& lock : response.locks()) keys.push_back(lock.key());
    return keys;
  }
};

TEST_F(MemoryLocksTest, ALockThatIsReleasedSoonIsNeverWritten) {
  Lock(10, "a");
  EXPECT_EQ(HolderOf("a"), 10);
  Release(10, {"a"});
  scheduler_.RunFor(seconds(5));
  EXPECT_EQ(engine_.writes, 0);
  EXPECT_EQ(HolderOf("a"), 0);
}

TEST_F(MemoryLocksTest, ThePrewriteReplacesItForGood) {
  Lock(10, "a");
  EXPECT_EQ(PrewriteLocked(10, "a").errors_size(), 0);
  EXPECT_FALSE(Commit(10, 11, "a").has_error());
  scheduler_.RunFor(seconds(5));
  EXPECT_EQ(engine_.writes, 2);
  EXPECT_THAT(LockedKeys(), testing::IsEmpty());
}

TEST_F(MemoryLocksTest, AnOldLockIsReplicatedAndSurvivesAnElection) {
  Lock(10, "a");
  scheduler_.RunFor(milliseconds(700));
  Lock(20, "b");
  EXPECT_EQ(Entries(engine::Cf::kLock), 1);
  engine_.NextTerm();
  EXPECT_EQ(HolderOf("a"), 10);
  EXPECT_EQ(HolderOf("b"), 0);
}

TEST_F(MemoryLocksTest, ALostLockFailsThePrewriteOnlyIfTheKeyWasWritten) {
  Lock(10, "a");
  Lock(10, "b");
  engine_.NextTerm();
  Write(21, "b", "other");
  EXPECT_EQ(PrewriteLocked(10, "a").errors_size(), 0);
  EXPECT_THAT(PrewriteLocked(10, "b").errors(0).abort(), HasSubstr("PessimisticLockNotFound"));
}

TEST_F(MemoryLocksTest, ALockOfAnEarlierTermIsNeverReplicated) {
  Lock(10, "a");
  engine_.NextTerm();
  EXPECT_THAT(LockedKeys(), testing::IsEmpty());
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(engine_.writes, 0);
}

TEST_F(MemoryLocksTest, TheLocksOfAClientThatLocksAKeyTwiceAreReplicated) {
  Call<PessimisticLockResponse>(LockOf(10, "a"));
  EXPECT_EQ(Entries(engine::Cf::kLock), 1);
}

TEST_F(MemoryLocksTest, LockingAgainDoesNotPutOffReplication) {
  for (int i = 0; i < 4; ++i) {
    PessimisticLockRequest request = LockOf(10, "a");
    request.set_for_update_ts(10 + i);
    request.set_min_commit_ts(11 + i);
    Call<PessimisticLockResponse>(request);
    scheduler_.RunFor(milliseconds(200));
  }
  EXPECT_EQ(Entries(engine::Cf::kLock), 1);
}

TEST_F(MemoryLocksTest, SlowReplicationDoesNotPileUp) {
  Lock(10, "a");
  engine_.hold_writes = true;
  scheduler_.RunFor(milliseconds(1400));
  EXPECT_EQ(storage_.running(), 1);
  engine_.ApplyHeld();
}

TEST_F(MemoryLocksTest, AHandoverWaitsUntilAllLocksAreReplicated) {
  Lock(10, "a");
  EXPECT_FALSE(engine_.MayHandOver());
  Lock(20, "b");
  EXPECT_EQ(Entries(engine::Cf::kLock), 1) << "new locks are written at once";
  scheduler_.RunFor(LockReplicator::kInterval);
  EXPECT_TRUE(engine_.MayHandOver());
  EXPECT_EQ(Entries(engine::Cf::kLock), 2);
  scheduler_.RunFor(seconds(2));
  Lock(30, "c");
  EXPECT_EQ(Entries(engine::Cf::kLock), 2) << "the transfer has failed";
}

TEST_F(MemoryLocksTest, LocksThatCannotBeReplicatedAreDropped) {
  Lock(10, "a");
  engine_.loses_writes = true;
  scheduler_.RunFor(MemoryLocks::kMaxAge + seconds(1));
  EXPECT_TRUE(engine_.MayHandOver());
}

TEST_F(MemoryLocksTest, CommandsOnRangesSeeThem) {
  Lock(10, "a");
  Call<PrewriteResponse>(Puts(20, {"b"}));
  Lock(10, "c");
  Lock(30, "d");
  EXPECT_THAT(LockedKeys(), testing::ElementsAre("a", "b", "c", "d"));
  Release(10, {});
  EXPECT_THAT(LockedKeys(), testing::ElementsAre("b", "d"));
  DeleteRangeRequest request;
  request.set_start_key("c");
  Call<DeleteRangeResponse>(request);
  EXPECT_THAT(LockedKeys(), testing::ElementsAre("b"));
}

TEST_F(MemoryLocksTest, TheSettingTurnsThemOff) {
  storage_.settings().memory_locks = false;
  Lock(10, "a");
  EXPECT_EQ(Entries(engine::Cf::kLock), 1);
}

TEST(MemoryLockTable, ALockDoesNotSurviveASplit) {
  const MemoryLock lock{TxnKey("a"), {}, RegionId(1), /*term=*/6, /*version=*/2};
  EXPECT_TRUE(lock.ValidIn({.id = RegionId(1), .version = 2, .term = 6}));
  EXPECT_FALSE(lock.ValidIn({.id = RegionId(1), .version = 3, .term = 6}));
  EXPECT_FALSE(lock.ValidIn({.id = RegionId(2), .version = 2, .term = 6}));
}

TEST(MemoryLockTable, IsBounded) {
  MemoryLocks table;
  size_t added = 0;
  for (; added < 100'000; ++added) {
    const MemoryLock lock{TxnKey(std::to_string(added)), {.primary = std::string(8000, 'p')}};
    if (!table.Add({}, {&lock, 1}, MonotonicTime())) break;
  }
  EXPECT_GT(added, 1000);
  EXPECT_LT(added * 8000, MemoryLocks::kMaxBytes);
}

}  // namespace
}  // namespace tikv::server::txn_testing
