#include "pd/cluster/dr_auto_sync.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "pd/cluster/state.h"

namespace tikv::pd {
namespace {

// One region.  Stores 1, 2 and 4 are in the east, 3 is in the west.
class DrAutoSyncTest : public testing::Test {
 protected:
  using Phase = DrAutoSync::Phase;

  DrAutoSyncTest() {
    EXPECT_TRUE(
        s_.config
            .Load(R"({"replication-mode": {"replication-mode": "dr-auto-sync", "dr-auto-sync":
        {"label-key": "dc", "primary": "east", "dr": "west", "wait-recover-timeout": "30s"}}})")
            .ok());
    for (const uint64_t id : running_) {
      metapb::Store store;
      store.set_id(id);
      store.add_labels()->set_key("dc");
      store.mutable_labels(0)->set_value(id == 3 ? "west" : "east");
      s_.stores.Load(store);
    }
    s_.leader_since_ms = now_ms_;
  }

  void Set(const std::string& key, const char* value) {
    ASSERT_TRUE(s_.config.Update({{"replication-mode.dr-auto-sync." + key, value}}).ok());
  }

  Phase After(int seconds) {
    for (int i = 0; i < seconds; ++i) {
      now_ms_ += 1000;
      for (const uint64_t id : running_) ReportStore(id);
      ReportRegion();
      RefreshCounts(s_.stores, s_.config, now_ms_, s_.leader_since_ms, &s_.regions);
      s_.dr.Advance(s_.DrView(now_ms_));
    }
    return s_.dr.phase();
  }

  void ReportStore(uint64_t id) {
    pdpb::StoreHeartbeatRequest heartbeat;
    heartbeat.mutable_stats()->set_store_id(id);
    heartbeat.mutable_stats()->set_region_count(1);
    if (id != old_store_) heartbeat.mutable_dr_autosync_status()->set_state_id(s_.dr.state_id());
    ASSERT_TRUE(s_.stores.Heartbeat(heartbeat.stats(), now_ms_).ok());
    s_.dr.OnStoreHeartbeat(s_.DrView(now_ms_), heartbeat);
  }

  void ReportRegion() {
    pdpb::RegionHeartbeatRequest heartbeat;
    heartbeat.mutable_region()->set_id(9);
    for (const uint64_t store : voters_)
      heartbeat.mutable_region()->add_peers()->set_store_id(store);
    heartbeat.mutable_replication_status()->set_state(region_state_);
    heartbeat.mutable_replication_status()->set_state_id(s_.dr.state_id());
    s_.regions.Put(TakeRegion(&heartbeat));
  }

  struct {
    Config config;
    StoreTable stores;
    RegionTable regions;
    DrAutoSync dr;
    int64_t leader_since_ms = 0;
    DrAutoSync::View DrView(int64_t now_ms) const {
      return {config.dr(), stores, regions, now_ms, leader_since_ms, kCurrentFormat};
    }
  } s_;
  int64_t now_ms_ = 1'000'000;
  std::set<uint64_t> running_ = {1, 2, 3, 4}, voters_ = {1, 2, 3};
  uint64_t old_store_ = 0;
  replication_modepb::RegionReplicationState region_state_ =
      replication_modepb::INTEGRITY_OVER_LABEL;
};

TEST_F(DrAutoSyncTest, FallsBackAndCatchesUpAsConfigured) {
  ASSERT_EQ(After(3), Phase::kSync);
  // Field 2000 with the value 3, not packed, as stores of 0.1.0 read it.
  EXPECT_TRUE(s_.dr.Status(s_.DrView(now_ms_))
                  .dr_auto_sync()
                  .SerializeAsString()
                  .ends_with("\x80\x7D\x03"));
  running_.erase(3);
  region_state_ = replication_modepb::UNKNOWN;
  EXPECT_EQ(After(60), Phase::kSync);
  EXPECT_EQ(After(1), Phase::kAsync);
  running_.insert(3);
  EXPECT_EQ(After(29), Phase::kAsync);
  EXPECT_EQ(After(100), Phase::kCatchingUp);
  EXPECT_EQ(s_.dr.Status(s_.DrView(now_ms_)).dr_auto_sync().state(), replication_modepb::ASYNC);
  region_state_ = replication_modepb::INTEGRITY_OVER_LABEL;
  EXPECT_EQ(After(4), Phase::kSync);
}

TEST_F(DrAutoSyncTest, FallsBackOnlyWhenThatHelps) {
  ASSERT_EQ(After(3), Phase::kSync);
  running_ = {2, 3};
  EXPECT_EQ(After(100), Phase::kSync);
  running_ = {3};
  EXPECT_EQ(After(100), Phase::kSync);
  running_ = {1, 2, 3};
  region_state_ = replication_modepb::SIMPLE_MAJORITY;
  EXPECT_EQ(After(1), Phase::kAsync);
}

TEST_F(DrAutoSyncTest, WaitsForEveryStoreThatMayCommitByMajority) {
  running_.erase(4);
  EXPECT_EQ(After(1000), Phase::kAnnouncing);
  running_.insert(4);
  EXPECT_EQ(After(2), Phase::kSync);
  old_store_ = 4;
  EXPECT_EQ(After(100), Phase::kAnnouncing);
  old_store_ = 0;
  EXPECT_EQ(After(2), Phase::kSync);
  voters_ = {1, 2, 4};
  EXPECT_EQ(After(10), Phase::kPlacing);
  running_.erase(4);
  voters_ = {1, 2, 3};
  Set("wait-store-timeout", "5s");  // The silent store still goes by the old one.
  EXPECT_EQ(After(60), Phase::kAnnouncing);
  EXPECT_EQ(After(10), Phase::kSync);
}

TEST_F(DrAutoSyncTest, WrongSettingsDoNotStopWritesForGood) {
  Set("primary", "");
  EXPECT_EQ(After(10), Phase::kOff);
  Set("primary", "East");
  EXPECT_EQ(After(10), Phase::kPlacing);
  EXPECT_EQ(s_.dr.WaitingFor(s_.DrView(now_ms_)), "a store with the label dc=East");
  running_.erase(3);
  EXPECT_EQ(After(61), Phase::kAsync);
}

TEST_F(DrAutoSyncTest, ANewLeaderGoesOnFromTheRecord) {
  ASSERT_EQ(After(3), Phase::kSync);
  const std::string record = std::exchange(s_.dr, {}).Record();
  ASSERT_TRUE(s_.dr.Load(record).ok());
  s_.leader_since_ms = now_ms_ += 600'000;
  running_.erase(3);
  After(60);
  EXPECT_EQ(s_.dr.Record(), record);
  EXPECT_EQ(After(1), Phase::kAsync);
  for (const char* damaged : {"", "[]", "{}", R"({"phase": 6, "state_id": 1})"}) {
    EXPECT_FALSE(DrAutoSync().Load(damaged).ok()) << damaged;
  }
}

}  // namespace
}  // namespace tikv::pd
