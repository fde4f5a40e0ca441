// What the metadata store and the timestamp oracle count, under the names that PD's dashboards and
// alert rules know.
#pragma once

#include "lib/metrics/metrics.h"
#include "pd/meta/timings.h"

namespace tikv::pd::meta {
class ReplicatedStore;
}
namespace tikv::pd::tso {
class Allocator;
}

namespace tikv::pd {

// The registry must outlive it.
class MetaTimings : public meta::Timings {
 public:
  explicit MetaTimings(metrics::Registry* registry);
  void OnLogWritten(Duration took) override;
  void OnApplied(Duration took) override;
  void OnRoundTrip(uint64_t member, Duration took) override;
  void OnCommitted(bool ok, Duration took) override;

 private:
  metrics::Histogram& log_write_;
  metrics::Histogram& apply_;
  metrics::Family<metrics::Histogram>& round_trips_;
  metrics::Histogram& committed_;
  metrics::Histogram& refused_;
};

// Everything passed in must outlive the registry's last use.
void RegisterNodeMetrics(metrics::Registry* registry, meta::ReplicatedStore* store,
                         tso::Allocator* tso, Clock* clock);

}  // namespace tikv::pd
