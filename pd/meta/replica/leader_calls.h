// Requests that only the leader can serve, on their way to it.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>

#include "lib/base/callback.h"
#include "pd/meta/replica/context.h"

namespace tikv::pd::meta {

// Not thread-safe.  A call is sent at most once, so one that times out may still take effect.
class LeaderCalls {
 public:
  using Done = Callback<absl::StatusOr<std::string>>;
  using Serve = std::function<void(CallMethod, const std::string& payload, Done)>;
  // See CallMethod for payloads and replies.
  struct Call {
    CallMethod method;
    std::string payload;
    MonotonicTime deadline;
    Done done;
  };

  // `serve` takes the calls while member `self` leads.  `transport` must outlive this object.
  LeaderCalls(uint64_t self, Transport* transport, Serve serve)
      : self_(self), transport_(transport), serve_(std::move(serve)) {}

  // If `leader` is 0, the call waits for Flush, or ends with "no leader" at its deadline.
  void Send(uint64_t leader, Call call);
  // Sends the waiting calls, if there is a leader.  Returns whether it sent any.
  bool Flush(uint64_t leader);
  void OnReply(Frame reply);
  void Expire(MonotonicTime now);

 private:
  const uint64_t self_;
  Transport* const transport_;
  const Serve serve_;
  std::deque<Call> unsent_;
  std::map<uint64_t, Call> sent_;  // By the id of the frame; without their payloads.
  uint64_t next_id_ = 1;
};

}  // namespace tikv::pd::meta
