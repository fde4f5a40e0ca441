// Shared locks in every command that can meet one.
#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

std::vector<uint64_t> StartsOf(const LockInfo& lock) {
  std::vector<uint64_t> starts;
  for (const LockInfo& holder : lock.shared_lock_infos()) starts.push_back(holder.lock_version());
  return starts;
}

class SharedLockTest : public TxnStorageTest {
 protected:
  void Share(uint64_t start_ts, const std::string& key = "k") {
    const auto response = Call<PessimisticLockResponse>(SharedLockOf(start_ts, key));
    ASSERT_EQ(response.ShortDebugString(), "");
  }
  static PrewriteRequest SharedPrewrite(uint64_t start_ts) {
    PrewriteRequest request = Puts(start_ts, {"k"});
    request.set_primary_lock("primary" + std::to_string(start_ts));
    request.set_for_update_ts(start_ts);
    request.mutable_mutations(0)->set_op(SharedLock);
    request.add_pessimistic_actions(PrewriteRequest::DO_PESSIMISTIC_CHECK);
    return request;
  }
  void Prewrite(uint64_t start_ts) {
    ASSERT_THAT(Call<PrewriteResponse>(SharedPrewrite(start_ts)).errors(), IsEmpty());
  }
  // Without keys, the request covers the whole region.
  void GiveUp(uint64_t start_ts, const std::vector<std::string>& keys = {"k"}) {
    PessimisticRollbackRequest request;
    request.set_start_version(start_ts);
    request.set_for_update_ts(start_ts);
    for (const std::string& key : keys) request.add_keys(key);
    ASSERT_THAT(Call<PessimisticRollbackResponse>(request).errors(), IsEmpty());
  }
  // The first lock of the region; empty if there is none.
  LockInfo FirstLock(uint64_t max_version = kMaxTimestamp) {
    ScanLockRequest request;
    request.set_max_version(max_version);
    const auto response = Call<ScanLockResponse>(request);
    return response.locks().empty() ? LockInfo() : response.locks(0);
  }
  KeyError WithoutWaiting(PessimisticLockRequest request) {
    request.set_wait_timeout(-1);
    const auto response = Call<PessimisticLockResponse>(request);
    return response.errors().empty() ? KeyError() : response.errors(0);
  }
};

TEST_F(SharedLockTest, APessimisticPrewriteSparesTheHolders) {
  PessimisticLockRequest holder = SharedLockOf(10, "k");
  holder.set_lock_ttl(3000);
  Call<PessimisticLockResponse>(holder);
  PrewriteRequest request = Puts(11, {"k"});
  request.set_for_update_ts(11);
  request.add_pessimistic_actions(PrewriteRequest::SKIP_PESSIMISTIC_CHECK);
  const auto response = Call<PrewriteResponse>(request);
  ASSERT_EQ(response.errors_size(), 1);
  EXPECT_EQ(response.errors(0).locked().shared_lock_infos(0).lock_ttl(), 3000u);
}

TEST_F(SharedLockTest, HoldersCommitInAnyOrderAndNeverBlockReaders) {
  Write(5, "k", "v");
  for (const uint64_t start_ts : {12, 10, 11, 10}) Share(start_ts);
  Prewrite(10);
  Prewrite(10);
  Prewrite(11);
  const LockInfo lock = FirstLock();
  EXPECT_EQ(lock.lock_type(), SharedLock);
  ASSERT_THAT(StartsOf(lock), ElementsAre(10, 11, 12));
  EXPECT_EQ(lock.shared_lock_infos(0).lock_type(), kvrpcpb::Lock);
  EXPECT_EQ(lock.shared_lock_infos(2).lock_type(), PessimisticLock);
  EXPECT_EQ(lock.shared_lock_infos(2).primary_lock(), "primary12");
  EXPECT_EQ(lock.shared_lock_infos(2).key(), "k");
  EXPECT_EQ(Get(50, "k"), "v");

  EXPECT_FALSE(Commit(11, 30, "k").has_error());
  Prewrite(12);
  EXPECT_FALSE(Commit(10, 20, "k").has_error());
  EXPECT_FALSE(Commit(10, 20, "k").has_error());
  EXPECT_THAT(StartsOf(FirstLock()), ElementsAre(12));
  Rollback(12, "k");
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
  EXPECT_THAT(WithoutWaiting(SharedLockOf(12, "k")).abort(), HasSubstr("RolledBack"));

  GCRequest collect;
  collect.set_safe_point(40);
  Call<GCResponse>(collect);
  EXPECT_EQ(Entries(engine::Cf::kWrite), 1);
  EXPECT_EQ(Get(50, "k"), "v");
}

TEST_F(SharedLockTest, SharedAndExclusiveLocksExcludeEachOther) {
  Share(10);
  Share(11);
  EXPECT_THAT(StartsOf(WithoutWaiting(LockOf(20, "k")).locked()), ElementsAre(10, 11));
  for (const uint64_t start_ts : {1, 20}) {
    const auto response = Call<PrewriteResponse>(Puts(start_ts, {"k"}));
    ASSERT_EQ(response.errors_size(), 1);
    EXPECT_THAT(StartsOf(response.errors(0).locked()), ElementsAre(10, 11));
  }
  Share(12);  // Nobody has waited.
  Call<PessimisticLockResponse>(LockOf(20, "x"));
  EXPECT_EQ(WithoutWaiting(SharedLockOf(10, "x")).locked().lock_version(), 20);
  Write(30, "y", "v");
  EXPECT_TRUE(WithoutWaiting(SharedLockOf(10, "y")).has_conflict());
}

TEST_F(SharedLockTest, AWaitingWriterStopsNewHoldersAndFollowsTheLastOne) {
  Share(10);
  Share(11);
  const auto writer = Send<PessimisticLockResponse>(LockOf(20, "k"));
  EXPECT_THAT(StartsOf(WithoutWaiting(SharedLockOf(12, "k")).locked()), ElementsAre(10, 11));
  Share(10);
  GiveUp(10);
  EXPECT_FALSE(*writer);
  Prewrite(11);
  Commit(11, 15, "k");
  ASSERT_TRUE(*writer);
  EXPECT_THAT((*writer)->errors(), IsEmpty());
  EXPECT_EQ(FirstLock().lock_version(), 20);
}

TEST_F(SharedLockTest, AWriterThatTimesOutHasLockedNoneOfItsKeys) {
  Share(10);
  PessimisticLockRequest request = LockOf(20, "a");
  request.set_wake_up_mode(WakeUpModeNormal);
  *request.add_mutations() = LockOf(20, "k").mutations(0);
  const auto writer = Send<PessimisticLockResponse>(request);
  scheduler_.RunFor(seconds(2));
  EXPECT_THAT(StartsOf(writer->value().errors(0).locked()), ElementsAre(10));
  EXPECT_EQ(Entries(engine::Cf::kLock), 1);
}

TEST_F(SharedLockTest, ADeadlockThroughAnyHolderIsFound) {
  Share(10);
  Share(11);
  Call<PessimisticLockResponse>(LockOf(20, "x"));
  const auto holder = Send<PessimisticLockResponse>(LockOf(11, "x"));
  EXPECT_EQ(Call<PessimisticLockResponse>(LockOf(20, "k")).errors(0).deadlock().lock_ts(), 11);
  // The victim's edge to the other holder is gone too.
  const auto other = Send<PessimisticLockResponse>(LockOf(10, "x"));
  EXPECT_FALSE(*holder || *other);
}

TEST_F(SharedLockTest, AHolderThatHasLeftIsInNoDeadlock) {
  Share(10);
  Share(11);
  Call<PessimisticLockResponse>(LockOf(20, "x"));
  const auto writer = Send<PessimisticLockResponse>(LockOf(20, "k"));
  GiveUp(10);
  EXPECT_FALSE(*Send<PessimisticLockResponse>(LockOf(10, "x")));
  EXPECT_TRUE(Call<PessimisticLockResponse>(LockOf(11, "x")).errors(0).has_deadlock());
  EXPECT_FALSE(*writer);
}

TEST_F(SharedLockTest, TheLastHolderMayMakeItsLockExclusive) {
  Share(10);
  Share(11);
  const auto upgrade = Send<PessimisticLockResponse>(LockOf(10, "k"));
  EXPECT_TRUE(Call<PessimisticLockResponse>(LockOf(11, "k")).errors(0).has_deadlock());
  GiveUp(11, {});
  EXPECT_THAT(upgrade->value().errors(), IsEmpty());
  Share(10);
  EXPECT_EQ(FirstLock().lock_type(), PessimisticLock);
}

TEST_F(SharedLockTest, APrewriteNeedsItsShareAndCannotWriteUnderIt) {
  Share(10);
  EXPECT_THAT(Call<PrewriteResponse>(SharedPrewrite(11)).errors(0).abort(),
              HasSubstr("PessimisticLockNotFound"));
  PrewriteRequest put = SharedPrewrite(10);
  put.mutable_mutations(0)->set_op(Put);
  EXPECT_THAT(Call<PrewriteResponse>(put).errors(0).abort(), HasSubstr("LockTypeNotMatch"));
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(SharedPrewrite(10))).one_pc_commit_ts(), 0);
  EXPECT_EQ(FirstLock().shared_lock_infos(0).lock_type(), kvrpcpb::Lock);
}

TEST_F(SharedLockTest, OneResolveLockEndsSeveralHolders) {
  for (const uint64_t start_ts : {10, 11, 12, 13}) Share(start_ts);
  Prewrite(10);
  Prewrite(11);
  EXPECT_THAT(StartsOf(FirstLock(11)), ElementsAre(10, 11));
  EXPECT_EQ(FirstLock(9).key(), "");
  ResolveLockRequest request;
  for (const uint64_t start_ts : {10, 11, 13}) request.add_txn_infos()->set_txn(start_ts);
  request.mutable_txn_infos(0)->set_status(20);
  EXPECT_FALSE(Call<ResolveLockResponse>(request).has_error());
  EXPECT_THAT(StartsOf(FirstLock()), ElementsAre(12));
  CheckTxnStatusRequest of_secondary;
  of_secondary.set_lock_ts(10);
  of_secondary.set_primary_key("k");
  EXPECT_EQ(Call<CheckTxnStatusResponse>(of_secondary).commit_version(), 20);
  EXPECT_TRUE(Commit(11, 21, "k").error().has_txn_lock_not_found());
}

TEST_F(SharedLockTest, StatusChecksLeaveOtherHoldersAlone) {
  Share(10);
  Share(11);
  EXPECT_EQ(Check(5, "k").action(), LockNotExistRollback) << "it was the primary of a dead one";
  CheckSecondaryLocksRequest request;
  request.set_start_version(10);
  request.add_keys("k");
  EXPECT_THAT(Call<CheckSecondaryLocksResponse>(request).locks(), IsEmpty());
  EXPECT_THAT(StartsOf(FirstLock()), ElementsAre(11));
}

TEST_F(SharedLockTest, AFullLockMakesNewcomersWait) {
  const std::string key(4000, 'k');
  uint64_t next = 10;
  while (next < 100 && !WithoutWaiting(SharedLockOf(next, key)).has_locked()) ++next;
  EXPECT_EQ(FirstLock().shared_lock_infos_size(), 65);
  EXPECT_EQ(WithoutWaiting(SharedLockOf(next, key)).locked().shared_lock_infos_size(), 5);
  GiveUp(10, {key});
  Share(next, key);
}

TEST_F(SharedLockTest, MalformedRequestsAreRefused) {
  PessimisticLockRequest request = SharedLockOf(10, "primary10");
  EXPECT_THAT(WithoutWaiting(request).abort(), HasSubstr("primary key"));
  request = SharedLockOf(10, "k");
  *request.add_mutations() = LockOf(10, "k").mutations(0);
  EXPECT_THAT(WithoutWaiting(request).abort(), HasSubstr("in one request"));
}

}  // namespace
}  // namespace tikv::server::txn_testing
