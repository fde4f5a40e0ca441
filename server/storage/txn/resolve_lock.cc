// Locks that transactions left behind are found, and ended as their primaries did.
#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>

#include "lib/base/probe.h"
#include "proto/extension_fields.h"
#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

// How the transactions of one request have ended.
class Fates {
 public:
  explicit Fates(const kvrpcpb::ResolveLockRequest& request) {
    if (request.txn_infos().empty()) {
      commit_ts_[{request.start_version(), PrimaryHashIn(request)}] = request.commit_version();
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

// Chooses the keys of a sweep.  Other clients than the C++ driver name a transaction by its start
// alone.  If the region has two with that start, the fate may be that of either, so both are left
// to PD's lock patrol.
class FatedKeys {
 public:
  explicit FatedKeys(Fates fates) : fates_(std::move(fates)) {}

  bool Wants(MvccReader* reader, const TxnKey& key) {
    const std::optional<LockRecord> lock = reader->Lock(key);
    if (!lock) return false;
    bool wanted = false;
    for (const LockRecord& held : lock->PerTransaction()) {
      wanted |= fates_.Of(held) && !IsAmbiguous(held);
    }
    return wanted;
  }

 private:
  // A pessimistic lock may name a primary that its transaction has since replaced.
  bool IsAmbiguous(const LockRecord& lock) {
    if (lock.pessimistic() || !fates_.IsNamedByStartOnly(lock.start_ts)) return false;
    const uint64_t hash = lock.txn().primary_hash;
    uint64_t& seen = primaries_.try_emplace(lock.start_ts, hash).first->second;
    if (seen == hash) return false;
    PROBE("txn: a sweep meets two transactions with one start");
    seen = 0;
    return true;
  }

  const Fates fates_;
  std::map<uint64_t, uint64_t> primaries_;  // Hashes by start_ts; 0: there are several.
};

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
  const Fates fates(request);
  plan.sweep = {.wants = std::bind_front(&FatedKeys::Wants, std::make_shared<FatedKeys>(fates)),
                .surveys = !fates.NamesAllPrimaries(),
                .name = fates.Text()};
  return plan;
}

Refusal Execute(const kvrpcpb::ResolveLockRequest& request, Scope* scope,
                kvrpcpb::ResolveLockResponse*) {
  if (request.keys().empty()) return ResolveFound(Fates(request), scope);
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
