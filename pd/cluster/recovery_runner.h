// RecoveryRunner: the leader's part in recovering from lost stores, and from a lost PD.
#pragma once

#include "pd/cluster/region_registry.h"
#include "pd/cluster/store_registry.h"

namespace tikv::pd {

// Runs an UnsafeRecovery, which is lost with the term.  Thread-safe.
// Invariant: no store gets a plan while a failed store could still come back.
class RecoveryRunner {
 public:
  RecoveryRunner(Leadership* leader, OperatorDispatcher* dispatcher, Checkers* checkers,
                 RegionRegistry* regions, StoreRegistry* stores)
      : leader_(leader),
        dispatcher_(dispatcher),
        checkers_(checkers),
        regions_(regions),
        stores_(stores) {}

  // Unless it is a dry run, the failed stores become tombstones at once.  InvalidArgument if one of
  // them is unknown or connected, or the cluster cannot do it; AlreadyExists while one is running.
  // FailedPrecondition if the cluster format is too low.
  void Start(const RecoveryRequest& request, Callback<absl::Status> done);
  // False if none is running.
  bool Abort();

  const UnsafeRecovery& recovery(const LockedState&) const { return recovery_; }
  void Reset(const LockedState&) { recovery_ = UnsafeRecovery(); }
  void Tick(const LockedState&) { recovery_.Tick(leader_->NowMs()); }
  // Takes the store's report, and adds its plan to the reply.
  void OnStoreHeartbeat(const LockedState& state, const pdpb::StoreHeartbeatRequest& request,
                        pdpb::StoreHeartbeatResponse* reply);

 private:
  absl::Status CheckMayStart(const ClusterState& state, const RecoveryRequest& request) const;
  absl::Status CheckMayGoOn(const ClusterState& state, const pdpb::StoreReport& report) const;

  Leadership* const leader_;
  OperatorDispatcher* const dispatcher_;
  Checkers* const checkers_;
  RegionRegistry* const regions_;
  StoreRegistry* const stores_;
  UnsafeRecovery recovery_;
};

// An error that makes an unknown store register again, if this PD was rebuilt from it.
absl::Status AskToRegisterAgain(const ClusterState& state, StoreId id);

}  // namespace tikv::pd
