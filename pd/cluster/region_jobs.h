// Requests to split or scatter many regions, which may have to wait and retry.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <map>
#include <string>
#include <vector>

#include "lib/base/callback.h"
#include "pd/cluster/operator_dispatcher.h"

namespace tikv::pd {

// The most regions that one request may scatter: each one looks at all operators under way.
inline constexpr size_t kMaxScattered = 4'096;

// What became of a request to scatter regions.
struct ScatterResult {
  uint64_t percentage = 100;  // Of the regions, those that have an operator or need none.
  std::map<uint64_t, absl::Status> failures;  // By region id. NotFound for an unknown region.
};

// What became of a request to split regions.
struct SplitResult {
  uint64_t percentage = 100;      // Of the keys, those at which a region now starts.
  std::vector<uint64_t> regions;  // The ids of those regions.
};

// Runs the first attempt inside the call and later ones on the cluster's executor. A job fails
// with Unavailable when leadership ends, and with InvalidArgument when it is too large.
// Thread-safe.
class RegionJobs {
 public:
  static constexpr size_t kMaxSplitKeys = 4'096;
  // Beyond this many waiting jobs, a job reports the outcome of its first attempt.
  static constexpr int kMaxWaitingJobs = 128;

  RegionJobs(Leadership* leader, OperatorDispatcher* dispatcher)
      : leader_(leader), dispatcher_(dispatcher) {}

  // Answers once the operators exist; it does not wait for them to finish. Regions that fail for a
  // temporary reason are tried `retry_limit` more times (at most 30), with growing pauses.
  void Scatter(std::vector<uint64_t> regions, ScatterOptions options, uint64_t retry_limit,
               Callback<absl::StatusOr<ScatterResult>> done);
  // Asks for splits until a region starts at each key and has sent a heartbeat. Gives up after 20 s
  // plus 20 s for each of `retry_limit` retries (at most 5). FailedPrecondition if splitting is
  // switched off.
  void Split(std::vector<std::string> keys, uint64_t retry_limit,
             Callback<absl::StatusOr<SplitResult>> done);

 private:
  struct ScatterJob;
  struct SplitJob;

  void RunScatter(ScatterJob job);
  void RunSplit(SplitJob job);
  SplitResult AdvanceSplits(const std::vector<std::string>& split_keys);
  // Takes one of the kMaxWaitingJobs slots. The job gives it back when it runs again.
  bool ReserveWait();

  Leadership* const leader_;
  OperatorDispatcher* const dispatcher_;
  std::atomic<int> waiting_{0};
};

}  // namespace tikv::pd
