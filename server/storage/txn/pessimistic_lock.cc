// Locks keys while the transaction still runs, so that its prewrite meets no conflict.  Such locks
// stop writers, not readers.
#include <fmt/core.h>

#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

using kvrpcpb::PessimisticLockRequest;

// The key is locked also over a newer version, and its waiters are served in turn.
bool Forces(const PessimisticLockRequest& request) {
  return request.wake_up_mode() == kvrpcpb::WakeUpModeForceLock;
}

Refusal CheckShape(const PessimisticLockRequest& request) {
  if (Forces(request) && request.mutations_size() > 1) {
    return Abort("InvalidRequest", "multiple keys cannot be locked by force in one request");
  }
  if (request.lock_only_if_exists() && !request.return_values()) {
    return Abort("LockIfExistsFailed", "lock_only_if_exists needs return_values");
  }
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    if (mutation.op() == kvrpcpb::PessimisticLock) continue;
    return Abort("InvalidRequest", fmt::format("invalid op {} in a pessimistic lock",
                                               static_cast<int>(mutation.op())));
  }
  return {};
}

void TakeLock(const PessimisticLockRequest& request, const TxnKey& key,
              const std::optional<LockRecord>& held, uint64_t for_update_ts, MvccWriter* writer) {
  if (held && held->for_update_ts >= for_update_ts) return;
  LockRecord lock = held.value_or(
      LockRecord{.type = RecordType::kPessimistic, .start_ts = request.start_version()});
  lock.primary = request.primary_lock();
  lock.for_update_ts = for_update_ts;
  lock.ttl_ms = std::max(lock.ttl_ms, request.lock_ttl());
  lock.min_commit_ts = std::max(lock.min_commit_ts, request.min_commit_ts());
  writer->PutLock(key, lock);
}

Refusal LockKey(const PessimisticLockRequest& request, int index, Scope* scope,
                kvrpcpb::PessimisticLockKeyResult* result) {
  const TxnKey& key = scope->keys[index];
  const uint64_t start_ts = request.start_version();
  const std::optional<LockRecord> held = scope->reader.Lock(key);
  if (held && held->start_ts != start_ts) return KeyIsLocked(key, *held);
  if (held && !held->pessimistic()) return Abort("LockTypeNotMatch", key, start_ts);
  const TxnHistory history = scope->reader.History(key, start_ts);
  if (history.ended()) {
    return Abort(history.rolled_back ? "PessimisticLockRolledBack" : "Committed", key, start_ts);
  }

  const Version newest = history.newest.value_or(Version());
  // Others leave rollbacks on a key without having had its lock.
  const uint64_t newest_ts =
      held ? std::min(newest.commit_ts, held->for_update_ts) : newest.commit_ts;
  const bool conflicts = newest_ts > request.for_update_ts();
  const bool inserts = request.mutations(index).assertion() == kvrpcpb::NotExist;
  const bool wants_value = request.return_values() || conflicts;
  const bool looks = wants_value || inserts || request.check_existence();
  const std::optional<Version> put = looks ? scope->reader.Visible(key) : std::nullopt;
  const bool unfit = put ? inserts : request.lock_only_if_exists();
  if (conflicts && (unfit || !Forces(request))) {
    return WriteConflict(kvrpcpb::WriteConflict::PessimisticRetry, key, start_ts,
                         request.primary_lock(), newest);
  }
  if (unfit) return put ? Refusal(AlreadyExist(key)) : Refusal();

  TakeLock(request, key, held, std::max(request.for_update_ts(), newest_ts), &scope->writer);
  result->set_existence(put.has_value());
  if (put && wants_value) result->set_value(scope->reader.Value(key, *put));
  if (conflicts) {
    result->set_type(kvrpcpb::LockResultLockedWithConflict);
    result->set_locked_with_conflict_ts(newest_ts);
  }
  return {};
}

}  // namespace

Plan PlanOf(const PessimisticLockRequest& request) {
  Plan plan{.access = Access::kLock,
            .primary = request.primary_lock(),
            .keys = KeysOf(request.mutations()),
            .read_ts = request.for_update_ts(),
            .written_ts = std::max(
                {request.start_version(), request.for_update_ts(), request.min_commit_ts()})};
  if (request.wait_timeout() >= 0) {
    plan.wait = {request.start_version(), request.wait_timeout(), !request.is_first_lock(),
                 Forces(request), request.context().resource_group_tag()};
  }
  return plan;
}

Refusal Execute(const PessimisticLockRequest& request, Scope* scope,
                kvrpcpb::PessimisticLockResponse* response) {
  if (Refusal refusal = CheckShape(request)) return refusal;
  for (int i = 0; i < request.mutations_size() && !scope->reader.failed(); ++i) {
    kvrpcpb::PessimisticLockKeyResult result;
    if (Refusal refusal = LockKey(request, i, scope, &result)) return refusal;
    if (Forces(request)) {
      *response->add_results() = std::move(result);
    } else if (request.return_values() || request.check_existence()) {
      response->add_not_founds(!result.existence());
      if (request.return_values()) response->add_values(std::move(*result.mutable_value()));
    }
  }
  return {};
}

}  // namespace tikv::server
