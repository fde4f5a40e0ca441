// How PD notices that stores, or PD itself, run on older copies of their data.
// server/control/rollback_check.h has the stores' side.
#pragma once

#include <map>

#include "pd/cluster/leadership.h"
#include "proto/extensions.pb.h"

namespace tikv::pd {

// Begins a history epoch, which ends every watch and chain of backups.
MetaOps NewEpochOps(Leadership* leader, const LockedState& state, int64_t not_before_ms = 0);

// Keeps what a store reports in its record.
void NoteLogPosition(const replicapb::RollbackFields& reported, int64_t now_ms,
                     metapb::Store* store);
// For a store that registers: whether it tells of a new rollback, and a majority of some region's
// voters may have gone back together with it.
bool RollbackMayLoseCommits(const ClusterState& state, const metapb::Store& store);
// FailedPrecondition for a standby or a replaced primary, where such a rollback may also have
// undone the fence.
absl::Status CheckMayLoseCommits(const ClusterState& state, bool is_standby);

// The stores that have ever been rolled back.  A plain value.
class PastRollbacks {
 public:
  explicit PastRollbacks(const StoreTable& stores);
  // Whether a saved record may be from a history that its replicas have lost.
  bool MayHaveUndone(const metapb::Region& region) const;

 private:
  std::map<uint64_t, uint64_t> id_by_store_;
};

// Gives the store the epoch, or begins a new one if the store knows a later one than PD.
// REQUIRES: the lock is not held.
void ExchangeEpochs(Leadership* leader, const pdpb::StoreHeartbeatRequest& request,
                    pdpb::StoreHeartbeatResponse* reply);

}  // namespace tikv::pd
