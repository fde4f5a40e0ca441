#include "pd/cluster/tidb_keys.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/cluster/gc_state.h"

namespace tikv::pd {
namespace {

std::string TidbKey(uint32_t keyspace, std::string_view path) {
  if (keyspace == kNullKeyspace) return std::string(path);
  return fmt::format("/keyspaces/tidb/{}{}", keyspace, path);
}

}  // namespace

std::string SavedSafePointKey(uint32_t keyspace) {
  return TidbKey(keyspace, "/tidb/store/gcworker/saved_safe_point");
}

std::string TidbMarkKey(uint32_t keyspace) {
  return TidbKey(keyspace, "/tidb/ddl/global_schema_version");
}

absl::StatusOr<bool> HasTidbMark(meta::MetaStore* store, uint32_t keyspace) {
  ASSIGN_OR_RETURN(const meta::RangeResult found,
                   store->RangeLocal(meta::KeySelector::Single(TidbMarkKey(keyspace))));
  return !found.kvs.empty();
}

absl::StatusOr<std::map<std::string, uint64_t>> OldestTidbTransactions(meta::MetaStore* store,
                                                                       uint32_t keyspace) {
  const std::string prefix = TidbKey(keyspace, "/tidb/server/minstartts/");
  ASSIGN_OR_RETURN(const meta::RangeResult found,
                   store->RangeLocal(meta::KeySelector::Prefix(prefix)));
  std::map<std::string, uint64_t> out;
  for (const meta::KeyValue& kv : found.kvs) {
    const uint64_t ts = ParseDecimal(kv.value).value_or(0);
    if (ts == 0) continue;
    out["TiDBMinStartTS: " + kv.key.substr(prefix.size())] = ts;
  }
  return out;
}

}  // namespace tikv::pd
