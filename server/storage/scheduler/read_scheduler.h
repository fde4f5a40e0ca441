// ReadScheduler: on which thread a read of a region runs, and for how long.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "server/port/memory_guard.h"
#include "server/port/replicated_engine.h"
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
  int64_t pool_threads = 2;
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
  size_t spent = 0;  // See MayGoOn.
};

// Makes a Result, which has a StorageError `error`.  May run twice; the last result counts.
template <class Result>
using ReadBody = absl::AnyInvocable<Result(const RegionView&, ReadTurn*)>;

// Thread-safe.  The ports must outlive this object and all callbacks.
class ReadScheduler {
 public:
  ReadScheduler(ReplicatedEngine* engine, TaskRunner* read_pool, Clock* clock,
                StorageLimits limits = {})
      : engine_(engine), read_pool_(read_pool), clock_(clock), limits_(limits) {}

  const StorageLimits& limits() const { return limits_; }
  // What reads have given out since the start.
  const ReadFlow& flow() const { return flow_; }
  // While it says that memory is full, calls are refused: ServerIsBusy.  Before the first call.
  void Heed(MemoryGuard* memory) { memory_ = memory; }

  // Runs `body` inside the call when that is allowed, the region has a lease and the data is in
  // memory; else on the pool.  `done` runs once, on any thread.
  template <class Result>
  void Read(const RequestHeader& header, ReadMode mode, bool inline_allowed, ReadBody<Result> body,
            Callback<Result> done);

  // Empty unless the process has no memory for more.
  RegionError CheckMemory(const RequestHeader& header, MonotonicTime now) const;
  // Asked after each value of so many bytes: an error once nobody waits for the result any more, or
  // memory has run short.
  RegionError MayGoOn(ReadTurn* turn, size_t bytes) const;
  void CountRead(const RegionView& view, uint64_t keys, uint64_t bytes) {
    flow_.Add(keys, bytes);
    view.CountRead(keys, bytes);
  }

 private:
  template <class Result>
  void ReadOnPool(const RequestHeader& header, RegionView view, ReadBody<Result> body,
                  Callback<Result> done);
  template <class Result>
  void ReadByQuorum(const RequestHeader& header, ReadBody<Result> body, Callback<Result> done);
  Duration PoolWait() const {
    return Duration(pool_waiting_ * pool_task_nanos_ / limits_.pool_threads);
  }

  ReplicatedEngine* const engine_;
  TaskRunner* const read_pool_;
  Clock* const clock_;
  const StorageLimits limits_;
  MemoryGuard* memory_ = nullptr;  // Null: there is no limit.
  // Of the pool, to guess how long a read would wait.
  std::atomic<int64_t> pool_waiting_{0};
  std::atomic<int64_t> pool_task_nanos_{0};  // A moving mean.
  ReadFlow flow_;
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
  if (!miss) return std::move(done)(std::move(result));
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
  if (header.busy_threshold.count() > 0 && PoolWait() > header.busy_threshold) {
    const auto wait = std::chrono::duration_cast<std::chrono::milliseconds>(PoolWait());
    return fail(job.get(), RegionError::ServerIsBusy(
                               "estimated wait time exceeds the threshold", 0,
                               static_cast<uint32_t>(std::min<int64_t>(wait.count(), UINT32_MAX))));
  }
  pool_waiting_.fetch_add(1, std::memory_order_relaxed);
  const bool accepted =
      read_pool_->TryPost([this, header = RequestHeader(header), job, fail]() mutable {
        pool_waiting_.fetch_sub(1, std::memory_order_relaxed);
        const MonotonicTime begin = clock_->Now();
        if (header.trace != nullptr) header.trace->read_begin = begin;
        if (begin >= header.deadline) {
          return fail(job.get(), RegionError::ServerIsBusy("deadline is exceeded"));
        }
        // Many may have been let in before the first of them took any.
        if (RegionError busy = CheckMemory(header, begin)) return fail(job.get(), std::move(busy));
        header.deadline = std::min(header.deadline, begin + limits_.max_read_time);
        ReadTurn turn{&header, {.fill_cache = header.fill_cache}};
        Result result = job->body(job->view, &turn);
        job->view = RegionView();  // Releases the snapshot before the answer goes out.
        const int64_t mean = pool_task_nanos_.load(std::memory_order_relaxed);
        const MonotonicTime end = clock_->Now();
        if (header.trace != nullptr) header.trace->read_end = end;
        const int64_t took = (end - begin).count();
        pool_task_nanos_.store(mean + (took - mean) / 8, std::memory_order_relaxed);
        std::move(job->done)(std::move(result));
      });
  if (accepted) return;
  pool_waiting_.fetch_sub(1, std::memory_order_relaxed);
  fail(job.get(), RegionError::ServerIsBusy("scheduler is busy"));
}

}  // namespace tikv::server
