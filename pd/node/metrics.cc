#include "pd/node/metrics.h"

#include <fmt/core.h>

#include "lib/env/clock.h"
#include "pd/meta/store/replicated_store.h"
#include "pd/tso/allocator.h"

namespace tikv::pd {
namespace {

void CollectStore(meta::ReplicatedStore* store, metrics::Samples* out) {
  const meta::ReplicaView& view = store->replica().view();
  out->AddGauge("etcd_server_has_leader", "Whether a leader is known.", {},
                view.leader != 0 ? 1 : 0);
  out->AddGauge("etcd_server_quota_backend_bytes", "Metadata size quota in bytes.", {},
                static_cast<double>(store->replica().options().quota_bytes));
  auto size = store->engine().Estimate(engine::Cf::kDefault, {}, {});
  const double bytes = size.ok() ? static_cast<double>(size->bytes) : 0;
  out->AddGauge("etcd_mvcc_db_total_size_in_bytes", "Size of the metadata.", {}, bytes);
  out->AddGauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Size of the metadata.", {}, bytes);
  out->AddGauge("etcd_debugging_mvcc_current_revision", "Revision of the metadata.", {},
                static_cast<double>(store->revision()));
  for (const auto& [type, value] :
       {std::pair("committedIndex", view.commit.load()),
        std::pair("appliedIndex", view.applied.load()), std::pair("term", view.term.load())}) {
    out->AddGauge("pd_server_etcd_state", "State of the metadata's Raft group.", {{"type", type}},
                  static_cast<double>(value));
  }
}

void CollectTso(const tso::Allocator* tso, Clock* clock, metrics::Samples* out) {
  if (tso->IsServing()) {
    const auto physical = static_cast<double>(tso->Current().physical);
    out->AddGauge("pd_cluster_tso", "The latest timestamp.",
                  {{"type", "tso"}, {"group", "default"}}, physical);
    out->AddGauge("pd_cluster_tso_gap_millionseconds",
                  "Difference between the clock and the latest timestamp.", {{"group", "default"}},
                  static_cast<double>(clock->Wall().millis()) - physical);
  }
  const tso::AllocatorStats& stats = tso->stats();
  auto event = [&](const char* type, const std::atomic<uint64_t>& n) {
    out->AddCounter("pd_tso_events", "Timestamp oracle events.",
                    {{"type", type}, {"group", "default"}},
                    static_cast<double>(n.load(std::memory_order_relaxed)));
  };
  event("save", stats.saves);
  event("err_save_save_ts", stats.save_errors);
  event("system_time_slow", stats.clock_behind);
  event("logical_overflow", stats.exhausted);
}

metrics::Histogram& Commits(metrics::Registry* registry, std::string_view result) {
  return registry->AddHistogram("pd_txn_handle_txns_duration_seconds",
                                "Duration of PD's own metadata transactions.",
                                metrics::ExponentialBounds(0.001, 2, 17), {"result", result});
}

}  // namespace

MetaTimings::MetaTimings(metrics::Registry* registry)
    : log_write_(registry->AddHistogram("etcd_disk_wal_fsync_duration_seconds",
                                        "Duration of synced Raft log writes.",
                                        metrics::ExponentialBounds(0.001, 2, 14))),
      apply_(registry->AddHistogram("etcd_disk_backend_commit_duration_seconds",
                                    "Time to commit a command to the metadata engine.",
                                    metrics::ExponentialBounds(0.001, 2, 14))),
      round_trips_(
          registry->AddHistogramFamily("etcd_network_peer_round_trip_time_seconds",
                                       "Round-trip time of the metadata leader's heartbeats.",
                                       {"To"}, metrics::ExponentialBounds(0.0001, 2, 16))),
      committed_(Commits(registry, "success")),
      refused_(Commits(registry, "failed")) {}

void MetaTimings::OnLogWritten(Duration took) { log_write_.Observe(took); }
void MetaTimings::OnApplied(Duration took) { apply_.Observe(took); }
void MetaTimings::OnRoundTrip(uint64_t member, Duration took) {
  round_trips_.With({fmt::format("{:x}", member)}).Observe(took);
}
void MetaTimings::OnCommitted(bool ok, Duration took) {
  (ok ? committed_ : refused_).Observe(took);
}

void RegisterNodeMetrics(metrics::Registry* registry, meta::ReplicatedStore* store,
                         tso::Allocator* tso, Clock* clock) {
  registry->AddCollector([store, tso, clock](metrics::Samples* out) {
    CollectStore(store, out);
    CollectTso(tso, clock, out);
  });
}

}  // namespace tikv::pd
