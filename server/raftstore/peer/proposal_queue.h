// ProposalQueue: who waits for which entry of a replica's log.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <list>
#include <vector>

#include "lib/base/callback.h"
#include "server/port/replicated_engine.h"

namespace tikv::server {

// Receives the outcome of one proposed entry.
using ProposalDone = Callback<WriteResult>;

// One entry under way.
struct Proposal {
  uint64_t term = 0;
  uint64_t index = 0;
  std::vector<ProposalDone> waiters;
  MonotonicTime begin;  // When the first of its requests came.
  WriteStages stages;
};

// Holds a proposal until its outcome is known.  Losing leadership does not decide it, and neither
// does an overwrite of the local log: another replica may hold the entry and be elected (Raft
// paper, figure 8).  Only applied entries do.  Not thread-safe.
class ProposalQueue {
 public:
  // REQUIRES: (term, index) is above that of every proposal in the queue.
  void Push(Proposal proposal);

  // The log holds the entries up to `index`; the write began at `begin`.
  void OnPersisted(uint64_t index, MonotonicTime begin, MonotonicTime end);

  // Takes the proposal of entry (term, index), which is being applied; without waiters if there is
  // none.  The remaining proposals of earlier terms can never commit now, and get `superseded()`.
  Proposal TakeApplied(uint64_t term, uint64_t index, absl::FunctionRef<RegionError()> superseded);

  // Answers all with StaleCommand: they may or may not commit, and this replica will not say which.
  void AbandonAll();

  bool empty() const { return queue_.empty(); }
  size_t size() const { return queue_.size(); }

 private:
  Proposal PopFront();

  std::list<Proposal> queue_;  // An empty deque would cost every idle replica 600 bytes.
};

}  // namespace tikv::server
