#include "server/storage/locks/wait_for_graph.h"

#include <gtest/gtest.h>

#include "proto/extension_fields.h"

namespace tikv::server {
namespace {

class WaitForGraphTest : public testing::Test {
 protected:
  auto Tell(uint64_t txn, uint64_t holder, deadlock::DeadlockRequestType type = deadlock::Detect) {
    deadlock::DeadlockRequest request;
    request.set_tp(type);
    request.mutable_entry()->set_txn(txn);
    request.mutable_entry()->set_wait_for_txn(holder);
    request.mutable_entry()->set_key_hash(100 + holder);
    request.mutable_entry()->set_key(key_);
    replicapb::WaitFields fields;
    fields.set_tenant(tenant_);
    Extend(request.mutable_entry(), fields);
    return graph_.Apply(request, now_);
  }

  WaitForGraph graph_;
  MonotonicTime now_;
  std::string key_, tenant_;
};

TEST_F(WaitForGraphTest, WhoClosesACycleIsToldAndNotKept) {
  EXPECT_FALSE(Tell(1, 9));
  EXPECT_FALSE(Tell(1, 2));
  EXPECT_FALSE(Tell(2, 3));
  const auto found = Tell(3, 1);
  ASSERT_TRUE(found);
  EXPECT_EQ(found->deadlock_key_hash(), 103) << "of the key that the victim holds";
  ASSERT_EQ(found->wait_chain_size(), 3);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(found->wait_chain(i).txn(), i + 1);
  EXPECT_FALSE(Tell(1, 3));
}

TEST_F(WaitForGraphTest, TenantsWithTheSameTimestampsFormNoCycle) {
  graph_.SetLockRights([](auto tenant, auto key) { return key == tenant || key == "shared"; });
  const auto deadlocks = [&](std::string tenant, std::string key, uint64_t txn, uint64_t holder) {
    tenant_ = std::move(tenant);
    key_ = std::move(key);
    return Tell(txn, holder).has_value();
  };
  EXPECT_FALSE(deadlocks("a", "a", 2, 1));
  EXPECT_FALSE(deadlocks("b", "b", 1, 2));
  EXPECT_TRUE(deadlocks("b", "b", 2, 1));

  EXPECT_FALSE(deadlocks("a", "a", 4, 3));
  EXPECT_FALSE(deadlocks("", "b", 3, 4)) << "nor with an administrator on other keys";
  EXPECT_TRUE(deadlocks("", "a", 3, 4));

  EXPECT_FALSE(deadlocks("a", "shared", 6, 5));
  EXPECT_TRUE(deadlocks("b", "shared", 5, 6));
}

TEST_F(WaitForGraphTest, OfALongCycleOnlyTheEndIsTold) {
  for (uint64_t txn = 1; txn < 1000; ++txn) Tell(txn, txn + 1);
  EXPECT_EQ(Tell(1000, 1).value().wait_chain_size(), WaitForGraph::kMaxChain);
}

TEST_F(WaitForGraphTest, EdgesEndWhenToldOrOld) {
  Tell(1, 2);
  Tell(1, 2, deadlock::CleanUpWaitFor);
  EXPECT_FALSE(Tell(2, 1));
  Tell(2, 0, deadlock::CleanUp);
  EXPECT_FALSE(Tell(1, 2));
  now_ = now_ + std::chrono::seconds(2);
  EXPECT_FALSE(Tell(2, 1));
}

TEST_F(WaitForGraphTest, AFloodPushesTheOldestOut) {
  key_.resize(WaitForGraph::kMaxBytes / 4);
  for (uint64_t txn = 1; txn <= 5; ++txn) Tell(txn, 9);
  EXPECT_TRUE(Tell(9, 5));
  EXPECT_FALSE(Tell(9, 1));
}

}  // namespace

}  // namespace tikv::server
