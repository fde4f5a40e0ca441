#include "operator/spec/rules.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <set>

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv_operator::spec {
namespace {

// Above PD's default rule, and below the groups of TiDB's placement policies.
constexpr int64_t kRuleGroupIndex = 1;
constexpr int64_t kMaxRuleReplicas = 9;
constexpr char kDefaultLayout[] = "default";

absl::Status CheckReplicaCount(int64_t replicas) {
  if (replicas >= 1 && replicas <= kMaxRuleReplicas) return absl::OkStatus();
  return tikv::InvalidArgument("replicas must be from 1 to {}", kMaxRuleReplicas);
}

absl::Status CheckLayout(const api::ZoneLayout& layout) {
  const std::set<std::string> zones(layout.zones.begin(), layout.zones.end());
  if (zones.empty() || zones.size() != layout.zones.size() || zones.contains("")) {
    return tikv::InvalidArgument("zones must list one or more different zones");
  }
  if (!layout.leader_zone.empty() && !zones.contains(layout.leader_zone)) {
    return tikv::InvalidArgument("leaderZone {} is not one of zones", layout.leader_zone);
  }
  std::set<std::string> learner_zones;
  for (const api::Learners& learners : layout.learners) {
    if (learners.zone.empty() || !learner_zones.insert(learners.zone).second) {
      return tikv::InvalidArgument("each entry of learners needs a different zone");
    }
    RETURN_IF_ERROR(tikv::Annotate(CheckReplicaCount(learners.replicas), "learners"));
  }
  return absl::OkStatus();
}

bool StartsBeforeEndOf(const api::RangePlacement& a, const api::RangePlacement& b) {
  return b.end_key.empty() || tikv::Unhex(a.start_key) < tikv::Unhex(b.end_key);
}

// `range` is one of `all`, and those before it are valid.
absl::Status CheckRange(const api::RangePlacement& range,
                        const std::vector<api::RangePlacement>& all) {
  if (range.name.empty() || range.name == kDefaultLayout) {
    return tikv::InvalidArgument("it needs a name other than {}", kDefaultLayout);
  }
  if (!tikv::Unhex(range.start_key) || !tikv::Unhex(range.end_key)) {
    return tikv::InvalidArgument("startKey and endKey must be in hex");
  }
  if (range.start_key.empty() && range.end_key.empty()) {
    return tikv::InvalidArgument("it needs a startKey or an endKey");
  }
  if (!StartsBeforeEndOf(range, range))
    return tikv::InvalidArgument("startKey must be below endKey");
  for (const api::RangePlacement& earlier : all) {
    if (&earlier == &range) break;
    if (earlier.name == range.name) return tikv::InvalidArgument("the name is taken");
    if (StartsBeforeEndOf(earlier, range) && StartsBeforeEndOf(range, earlier)) {
      return tikv::InvalidArgument("it overlaps {}", earlier.name);
    }
  }
  if (range.replicas) RETURN_IF_ERROR(CheckReplicaCount(*range.replicas));
  return CheckLayout(range);
}

void AddRules(const api::ClusterSpec& spec, const api::RangePlacement& range,
              std::vector<pdapi::Rule>* rules) {
  if (range.zones.empty()) return;
  const size_t first = rules->size();
  const auto add = [&](const char* role, int64_t count, const std::vector<std::string>& zones) {
    if (count <= 0) return;
    pdapi::Rule rule{
        .group = kRuleGroup,
        .id = fmt::format("{}.{}{}", range.name, role, zones.size() == 1 ? "." + zones[0] : ""),
        .index = std::ssize(*rules) + 1,
        .overrides = rules->size() == first,
        .start_key = absl::AsciiStrToLower(range.start_key),
        .end_key = absl::AsciiStrToLower(range.end_key),
        .role = role,
        .count = count,
        .constraints = {{ZoneLabel(spec), "in", zones}}};
    for (const api::TopologyLabel& label : spec.topology)
      rule.location_labels.push_back(label.name);
    if (zones.size() > 1) rule.isolation_level = ZoneLabel(spec);
    rules->push_back(std::move(rule));
  };

  std::vector<std::string> zones = range.zones;
  std::stable_partition(zones.begin(), zones.end(),
                        [&](const auto& zone) { return zone == range.leader_zone; });
  const int64_t voters = range.replicas.value_or(spec.max_replicas);
  const int64_t leaders = range.leader_zone.empty() ? 0 : 1;
  // The others are voters and not followers, so that they may lead when that zone cannot.
  add("leader", leaders, {range.leader_zone});
  if (const int64_t n = std::ssize(zones); voters < n) {
    add("voter", voters - leaders, {zones.begin() + leaders, zones.end()});
  } else {
    // With one rule for all zones, PD would gather a majority in one zone while another is down.
    for (int64_t i = 0; i < n; ++i) {
      add("voter", voters / n + (i < voters % n ? 1 : 0) - (i == 0 ? leaders : 0), {zones[i]});
    }
  }
  for (const api::Learners& learners : range.learners) {
    add("learner", learners.replicas, {learners.zone});
  }
}

}  // namespace

std::string ZoneLabel(const api::ClusterSpec& spec) {
  const bool named = std::ranges::count(spec.topology, "zone", &api::TopologyLabel::name) > 0;
  return named || spec.topology.empty() ? "zone" : spec.topology.front().name;
}

absl::Status CheckPlacement(const api::ClusterSpec& spec) {
  if (!spec.placement) return absl::OkStatus();
  if (spec.topology.empty()) return tikv::InvalidArgument("spec.placement needs spec.topology");
  const api::ZoneLayout& layout = *spec.placement;
  const std::vector<api::RangePlacement>& ranges = spec.placement->ranges;
  if (ranges.empty() || layout != api::ZoneLayout()) {
    RETURN_IF_ERROR(tikv::Annotate(CheckLayout(layout), "spec.placement"));
  }
  for (const api::RangePlacement& range : ranges) {
    RETURN_IF_ERROR(
        tikv::Annotate(CheckRange(range, ranges), "spec.placement.ranges[" + range.name + "]"));
  }
  return absl::OkStatus();
}

pdapi::RuleBundle RuleBundleOf(const api::ClusterSpec& spec) {
  pdapi::RuleBundle bundle{.group = kRuleGroup, .index = kRuleGroupIndex, .overrides = true};
  if (!spec.placement) return bundle;
  const api::ZoneLayout& layout = *spec.placement;
  AddRules(spec, api::RangePlacement{layout, kDefaultLayout}, &bundle.rules);
  for (const api::RangePlacement& range : spec.placement->ranges) {
    AddRules(spec, range, &bundle.rules);
  }
  return bundle;
}

}  // namespace tikv_operator::spec
