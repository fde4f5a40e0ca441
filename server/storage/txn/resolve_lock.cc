// Locks that transactions left behind are found, and ended as their primaries did.
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>

#include "proto/extension_fields.h"
#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

// How the transactions of one request have ended.
class Fates {
 public:
  explicit Fates(const kvrpcpb::ResolveLockRequest& request) {
    if (request.txn_infos().empty() || !request.keys().empty()) {
      commit_ts_[{request.start_version(), PrimaryHashIn(request)}] = request.commit_version();
      return;
    }
    for (const kvrpcpb::TxnInfo& info : request.txn_infos()) {
      commit_ts_[{info.txn(), PrimaryHashIn(info)}] = info.status();
    }
  }

  // The commit_ts of the lock's transaction, or 0 for a rollback; nothing if it is not named.
  std::optional<uint64_t> Of(const LockRecord& lock) const {
    auto it = commit_ts_.lower_bound({lock.start_ts, 0});
    if (it == commit_ts_.end() || it->first.start_ts != lock.start_ts) return std::nullopt;
    if (it->first.primary_hash != 0) it = commit_ts_.find(lock.txn());
    return it == commit_ts_.end() ? std::nullopt : std::optional(it->second);
  }
  bool IsNamedByStartOnly(uint64_t start_ts) const { return commit_ts_.contains({start_ts, 0}); }
  bool NamesAllPrimaries() const {
    return std::ranges::none_of(commit_ts_,
                                [](const auto& e) { return e.first.primary_hash == 0; });
  }
  std::string Text() const {
    std::string text = "resolve";
    for (const auto& [txn, ts] : commit_ts_) {
      text += fmt::format(" {:x}/{:x}:{:x}", txn.start_ts, txn.primary_hash, ts);
    }
    return text;
  }

 private:
  std::map<TxnId, uint64_t> commit_ts_;
};

bool HasFatedLock(const Fates& fates, MvccReader* reader, const TxnKey& key) {
  const std::optional<LockRecord> lock = reader->Lock(key);
  return lock && std::ranges::any_of(lock->PerTransaction(), [&](const LockRecord& held) {
           return fates.Of(held).has_value();
         });
}

// The start of a lock on this key whose fate in the request may be another transaction's, or 0.
uint64_t FindSharedStart(const Fates& fates, MvccReader* reader, const TxnKey& key,
                         KnownTransactions* known) {
  const std::optional<LockRecord> lock = reader->Lock(key);
  if (!lock) return 0;
  for (const LockRecord& held : lock->PerTransaction()) {
    if (held.pessimistic() || !fates.IsNamedByStartOnly(held.start_ts)) continue;
    if (known->shared_starts.Note(held.txn())) return held.start_ts;
  }
  return 0;
}

Refusal Resolve(MvccWriter* writer, const TxnKey& key, uint64_t start_ts, uint64_t commit_ts) {
  if (commit_ts == 0) return writer->Rollback(key, start_ts, /*protect=*/false);
  return writer->Commit(key, start_ts, commit_ts, MvccWriter::IfPassed::kPostpone);
}

Refusal ResolveFound(const Fates& fates, Scope* scope) {
  for (const TxnKey& key : scope->keys) {
    const std::optional<LockRecord> lock = scope->reader.Lock(key);
    if (!lock) continue;
    for (const LockRecord& held : lock->PerTransaction()) {
      const std::optional<uint64_t> commit_ts = fates.Of(held);
      if (!commit_ts) continue;
      if (Refusal r = Resolve(&scope->writer, key, held.start_ts, *commit_ts)) return r;
    }
  }
  return {};
}

}  // namespace

Plan PlanOf(const kvrpcpb::ScanLockRequest& request) {
  return {.range = RequestBounds{request.start_key(), request.end_key()},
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
  const Fates fates(request);
  plan.sweep = {.wants = std::bind_front(HasFatedLock, fates), .name = fates.Text()};
  if (fates.NamesAllPrimaries()) return plan;
  // After an error a client repeats the sweep, even once the lock that it has met is gone.  Only
  // GC, which names many transactions, gets one: it takes success to mean that no lock is left.
  const bool is_gc = !request.txn_infos().empty();
  if (is_gc) plan.sweep->name += " for GC";
  plan.sweep->survey = [fates, is_gc](MvccReader* reader, const TxnKey& key,
                                      KnownTransactions* known) {
    const uint64_t shared = FindSharedStart(fates, reader, key, known);
    if (shared != 0 && is_gc) reader->Fail(SharedStartError(shared));
    return shared == 0;
  };
  return plan;
}

Refusal Execute(const kvrpcpb::ResolveLockRequest& request, Scope* scope,
                kvrpcpb::ResolveLockResponse*) {
  if (!request.keys().empty() && request.start_version() == 0)
    return Abort("InvalidTxnTso", "resolving specific keys requires a start_version");
  const Fates fates(request);
  if (request.keys().empty()) return ResolveFound(fates, scope);
  for (const TxnKey& key : scope->keys) {
    const uint64_t shared = FindSharedStart(fates, &scope->reader, key, &scope->known);
    if (shared != 0) scope->reader.Fail(SharedStartError(shared));
  }
  // A key without a lock may have had the other transaction's, with another outcome.
  if (scope->known.shared_starts.Contains(request.start_version()))
    return ResolveFound(fates, scope);
  for (const TxnKey& key : scope->keys) {
    Refusal refusal =
        Resolve(&scope->writer, key, request.start_version(), request.commit_version());
    if (refusal) return refusal;
  }
  return {};
}

}  // namespace tikv::server
