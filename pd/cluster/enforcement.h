// Enforcement: the restrictions that stores are to apply, and what each store has confirmed.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "pd/cluster/leadership.h"

namespace tikv::pd {

// The stores, other than tombstones, that have not confirmed the present table and restrictions.
struct LaggingStores {
  std::vector<uint64_t> connected, unreachable;
};

// Nothing is persisted: other parts derive the restrictions from their records, and stores confirm
// them again to each leader.
class Enforcement {
 public:
  explicit Enforcement(Leadership* leader) : leader_(leader) {}

  const replicapb::Restrictions& restrictions(const LockedState&) const { return restrictions_; }
  // The same under every leader, and never 0.
  uint64_t digest(const LockedState&) const { return digest_; }
  // Call it after each change of the keyspaces or of the API version.
  void FollowKeyspaces(const LockedState& state);
  void SetOverQuota(const LockedState&, const std::vector<std::string>& over,
                    const std::vector<std::string>& far_over,
                    const std::vector<std::string>& out_of_regions);

  void Reset(const LockedState&) { confirmed_.clear(); }
  // A store calls before it registers.  ResourceExhausted if very many unknown ones do.
  absl::Status Confirm(const LockedState& state, const replicapb::TenantSyncRequest& request);
  // Drops the confirmations of silent stores that are not registered.
  void Expire(const LockedState& state);
  LaggingStores Lagging(const LockedState& state) const;
  // FailedPrecondition unless all members and stores can tell who calls them.  Unavailable if a
  // connected store has yet to say.
  absl::Status CheckAuthentication(const LockedState& state) const;
  // Unavailable while a connected store has a newer table, or may have after a forced recovery.  A
  // change would get a higher version still, and so replace that table for good.
  absl::Status CheckTableIsNewest(const LockedState& state) const;

 private:
  struct Confirmation {
    uint64_t table_version = 0, digest = 0;
    bool authenticates = false;
    int64_t at_ms = 0;
  };

  const Confirmation* Of(uint64_t store) const;  // May be null.
  bool IsConnected(const LockedState& state, const StoreInfo& store) const;
  void UpdateDigest();

  Leadership* const leader_;
  replicapb::Restrictions restrictions_;
  uint64_t digest_ = 1;
  std::map<uint64_t, Confirmation> confirmed_;  // By store.
};

}  // namespace tikv::pd
