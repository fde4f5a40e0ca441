#include "client/txn/txn_session.h"

#include "client/txn/testing/scripted_cluster.h"

namespace tikv::client {
namespace {

class SessionTest : public ScriptedCluster {
 protected:
  using Kind = TxnSession::Kind;

  absl::Status Open(const TxnOptions& options, std::optional<Duration> time_left = std::nullopt) {
    session_ = std::make_shared<TxnSession>(&context_, strand_.get());
    return Wait<absl::Status>([&](auto done) { session_->Begin(options, {}, time_left, done); });
  }
  template <class Result>
  Result Call(Kind kind, auto method, auto... arguments) {
    const auto start = [=](AsyncTxn* txn, auto done) {
      (txn->*method)(arguments..., std::move(done));
    };
    return Wait<Result>([&](auto done) { session_->Call<Result>(kind, start, done); });
  }
  absl::Status Read(const std::string& key) {
    return Call<absl::StatusOr<std::optional<std::string>>>(Kind::kRead, &AsyncTxn::Get, key)
        .status();
  }
  absl::Status CommitWith(const std::vector<std::string>& keys) {
    for (const std::string& key : keys)
      RETURN_IF_ERROR(session_->Buffer(TxnSession::Write::kPut, key, "v").status());
    return Call<absl::StatusOr<CommitResult>>(Kind::kCommit, &AsyncTxn::Commit).status();
  }

  static constexpr Duration kLimit = std::chrono::milliseconds(300);
  std::shared_ptr<TxnSession> session_;
};

TEST_F(SessionTest, TheDeadlineEndsAReadAndItsRetries) {
  Always("get a", Lost());
  const MonotonicTime began = scheduler_.Now();
  CHECK_OK(Open({}, kLimit));
  EXPECT_EQ(CauseOf(Read("a")), FailureCause::kTimeout);
  EXPECT_LT(scheduler_.Now() - began, kLimit + std::chrono::milliseconds(10));
  ClearLog();
  EXPECT_EQ(CauseOf(CommitWith({})), FailureCause::kTimeout);
  Settle();
  EXPECT_THAT(log_, testing::IsEmpty());
}

TEST_F(SessionTest, TheDeadlineReleasesLocksBetweenCalls) {
  CHECK_OK(Open({.pessimistic = true}, kLimit));
  CHECK_OK(
      Call<absl::Status>(Kind::kExclusive, &AsyncTxn::LockKeys, std::vector<std::string>{"a"}));
  scheduler_.RunFor(2 * kLimit);
  EXPECT_THAT(log_, testing::ElementsAre("lock a", "unlock a"));
}

TEST_F(SessionTest, AnInterruptedCommitFailsOnlyIfItCanNeverHappen) {
  for (const CommitMode mode : {CommitMode::kTwoPhase, CommitMode::kAsync}) {
    std::set<FailureCause> seen;
    for (Duration delay(0); !seen.contains(FailureCause::kNone);
         delay += std::chrono::microseconds(100)) {
      CHECK_OK(Open({.commit_mode = mode}));
      ClearLog();
      const auto interrupt = [session = session_] { session->Interrupt(Cancelled("enough")); };
      if (delay == Duration(0)) interrupt();  // Before an async commit sends anything.
      strand_->PostAfter(delay, interrupt);
      const FailureCause cause = *seen.insert(CauseOf(CommitWith({"a", "z"}))).first;
      Settle();
      EXPECT_EQ(Sent("commit z").empty(), cause == FailureCause::kCancelled);
      EXPECT_EQ(Sent("prewrite a").size(), Sent("commit a").size() + Sent("rollback a").size());
    }
    EXPECT_EQ(seen.size(), 3u);
  }
}

TEST_F(SessionTest, CheckedReadsJoinOnlyACommitThatWrites) {
  for (const auto& writes : {std::vector<std::string>{}, {"b"}}) {
    CHECK_OK(Open({.check_reads = true}));
    CHECK_OK(Read("a"));
    CHECK_OK(CommitWith(writes));
  }
  ASSERT_THAT(log_, testing::ElementsAre("get a", "get a", "prewrite a b"));
  EXPECT_EQ(Sent("prewrite a b")[0].prewrite().mutations(0).op(), kvrpcpb::Lock);
}

}  // namespace
}  // namespace tikv::client
