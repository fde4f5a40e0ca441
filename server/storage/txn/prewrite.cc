// The first phase (Percolator, section 2.2), for all keys of the request or for none:
//   1. No other transaction may hold a key or have written it since this one could look.
//   2. For async commit and 1PC a commit_ts is picked, above every read so far.  When that cannot
//      be, the transaction falls back to two phases.
//   3. The keys get values and locks; with 1PC versions instead of locks.
// Clients send it again whenever a reply is lost, so it may meet what it has done itself.
#include <absl/container/flat_hash_set.h>
#include <fmt/core.h>

#include "lib/base/probe.h"
#include "server/storage/txn/command.h"

namespace tikv::server {
namespace {

using kvrpcpb::PrewriteRequest;
using kvrpcpb::PrewriteResponse;

// Of an async commit: everybody who meets the primary reads them all.
constexpr int kMaxSecondaries = 131'072;

std::optional<RecordType> LockTypeOf(kvrpcpb::Op op) {
  if (op == kvrpcpb::Put || op == kvrpcpb::Insert) return RecordType::kPut;
  if (op == kvrpcpb::Del) return RecordType::kDelete;
  if (op == kvrpcpb::Lock || op == kvrpcpb::SharedLock) return RecordType::kLock;
  return std::nullopt;
}

Refusal CheckShape(const PrewriteRequest& request) {
  const auto invalid = [](std::string_view text) { return Abort("InvalidRequest", text); };
  const bool pessimistic = request.for_update_ts() != 0;
  if (request.start_version() == 0) return Abort("InvalidTxnTso", "start_ts must not be 0");
  // client-rust sends the actions of the whole transaction with each batch of its mutations.
  if (pessimistic && request.pessimistic_actions_size() < request.mutations_size()) {
    return invalid("a pessimistic prewrite needs one action for each mutation");
  }
  // client-rust lists the secondaries of every transaction, though only async commit stores them.
  if (request.use_async_commit() && request.secondaries_size() > kMaxSecondaries) {
    return invalid(fmt::format("async commit of more than {} keys", kMaxSecondaries));
  }
  for (const auto& constraint : request.for_update_ts_constraints()) {
    if (constraint.index() < static_cast<uint32_t>(request.mutations_size())) continue;
    return invalid("a for_update_ts constraint refers to a mutation that does not exist");
  }
  absl::flat_hash_set<std::string_view> seen;
  // Clients sort their keys, which then need no set.
  const bool ascending = std::adjacent_find(request.mutations().begin(), request.mutations().end(),
                                            [](const auto& a, const auto& b) {
                                              return a.key() >= b.key();
                                            }) == request.mutations().end();
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    if (!ascending && !seen.insert(mutation.key()).second)
      return invalid("a key is prewritten twice");
    if (mutation.op() == kvrpcpb::SharedLock && mutation.key() == request.primary_lock()) {
      return invalid("the primary key cannot be locked in share mode");
    }
    if (LockTypeOf(mutation.op())) continue;
    if (mutation.op() != kvrpcpb::CheckNotExists) {
      return invalid(fmt::format("invalid op {} in a prewrite", static_cast<int>(mutation.op())));
    }
    if (pessimistic) return invalid("checkNotExists is not allowed in a pessimistic prewrite");
  }
  return {};
}

// Fair locking sets for_update_ts to another transaction's commit_ts, which may lie in the future.
// A higher min_commit_ts shows that PD has passed it since.
bool HasBorrowedTimestamp(const PrewriteRequest& request) {
  return !request.for_update_ts_constraints().empty() &&
         request.min_commit_ts() <= request.for_update_ts() + 1;
}

uint64_t OwnTimestamp(const PrewriteRequest& request) {
  if (HasBorrowedTimestamp(request)) return request.start_version();
  const uint64_t below_commit = std::max<uint64_t>(request.min_commit_ts(), 1) - 1;
  return std::max({request.start_version(), request.for_update_ts(), below_commit});
}

// One mutation, and what its key looks like.
struct Target {
  const TxnKey& key;
  const kvrpcpb::Mutation& mutation;
  PrewriteRequest::PessimisticAction action;
  std::optional<LockRecord> lock;  // Own, if step 1 is passed.
  TxnHistory history;              // Empty under an own lock, which was given with regard to it.

  bool locks() const { return mutation.op() != kvrpcpb::CheckNotExists; }
  bool committed() const { return history.commit_ts != 0; }
  bool prewritten() const { return lock && !lock->pessimistic(); }
};

class Prewriter {
 public:
  Prewriter(const PrewriteRequest& request, Scope* scope, PrewriteResponse* response)
      : request_(request), scope_(scope), response_(response) {}

  Refusal Run() {
    // Before any error: an acknowledgement that was lost must not turn into a failure.
    Load();
    const auto committed = std::ranges::find_if(targets_, &Target::committed);
    if (committed != targets_.end()) {
      const auto done = [this](const Target& target) { return IsDone(target); };
      if (std::ranges::all_of(targets_, done)) return Answer(committed->history.commit_ts);
      return WriteConflict(kvrpcpb::WriteConflict::Optimistic, committed->key, start_ts_,
                           request_.primary_lock(),
                           {{.start_ts = start_ts_}, committed->history.commit_ts});
    }
    for (const Target& target : targets_) {
      const bool same_start = target.prewritten() && target.lock->start_ts == start_ts_;
      if (same_start && target.lock->primary != request_.primary_lock()) {
        scope_->known.shared_starts.NoteClash(start_ts_);
        return StartTsInUse(target.key, start_ts_);
      }
    }
    if (IsRepeat()) return Answer(PickCommitTs());
    if (Refusal refusal = Check(); refusal || response_->errors_size() > 0) return refusal;
    const uint64_t commit_ts = PickCommitTs();
    if (commit_ts == 0 && request_.use_async_commit())
      PROBE("txn: an async commit falls back to two phases");
    for (const Target& target : targets_) Write(target, commit_ts);
    return Answer(commit_ts);
  }

 private:
  void Load() {
    targets_.reserve(scope_->keys.size());
    for (int i = 0; i < request_.mutations_size(); ++i) {
      const TxnKey& key = scope_->keys[i];
      const auto action =
          pessimistic_ ? request_.pessimistic_actions(i) : PrewriteRequest::DO_CONSTRAINT_CHECK;
      targets_.push_back({key, request_.mutations(i), action, RelevantLock(key)});
      Target& target = targets_.back();
      if (target.lock && target.lock->HeldBy(start_ts_) != nullptr) continue;
      target.history = scope_->reader.History(key, start_ts_);
    }
  }

  // Whether the key looks as if this request had been carried out and committed.  A commit record
  // names no primary, so only its contents tell it from that of another transaction with this
  // start.
  bool IsDone(const Target& target) const {
    const std::optional<RecordType> type = LockTypeOf(target.mutation.op());
    if (!target.committed()) {
      const bool own_lock = target.prewritten() && target.lock->HeldBy(start_ts_) != nullptr &&
                            target.lock->primary == request_.primary_lock();
      return own_lock || !type || !ChangesValue(*type);
    }
    const std::optional<WriteRecord> record =
        scope_->reader.WriteAt(target.key, target.history.commit_ts);
    if (!record || record->type != type) return false;
    if (record->secondary && target.key.plain == request_.primary_lock()) return false;
    return type != RecordType::kPut ||
           scope_->reader.Value(target.key, *record) == target.mutation.value();
  }

  // The key's lock; of a shared lock that the transaction holds, only its own part.
  std::optional<LockRecord> RelevantLock(const TxnKey& key) const {
    std::optional<LockRecord> lock = scope_->reader.Lock(key);
    const LockRecord* own = lock ? lock->HeldBy(start_ts_) : nullptr;
    if (own != nullptr && own->shared) return *own;
    return lock;
  }

  // Then keys that it only checks are not checked again: its locks may have committed it.
  bool IsRepeat() const {
    const auto done = [this](const Target& t) {
      return t.prewritten() && t.lock->HeldBy(start_ts_) != nullptr;
    };
    const auto due = [&](const Target& t) { return t.locks() && !done(t); };
    return std::ranges::any_of(targets_, done) && std::ranges::none_of(targets_, due);
  }

  // Locks of others go into the reply, all of them, so that the client resolves them together.
  Refusal Check() {
    Refusal assertion;  // Last: it says that the client has a bug, and a conflict explains it.
    for (const Target& target : targets_) {
      Refusal refusal = target.lock ? CheckLock(target) : CheckVersions(target);
      if (refusal && !refusal->has_locked()) return refusal;
      if (refusal) {
        scope_->reader.GiveOut(refusal->ByteSizeLong());
        *response_->add_errors() = *std::move(refusal);
      } else if (!assertion) {
        assertion = CheckAssertion(target);
      }
    }
    if (response_->errors_size() > 0) return {};
    for (const auto& constraint : request_.for_update_ts_constraints()) {
      const Target& target = targets_[constraint.index()];
      if (!target.lock || target.prewritten()) continue;
      if (target.lock->for_update_ts != constraint.expected_for_update_ts())
        return LockLost(target);
    }
    return assertion;
  }

  Refusal CheckLock(const Target& target) {
    const bool expected = target.action == PrewriteRequest::DO_PESSIMISTIC_CHECK;
    if (target.lock->HeldBy(start_ts_) == nullptr) {
      if (expected) return LockLost(target);
      KeyError locked = KeyIsLocked(target.key, *target.lock);
      // To be resolved at once: no detector would see a deadlock of this wait.  Those who share a
      // key are spared, as in TiKV, and the clients' time limits end such a deadlock.
      if (pessimistic_) locked.mutable_locked()->set_lock_ttl(0);
      return locked;
    }
    if (target.lock->shared && target.mutation.op() != kvrpcpb::SharedLock) {
      return Abort("LockTypeNotMatch", target.key, start_ts_);
    }
    if (expected || target.prewritten()) return {};
    if (!pessimistic_) return Abort("LockTypeNotMatch", target.key, start_ts_);
    // Left by a statement that was given up, it vouches for nothing.
    Target unlocked = target;
    unlocked.history = scope_->reader.History(target.key, start_ts_);
    return CheckVersions(unlocked);
  }

  Refusal CheckVersions(const Target& target) {
    using Reason = kvrpcpb::WriteConflict;
    const auto conflict = [&](Reason::Reason reason, const Version& other) {
      return WriteConflict(reason, target.key, start_ts_, request_.primary_lock(), other);
    };
    const Version none;
    const Version& newest = target.history.newest ? *target.history.newest : none;
    // A lock that has expired is as good as kept when nobody has used the chance.
    if (target.action == PrewriteRequest::DO_PESSIMISTIC_CHECK && newest.commit_ts >= start_ts_) {
      return LockLost(target);
    }
    if (target.history.rolled_back) {
      PROBE("txn: a prewrite arrives after its rollback");
      return conflict(Reason::SelfRolledBack, {{.start_ts = start_ts_}, start_ts_});
    }
    if (target.action == PrewriteRequest::SKIP_PESSIMISTIC_CHECK) {
      if (request_.context().is_retry_request() && CommittedSinceLocking(target.key)) {
        return LockLost(target);
      }
      return {};
    }
    if (!pessimistic_ && request_.skip_constraint_check()) return {};
    if (newest.commit_ts > start_ts_) {
      return conflict(pessimistic_ ? Reason::LazyUniquenessCheck : Reason::Optimistic, newest);
    }
    const kvrpcpb::Op op = target.mutation.op();
    const bool must_be_new = op == kvrpcpb::Insert || op == kvrpcpb::CheckNotExists;
    if (must_be_new && scope_->reader.Visible(target.key)) return AlreadyExist(target.key);
    return {};
  }

  // A key that the transaction has not locked is guarded by one that it has, such as an index entry
  // by its row.  A later commit means that the guard was lost; rollbacks need no lock.
  bool CommittedSinceLocking(const TxnKey& key) const {
    bool committed = false;
    scope_->reader.WalkVersions(key, kMaxTimestamp, [&](const Version& version) {
      if (version.commit_ts <= request_.for_update_ts()) return false;
      committed = version.type != RecordType::kRollback;
      return !committed;
    });
    return committed;
  }

  Refusal CheckAssertion(const Target& target) {
    const kvrpcpb::AssertionLevel level = request_.assertion_level();
    if (level == kvrpcpb::Off || target.prewritten()) return {};
    if (level == kvrpcpb::Fast && target.action != PrewriteRequest::DO_CONSTRAINT_CHECK) return {};
    return VerifyAssertion(&scope_->reader, target.key, start_ts_, target.mutation.assertion());
  }

  KeyError LockLost(const Target& target) const {
    return Abort("PessimisticLockNotFound", target.key, start_ts_);
  }

  // 0: two phases.  A repeat says what the locks say, for others may have committed by them.
  uint64_t PickCommitTs() const {
    if (!request_.use_async_commit() && !request_.try_one_pc()) return 0;
    uint64_t promised = 0;
    const uint64_t least = std::max(scope_->max_ts + 1, request_.min_commit_ts());
    bool locks_more = false;
    for (const Target& target : targets_) {
      if (!target.locks()) continue;
      // Two holders of a shared lock could be given the same commit_ts.
      if (target.lock && target.lock->shared) return 0;
      if (target.prewritten()) {
        if (!target.lock->async_commit || request_.try_one_pc()) return 0;
        promised = std::max(promised, target.lock->min_commit_ts);
      } else {
        locks_more = true;
        // To count on from there would pass PD, and hide the commit from the next transaction.
        scope_->needs_newer_ts |= least < LeastCommitTs(target);
      }
    }
    // Nor may it say more than they do: a timestamp in no lock is unknown to those others.
    if (!locks_more) return std::max(promised, start_ts_ + 1);
    // Only clients that send a max_commit_ts can fall back.
    const bool may_fall_back = request_.max_commit_ts() != 0;
    if (scope_->overtaken && scope_->asked_pd && may_fall_back) return 0;
    scope_->needs_newer_ts |= scope_->overtaken || request_.for_update_ts() > scope_->max_ts;
    if (may_fall_back && least > request_.max_commit_ts()) return 0;
    return std::max(least, promised);
  }

  // Above the key's versions, and above readers who have pushed its lock.
  static uint64_t LeastCommitTs(const Target& target) {
    if (target.lock) return std::max(target.lock->for_update_ts + 1, target.lock->min_commit_ts);
    return target.history.newest ? target.history.newest->commit_ts + 1 : 0;
  }

  void Write(const Target& target, uint64_t commit_ts) {
    const std::optional<RecordType> type = LockTypeOf(target.mutation.op());
    if (!type || target.prewritten() || scope_->reader.failed()) return;
    const LockRecord before = target.lock.value_or(LockRecord());
    LockRecord lock{
        .type = *type,
        .primary = request_.primary_lock(),
        .start_ts = start_ts_,
        .ttl_ms = std::max(request_.lock_ttl(), before.ttl_ms),
        .for_update_ts = std::max(request_.for_update_ts(), before.for_update_ts),
        .txn_size = request_.txn_size(),
        .min_commit_ts = std::max({commit_ts, request_.min_commit_ts(), before.min_commit_ts}),
        .async_commit = commit_ts != 0,
        .txn_source = request_.context().txn_source(),
        .shared = before.shared,
        .in_memory = before.in_memory};
    MvccWriter& writer = scope_->writer;
    if (type == RecordType::kPut) writer.PutValue(target.key, target.mutation.value(), &lock);
    if (commit_ts != 0 && request_.try_one_pc()) {
      if (target.lock) writer.Unlock(target.key, *target.lock, commit_ts);
      // Without a lock it has read the key's history, and commits above all of that.
      return writer.PutVersion(target.key, lock, commit_ts,
                               /*may_overlap=*/target.lock.has_value());
    }
    scope_->SetCommitFloor(request_.for_update_ts(), &lock);
    if (lock.async_commit && lock.primary == target.key.plain) {
      lock.secondaries.assign(request_.secondaries().begin(), request_.secondaries().end());
    }
    writer.PutLock(target.key, lock);
  }

  Refusal Answer(uint64_t commit_ts) {
    if (request_.try_one_pc()) {
      response_->set_one_pc_commit_ts(commit_ts);
    } else if (request_.use_async_commit()) {
      response_->set_min_commit_ts(commit_ts);
    }
    return {};
  }

  const PrewriteRequest& request_;
  Scope* const scope_;
  PrewriteResponse* const response_;
  const uint64_t start_ts_ = request_.start_version();
  const bool pessimistic_ = request_.for_update_ts() != 0;
  std::vector<Target> targets_;
};

}  // namespace

Plan PlanOf(const PrewriteRequest& request) {
  const uint64_t read_ts = std::max(request.start_version(), request.for_update_ts());
  return {.access = Access::kLock,
          .primary = request.primary_lock(),
          .keys = KeysOf(request.mutations()),
          .read_ts = read_ts,
          .own_ts = OwnTimestamp(request),
          .history_ts = request.start_version(),
          .written_ts = std::max(read_ts, request.min_commit_ts()),
          .picks_commit_ts = request.use_async_commit() || request.try_one_pc(),
          .repeatable = true,
          .retried = request.context().is_retry_request(),
          .disk_full_opt = DiskFullOptOf(request.mutations())};
}

Refusal Execute(const PrewriteRequest& request, Scope* scope, PrewriteResponse* response) {
  if (Refusal refusal = CheckShape(request)) return refusal;
  return Prewriter(request, scope, response).Run();
}

}  // namespace tikv::server
