// Who meets a lock asks its primary what became of the transaction.  A dead one is rolled back; a
// live one is made to commit after the caller's read, which then need not wait.
#include "lib/base/probe.h"
#include "proto/extension_fields.h"
#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

using kvrpcpb::CheckTxnStatusRequest;
using kvrpcpb::CheckTxnStatusResponse;

// A caller that wants the lock to count as expired sends the end of time, which for client-java is
// the largest signed number.
uint64_t CurrentTs(const CheckTxnStatusRequest& request) {
  return request.current_ts() == uint64_t{INT64_MAX} ? kMaxTimestamp : request.current_ts();
}

Refusal CheckUnlocked(const CheckTxnStatusRequest& request, Scope* scope,
                      CheckTxnStatusResponse* response) {
  const TxnKey& key = scope->keys[0];
  const TxnHistory history = scope->reader.History(key, request.lock_ts());
  // The caller's lock belongs to another transaction with this start, which can never commit here.
  if (history.secondary && request.verify_is_primary() && !request.resolving_pessimistic_lock()) {
    KeyError error;
    kvrpcpb::LockInfo* lock = error.mutable_primary_mismatch()->mutable_lock_info();
    lock->set_key(request.primary_key());
    lock->set_lock_version(request.lock_ts());
    return error;
  }
  response->set_commit_version(history.commit_ts);
  if (history.ended()) return {};
  if (!request.rollback_if_not_exist()) return TxnNotFound(key, request.lock_ts());
  // Until it prewrites, a pessimistic transaction may go on with another primary.
  if (request.resolving_pessimistic_lock()) {
    response->set_action(kvrpcpb::LockNotExistDoNothing);
    return {};
  }
  PROBE("txn: a primary is rolled back before its prewrite");
  response->set_action(kvrpcpb::LockNotExistRollback);
  return scope->writer.Rollback(key, request.lock_ts(), /*protect=*/true);
}

Refusal Expire(const CheckTxnStatusRequest& request, const LockRecord& lock, Scope* scope,
               CheckTxnStatusResponse* response) {
  if (request.resolving_pessimistic_lock() && lock.pessimistic()) {
    response->set_action(kvrpcpb::TTLExpirePessimisticRollback);
    scope->writer.Unlock(scope->keys[0], lock);
    return {};
  }
  response->set_action(kvrpcpb::TTLExpireRollback);
  return scope->writer.Rollback(scope->keys[0], lock.start_ts, /*protect=*/true);
}

// Whether the caller may read past the transaction.
bool PushForReader(const CheckTxnStatusRequest& request, Scope* scope, LockRecord* lock) {
  const uint64_t caller = request.caller_start_ts();
  if (caller == 0) return false;
  if (caller == kMaxTimestamp || caller <= lock->commit_floor) return true;
  // Without a min_commit_ts its client would not know to try a later commit_ts.
  if (lock->min_commit_ts == 0) return false;
  if (lock->min_commit_ts > caller) return true;
  uint64_t least = std::max(caller + 1, request.current_ts());
  // One push into the future only delays the commit.  A series would keep it from ever happening.
  if (lock->min_commit_ts > std::max(lock->start_ts, lock->for_update_ts) + 1) {
    if (caller > scope->issued_ts) {
      scope->needs_newer_ts = !scope->asked_pd;
      return false;
    }
    least = std::min(least, scope->issued_ts + 1);
  }
  lock->min_commit_ts = least;
  scope->writer.PutLock(scope->keys[0], *lock);
  return true;
}

// client-go and the C++ driver retry a commit with a later timestamp, and send a min_commit_ts
// above their start.  client-java and older Rust and Python clients do neither.
void PushForObserver(const replicapb::PushFields& push, Scope* scope, LockRecord* lock,
                     CheckTxnStatusResponse* response) {
  const bool retries = lock->min_commit_ts > lock->start_ts;
  const bool cautious = !retries && !lock->ExpiredAt(push.push_ts());
  replicapb::PushFields done;
  done.set_push_ts(cautious ? std::min(push.cautious_push_ts(), push.push_ts()) : push.push_ts());
  Extend(response, done);
  // A pessimistic lock gets its floor when it is prewritten.
  if (lock->pessimistic() || done.push_ts() < lock->min_commit_ts ||
      done.push_ts() <= std::max(lock->start_ts, lock->commit_floor)) {
    return;
  }
  lock->commit_floor = done.push_ts();
  scope->writer.PutLock(scope->keys[0], *lock);
}

}  // namespace

Plan PlanOf(const CheckTxnStatusRequest& request) {
  return {.access = Access::kSettle,
          .keys = {request.primary_key()},
          .read_ts = std::max(Finite(request.caller_start_ts()), Finite(CurrentTs(request))),
          .sealed_ts = ExtensionOf<replicapb::PushFields>(request).push_ts(),
          .written_ts = request.lock_ts(),
          .disk_full_opt = kvrpcpb::AllowedOnAlreadyFull};
}

Refusal Execute(const CheckTxnStatusRequest& request, Scope* scope,
                CheckTxnStatusResponse* response) {
  const TxnKey& key = scope->keys[0];
  std::optional<LockRecord> lock = scope->reader.LockOf(key, request.lock_ts());
  // The caller may cache the answer.  Until a transaction prewrites, its primary can change.
  const bool prewritten = !request.resolving_pessimistic_lock() || (lock && !lock->pessimistic());
  if (prewritten && (!lock || lock->primary == key.plain)) {
    scope->known.shared_starts.Note(TxnId::Of(request.lock_ts(), key.plain));
  }
  if (!lock) return CheckUnlocked(request, scope, response);
  if (request.verify_is_primary() && lock->primary != key.plain) {
    // A prewrite has named this key as its primary: the lock is left from an earlier statement.
    if (lock->pessimistic() && !request.resolving_pessimistic_lock())
      return CheckUnlocked(request, scope, response);
    KeyError error;
    *error.mutable_primary_mismatch()->mutable_lock_info() = DescribeLock(key, *lock);
    return error;
  }
  // An async commit is decided by all its locks together: see CheckSecondaryLocks.
  if (!lock->async_commit || request.force_sync_commit()) {
    if (lock->ExpiredAt(CurrentTs(request))) return Expire(request, *lock, scope, response);
    if (const auto push = ExtensionOf<replicapb::PushFields>(request); push.push_ts() != 0) {
      if (scope->stores_floors) PushForObserver(push, scope, &*lock, response);
    } else if (PushForReader(request, scope, &*lock)) {
      response->set_action(kvrpcpb::MinCommitTSPushed);
    }
  }
  response->set_lock_ttl(std::max<uint64_t>(lock->ttl_ms, 1));  // 0 would say that it has ended.
  *response->mutable_lock_info() = DescribeLock(key, *lock);
  return {};
}

}  // namespace tikv::server
