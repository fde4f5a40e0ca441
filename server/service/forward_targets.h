// Which addresses belong to the stores of this cluster.
#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/base/callback.h"
#include "lib/env/clock.h"
#include "proto/metapb.pb.h"

namespace tikv::server {

// A cache of PD's store list.  It asks PD only on demand and at most once a second, and keeps the
// last list while PD is unreachable.  Thread-safe.  Must outlive the callbacks that it gives
// `list`.
class ForwardTargets {
 public:
  using Stores = absl::StatusOr<std::vector<metapb::Store>>;
  using ListStores = std::function<void(Callback<Stores>)>;

  ForwardTargets(ListStores list, Clock* clock) : list_(std::move(list)), clock_(clock) {}

  // OK if a store that is not a tombstone advertises exactly this address, else Unavailable. `done`
  // runs at once or when PD answers; the caller bounds how many wait.
  void Check(const std::string& address, Callback<absl::Status> done);

 private:
  void OnListed(const Stores& stores);
  absl::Status LookUp(const std::string& address);

  const ListStores list_;
  Clock* const clock_;

  std::mutex mutex_;  // Guards the rest.
  std::set<std::string> addresses_;
  std::optional<MonotonicTime> listed_at_;  // When the last request to PD ended,
  absl::Status list_status_;                // and how.
  bool listing_ = false;
  std::vector<std::pair<std::string, Callback<absl::Status>>> waiters_;
};

}  // namespace tikv::server
