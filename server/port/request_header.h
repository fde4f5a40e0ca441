// What every request to a region carries: the decoded kvrpcpb.Context.
#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/strong_id.h"
#include "lib/env/clock.h"
#include "protocol/fence.h"

namespace tikv::server {

// When a write passed its stages on the store that proposed it; 0 for those it did not reach.
struct WriteStages {
  MonotonicTime proposed;   // Raft has it, together with what came meanwhile.
  MonotonicTime logged;     // This store's log is about to be written...
  MonotonicTime persisted;  // ...and has been.
  MonotonicTime committed;  // So have enough others.
  MonotonicTime applied;
};

// Adds up the processor time of one request's reads on the pool.  One thread at a time.
class CpuMeter {
 public:
  CpuMeter() = default;  // It measures nothing.
  explicit CpuMeter(Duration (*thread_cpu_time)()) : clock_(thread_cpu_time) {}

  // Both on one thread.  Stop does nothing unless it has been started.
  void Start() {
    if (clock_ != nullptr) started_ = clock_();
  }
  void Stop() {
    if (started_) total_ += clock_() - *std::exchange(started_, std::nullopt);
  }
  Duration total() const { return total_; }

 private:
  Duration (*clock_)() = nullptr;
  std::optional<Duration> started_;
  Duration total_{0};
};

// The way of one request through this store.  One thread at a time.
struct RequestTrace {
  MonotonicTime begin;
  MonotonicTime deadline = MonotonicTime::Max();  // Of the call that brought it.
  uint64_t restore_fence = 0;                     // The token that the call has shown, if any.
  // Bytes of answers that its client has yet to take; null: nobody counts them.
  const std::atomic<size_t>* unread = nullptr;
  // Whether its client has cancelled it or gone away.  Null unless the request can take long.
  std::function<bool()> cancelled;
  bool may_read_inline = true;  // False: the thread that brought it has others waiting.
  // If set, a prewrite is aborted with this text, unless an earlier attempt has done all its work
  // and so may have committed.
  const absl::Status* refusal_unless_repeated = nullptr;
  std::string_view tenant;  // That has sent it, if access control restricts it.
  CpuMeter cpu;             // Only of a tenant's request.
  WriteStages write;
  size_t keys = 1;           // That it took latches for...
  MonotonicTime latched;     // ...and when it had them.
  MonotonicTime read_begin;  // A thread took the read up, having the region's leave...
  MonotonicTime read_end;    // ...and had its result.
};

// What a leader must do before a follower may read these keys at `ts`: finish its commits on them
// that are in flight, and place later ones above `ts`.
struct ReadFence {
  uint64_t ts = 0;
  std::string lower;  // Encoded; "" = no bound.
  std::string upper;

  bool operator==(const ReadFence&) const = default;
};

// Plain values, copied along with the request.
struct RequestHeader {
  RegionId region;
  PeerId peer;
  StoreId store;  // 0 when the client sent no peer; refused as StoreNotMatch.
  // The region as the client knows it.  A missing epoch is {0, 0} and never matches.
  uint64_t conf_ver = 0;
  uint64_t version = 0;
  uint64_t term = 0;  // 0: not checked.  Older than the current term by more than 1: StaleCommand.
  bool replica_read = false;  // A follower may answer, after a read index.
  // Of a transactional replica read; else null.  Lives until the request is answered.
  const ReadFence* fence = nullptr;
  bool stale_read = false;  // A follower answers DataIsNotReady, unless the read is `closed`.
  bool closed = false;      // It reads at or below `closed_ts`, so any replica answers by itself.
  uint64_t closed_ts = 0;   // Of this replica (server/resolved_ts).
  uint64_t read_ts = 0;     // Of a read that a follower could serve; else 0.
  // Not 0: it is a step of the flashback with this start timestamp, or of the restore whose fence
  // has this token (protocol/fence.h).
  uint64_t flashback_ts = 0;
  // If declared: the kind of fence that it sets or lifts, or that its write needs.
  protocol::FenceKind fence_kind = protocol::FenceKind::kNone;
  bool passes_restore_fence = false;  // Whatever its token.
  bool passes_standby_fence = false;  // It concerns only versions up to the standby's position.
  // A leader without a lease may grant an unconfirmed view.  What is read from it counts only once
  // a write with its term as `expected_term` has succeeded, which proves the leadership.
  bool for_write = false;
  // When a read would have to wait longer than this for a thread, it is refused: the client has
  // other replicas to ask.  0: it waits.
  Duration busy_threshold{0};
  bool fill_cache = true;     // False: a read leaves the block cache as it is.
  uint8_t disk_full_opt = 0;  // Up to which usage of the disk it may write (kvrpcpb.DiskFullOpt).
  MonotonicTime deadline = MonotonicTime::Max();  // Work past it is dropped with ServerIsBusy.
  // When it came; the stages of a write are timed from here.
  MonotonicTime begin;
  // Where the stages it passes are noted; null: nowhere.  Lives until the request is answered.
  RequestTrace* trace = nullptr;
};

}  // namespace tikv::server
