// KeyspaceRegistry: creates, changes and deletes keyspaces.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "pd/cluster/access_registry.h"
#include "pd/cluster/checkers.h"
#include "pd/cluster/markers.h"
#include "pd/cluster/safe_point_registry.h"

namespace tikv::pd {

// Thread-safe.  Errors are those of KeyspaceTable and CheckNotHandingOver.  Under API V2, regions
// are split at the bounds of each keyspace.  Invariant: a keyspace with keyspace-level GC has a
// scope from its creation on.
class KeyspaceRegistry {
 public:
  using Done = Callback<absl::StatusOr<Keyspace>>;

  KeyspaceRegistry(Leadership* leader, Markers* markers, Checkers* checkers,
                   SafePointRegistry* safe_points, Enforcement* enforcement, AccessRegistry* access)
      : leader_(leader),
        markers_(markers),
        checkers_(checkers),
        safe_points_(safe_points),
        enforcement_(enforcement),
        access_(access) {}

  // A store uses API V2.
  void NoteApiV2();
  // A standby refuses unless it is given the `id`.
  void Create(const std::string& name, const KeyspaceTable::ConfigChanges& config,
              std::optional<uint64_t> id, Done done);
  void Configure(uint32_t id, const KeyspaceTable::ConfigChanges& changes, Done done);
  void SetState(uint32_t id, keyspacepb::KeyspaceState state, Done done);
  // Needs cluster format 8.
  void Delete(uint32_t id, int64_t grace_s, Done done);
  void Undelete(uint32_t id, Done done);
  // True once regions start at all four bounds of the keyspace, and at once without API V2.  False
  // after `timeout`, or when leadership ends.
  void AwaitRegions(uint32_t id, Duration timeout, Callback<bool> done);

  // For pd/gc/keyspace_purger.h.  Unless this is a `standby` or a connected store is behind, begins
  // the purges that are due.  `done` gets those begun earlier, which the stores have confirmed.
  void BeginPurges(bool standby, Callback<absl::StatusOr<std::vector<uint32_t>>> done);
  void NotePurgeFailure(uint32_t id, const absl::Status& why);
  // The data is gone.  Removes the keyspace, its etcd keys, resource groups and GC state, and takes
  // it out of the grants, in one transaction.
  void FinishPurge(uint32_t id, Callback<absl::Status> done);

  const KeyspaceTable& table(const LockedState&) const { return keyspaces_; }
  // REQUIRES: the markers are loaded.
  void Load(const LockedState& state, KeyspaceTable keyspaces);
  void SetBootstrapTime(const LockedState&, int64_t seconds) {
    keyspaces_.SetBootstrapTime(seconds);
  }
  // Creates those of keyspace.pre-alloc, except on a standby.  REQUIRES: the cluster is
  // bootstrapped.
  void CreatePreallocated(const LockedState& state);
  // Keeps those of a store's closed keyspaces closed that PD has forgotten.
  void KeepClosed(const LockedState& state, std::span<const uint32_t> ids);

 private:
  void Change(absl::FunctionRef<absl::StatusOr<Keyspace>(const LockedState&, MetaOps*)> change,
              Done done);
  std::vector<uint32_t> BeginDuePurges(const LockedState& state, bool standby, MetaOps* ops);
  absl::Status CheckMayChooseIds() const;
  std::vector<std::string> MissingPreallocated() const;
  bool HasOwnRegions(uint32_t id) const;
  meta::Op KeyspaceOp(const Keyspace& keyspace) const;
  meta::Op DeletionOp(uint32_t id) const;

  Leadership* const leader_;
  Markers* const markers_;
  Checkers* const checkers_;
  SafePointRegistry* const safe_points_;
  Enforcement* const enforcement_;
  AccessRegistry* const access_;
  KeyspaceTable keyspaces_;
};

}  // namespace tikv::pd
