// A small cluster for the tests of builders, checkers and schedulers.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/random.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/checker.h"
#include "pd/schedule/controller.h"
#include "pd/schedule/hot_statistics.h"

namespace tikv::pd {

// A cluster under test: stores are up and roomy, regions are reported.
class World : public ::testing::Test {
 protected:
  World() {
    for (uint64_t id : {1, 2, 3}) AddStore(id);
  }

  StoreInfo* AddStore(uint64_t id, std::string zone = "") {
    metapb::Store s;
    s.set_id(id);
    s.set_address(fmt::format("s{}", id));
    s.set_version("8.5.0");
    if (!zone.empty()) {
      s.add_labels()->set_key("zone");
      s.mutable_labels(0)->set_value(zone);
    }
    EXPECT_TRUE(stores_.Put(s, {}, now_ms_).ok());
    StoreInfo* info = stores_.FindMutable(StoreId(id));
    info->stats.set_capacity(100ULL << 30);
    info->stats.set_available(90ULL << 30);
    return info;
  }

  // Voters on `stores`, led by the first.
  std::shared_ptr<RegionInfo> Region(uint64_t id, std::vector<uint64_t> stores,
                                     uint64_t size_mib = 10) {
    auto r = std::make_shared<RegionInfo>();
    r->meta.set_id(id);
    r->meta.set_start_key(fmt::format("{:05}", id));
    r->meta.set_end_key(fmt::format("{:05}", id + 1));
    r->meta.mutable_region_epoch()->set_version(1);
    r->meta.mutable_region_epoch()->set_conf_ver(5);
    for (uint64_t s : stores) {
      auto* p = r->meta.add_peers();
      p->set_id(id * 100 + s);
      p->set_store_id(s);
    }
    r->leader = r->meta.peers(0);
    r->approximate_size_mib = size_mib;
    r->reported = true;
    return r;
  }

  RegionPtr Put(std::shared_ptr<RegionInfo> r) {
    regions_.Put(r);
    return regions_.ById(r->id());
  }

  ClusterView View() {
    EXPECT_TRUE(rules_.Follow(config_.replication()).ok());
    ClusterView view{
        regions_, stores_, config_, rules_, now_ms_, &random_, [this] { return ++last_id_; }};
    view.labels = &labels_;
    view.hot = &hot_;
    return view;
  }

  // From now on the region gets so many reads and writes a second, of one key and 100 bytes each.
  void SetTraffic(uint64_t region, uint64_t reads, uint64_t writes) {
    pdpb::PeerStat& stat = traffic_[region];
    stat.set_region_id(region);
    stat.set_read_keys(reads);
    stat.set_read_bytes(100 * reads);
    stat.mutable_query_stats()->set_get(reads);
    stat.set_written_keys(writes);
    stat.set_written_bytes(100 * writes);
    stat.mutable_query_stats()->set_put(writes);
  }

  // Every store reports the traffic of the regions that it leads.
  void ReportTraffic(int times = 1) {
    for (int i = 0; i < times; ++i) {
      for (const auto& entry : stores_.all()) {
        pdpb::StoreStats stats;
        stats.set_store_id(entry.first);
        stats.mutable_interval()->set_end_timestamp(1);
        for (const auto& [region, stat] : traffic_) {
          if (regions_.ById(RegionId(region))->leader.store_id() != entry.first) continue;
          *stats.add_peer_stats() = stat;
        }
        hot_.OnStoreHeartbeat(stats, regions_);
      }
    }
  }

  // Carries out the orders that the controller gives for a region until there are none; the
  // steps' texts.
  std::vector<std::string> Run(uint64_t id) {
    std::vector<std::string> done;
    for (int i = 0; i < 20; ++i) {
      pdpb::RegionHeartbeatResponse order;
      RegionPtr r = regions_.ById(RegionId(id));
      const Operator* op = controller_.Running(RegionId(id));
      if (!controller_.OnHeartbeat(View(), *r, &order)) break;
      op = controller_.Running(RegionId(id));
      done.push_back(Describe(op->steps[op->current]));
      regions_.Put(Obey(*r, order));
      hot_.OnRegionChanged(*regions_.ById(RegionId(id)));
    }
    return done;
  }

  // What a store makes of an order.
  static std::shared_ptr<RegionInfo> Obey(const RegionInfo& before,
                                          const pdpb::RegionHeartbeatResponse& order) {
    auto r = std::make_shared<RegionInfo>(before);
    auto* epoch = r->meta.mutable_region_epoch();
    if (order.has_transfer_leader()) r->leader = order.transfer_leader().peer();
    if (order.has_change_peer()) {
      Change(r.get(), order.change_peer(), false);
      epoch->set_conf_ver(epoch->conf_ver() + 1);
    }
    if (order.has_change_peer_v2()) {
      const auto& changes = order.change_peer_v2().changes();
      for (const auto& c : changes) Change(r.get(), c, true);
      int left = 0;
      for (auto& p : *r->meta.mutable_peers()) {
        if (!changes.empty()) break;
        if (p.role() == metapb::IncomingVoter) p.set_role(metapb::Voter), ++left;
        if (p.role() == metapb::DemotingVoter) p.set_role(metapb::Learner), ++left;
      }
      epoch->set_conf_ver(epoch->conf_ver() + (changes.empty() ? left : changes.size()));
    }
    return r;
  }

  static void Change(RegionInfo* r, const pdpb::ChangePeer& c, bool joint) {
    auto* peers = r->meta.mutable_peers();
    auto it = std::find_if(peers->begin(), peers->end(),
                           [&](const auto& p) { return p.id() == c.peer().id(); });
    if (c.change_type() == eraftpb::RemoveNode) {
      if (it != peers->end()) peers->erase(it);
    } else if (it == peers->end()) {
      *peers->Add() = c.peer();
    } else if (!joint) {
      it->set_role(c.peer().role());
    } else {
      it->set_role(c.peer().role() == metapb::Voter ? metapb::IncomingVoter
                                                    : metapb::DemotingVoter);
    }
  }

  std::set<uint64_t> StoresOf(uint64_t id) {
    std::set<uint64_t> out;
    for (const auto& p : regions_.ById(RegionId(id))->meta.peers()) out.insert(p.store_id());
    return out;
  }

  int64_t now_ms_ = 1'000'000;
  RegionTable regions_;
  StoreTable stores_;
  LabelTable labels_;
  HotStatistics hot_;
  std::map<uint64_t, pdpb::PeerStat> traffic_;
  Config config_;
  RuleTable rules_;
  Random random_{1, "schedule-test"};
  uint64_t last_id_ = 1'000'000;
  OperatorController controller_;
  RegionChecker checker_{&controller_};
};

}  // namespace tikv::pd
