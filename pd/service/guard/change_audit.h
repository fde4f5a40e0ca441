// ChangeAudit: logs the administrative changes that come through methods of everyday use.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "lib/access/audit_log.h"
#include "lib/base/mutex.h"
#include "lib/env/token_bucket.h"
#include "pd/service/guard/needs.h"

namespace tikv::pd::guard {

// Programs repeat these calls, so a name gets 20 lines for each method at once, and then one a
// minute, which counts those left out before it.  Thread-safe.
class ChangeAudit {
 public:
  // Both must outlive this object.
  ChangeAudit(Clock* clock, const access::AuditLog* log) : clock_(clock), log_(log) {}

  // Ignores a request unless it changes safe points, resource groups, alarms or PD's own keys.
  void Note(const access::Caller& caller, std::string_view action, const Needs& needs);

 private:
  struct Budget {
    TokenBucket<MonotonicTime> lines{1.0 / 60, 20};
    uint64_t omitted = 0;
  };

  Clock* const clock_;
  const access::AuditLog* const log_;
  Mutex mutex_;
  std::map<std::pair<std::string, std::string>, Budget> budgets_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::pd::guard
