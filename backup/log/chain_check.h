// ChainCheck: notices when the backups that the log continues can no longer be restored.
#pragma once

#include <atomic>

#include "backup/repository/repository.h"

namespace tikv::client {

// Each run takes a few requests.  Once in a `period`, it also looks for the files of every backup
// of the chain, and marks the backup at which the chain breaks.  Calls block.  Not thread-safe.
class ChainCheck {
 public:
  // All must outlive it.
  ChainCheck(Repository* repository, Clock* clock, Duration period,
             const std::atomic<bool>* stopping)
      : repository_(*repository), clock_(*clock), period_(period), stopping_(*stopping) {}

  // DataLoss if the chain that ends in `latest` is broken.  Other errors say nothing about it.
  absl::Status Run(const Manifest& latest);
  // Of the last backup whose whole chain was found; 0 if the chain is broken or yet to be checked.
  uint64_t intact_ts() const { return intact_ts_; }

 private:
  // Leaves `link` at the backup that is damaged or has lost its parent.
  absl::Status Walk(Manifest* link);

  Repository& repository_;
  Clock& clock_;
  const Duration period_;
  const std::atomic<bool>& stopping_;
  MonotonicTime next_walk_;
  uint64_t intact_ts_ = 0;
};

}  // namespace tikv::client
