#include "pd/schedule/merge.h"

#include <gmock/gmock.h>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

// Region 2 is small, and lies between regions 1 and 3.
class MergeTest : public World {
 protected:
  MergeTest() {
    for (uint64_t id = 1; id <= 6; ++id) AddStore(id)->meta.set_git_hash("format-4");
    Set({{"split-merge-interval", "5s"}});
    Reset();
  }

  void Reset() {
    regions_ = RegionTable();
    Measure(1, 100);
    Measure(2, 10);
    Measure(3, 200);
  }
  void Set(const Config::Json& items) { ASSERT_TRUE(config_.Update(items).ok()); }
  RegionPtr Get(uint64_t id) { return regions_.ById(RegionId(id)); }

  void Measure(uint64_t id, uint64_t mib, std::vector<uint64_t> stores = {1, 2, 3}) {
    auto region = Region(id, std::move(stores), mib);
    region->measured_bytes = std::max<uint64_t>(1, mib << 20);
    region->approximate_size_mib = std::max<uint64_t>(1, mib);
    Put(region);
  }

  void Edit(uint64_t id, const std::function<void(RegionInfo&)>& edit) {
    auto region = std::make_shared<RegionInfo>(*regions_.Remove(RegionId(id)));
    edit(*region);
    Put(region);
  }

  void SetEpoch(uint64_t id, uint64_t version, uint64_t conf_ver) {
    Edit(id, [&](RegionInfo& r) {
      r.meta.mutable_region_epoch()->set_version(version);
      r.meta.mutable_region_epoch()->set_conf_ver(conf_ver);
    });
  }

  void Deny(const char* label, const std::string& start) {
    Config::Json json = {{"id", "rule"}, {"rule_type", "key-range"}};
    json["labels"][0] = {{"key", label}, {"value", "deny"}};
    json["data"][0] = {{"start_key", Hex(start)}, {"end_key", ""}};
    ASSERT_TRUE(labels_.Patch({ParseLabelRule(json, now_ms_).value()}, {}).ok());
  }

  // The region that the checker would merge `source` into, or 0.
  uint64_t Target(uint64_t source = 2) {
    const std::optional<Operator> op = checker_.Check(View(), Get(source));
    return op ? op->merge_partner.value : 0;
  }

  absl::Status Request(uint64_t source, uint64_t target) {
    ASSIGN_OR_RETURN(Operator op, MergeInto(View(), Get(source), Get(target), "test", kOpAdmin));
    return controller_.Add(View(), std::move(op));
  }

  std::vector<pdpb::RegionHeartbeatResponse> Orders() {
    return controller_.Resend(View(), now_ms_ + 1);
  }

  void ExpectBoth(OperatorStatus status, uint64_t target = 3) {
    Orders();
    EXPECT_EQ(controller_.Latest(RegionId(2))->status, status);
    EXPECT_EQ(controller_.Latest(RegionId(target))->status, status);
  }
};

TEST_F(MergeTest, PicksTheSmallerNeighborOrTheNext) {
  EXPECT_EQ(Target(), 1);
  EXPECT_EQ(Target(1), 0);
  Set({{"enable-one-way-merge", true}});
  EXPECT_EQ(Target(), 3);
  Edit(2, [](RegionInfo& r) { r.approximate_keys = 540'001; });
  EXPECT_EQ(Target(), 0);
  Set({{"max-merge-region-keys", 600'000}});
  EXPECT_EQ(Target(), 3);
}

TEST_F(MergeTest, BothRegionsMustQualify) {
  const std::function<void(RegionInfo&)> flaws[] = {
      [](RegionInfo& r) { r.measured_bytes = 0; },
      [](RegionInfo& r) { r.reported = false; },
      [&](RegionInfo& r) { r.split_at_ms = now_ms_ - 4'000; },
      [](RegionInfo& r) { r.pending_peers.push_back(r.meta.peers(1)); },
      [](RegionInfo& r) { *r.down_peers.emplace_back().mutable_peer() = r.meta.peers(1); },
      [](RegionInfo& r) { r.meta.mutable_peers()->RemoveLast(); },
  };
  for (const auto& flaw : flaws) {
    Reset();
    Edit(1, flaw);
    EXPECT_EQ(Target(), 3) << &flaw - flaws;
    Edit(2, flaw);
    EXPECT_EQ(Target(), 0) << &flaw - flaws;
  }
}

TEST_F(MergeTest, WaitsUntilTheLoadIsKnownAndGone) {
  Set({{"split-merge-interval", "0s"}});
  Edit(2, [&](RegionInfo& r) { r.split_at_ms = now_ms_; });
  EXPECT_EQ(Target(), 0);
  Reset();
  SetTraffic(2, 1'500, 0);
  ReportTraffic();
  EXPECT_EQ(Target(), 0);
  SetTraffic(2, 0, 0);
  ReportTraffic(3);
  EXPECT_EQ(Target(), 1);
}

TEST_F(MergeTest, MakesNoRegionThatStoresWouldSplit) {
  Measure(1, 315);
  Edit(3, [](RegionInfo& r) { r.approximate_keys = 3'500'000; });
  EXPECT_EQ(Target(), 0);
  Reset();
  pdpb::RecordPair* setting = stores_.FindMutable(StoreId(2))->stats.add_op_latencies();
  setting->set_key("region-max-size");
  setting->set_value(105 << 20);
  EXPECT_EQ(Target(), 0);
  Measure(2, 0);
  EXPECT_EQ(Target(), 1);
}

TEST_F(MergeTest, ObeysLabelsAndTheirBoundaries) {
  for (const char* label : {"schedule", "merge_option"}) {
    Deny(label, "");
    EXPECT_EQ(Target(), 0) << label;
  }
  Deny("other", "00002");
  EXPECT_EQ(Target(), 3);
  EXPECT_THAT(Request(2, 1).ToString(), testing::HasSubstr("label rule"));
}

TEST_F(MergeTest, KeepsTablesAndKeyspacesApart) {
  const auto start_third_at = [&](const std::string& key) {
    Edit(3, [&](RegionInfo& r) {
      r.meta.set_start_key(key);
      r.meta.clear_end_key();
    });
    Edit(2, [&](RegionInfo& r) { r.meta.set_end_key(key); });
  };
  regions_.Remove(RegionId(1));
  start_third_at(EncodeMemcomparable("t00000007_r5"));
  Set({{"enable-cross-table-merge", false}});
  Edit(2, [](RegionInfo& r) { r.meta.set_start_key(EncodeMemcomparable("t00000007")); });
  EXPECT_EQ(Target(), 3);
  start_third_at(EncodeMemcomparable("t00000008"));
  EXPECT_EQ(Target(), 0);
  Set({{"key-type", "raw"}});
  EXPECT_EQ(Target(), 3);

  start_third_at(KeyspaceBounds(0)[2]);
  const KeyspaceTable keyspaces;
  ClusterView view = View();
  EXPECT_TRUE(CheckMerge(view, controller_, Get(2)));
  view.keyspaces = &keyspaces;
  EXPECT_FALSE(CheckMerge(view, controller_, Get(2)));
}

TEST_F(MergeTest, NeverCrossesTheBoundOfAGrant) {
  ASSERT_TRUE(Request(2, 1).ok());
  FixedBounds granted;
  granted.Add(std::string(Get(2)->start()));
  ClusterView view = View();
  view.granted = &granted;
  pdpb::RegionHeartbeatResponse order;
  EXPECT_FALSE(controller_.OnHeartbeat(view, *Get(2), &order)) << "the running merge ends";
  EXPECT_FALSE(MergeInto(view, Get(2), Get(1), "manual", 0).ok());
  EXPECT_EQ(CheckMerge(view, controller_, Get(2)).value().merge_partner, RegionId(3));
}

TEST_F(MergeTest, ObeysTheLimitAndThePause) {
  for (uint64_t id : {4, 5}) Measure(id, 1);
  ASSERT_TRUE(Request(4, 5).ok());
  Set({{"merge-schedule-limit", 1}});
  EXPECT_EQ(Target(), 0);
  Set({{"merge-schedule-limit", 2}});
  EXPECT_EQ(Target(), 1);
  checker_.Pause("merge", now_ms_ + 1);
  EXPECT_EQ(Target(), 0);
}

TEST_F(MergeTest, NeedsTheFormatOnEveryStore) {
  StoreInfo* old = AddStore(7);
  EXPECT_EQ(Target(), 0);
  old->meta.set_git_hash("format-3");
  EXPECT_THAT(Request(2, 3).ToString(), testing::HasSubstr("the cluster uses 3"));
  old->meta.set_state(metapb::Tombstone);
  EXPECT_EQ(Target(), 1);
  ClusterView held = View();
  held.cluster_format = kMergeFormat - 1;
  EXPECT_THAT(MergeInto(held, Get(2), Get(3), "", kOpAdmin).status().ToString(),
              testing::HasSubstr("needs format version 4"));
}

TEST_F(MergeTest, MovesThePeersFirst) {
  Measure(3, 200, {4, 5, 6});
  Edit(3, [](RegionInfo& r) { r.meta.mutable_peers(2)->set_role(metapb::Learner); });
  ASSERT_TRUE(Request(2, 3).ok());
  EXPECT_EQ(Run(2).back(), "merge region 2 into region 3");
  EXPECT_EQ(StoresOf(2), StoresOf(3));
  EXPECT_TRUE(IsLearner(*Get(2)->PeerOn(StoreId(6))));
}

TEST_F(MergeTest, OrdersTheSourceUntilTheTargetHasGrown) {
  for (uint64_t target : {1, 3}) {
    Reset();
    ASSERT_TRUE(Request(2, target).ok());
    const auto orders = Orders();
    ASSERT_EQ(orders.size(), 1);
    EXPECT_EQ(orders[0].region_id(), 2);
    EXPECT_EQ(orders[0].merge().target().DebugString(), Get(target)->meta.DebugString());
    EXPECT_EQ(Orders().size(), 1);
    SetEpoch(2, 2, 6);
    ExpectBoth(OperatorStatus::kRunning, target);
    SetEpoch(target, 3, 5);
    Edit(target, [&](RegionInfo& r) {
      target == 1 ? r.meta.set_end_key("00003") : r.meta.set_start_key("00002");
    });
    ExpectBoth(OperatorStatus::kSuccess, target);
  }
}

TEST_F(MergeTest, BothOperatorsEndTogether) {
  const std::function<void()> mishaps[] = {
      [&] { SetEpoch(2, 3, 6); },  // Rolled back.
      [&] { SetEpoch(3, 1, 6); },
      [&] { Edit(2, [](RegionInfo& r) { r.meta.set_start_key("000025"); }); },
      [&] { regions_ = RegionTable(); },
      [&] { controller_.Cancel(RegionId(3), now_ms_, "test").IgnoreError(); },
  };
  for (const auto& mishap : mishaps) {
    Reset();
    ASSERT_TRUE(Request(2, 3).ok());
    mishap();
    ExpectBoth(OperatorStatus::kCanceled);
  }
  ASSERT_TRUE(Request(2, 3).ok());
  now_ms_ += 61'000;
  ExpectBoth(OperatorStatus::kTimeout);
}

TEST_F(MergeTest, ReservesBothRegionsOrNeither) {
  EXPECT_FALSE(Request(1, 3).ok());
  ASSERT_TRUE(Request(2, 3).ok());
  EXPECT_FALSE(Request(1, 2).ok());
  EXPECT_FALSE(Request(2, 1).ok());
  EXPECT_EQ(controller_.Running(RegionId(1)), nullptr);
  Operator urgent = MergeInto(View(), Get(1), Get(2), "test", kOpAdmin).value();
  urgent.priority = OperatorPriority::kUrgent;
  ASSERT_TRUE(controller_.Add(View(), urgent).ok());
  EXPECT_EQ(controller_.Latest(RegionId(3))->status, OperatorStatus::kReplaced);
  ExpectBoth(OperatorStatus::kRunning, 1);
}

TEST_F(MergeTest, NeverLowersTheIsolation) {
  for (uint64_t id = 1; id <= 4; ++id) {
    AddStore(id, id == 4 ? "2" : std::to_string(id))->meta.set_git_hash("format-4");
  }
  Set({{"location-labels", "zone"}});
  Measure(1, 100, {1, 2, 4});
  const std::optional<Operator> op = CheckMerge(View(), controller_, Get(2));
  ASSERT_TRUE(op.has_value());
  EXPECT_THAT(op->Text(), testing::HasSubstr("region 2 to 3"));
}

}  // namespace
}  // namespace tikv::pd
