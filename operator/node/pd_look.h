// PdLook: one look at a PD, outside the pass that wants it.
#pragma once

#include <absl/status/statusor.h>

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "lib/env/executor.h"
#include "operator/pdapi/picture.h"

namespace tikv_operator::node {

// A PD that hangs takes seconds to fail, and there are only a few workers for all clusters.  One
// thread at a time may use it.  The look goes on if this object is destroyed.
class PdLook {
 public:
  using Result = absl::StatusOr<pdapi::Picture>;

  // Both run on `pool`; `on_late` only if the look ends after Await has given up.
  PdLook(tikv::TaskRunner* pool, std::function<Result()> look, std::function<void()> on_late);

  // Nothing if it has not ended in time.  REQUIRES: no earlier call has returned the result.
  std::optional<Result> Await(tikv::Duration patience);

 private:
  struct State {
    std::mutex mutex;
    std::condition_variable ended;
    std::optional<Result> result;
    bool late = false;
  };

  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace tikv_operator::node
