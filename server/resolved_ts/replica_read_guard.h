// ReplicaReadGuard: keeps reads on followers from missing a commit, or history that GC has taken.
#pragma once

#include "server/port/region_observer.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

// Whether the commands may delete garbage.
bool CollectsGarbage(const CommittedCommands& commands);

// Tells a store's transaction layer of GC on any replica, and of followers' reads.  Thread-safe.
class ReplicaReadGuard final : private RegionObserver, private ReadFencer {
 public:
  // Subscribes.  `storage` must outlive the guard.
  ReplicaReadGuard(RegionFeed* regions, TxnStorage* storage);

 private:
  void BeforeApply(const CommittedCommands& commands) override;
  void Fence(RegionId region, ReadFence fence, Callback<bool> done) override;

  TxnStorage& storage_;
};

}  // namespace tikv::server
