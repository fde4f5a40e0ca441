// WaitForGraph: which transaction waits for which, in the whole cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "lib/env/clock.h"
#include "proto/deadlock.pb.h"

namespace tikv::server {

// Never holds a cycle: who would close one is told so instead.  A deadlock that is missed, for a
// bound or a lost message, is looked for again when the waits end and clients ask anew.  Pure; not
// thread-safe.
//
// Two tenants may use the same start timestamp.  So a wait for a transaction leads on to that
// transaction's own waits only if their tenant could hold the lock that is waited for.
class WaitForGraph {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20;  // Beyond, the oldest edges are forgotten.
  static constexpr size_t kMaxSteps = 4096;              // Edges that one search follows.

  static constexpr size_t kMaxChain = 32;  // Edges told of a cycle, the last ones.

  using LockRights = std::function<bool(std::string_view tenant, std::string_view key)>;
  void SetLockRights(LockRights may_lock) { may_lock_ = std::move(may_lock); }
  // Edges end by themselves after `life`: their store may have died.
  void SetLife(Duration life) { life_ = life; }

  // The deadlock, if the request is to add an edge that closes a cycle.  Its chain begins with the
  // transaction that the new edge waits for, and ends with that edge.
  std::optional<deadlock::DeadlockResponse> Apply(const deadlock::DeadlockRequest& request,
                                                  MonotonicTime now);

 private:
  using Id = std::tuple<uint64_t, uint64_t, uint64_t>;  // Who waits, for whom, hash of the key.
  struct Edge {
    deadlock::WaitForEntry entry;
    MonotonicTime since;
    std::string tenant;  // That waits; "" if it is not restricted.
  };

  static Id IdOf(const deadlock::WaitForEntry& entry);
  bool LeadsTo(const Edge& first, const Edge& next) const;
  // The edges that lead from `added` back to it, from the last to the first; empty if none do.
  std::vector<const Edge*> FindCycle(const Edge& added) const;
  void Forget(const Id& first, const Id& last);

  LockRights may_lock_;  // May be null.
  Duration life_ = std::chrono::seconds(1);
  std::list<Edge> edges_;  // Oldest first.
  std::map<Id, std::list<Edge>::iterator> by_id_;
  size_t bytes_ = 0;
};

}  // namespace tikv::server
