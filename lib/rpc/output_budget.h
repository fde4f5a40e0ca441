// Accounts for the responses that one connection has queued.
#pragma once

#include <cstddef>

#include "lib/base/check.h"
#include "lib/rpc/call.h"
#include "lib/rpc/options.h"

namespace tikv::rpc {

// Decides which calls must wait until the peer reads.  A stream with much output moves to a budget
// of its own, so that it holds nobody else back; all other calls share one.  Not thread-safe.
// Invariant: bytes() is the sum of Call::out over the calls, and is part of stats.output_bytes.
class OutputBudget {
 public:
  // Both must outlive this object.
  OutputBudget(const ServerLimits& limits, ServerStats& stats) : limits_(limits), stats_(stats) {}
  ~OutputBudget() { CHECK(bytes_ == 0 && own_calls_ == 0); }

  // REQUIRES: the bytes are in `call.out` already.
  void Add(Call& call, size_t bytes) {
    bytes_ += bytes;
    if (call.own_budget) {
      own_bytes_ += bytes;
    } else if (call.method != nullptr && call.method->stream && call.out.bytes() > limit() / 8 &&
               own_calls_ < limits_.max_streams_with_own_output_budget) {
      call.own_budget = true;
      ++own_calls_;
      own_bytes_ += call.out.bytes();
    }
    stats_.output_bytes.fetch_add(bytes, std::memory_order_relaxed);
  }

  // REQUIRES: the bytes have left `call.out` already.
  void Remove(Call& call, size_t bytes) {
    CHECK_LE(bytes, bytes_);
    bytes_ -= bytes;
    if (call.own_budget) {
      own_bytes_ -= bytes;
      call.own_budget = call.out.bytes() > 0;
      if (!call.own_budget) --own_calls_;
    }
    stats_.output_bytes.fetch_sub(bytes, std::memory_order_relaxed);
  }

  // Whether the call's requests must be parked.
  bool Exceeded(const Call& call) const {
    const size_t queued = call.own_budget ? call.out.bytes() : shared_bytes();
    if (queued > limit()) return true;
    return queued > 0 &&
           stats_.output_bytes.load(std::memory_order_relaxed) > limits_.max_output_bytes;
  }
  // Parked calls resume once their budget is at most half full.
  bool SharedHasRoom() const { return shared_bytes() <= limit() / 2; }
  bool OwnHasRoom(const Call& call) const { return call.out.bytes() <= limit() / 2; }

  size_t bytes() const { return bytes_; }
  size_t shared_bytes() const { return bytes_ - own_bytes_; }
  size_t own_calls() const { return own_calls_; }

 private:
  size_t limit() const { return limits_.max_output_bytes_per_connection; }

  const ServerLimits& limits_;
  ServerStats& stats_;
  size_t bytes_ = 0;
  size_t own_bytes_ = 0;  // The part that calls with `own_budget` hold.
  size_t own_calls_ = 0;
};

}  // namespace tikv::rpc
