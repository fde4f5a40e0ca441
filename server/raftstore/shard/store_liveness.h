// StoreLiveness: which other stores are running, by their pings.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "lib/base/strong_id.h"
#include "lib/env/clock.h"

namespace tikv::server {

// Stands in for the Raft heartbeats of all sleeping regions.  A *session* is a time in which one
// process of a store was heard without interruption.  Only availability depends on it, never
// safety. Pure; not thread-safe.
class StoreLiveness {
 public:
  // `incarnation` differs between the processes of a store.
  void OnPing(StoreId store, uint64_t incarnation, MonotonicTime now);
  // Ends the sessions that have been silent for `timeout_ticks`.  Returns the stores whose session
  // has begun or ended since the last call, ascending.
  std::vector<StoreId> Tick(int timeout_ticks);

  bool IsLive(StoreId store) const;
  // The last time until which the process that ran at `since` is known to have been reachable; at
  // least `since`.
  MonotonicTime AliveUntil(StoreId store, MonotonicTime since) const;

 private:
  struct Session {
    uint64_t incarnation = 0;
    MonotonicTime begin;
    MonotonicTime last_ping;
    int silent_ticks = 0;
    bool live = false;
    bool changed = false;
  };
  std::map<StoreId, Session> sessions_;
};

}  // namespace tikv::server
