// Locks keys while the transaction still runs, so that its prewrite meets no conflict.  Such locks
// stop writers, not readers.
//
// Several transactions can hold a key in share mode.  Once a writer waits for them, the lock
// becomes shrink-only and admits no new holders, so that the writer gets its turn.
#include <fmt/core.h>

#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

using kvrpcpb::PessimisticLockRequest;

// The key is locked also over a newer version, and its waiters are served in turn.
bool Forces(const PessimisticLockRequest& request) {
  return request.wake_up_mode() == kvrpcpb::WakeUpModeForceLock;
}

// Of one shared lock, which is rewritten whenever a holder comes or goes.
constexpr size_t kMaxHolders = 1024;
constexpr size_t kMaxHolderKeyBytes = size_t{256} << 10;  // The key and a primary for each holder.

bool InShareMode(const PessimisticLockRequest& request) {
  return !request.mutations().empty() &&
         request.mutations(0).op() == kvrpcpb::SharedPessimisticLock;
}

Refusal CheckShape(const PessimisticLockRequest& request) {
  if (Forces(request) && request.mutations_size() > 1) {
    return Abort("InvalidRequest", "multiple keys cannot be locked by force in one request");
  }
  if (request.lock_only_if_exists() && !request.return_values()) {
    return Abort("LockIfExistsFailed", "lock_only_if_exists needs return_values");
  }
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    const bool shared = mutation.op() == kvrpcpb::SharedPessimisticLock;
    if (!shared && mutation.op() != kvrpcpb::PessimisticLock) {
      return Abort("InvalidRequest", fmt::format("invalid op {} in a pessimistic lock",
                                                 static_cast<int>(mutation.op())));
    }
    if (shared != InShareMode(request)) {
      return Abort("InvalidRequest", "shared and exclusive locks in one request");
    }
    if (shared && mutation.key() == request.primary_lock()) {
      return Abort("InvalidRequest", "the primary key cannot be locked in share mode");
    }
  }
  return {};
}

bool AdmitsHolder(const PessimisticLockRequest& request, const TxnKey& key,
                  const LockRecord& lock) {
  size_t bytes = key.plain.size() + request.primary_lock().size();
  for (const LockRecord& holder : lock.holders) bytes += key.plain.size() + holder.primary.size();
  return !lock.shrink_only && lock.holders.size() < kMaxHolders && bytes <= kMaxHolderKeyBytes;
}

// KeyIsLocked if other transactions are in the way.  The only holder of a shared lock may make it
// exclusive.
Refusal CheckOtherHolders(const PessimisticLockRequest& request, const TxnKey& key,
                          const LockRecord& lock) {
  const uint64_t start_ts = request.start_version();
  const bool holds = lock.HeldBy(start_ts) != nullptr;
  if (lock.type != RecordType::kShared) return holds ? Refusal() : KeyIsLocked(key, lock);
  if (InShareMode(request) && (holds || AdmitsHolder(request, key, lock))) return {};
  LockRecord others = lock;
  std::erase_if(others.holders, [&](const LockRecord& h) { return h.start_ts == start_ts; });
  return others.holders.empty() ? Refusal() : KeyIsLocked(key, others);
}

// If an exclusive request is about to wait for a shared lock that still admits holders, replaces
// its changes by one that makes the lock shrink-only, and returns true.
bool StopNewHolders(const PessimisticLockRequest& request, const TxnKey& key, Scope* scope) {
  if (InShareMode(request) || request.wait_timeout() < 0) return false;
  std::optional<LockRecord> lock = scope->reader.Lock(key);
  if (!lock || lock->shrink_only) return false;
  lock->shrink_only = true;
  scope->writer.Discard();
  scope->writer.PutLock(key, *lock);
  return true;
}

// `current` is the key's lock, which may be shared with other transactions.
void TakeLock(const PessimisticLockRequest& request, const TxnKey& key,
              const std::optional<LockRecord>& current, uint64_t for_update_ts,
              MvccWriter* writer) {
  const LockRecord* held = current ? current->HeldBy(request.start_version()) : nullptr;
  // An exclusive lock that the transaction already has is never weakened.
  const bool shared = InShareMode(request) && (held == nullptr || held->shared);
  if (held != nullptr && held->for_update_ts >= for_update_ts && held->shared == shared) return;
  LockRecord lock{.type = RecordType::kPessimistic, .start_ts = request.start_version()};
  if (held != nullptr) lock = *held;
  lock.shared = shared;
  lock.primary = request.primary_lock();
  lock.for_update_ts = std::max(lock.for_update_ts, for_update_ts);
  lock.ttl_ms = std::max(lock.ttl_ms, request.lock_ttl());
  lock.min_commit_ts = std::max(lock.min_commit_ts, request.min_commit_ts());
  const bool stored = current && !current->in_memory;
  // client-rust, which sends no min_commit_ts, locks a key again before it writes it.  If the first
  // lock had been lost, the second would hide that from the prewrite, and an update could be lost.
  const bool may_lock_again = request.min_commit_ts() == 0;
  shared || stored || may_lock_again ? writer->PutLock(key, lock)
                                     : writer->PutMemoryLock(key, lock);
}

Refusal LockKey(const PessimisticLockRequest& request, int index, Scope* scope,
                kvrpcpb::PessimisticLockKeyResult* result) {
  const TxnKey& key = scope->keys[index];
  const uint64_t start_ts = request.start_version();
  const std::optional<LockRecord> lock = scope->reader.Lock(key);
  if (Refusal refusal = lock ? CheckOtherHolders(request, key, *lock) : Refusal()) return refusal;
  const LockRecord* held = lock ? lock->HeldBy(start_ts) : nullptr;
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

  TakeLock(request, key, lock, std::max(request.for_update_ts(), newest_ts), &scope->writer);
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
            .history_ts = request.start_version(),
            .written_ts = std::max(
                {request.start_version(), request.for_update_ts(), request.min_commit_ts()}),
            .needs_new_format = InShareMode(request),
            .disk_full_opt = kvrpcpb::AllowedOnAlmostFull};
  if (request.wait_timeout() >= 0) {
    plan.wait = {request.start_version(),  request.wait_timeout(),
                 !request.is_first_lock(), Forces(request),
                 InShareMode(request),     request.context().resource_group_tag()};
  }
  return plan;
}

Refusal Execute(const PessimisticLockRequest& request, Scope* scope,
                kvrpcpb::PessimisticLockResponse* response) {
  if (Refusal refusal = CheckShape(request)) return refusal;
  const bool has_stopped_holders = std::exchange(scope->unfinished, std::nullopt).has_value();
  for (int i = 0; i < request.mutations_size() && !scope->reader.failed(); ++i) {
    kvrpcpb::PessimisticLockKeyResult result;
    if (Refusal refusal = LockKey(request, i, scope, &result)) {
      const bool meets_shared = refusal->locked().lock_type() == kvrpcpb::SharedLock;
      if (!meets_shared || has_stopped_holders || !StopNewHolders(request, scope->keys[i], scope)) {
        return refusal;
      }
      scope->unfinished.emplace();  // A refusal writes nothing, so the next run does the waiting.
      return {};
    }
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
