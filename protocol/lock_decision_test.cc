#include "protocol/lock_decision.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "proto/extension_fields.h"
#include "protocol/timestamp.h"

namespace tikv::protocol {
namespace {

using State = LockDecision::State;
using Caller = LockDecision::Caller;
using testing::ElementsAre;

constexpr uint64_t kStart = 5;
constexpr uint64_t kLastAlive = uint64_t{3'000} << kLogicalBits;  // With a TTL of 3,000 ms.
constexpr Caller kWriter{.now = kLastAlive};
constexpr Caller kReader{.now = kLastAlive, .reader_ts = 99};
constexpr Caller kLateWriter{.now = kLastAlive + (1 << kLogicalBits)};
constexpr Caller kCollector{.now = LockDecision::kEndOfTime};

constexpr char kPessimistic[] = "lock_type: PessimisticLock";
constexpr char kNotFound[] = "error {txn_not_found {}}";
constexpr char kMismatch[] = "error {primary_mismatch {}}";
constexpr char kAsyncPrimary[] =
    "lock_ttl: 3000 lock_info {use_async_commit: true min_commit_ts: 10 "
    "secondaries: ['z', 'a', 'm', 'a']}";
// What a secondary key may answer.
constexpr char kLockedAt8[] = "locks {use_async_commit: true min_commit_ts: 8}";
constexpr char kLockedAt20[] = "locks {use_async_commit: true min_commit_ts: 20}";
constexpr char kTwoPhaseLock[] = "locks {}";
constexpr char kCommittedAt30[] = "commit_ts: 30";
constexpr char kRolledBack[] = "";

template <class Message>
Message Parsed(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

LockDecision Meet(Caller caller, const std::string& more = "") {
  auto lock = Parsed<kvrpcpb::LockInfo>("key: 'a' primary_lock: 'p' lock_ttl: 3000 " + more);
  lock.set_lock_version(kStart);
  return LockDecision(lock, caller);
}

bool Primary(LockDecision& decision, const std::string& response) {
  return decision.OnPrimary(Parsed<kvrpcpb::CheckTxnStatusResponse>(response));
}

absl::Status Secondaries(LockDecision& decision, const std::string& response, size_t asked = 1) {
  return decision.OnSecondaries(asked, Parsed<kvrpcpb::CheckSecondaryLocksResponse>(response));
}

LockDecision After(LockDecision decision, const std::string& response) {
  EXPECT_TRUE(Primary(decision, response)) << response;
  return decision;
}

TEST(LockDecision, AsksThePrimaryOnBehalfOfItsCaller) {
  const auto read = Meet(kReader).PrimaryRequest();
  EXPECT_EQ(read.primary_key(), "p");
  EXPECT_EQ(read.lock_ts(), kStart);
  EXPECT_EQ(read.caller_start_ts(), 99u);
  EXPECT_EQ(read.current_ts(), kLastAlive);
  EXPECT_TRUE(read.verify_is_primary());
  EXPECT_FALSE(read.rollback_if_not_exist() || read.force_sync_commit() ||
               read.resolving_pessimistic_lock());
  EXPECT_TRUE(Meet(kWriter, kPessimistic).PrimaryRequest().resolving_pessimistic_lock());

  const auto collect = Meet(kCollector).PrimaryRequest();
  EXPECT_EQ(collect.current_ts(), UINT64_MAX);
  EXPECT_TRUE(collect.rollback_if_not_exist() && collect.verify_is_primary());
  EXPECT_FALSE(collect.force_sync_commit());
}

TEST(LockDecision, APrimaryWithoutItsLockHasTheOutcome) {
  for (const Caller caller : {kReader, kWriter, kCollector}) {
    EXPECT_EQ(After(Meet(caller), "commit_version: 7").commit_ts(), 7u);
    for (const char* rollback : {"", "action: TTLExpireRollback", "action: LockNotExistRollback"}) {
      const LockDecision decision = After(Meet(caller), rollback);
      EXPECT_EQ(decision.commit_ts(), 0u);
      EXPECT_FALSE(decision.recovered());
    }
  }
}

TEST(LockDecision, OnlyAReaderThatPushedMayPassALiveTransaction) {
  constexpr char kPushed[] = "lock_ttl: 3000 action: MinCommitTSPushed";
  EXPECT_EQ(After(Meet(kReader), kPushed).state(), State::kPushed);
  EXPECT_EQ(After(Meet(kWriter), kPushed).state(), State::kAlive);
  EXPECT_EQ(After(Meet(kReader), "lock_ttl: 3000").state(), State::kAlive);
  EXPECT_EQ(After(Meet(kCollector), "lock_ttl: 3000").state(), State::kAlive);
}

TEST(LockDecision, AMissingPrimaryIsRolledBackOnlyAfterTheTtl) {
  EXPECT_EQ(After(Meet(kWriter), kNotFound).state(), State::kAlive);
  EXPECT_FALSE(Meet(kLateWriter).PrimaryRequest().rollback_if_not_exist());
  LockDecision decision = After(Meet(kLateWriter), kNotFound);
  EXPECT_TRUE(decision.PrimaryRequest().rollback_if_not_exist());
  EXPECT_FALSE(Primary(decision, kNotFound)) << "it must not ask for ever";
}

TEST(LockDecision, AnErrorIsNoVerdict) {
  for (const Caller caller : {kWriter, kCollector}) {
    LockDecision decision = Meet(caller);
    EXPECT_FALSE(Primary(decision, "error {abort: 'disk'}"));
    EXPECT_EQ(decision.state(), State::kCheckPrimary);
  }
}

TEST(LockDecision, APrimaryThatAnotherTransactionHoldsCountsAsMissing) {
  EXPECT_EQ(After(Meet(kWriter), kMismatch).state(), State::kAlive);
  EXPECT_EQ(After(Meet(kLateWriter), kMismatch).commit_ts(), 0u);
  EXPECT_EQ(After(Meet(kCollector), kMismatch).commit_ts(), 0u);
}

TEST(LockDecision, AnObserverRollsNothingBackWithinItsGrace) {
  const Caller observer{.now = kLateWriter.now, .grace_ms = 1'000};
  EXPECT_EQ(PhysicalMs(Meet(observer).PrimaryRequest().current_ts()), 2'001u);
  for (const char* response : {kNotFound, kMismatch, kAsyncPrimary}) {
    EXPECT_EQ(After(Meet(observer), response).state(), State::kAlive);
  }
  EXPECT_EQ(Meet({.now = kLastAlive, .grace_ms = UINT64_MAX}).PrimaryRequest().current_ts(), 0u);
}

TEST(LockDecision, APushCountsAsFarAsTheStoreSays) {
  const Caller patrol{.now = kLastAlive, .push_ts = 90, .cautious_push_ts = 50};
  LockDecision decision = Meet(patrol);
  EXPECT_EQ(ExtensionOf<replicapb::PushFields>(decision.PrimaryRequest()).cautious_push_ts(), 50u);
  auto response = Parsed<kvrpcpb::CheckTxnStatusResponse>("lock_ttl: 3000");
  EXPECT_EQ(After(Meet(patrol), "lock_ttl: 3000").state(), State::kAlive);
  Extend(&response, Parsed<replicapb::PushFields>("push_ts: 50"));
  ASSERT_TRUE(decision.OnPrimary(response));
  EXPECT_EQ(decision.pushed_ts(), 50u);
  EXPECT_EQ(After(Meet(patrol), kNotFound).pushed_ts(), 90u);
}

TEST(LockDecision, ALiveAsyncCommitIsOnlyLookedAt) {
  const auto probe = [](uint64_t now, const char* last_key) {
    LockDecision decision =
        After(Meet({.now = now, .grace_ms = 45'000, .push_ts = 90}), kAsyncPrimary);
    EXPECT_EQ(ExtensionOf<replicapb::PushFields>(decision.SecondariesRequest(0, 1)).push_ts(), 90u);
    for (const char* key : {kLockedAt8, kLockedAt20, last_key})
      EXPECT_TRUE(Secondaries(decision, key).ok());
    return decision;
  };
  EXPECT_EQ(probe(kLastAlive, kNotFound).pushed_ts(), 90u);
  EXPECT_EQ(probe(kLastAlive, kLockedAt8).state(), State::kAlive);
  EXPECT_EQ(probe(kLateWriter.now, kLockedAt8).commit_ts(), 20u);
  EXPECT_TRUE(probe(kLastAlive, kTwoPhaseLock).PrimaryRequest().force_sync_commit());
}

TEST(LockDecision, AStalePessimisticLockSaysNothingOfItsTransaction) {
  for (const char* type : {kPessimistic, "lock_type: SharedPessimisticLock"}) {
    for (const char* response :
         {kMismatch, "action: LockNotExistDoNothing", "action: TTLExpirePessimisticRollback"}) {
      EXPECT_EQ(After(Meet(kWriter, type), response).state(), State::kStaleLock);
    }
    EXPECT_EQ(Meet(kCollector, type).state(), State::kStaleLock);
  }
}

TEST(LockDecision, AnAsyncCommitIsRecoveredOnlyAfterThePrimarysTtl) {
  EXPECT_EQ(After(Meet(kReader), kAsyncPrimary).state(), State::kAlive);
  const std::string extended = "lock_ttl: 18446744073709551615 lock_info {use_async_commit: true}";
  EXPECT_EQ(After(Meet(kLateWriter), extended).state(), State::kAlive);
  EXPECT_TRUE(After(Meet(kCollector), extended).recovered());

  const LockDecision decision = After(Meet(kLateWriter), kAsyncPrimary);
  EXPECT_EQ(decision.state(), State::kCheckSecondaries);
  EXPECT_THAT(decision.secondaries(), ElementsAre("a", "m", "z"));
  EXPECT_THAT(decision.SecondariesRequest(1, 3).keys(), ElementsAre("m", "z"));
  EXPECT_EQ(decision.SecondariesRequest(1, 3).start_version(), kStart);
}

TEST(LockDecision, AnAsyncCommitOfOneKeyIsCommittedByItsLock) {
  const LockDecision decision =
      After(Meet(kLateWriter), "lock_ttl: 1 lock_info {use_async_commit: true min_commit_ts: 10}");
  EXPECT_EQ(decision.commit_ts(), 10u);
}

TEST(LockDecision, OneMissingLockInABatchRollsBack) {
  LockDecision decision = After(Meet(kLateWriter), kAsyncPrimary);
  ASSERT_TRUE(Secondaries(decision, std::string(kLockedAt8) + kLockedAt20, 3).ok());
  EXPECT_EQ(decision.commit_ts(), 0u);
}

// The collector stops at the first verdict, and the driver passes in all responses as they come.
TEST(LockDecision, TheOutcomeDependsNeitherOnOrderNorOnStoppingEarly) {
  struct Case {
    std::array<std::string, 3> keys;
    uint64_t outcome;
  };
  for (Case c : {Case{{kLockedAt8, kLockedAt8, kLockedAt8}, 10},
                 Case{{kLockedAt8, kLockedAt20, kLockedAt8}, 20},
                 Case{{kLockedAt8, kLockedAt20, kRolledBack}, 0},
                 Case{{kLockedAt8, kCommittedAt30, kCommittedAt30}, 30},
                 Case{{kLockedAt8, kTwoPhaseLock, kLockedAt20}, 0},
                 Case{{kLockedAt8, kTwoPhaseLock, kLockedAt20}, 30},
                 Case{{kLockedAt8, kTwoPhaseLock, kRolledBack}, 0},
                 Case{{kLockedAt8, kTwoPhaseLock, kCommittedAt30}, 30}}) {
    std::ranges::sort(c.keys);
    const bool fell_back = std::ranges::count(c.keys, kTwoPhaseLock) > 0;
    do {
      for (const bool stops_early : {false, true}) {
        SCOPED_TRACE(testing::PrintToString(c.keys));
        LockDecision decision = After(Meet(stops_early ? kCollector : kLateWriter), kAsyncPrimary);
        for (const std::string& response : c.keys) {
          if (stops_early && decision.state() != State::kCheckSecondaries) break;
          ASSERT_TRUE(Secondaries(decision, response).ok());
        }
        const bool asks_again = decision.state() == State::kCheckPrimary;
        if (asks_again) {
          ASSERT_TRUE(fell_back && decision.PrimaryRequest().force_sync_commit());
          ASSERT_TRUE(Primary(decision, "commit_version: " + std::to_string(c.outcome)));
        }
        EXPECT_EQ(decision.commit_ts(), c.outcome);
        EXPECT_NE(decision.recovered(), asks_again);
      }
    } while (std::ranges::next_permutation(c.keys).found);
  }
}

TEST(LockDecision, ATransactionThatFellBackIsNotRecoveredAgain) {
  LockDecision decision = After(Meet(kLateWriter), kAsyncPrimary);
  ASSERT_TRUE(Secondaries(decision, kTwoPhaseLock).ok());
  EXPECT_EQ(After(decision, kAsyncPrimary).state(), State::kAlive);
}

TEST(LockDecision, KeysThatDisagreeAreAnError) {
  LockDecision decision = After(Meet(kLateWriter), kAsyncPrimary);
  ASSERT_TRUE(Secondaries(decision, kCommittedAt30).ok());
  EXPECT_TRUE(absl::IsInternal(Secondaries(decision, kRolledBack)));
}

}  // namespace
}  // namespace tikv::protocol
