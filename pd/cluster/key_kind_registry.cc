#include "pd/cluster/key_kind_registry.h"

#include <algorithm>
#include <utility>

#include "lib/base/boundaries.h"
#include "lib/base/bytes.h"
#include "lib/base/cluster_format.h"
#include "pd/schedule/boundary_repair.h"
#include "protocol/key_kinds.h"

namespace tikv::pd {
namespace {

bool GetsNoRegion(const std::string& start, const std::string& end) {
  if (end.empty() || (IsDecodable(start) && IsDecodable(end))) return false;
  return RoundBoundary(start) >= RoundBoundary(end);
}

// The quotas and rules that concern such a range.
std::vector<std::string> SettingsWithoutRegion(const ClusterState& state) {
  std::vector<std::string> names;
  const auto lacks_region = [](const std::string& p) { return GetsNoRegion(p, PrefixEnd(p)); };
  for (const Grant& grant : state.access.contents()->grants()) {
    if (grant.quota_bytes() != 0 && std::ranges::any_of(grant.raw_prefixes(), lacks_region)) {
      names.push_back("the storage quota of " + grant.name());
    }
  }
  for (const RulePtr& rule : OrderRules(state.rules.groups())) {
    if (GetsNoRegion(rule->start, rule->end)) {
      names.push_back(fmt::format("placement rule {}/{}", rule->group, rule->id));
    }
  }
  for (const RegionLabelRule* rule : state.labels.All()) {
    if (std::ranges::any_of(rule->ranges,
                            [](const KeyRange& r) { return GetsNoRegion(r.start, r.end); })) {
      names.push_back("label rule " + rule->id);
    }
  }
  return names;
}

}  // namespace

void KeyKindRegistry::Set(uint32_t kinds, bool held, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) {
        RETURN_IF_ERROR(
            CheckFeatureFormat("recording kinds of keys", kKeyKindsFormat, state->format));
        Apply(state, kinds, held, ops);
        return absl::OkStatus();
      },
      std::move(done));
}

void KeyKindRegistry::OnStoreHeartbeat(const LockedState& state, uint32_t kinds) {
  if (leader_->term() == 0 || state->format < kKeyKindsFormat) return;
  MetaOps ops;
  Apply(state, kinds & ~state->key_kinds(), /*held=*/true, &ops);
  if (!ops.empty()) leader_->Write(state, std::move(ops));
}

void KeyKindRegistry::Apply(const LockedState& state, uint32_t kinds, bool held, MetaOps* ops) {
  const bool was_decodable = state->decodable();
  for (const auto& [kind, name] : protocol::kKeyKindNames) {
    if ((kinds & kind) == 0) continue;
    const std::string marker = std::string(kKeyKindMarker).append(name);
    ops->push_back(held ? markers_->Add(state, marker) : markers_->Remove(state, marker));
  }
  if (state->decodable() == was_decodable) return;
  rules_->FollowKeyKinds(state);
  labels_->FollowKeyKinds(state);
  access_->FollowKeyKinds(state);
  checkers_->Hurry(state);
}

std::vector<std::string> KeyKindWarnings(const ClusterState& state) {
  if (!state.decodable()) return {};
  std::vector<std::string> warnings;
  if (const size_t count = state.regions.raw_boundaries(); count > 0) {
    warnings.push_back(fmt::format(
        "Transactional clients cannot decode {} of the region boundaries. PD removes those, "
        "except among more than {} of raw keys with the same first 8 bytes.",
        count, HumanBytes(kMaxRepairedRegionBytes)));
  }
  if (const std::vector<std::string> names = SettingsWithoutRegion(state); !names.empty()) {
    warnings.push_back(fmt::format(
        "Raw keys with the same first 8 bytes share a region, so {}{} cannot be applied to them.",
        names.front(), names.size() > 1 ? fmt::format(" and {} more", names.size() - 1) : ""));
  }
  return warnings;
}

}  // namespace tikv::pd
