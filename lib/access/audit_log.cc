#include "lib/access/audit_log.h"

#include "lib/base/percent.h"

namespace tikv::access {

std::string PrintableName(const Caller& caller) {
  return PercentEncode(caller.name.substr(0, protocol::kMaxGrantNameBytes),
                       [](char c) { return c >= ' ' && c <= '~'; });
}

void AuditLog::Refusal(const Caller& caller, std::string_view action, std::string_view reason) {
  constexpr size_t kMaxNames = size_t{2} * protocol::kMaxGrants;
  const std::string name = PrintableName(caller);
  uint64_t omitted = 0;
  {
    const MutexLock lock(&mutex_);
    if (budgets_.size() > kMaxNames) budgets_.clear();
    Budget& budget = budgets_[name];
    if (!budget.lines.TryTake(clock_->Now())) {
      ++budget.omitted;
      return;
    }
    omitted = std::exchange(budget.omitted, 0);
  }
  LOG_WARN_ALWAYS(log_, caller.enforced() ? "access denied" : "access would be denied",
                  {"name", name}, {"from", caller.address}, {"action", action}, {"reason", reason},
                  {"omitted", omitted});
}

void AuditLog::Change(const Caller& caller, std::string_view action,
                      std::string_view details) const {
  log_.Write(log::Level::kInfo, {__FILE__, __LINE__}, "administrative request",
             {{"name", PrintableName(caller)},
              {"from", caller.address},
              {"action", action},
              {"details", details}});
}

}  // namespace tikv::access
