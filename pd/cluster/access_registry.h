// AccessRegistry: the grants, and the mode of access control.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>

#include "pd/cluster/checkers.h"
#include "pd/cluster/storage_meter.h"

namespace tikv::pd {

// A change of the access table.
struct AccessChange {
  std::optional<AccessTable::Mode> mode;
  GrantChanges grants;
};

// New limits for a grant.  One that is not set stays as it is.
struct LimitChange {
  std::string name;
  std::optional<uint64_t> rate, quota_bytes;
};

// Thread-safe.  Each change is one transaction, because every member applies the records as they
// arrive.  Regions are split at the bounds of all grants, in every mode.
class AccessRegistry {
 public:
  AccessRegistry(Leadership* leader, Checkers* checkers, Enforcement* enforcement,
                 StorageMeter* storage)
      : leader_(leader), checkers_(checkers), enforcement_(enforcement), storage_(storage) {}

  // Makes all of the change or none; `done` gets the part that made a difference.  Errors:
  //   InvalidArgument     a grant or the resulting table is invalid
  //   NotFound            there is no such grant to revoke
  //   FailedPrecondition  the format is too old, a server does not authenticate, a switchover is
  //                       under way, or the name `caller` could make no further change
  //   Unavailable         the table is lost, or a store has yet to report
  void Change(const AccessChange& change, const std::string& caller,
              Callback<absl::StatusOr<AccessChange>> done);
  // The same, but NotFound if the name has no grant.
  void SetLimits(const LimitChange& limits, const std::string& caller,
                 Callback<absl::StatusOr<AccessChange>> done);
  // What would keep a member from turning access control on.
  absl::Status CheckEnforceable() const;
  // Whether the name is in security.member-cn.
  bool IsMember(const std::string& name) const;

  const GrantTable& table(const LockedState&) const { return table_; }
  void Load(const LockedState& state, GrantTable table);
  // After ClusterState::decodable has changed.
  void FollowKeyKinds(const LockedState& state);
  // Takes a store's copy if it is newer.  InvalidArgument if no PD can have made it.
  absl::Status Adopt(const LockedState& state, const AccessTable& copy);
  // Takes the keyspace out of all grants, and revokes those that have nothing else.
  void DropKeyspace(const LockedState& state, uint32_t id, MetaOps* ops);
  // One tick's requests for splits at new bounds, which the patrol could take minutes to reach.
  void RequestSplits(const LockedState& state);

 private:
  absl::StatusOr<AccessChange> Apply(const LockedState& state, const AccessChange& change,
                                     const std::string& caller, MetaOps* ops);
  absl::Status CheckGrants(const LockedState& state, const GrantChanges& grants) const;
  absl::Status CheckWritable(const LockedState& state) const;
  absl::Status CheckKeepsAccess(const GrantTable& next, const std::string& caller) const;
  GrantTable NextTable(const AccessChange& change) const;
  void Install(const LockedState& state, GrantTable next, MetaOps* ops);
  void NoteBounds(const LockedState& state, const Grant& grant);

  Leadership* const leader_;
  Checkers* const checkers_;
  Enforcement* const enforcement_;
  StorageMeter* const storage_;
  GrantTable table_;
  std::set<std::string, std::less<>> unsplit_;  // Bounds at which no region was seen to start yet.
};

}  // namespace tikv::pd
