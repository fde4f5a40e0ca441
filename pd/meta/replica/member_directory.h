// The members as other threads see them: who belongs, who was removed, and who is alive.
#pragma once

#include <map>
#include <set>

#include "lib/base/mutex.h"
#include "lib/env/clock.h"
#include "pd/meta/mvcc/state_machine.h"

namespace tikv::pd::meta {

// A copy of the state machine's members and alarms, as of the last Publish.  Thread-safe.
class MemberDirectory {
 public:
  MemberDirectory(uint64_t self, Clock* clock) : self_(self), clock_(clock) {}

  // REQUIRES: on the thread that applies to `machine`.
  void Publish(const StateMachine& machine);
  // Non-members are not remembered, unless there is no list yet, as while this member joins.
  void OnHeard(uint64_t member);

  std::map<uint64_t, etcdserverpb::Member> Members() const;
  std::set<uint64_t> Alarms() const;
  bool WasRemoved(uint64_t member) const;
  // This member, or one that was heard within the last three seconds.
  bool IsAlive(uint64_t member) const;

 private:
  const uint64_t self_;
  Clock* const clock_;
  mutable Mutex mu_;
  std::map<uint64_t, etcdserverpb::Member> members_ ABSL_GUARDED_BY(mu_);
  std::set<uint64_t> removed_ ABSL_GUARDED_BY(mu_);
  std::set<uint64_t> alarms_ ABSL_GUARDED_BY(mu_);
  std::map<uint64_t, MonotonicTime> heard_ ABSL_GUARDED_BY(mu_);
};

}  // namespace tikv::pd::meta
