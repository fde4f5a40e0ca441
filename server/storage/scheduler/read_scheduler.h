// ReadScheduler: on which thread a read of a region runs, and for how long.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "server/admission/admission_controller.h"
#include "server/port/replicated_engine.h"
#include "server/storage/scheduler/deletion_gate.h"
#include "server/storage/scheduler/skipped_keys.h"
#include "server/storage/scheduler/storage_error.h"

namespace tikv::server {

// Bounds on single requests.
struct StorageLimits {
  size_t max_key_bytes = 8 << 10;
  // A scan must return all it was asked for or fail, so its size needs a bound of its own.
  size_t max_result_bytes = size_t{512} << 20;
  // Of a read whose client does not say how long it waits.
  Duration max_read_time = std::chrono::minutes(1);
  // Above these a read goes to the pool, so that it does not hold up an event loop.
  uint32_t max_inline_scan = 256;
  size_t max_inline_visits = 1024;  // Expired values among them, which a scan passes over.
  size_t max_inline_keys = 256;

  StorageError CheckKey(std::string_view key) const;
  // A bound above every key that fits `max_key_bytes`, plain or encoded.  It stands for the open
  // end of a range to delete, which a WriteCommand cannot express.
  std::string EndOfKeys() const { return std::string(max_key_bytes + 1, '\xff'); }
};

// What a pair takes, in memory and in the reply, beside its bytes.
inline constexpr size_t kPairOverhead = 128;

// One read at its work.
struct ReadTurn {
  const RequestHeader* header = nullptr;
  engine::ReadOptions options;
  size_t spent = 0;                                  // See MayGoOn.
  uint64_t uncounted_keys = 0, uncounted_bytes = 0;  // See CountRead.
};

// Makes a Result, which has a StorageError `error`.  May run twice; the last result counts.
template <class Result>
using ReadBody = absl::AnyInvocable<Result(const RegionView&, ReadTurn*)>;

// Thread-safe.  The ports must outlive this object and all callbacks.
class ReadScheduler {
 public:
  // Without `admission` it uses a controller of its own, which has no memory limit.
  ReadScheduler(ReplicatedEngine* engine, TaskRunner* read_pool, Clock* clock,
                StorageLimits limits = {}, AdmissionController* admission = nullptr)
      : engine_(engine),
        read_pool_(read_pool),
        clock_(clock),
        limits_(limits),
        admission_(admission != nullptr ? admission : &own_admission_.emplace()) {}

  const StorageLimits& limits() const { return limits_; }
  // What reads have given out since the start.
  const ReadFlow& flow() const { return flow_; }
  AdmissionController& admission() const { return *admission_; }
  DeletionGate& deletion_gate() { return deletion_gate_; }
  SkippedKeys& skipped_keys() { return skipped_keys_; }

  // Runs `body` inside the call when that is allowed, the region has a lease and the data is in
  // memory; else on the pool.  `done` runs once, on any thread.
  template <class Result>
  void Read(const RequestHeader& header, ReadMode mode, bool inline_allowed, ReadBody<Result> body,
            Callback<Result> done);
  // The same on the pool, with a view that holds a snapshot.
  template <class Result>
  void ReadOnPool(const RequestHeader& header, RegionView view, ReadBody<Result> body,
                  Callback<Result> done);

  // Empty unless the process has no memory for more.
  RegionError CheckMemory(const RequestHeader& header, MonotonicTime now) const;
  // Asked after each value of so many bytes: an error once nobody waits for the result any more, or
  // memory has run short.
  RegionError MayGoOn(ReadTurn* turn, size_t bytes) const;
  // Adds to the read flow.  A cache-only turn may start over, so it counts only once it has
  // finished.
  void CountRead(const RegionView& view, ReadTurn* turn, uint64_t keys, uint64_t bytes) {
    if (!turn->options.cache_only) return AddToFlow(view, keys, bytes);
    turn->uncounted_keys += keys;
    turn->uncounted_bytes += bytes;
  }
  void CountSkipped(const RegionView& view, uint64_t keys) {
    skipped_keys_.Add(view.region().id, keys, clock_->Now());
  }

 private:
  void AddToFlow(const RegionView& view, uint64_t keys, uint64_t bytes) {
    flow_.Add(keys, bytes);
    view.CountRead(keys, bytes);
  }
  template <class Result>
  void ReadByQuorum(const RequestHeader& header, ReadBody<Result> body, Callback<Result> done);

  ReplicatedEngine* const engine_;
  TaskRunner* const read_pool_;
  Clock* const clock_;
  const StorageLimits limits_;
  std::optional<AdmissionController> own_admission_;
  AdmissionController* const admission_;
  ReadFlow flow_;
  SkippedKeys skipped_keys_;
  DeletionGate deletion_gate_;
};

// Local reads first with `cache_only`: an event loop must not wait for the disk.
template <class Result>
void ReadScheduler::Read(const RequestHeader& header, ReadMode mode, bool inline_allowed,
                         ReadBody<Result> body, Callback<Result> done) {
  if (RegionError busy = CheckMemory(header, header.begin)) {
    Result result;
    result.error = std::move(busy);
    return std::move(done)(std::move(result));
  }
  inline_allowed &= header.trace == nullptr || header.trace->may_read_inline;
  RegionView view;
  if (!engine_->TryLocalRead(header, inline_allowed ? mode : ReadMode::kSnapshot, &view)) {
    return ReadByQuorum<Result>(header, std::move(body), std::move(done));
  }
  if (!inline_allowed) {
    return ReadOnPool<Result>(header, std::move(view), std::move(body), std::move(done));
  }
  ReadTurn turn{&header, {.fill_cache = header.fill_cache, .cache_only = true}};
  Result result = body(view, &turn);
  const bool miss = result.error.is_cache_miss();
  if (!view.StillCurrent()) {
    return ReadByQuorum<Result>(header, std::move(body), std::move(done));
  }
  if (!miss) {
    if (turn.uncounted_keys > 0) AddToFlow(view, turn.uncounted_keys, turn.uncounted_bytes);
    return std::move(done)(std::move(result));
  }
  // A direct view counts only while the region stays as it is, so the pool reads a snapshot.
  if (mode == ReadMode::kDirect && !engine_->TryLocalRead(header, ReadMode::kSnapshot, &view)) {
    return ReadByQuorum<Result>(header, std::move(body), std::move(done));
  }
  ReadOnPool<Result>(header, std::move(view), std::move(body), std::move(done));
}

template <class Result>
void ReadScheduler::ReadByQuorum(const RequestHeader& header, ReadBody<Result> body,
                                 Callback<Result> done) {
  engine_->AsyncRead(header, [this, header, body = std::move(body),
                              done = std::move(done)](ReadResult granted) mutable {
    if (granted.error) {
      Result result;
      result.error = std::move(granted.error);
      return std::move(done)(std::move(result));
    }
    ReadOnPool<Result>(header, std::move(granted.view), std::move(body), std::move(done));
  });
}

template <class Result>
void ReadScheduler::ReadOnPool(const RequestHeader& header, RegionView view, ReadBody<Result> body,
                               Callback<Result> done) {
  struct Job {
    RegionView view;
    ReadBody<Result> body;
    Callback<Result> done;
  };
  auto job = std::make_shared<Job>(Job{std::move(view), std::move(body), std::move(done)});
  const auto fail = [](Job* job, RegionError error) {
    Result result;
    result.error = std::move(error);
    std::move(job->done)(std::move(result));
  };
  if (RegionError busy = admission_->AdmitPoolRead(header.busy_threshold)) {
    return fail(job.get(), std::move(busy));
  }
  admission_->OnReadQueued();
  const bool accepted =
      read_pool_->TryPost([this, header = RequestHeader(header), job, fail]() mutable {
        admission_->OnReadDequeued();
        const MonotonicTime begin = clock_->Now();
        if (header.trace != nullptr) header.trace->read_begin = begin;
        if (begin >= header.deadline) {
          return fail(job.get(), RegionError::ServerIsBusy("deadline is exceeded"));
        }
        // Many may have been let in before the first of them took any.
        if (RegionError busy = CheckMemory(header, begin)) return fail(job.get(), std::move(busy));
        header.deadline = std::min(header.deadline, begin + limits_.max_read_time);
        ReadTurn turn{&header, {.fill_cache = header.fill_cache}};
        if (header.trace != nullptr) header.trace->cpu.Start();
        Result result = job->body(job->view, &turn);
        if (header.trace != nullptr) header.trace->cpu.Stop();
        job->view = RegionView();  // Releases the snapshot before the answer goes out.
        const MonotonicTime end = clock_->Now();
        if (header.trace != nullptr) header.trace->read_end = end;
        admission_->OnReadDone(end - begin);
        std::move(job->done)(std::move(result));
      });
  if (accepted) return;
  admission_->OnReadDequeued();
  fail(job.get(), admission_->Reject(Overload::kReadQueue));
}

}  // namespace tikv::server
