// The cluster format: when it rises, and which stores it keeps out.
#pragma once

#include <absl/status/status.h>

#include <set>
#include <string>
#include <vector>

#include "lib/base/cluster_format.h"
#include "pd/cluster/leadership.h"
#include "pd/meta/meta_store.h"

namespace tikv::pd {

// What the cluster format depends on.  Pure.
struct FormatView {
  static FormatView Of(const ClusterState& state, std::vector<meta::Member> members) {
    return {state.stores, state.format, state.markers.contains(kFormatHoldMarker),
            std::move(members)};
  }

  // Whether the user holds the format back, by the marker or in any member's configuration.
  bool Held() const;
  // The format that the cluster should have: the newest that all servers understand, unless it is
  // held, and never below `format`.  Servers that are down count.  Tombstones, `failed_stores` and
  // members that have never started do not.
  int Next(const std::set<uint64_t>& failed_stores = {}) const;
  // One sentence for each hold, and for each server that does not understand kCurrentFormat.
  std::vector<std::string> Blockers() const;

  const StoreTable& stores;
  int format = 0;
  bool hold_marker = false;
  std::vector<meta::Member> members;
  // Where a hold keeps a cluster without a format: a new one leaves room for the previous release.
  int first_held_format = kCurrentFormat - 1;
};

// An error for which IsServerTooOld holds if the store may not register.  It is OutOfRange, as for
// a tombstone, if only that answer keeps the store from serving.
absl::Status CheckStoreFormat(const StoreTable& stores, int cluster_format,
                              const metapb::Store& store);

// Raises and persists the format.  Registrations take the same lock and are written in the same
// order, so an old store either blocks a raise or is refused.  Once durable, it never falls.
class FormatTracker {
 public:
  explicit FormatTracker(Leadership* leader) : leader_(leader) {}

  const int& format(const LockedState&) const { return format_; }
  void Load(const LockedState&, int format) { format_ = format; }
  // As far as it may rise, and in any case to `in_use`.
  void Raise(const LockedState& state, int in_use = 0);
  // The same for a new leader, which may find a cluster of 0.1.0: that has stores but no format.
  void RaiseAfterLoad(const LockedState& state);
  // A member that was forced to go on alone may have missed the last raise.
  void LearnFromStore(const LockedState& state, const StoreInfo& store, uint64_t reported);

 private:
  void RaiseTo(const LockedState& state, int next);

  Leadership* const leader_;
  int format_ = 0;
};

}  // namespace tikv::pd
