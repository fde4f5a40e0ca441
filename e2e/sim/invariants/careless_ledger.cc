#include "e2e/sim/invariants/careless_ledger.h"

#include <fmt/core.h>

#include <utility>

namespace tikv::sim {

// A commit puts its record before it deletes its lock.
void CarelessLedger::Apply(engine::Cf cf, const std::string& key, uint64_t ts,
                           std::optional<std::string_view> value, uint64_t closed_ts) {
  const auto before = locks_.find(key);
  const bool prewritten = before != locks_.end() && !before->second.record.pessimistic();
  if (prewritten) closed_ts = before->second.closed_ts;
  if (cf == engine::Cf::kLock && !value) {
    locks_.erase(key);
  } else if (cf == engine::Cf::kLock) {
    locks_[key] = {server::LockRecord::Decode(*value).value(), closed_ts};
  } else if (cf == engine::Cf::kWrite && value) {
    const server::WriteRecord record = server::WriteRecord::Decode(*value).value();
    if (!server::ChangesValue(record.type) || record.overlapped_rollback || ts > closed_ts) return;
    violate_("I24", fmt::format("transaction {} commits {} at {}, but a replica closed {} without "
                                "its lock",
                                record.start_ts, key, ts, closed_ts));
  }
}

}  // namespace tikv::sim
