#include "server/disk/ttl_checker.h"

#include <chrono>

namespace tikv::server {

TtlChecker::TtlChecker(engine::RocksKvEngine* engine, std::function<uint64_t()> count_regions,
                       Clock* clock, Executor* timers, TaskRunner* background, log::Logger log,
                       metrics::Registry* registry)
    : engine_(engine),
      count_regions_(std::move(count_regions)),
      clock_(clock),
      timers_(timers),
      background_(background),
      log_(std::move(log)),
      interval_gauge_(registry->AddGauge("tikv_ttl_checker_poll_interval",
                                         "Interval between TTL checks, in milliseconds.")),
      checked_regions_(registry->AddGauge("tikv_ttl_checker_processed_regions",
                                          "Regions covered by the last TTL check.")),
      actions_(registry->AddCounterFamily("tikv_ttl_checker_actions",
                                          "Files that TTL checks have looked at, by action taken.",
                                          {"type"})),
      seconds_(registry->AddHistogram("tikv_ttl_checker_compact_duration",
                                      "Duration of the TTL checker's compactions.",
                                      metrics::ExponentialBounds(0.00001, 2, 26))) {}

void TtlChecker::SetInterval(Duration interval) {
  timers_->Post([this, interval] {
    if (interval == interval_) return;  // A change of another setting must not postpone it.
    interval_ = interval;
    interval_gauge_.Set(std::chrono::duration<double, std::milli>(interval).count());
    Wait();
  });
}

void TtlChecker::Wait() {
  timers_->Cancel(timer_);
  if (interval_ == Duration::zero()) return;
  timer_ = timers_->PostAfter(interval_, [this] {
    if (!sweeping_.exchange(true)) {
      background_->Post([this] {
        Continue(engine_->NewExpirySweep(static_cast<uint64_t>(clock_->Wall().seconds())));
      });
    }
    Wait();
  });
}

void TtlChecker::Continue(std::unique_ptr<engine::ExpirySweep> sweep) {
  if (sweep->done()) {
    checked_regions_.Set(static_cast<double>(count_regions_()));
    sweeping_ = false;
    return;
  }
  const MonotonicTime begun = clock_->Now();
  const absl::StatusOr<bool> compacted = sweep->Step();
  if (!compacted.ok()) {
    LOG_WARN(log_, "expired values could not be dropped", {"error", compacted.status()});
    actions_.With({"error"}).Add();
    if (!absl::IsDataLoss(compacted.status())) {  // Only damage is a matter of one file.
      sweeping_ = false;
      return;
    }
  } else {
    if (*compacted) seconds_.Observe(clock_->Now() - begun);
    actions_.With({*compacted ? "compact" : "skip"}).Add();
  }
  background_->Post([this, sweep = std::move(sweep)]() mutable { Continue(std::move(sweep)); });
}

}  // namespace tikv::server
