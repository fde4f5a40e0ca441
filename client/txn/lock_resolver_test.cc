// What reads and writes do about other transactions' locks.
#include "client/txn/errors.h"
#include "client/txn/resolve_range.h"
#include "client/txn/testing/scripted_cluster.h"

namespace tikv::client {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class ResolverTest : public ScriptedCluster {
 protected:
  // A lock on "a" of the other transaction, whose primary is "p".
  std::string OtherLock(const std::string& more = "lock_ttl: 3000") const {
    return fmt::format("locked {{key: 'a' primary_lock: 'p' lock_version: {} {}}}", other_, more);
  }
  absl::Status ReadLockedKey() {
    Once("get a", Reply(fmt::format("Get {{error {{{}}}}}", OtherLock())));
    reader_ts_ = NewTimestamp();
    const auto value = Wait<absl::StatusOr<std::optional<std::string>>>(
        [&](auto done) { AsyncSnapshot(&context_, reader_ts_).Get("a", done); });
    Settle();
    return value.status();
  }
  kvrpcpb::Context LastReadContext() const { return Sent("get a").back().get().context(); }
  uint64_t ResolvedAt(const std::string& keys) const {
    return Sent("resolve " + keys).at(0).resolvelock().commit_version();
  }
  // The other transaction is an async commit of a, p and z whose client has died.
  void ExpireAsyncCommit() {
    Once("status p", Reply(fmt::format("CheckTxnStatus {{lock_ttl: 3000 lock_info {{"
                                       "use_async_commit: true min_commit_ts: {} "
                                       "secondaries: 'z' secondaries: 'a'}}}}",
                                       other_ + 1)));
    Once("check a", AsyncLock(other_ + 7));
    scheduler_.RunFor(std::chrono::seconds(4));
  }
  static Answer AsyncLock(uint64_t min_commit_ts) {
    return Reply(
        fmt::format("CheckSecondaryLocks {{locks {{use_async_commit: true min_commit_ts: {}}}}}",
                    min_commit_ts));
  }

  const uint64_t other_ = NewTimestamp();
  uint64_t reader_ts_ = 0;
};

TEST_F(ResolverTest, AReaderSeesAndFinishesACommittedTransaction) {
  Once("status p", Reply(fmt::format("CheckTxnStatus {{commit_version: {}}}", NewTimestamp())));
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_THAT(LastReadContext().committed_locks(), ElementsAre(other_));
  EXPECT_EQ(ResolvedAt("a"), other_ + 1);
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_EQ(Sent("status p").size(), 1u) << "the outcome is remembered";
}

TEST_F(ResolverTest, ALaterCommitIsInvisible) {
  Once("status p", Reply(fmt::format("CheckTxnStatus {{commit_version: {}}}", other_ + 100)));
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_THAT(LastReadContext().committed_locks(), IsEmpty());
  EXPECT_THAT(LastReadContext().resolved_locks(), ElementsAre(other_));
}

TEST_F(ResolverTest, AReaderPushesALiveTransactionAndLeavesItsLock) {
  Once("status p", Reply("CheckTxnStatus {lock_ttl: 3000 action: MinCommitTSPushed}"));
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_THAT(log_, ElementsAre("get a", "status p", "get a"));
  EXPECT_EQ(Sent("status p")[0].checktxnstatus().caller_start_ts(), reader_ts_);
  EXPECT_THAT(LastReadContext().resolved_locks(), ElementsAre(other_));
}

TEST_F(ResolverTest, AReaderThatCannotPushWaitsUntilItsTimeout) {
  Always("get a", Reply(fmt::format("Get {{error {{{}}}}}", OtherLock())));
  Always("status p", Reply("CheckTxnStatus {lock_ttl: 999000 lock_info {use_async_commit: true}}"));
  EXPECT_EQ(ErrorOf(ReadLockedKey()), TxnError::kLockWaitTimeout);
  EXPECT_THAT(LastReadContext().resolved_locks(), IsEmpty());
  EXPECT_LT(log_.size(), 200u);
}

TEST_F(ResolverTest, AMissingPrimaryIsRolledBackOnlyAfterTheTtl) {
  Always("status p", [](const StoreRequest& request) {
    return Reply(request.checktxnstatus().rollback_if_not_exist()
                     ? "CheckTxnStatus {action: LockNotExistRollback}"
                     : "CheckTxnStatus {error {txn_not_found {}}}")(request);
  });
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_THAT(log_, ElementsAre("get a", "status p", "get a"));
  scheduler_.RunFor(std::chrono::seconds(4));
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_EQ(ResolvedAt("a"), 0u);
}

TEST_F(ResolverTest, AnAsyncCommitWithAllItsLocksIsCommitted) {
  ExpireAsyncCommit();
  Once("check z", AsyncLock(other_ + 3));
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_EQ(ResolvedAt("a"), other_ + 7);
  EXPECT_EQ(ResolvedAt("p z"), other_ + 7);
  EXPECT_THAT(LastReadContext().committed_locks(), ElementsAre(other_));
}

TEST_F(ResolverTest, AnAsyncCommitWithAMissingLockIsRolledBack) {
  ExpireAsyncCommit();
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_EQ(ResolvedAt("a"), 0u);
  EXPECT_EQ(ResolvedAt("p z"), 0u);
}

TEST_F(ResolverTest, AnAsyncCommitFollowsAKeyThatIsCommitted) {
  ExpireAsyncCommit();
  Once("check z", Reply(fmt::format("CheckSecondaryLocks {{commit_ts: {}}}", other_ + 9)));
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_EQ(ResolvedAt("a"), other_ + 9);
}

TEST_F(ResolverTest, AnAsyncCommitThatFellBackIsDecidedByItsPrimary) {
  ExpireAsyncCommit();
  Once("check z", Reply("CheckSecondaryLocks {locks {}}"));
  Once("status p", Reply("CheckTxnStatus {action: TTLExpireRollback}"));
  ASSERT_TRUE(ReadLockedKey().ok());
  EXPECT_TRUE(Sent("status p").at(1).checktxnstatus().force_sync_commit());
  EXPECT_EQ(ResolvedAt("a"), 0u);
}

TEST_F(ResolverTest, AStalePessimisticLockSaysNothingOfItsTransaction) {
  for (const char* status : {"action: LockNotExistDoNothing", "error {primary_mismatch {}}",
                             "action: TTLExpirePessimisticRollback"}) {
    Once("prewrite a",
         Reply(fmt::format("Prewrite {{errors {{{}}}}}",
                           OtherLock("lock_type: PessimisticLock lock_for_update_ts: 77"))));
    Once("status p", Reply(fmt::format("CheckTxnStatus {{{}}}", status)));
    ClearLog();
    ASSERT_TRUE(Commit(Begin({}, {"a"})).ok());
    EXPECT_THAT(log_, ElementsAre("prewrite a", "status p", "unlock a", "prewrite a"));
  }
}

TEST_F(ResolverTest, AWriterWaitsForAnOlderCommitButNotForAPessimisticLock) {
  Always("status p", Reply("CheckTxnStatus {lock_ttl: 20000}"));
  Once("prewrite a", Reply(fmt::format("Prewrite {{errors {{{}}}}}", OtherLock())));
  EXPECT_TRUE(Commit(Begin({}, {"a"})).ok());
  Once("prewrite a",
       Reply(fmt::format("Prewrite {{errors {{{}}}}}", OtherLock("lock_type: PessimisticLock"))));
  EXPECT_EQ(ErrorOf(Commit(Begin({}, {"a", "z"})).status()), TxnError::kWriteConflict);
  EXPECT_EQ(log_.back(), "rollback z");
}

TEST_F(ResolverTest, AScanKeepsWhatLiesBeforeALockAndReadsTheRestAgain) {
  Once("scan ..m", Reply(fmt::format("Scan {{pairs {{key: '0'}} pairs {{error {{{}}}}} "
                                     "pairs {{key: 'b'}}}}",
                                     OtherLock())));
  Once(std::string("scan 0\0..m", 10), Reply("Scan {pairs {key: 'a'} pairs {key: 'b'}}"));
  Once("scan m..", Reply("Scan {error {abort: 'ResultTooLarge: too much'}}"));
  Once("scan m..", Reply("Scan {pairs {key: 'x'}}"));
  const auto pairs = Wait<absl::StatusOr<std::vector<KeyValue>>>(
      [&](auto done) { AsyncSnapshot(&context_, NewTimestamp()).Scan({}, 13, done); });
  EXPECT_THAT(*pairs, ElementsAre(KeyValue("0", ""), KeyValue("a", ""), KeyValue("b", ""),
                                  KeyValue("x", "")));
  EXPECT_EQ(Sent("scan m..").at(1).scan().limit(), 5u);
}

TEST_F(ResolverTest, AScanEndsWhenItHasEnoughBytes) {
  Once("scan ..m", Reply("Scan {pairs {key: 'a' value: '1234'}}"));
  const auto pairs = Wait<absl::StatusOr<std::vector<KeyValue>>>(
      [&](auto done) { AsyncSnapshot(&context_, NewTimestamp()).Scan({}, 13, done, 4); });
  EXPECT_THAT(*pairs, ElementsAre(KeyValue("a", "1234")));
  EXPECT_EQ(log_.back(), "scan ..m");
}

TEST_F(ResolverTest, AScanThatTimesOutNamesTheLock) {
  Always("scan a..c", Reply(fmt::format("Scan {{error {{{}}}}}", OtherLock())));
  Always("status p", Reply("CheckTxnStatus {lock_ttl: 999000 lock_info {use_async_commit: true}}"));
  const auto pairs = Wait<absl::StatusOr<std::vector<KeyValue>>>([&](auto done) {
    AsyncSnapshot(&context_, NewTimestamp()).Scan({.start = "a", .end = "c"}, 10, done);
  });
  EXPECT_EQ(ErrorOf(pairs.status()), TxnError::kLockWaitTimeout);
  EXPECT_THAT(Message(pairs.status()),
              testing::HasSubstr(fmt::format("transaction {} keeps key {}", other_, Quoted("a"))));
}

TEST_F(ResolverTest, ARangeIsResolvedOneTransactionAtATimeAndPastAFailure) {
  const uint64_t later = NewTimestamp();
  Once("scan-locks a",
       Reply(fmt::format("ScanLock {{locks {{key: 'a' primary_lock: 'q' lock_version: {}}} "
                         "locks {{key: 'b' primary_lock: 'p' lock_version: {}}}}}",
                         later, other_)));
  Always("status p", Lost());
  Once("status q", Reply(fmt::format("CheckTxnStatus {{commit_version: {}}}", later + 1)));
  EXPECT_FALSE(
      Wait<absl::Status>([&](auto done) { ResolveRange(&context_, "a", "c", later, done); }).ok());
  Settle();
  EXPECT_EQ(log_.at(1), "status p");
  EXPECT_EQ(most_in_flight_, 1u);
  EXPECT_EQ(ResolvedAt("a"), later + 1);
}

}  // namespace
}  // namespace tikv::client
