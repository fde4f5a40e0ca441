// What a commit sends, and what it reports, when stores refuse, fall back or go silent.
#include "client/txn/errors.h"
#include "client/txn/testing/scripted_cluster.h"

namespace tikv::client {
namespace {

using testing::Contains;
using testing::Each;
using testing::ElementsAre;
using testing::Not;
using testing::StartsWith;

constexpr TxnOptions kTwoPhase{.commit_mode = CommitMode::kTwoPhase};
constexpr TxnOptions kAsync{.commit_mode = CommitMode::kAsync};

class CommitTest : public ScriptedCluster {
 protected:
  TxnError Outcome(const TxnOptions& options, const std::vector<std::string>& keys) {
    return ErrorOf(Commit(Begin(options, keys)).status());
  }
  void ExpectNoRollback() { EXPECT_THAT(log_, Each(Not(StartsWith("rollback")))); }
};

TEST_F(CommitTest, TwoPhasesCommitThePrimaryFirst) {
  const auto txn = Begin(kTwoPhase, {"z", "b", "a"});
  const auto result = Commit(txn);
  ASSERT_TRUE(result.ok());
  EXPECT_THAT(log_, ElementsAre("prewrite a b", "prewrite z", "commit a b", "commit z"));
  EXPECT_GT(result->commit_ts, txn->start_ts());
  EXPECT_EQ(Sent("commit z")[0].commit().commit_version(), result->commit_ts);
  EXPECT_TRUE(absl::IsFailedPrecondition(txn->Put("a", "late")));
}

TEST_F(CommitTest, WithoutWritesNothingIsSent) {
  EXPECT_EQ(Commit(Begin({}, {}))->commit_ts, 0u);
  EXPECT_THAT(log_, ElementsAre());
}

TEST_F(CommitTest, OnePhaseCommitsAboveEveryEarlierTimestamp) {
  const auto txn = Begin({}, {"a", "b"});
  const uint64_t other_commit = NewTimestamp() + 1;
  const auto result = Commit(txn);
  EXPECT_THAT(log_, ElementsAre("prewrite a b"));
  EXPECT_EQ(result->mode, CommitMode::kOnePhase);
  EXPECT_GT(result->commit_ts, other_commit);
  EXPECT_GT(Sent("prewrite a b")[0].prewrite().max_commit_ts(), result->commit_ts);
}

TEST_F(CommitTest, CausalConsistencySavesThatTimestamp) {
  const auto txn = Begin({.causal_consistency = true}, {"a"});
  EXPECT_EQ(Commit(txn)->commit_ts, txn->start_ts() + 1);
}

TEST_F(CommitTest, AsyncCommitTakesTheLargestTimestampOfItsLocks) {
  const auto txn = Begin({}, {"a", "z"});
  const uint64_t late = txn->start_ts() + 500;
  Once("prewrite z", Reply(fmt::format("Prewrite {{min_commit_ts: {}}}", late)));
  const auto result = Commit(txn);
  EXPECT_EQ(result->mode, CommitMode::kAsync);
  EXPECT_EQ(result->commit_ts, late);
  EXPECT_EQ(Sent("commit a").at(0).commit().commit_version(), late);
  EXPECT_THAT(Sent("prewrite a")[0].prewrite().secondaries(), ElementsAre("z"));
}

TEST_F(CommitTest, AStoreMayFallBackToTwoPhases) {
  Once("prewrite z", Reply("Prewrite {}"));
  EXPECT_EQ(Commit(Begin(kAsync, {"a", "z"}))->mode, CommitMode::kTwoPhase);
  Once("prewrite b", Reply("Prewrite {}"));
  EXPECT_EQ(Commit(Begin({}, {"b"}))->mode, CommitMode::kTwoPhase);
  EXPECT_THAT(log_, Contains("commit b"));
}

TEST_F(CommitTest, ASplitTurnsOnePhaseIntoAsyncCommit) {
  Once("prewrite a c", [&](const StoreRequest& request) {
    boundaries_ = {"b", "m"};
    return Reply("Prewrite {region_error {epoch_not_match {}}}")(request);
  });
  EXPECT_EQ(Commit(Begin({}, {"a", "c"}))->mode, CommitMode::kAsync);
  EXPECT_FALSE(Sent("prewrite a").at(0).prewrite().try_one_pc());
  EXPECT_THAT(log_, Contains("commit c"));
}

TEST_F(CommitTest, ASplitDuringTheSecondPhaseLeavesNoKeyOut) {
  Once("commit a c", [&](const StoreRequest& request) {
    boundaries_ = {"b", "m"};
    return Reply("Commit {region_error {epoch_not_match {}}}")(request);
  });
  EXPECT_EQ(Outcome(kTwoPhase, {"a", "c"}), TxnError::kNone);
  EXPECT_THAT(log_, ElementsAre("prewrite a c", "commit a c", "commit a", "commit c"));
}

TEST_F(CommitTest, AConflictRollsBackWhatWasWritten) {
  Once("prewrite z", Reply("Prewrite {errors {conflict {key: 'z'}}}"));
  EXPECT_EQ(Outcome(kAsync, {"a", "z"}), TxnError::kWriteConflict);
  EXPECT_THAT(log_, ElementsAre("prewrite a", "prewrite z", "rollback a", "rollback z"));
}

TEST_F(CommitTest, AnUnansweredCommitOfThePrimaryIsUndetermined) {
  for (const Answer& answer : {Lost(), Reply(""), Reply("Commit {region_error {stale_command {}}}"),
                               Reply("Commit {region_error {undetermined_result {}}}")}) {
    Once("commit a", answer);
    Always("commit a", Reply("Commit {region_error {not_leader {}}}"));
    const absl::Status status = Commit(Begin(kTwoPhase, {"a", "z"})).status();
    EXPECT_EQ(ErrorOf(status), TxnError::kUndetermined);
    EXPECT_FALSE(IsRetryable(status));
  }
  ExpectNoRollback();
  EXPECT_THAT(log_, Not(Contains("commit z")));
}

TEST_F(CommitTest, ACommitThatWasOnlyEverRefusedFailsDefinitely) {
  Always("commit a", Reply("Commit {region_error {not_leader {}}}"));
  EXPECT_TRUE(absl::IsDeadlineExceeded(Commit(Begin(kTwoPhase, {"a"})).status()));
  EXPECT_EQ(log_.back(), "rollback a");
}

TEST_F(CommitTest, ALaterAnswerSettlesALostOne) {
  Once("commit a", Lost());
  EXPECT_EQ(Outcome(kTwoPhase, {"a"}), TxnError::kNone);
  Once("commit b", Lost());
  Once("commit b", Reply("Commit {error {retryable: 'TxnLockNotFound'}}"));
  EXPECT_EQ(Outcome(kTwoPhase, {"b"}), TxnError::kRolledBack);
}

TEST_F(CommitTest, APushedPrimaryGetsANewCommitTimestamp) {
  Once("commit a", Reply("Commit {error {commit_ts_expired {}}}"));
  const auto result = Commit(Begin(kTwoPhase, {"a", "z"}));
  EXPECT_GT(result->commit_ts, Sent("commit a")[0].commit().commit_version());
  EXPECT_EQ(result->commit_ts, Sent("commit z").at(0).commit().commit_version());
}

TEST_F(CommitTest, ALostPrewriteIsUndeterminedOnlyIfItCouldHaveCommitted) {
  Always("prewrite z", Lost());
  EXPECT_EQ(Outcome({}, {"z"}), TxnError::kUndetermined);
  EXPECT_EQ(Outcome(kAsync, {"a", "z"}), TxnError::kUndetermined);
  ExpectNoRollback();

  EXPECT_EQ(Outcome(kTwoPhase, {"a", "z"}), TxnError::kOther);
  Once("prewrite b", Reply("Prewrite {}"));  // Falls back.
  EXPECT_EQ(Outcome(kAsync, {"b", "z"}), TxnError::kOther);
  Always("prewrite c", Reply("Prewrite {region_error {server_is_busy {}}}"));
  EXPECT_EQ(Outcome(kAsync, {"c", "z"}), TxnError::kOther);
  EXPECT_EQ(Sent("rollback z").size(), 3u);
}

TEST_F(CommitTest, AConflictRefutesALostPrewriteButALockDoesNot) {
  Once("prewrite a", Lost());
  Once("prewrite a", Reply("Prewrite {errors {locked {lock_version: 999999999999999999}}}"));
  EXPECT_EQ(Outcome({}, {"a"}), TxnError::kUndetermined);
  Once("prewrite a", Lost());
  Once("prewrite a", Reply("Prewrite {errors {conflict {}}}"));
  EXPECT_EQ(Outcome({}, {"a"}), TxnError::kWriteConflict);
}

TEST_F(CommitTest, StoreLimitsAreReportedAsSuch) {
  Once("prewrite a", Reply("Prewrite {region_error {raft_entry_too_large {}}}"));
  EXPECT_EQ(Outcome({}, {"a"}), TxnError::kTooLarge);
  Once("prewrite a", Reply("Prewrite {errors {abort: 'KeyTooLarge: max key size exceeded'}}"));
  EXPECT_EQ(Outcome({}, {"a"}), TxnError::kTooLarge);
  Once("prewrite a",
       Reply("Prewrite {errors {abort: 'timestamp 1 is below the GC safe point 2'}}"));
  EXPECT_EQ(Outcome({}, {"a"}), TxnError::kTooOld);
  EXPECT_EQ(ErrorOf(absl::AbortedError("the user's own")), TxnError::kOther);
}

TEST_F(CommitTest, ALargeTransactionGoesInBoundedBatches) {
  context_.tuning.batch_keys = 10;
  context_.tuning.concurrency = 3;
  std::vector<std::string> keys;
  for (int i = 0; i < 300; ++i) keys.push_back(fmt::format("k{:03}", i));
  EXPECT_EQ(Commit(Begin({}, keys))->mode, CommitMode::kTwoPhase);
  EXPECT_EQ(log_.size(), 60u);
  EXPECT_EQ(most_in_flight_, 3u);
}

TEST_F(CommitTest, ASlowCommitKeepsItsPrimaryAlive) {
  Always("prewrite z", Reply("Prewrite {region_error {server_is_busy {}}}"));
  EXPECT_EQ(Outcome(kTwoPhase, {"a", "z"}), TxnError::kOther);
  const std::vector<StoreRequest> beats = Sent("heartbeat a");
  ASSERT_GE(beats.size(), 8u);
  EXPECT_GE(beats[7].txnheartbeat().advise_lock_ttl(), 8'000u + 3'000u);
  scheduler_.RunFor(std::chrono::minutes(1));
  EXPECT_EQ(Sent("heartbeat a").size(), beats.size());
}

TEST_F(CommitTest, AnAbandonedTransactionSendsNothingMore) {
  const auto txn = Begin(kTwoPhase, {"a"});
  Once("prewrite a", [&](const StoreRequest& request) {
    txn->Abandon();
    return Reply("Prewrite {}")(request);
  });
  EXPECT_TRUE(absl::IsCancelled(Commit(txn).status()));
  scheduler_.RunFor(std::chrono::minutes(1));
  EXPECT_THAT(log_, ElementsAre("prewrite a"));
}

TEST_F(CommitTest, AnInsertThatWasDeletedAgainIsStillChecked) {
  const auto txn = Begin({}, {});
  ASSERT_TRUE(txn->Insert("a", "v").ok());
  ASSERT_TRUE(txn->Delete("a").ok());
  Once("get a", Reply("Get {value: 'old'}"));
  EXPECT_EQ(ErrorOf(Commit(txn).status()), TxnError::kKeyExists);
  EXPECT_THAT(log_, ElementsAre("get a"));
}

TEST_F(CommitTest, APipelinedTransactionReadsItsFlushesAndResolvesTheirRange) {
  const auto txn = Begin({.pipelined = true}, {"b", "c"});
  ASSERT_TRUE(Wait<absl::Status>([&](auto done) { txn->Flush(done); }).ok());
  Once("get-flushed a b c", Reply("BufferBatchGet {pairs {key: 'b' value: 'v'} pairs {key: 'c'}}"));
  const auto read = Wait<absl::StatusOr<std::vector<KeyValue>>>([&](auto done) {
    txn->BatchGet({"a", "b", "c"}, done);
  });
  EXPECT_THAT(*read, ElementsAre(KeyValue("b", "v")));
  EXPECT_THAT(Sent("get a").at(0).get().context().resolved_locks(), ElementsAre(txn->start_ts()));
  ASSERT_TRUE(txn->Put("z", "v").ok());
  ClearLog();
  ASSERT_TRUE(Commit(txn).ok());
  EXPECT_THAT(log_, ElementsAre("flush z", "commit b", "resolve", "resolve"));
}

TEST_F(CommitTest, AFailedFlushCannotBeCommitted) {
  const auto txn = Begin({.pipelined = true}, {"a"});
  Once("flush a", Reply("Flush {errors {conflict {}}}"));
  EXPECT_TRUE(IsRetryable(Wait<absl::Status>([&](auto done) { txn->Flush(done); })));
  EXPECT_TRUE(absl::IsFailedPrecondition(Commit(txn).status()));
  EXPECT_TRUE(Wait<absl::Status>([&](auto done) { txn->Rollback(done); }).ok());
  EXPECT_THAT(log_, ElementsAre("flush a", "resolve"));
}

TEST_F(CommitTest, ARefusalIsFinalAndRollsBackWhatWasWritten) {
  for (const char* form :
       {"Prewrite {errors {abort: 'permission denied for TooLarge'}}",
        "Prewrite {region_error {message: 'permission denied for a' raft_entry_too_large {}}}"}) {
    ClearLog();
    Once("prewrite z", Reply(form));
    const absl::Status status = Commit(Begin(kAsync, {"a", "z"})).status();
    EXPECT_TRUE(absl::IsPermissionDenied(status)) << status;
    EXPECT_THAT(log_, ElementsAre("prewrite a", "prewrite z", "rollback a", "rollback z"));
  }
}

TEST_F(CommitTest, ARefusalSaysNothingOfAnEarlierAttempt) {
  Once("prewrite a", Lost());
  Once("prewrite a", Reply("Prewrite {errors {abort: 'storage quota exceeded'}}"));
  EXPECT_EQ(Outcome({}, {"a"}), TxnError::kUndetermined);
}

TEST_F(CommitTest, AnUndeterminedErrorClaimsNoOutcome) {
  const absl::Status status =
      Undetermined(1, MakeError(TxnError::kRolledBack, "it was rolled back"));
  EXPECT_EQ(status.message().find("rolled back"), std::string::npos) << status;
}

}  // namespace
}  // namespace tikv::client
