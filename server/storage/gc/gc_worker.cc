#include "server/storage/gc/gc_worker.h"

namespace tikv::server {

GcWorker::GcWorker(GcDependencies deps, metrics::Registry* registry)
    : deps_(std::move(deps)),
      safe_point_gauge_(
          registry->AddGauge("tikv_gcworker_autogc_safe_point", "GC safe point in use.")),
      sweeps_(
          registry
              ->AddCounterFamily("tikv_gcworker_gc_tasks_vec", "GC runs over a region.", {"task"})
              .With({"gc"})),
      failures_(registry
                    ->AddCounterFamily("tikv_gcworker_gc_task_fail_vec",
                                       "GC runs that did not complete.", {"task"})
                    .With({"gc"})) {}

template <class Result>
Callback<Result> GcWorker::Then(void (GcWorker::*step)(Result)) {
  return [this, step](Result result) {
    deps_.strand->Post(std::bind_front(step, this, std::move(result)));
  };
}

void GcWorker::Rest() {
  deps_.strand->PostAfter(kPollInterval,
                          [this] { deps_.safe_point(Then(&GcWorker::OnSafePoint)); });
}

void GcWorker::OnSafePoint(absl::StatusOr<uint64_t> safe_point) {
  if (safe_point.value_or(0) <= safe_point_) return Rest();
  safe_point_ = *std::move(safe_point);
  safe_point_gauge_.Set(static_cast<double>(safe_point_));
  deps_.regions->ListRegions(Then(&GcWorker::OnRegions));
}

void GcWorker::OnRegions(std::vector<RegionId> regions) {
  left_ = std::move(regions);
  NextRegion();
}

void GcWorker::NextRegion() {
  if (left_.empty()) return Rest();
  deps_.regions->DescribeRegion(left_.back(), Then(&GcWorker::OnRegion));
  left_.pop_back();
}

void GcWorker::OnRegion(absl::StatusOr<RegionDetails> details) {
  if (!details.ok() || !details->is_leader || !details->leader) return NextRegion();
  const metapb::Region& region = details->region_local_state.region();
  const RequestHeader header{.region = RegionId(region.id()),
                             .peer = PeerId(details->leader->id()),
                             .store = StoreId(details->leader->store_id()),
                             .conf_ver = region.region_epoch().conf_ver(),
                             .version = region.region_epoch().version(),
                             .fill_cache = false,
                             .begin = deps_.clock->Now()};
  kvrpcpb::GCRequest request;
  request.set_safe_point(safe_point_);
  deps_.storage->Run(header, NewCommand(request, Then(&GcWorker::OnSwept)));
}

void GcWorker::OnSwept(kvrpcpb::GCResponse response) {
  sweeps_.Add();
  if (response.has_region_error() || response.has_error()) failures_.Add();
  if (response.has_error()) {
    LOG_WARN(deps_.log, "garbage collection of a region failed",
             {"error", response.error().abort()});
  }
  NextRegion();
}

}  // namespace tikv::server
