#include "pd/gc/overdue.h"

#include <algorithm>
#include <utility>

#include "lib/metrics/metrics.h"
#include "pd/gc/policy.h"
#include "pd/tso/timestamp.h"

namespace tikv::pd {

void GcOverdue::Collect(metrics::Samples* out) {
  if (!cluster_->serving() || !cluster_->bootstrapped()) return waiting_since_ms_.clear();
  for (const auto& [scope, ms] : OverdueMsByScope()) {
    const bool overdue = ms > 0 && FindTidbMark(cluster_, scope).value_or("").empty();
    out->AddGauge("pd_gc_overdue_seconds", "How far built-in GC is behind its schedule.",
                  {{"keyspace", scope == kNullKeyspace ? "unified" : std::to_string(scope)}},
                  overdue ? static_cast<double>(ms) / 1000 : 0);
  }
}

std::map<uint32_t, int64_t> GcOverdue::OverdueMsByScope() {
  const int64_t now_ms = cluster_->NowMs();
  std::map<uint32_t, int64_t> overdue, waited = std::exchange(waiting_since_ms_, {});
  cluster_->Read([&](const ClusterState& s) {
    const GcConfig config = GcConfig::Of(s.config.Section("gc"));
    for (const GcScope& scope : s.gc.All()) {
      int64_t& ms = overdue[scope.id];
      const int64_t lifetime_ms = LifetimeMs(scope, config);
      if (lifetime_ms == 0) continue;
      const uint64_t point = scope.state.gc_safe_point();
      int64_t last_run_ms = tso::Timestamp::Decompose(point).physical + lifetime_ms;
      if (point == 0) {
        const int64_t since_ms = waited.try_emplace(scope.id, now_ms).first->second;
        waiting_since_ms_[scope.id] = since_ms;
        last_run_ms = std::max(last_run_ms, since_ms);
      }
      // The next run begins only after this one's wait for the clients, and then waits itself.
      const int64_t period_ms =
          std::max(std::min(config.run_interval_ms, lifetime_ms), config.client_wait_ms);
      ms = now_ms - last_run_ms - period_ms - config.client_wait_ms;
    }
  });
  return overdue;
}

}  // namespace tikv::pd
