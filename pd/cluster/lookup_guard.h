// LookupGuard: keeps regions that transactional clients cannot decode out of their lookups.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "pd/cluster/operator_dispatcher.h"

namespace tikv::pd {

// Clients repeat a lookup that fails, but give up on a boundary that they cannot decode.  So the
// answer waits for the repair (pd/schedule/boundary_repair.h), which the lookup itself advances.
// That also serves the first transactional client of a raw cluster, which has written nothing yet.
//
// A lookup does not say what kind of client sent it.  Only those of a decodable key can wait, and
// raw clients have such keys only to scan from "" or from a boundary.  Thread-safe; nothing is
// persisted.
class LookupGuard {
 public:
  LookupGuard(Leadership* leader, OperatorDispatcher* dispatcher)
      : leader_(leader), dispatcher_(dispatcher) {}

  // False if only a raw client would look this key up.
  static bool MayBeTxnKey(std::string_view key);
  // Whether the answer to a lookup of `key` must wait for a repair.  Null regions are skipped.
  // Takes the lock only if the key is empty or encoded, and some boundary is not decodable.
  bool MustWait(std::string_view key, std::span<const RegionPtr> found);
  // Runs `retry` on the executor after a short pause.  If too many wait, it runs now with false.
  void Pause(Callback<bool> retry);

 private:
  bool AdvanceRepair(const LockedState& state, RegionPtr region);
  bool IsWorthWaiting(const LockedState& state, const std::string& boundary);

  Leadership* const leader_;
  OperatorDispatcher* const dispatcher_;
  std::atomic<int> paused_{0};
  // Under the cluster's lock:
  int64_t txn_client_until_ms_ = 0;  // For so long, a transactional client counts as present.
  std::map<std::string, int64_t> awaited_since_ms_;  // By boundary.
};

}  // namespace tikv::pd
