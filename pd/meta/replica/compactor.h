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
  Compactor(const ReplicaOptions* options, Clock* clock, StateMachine* machine)
      : options_(*options), clock_(clock), machine_(machine) {}

  // The revision that a leader should compact to now; 0: none.  Followers call it too, so that the
  // retention does not start over with each leader.
  int64_t Target(MonotonicTime now);

  void OnCompactionApplied() { pending_ = true; }
  // `done` runs once RemoveSome has removed all that is compacted by now.
  void Await(Callback<absl::Status> done);
  bool pending() const { return pending_; }  // RemoveSome has work.
  // Stops after a few milliseconds, so that requests get the strand even if the disk is cold or the
  // CPU throttled.  An error means that the disk has failed.
  absl::Status RemoveSome();

 private:
  const ReplicaOptions& options_;
  Clock* const clock_;
  StateMachine* const machine_;
  std::deque<std::pair<MonotonicTime, int64_t>> samples_;  // Of the revision, oldest first.
  bool pending_ = false;
  std::vector<Callback<absl::Status>> awaiting_;  // Empty unless `pending_`.
};

}  // namespace tikv::pd::meta
