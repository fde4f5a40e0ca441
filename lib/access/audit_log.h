// AuditLog: the log lines that say who was refused, and who asked for a change.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "lib/access/policy.h"
#include "lib/base/mutex.h"
#include "lib/env/token_bucket.h"
#include "lib/log/logger.h"

namespace tikv::access {

// The caller's name, cut short and in ASCII, as messages may show it.
std::string PrintableName(const Caller& caller);

// Writes at every log level.  Thread-safe.
class AuditLog {
 public:
  AuditLog(Clock* clock, log::Logger log) : clock_(clock), log_(std::move(log)) {}

  // A name gets 100 lines at once and then one a second, which counts those left out before it.
  void Refusal(const Caller& caller, std::string_view action, std::string_view reason);
  // `details` must not contain user keys or values.
  void Change(const Caller& caller, std::string_view action, std::string_view details = "") const;

 private:
  struct Budget {
    TokenBucket<MonotonicTime> lines{1, 100};
    uint64_t omitted = 0;
  };

  Clock* const clock_;
  const log::Logger log_;
  Mutex mutex_;
  std::map<std::string, Budget> budgets_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::access
