#include "server/cdc/lock_set.h"

#include <gtest/gtest.h>

#include "server/codec/records.h"

namespace tikv::server::cdc {
namespace {

const PushedTransactions kNonePushed;

void Lock(LockSet* locks, const std::string& key, uint64_t ts, RecordType type = RecordType::kPut) {
  locks->Apply({WriteOperation::kPut, engine::Cf::kLock, key,
                LockRecord{.type = type, .start_ts = ts}.Encode()});
}
void Unlock(LockSet* locks, const char* key) {
  locks->Apply({WriteOperation::kDelete, engine::Cf::kLock, key, ""});
}

TEST(LockSetTest, FollowsPrewritesOnlyAndGivesItsMemoryBack) {
  MemoryBudget budget{.limit = 1 << 20};
  LockSet locks(&budget);
  Lock(&locks, "za", 5, RecordType::kPessimistic);
  Lock(&locks, "zb", 6, RecordType::kLock);
  EXPECT_EQ(locks.Limit(kNonePushed), UINT64_MAX);
  for (const char* key : {"za", "zc", "zc"}) Lock(&locks, key, 5);
  Lock(&locks, "zd", 9);
  Unlock(&locks, "za");
  EXPECT_EQ(locks.Limiting(kNonePushed).data_key, "zc");
  locks.Apply({WriteOperation::kDeleteRange, engine::Cf::kLock, "za", "zd"});
  EXPECT_EQ(locks.Limit(kNonePushed), 9U);
  Unlock(&locks, "zd");
  EXPECT_EQ(budget.used, 0U);
}

TEST(LockSetTest, ALockBeyondTheBudgetHoldsForGood) {
  MemoryBudget budget{.limit = 100};
  LockSet locks(&budget);
  Lock(&locks, "za", 9);
  Lock(&locks, "zb", 7);
  Lock(&locks, "zc", 8);
  EXPECT_LE(budget.used, budget.limit);
  Unlock(&locks, "zb");  // "zc" may still be there.
  EXPECT_EQ(locks.Limit(kNonePushed), 7U);
  EXPECT_EQ(locks.Limiting(kNonePushed).data_key, "zb");
}

TEST(LockSetTest, TheOldestOfManyTransactionsBeyondTheBudgetHolds) {
  MemoryBudget budget;
  LockSet locks(&budget);
  for (uint64_t ts = 30; ts > 10; --ts) Lock(&locks, "z" + std::to_string(ts), ts);
  EXPECT_EQ(locks.Limit(kNonePushed), 11U);
  EXPECT_EQ(locks.Limiting(kNonePushed).data_key, "z11");
  EXPECT_TRUE(locks.Limiting(kNonePushed).stands_for_others);
}

TEST(LockSetTest, ALargeTransactionIsPushedAndLeavesRoomForOthers) {
  MemoryBudget budget{.limit = 100'000};
  LockSet locks(&budget);
  for (int i = 0; i < 2000; ++i) Lock(&locks, "z" + std::to_string(i), 10);
  PushedTransactions pushed;
  const std::vector<std::pair<TxnId, uint64_t>> pushes = {{TxnId::Of(10, ""), 50}};
  for (int round = 0; round < 2; ++round) pushed.Update(pushes, {});
  Lock(&locks, "zsmall", 20);
  EXPECT_EQ(locks.Limit(pushed), 20U);
  Unlock(&locks, "zsmall");
  EXPECT_EQ(locks.Limit(pushed), 50U);
}

TEST(LockSetTest, ALateLockHoldsFromItsFloor) {
  MemoryBudget budget{.limit = 1 << 20};
  LockSet locks(&budget);
  for (const auto& [key, floor] : {std::pair("za", 90), {"zb", 70}, {"zc", 80}}) {
    locks.Apply({WriteOperation::kPut, engine::Cf::kLock, key,
                 LockRecord{.start_ts = 5, .commit_floor = static_cast<uint64_t>(floor)}.Encode()});
  }
  EXPECT_EQ(locks.Limit(kNonePushed), 70U);
  Lock(&locks, "zd", 5);
  EXPECT_EQ(locks.Limit(kNonePushed), 5U);
}

TEST(LockSetTest, ManyMidsizeTransactionsCanAllBePushed) {
  MemoryBudget budget{.limit = 100'000};
  LockSet locks(&budget);
  std::vector<std::pair<TxnId, uint64_t>> pushes;
  for (uint64_t ts = 1; ts <= 50; ++ts) {
    for (uint64_t i = 0; i < 100; ++i) Lock(&locks, "z" + std::to_string(100 * ts + i), ts);
    pushes.emplace_back(TxnId::Of(ts, ""), 500);
  }
  PushedTransactions pushed;
  for (int round = 0; round < 2; ++round) pushed.Update(pushes, {});
  EXPECT_EQ(locks.Limit(pushed), 500U);
  EXPECT_LE(budget.used, budget.limit);
  locks.Clear();
  EXPECT_EQ(budget.used, 0U);
}

}  // namespace
}  // namespace tikv::server::cdc
