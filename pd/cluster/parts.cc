#include "pd/cluster/parts.h"

namespace tikv::pd {

ClusterParts::ClusterParts(const Host& host, std::unique_ptr<RegionCache> region_cache,
                           std::function<void()> on_failed_write)
    : cache(std::move(region_cache)),
      leader(host, &state_, std::move(on_failed_write)),
      state_(Describe(leader.Lock())) {}

ClusterState ClusterParts::Describe(const LockedState& lock) const {
  return {.leader_since_ms = leader.since_ms(lock),
          .config = settings.config(lock),
          .bootstrapped = settings.bootstrapped(lock),
          .meta = settings.cluster(lock),
          .bootstrap_time_s = settings.bootstrap_time_s(lock),
          .markers = markers.names(lock),
          .external_ts = markers.external_ts(lock),
          .format = format.format(lock),
          .stores = stores.table(lock),
          .progress = stores.progress(lock),
          .min_resolved_ts = stores.min_resolved_ts(lock),
          .regions = regions.table(lock),
          .hot = regions.hot(lock),
          .loading = regions.loading(lock),
          .prepared = regions.prepared(lock),
          .rules = rules.table(lock),
          .labels = labels.table(lock),
          .keyspaces = keyspaces.table(lock),
          .gc = safe_points.scopes(lock),
          .access = access.table(lock),
          .operators = dispatcher.operators(lock),
          .checker = checkers.checker(lock),
          .patrol = checkers.patrol(lock),
          .schedulers = schedulers.entries(lock),
          .dr = mode.dr(lock),
          .recovery = recovery.recovery(lock)};
}

}  // namespace tikv::pd
