// Sees what the replicas of one store are and may do, as it happens: the simulator's probe.
// Features use RegionObserver instead.
#pragma once

#include <cstdint>
#include <vector>

#include "lib/raft/observer.h"
#include "proto/metapb.pb.h"
#include "proto/raft_serverpb.pb.h"
#include "server/port/region_view.h"

namespace tikv::server {

struct MergeState;

// One per store, called on the threads of its shards; must not call the store.  The groups of
// raft::Observer are region ids.
class ReplicaObserver : public raft::Observer {
 public:
  // The store begins with what its disks hold, and may have forgotten what it never synced.
  virtual void OnRecover() = 0;
  // A replica is here, and its region is this from now on; without peers while it is known by name
  // only.
  virtual void OnRegion(PeerId peer, const metapb::Region& region) = 0;
  // The engine holds its entries up to `index`, and it may show them to clients.
  virtual void OnApplied(RegionId region, PeerId peer, uint64_t index) = 0;
  // Its region becomes the last of these, and the others begin where it has been.
  virtual void OnSplit(PeerId peer, const std::vector<metapb::Region>& regions) = 0;
  // A replica is durably at this stage of a merge.
  virtual void OnMergeStage(const MergeState& merge) = 0;
  // The target has become `merged`, and the source's replica is durably gone.
  virtual void OnMerged(PeerId peer, const MergeState& merge, const metapb::Region& merged) = 0;
  // The replica of this region is about to take the message.
  virtual void OnMessage(const metapb::Region& region,
                         const raft_serverpb::RaftMessage& message) = 0;
  // It has gone, durably.
  virtual void OnDestroyed(PeerId peer, const metapb::Region& region) = 0;
  // It serves reads of the range without asking anybody until this time of the store's clock; 0: no
  // longer.
  virtual void OnLease(const RegionRange& range, int64_t until) = 0;
  // It answers reads from what it has applied: `alone`, by such a right, or by an index that it
  // has asked for.  On any thread.
  virtual void OnRead(RegionId region, PeerId peer, bool alone) = 0;
};

// For a store that nobody observes, and a base for observers of few events.
class NullObserver : public ReplicaObserver {
 public:
  void OnStart(uint64_t, const raft::RawNode&, raft::LogStorage*) override {}
  void OnReady(uint64_t, const raft::RawNode&, const raft::Ready&) override {}
  void OnPersisted(uint64_t, const raft::RawNode&, const raft::AfterPersist&) override {}
  void OnReadIndex(uint64_t, const raft::RawNode&, std::string_view) override {}
  void OnRecover() override {}
  void OnApplied(RegionId, PeerId, uint64_t) override {}
  void OnRegion(PeerId, const metapb::Region&) override {}
  void OnSplit(PeerId, const std::vector<metapb::Region>&) override {}
  void OnMergeStage(const MergeState&) override {}
  void OnMerged(PeerId, const MergeState&, const metapb::Region&) override {}
  void OnMessage(const metapb::Region&, const raft_serverpb::RaftMessage&) override {}
  void OnDestroyed(PeerId, const metapb::Region&) override {}
  void OnLease(const RegionRange&, int64_t) override {}
  void OnRead(RegionId, PeerId, bool) override {}
};

}  // namespace tikv::server
