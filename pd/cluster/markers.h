// Markers: named flags of the cluster, and the external timestamp.
#pragma once

#include <set>
#include <string>

#include "pd/cluster/leadership.h"

namespace tikv::pd {

// Stores the values without interpreting them.  Thread-safe.
// Invariant: the durable external timestamp only rises.
class Markers {
 public:
  explicit Markers(Leadership* leader) : leader_(leader) {}

  void Set(const std::string& name, bool marked, Callback<absl::Status> done);
  // InvalidArgument unless `ts` is above the current one and at most `now`.
  void SetExternalTimestamp(uint64_t ts, uint64_t now, Callback<absl::Status> done);

  const std::set<std::string>& names(const LockedState&) const { return names_; }
  const uint64_t& external_ts(const LockedState&) const { return external_ts_; }
  void Load(const LockedState&, std::set<std::string> names, uint64_t external_ts);
  // These return what is to be persisted.
  meta::Op Add(const LockedState&, const std::string& name, const char* value = "");
  meta::Op Remove(const LockedState&, const std::string& name);

 private:
  Leadership* const leader_;
  std::set<std::string> names_;
  uint64_t external_ts_ = 0;
};

}  // namespace tikv::pd
