#include "server/cdc/lock_set.h"

#include <gtest/gtest.h>

#include "server/codec/records.h"

namespace tikv::server::cdc {
namespace {

void Lock(LockSet* locks, const char* key, uint64_t ts, RecordType type = RecordType::kPut) {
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
  EXPECT_EQ(locks.oldest_ts(), UINT64_MAX);
  for (const char* key : {"za", "zc", "zc"}) Lock(&locks, key, 5);
  Lock(&locks, "zd", 9);
  Unlock(&locks, "za");
  EXPECT_EQ(locks.Oldest().data_key, "zc");
  locks.Apply({WriteOperation::kDeleteRange, engine::Cf::kLock, "za", "zd"});
  EXPECT_EQ(locks.oldest_ts(), 9U);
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
  EXPECT_EQ(locks.oldest_ts(), 7U);
  EXPECT_EQ(locks.Oldest().data_key, "zb");
}

}  // namespace
}  // namespace tikv::server::cdc
