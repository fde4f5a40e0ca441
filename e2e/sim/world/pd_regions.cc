#include "e2e/sim/world/pd_regions.h"

#include <utility>

#include "pd/cluster/cluster.h"
#include "pd/meta/store/replicated_store.h"

namespace tikv::sim {
namespace {

// The two overlap.
bool IsOlderReport(const pd::RegionInfo& now, const pd::RegionInfo& before) {
  const metapb::RegionEpoch& is = now.meta.region_epoch();
  const metapb::RegionEpoch& was = before.meta.region_epoch();
  if (is.version() == 1 && is.conf_ver() == 1) return false;  // PD takes it for a recreated region.
  if (is.version() != was.version()) return is.version() < was.version();
  if (is.conf_ver() != was.conf_ver()) return is.conf_ver() < was.conf_ver();
  return now.term < before.term;
}

std::string DescribeReport(const pd::RegionInfo& region) {
  return fmt::format("region {} ({}, term {})", region.meta.id(),
                     region.meta.region_epoch().ShortDebugString(), region.term);
}

std::string FindOlderReport(const pd::RegionTable& table,
                            const std::vector<pd::RegionPtr>& earlier) {
  for (const pd::RegionPtr& before : earlier) {
    if (table.ById(before->id()) == before) continue;
    for (const pd::RegionPtr& now : table.Scan(before->start(), before->end(), 0)) {
      if (!IsOlderReport(*now, *before)) continue;
      return fmt::format("PD has replaced {} by {}", DescribeReport(*before), DescribeReport(*now));
    }
  }
  return "";
}

}  // namespace

std::string PdRegionWatch::Check(Cluster* cluster) {
  PdHost* const leader = cluster->pd_leader();
  if (leader == nullptr) return "";
  const uint64_t term = leader->node.member().store().leader_term();
  if (std::exchange(term_, term) != term) regions_.clear();
  return leader->node.member().cluster().Read([this](const pd::ClusterState& state) {
    return FindOlderReport(state.regions, std::exchange(regions_, state.regions.Scan("", "", 0)));
  });
}

}  // namespace tikv::sim
