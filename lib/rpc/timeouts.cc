#include "lib/rpc/timeouts.h"

#include "lib/rpc/timer_heap.h"

namespace tikv::rpc {

bool Tick::Expired(int64_t since_ns, std::chrono::milliseconds timeout) {
  if (timeout.count() == 0) return false;
  const int64_t due_ns = since_ns + Nanos(timeout);
  if (now_ns >= due_ns) return true;
  RepeatBy(due_ns);
  return false;
}

bool Timeouts::SetMidHeaders(bool mid_headers, int64_t now_ns) {
  if (mid_headers == (mid_headers_since_ns_ != 0)) return false;
  mid_headers_since_ns_ = mid_headers ? now_ns : 0;
  return mid_headers;
}

void Timeouts::OnFirstOutput(int64_t now_ns) {
  window_since_ns_ = last_progress_ns_ = now_ns;
  window_held_ = window_taken_ = 0;
}

bool Timeouts::HandshakeExpired(Tick& tick) const {
  return tick.Expired(created_ns_, options_.limits.handshake_timeout);
}

ServerStats::Counter* Timeouts::FindExpired(const Load& load, Tick& tick, ServerStats& stats) {
  const ServerLimits& limits = options_.limits;
  if (mid_headers_since_ns_ != 0 && tick.Expired(mid_headers_since_ns_, limits.handshake_timeout)) {
    return &stats.handshake_timeouts;
  }
  if (OutputStalled(load, tick)) return &stats.stall_timeouts;
  if (LastAliveNs(load) > ping_sent_ns_) ping_sent_ns_ = 0;
  if (ping_sent_ns_ != 0 && tick.Expired(ping_sent_ns_, options_.keepalive_timeout)) {
    return &stats.keepalive_timeouts;
  }
  if (load.idle && tick.Expired(std::max(idle_since_ns_, last_read_ns_), limits.idle_timeout)) {
    return &stats.idle_timeouts;
  }
  return nullptr;
}

// A byte now and then is no progress: it would have us keep the rest for as long as the peer likes.
// In each stall window the peer has to take a share of what was queued at the window's start.
bool Timeouts::OutputStalled(const Load& load, Tick& tick) {
  constexpr size_t kLeastShare = 32;
  const std::chrono::milliseconds timeout = options_.limits.output_stall_timeout;
  if (!load.socket_full && load.output_bytes == 0) return false;
  if (tick.Expired(last_progress_ns_, timeout)) return true;
  if (load.output_bytes == 0 || !tick.Expired(window_since_ns_, timeout)) return false;
  if (window_taken_ < window_held_ / kLeastShare) return true;
  window_since_ns_ = tick.now_ns;
  window_held_ = load.output_bytes;
  window_taken_ = 0;
  tick.RepeatBy(tick.now_ns + Nanos(timeout));
  return false;
}

// A peer that takes output slowly may not have come to our ping yet.
int64_t Timeouts::LastAliveNs(const Load& load) const {
  return load.socket_full ? std::max(last_read_ns_, last_progress_ns_) : last_read_ns_;
}

bool Timeouts::ShouldPing(const Load& load, Tick& tick) {
  // Without calls a connection only needs to notice a dead peer some day.
  constexpr int64_t kIdleFactor = 6;
  constexpr int64_t kLeastDelayNs = 1'000'000;
  if (options_.keepalive_interval.count() == 0 || ping_sent_ns_ != 0) return false;
  const int64_t due_ns =
      LastAliveNs(load) + Nanos(options_.keepalive_interval) * (load.idle ? kIdleFactor : 1);
  if (tick.now_ns < due_ns) {
    tick.RepeatBy(std::max(due_ns, tick.now_ns + kLeastDelayNs));
    return false;
  }
  ping_sent_ns_ = tick.now_ns;
  tick.RepeatBy(tick.now_ns + Nanos(options_.keepalive_timeout));
  return true;
}

Timeouts::DrainStep Timeouts::CheckAge(bool draining, Tick& tick) {
  constexpr int64_t kGraceNs = 200'000'000;  // Requests that are on their way still get in.
  const bool begin = !draining && tick.Expired(created_ns_, options_.limits.max_age);
  if (begin) finish_drain_ns_ = tick.now_ns + kGraceNs;
  if (finish_drain_ns_ == 0) return DrainStep::kNone;
  if (tick.now_ns < finish_drain_ns_) {
    tick.RepeatBy(finish_drain_ns_);
    return begin ? DrainStep::kBegin : DrainStep::kNone;
  }
  finish_drain_ns_ = 0;
  return DrainStep::kFinish;
}

}  // namespace tikv::rpc
