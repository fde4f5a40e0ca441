// The changes that were asked for at this member and are not answered yet.
#pragma once

#include <map>
#include <string>

#include "lib/base/callback.h"
#include "pd/meta/replica/context.h"

namespace tikv::pd::meta {

// Pure, and not thread-safe.  Each proposal is answered exactly once: when it is applied, refused,
// overwritten in the log, or after kRequestTimeout.  Unknown request ids are ignored, because they
// are another member's or have timed out.
class PendingProposals {
 public:
  bool full() const { return waiters_.size() >= kMaxWaiting; }
  // Whether a change is worth starting for a client that waits only `time_left` longer.
  absl::Status CheckInTime(Duration time_left) const;

  // `own_removal`: it removes this member.  REQUIRES: not full(), and the id is new.
  void Add(uint64_t request_id, bool own_removal, MonotonicTime now,
           Callback<absl::StatusOr<Response>> done);
  // `position` is the leader's answer: the term and index of the entry, or its refusal.
  void OnProposed(uint64_t request_id, const absl::StatusOr<std::string>& position,
                  uint64_t applied_index);
  // Call before the entry is applied.  Fails the proposal that another term had put at `index`.
  void OnCommitted(uint64_t index, uint64_t term);
  void OnApplied(uint64_t request_id, absl::StatusOr<Response> response, MonotonicTime now);
  // This member is removed.  That entry need not reach it, so whoever asked is answered now.
  void OnRemoved();
  void Expire(MonotonicTime now);

 private:
  struct Waiter {
    Callback<absl::StatusOr<Response>> done;
    MonotonicTime begun;
    bool own_removal = false;
    uint64_t index = 0;  // Where it was proposed; 0: not known yet.
  };
  struct Placed {
    uint64_t term, request_id;
  };

  void Complete(uint64_t request_id, absl::StatusOr<Response> response);

  std::map<uint64_t, Waiter> waiters_;  // By request id.
  std::map<uint64_t, Placed> placed_;   // By index.
  Duration last_change_took_{0};
};

}  // namespace tikv::pd::meta
