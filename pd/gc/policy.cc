#include "pd/gc/policy.h"

#include <algorithm>

#include "lib/base/status.h"
#include "pd/cluster/tidb_keys.h"
#include "pd/tso/timestamp.h"
#include "protocol/keyspace.h"

namespace tikv::pd {
namespace {

std::string TransactionalPrefix(uint32_t keyspace) {
  return protocol::KeyspacePrefix(protocol::kTxnKeyMode, keyspace);
}

}  // namespace

int64_t LifetimeMs(const GcScope& scope, const GcConfig& config) {
  const int64_t ms = scope.state.lifetime_ms().value_or(config.lifetime_ms);
  // The minimum may have been raised since the keyspace got its lifetime.
  return ms == 0 ? 0 : std::max(ms, config.min_lifetime_ms);
}

uint64_t TimestampBefore(uint64_t ts, int64_t ms) {
  const tso::Timestamp time = tso::Timestamp::Decompose(ts);
  return ms > time.physical ? 0 : tso::Timestamp{time.physical - ms, time.logical}.Compose();
}

bool IsRunDue(const GcScope& scope, const GcConfig& config, int64_t now_ms) {
  constexpr int64_t kRetryMs = 60'000;
  const GcRun& run = scope.run;
  if (run.phase != GcRun::Phase::kIdle) return false;
  if (run.requested != 0) return true;
  const int64_t lifetime_ms = LifetimeMs(scope, config);
  if (lifetime_ms == 0) return false;
  int64_t interval_ms = std::min(config.run_interval_ms, lifetime_ms);
  if (!run.error.empty()) interval_ms = std::min(interval_ms, kRetryMs);
  return !run.started_ms || now_ms - *run.started_ms >= interval_ms;
}

std::vector<KeyRange> TransactionalRanges(const ClusterState& cluster, uint32_t scope) {
  if (scope != kNullKeyspace) {
    // Also if no store has announced API V2: older ones never do, and obey this safe point later.
    return {KeyRange{TransactionalPrefix(scope), TransactionalPrefix(scope + 1)}};
  }
  if (!cluster.api_v2()) return {KeyRange()};
  std::vector<KeyRange> ranges = {KeyRange{"", "r"}, KeyRange{"s", ""}};  // Raw keys are between.
  for (const auto& [id, state] : cluster.gc.of_keyspaces()) {
    ranges.back().end = TransactionalPrefix(id);
    if (ranges.back().start == ranges.back().end) ranges.pop_back();
    ranges.push_back({TransactionalPrefix(id + 1), ""});
  }
  return ranges;
}

absl::StatusOr<std::string> FindTidbMark(Cluster* cluster, uint32_t scope) {
  std::vector<uint32_t> keyspaces = {scope};
  if (scope == kNullKeyspace) {
    cluster->Read([&](const ClusterState& s) {
      for (const Keyspace& keyspace : s.keyspaces.From(0, 0)) {
        if (!HasOwnSafePoints(keyspace)) keyspaces.push_back(keyspace.id());
      }
    });
  }
  for (const uint32_t keyspace : keyspaces) {
    ASSIGN_OR_RETURN(const bool marked, HasTidbMark(cluster->host().meta, keyspace));
    if (marked) return TidbMarkKey(keyspace);
  }
  return std::string();
}

}  // namespace tikv::pd
