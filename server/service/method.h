// The calls of tikvpb.Tikv that have a metric of their own.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "lib/env/clock.h"
#include "server/port/request_header.h"

namespace tikv::server {

// What a call is counted as.
enum class Method : uint8_t {
  kRawGet,
  kRawBatchGet,
  kRawPut,
  kRawBatchPut,
  kRawDelete,
  kRawBatchDelete,
  kRawDeleteRange,
  kRawScan,
  kRawBatchScan,
  kRawGetKeyTtl,
  kRawCompareAndSwap,
  kRawChecksum,
  kRawCoprocessor,
  kGet,
  kBatchGet,
  kScan,
  kPessimisticLock,
  kPrewrite,
  kFlush,
  kBufferBatchGet,
  kTxnHeartBeat,
  kCommit,
  kBatchRollback,
  kPessimisticRollback,
  kCleanup,
  kCheckTxnStatus,
  kCheckSecondaryLocks,
  kScanLock,
  kResolveLock,
  kDeleteRange,
  kPrepareFlashbackToVersion,
  kFlashbackToVersion,
  kMvccGetByKey,
  kMvccGetByStartTs,
  kCoprocessor,
  kSplitRegion,
  kCheckLeader,
  kGetHealthFeedback,
  kUnsupported,
  kCount,
};

inline constexpr size_t kMethodCount = static_cast<size_t>(Method::kCount);

// What a call asks of its region.
enum class MethodWork : uint8_t { kNone, kRead, kWrite, kLatched };

// The names are those that the original's dashboards expect as label `type`.
struct MethodInfo {
  std::string_view label;  // Of tikv_grpc_*.
  MethodWork work;
  std::string_view command = label;  // Of tikv_storage_* and tikv_scheduler_*.
};

// In the order of Method.
inline constexpr std::array<MethodInfo, kMethodCount> kMethods = {{
    {"raw_get", MethodWork::kRead},
    {"raw_batch_get", MethodWork::kRead},
    {"raw_put", MethodWork::kWrite},
    {"raw_batch_put", MethodWork::kWrite},
    {"raw_delete", MethodWork::kWrite},
    {"raw_batch_delete", MethodWork::kWrite},
    {"raw_delete_range", MethodWork::kWrite},
    {"raw_scan", MethodWork::kRead},
    {"raw_batch_scan", MethodWork::kRead},
    {"raw_get_key_ttl", MethodWork::kRead},
    {"raw_compare_and_swap", MethodWork::kLatched},
    {"raw_checksum", MethodWork::kRead},
    {"raw_coprocessor", MethodWork::kNone},
    {"kv_get", MethodWork::kRead, "get"},
    {"kv_batch_get", MethodWork::kRead, "batch_get"},
    {"kv_scan", MethodWork::kRead, "scan"},
    {"kv_pessimistic_lock", MethodWork::kLatched, "acquire_pessimistic_lock"},
    {"kv_prewrite", MethodWork::kLatched, "prewrite"},
    {"kv_flush", MethodWork::kLatched, "flush"},
    {"kv_buffer_batch_get", MethodWork::kRead, "buffer_batch_get"},
    {"kv_txn_heart_beat", MethodWork::kLatched, "txn_heart_beat"},
    {"kv_commit", MethodWork::kLatched, "commit"},
    {"kv_batch_rollback", MethodWork::kLatched, "rollback"},
    {"kv_pessimistic_rollback", MethodWork::kLatched, "pessimistic_rollback"},
    {"kv_cleanup", MethodWork::kLatched, "cleanup"},
    {"kv_check_txn_status", MethodWork::kLatched, "check_txn_status"},
    {"kv_check_secondary_locks", MethodWork::kLatched, "check_secondary_locks"},
    {"kv_scan_lock", MethodWork::kRead, "scan_lock"},
    {"kv_resolve_lock", MethodWork::kLatched, "resolve_lock"},
    {"kv_delete_range", MethodWork::kWrite, "delete_range"},
    {"kv_prepare_flashback_to_version", MethodWork::kLatched, "flashback_to_version_rollback_lock"},
    {"kv_flashback_to_version", MethodWork::kLatched, "flashback_to_version_write"},
    {"mvcc_get_by_key", MethodWork::kRead, "key_mvcc"},
    {"mvcc_get_by_start_ts", MethodWork::kRead, "start_ts_mvcc"},
    {"coprocessor", MethodWork::kRead},
    {"split_region", MethodWork::kNone},
    {"check_leader", MethodWork::kNone},
    {"get_health_feedback", MethodWork::kNone},
    {"unsupported", MethodWork::kNone},
}};

constexpr std::string_view MethodLabel(Method method) {
  return kMethods[static_cast<size_t>(method)].label;
}

// Where services count what they do.  Thread-safe, cheap: called once per request.
class CallObserver {
 public:
  virtual ~CallObserver() = default;
  virtual void OnCall(Method method, Duration took, const RequestTrace& stages) = 0;
  virtual void OnFailed(Method method) = 0;
  virtual void OnBatchRequest(size_t commands) = 0;
  // `waited`: from the first of the replies until they were sent.
  virtual void OnBatchResponse(size_t replies, Duration waited) = 0;
  // A batch was refused, for too much waits already.
  virtual void OnBusy() = 0;
};

}  // namespace tikv::server
