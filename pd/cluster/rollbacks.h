// How PD notices that stores, or PD itself, run on older copies of their data.
// server/control/rollback_check.h has the stores' side.
#pragma once

#include "pd/cluster/leadership.h"
#include "proto/extensions.pb.h"

namespace tikv::pd {

// Begins a history epoch, which ends every watch and chain of backups.
MetaOps NewEpochOps(Leadership* leader, const LockedState& state, int64_t not_before_ms = 0);

// Keeps what a store reports in its record.  True if that tells of a new rollback.
bool NoteLogPosition(const replicapb::RollbackFields& reported, int64_t now_ms,
                     metapb::Store* store);
// Whether a majority of some region's voters may have gone back together with `store`.
bool RollbackMayLoseCommits(const ClusterState& state, const StoreInfo& store);

// Gives the store the epoch, or begins a new one if the store knows a later one than PD.
// REQUIRES: the lock is not held.
void ExchangeEpochs(Leadership* leader, const pdpb::StoreHeartbeatRequest& request,
                    pdpb::StoreHeartbeatResponse* reply);

}  // namespace tikv::pd
