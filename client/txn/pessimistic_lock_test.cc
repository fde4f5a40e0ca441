// Pessimistic locks against scripted stores.
#include "client/txn/testing/scripted_cluster.h"

namespace tikv::client {
namespace {

using kvrpcpb::PrewriteRequest;
using testing::ElementsAre;

class PessimisticTest : public ScriptedCluster {
 protected:
  std::optional<std::string> ReadForUpdate(const std::string& key) {
    return *Wait<absl::StatusOr<std::optional<std::string>>>(
        [&](auto done) { txn_->GetForUpdate(key, done); });
  }

  // Locks "a" over a commit whose timestamp PD has not handed out yet.
  void LockOverTheNewestCommit(CommitMode mode) {
    txn_ = Begin({.pessimistic = true,
                  .commit_mode = mode,
                  .causal_consistency = true,
                  .fair_locking = true},
                 {});
    Once("lock a", [this](const StoreRequest& request) {
      return Reply(fmt::format("PessimisticLock {{results {{locked_with_conflict_ts: {}}}}}",
                               NewTimestamp() + 1))(request);
    });
    ASSERT_TRUE(Lock(txn_, {"a"}).ok());
    timestamps_fetched_ = 0;
  }

  std::shared_ptr<AsyncTxn> txn_ = Begin({.pessimistic = true}, {});
};

TEST_F(PessimisticTest, KeysWithoutALockAreCheckedForConflicts) {
  ASSERT_TRUE(Lock(txn_, {"b"}).ok());
  ASSERT_TRUE(txn_->Put("a", "v").ok());
  ASSERT_TRUE(Commit(txn_).ok());
  const PrewriteRequest request = Sent("prewrite a b").at(0).prewrite();
  EXPECT_EQ(request.primary_lock(), "b");
  EXPECT_EQ(request.mutations(1).op(), kvrpcpb::Lock);
  EXPECT_THAT(request.pessimistic_actions(), ElementsAre(PrewriteRequest::DO_CONSTRAINT_CHECK,
                                                         PrewriteRequest::DO_PESSIMISTIC_CHECK));
}

TEST_F(PessimisticTest, ANewerVersionIsReadAtANewTimestampAndLockedOnlyOnce) {
  Once("lock a", Reply("PessimisticLock {errors {conflict {reason: PessimisticRetry}}}"));
  Once("lock a", Reply("PessimisticLock {values: 'new' not_founds: false}"));
  EXPECT_EQ(ReadForUpdate("a"), "new");
  const uint64_t locked_at = Sent("lock a").at(1).pessimisticlock().for_update_ts();
  EXPECT_GT(locked_at, Sent("lock a")[0].pessimisticlock().for_update_ts());
  Once("get a", Reply("Get {value: 'new'}"));
  EXPECT_EQ(ReadForUpdate("a"), "new");
  EXPECT_THAT(log_, ElementsAre("lock a", "lock a", "get a"));
  EXPECT_EQ(Sent("get a")[0].get().version(), locked_at);
  EXPECT_EQ(ErrorOf(txn_->Insert("a", "v")), TxnError::kKeyExists);
}

TEST_F(PessimisticTest, AFailedCallReleasesOnlyItsOwnLocks) {
  ASSERT_TRUE(Lock(txn_, {"a"}).ok());
  Once("lock z", Reply("PessimisticLock {errors {deadlock {}}}"));
  EXPECT_EQ(ErrorOf(Lock(txn_, {"a", "b", "z"})), TxnError::kDeadlock);
  EXPECT_THAT(log_, ElementsAre("lock a", "lock b", "lock z", "unlock b", "unlock z"));
  ASSERT_TRUE(Wait<absl::Status>([&](auto done) { txn_->Rollback(done); }).ok());
  EXPECT_EQ(log_.back(), "unlock a");
}

TEST_F(PessimisticTest, AfterAFailedFirstCallAnotherKeyIsThePrimary) {
  Always("lock a", Reply("PessimisticLock {errors {locked {key: 'a' primary_lock: 'a'}}}"));
  Always("status a", Reply("CheckTxnStatus {lock_ttl: 20000}"));
  EXPECT_EQ(ErrorOf(Lock(txn_, {"a", "z"})), TxnError::kLockWaitTimeout);
  EXPECT_TRUE(Sent("lock z").empty());
  ASSERT_TRUE(Lock(txn_, {"z"}).ok());
  EXPECT_EQ(Sent("lock z")[0].pessimisticlock().primary_lock(), "z");
}

TEST_F(PessimisticTest, AFairLockIsPinnedToItsTimestampInThePrewrite) {
  txn_ = Begin({.pessimistic = true, .fair_locking = true}, {});
  const uint64_t conflict = txn_->start_ts() + 99;
  Once("lock a", Reply(fmt::format("PessimisticLock {{results {{type: LockResultLockedWithConflict "
                                   "existence: true value: 'new' locked_with_conflict_ts: {}}}}}",
                                   conflict)));
  EXPECT_EQ(ReadForUpdate("a"), "new");
  ASSERT_TRUE(Commit(txn_).ok());
  const PrewriteRequest request = Sent("prewrite a").at(0).prewrite();
  EXPECT_EQ(request.for_update_ts_constraints().at(0).expected_for_update_ts(), conflict);
}

TEST_F(PessimisticTest, APrewriteAfterAFairLockDoesNotRunAheadOfPd) {
  LockOverTheNewestCommit(CommitMode::kOnePhase);
  ASSERT_TRUE(Commit(txn_).ok());
  EXPECT_EQ(timestamps_fetched_, 1u);
  LockOverTheNewestCommit(CommitMode::kTwoPhase);
  ASSERT_TRUE(Commit(txn_).ok());
  EXPECT_EQ(timestamps_fetched_, 2u) << "one before the prewrite, and the commit_ts";
}

TEST_F(PessimisticTest, AReadAfterAFairLockDoesNotRunAheadOfPd) {
  LockOverTheNewestCommit(CommitMode::kOnePhase);
  EXPECT_EQ(ReadForUpdate("a"), std::nullopt);
  EXPECT_EQ(timestamps_fetched_, 1u);
  ASSERT_TRUE(Commit(txn_).ok());
  EXPECT_EQ(timestamps_fetched_, 1u) << "once is enough";
}

TEST_F(PessimisticTest, ALostLockFailsTheCommitAndReleasesTheOthers) {
  ASSERT_TRUE(Lock(txn_, {"a", "b"}).ok());
  Once("prewrite a b", Reply("Prewrite {errors {abort: 'PessimisticLockNotFound: key 61'}}"));
  EXPECT_EQ(ErrorOf(Commit(txn_).status()), TxnError::kRolledBack);
  EXPECT_EQ(log_.back(), "unlock a b");
}

TEST_F(PessimisticTest, HeartbeatsEndWithTheLastReference) {
  ASSERT_TRUE(Lock(txn_, {"a"}).ok());
  scheduler_.RunFor(std::chrono::seconds(11));
  EXPECT_EQ(Sent("heartbeat a").size(), 2u);
  txn_ = nullptr;
  scheduler_.RunFor(std::chrono::minutes(1));
  EXPECT_EQ(Sent("heartbeat a").size(), 2u);
}

}  // namespace
}  // namespace tikv::client
