// WaitForGraph: which transaction waits for which, in the whole cluster.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "lib/env/clock.h"
#include "proto/deadlock.pb.h"

namespace tikv::server {

// Never holds a cycle: who would close one is told so instead.  A deadlock that is missed, for a
// bound or a lost message, is looked for again when the waits end and clients ask anew.  Pure; not
// thread-safe.
class WaitForGraph {
 public:
  static constexpr size_t kMaxBytes = size_t{16} << 20;  // Beyond, the oldest edges are forgotten.
  static constexpr size_t kMaxSteps = 4096;              // Edges that one search follows.

  static constexpr size_t kMaxChain = 32;  // Edges told of a cycle, the last ones.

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
  };

  static Id IdOf(const deadlock::WaitForEntry& entry);
  // From the last edge to the first; empty when there is none.
  std::vector<const Edge*> FindPath(uint64_t from, uint64_t to) const;
  void Forget(const Id& first, const Id& last);

  Duration life_ = std::chrono::seconds(1);
  std::list<Edge> edges_;  // Oldest first.
  std::map<Id, std::list<Edge>::iterator> by_id_;
  size_t bytes_ = 0;
};

}  // namespace tikv::server
