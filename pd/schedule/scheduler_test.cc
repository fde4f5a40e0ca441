// Balance, eviction and granting.
#include "pd/schedule/scheduler.h"

#include <gtest/gtest.h>

#include "pd/schedule/scheduler_keys.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

TEST_F(World, LeadersGetBalanced) {
  for (uint64_t id = 1; id <= 12; ++id) Put(Region(id, {1, 2, 3}));
  BalanceLeader scheduler;
  for (int round = 0; round < 30; ++round) {
    for (Operator& op : scheduler.Schedule(View(), controller_)) {
      const uint64_t id = op.region.value;
      if (controller_.Add(View(), std::move(op)).ok()) Run(id);
    }
  }
  for (uint64_t s : {1, 2, 3}) EXPECT_EQ(regions_.OfStore(StoreId(s)).leaders.size(), 4u);
  EXPECT_TRUE(scheduler.Schedule(View(), controller_).empty()) << "and then stay";
}

TEST_F(World, RegionsGetBalanced) {
  ASSERT_TRUE(config_.Update({{"max-replicas", 1}}).ok());
  for (uint64_t id = 1; id <= 30; ++id) Put(Region(id, {1}, 50));
  config_.SetStoreLimit(StoreId(1), "", 1e9);
  for (uint64_t s : {2, 3}) config_.SetStoreLimit(StoreId(s), "", 1e9);
  BalanceRegion scheduler;
  for (int round = 0; round < 100; ++round) {
    now_ms_ += 1000;
    for (Operator& op : scheduler.Schedule(View(), controller_)) {
      const uint64_t id = op.region.value;
      if (controller_.Add(View(), std::move(op)).ok()) Run(id);
    }
    for (uint64_t s : {1, 2, 3})
      stores_.FindMutable(StoreId(s))->meta.set_last_heartbeat(now_ms_ * 1'000'000);
  }
  for (uint64_t s : {1, 2, 3}) {
    EXPECT_NEAR(regions_.OfStore(StoreId(s)).region_count(), 10, 2) << "store " << s;
  }
}

TEST_F(World, ALargeClusterMovesSeveralRegionsAtOnceButOnePerStore) {
  ASSERT_TRUE(config_.Update({{"max-replicas", 1}}).ok());
  for (uint64_t store = 4; store <= 160; ++store) AddStore(store);
  for (uint64_t id = 1; id <= 800; ++id) Put(Region(id, {1 + id % 80}, 50));
  std::set<uint64_t> stores;
  for (const Operator& op : BalanceRegion().Schedule(View(), controller_)) {
    ASSERT_TRUE(controller_.Add(View(), op).ok());
    stores.insert(std::get<AddLearner>(op.steps.front()).at.store.value);
    stores.insert(std::get<RemovePeer>(op.steps.back()).at.store.value);
  }
  EXPECT_EQ(controller_.running().size(), 10u);
  EXPECT_EQ(stores.size(), 20u);
}

TEST_F(World, AStoreWithoutLeadersGetsThemFromAnyOfManyStores) {
  for (uint64_t store = 4; store <= 200; ++store) AddStore(store);
  for (uint64_t id = 1; id <= 1'990; ++id) {
    Put(Region(id, {1 + id % 199, id == 77 ? 200 : 1 + (id + 1) % 199}));
  }
  const std::vector<Operator> ops = BalanceLeader().Schedule(View(), controller_);
  ASSERT_EQ(ops.size(), 1u);
  EXPECT_EQ(ops[0].brief, "transfer leader: store 78 to 200");
}

// A region on its way into an even store used to make that store a source: regions went round.
TEST_F(World, AMoveUnderWayDoesNotMakeAnEvenStoreASource) {
  ASSERT_TRUE(config_.Update({{"max-replicas", 1}}).ok());
  for (uint64_t s : {1, 2, 3}) config_.SetStoreLimit(StoreId(s), "", 1e9);
  for (uint64_t id = 1; id <= 30; ++id) Put(Region(id, {1 + id % 3}, 50));
  auto move = MovePeer(View(), regions_.ById(RegionId(1)), StoreId(2), StoreId(1), "by hand", 0);
  ASSERT_TRUE(move.ok());
  ASSERT_TRUE(controller_.Add(View(), *std::move(move)).ok());
  BalanceRegion balance;
  for (int round = 0; round < 20; ++round) {
    for (const Operator& op : balance.Schedule(View(), controller_)) {
      EXPECT_EQ(regions_.ById(op.region)->PeerOn(StoreId(1)), nullptr) << "moved out of store 1";
    }
  }
}

// Stores of one machine share its disk: what each reports differs by what was written in between.
TEST_F(World, RegionsDoNotFollowTheNoiseOfANearlyFullDisk) {
  AddStore(4);
  for (uint64_t id = 1; id <= 12; ++id)
    Put(Region(id, {1 + id % 4, 1 + (id + 1) % 4, 1 + (id + 2) % 4}));
  BalanceRegion balance;
  for (int round = 0; round < 20; ++round) {
    for (uint64_t id : {1, 2, 3, 4}) {
      const uint64_t noise = random_.Uniform(200ULL << 20);
      stores_.FindMutable(StoreId(id))->stats.set_available((19ULL << 30) + noise);
    }
    EXPECT_TRUE(balance.Schedule(View(), controller_).empty()) << "they are even";
  }
}

TEST_F(World, EvictionEmptiesAStoreAndKeepsItEmpty) {
  for (uint64_t id = 1; id <= 6; ++id) Put(Region(id, {1, 2, 3}));
  EvictLeader evict;
  evict.AddStore(StoreId(1));
  stores_.FindMutable(StoreId(1))->pause_leader_in = true;
  for (int round = 0; round < 10; ++round) {
    for (Operator& op : evict.Schedule(View(), controller_)) {
      const uint64_t id = op.region.value;
      ASSERT_TRUE(controller_.Add(View(), std::move(op)).ok());
      Run(id);
    }
  }
  EXPECT_EQ(regions_.OfStore(StoreId(1)).leaders.size(), 0u);
  BalanceLeader balance;
  for (Operator& op : balance.Schedule(View(), controller_)) {
    for (const Step& s : op.steps) {
      EXPECT_NE(std::get<TransferLeader>(s).to, StoreId(1));
    }
  }
  EvictLeader restored;
  restored.Load(evict.ConfigJson());
  EXPECT_EQ(restored.Stores(), evict.Stores());
  EXPECT_TRUE(restored.RemoveStore(StoreId(1)));
  EXPECT_FALSE(restored.RemoveStore(StoreId(1)));
}

TEST_F(World, GrantingGathersLeaders) {
  for (uint64_t id = 1; id <= 3; ++id) Put(Region(id, {1, 2, 3}));
  GrantLeader grant;
  grant.AddStore(StoreId(3));
  for (int round = 0; round < 5; ++round) {
    for (Operator& op : grant.Schedule(View(), controller_)) {
      const uint64_t id = op.region.value;
      ASSERT_TRUE(controller_.Add(View(), std::move(op)).ok());
      Run(id);
    }
  }
  EXPECT_EQ(regions_.OfStore(StoreId(3)).leaders.size(), 3u);
}

TEST_F(World, NoLeadersAreGrantedToASilentStore) {
  Put(Region(1, {1, 2, 3}));
  GrantLeader grant;
  grant.AddStore(StoreId(3));
  EXPECT_EQ(grant.Schedule(View(), controller_).size(), 1u);
  now_ms_ += 60'000;
  for (uint64_t id : {1, 2}) {
    stores_.FindMutable(StoreId(id))->meta.set_last_heartbeat(now_ms_ * 1'000'000);
  }
  EXPECT_EQ(grant.Schedule(View(), controller_).size(), 0u);
}

TEST(EvictSlowStore, KeepsItsSettings) {
  EvictSlowStore first, second;
  EXPECT_FALSE(first.Configure({{"batch", 5}, {"recovery-duration", -1}}).ok());
  ASSERT_TRUE(first.Configure({{"recovery-duration", 60}}).ok());
  second.Load(first.ConfigJson());
  EXPECT_EQ(second.ConfigJson().at("recovery-duration"), 60);
  EXPECT_EQ(second.ConfigJson().at("batch"), 3);
}

TEST(SchedulerOfEntry, TakesAStoreIdAndNotesWhatItIgnores) {
  std::vector<std::string> notes;
  const auto entry = [&](const char* json) {
    return SchedulerOfEntry(Scheduler::Json::parse(json), &notes);
  };
  EXPECT_EQ(entry(R"({"type": "evict-leader", "args": ["7"]})")->Stores(),
            std::vector<StoreId>{StoreId(7)});
  EXPECT_EQ(entry(R"({"type": "balance-leader", "disable": true})"), nullptr);
  EXPECT_TRUE(notes.empty());
  EXPECT_NE(entry(R"({"type": "balance-leader", "args": ["a", "b"]})"), nullptr);
  EXPECT_EQ(entry(R"({"type": "random-merge"})"), nullptr);
  EXPECT_EQ(notes.size(), 2u);
}

using DenyLabelTest = World;

TEST_F(DenyLabelTest, StopsBalancingButNotEviction) {
  AddStore(4);
  for (uint64_t id = 1; id <= 20; ++id) {
    Put(Region(id, {1, 2, 3}));
    SetTraffic(id, 0, 1000);
  }
  ReportTraffic(3);
  const auto finds_work = [&](const std::string& type) {
    const auto scheduler = NewScheduler(type + "-scheduler");
    scheduler->AddStore(StoreId(type == "evict-leader" ? 1 : 2));
    bool found = false;
    for (int i = 0; i < 50 && !found; ++i)
      found = !scheduler->Schedule(View(), controller_).empty();
    return found;
  };
  for (const char* type : {"balance-leader", "balance-region", "balance-hot-region", "grant-leader",
                           "shuffle-leader", "evict-leader"}) {
    EXPECT_TRUE(finds_work(type)) << type;
    labels_.Load({{"r", 0, {{"schedule", "deny"}}, {{"", ""}}}});
    EXPECT_EQ(finds_work(type), type == std::string("evict-leader")) << type;
    labels_ = LabelTable();
  }
}

using LeadersBySize = World;

TEST_F(LeadersBySize, TransfersUnderWayCountWithTheirSize) {
  ASSERT_TRUE(
      config_.Update({{"leader-schedule-policy", "size"}, {"leader-schedule-limit", 64}}).ok());
  for (uint64_t id = 1; id <= 9; ++id) Put(Region(id, {1, 2, 3}, 100));
  BalanceLeader scheduler;
  for (int round = 0; round < 20; ++round) {
    for (Operator& op : scheduler.Schedule(View(), controller_)) {
      ASSERT_TRUE(controller_.Add(View(), std::move(op)).ok());
    }
  }
  EXPECT_EQ(controller_.Count(kOpLeader), 6u);
}

}  // namespace
}  // namespace tikv::pd
