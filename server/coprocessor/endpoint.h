// Endpoint: serves the Coprocessor call.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>

#include "lib/metrics/metrics.h"
#include "proto/coprocessor.pb.h"
#include "server/port/region_admin.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::copr {

class RegionTask;
class RequestMetrics;

// All must outlive the endpoint, and the pool must be stopped before it is destroyed.
struct EndpointDependencies {
  server::TxnStorage* storage = nullptr;
  server::ReadScheduler* reads = nullptr;
  TaskRunner* read_pool = nullptr;
  Clock* clock = nullptr;
  metrics::Registry* metrics = nullptr;
  uint64_t random_seed = 0;
  // RegionAdmin::SplitRegion.  Without it, a request fails if its region is too large for it.
  std::function<void(const server::RequestHeader&, std::vector<std::string>,
                     Callback<server::SplitResult>)>
      split;
};

// May change at any time.  A request keeps the values with which it began.
struct EndpointSettings {
  std::atomic<size_t> memory_limit;  // Of one request.  Its reply may be four times as large.
  // What sessions are assumed to use.
  std::atomic<uint64_t> sql_mode;  // See ParseSqlMode.
  std::atomic<int> week_format;
};

// A request takes its snapshot as any transactional read does, then runs on the read pool in time
// slices.  Those that need more than one slice wait here and not in the pool's queue, so another
// read waits for one slice at most.  Thread-safe.
class Endpoint {
 public:
  explicit Endpoint(EndpointDependencies deps);
  ~Endpoint();

  // `done` runs inside the call or on any thread.
  void Run(const server::RequestHeader& header, coprocessor::Request request,
           Callback<coprocessor::Response> done);
  EndpointSettings& settings() { return settings_; }
  // How many slices of long requests may run at once.  Follows the size of the read pool.
  void SetThreads(size_t threads);
  // Releases the snapshots of unfinished requests, without a reply.  REQUIRES: the pool has
  // stopped.
  void DropSuspended();

 private:
  struct Call;

  void RunRegion(std::shared_ptr<Call> call, const server::RequestHeader& header,
                 const google::protobuf::RepeatedPtrField<coprocessor::KeyRange>& ranges,
                 Callback<coprocessor::Response> done);
  void SplitForRetry(server::RequestHeader header, std::string_view key,
                     coprocessor::Response failure, Callback<coprocessor::Response> done) const;
  void RunBatchedTasks(std::shared_ptr<Call> call);
  void Suspend(std::unique_ptr<RegionTask> task);
  void ResumeOne();

  const EndpointDependencies deps_;
  EndpointSettings settings_;
  const std::unique_ptr<RequestMetrics> metrics_;
  std::atomic<uint64_t> next_seed_;

  std::mutex mutex_;
  std::deque<std::unique_ptr<RegionTask>> suspended_;  // Guarded by mutex_.
  size_t threads_ = 1;                                 // Guarded by mutex_.
  size_t resuming_ = 0;  // Calls of ResumeOne that are posted or running; guarded by mutex_.
};

}  // namespace tikv::copr
