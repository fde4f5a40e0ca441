#include "e2e/sim/invariants/merge_ledger.h"

#include <fmt/core.h>

#include <algorithm>

namespace tikv::sim {

MergeLedger::Attempt& MergeLedger::AttemptOf(const server::MergeState& merge) {
  return attempts_[{merge.source.id(), merge.source.region_epoch().version()}];
}

void MergeLedger::CheckKeys(const std::string& store, const server::MergeState& merge,
                            size_t keys) {
  if (std::exchange(AttemptOf(merge).keys, keys).value_or(keys) == keys) return;
  violate_("I19", fmt::format("{}: the keys of region {} are not those that it froze with", store,
                              merge.source.id()));
}

void MergeLedger::OnSourceStage(const std::string& store, const server::MergeState& merge,
                                size_t keys) {
  CheckKeys(store, merge, keys);
  Attempt& attempt = AttemptOf(merge);
  attempt.sources.insert(store);
  if (merge.stage != server::MergeStage::kSourceCommitted) return;
  committed_[merge.source.id()] = merge.source.region_epoch().version();
  const size_t prepared = std::min(attempt.sources.size(), attempt.targets.size());
  if (std::cmp_equal(prepared, merge.source.peers_size())) return;
  violate_("I19", fmt::format("region {} commits a merge that {} of {} stores have prepared",
                              merge.source.id(), prepared, merge.source.peers_size()));
}

void MergeLedger::OnTargetPrepared(const std::string& store, const server::MergeState& merge) {
  AttemptOf(merge).targets.insert(store);
}

void MergeLedger::OnMerged(const std::string& store, const server::MergeState& merge,
                           const metapb::Region& merged, size_t keys) {
  CheckKeys(store, merge, keys);
  const uint64_t source_version = merge.source.region_epoch().version();
  const auto committed = committed_.find(merge.source.id());
  if (committed == committed_.end() || committed->second != source_version) {
    violate_("I19", fmt::format("{}: region {} takes over region {}, which has not committed",
                                store, merged.id(), merge.source.id()));
  }
  const uint64_t version = std::max(source_version, merge.target.region_epoch().version()) + 1;
  if (merged.region_epoch().version() == version) return;
  violate_("I15", fmt::format("{}: a merge gives region {} version {} instead of {}", store,
                              merged.id(), merged.region_epoch().version(), version));
}

void MergeLedger::OnRegion(const std::string& store, const metapb::Region& region) {
  const auto committed = committed_.find(region.id());
  if (committed == committed_.end() || region.region_epoch().version() <= committed->second) return;
  violate_("I19", fmt::format("{}: region {} lives on after its merge", store, region.id()));
}

}  // namespace tikv::sim
