#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

class LockWaitsTest : public TxnStorageTest {
 protected:
  using Reply = std::shared_ptr<std::optional<PessimisticLockResponse>>;

  // Transaction 10 holds the key, and 11, 12, ... wait for it.
  std::vector<Reply> Queue(int waiters, PessimisticLockWakeUpMode mode) {
    Call<PessimisticLockResponse>(LockOf(10, "hot"));
    std::vector<Reply> replies;
    replies.reserve(waiters);
    for (int i = 0; i < waiters; ++i) {
      PessimisticLockRequest request = LockOf(11 + i, "hot");
      request.set_wake_up_mode(mode);
      request.set_for_update_ts(500);
      replies.push_back(Send<PessimisticLockResponse>(request));
    }
    return replies;
  }
  Reply FirstLock(uint64_t start_ts) {
    PessimisticLockRequest request = LockOf(start_ts, "hot");
    request.set_wake_up_mode(WakeUpModeNormal);
    request.set_is_first_lock(true);
    return Send<PessimisticLockResponse>(request);
  }
  static int64_t Answered(const std::vector<Reply>& replies) {
    return std::ranges::count_if(replies, [](const Reply& reply) { return reply->has_value(); });
  }
};

TEST_F(LockWaitsTest, EachReleaseRunsOneWaiter) {
  const std::vector<Reply> replies = Queue(100, WakeUpModeForceLock);
  const int reads = engine_.reads;
  for (int i = 0; i < 100; ++i) {
    Rollback(10 + i, "hot");
    ASSERT_EQ(replies[i]->value().errors_size(), 0);
    scheduler_.RunFor(milliseconds(4));
    ASSERT_EQ(Answered(replies), i + 1);
  }
  EXPECT_EQ(engine_.reads - reads, 200) << "one rollback and one lock each";
}

TEST_F(LockWaitsTest, ASlowHolderCostsOneMoreRun) {
  const std::vector<Reply> replies = Queue(100, WakeUpModeForceLock);
  const int reads = engine_.reads;
  Rollback(10, "hot");
  scheduler_.RunFor(milliseconds(300));
  EXPECT_EQ(Answered(replies), 1);
  EXPECT_EQ(engine_.reads - reads, 3);
}

TEST_F(LockWaitsTest, AllAreWokenSoonIfNobodyTakesTheKey) {
  const std::vector<Reply> replies = Queue(100, WakeUpModeNormal);
  Rollback(10, "hot");
  EXPECT_EQ(Answered(replies), 1);
  scheduler_.RunFor(milliseconds(200));
  for (const Reply& reply : replies) EXPECT_TRUE(reply->value().errors(0).has_conflict());
}

TEST_F(LockWaitsTest, ANewcomerDoesNotOvertakeTheWokenWaiter) {
  Queue(2, WakeUpModeNormal);
  Rollback(10, "hot");
  const Reply newcomer = FirstLock(600);
  EXPECT_EQ(FirstLock(11)->value().errors_size(), 0);
  Rollback(11, "hot");
  EXPECT_EQ(FirstLock(12)->value().errors_size(), 0);
  EXPECT_FALSE(*newcomer);
  Rollback(12, "hot");
  EXPECT_EQ(newcomer->value().errors_size(), 0);
}

TEST_F(LockWaitsTest, AReservationEndsIfTheWokenWaiterStaysAway) {
  Queue(2, WakeUpModeNormal);
  Rollback(10, "hot");
  const Reply newcomer = FirstLock(600);
  scheduler_.RunFor(milliseconds(100));
  EXPECT_EQ(newcomer->value().errors_size(), 0);
}

TEST_F(LockWaitsTest, ADeadlockWithTheNextHolderIsFound) {
  Call<PessimisticLockResponse>(LockOf(13, "other"));
  const std::vector<Reply> replies = Queue(3, WakeUpModeForceLock);
  Rollback(10, "hot");
  const Reply holder = Send<PessimisticLockResponse>(LockOf(11, "other"));
  scheduler_.RunFor(milliseconds(100));
  EXPECT_TRUE(replies[2]->value().errors(0).has_deadlock());
  EXPECT_FALSE(*holder);
}

TEST_F(LockWaitsTest, NoDeadlockIsFoundWithTheFormerHolder) {
  Call<PessimisticLockResponse>(LockOf(13, "other"));
  const std::vector<Reply> replies = Queue(3, WakeUpModeForceLock);
  Rollback(10, "hot");
  const Reply former = Send<PessimisticLockResponse>(LockOf(10, "other"));
  scheduler_.RunFor(seconds(2));
  EXPECT_EQ(former->value().errors(0).locked().lock_version(), 13);
  EXPECT_EQ(replies[2]->value().errors(0).locked().lock_version(), 11) << "the present holder";
}

TEST_F(LockWaitsTest, OneTenantGetsOnlyItsShareOfTheWaits) {
  std::map<std::string_view, size_t> ended;
  const auto wait = [&](std::string_view tenant, size_t count) {
    for (size_t i = 0; i < count; ++i) {
      storage_.waits().Wait({.key = "hot",
                             .start_ts = 11 + i,
                             .holders = {10},
                             .holds_locks = false,
                             .patience = seconds(1),
                             .tenant = tenant,
                             .done = [&ended, tenant](const WaitEnd&) { ++ended[tenant]; }});
    }
    scheduler_.RunFor(milliseconds(1));
  };
  for (int round = 0; round < 2; ++round) {
    ended.clear();
    wait("greedy", LockWaits::kMaxWaitersOfTenant + 5);
    wait("modest", 1);
    EXPECT_EQ(ended["greedy"], 5U);
    EXPECT_EQ(ended["modest"], 0U);
    scheduler_.RunFor(seconds(2));
  }
}

}  // namespace
}  // namespace tikv::server::txn_testing
