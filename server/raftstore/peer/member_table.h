// MemberTable: what a leader knows of its region's other members, beyond Raft's own progress.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "lib/env/clock.h"
#include "proto/metapb.pb.h"

namespace tikv::server {

// Lag is measured in time, because entries come in any size and at any rate: a member lags if it
// lacks an entry that was announced as committed a whole period ago.  Pure.
class MemberTable {
 public:
  void NoteAlive(uint64_t peer, MonotonicTime when);
  std::optional<MonotonicTime> LastAlive(uint64_t peer) const;
  // Judged by what is due now.  0: it does not say, like a store of 0.1.0.
  void NoteApplied(uint64_t peer, uint64_t index);
  // Forgets those that the region does not list.
  void Retain(const metapb::Region& region);

  // What a member must have reached not to lag.
  uint64_t due_index() const { return due_; }
  // From now on members must have `index`, and are believed to have applied what they have.
  void Expect(uint64_t index);
  // `announced`: the commit index as the leader has told it.
  void Tick(uint64_t announced, int period_ticks);
  // `match`: how much of the log it has.
  bool Lags(uint64_t peer, uint64_t match) const;

 private:
  struct Member {
    uint64_t id = 0;
    std::optional<MonotonicTime> last_alive;
    bool slow_apply = false;
  };
  Member& Of(uint64_t peer);

  std::vector<Member> members_;
  uint64_t due_ = 0, next_due_ = 0;
  int ticks_ = 0;
};

}  // namespace tikv::server
