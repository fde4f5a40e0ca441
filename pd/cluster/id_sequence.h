// IdSequence: gives out the ids of stores, regions and peers.
#pragma once

#include "pd/cluster/id_allocator.h"
#include "pd/cluster/leadership.h"

namespace tikv::pd {

// Keeps the bound of an IdAllocator persisted ahead of demand.  Thread-safe.
// Invariant: an id is given out only below a durable bound, so no leader repeats one.
class IdSequence {
 public:
  explicit IdSequence(Leadership* leader) : leader_(leader) {}

  // The last of `count` consecutive ids.  `done` may run under the cluster's lock.
  void Allocate(uint64_t count, IdAllocator::Done done);
  // All later ids are above `base`.
  void RaiseTo(uint64_t base, Callback<absl::Status> done);

  // 0 if none is at hand.
  uint64_t TryTake(const LockedState& state);
  void Reset(const LockedState&, uint64_t persisted_bound) { ids_.Reset(persisted_bound); }
  // Starts to persist a higher bound if one is needed.
  void Extend(const LockedState& state);
  void FailWaiters(const LockedState&) { ids_.Fail(Leadership::NotLeader()); }

 private:
  meta::Op BoundOp(uint64_t bound) const;

  Leadership* const leader_;
  IdAllocator ids_;
};

}  // namespace tikv::pd
