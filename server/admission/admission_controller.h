// AdmissionController: decides whether a store admits, slows or rejects the work of its clients.
// docs/operate/overload.md describes the rules for operators.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "lib/env/clock.h"
#include "server/admission/concurrency_limiter.h"
#include "server/admission/load_shedder.h"
#include "server/admission/quota.h"
#include "server/port/memory_guard.h"
#include "server/port/region_error.h"

namespace tikv::server {

// Why work is rejected.
enum class Overload : uint8_t {
  kSendBacklog,       // The client reads its replies too slowly to get another in time.
  kSocketWait,        // See LoadShedder.
  kConcurrency,       // See ConcurrencyLimiter.
  kMemory,            // See MemoryGuard.
  kReadWait,          // A read would wait for a thread longer than its client wants.
  kReadQueue,         // The read pool has no room.
  kLatchQueue,        // Too many commands wait for latches.
  kCoprocessorQueue,  // Too many coprocessor requests wait for their next time slice.
  kCompaction,        // The engine's compactions are behind.
  kRaftInbox,         // A Raft shard's inbox is full.
  kRaftStall,         // The Raft log or the engine takes no writes.
  kRegionQueue,       // A region has too many proposals, reads or splits in flight.
  kCount,
};

// The value of the metric label `reason`.
std::string_view OverloadLabel(Overload reason);
// ServerIsBusy, with the text that clients know.
RegionError BusyError(Overload reason, uint32_t estimated_wait_ms = 0);

// What a BatchCommands stream knows when a message arrives.  All unary calls count as one stream.
struct StreamLoad {
  size_t in_flight = 0;
  Duration socket_wait{0};   // How long its connection has had unread messages.
  Duration send_backlog{0};  // How long a new reply would queue; see SendBacklog.
  Duration timeout{0};       // Of the client's last request; 0: it did not say.
};

// One for each store.  The request path reports signals and asks for decisions; it has no
// thresholds of its own but the bounds of its queues.  A decision that returns a RegionError
// returns an empty one to admit, and else ServerIsBusy.  It has no thread or clock.
//
// Thread-safe.  Nothing blocks, and only an enabled quota takes a lock.
class AdmissionController {
 public:
  // A stream is not read while it has more in flight, or more bytes of replies unread.
  static constexpr size_t kMaxStreamInFlight = ConcurrencyLimiter::kMaxInFlight;
  static constexpr size_t kMaxUnreadBytes = size_t{64} << 20;

  // `memory` must outlive the controller; null: memory is not limited.
  explicit AdmissionController(MemoryGuard* memory = nullptr) : memory_(memory) {}

  // ---- Settings, at any time ----
  void SetQuota(const QuotaLimits& limits) { quota_.SetLimits(limits); }
  void SetReadThreads(size_t threads);  // REQUIRES: at least 1.

  // ---- Signals ----
  // A stream that had `before` requests in flight has `after`.
  void OnInFlight(size_t before, size_t after) { limiter_.OnInFlight(before, after); }
  // See ConcurrencyLimiter::OnWaited.
  void OnWaited(WaitStage stage, Duration waited, MonotonicTime now, Duration disk = Duration(0)) {
    limiter_.OnWaited(stage, waited, now, disk);
  }
  // A read enters the read pool's queue, leaves it, and has run.
  void OnReadQueued() { queued_reads_.fetch_add(1, std::memory_order_relaxed); }
  void OnReadDequeued();
  void OnReadDone(Duration took);
  // The share of writes that the engine cannot take, from 0 to 1.
  void OnWritePressure(double share);

  // ---- Admit or reject, in the order in which a request meets them ----
  // Before a message is parsed.  The answer holds for all its requests.
  RegionError AdmitMessage(const StreamLoad& stream, MonotonicTime now);
  // Before work takes memory, and again and again while a long read runs.  `unread`: bytes of
  // replies that its client has yet to read.
  RegionError AdmitAllocation(MonotonicTime now, size_t unread = 0) {
    if (memory_ == nullptr || !memory_->Full(now, unread)) return {};
    return Reject(Overload::kMemory);
  }
  // Before a read is queued for the pool.  `busy_threshold`: as in RequestHeader.
  RegionError AdmitPoolRead(Duration busy_threshold);
  // Before a write is queued for its Raft shard.
  RegionError AdmitWrite();
  // For the owner of a bounded queue that has no room.  Never empty.
  RegionError Reject(Overload reason, uint32_t estimated_wait_ms = 0);

  // ---- Slow down ----
  // Whether the store should stop reading a stream, and whether it may go on after that.
  static bool ShouldPause(size_t in_flight, size_t unread) {
    return in_flight > kMaxStreamInFlight || unread > kMaxUnreadBytes;
  }
  static bool MayResume(size_t in_flight, size_t unread) {
    return in_flight <= kMaxStreamInFlight / 2 && unread <= kMaxUnreadBytes;
  }
  // False: ChargeQuota would return 0, so callers need not measure usage.
  bool has_quota() const { return quota_.enabled(); }
  // How long to hold back the reply to a request that has used so much.
  Duration ChargeQuota(const QuotaUsage& usage, MonotonicTime now) {
    return quota_.Charge(usage, now);
  }

  // ---- Figures ----
  size_t under_way() const { return limiter_.in_flight(); }  // Requests without a reply.
  double write_pressure() const { return static_cast<double>(write_pressure_) / UINT32_MAX; }
  // Since the start.  A rejected message counts once, however many requests it holds.
  uint64_t rejected(Overload reason) const;

 private:
  MemoryGuard* const memory_;
  LoadShedder shedder_;
  ConcurrencyLimiter limiter_;
  Quota quota_;
  std::atomic<int64_t> read_threads_{2};
  std::atomic<int64_t> queued_reads_{0};
  std::atomic<int64_t> read_nanos_{0};       // Of one read on the pool; a moving average.
  std::atomic<uint32_t> write_pressure_{0};  // Of UINT32_MAX.
  std::atomic<uint32_t> write_turn_{0};
  std::array<std::atomic<uint64_t>, static_cast<size_t>(Overload::kCount)> rejected_{};
};

}  // namespace tikv::server
