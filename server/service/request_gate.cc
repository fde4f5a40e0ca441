#include "server/service/request_gate.h"

#include <algorithm>
#include <chrono>

#include "lib/base/boundaries.h"
#include "lib/base/status.h"
#include "protocol/keyspace.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

constexpr std::string_view kRawEnd = "s";  // The first key after all raw keys.

bool IsRawKeyV2(std::string_view key) {
  return key.size() >= protocol::kKeyspacePrefixBytes && key.front() == protocol::kRawKeyMode;
}

bool IsTxnKeyV2(std::string_view key) {
  return key.size() >= protocol::kKeyspacePrefixBytes && key.front() == protocol::kTxnKeyMode;
}

bool IsTidbKey(std::string_view key) { return key.starts_with('m') || key.starts_with('t'); }

std::string_view RequestVersionName(kvrpcpb::APIVersion version) {
  switch (version) {
    case kvrpcpb::V1:
      return "V1";
    case kvrpcpb::V1TTL:
      return "V1ttl";
    case kvrpcpb::V2:
      return "V2";
    default:
      return "unknown";
  }
}

}  // namespace

absl::Status RequestGate::CheckCluster(const kvrpcpb::Context& context) const {
  if (context.cluster_id() == 0 || context.cluster_id() == cluster_.value) {
    return absl::OkStatus();
  }
  return tikv::InvalidArgument("the request is for cluster {}, this store belongs to cluster {}",
                               context.cluster_id(), cluster_.value);
}

StorageError RequestGate::CheckRaw(std::string_view command,
                                   const kvrpcpb::Context& context) const {
  const kvrpcpb::APIVersion asked = context.api_version();
  bool fits = false;
  switch (storage_) {
    case ApiVersion::kV1:
      fits = asked == kvrpcpb::V1;
      break;
    case ApiVersion::kV1Ttl:
      fits = asked == kvrpcpb::V1 || asked == kvrpcpb::V1TTL;
      break;
    case ApiVersion::kV2:
      fits = asked == kvrpcpb::V2;
      break;
  }
  if (fits) return {};
  return StorageError::ApiVersionNotMatched(command, ApiVersionName(storage_),
                                            RequestVersionName(asked));
}

StorageError RequestGate::CheckRawKey(std::string_view command, std::string_view key) const {
  if (storage_ != ApiVersion::kV2 || IsRawKeyV2(key)) return {};
  return StorageError::InvalidKeyMode(command, ApiVersionName(storage_), key);
}

StorageError RequestGate::CheckRawRange(std::string_view command, std::string_view start,
                                        std::string_view end) const {
  if (storage_ != ApiVersion::kV2) return {};
  for (std::string_view bound : {start, end}) {
    if (bound.starts_with(protocol::kRawKeyMode) || bound == kRawEnd) continue;
    return StorageError::InvalidKeyMode(command, ApiVersionName(storage_), bound);
  }
  return {};
}

StorageError RequestGate::CheckTxn(std::string_view command, const kvrpcpb::Context& context,
                                   std::span<const std::string_view> keys) const {
  const kvrpcpb::APIVersion asked = context.api_version();
  if (storage_ == ApiVersion::kV1 && asked == kvrpcpb::V1) return {};
  if (storage_ != ApiVersion::kV2 || (asked != kvrpcpb::V1 && asked != kvrpcpb::V2)) {
    return StorageError::ApiVersionNotMatched(command, ApiVersionName(storage_),
                                              RequestVersionName(asked));
  }
  const auto wrong = std::ranges::find_if_not(keys, asked == kvrpcpb::V2 ? IsTxnKeyV2 : IsTidbKey);
  if (wrong == keys.end()) return {};
  return StorageError::InvalidKeyMode(command, ApiVersionName(storage_), *wrong);
}

StorageError RequestGate::CheckTxnRange(std::string_view command, std::string_view start,
                                        std::string_view end) const {
  const bool beside_raw =
      start >= kRawEnd || (!end.empty() && end <= std::string_view(&protocol::kRawKeyMode, 1));
  if (storage_ == ApiVersion::kV1 || (storage_ == ApiVersion::kV2 && beside_raw)) return {};
  return StorageError::InvalidKeyMode(command, ApiVersionName(storage_), start);
}

StorageError RequestGate::AdmitKind(protocol::KeyKind kind) const {
  if ((kinds_.refused & kind) != 0) return StorageError::KeyKindRefused(kind == protocol::kRawKeys);
  if (kinds_.seen != nullptr) kinds_.seen->Note(kind);
  return {};
}

StorageError RequestGate::AdmitRawKey(std::string_view key) const {
  StorageError error = AdmitKind(protocol::kRawKeys);
  if (!error && IsEncodedKey(key, kTimestampBytes)) return AdmitKind(protocol::kLookalikeKeys);
  return error;
}

RequestHeader RequestGate::Header(const kvrpcpb::Context& context, RequestTrace* trace) const {
  RequestHeader header;
  header.trace = trace;
  if (trace != nullptr) {
    header.begin = trace->begin;
    header.deadline = trace->deadline;
    header.flashback_ts = trace->restore_fence;
  }
  header.region = RegionId(context.region_id());
  header.peer = PeerId(context.peer().id());
  header.store = StoreId(context.peer().store_id());
  header.conf_ver = context.region_epoch().conf_ver();
  header.version = context.region_epoch().version();
  header.term = context.term();
  header.replica_read = context.replica_read();
  header.stale_read = context.stale_read();
  header.busy_threshold = std::chrono::milliseconds(context.busy_threshold_ms());
  header.fill_cache = !context.not_fill_cache();
  header.disk_full_opt = static_cast<uint8_t>(std::clamp<int>(context.disk_full_opt(), 0, 2));
  if (const uint64_t ms = context.max_execution_duration_ms(); ms != 0) {
    // A day is for ever here, and keeps the sum from overflowing.
    constexpr uint64_t kDayMs = 86'400'000;
    header.deadline =
        std::min(header.deadline, clock_->Now() + std::chrono::milliseconds(std::min(ms, kDayMs)));
  }
  return header;
}

}  // namespace tikv::server
