#include "pd/cluster/bootstrapper.h"

namespace tikv::pd {
namespace {

absl::Status AlreadyBootstrapped() { return AlreadyExists("cluster is already bootstrapped"); }

}  // namespace

void Bootstrapper::Run(const metapb::Store& store, const metapb::Region& region,
                       Callback<absl::Status> done) {
  Leadership& leader = parts_.leader;
  const uint64_t term = leader.term();
  if (term == 0) return std::move(done)(Leadership::NotLeader());
  Records records{.time_s = leader.NowMs() / 1000, .store = store, .region = region};
  bool exists = false;
  {
    const LockedState state = leader.Lock();
    if (running_) return waiting_.push_back(std::move(done));
    exists = state->bootstrapped;
    running_ = !exists;
    records.cluster.set_max_peer_count(state->config.replication().max_replicas);
  }
  if (exists) return std::move(done)(AlreadyBootstrapped());
  records.cluster.set_id(leader.host().meta->cluster_id());
  records.store.set_state(metapb::Up);
  records.store.set_node_state(metapb::Serving);
  records.store.set_last_heartbeat(leader.NowMs() * 1'000'000);
  Commit(term, std::move(records), std::move(done));
}

void Bootstrapper::Commit(uint64_t term, Records records, Callback<absl::Status> done) {
  const Keys& keys = parts_.leader.keys();
  meta::Txn txn;
  txn.leader_term = term;
  txn.when.push_back(meta::Compare::Missing(keys.Cluster()));
  txn.then = {meta::Op::Put(keys.Cluster(), records.cluster.SerializeAsString()),
              meta::Op::Put(keys.BootstrapTime(), std::to_string(records.time_s)),
              meta::Op::Put(keys.Store(records.store.id()), records.store.SerializeAsString()),
              meta::Op::Put(keys.Region(records.region.id()), records.region.SerializeAsString())};
  parts_.leader.host().meta->Commit(
      std::move(txn), [this, term, records = std::move(records),
                       done = std::move(done)](absl::StatusOr<meta::TxnResult> result) mutable {
        const bool lost = result.ok() && !result->succeeded;
        Finish(term, records, lost ? AlreadyBootstrapped() : result.status(), std::move(done));
      });
}

void Bootstrapper::Finish(uint64_t term, const Records& records, absl::Status status,
                          Callback<absl::Status> done) {
  std::vector<Callback<absl::Status>> waiting;
  {
    const LockedState state = parts_.leader.Lock();
    running_ = false;
    waiting.swap(waiting_);
    if (status.ok() && parts_.leader.term() != term) status = Leadership::NotLeader();
    if (status.ok()) {
      // The region first: lookups take no lock that would make them wait for it.
      parts_.regions.PutFirst(state, records.region);
      parts_.stores.PutFirst(state, records.store);
      parts_.settings.SetCluster(state, records.cluster, records.time_s);
      parts_.keyspaces.SetBootstrapTime(state, records.time_s);
      parts_.keyspaces.CreatePreallocated(state);
    }
  }
  for (auto& other : waiting) std::move(other)(status.ok() ? AlreadyBootstrapped() : status);
  std::move(done)(std::move(status));
}

}  // namespace tikv::pd
