#include "e2e/sim/world/zone_rules.h"

#include <algorithm>

#include "lib/base/memcomparable.h"
#include "pd/cluster/cluster.h"
#include "pd/cluster/placement_status.h"

namespace tikv::sim {
namespace {

constexpr std::array kZoneRoles = {pd::RuleRole::kLeader, pd::RuleRole::kVoter,
                                   pd::RuleRole::kFollower, pd::RuleRole::kLearner};

char ZoneOfStore(const pd::ClusterState& state, uint64_t id) {
  const pd::StoreInfo* store = state.stores.Find(StoreId(id));
  return store == nullptr ? '?' : store->Label("zone").front();
}

bool IsInZones(const pd::ClusterState& state, const pd::RegionInfo& region,
               const std::string& zones) {
  std::string voters, learners;
  for (const metapb::Peer& peer : region.meta.peers()) {
    (pd::IsLearner(peer) ? learners : voters) += ZoneOfStore(state, peer.store_id());
  }
  return ZoneOfStore(state, region.leader.store_id()) == zones[0] &&
         std::ranges::is_permutation(voters, zones.substr(0, 3)) && learners == zones.substr(3);
}

}  // namespace

ZoneRules::ZoneRules(Cluster* cluster)
    : cluster_(cluster), random_(cluster->plan().seed, "zone-rules") {}

void ZoneRules::Begin() {
  const Options& o = cluster_->plan().options;
  for (uint32_t i = 0; i < o.rule_changes; ++i) {
    cluster_->strand()->PostAfter(o.storm * i / o.rule_changes, [this] {
      Draw();
      Send();
    });
  }
}

void ZoneRules::Draw() {
  boundary_ = EncodeMemcomparable(fmt::format("0/{:x}", random_.Uniform(16)));
  for (std::string& zones : zones_) {
    zones = "0123";
    for (size_t i = 1; i < zones.size(); ++i) std::swap(zones[i], zones[random_.Uniform(i + 1)]);
    if (random_.OneIn(3)) zones.pop_back();
  }
  acknowledged_ = std::make_shared<bool>(false);
}

void ZoneRules::Send() {
  if (acknowledged()) return cluster_->Count("rule changes");
  cluster_->strand()->PostAfter(std::chrono::seconds(1), [this] { Send(); });
  pd::Cluster* const leader = cluster_->pd();
  if (leader == nullptr) return;
  const auto edit = [this](pd::RulePatch& patch) {
    for (size_t part = 0; part < zones_.size(); ++part) {
      pd::PlacementRule rule;
      rule.group = fmt::format("part-{}", part);
      rule.start = part == 0 ? "" : boundary_;  // The second part overrides the first.
      rule.count = 1;
      patch.Edit(rule.group) = {.index = 1, .overrides = true, .configured = true};
      for (size_t i = 0; i < zones_[part].size(); ++i) {
        rule.id = std::to_string(i);
        rule.role = kZoneRoles[i];
        rule.constraints = {{.key = "zone", .values = {zones_[part].substr(i, 1)}}};
        patch.Set(pd::SealRule(rule));
      }
    }
  };
  leader->rules().Change(edit, [done = acknowledged_](const absl::Status& s) { *done |= s.ok(); });
}

std::string ZoneRules::FindMisplaced() {
  if (cluster_->plan().options.rule_changes == 0) return "";
  pd::Cluster* const leader = cluster_->pd();
  if (leader == nullptr || !acknowledged()) return "PD has not accepted the placement rules";
  return leader->ReadView(
      [&](const pd::ClusterState& state, const pd::ClusterView& view) -> std::string {
        for (const pd::RegionPtr& region : state.regions.Scan("", "", 0)) {
          const bool before = region->start() < boundary_;
          if (before && region->Contains(boundary_))
            return "no region starts at the rules' boundary";
          const std::string& zones = zones_[before ? 0 : 1];
          if (IsInZones(state, *region, zones)) continue;
          return fmt::format("region {}, led by store {}, is not in the zones {}",
                             region->meta.ShortDebugString(), region->leader.store_id(), zones);
        }
        placed_ = pd::ReadPlacementStatus(state, view, 0).satisfied;
        return placed_ ? "" : "PD does not report that the rules are met";
      });
}

std::string ZoneRules::FindStrayOperator() {
  pd::Cluster* const leader = placed_ ? cluster_->pd() : nullptr;
  if (leader == nullptr) return "";
  return leader->Read([&](const pd::ClusterState& state) -> std::string {
    const auto zone = [&](StoreId store) { return ZoneOfStore(state, store.value); };
    for (const auto& [id, op] : state.operators.running()) {
      const pd::RegionPtr region = state.regions.ById(id);
      if (region == nullptr || !op.desc.starts_with("balance-")) continue;
      const char preferred = zones_[region->start() < boundary_ ? 0 : 1][0];
      std::string added, removed;
      bool misleads = false;
      for (const pd::Step& step : op.steps) {
        if (const auto* add = std::get_if<pd::AddLearner>(&step)) added += zone(add->at.store);
        if (const auto* drop = std::get_if<pd::RemovePeer>(&step)) removed += zone(drop->at.store);
        const auto* transfer = std::get_if<pd::TransferLeader>(&step);
        misleads |= transfer != nullptr && zone(transfer->from) == preferred &&
                    zone(transfer->to) != preferred;
      }
      if (misleads || added != removed) return "an operator breaks the rules: " + op.Text();
    }
    return "";
  });
}

}  // namespace tikv::sim
