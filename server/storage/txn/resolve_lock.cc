// Locks that transactions left behind are found, and ended as their primaries did.
#include <absl/container/flat_hash_map.h>

#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

// commit_ts by start_ts; 0: rolled back.
using Fates = absl::flat_hash_map<uint64_t, uint64_t>;

Fates FatesOf(const kvrpcpb::ResolveLockRequest& request) {
  if (request.txn_infos().empty()) return {{request.start_version(), request.commit_version()}};
  Fates fates;
  for (const kvrpcpb::TxnInfo& info : request.txn_infos()) fates[info.txn()] = info.status();
  return fates;
}

Refusal Resolve(MvccWriter* writer, const TxnKey& key, uint64_t start_ts, uint64_t commit_ts) {
  if (commit_ts != 0) return writer->Commit(key, start_ts, commit_ts);
  return writer->Rollback(key, start_ts, /*protect=*/false);
}

Refusal ResolveFound(const Fates& fates, Scope* scope) {
  for (const TxnKey& key : scope->keys) {
    const std::optional<LockRecord> lock = scope->reader.Lock(key);
    if (!lock) continue;
    for (const LockRecord& held : lock->PerTransaction()) {
      const auto fate = fates.find(held.start_ts);
      if (fate == fates.end()) continue;
      if (Refusal r = Resolve(&scope->writer, key, fate->first, fate->second)) return r;
    }
  }
  return {};
}

}  // namespace

Plan PlanOf(const kvrpcpb::ScanLockRequest& request) {
  return {.range = KeyRange{request.start_key(), request.end_key()},
          .read_ts = request.max_version(),
          .sees_memory_locks = true};
}

Refusal Execute(const kvrpcpb::ScanLockRequest& request, Scope* scope,
                kvrpcpb::ScanLockResponse* response) {
  for (KeyCursor keys(&scope->reader, engine::Cf::kLock); keys.key() != nullptr; keys.Next()) {
    std::optional<LockRecord> lock = scope->reader.Lock(*keys.key());
    const auto too_new = [&](const LockRecord& l) { return l.start_ts > request.max_version(); };
    if (!lock || std::ranges::all_of(lock->PerTransaction(), too_new)) continue;
    std::erase_if(lock->holders, too_new);
    scope->reader.GiveOut(
        (*response->add_locks() = DescribeLock(*keys.key(), *lock)).ByteSizeLong());
    if (static_cast<uint32_t>(response->locks_size()) == request.limit()) break;
  }
  return {};
}

Plan PlanOf(const kvrpcpb::ResolveLockRequest& request) {
  Plan plan{.access = Access::kSettle,
            .keys = KeysOf(request.keys()),
            .written_ts = std::max(request.start_version(), request.commit_version()),
            .disk_full_opt = kvrpcpb::AllowedOnAlreadyFull};
  if (!plan.keys.empty()) return plan;
  for (const kvrpcpb::TxnInfo& info : request.txn_infos()) {
    plan.written_ts = std::max(plan.written_ts, info.status());
  }
  plan.sweep = {.wants = [fates = FatesOf(request)](MvccReader* reader, const TxnKey& key) {
    const std::optional<LockRecord> lock = reader->Lock(key);
    const auto has_fate = [&](const LockRecord& held) { return fates.contains(held.start_ts); };
    return lock && std::ranges::any_of(lock->PerTransaction(), has_fate);
  }};
  return plan;
}

Refusal Execute(const kvrpcpb::ResolveLockRequest& request, Scope* scope,
                kvrpcpb::ResolveLockResponse*) {
  if (request.keys().empty()) return ResolveFound(FatesOf(request), scope);
  if (request.start_version() == 0)
    return Abort("InvalidTxnTso", "resolving specific keys requires a start_version");
  for (const TxnKey& key : scope->keys) {
    Refusal refusal =
        Resolve(&scope->writer, key, request.start_version(), request.commit_version());
    if (refusal) return refusal;
  }
  return {};
}

}  // namespace tikv::server
