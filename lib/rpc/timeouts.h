// The timeouts of one accepted connection.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "lib/rpc/options.h"

namespace tikv::rpc {

// One firing of a connection's timer.  Collects when it has to fire next.
struct Tick {
  void RepeatBy(int64_t due_ns) { next_ns = std::min(next_ns, due_ns); }
  // Whether `timeout` (0: never) has passed since `since_ns`.  If not, the tick repeats by then.
  bool Expired(int64_t since_ns, std::chrono::milliseconds timeout);

  const int64_t now_ns;
  int64_t next_ns = INT64_MAX;
};

// Records when a connection last made progress, and decides when to ping, drain or close it.
// Pure: the owner reports events, sets the timer and acts.  Not thread-safe.
class Timeouts {
 public:
  // The state of the connection at a tick.
  struct Load {
    bool idle = false;         // No stream is open.
    bool socket_full = false;  // The socket has not taken all of the last write.
    size_t output_bytes = 0;   // Queued in calls.
  };
  // The two GOAWAYs that end a connection at max_age.
  enum class DrainStep { kNone, kBegin, kFinish };

  // `options` must outlive this object.
  Timeouts(const ServerOptions& options, int64_t now_ns) : options_(options), created_ns_(now_ns) {}

  void OnRead(int64_t now_ns) { last_read_ns_ = now_ns; }
  // Whether input ends within a frame header or a header block.  True if that starts a timeout.
  bool SetMidHeaders(bool mid_headers, int64_t now_ns);
  void OnLastStreamClosed(int64_t now_ns) { idle_since_ns_ = now_ns; }
  // Output was queued, and there had been none.
  void OnFirstOutput(int64_t now_ns);
  void OnOutputFramed(size_t bytes, int64_t now_ns) {
    window_taken_ += bytes;
    if (bytes > 0) last_progress_ns_ = now_ns;
  }
  void OnSocketProgress(int64_t now_ns) { last_progress_ns_ = now_ns; }
  int64_t last_read_ns() const { return last_read_ns_; }

  // For a connection that has not sent its preface yet.
  bool HandshakeExpired(Tick& tick) const;
  // For an open one: the counter of the timeout that closes it, or null.
  ServerStats::Counter* FindExpired(const Load& load, Tick& tick, ServerStats& stats);
  // True obliges the caller to send a PING.  REQUIRES: FindExpired returned null for this tick.
  bool ShouldPing(const Load& load, Tick& tick);
  DrainStep CheckAge(bool draining, Tick& tick);

 private:
  bool OutputStalled(const Load& load, Tick& tick);
  int64_t LastAliveNs(const Load& load) const;

  const ServerOptions& options_;
  const int64_t created_ns_;
  int64_t last_read_ns_ = created_ns_;
  int64_t last_progress_ns_ = created_ns_;  // Of output.
  int64_t idle_since_ns_ = created_ns_;
  int64_t mid_headers_since_ns_ = 0;  // 0 here and below: does not apply.
  int64_t ping_sent_ns_ = 0;
  int64_t finish_drain_ns_ = 0;

  // The current output stall window: its start, the bytes queued then, and the bytes sent since.
  int64_t window_since_ns_ = 0;
  size_t window_held_ = 0;
  size_t window_taken_ = 0;
};

}  // namespace tikv::rpc
