// KeyspaceRegistry: creates and changes keyspaces.
#pragma once

#include <optional>
#include <string>

#include "pd/cluster/checkers.h"
#include "pd/cluster/markers.h"
#include "pd/cluster/safe_point_registry.h"

namespace tikv::pd {

// Thread-safe.  Errors are those of KeyspaceTable.  Under API V2, regions are split at the bounds
// of each keyspace.  Invariant: a keyspace with keyspace-level GC has a scope from its creation on.
class KeyspaceRegistry {
 public:
  using Done = Callback<absl::StatusOr<Keyspace>>;

  KeyspaceRegistry(Leadership* leader, Markers* markers, Checkers* checkers,
                   SafePointRegistry* safe_points)
      : leader_(leader), markers_(markers), checkers_(checkers), safe_points_(safe_points) {}

  // A store uses API V2.
  void NoteApiV2();
  void Create(const std::string& name, const KeyspaceTable::ConfigChanges& config,
              std::optional<uint64_t> id, Done done);
  void Configure(uint32_t id, const KeyspaceTable::ConfigChanges& changes, Done done);
  void SetState(uint32_t id, keyspacepb::KeyspaceState state, Done done);
  // True once regions start at all four bounds of the keyspace, and at once without API V2.  False
  // after `timeout`, or when leadership ends.
  void AwaitRegions(uint32_t id, Duration timeout, Callback<bool> done);

  const KeyspaceTable& table(const LockedState&) const { return keyspaces_; }
  void Load(const LockedState&, KeyspaceTable keyspaces) { keyspaces_ = std::move(keyspaces); }
  void SetBootstrapTime(const LockedState&, int64_t seconds) {
    keyspaces_.SetBootstrapTime(seconds);
  }
  // Creates those of keyspace.pre-alloc.  REQUIRES: the cluster is bootstrapped.
  void CreatePreallocated(const LockedState& state);

 private:
  void Change(absl::FunctionRef<absl::StatusOr<Keyspace>()> change, Done done);
  std::vector<std::string> MissingPreallocated() const;
  bool HasOwnRegions(uint32_t id) const;
  meta::Op KeyspaceOp(const Keyspace& keyspace) const;

  Leadership* const leader_;
  Markers* const markers_;
  Checkers* const checkers_;
  SafePointRegistry* const safe_points_;
  KeyspaceTable keyspaces_;
};

}  // namespace tikv::pd
