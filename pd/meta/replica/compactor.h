// When the history of keys is compacted, and its removal from the engine.
#pragma once

#include <deque>
#include <utility>
#include <vector>

#include "lib/base/callback.h"
#include "pd/meta/replica/context.h"

namespace tikv::pd::meta {

// The leader proposes compactions in steps of a tenth of the retention.  Every member then removes
// the compacted history bit by bit.  Not thread-safe; the arguments must outlive it.
class Compactor {
 public:
  Compactor(const ReplicaOptions* options, StateMachine* machine)
      : options_(*options), machine_(machine) {}

  // The revision that the leader of `term` should compact to now; 0: none.
  int64_t Target(uint64_t term, MonotonicTime now);

  void OnCompactionApplied() { pending_ = true; }
  // `done` runs once RemoveSome has removed all that is compacted by now.
  void Await(Callback<absl::Status> done);
  bool pending() const { return pending_; }  // RemoveSome has work.
  absl::Status RemoveSome();                 // An error means that the disk has failed.

 private:
  const ReplicaOptions& options_;
  StateMachine* const machine_;
  uint64_t sampled_term_ = 0;
  std::deque<std::pair<MonotonicTime, int64_t>> samples_;  // Of the revision, oldest first.
  bool pending_ = false;
  std::vector<Callback<absl::Status>> awaiting_;  // Empty unless `pending_`.
};

}  // namespace tikv::pd::meta
