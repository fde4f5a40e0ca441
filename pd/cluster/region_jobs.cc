#include "pd/cluster/region_jobs.h"

#include <algorithm>

#include "lib/base/boundaries.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "pd/schedule/builder.h"

namespace tikv::pd {

struct RegionJobs::ScatterJob {
  std::vector<uint64_t> pending;
  ScatterOptions options;
  uint64_t retries_left;
  Callback<absl::StatusOr<ScatterResult>> done;
  size_t total = pending.size();
  std::chrono::milliseconds pause{100};
  ScatterResult result;
};

struct RegionJobs::SplitJob {
  std::vector<std::string> keys;  // Sorted.
  int64_t deadline_ms;
  Callback<absl::StatusOr<SplitResult>> done;
};

// Returns the regions that start at one of the keys, and starts splits at the other keys.  Every
// attempt looks at all keys, because a split gives the region's id to its last part.
SplitResult RegionJobs::AdvanceSplits(const std::vector<std::string>& split_keys) {
  const LockedState state = leader_->Lock();
  const ClusterView view = dispatcher_->View(state);
  SplitResult result;
  std::map<RegionId, std::vector<std::string>> by_region;
  for (const std::string& key : split_keys) {
    const RegionPtr region = view.regions.ByKey(key);
    const bool ready = region != nullptr && region->reported;
    if (ready && region->start() == key) {
      result.regions.push_back(region->meta.id());
      continue;
    }
    if (ready && by_region[region->id()].size() < kMaxKeysPerSplit) {
      by_region[region->id()].push_back(key);
    }
  }
  for (auto& [id, keys] : by_region) {
    Operator op = SplitAt(view, *view.regions.ById(id), pdpb::USEKEY, std::move(keys),
                          "region-splitter", kOpAdmin);
    op.priority = OperatorPriority::kHigh;
    // Refused while an earlier operator of this job, or a repair, is still running.
    dispatcher_->Start(state, view, std::move(op)).IgnoreError();
  }
  if (!split_keys.empty()) result.percentage = 100 * result.regions.size() / split_keys.size();
  return result;
}

void RegionJobs::Scatter(std::vector<uint64_t> regions, ScatterOptions options,
                         uint64_t retry_limit, Callback<absl::StatusOr<ScatterResult>> done) {
  constexpr uint64_t kMaxRetries = 30;
  if (regions.size() > kMaxScattered) return std::move(done)(InvalidArgument("too many regions"));
  std::ranges::sort(regions);
  regions.erase(std::unique(regions.begin(), regions.end()), regions.end());
  RunScatter({std::move(regions), std::move(options), std::min(retry_limit, kMaxRetries),
              std::move(done)});
}

void RegionJobs::RunScatter(ScatterJob job) {
  constexpr std::chrono::milliseconds kMaxPause{1'000};
  if (!leader_->serving()) return std::move(job.done)(Unavailable("not leader"));
  for (uint64_t id : std::exchange(job.pending, {})) {
    job.result.failures.erase(id);
    absl::Status status = dispatcher_->Scatter(RegionId(id), job.options);
    if (status.ok()) continue;
    if (!absl::IsNotFound(status)) job.pending.push_back(id);
    job.result.failures[id] = std::move(status);
  }
  dispatcher_->SendDueCommands();
  if (job.pending.empty() || job.retries_left == 0 || !ReserveWait()) {
    const size_t scattered = job.total - job.result.failures.size();
    if (job.total > 0) job.result.percentage = 100 * scattered / job.total;
    return std::move(job.done)(std::move(job.result));
  }
  --job.retries_left;
  const auto pause = std::exchange(job.pause, std::min(2 * job.pause, kMaxPause));
  leader_->host().executor->PostAfter(pause, [this, job = std::move(job)]() mutable {
    --waiting_;
    RunScatter(std::move(job));
  });
}

void RegionJobs::Split(std::vector<std::string> keys, uint64_t retry_limit,
                       Callback<absl::StatusOr<SplitResult>> done) {
  constexpr int64_t kAttemptMs = 20'000;
  constexpr uint64_t kMaxRetries = 5;
  if (keys.size() > kMaxSplitKeys) {
    return std::move(done)(InvalidArgument("more than {} split keys", kMaxSplitKeys));
  }
  if (!leader_->Lock()->config.schedule().allow_split) {
    return std::move(done)(FailedPrecondition("schedule.enable-tikv-split-region is false"));
  }
  const bool decodable = leader_->Lock()->decodable();
  for (std::string& key : keys) {  // As stores do.
    key = decodable ? RoundBoundary(key) : std::string(WithoutVersionSuffix(key));
  }
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  const auto attempts = static_cast<int64_t>(1 + std::min(retry_limit, kMaxRetries));
  RunSplit({std::move(keys), leader_->NowMs() + attempts * kAttemptMs, std::move(done)});
}

void RegionJobs::RunSplit(SplitJob job) {
  constexpr std::chrono::milliseconds kPollInterval{100};
  if (!leader_->serving()) return std::move(job.done)(Unavailable("not leader"));
  SplitResult result = AdvanceSplits(job.keys);
  dispatcher_->SendDueCommands();
  if (result.percentage == 100 || leader_->NowMs() >= job.deadline_ms || !ReserveWait()) {
    return std::move(job.done)(std::move(result));
  }
  leader_->host().executor->PostAfter(kPollInterval, [this, job = std::move(job)]() mutable {
    --waiting_;
    RunSplit(std::move(job));
  });
}

bool RegionJobs::ReserveWait() {
  if (++waiting_ <= kMaxWaitingJobs) return true;
  --waiting_;
  return false;
}

}  // namespace tikv::pd
