#include "pd/gc/old_transactions.h"

#include <gtest/gtest.h>

#include "pd/gc/lock_removal.h"
#include "proto/extension_fields.h"
#include "protocol/timestamp.h"

namespace tikv::pd {
namespace {

using Reported = replicapb::PatrolResponse::Lock;

constexpr uint64_t TsAt(uint64_t second) { return (second * 1000) << protocol::kLogicalBits; }

class OldTransactionsTest : public testing::Test {
 protected:
  void Lock(uint64_t start_ts, const std::string& primary, Reported::Kind kind = Reported::WRITE) {
    Reported* lock = report_.add_locks();
    lock->set_key(primary + "/key");
    lock->set_primary(primary);
    lock->set_start_ts(start_ts);
    lock->set_ttl_ms(3'000);
    lock->set_kind(kind);
  }
  // A second passes.  Returns the visit that is due.
  std::optional<OldTransactions::Visit> Round(bool complete = true) {
    ++second_;
    request_ = known_.BeginRound(TsAt(second_));
    known_.Add(report_, now());
    known_.EndRound(complete, now());
    return known_.NextVisit(TsAt(second_), now());
  }
  MonotonicTime now() const { return MonotonicTime() + std::chrono::seconds(second_); }

  OldTransactions known_{PatrolTimes()};
  replicapb::PatrolResponse report_;
  replicapb::PatrolRequest request_;
  uint64_t second_ = 1000;
};

TEST_F(OldTransactionsTest, ALiveTransactionIsPushedEachRoundAndTheStoresAreTold) {
  Lock(TsAt(998), "p");
  EXPECT_FALSE(Round());
  const auto visit = Round();
  ASSERT_TRUE(visit);
  const auto push = ExtensionOf<replicapb::PushFields>(visit->decision.PrimaryRequest());
  EXPECT_EQ(push.push_ts(), TsAt(second_ - 1));
  EXPECT_EQ(push.cautious_push_ts(), TsAt(second_ - 10));
  EXPECT_FALSE(Round()) << "one visit at a time";
  EXPECT_EQ(request_.pushed_size(), 0);
  known_.OnVisited(visit->key, {.pushed_ts = push.push_ts()}, now());
  EXPECT_FALSE(known_.NextVisit(TsAt(second_), now())) << "one visit in a round";
  EXPECT_TRUE(Round());
  ASSERT_EQ(request_.pushed_size(), 1);
  EXPECT_EQ(request_.pushed(0).ts(), push.push_ts());
  EXPECT_EQ(request_.pushed(0).primary_hash(), protocol::TxnId::Of(0, "p").primary_hash);
}

TEST_F(OldTransactionsTest, NothingExpiresBeforeItWasWatchedForTwoHeartbeats) {
  Lock(TsAt(1), "p");
  Round();
  for (int seconds = 1; seconds <= 20; ++seconds) {
    const auto visit = Round().value();
    EXPECT_EQ(visit.decision.PrimaryRequest().current_ts(), seconds < 20 ? 0 : TsAt(second_ - 45));
    known_.OnVisited(visit.key, {}, now());
  }
}

TEST_F(OldTransactionsTest, APessimisticLockIsLeftAloneUntilItHasLongExpired) {
  Lock(TsAt(1000), "p", Reported::PESSIMISTIC);
  while (second_ < 1048) EXPECT_FALSE(Round());
  const auto request = Round().value().decision.PrimaryRequest();
  EXPECT_TRUE(request.resolving_pessimistic_lock());
  EXPECT_EQ(ExtensionOf<replicapb::PushFields>(request).push_ts(), 0u);
}

TEST_F(OldTransactionsTest, LocksThatStayOnAStaleReplicaAreSweptLessAndLessOften) {
  Lock(TsAt(1), "p");
  int visits = 0;
  for (int seconds = 0; seconds < 70; ++seconds) {
    const auto visit = Round();
    if (visit) known_.OnVisited(visit->key, {.ended = true}, now());
    visits += visit.has_value();
  }
  EXPECT_LT(visits, 15);
}

TEST_F(OldTransactionsTest, ATransactionIsForgottenOnceAllStoresHaveAnsweredWithoutIt) {
  Lock(TsAt(1), "p");
  Round();
  report_.Clear();
  Round(/*complete=*/false);
  EXPECT_EQ(known_.size(), 1u);
  Round();
  EXPECT_EQ(known_.size(), 0u);
}

TEST_F(OldTransactionsTest, OnlyTheNamedOneOfTwoWithOneStartIsDoomed) {
  Lock(7, "a");
  Lock(7, "b", Reported::PESSIMISTIC);
  Round();
  EXPECT_TRUE(absl::IsNotFound(known_.Doom(8, std::nullopt)));
  EXPECT_TRUE(absl::IsInvalidArgument(known_.Doom(7, std::nullopt)));
  ASSERT_TRUE(known_.Doom(7, "b").ok());
  const auto request = known_.NextVisit(TsAt(second_), now()).value().decision.PrimaryRequest();
  EXPECT_EQ(request.primary_key(), "b");
  EXPECT_EQ(request.current_ts(), UINT64_MAX);
  EXPECT_FALSE(known_.NextVisit(TsAt(second_), now()));
}

TEST_F(OldTransactionsTest, LeakedPessimisticLocksLeaveRoomForWrites) {
  for (size_t i = 0; i < OldTransactions::kMaxTransactions; ++i)
    Lock(TsAt(990) + i, "leak", Reported::PESSIMISTIC);
  Lock(TsAt(998), "writer");
  Round();
  EXPECT_EQ(Round().value().key.txn.start_ts, TsAt(998));
  EXPECT_EQ(known_.List(1).at(0).second.primary, "writer");
  ASSERT_TRUE(known_.Doom(TsAt(990) + 7, std::nullopt).ok());
  EXPECT_EQ(known_.List(1).at(0).first.txn.start_ts, TsAt(990) + 7);
}

TEST_F(OldTransactionsTest, ALeakOfLongTtlsIsEndedAndItsNeighboursAreSpared) {
  uint64_t start_ts = TsAt(999);
  const auto lock_many = [&](const std::string& prefix, int count) {
    for (int i = 0; i < count; ++i) Lock(++start_ts, prefix + std::to_string(i));
  };
  lock_many("app/before/", 200);
  lock_many("app/leak/", 2000);
  lock_many("app/next/", 200);
  for (Reported& lock : *report_.mutable_locks()) lock.set_ttl_ms(3'600'000);
  lock_many("app/with-heartbeats/", 2000);
  for (Round(); second_ <= 1020; Round()) ASSERT_EQ(known_.EndSurplus(TsAt(second_)), 0u);
  EXPECT_EQ(known_.EndSurplus(TsAt(second_)), 2400 - OldTransactions::kMaxLongTtls);
  EXPECT_EQ(known_.EndSurplus(TsAt(second_)), 0u);
  size_t ended = 0;
  while (const auto visit = known_.NextVisit(TsAt(second_), now())) {
    const auto request = visit->decision.PrimaryRequest();
    if (request.current_ts() != protocol::LockDecision::kEndOfTime) continue;
    ASSERT_TRUE(request.primary_key().starts_with("app/leak/"));
    ++ended;
  }
  EXPECT_EQ(ended, 2400 - OldTransactions::kMaxLongTtls);
}

TEST_F(OldTransactionsTest, ATransactionIsKeptWhileItsStoreReportsOtherPages) {
  Lock(TsAt(998), "p");
  Round();
  report_.Clear();
  report_.set_partial(true);
  Round(/*complete=*/false);
  report_.Clear();  // Its later reports time out.
  while (second_ < 1030) Round(/*complete=*/false);
  EXPECT_EQ(known_.size(), 1u);
  while (second_ < 1050) Round(/*complete=*/false);
  EXPECT_EQ(known_.size(), 0u);
}

TEST_F(OldTransactionsTest, EndedTransactionsShareASweep) {
  for (uint64_t i = 0; i <= 100; ++i) Lock(TsAt(990) + i, "p");
  Round();
  std::deque<DueRemoval> due;
  kvrpcpb::CheckTxnStatusResponse committed;
  committed.set_commit_version(TsAt(999));
  ASSERT_TRUE(Round());
  while (const auto visit = known_.NextVisit(TsAt(second_), now())) {
    due.push_back({*visit, visit->decision});
    ASSERT_TRUE(due.back().verdict.OnPrimary(committed));
  }
  EXPECT_EQ(TakeRemovalBatch(&due).size(), 100u);
  EXPECT_TRUE(due.empty());
}

TEST_F(OldTransactionsTest, ARolledBackTransactionHoldsNothingWhileItIsSwept) {
  Lock(TsAt(998), "p");
  Round();
  known_.OnRolledBack(Round().value().key);
  for (int round = 0; round < 3; ++round) {
    EXPECT_FALSE(Round());
    ASSERT_EQ(request_.pushed_size(), 1);
    EXPECT_EQ(request_.pushed(0).ts(), TsAt(second_ - 1));
  }
}

}  // namespace
}  // namespace tikv::pd
