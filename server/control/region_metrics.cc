#include "server/control/region_metrics.h"

#include <algorithm>
#include <atomic>

#include "server/raftstore/store/raft_store.h"

namespace tikv::server {
namespace {

double Value(const std::atomic<uint64_t>& counter) {
  return static_cast<double>(counter.load(std::memory_order_relaxed));
}

void Collect(const RaftStoreStats& stats, metrics::Samples* samples) {
  constexpr const char* kRegions = "tikv_raftstore_region_count";
  samples->AddGauge(kRegions, "Regions on this store.", {{"type", "region"}}, Value(stats.regions));
  samples->AddGauge(kRegions, "Regions on this store.", {{"type", "leader"}}, Value(stats.leaders));
  constexpr const char* kSleep = "tikv_raftstore_hibernated_peer_state";
  samples->AddGauge(kSleep, "Regions, by hibernation state.", {{"state", "awaken"}},
                    std::max(0.0, Value(stats.regions) - Value(stats.sleeping)));
  samples->AddGauge(kSleep, "Regions, by hibernation state.", {{"state", "hibernated"}},
                    Value(stats.sleeping));
  constexpr const char* kProposals = "tikv_raftstore_proposal_total";
  samples->AddCounter(kProposals, "Proposals.", {{"type", "normal"}}, Value(stats.writes));
  samples->AddCounter(kProposals, "Proposals.", {{"type", "read_index"}}, Value(stats.reads));
  samples->AddCounter("tikv_raftstore_raft_ready_handled_total",
                      "Iterations of the Raft ready loop.", {{"type", "has_ready_region"}},
                      Value(stats.rounds));
  samples->AddCounter("tikv_channel_full_total", "Requests refused by a full queue.",
                      {{"type", "raftstore"}}, Value(stats.refused));
  constexpr const char* kTraffic = "tikv_raftstore_snapshot_traffic_total";
  samples->AddGauge(kTraffic, "Snapshots in progress.", {{"type", "sending"}},
                    Value(stats.sending_snapshots));
  samples->AddGauge(kTraffic, "Snapshots in progress.", {{"type", "receiving"}},
                    Value(stats.receiving_snapshots));
  samples->AddGauge(kTraffic, "Snapshots in progress.", {{"type", "applying"}},
                    Value(stats.applying_snapshots));
  samples->AddGauge("tikv_raftstore_snapshot_pending_applies", "Snapshots to be applied.", {},
                    Value(stats.applying_snapshots));
  samples->AddCounter("tikv_server_raft_message_recv_total",
                      "Raft messages received from other stores.", {},
                      Value(stats.messages_received));
}

}  // namespace

metrics::Registry::Collect RegionCollector(const RaftStoreStats* stats,
                                           metrics::Registry* registry) {
  // Raftstore has registered these two.
  const auto& executed = registry->AddCounter("tikv_raftstore_local_read_executed_requests", "");
  const auto& rejected = registry->AddCounter("tikv_raftstore_local_read_reject_total", "",
                                              {"reason", "lease_expire"});
  return [stats, &executed, &rejected](metrics::Samples* samples) {
    Collect(*stats, samples);
    // Reads that came are those that were served under the lease and those that were not.
    samples->AddCounter("tikv_raftstore_local_read_received_requests", "Read requests received.",
                        {}, static_cast<double>(executed.value() + rejected.value()));
  };
}

}  // namespace tikv::server
