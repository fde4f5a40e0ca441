// How each request of tikvpb.Tikv becomes a RequestScope.
#pragma once

#include <algorithm>
#include <type_traits>

#include "proto/coprocessor.pb.h"
#include "proto/kvrpcpb.pb.h"
#include "protocol/backup.h"
#include "server/service/method.h"
#include "server/tenants/request_scope.h"

namespace tikv::server {

template <class Request, class... Kinds>
inline constexpr bool kIsOneOf = (std::is_same_v<Request, Kinds> || ...);

// These end transactions or keep them alive.  Others wait for their locks, so no limit holds them.
template <class Request>
inline constexpr bool kSettlesLocks =
    kIsOneOf<Request, kvrpcpb::CommitRequest, kvrpcpb::BatchRollbackRequest,
             kvrpcpb::PessimisticRollbackRequest, kvrpcpb::CleanupRequest,
             kvrpcpb::CheckTxnStatusRequest, kvrpcpb::CheckSecondaryLocksRequest,
             kvrpcpb::ResolveLockRequest, kvrpcpb::TxnHeartBeatRequest>;

// Whether the request's write may be what commits its transaction.
template <class Request>
bool MayCommit(const Request& request) {
  if constexpr (kIsOneOf<Request, kvrpcpb::PrewriteRequest>) {
    return request.try_one_pc() || request.use_async_commit();
  } else {
    return kIsOneOf<Request, kvrpcpb::CommitRequest>;
  }
}

constexpr bool IsRead(Method method) {
  return kMethods[static_cast<size_t>(method)].work == MethodWork::kRead;
}

// A reader that meets a lock asks what became of its transaction.  It then names the outcome in its
// own reads, which needs no trust; to remove the lock, the store would have to believe it.
template <class Request>
WhenReadOnly WhenReadOnlyOf(Method method) {
  if (kIsOneOf<Request, kvrpcpb::ResolveLockRequest, kvrpcpb::PessimisticRollbackRequest>) {
    return WhenReadOnly::kSkip;
  }
  const bool asks =
      kIsOneOf<Request, kvrpcpb::CheckTxnStatusRequest, kvrpcpb::CheckSecondaryLocksRequest>;
  return asks || IsRead(method) ? WhenReadOnly::kServe : WhenReadOnly::kRefuse;
}

template <class Request>
void AddKeys(const Request& request, RequestScope* scope) {
  auto& keys = scope->keys;
  if constexpr (requires { request.key(); }) {
    keys.push_back(request.key());
  } else if constexpr (requires { request.keys(); }) {
    for (const auto& key : request.keys()) keys.push_back(key);
  } else if constexpr (requires { request.pairs(); }) {
    for (const auto& pair : request.pairs()) keys.push_back(pair.key());
  } else if constexpr (requires { request.mutations(); }) {
    for (const auto& mutation : request.mutations()) keys.push_back(mutation.key());
  }
  if constexpr (requires { request.primary_lock(); }) keys.push_back(request.primary_lock());
  if constexpr (kIsOneOf<Request, kvrpcpb::FlushRequest, kvrpcpb::CheckTxnStatusRequest>) {
    keys.push_back(request.primary_key());
  }
  if constexpr (requires { request.secondaries(); }) {
    for (const auto& key : request.secondaries()) keys.push_back(key);
  }
}

template <class Request>
void AddRange(const Request& request, RequestScope* scope) {
  if constexpr (requires { request.reverse(); }) scope->reverse = request.reverse();
  if constexpr (requires { request.start_key(); }) {
    scope->lower_bound = scope->reverse ? request.end_key() : request.start_key();
  } else if constexpr (requires { request.ranges(0).start_key(); }) {
    if (request.ranges().empty()) return;
    const kvrpcpb::KeyRange& first = request.ranges(0);
    scope->lower_bound = scope->reverse ? first.end_key() : first.start_key();
  } else if constexpr (requires { request.tasks(); }) {
    if (!request.ranges().empty()) scope->lower_bound = request.ranges(0).start();
    for (const coprocessor::StoreBatchTask& task : request.tasks()) {
      scope->more_regions.push_back({task.region_id(), task.region_epoch().version()});
    }
  }
}

template <class Request>
void AddRawRanges(const Request& request, RequestScope* scope) {
  const auto add = [scope](const auto& range) {
    std::string_view lower = range.start_key(), upper = range.end_key();
    if (scope->reverse) lower.swap(upper);
    scope->raw_ranges.emplace_back(lower, upper);
  };
  if constexpr (kIsOneOf<Request, kvrpcpb::RawScanRequest, kvrpcpb::RawDeleteRangeRequest>) {
    add(request);
  } else if constexpr (kIsOneOf<Request, kvrpcpb::RawBatchScanRequest,
                                kvrpcpb::RawChecksumRequest>) {
    for (const kvrpcpb::KeyRange& range : request.ranges()) add(range);
  }
}

template <class Request>
void AddEffects(const Request& request, RequestScope* scope) {
  using namespace kvrpcpb;  // NOLINT: a table of message names.
  if constexpr (kSettlesLocks<Request> || kIsOneOf<Request, ScanLockRequest>) {
    scope->when_closed = WhenClosed::kServe;
  } else if constexpr (kIsOneOf<Request, ScanRequest, RawScanRequest>) {
    scope->scans_from = request.start_key();
  } else if constexpr (kIsOneOf<Request, RawPutRequest, RawBatchPutRequest>) {
    scope->adds = true;
  } else if constexpr (kIsOneOf<Request, RawCASRequest>) {
    scope->adds = !request.delete_();
  } else if constexpr (kIsOneOf<Request, PrewriteRequest, FlushRequest>) {
    for (const Mutation& mutation : request.mutations()) {
      scope->deleted_keys += mutation.op() == kvrpcpb::Del;
      if (mutation.op() != kvrpcpb::Put && mutation.op() != kvrpcpb::Insert) continue;
      constexpr size_t kRecordBytes = 32;  // A version's timestamps and encoding.
      scope->adds = true;
      scope->put_bytes += mutation.key().size() + mutation.value().size() + kRecordBytes;
    }
  } else if constexpr (kIsOneOf<Request, DeleteRangeRequest, RawDeleteRangeRequest>) {
    scope->deletes_up_to = request.end_key();
    scope->when_closed = WhenClosed::kServePurge;
  } else if constexpr (kIsOneOf<Request, RawChecksumRequest>) {
    scope->when_closed = WhenClosed::kServeAdmins;
  } else if constexpr (kIsOneOf<Request, coprocessor::Request>) {
    constexpr int64_t kChecksumRequest = 105;
    if (request.tp() == kChecksumRequest) scope->when_closed = WhenClosed::kServeAdmins;
  } else if constexpr (kIsOneOf<Request, SplitRegionRequest>) {
    scope->raw = request.is_raw_kv();
    scope->split_keys = std::max(1, request.split_keys_size());
    if (scope->raw) scope->keys.assign(request.split_keys().begin(), request.split_keys().end());
    if (scope->raw && scope->keys.empty()) scope->keys.push_back(request.split_key());
    scope->adds = true;
  } else if constexpr (kIsOneOf<Request, PrepareFlashbackToVersionRequest,
                                FlashbackToVersionRequest>) {
    scope->admin_only = true;
    if (protocol::IsFenceToken(request.start_ts())) scope->when_closed = WhenClosed::kServeAdmins;
  }
}

template <class Request>
RequestScope ScopeOf(Method method, const Request& request) {
  RequestScope scope;
  scope.action = MethodLabel(method);
  scope.region = {request.context().region_id(), request.context().region_epoch().version()};
  scope.may_commit = MayCommit(request);
  scope.when_read_only = WhenReadOnlyOf<Request>(method);
  scope.raw = scope.action.starts_with("raw_");
  if constexpr (requires { request.cf(); }) {
    if (!IsRead(method)) scope.written_cf = request.cf();
  }
  AddKeys(request, &scope);
  AddRange(request, &scope);
  AddRawRanges(request, &scope);
  AddEffects(request, &scope);
  return scope;
}

}  // namespace tikv::server
