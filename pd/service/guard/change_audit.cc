#include "pd/service/guard/change_audit.h"

#include <fmt/core.h>

#include "lib/base/percent.h"
#include "pd/cluster/gc_state.h"
#include "pd/meta/reserved_keys.h"

namespace tikv::pd::guard {
namespace {

std::string KeyspaceDetail(uint32_t id) {
  return id == kNullKeyspace ? "keyspace=none" : fmt::format("keyspace={}", id);
}

// "" if the change is not an administrative one.
std::string DescribeChange(const Needs& needs) {
  if (!needs.safe_points.empty()) return KeyspaceDetail(needs.safe_points.front());
  if (needs.changes_groups) return KeyspaceDetail(needs.groups.front());
  if (needs.changes_alarms) return "alarm";
  for (const meta::KeySelector& range : needs.writes) {
    for (const std::string_view own : {"/pd/", "resource_group/"}) {
      if (!meta::TouchesPrefix(range, own)) continue;
      const std::string_view key = range.key.starts_with(own) ? std::string_view(range.key) : own;
      return fmt::format(
          "{}={}", range.end.empty() ? "key" : "range",
          PercentEncode(key.substr(0, 128), [](char c) { return c > ' ' && c <= '~'; }));
    }
  }
  return "";
}

}  // namespace

void ChangeAudit::Note(const access::Caller& caller, std::string_view action, const Needs& needs) {
  constexpr size_t kMaxBudgets = 16'384;
  std::string details = DescribeChange(needs);
  if (details.empty()) return;
  const MutexLock lock(&mutex_);
  if (budgets_.size() > kMaxBudgets) budgets_.clear();
  Budget& budget = budgets_[{access::PrintableName(caller), std::string(action)}];
  if (!budget.lines.TryTake(clock_->Now())) {
    ++budget.omitted;
    return;
  }
  if (budget.omitted > 0) details += fmt::format(" omitted={}", std::exchange(budget.omitted, 0));
  log_->Change(caller, action, details);
}

}  // namespace tikv::pd::guard
