// Trap: pauses a program just before a request that changes something.
//
// A pause at a random time rarely falls between a check and the request that relies on it.  A trap
// counts kinds of requests instead, so a step of a millisecond is as likely as one of a minute.
#pragma once

#include <set>

#include "lib/rpc/channel.h"
#include "lib/sim/scheduler.h"

namespace tikv::sim {

// Not thread-safe.
class Trap {
 public:
  explicit Trap(Machine* machine) : machine_(*machine) {}

  // The first request of the `n`th kind from now on, among those with `word` in their names: an
  // RPC's path, "METHOD PATH" of HTTP, or "FILE put" and "FILE remove" for the bucket.
  struct Place {
    size_t n = 0;  // 0: nowhere.
    std::string_view word = {};
  };

  void Set(Place place);
  // True if it has sprung.  The caller must then yield before it sends the request.
  bool Springs(std::string_view request);
  // Channels whose unary calls pass this trap.  `strand` is one of the machine's.
  std::unique_ptr<rpc::ChannelPool> Guard(rpc::ChannelPool* channels, Executor* strand);

 private:
  Machine& machine_;
  Place place_;
  std::set<std::string> seen_;
};

}  // namespace tikv::sim
