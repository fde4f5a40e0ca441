// The ways to give locks up.
#include <fmt/core.h>

#include "proto/extension_fields.h"
#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

// A lock that a later statement has taken again stays.
std::optional<LockRecord> GivenUpLock(const kvrpcpb::PessimisticRollbackRequest& request,
                                      MvccReader* reader, const TxnKey& key) {
  std::optional<LockRecord> lock = reader->LockOf(key, request.start_version());
  if (lock && (!lock->pessimistic() || lock->for_update_ts > request.for_update_ts())) lock.reset();
  return lock;
}

}  // namespace

Plan PlanOf(const kvrpcpb::BatchRollbackRequest& request) {
  return {.access = Access::kSettle,
          .keys = KeysOf(request.keys()),
          .written_ts = request.start_version()};
}

Refusal Execute(const kvrpcpb::BatchRollbackRequest& request, Scope* scope,
                kvrpcpb::BatchRollbackResponse*) {
  const uint64_t start_ts = request.start_version();
  const bool clashed = scope->known.shared_starts.HasClash(start_ts);
  const uint64_t primary = PrimaryHashIn(request);
  for (const TxnKey& key : scope->keys) {
    const auto lock = clashed ? scope->reader.LockOf(key, start_ts) : std::nullopt;
    if (lock && !lock->pessimistic() && lock->txn().primary_hash != primary) {
      if (primary == 0) return StartTsInUse(key, start_ts);
      continue;
    }
    if (Refusal r = scope->writer.Rollback(key, start_ts, /*protect=*/false)) return r;
  }
  return {};
}

Plan PlanOf(const kvrpcpb::PessimisticRollbackRequest& request) {
  Plan plan{.access = Access::kSettle, .keys = KeysOf(request.keys())};
  if (!plan.keys.empty()) return plan;
  const uint64_t primary = PrimaryHashIn(request);
  const auto wants = [&request, primary](MvccReader* reader, const TxnKey& key) {
    const std::optional<LockRecord> lock = GivenUpLock(request, reader, key);
    return lock && (primary == 0 || primary == lock->txn().primary_hash);
  };
  const std::string name = fmt::format("unlock {:x}/{:x}:{:x}", request.start_version(), primary,
                                       request.for_update_ts());
  plan.sweep = {.wants = wants, .name = name};
  return plan;
}

Refusal Execute(const kvrpcpb::PessimisticRollbackRequest& request, Scope* scope,
                kvrpcpb::PessimisticRollbackResponse*) {
  for (const TxnKey& key : scope->keys) {
    if (const auto lock = GivenUpLock(request, &scope->reader, key))
      scope->writer.Unlock(key, *lock);
  }
  return {};
}

Plan PlanOf(const kvrpcpb::CleanupRequest& request) {
  return {.access = Access::kSettle,
          .keys = {request.key()},
          .written_ts = request.start_version(),
          .disk_full_opt = kvrpcpb::AllowedOnAlreadyFull};
}

// What older clients ask of a primary instead of CheckTxnStatus.
Refusal Execute(const kvrpcpb::CleanupRequest& request, Scope* scope,
                kvrpcpb::CleanupResponse* response) {
  const TxnKey& key = scope->keys[0];
  scope->known.shared_starts.Note(TxnId::Of(request.start_version(), key.plain));
  if (const std::optional<LockRecord> lock = scope->reader.LockOf(key, request.start_version())) {
    const bool alive = request.current_ts() != 0 && !lock->ExpiredAt(request.current_ts());
    // An async commit may have been acknowledged: only its secondaries can tell.
    if (alive || lock->async_commit) return KeyIsLocked(key, *lock);
  }
  response->set_commit_version(scope->reader.History(key, request.start_version()).commit_ts);
  if (response->commit_version() != 0) return {};
  return scope->writer.Rollback(key, request.start_version(), /*protect=*/true);
}

}  // namespace tikv::server
