// What a standby does next, given what the bucket has.  Pure.
#pragma once

#include "backup/cluster/restore_state.h"
#include "backup/repository/succession.h"

namespace tikv::client {

// A plain value.
struct StandbyStep {
  enum class Kind {
    kWait,
    kApplyLog,        // Up to `ts`.
    kCrossGap,        // The log goes on, but not from the position.
    kRewind,          // To `ts`, where its generation has ended.  It has no commits beyond that.
    kNextGeneration,  // It has all of its own.
    // It may have commits after `ts`, which the new primary lacks, or other remains of a range that
    // was being deleted then.
    kDiverged,
    kEnded,  // The new primary's log is elsewhere.
  };

  bool operator==(const StandbyStep&) const = default;

  Kind kind = Kind::kWait;
  uint64_t ts = 0;
};

// `self` is the standby's cluster id.  REQUIRES: the state follows().
StandbyStep NextStandbyStep(const RestoreState& state, uint64_t self, const Succession& succession,
                            const LogIndex& log);

}  // namespace tikv::client
