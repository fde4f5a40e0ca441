#include "server/load/load_monitor.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "lib/base/check.h"

namespace tikv::server {
namespace {

constexpr Duration kLoadRound = std::chrono::seconds(1);

}  // namespace

LoadMonitor::LoadMonitor(LoadMonitorDependencies deps)
    : deps_(std::move(deps)),
      events_(deps_.metrics->AddCounterFamily("tikv_load_base_split_event",
                                              "What came of regions that stayed hot.", {"type"})),
      round_seconds_(deps_.metrics->AddHistogram(
          "tikv_load_base_split_duration_seconds", "Time to find hot regions and their split keys.",
          {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10})),
      splitter_(deps_.encode_raw_keys),
      round_begin_(deps_.clock->Now()) {
  for (const char* type : {"ready_to_split", "no_fit_key", "split_failed"}) events_.With({type});
}

void LoadMonitor::Start() {
  deps_.strand->PostAfter(kLoadRound, [this] { RunRound(); });
}

void LoadMonitor::Report(pdpb::StoreStats* stats) {
  CHECK(deps_.strand->InThread());
  traffic_.Report(stats);
}

void LoadMonitor::RunRound() {
  const MonotonicTime now = deps_.clock->Now();
  const Duration elapsed = std::max(now - std::exchange(round_begin_, now), kLoadRound);
  const std::vector<LoadSample> samples = deps_.sampler->Take();
  traffic_.Add(samples, elapsed);
  for (LoadSplit& split : splitter_.OnRound(samples, elapsed, deps_.options())) {
    events_.With({split.key ? "ready_to_split" : "no_fit_key"}).Add();
    if (split.key) Split(std::move(split));
  }
  round_seconds_.Observe(deps_.clock->Now() - now);
  deps_.strand->PostAfter(kLoadRound, [this] { RunRound(); });
}

void LoadMonitor::Split(LoadSplit split) {
  CHECK(split.key.has_value());
  const RequestHeader header{
      .region = split.region, .peer = split.peer, .store = deps_.store, .version = split.version};
  deps_.admin->SplitRegion(
      header, {*std::move(split.key)}, [this, region = header.region](SplitResult result) {
        if (!result.error) {
          LOG_INFO(deps_.log, "split a region because of its load", {"region", region});
          return;
        }
        // Usually the region has moved or split meanwhile. The error may quote keys.
        events_.With({"split_failed"}).Add();
        LOG_INFO(deps_.log, "a hot region could not be split this time", {"region", region});
      });
}

}  // namespace tikv::server
