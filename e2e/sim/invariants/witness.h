// What one store's replicas do, told to the ledgers of all.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "e2e/sim/invariants/applied_writes.h"
#include "e2e/sim/invariants/raft_ledger.h"
#include "e2e/sim/invariants/region_ledger.h"
#include "lib/raft/raw_node.h"
#include "server/raftstore/peer/observer.h"

namespace tikv::sim {

// The same for a member of PD.  Everything passed in outlives it; it outlives the member.
class MemberWitness final : public raft::Observer {
 public:
  // `rotten`: see StoreWitness.
  MemberWitness(RaftLedger* raft, const bool* rotten) : raft_(raft), rotten_(rotten) {}

  void OnStart(uint64_t group, const raft::RawNode& node, raft::LogStorage* storage) override {
    if (*rotten_) raft_->Forgive(group, node.id());
    raft_->OnStart(group, node, storage);
  }
  void OnReady(uint64_t group, const raft::RawNode& node, const raft::Ready& ready) override {
    raft_->OnReady(group, node, ready);
  }
  void OnPersisted(uint64_t group, const raft::RawNode& node,
                   const raft::AfterPersist& after) override {
    raft_->OnPersisted(group, node, after);
  }
  void OnReadIndex(uint64_t group, const raft::RawNode& node, std::string_view context) override {
    raft_->OnReadIndex(group, node, context);
  }

 private:
  RaftLedger* const raft_;
  const bool* const rotten_;
};

// Everything passed in outlives it; it outlives the store.
class StoreWitness final : public server::ReplicaObserver {
 public:
  // `rotten`: the disk has lost what it held, and replicas may forget.  `writes` may be null.
  StoreWitness(std::string store, Clock* clock, RaftLedger* raft, RegionLedger* regions,
               const bool* rotten, AppliedWrites* writes = nullptr)
      : store_(std::move(store)),
        clock_(clock),
        raft_(raft),
        regions_(regions),
        rotten_(rotten),
        writes_(writes) {}

  void OnStart(uint64_t group, const raft::RawNode& node, raft::LogStorage* storage) override {
    if (*rotten_) raft_->Forgive(group, node.id());
    raft_->OnStart(group, node, storage);
    raft_->OnApplied(group, node.id(), node.applied());
  }
  void OnReady(uint64_t group, const raft::RawNode& node, const raft::Ready& ready) override {
    raft_->OnReady(group, node, ready);
    if (node.IsLeader()) regions_->OnLeads(RegionId(group), PeerId(node.id()), node.term());
    if (writes_ == nullptr || ready.committed_entries.empty()) return;
    if (const auto it = replicas_.find(group); it != replicas_.end()) {
      writes_->OnCommitted(it->second.region, ready.committed_entries);
    }
  }
  void OnPersisted(uint64_t group, const raft::RawNode& node,
                   const raft::AfterPersist& after) override {
    raft_->OnPersisted(group, node, after);
  }
  void OnReadIndex(uint64_t group, const raft::RawNode& node, std::string_view context) override {
    raft_->OnReadIndex(group, node, context);
  }

  void OnRecover() override {
    replicas_.clear();
    regions_->OnRecover(store_);
  }
  void OnApplied(RegionId region, PeerId peer, uint64_t index) override {
    raft_->OnApplied(region.value, peer.value, index);
  }
  void OnRegion(PeerId peer, const metapb::Region& region) override {
    if (region.peers_size() > 0) replicas_[region.id()] = {peer, region};
    regions_->OnRegion(store_, peer, region);
  }
  void OnSplit(PeerId peer, const std::vector<metapb::Region>& regions) override {
    regions_->OnSplit(store_, regions);
    OnRegion(peer, regions.back());
  }
  void OnMergeStage(const server::MergeState& merge) override {
    if (!merge.is_source()) return regions_->merges().OnTargetPrepared(store_, merge);
    regions_->merges().OnSourceStage(store_, merge, hash_keys(merge.source));
  }
  void OnMerged(PeerId peer, const server::MergeState& merge,
                const metapb::Region& merged) override {
    regions_->merges().OnMerged(store_, merge, merged, hash_keys(merge.source));
    OnDestroyed(replicas_[merge.source.id()].peer, merge.source);
    OnRegion(peer, merged);
  }
  void OnMessage(const metapb::Region& region, const raft_serverpb::RaftMessage& message) override {
    regions_->OnMessage(store_, region, message);
  }
  void OnDestroyed(PeerId peer, const metapb::Region& region) override {
    replicas_.erase(region.id());
    regions_->OnDestroyed(store_, peer, region);
  }
  void OnLease(const server::RegionRange& range, int64_t until) override {
    if (until != 0) raft_->OnLease(range.id.value, range.peer.value);
    regions_->OnLease(store_, clock_, range, until);
  }
  void OnRead(RegionId region, PeerId peer, bool alone) override {
    raft_->OnRead(region.value, peer.value, alone);
  }

  struct Replica {
    PeerId peer;
    metapb::Region region;
  };
  // Those with data, by region.
  const std::map<uint64_t, Replica>& replicas() const { return replicas_; }

  // Hashes what the store holds in a region's range.  Needed once regions merge.
  std::function<size_t(const metapb::Region&)> hash_keys;

 private:
  const std::string store_;
  Clock* const clock_;
  RaftLedger* const raft_;
  RegionLedger* const regions_;
  const bool* const rotten_;
  AppliedWrites* const writes_;
  std::map<uint64_t, Replica> replicas_;
};

// Of a start that is only tried out: checks what the replicas remember, and takes note of nothing.
class RehearsalWitness final : public server::NullObserver {
 public:
  // `next` hears all that happens from that start on; may be null.
  explicit RehearsalWitness(RaftLedger* raft, RaftLedger* next = nullptr)
      : raft_(raft), next_(next) {}

  void OnStart(uint64_t group, const raft::RawNode& node, raft::LogStorage* storage) override {
    raft_->CheckStart(group, node, storage);
    if (next_ != nullptr) next_->OnStart(group, node, storage);
  }
  // The disk knows nothing of this replica.
  void OnMissing(uint64_t group, uint64_t replica) { raft_->CheckMissing(group, replica); }
  void OnReady(uint64_t group, const raft::RawNode& node, const raft::Ready& ready) override {
    if (next_ != nullptr) next_->OnReady(group, node, ready);
  }
  void OnPersisted(uint64_t group, const raft::RawNode& node,
                   const raft::AfterPersist& after) override {
    if (next_ != nullptr) next_->OnPersisted(group, node, after);
  }

 private:
  RaftLedger* const raft_;
  RaftLedger* const next_;
};

}  // namespace tikv::sim
