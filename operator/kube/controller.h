// Works on keys, several at a time but each by one worker only.
#pragma once

#include <absl/status/status.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "operator/kube/lane.h"

namespace tikv_operator::kube {

// How a pass over one key ended.  After an error it is retried with a growing backoff, which
// `again` limits.
struct Outcome {
  absl::Status status;
  std::optional<tikv::Duration> again;  // Look again after this long at the latest.
};

// What a controller needs; all must outlive it.
struct ControllerPorts {
  tikv::Executor* strand;     // Bookkeeping.
  tikv::TaskRunner* workers;  // Where passes run, which may block.
  tikv::Clock* clock;
  tikv::metrics::Registry* metrics;
  tikv::log::Logger log;
};

// A work queue with its workers, counted under controller-runtime's names.  Thread-safe, but made
// and destroyed when the strand and the workers do not run.
class Controller {
 public:
  using Work = std::function<Outcome(const std::string& key)>;
  Controller(ControllerPorts ports, std::string name, int max_workers, Work work);
  ~Controller();
  Controller(const Controller&) = delete;
  Controller& operator=(const Controller&) = delete;

  void Add(const std::string& key, Lane lane);
  // Until then keys are only collected, as by a replica that does not lead.
  void Start();
  // No pass begins any more; `idle` runs on the strand once none is under way.
  void Stop(tikv::Task idle);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace tikv_operator::kube
