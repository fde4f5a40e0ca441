#include "pd/cluster/forced_records.h"

#include <absl/strings/numbers.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "pd/cluster/gc_scopes.h"
#include "pd/meta/meta_store.h"
#include "protocol/pd_recovery.h"

namespace tikv::pd {
namespace {

using Records = std::map<std::string, std::string>;

// 0 if there is none.
uint64_t BigEndianRecord(const Records& records, const std::string& key) {
  const auto found = records.find(key);
  return found != records.end() && found->second.size() == 8 ? GetBig64(found->second) : 0;
}

uint64_t HighestKeyspaceId(const Records& records, const Keys& keys) {
  uint32_t highest = 0;
  for (const auto& [key, value] : records) {
    if (uint32_t id = 0; key == keys.LastKeyspaceId() && absl::SimpleAtoi(value, &id)) {
      highest = std::max(highest, id);
    }
    if (Keyspace keyspace; key.starts_with(keys.Keyspaces()) && keyspace.ParseFromString(value)) {
      highest = std::max(highest, keyspace.id());
    }
  }
  return highest;
}

}  // namespace

Records ForcedRecords(const Records& records, int64_t now_ms, uint64_t nonce) {
  constexpr int64_t kBarrierSeconds = 86'400;
  const uint64_t cluster_id = BigEndianRecord(records, protocol::kClusterIdRecord);
  if (cluster_id == 0) return {};
  const Keys keys(meta::KeyRoot(cluster_id));
  Records out = protocol::NewHistoryRecords(now_ms, nonce);
  PutBig64(&out[keys.AllocId()], BigEndianRecord(records, keys.AllocId()) + protocol::kIdMargin);
  const uint64_t last_ms =
      std::max<uint64_t>(now_ms, BigEndianRecord(records, keys.Timestamp()) / 1'000'000);
  PutBig64(&out[keys.Timestamp()], (last_ms + protocol::kTimeMarginMs) * 1'000'000);
  out[keys.LastKeyspaceId()] =
      std::to_string(HighestKeyspaceId(records, keys) + protocol::kKeyspaceIdMargin);
  out[keys.Marker(protocol::kKeyspacesLostMarker)] = "";
  for (const auto& [key, value] : records) {
    if (key.starts_with(keys.KeyspaceDeletions()) && !value.ends_with(Keys::kPurging))
      out[key] = "";
  }
  // At 0, so that every scope stays where it is.
  const meta::Op barrier = ServiceSafePointOp(keys.GlobalBarriers() + kForcedBarrier,
                                              kForcedBarrier, {0, now_ms / 1000 + kBarrierSeconds});
  out[barrier.range.key] = barrier.value;
  return out;
}

}  // namespace tikv::pd
