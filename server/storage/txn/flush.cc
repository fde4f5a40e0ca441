// Pipelined transactions.  The client does not keep its writes until the commit, but flushes them
// to the stores as prewritten locks while it runs, and reads them back from there.  Unlike a
// prewrite, a flush may write a key again; flushes are numbered, so that a delayed one cannot undo
// a later one.  The transaction ends like any other: Commit on its primary, then ResolveLock per
// region.
#include <absl/container/flat_hash_set.h>
#include <fmt/core.h>

#include "lib/base/probe.h"
#include "protocol/timestamp.h"
#include "server/storage/txn/command.h"
#include "server/storage/txn/timestamp_oracle.h"

namespace tikv::server {
namespace {

using kvrpcpb::FlushRequest;

// Nothing for CheckNotExists, which leaves no lock, and for ops that cannot be flushed.
std::optional<RecordType> FlushedTypeOf(kvrpcpb::Op op) {
  if (op == kvrpcpb::Put || op == kvrpcpb::Insert) return RecordType::kPut;
  if (op == kvrpcpb::Del) return RecordType::kDelete;
  if (op == kvrpcpb::Lock) return RecordType::kLock;
  return std::nullopt;
}

Refusal CheckShape(const FlushRequest& request) {
  if (request.start_ts() == 0) return Abort("InvalidTxnTso", "start_ts must not be 0");
  if (request.generation() == 0) {
    return Abort("InvalidRequest", "the generation of a flush must be greater than 0");
  }
  absl::flat_hash_set<std::string_view> seen;
  for (const kvrpcpb::Mutation& mutation : request.mutations()) {
    if (!seen.insert(mutation.key()).second)
      return Abort("InvalidRequest", "a key is flushed twice");
    if (FlushedTypeOf(mutation.op()) || mutation.op() == kvrpcpb::CheckNotExists) continue;
    return Abort("InvalidRequest",
                 fmt::format("invalid op {} in a flush", static_cast<int>(mutation.op())));
  }
  return {};
}

bool HasRollback(MvccReader* reader, const TxnKey& key, uint64_t start_ts) {
  const std::optional<WriteRecord> record = reader->WriteAt(key, start_ts);
  return record && (record->type == RecordType::kRollback || record->overlapped_rollback);
}

// A TTL counts from start_ts, but client-go sends 20 s however long ago that was, and its first
// heartbeat 10 s later.  So up to that much counts from the flush.
uint64_t TtlFromFlush(const FlushRequest& request, uint64_t now_ms) {
  constexpr uint64_t kMaxMs = 20'000;
  const uint64_t start_ms = protocol::PhysicalMs(request.start_ts());
  const uint64_t age_ms = std::max(now_ms, start_ms) - start_ms;
  return std::max(request.lock_ttl(), age_ms + std::min(request.lock_ttl(), kMaxMs));
}

// Writes all mutations of one request, or none.
class Flusher {
 public:
  Flusher(const FlushRequest& request, Scope* scope, kvrpcpb::FlushResponse* response)
      : request_(request), scope_(scope), response_(response) {}

  Refusal Run() {
    for (int i = 0; i < request_.mutations_size() && !scope_->reader.failed(); ++i) {
      const TxnKey& key = scope_->keys[i];
      const std::optional<LockRecord> lock = scope_->reader.Lock(key);
      const LockRecord* own = lock ? lock->HeldBy(start_ts_) : nullptr;
      Refusal refusal = own != nullptr ? FlushAgain(key, request_.mutations(i), *own)
                                       : FlushFirst(key, request_.mutations(i), lock);
      if (refusal) return refusal;
      if (committed_) break;
    }
    if (committed_) response_->clear_errors();
    if (!committed_ && response_->errors().empty()) return failed_assertion_;
    scope_->writer.Discard();
    return {};
  }

 private:
  // `other`: the lock of another transaction, if there is one.
  Refusal FlushFirst(const TxnKey& key, const kvrpcpb::Mutation& mutation,
                     const std::optional<LockRecord>& other) {
    const TxnHistory history = scope_->reader.History(key, start_ts_);
    committed_ = history.commit_ts != 0;
    if (committed_) return {};
    if (history.rolled_back) {
      return WriteConflict(kvrpcpb::WriteConflict::SelfRolledBack, key, start_ts_,
                           request_.primary_key(), {{.start_ts = start_ts_}, start_ts_});
    }
    if (other) {
      ReportLock(key, *other);
      return {};
    }
    if (history.newest && history.newest->commit_ts > start_ts_) {
      return WriteConflict(kvrpcpb::WriteConflict::Optimistic, key, start_ts_,
                           request_.primary_key(), *history.newest);
    }
    if (MustBeNew(mutation) && scope_->reader.Visible(key)) return AlreadyExist(key);
    if (!failed_assertion_ && request_.assertion_level() != kvrpcpb::Off) {
      failed_assertion_ = VerifyAssertion(&scope_->reader, key, start_ts_, mutation.assertion());
    }
    Write(key, mutation, {.type = RecordType::kLock});
    return {};
  }

  // The lock has kept other writers out.  Assertions are not checked again: they describe the key
  // before the transaction, and the client has forgotten its earlier write.
  Refusal FlushAgain(const TxnKey& key, const kvrpcpb::Mutation& mutation, const LockRecord& own) {
    // Also if a store of format version 1 has rewritten the lock and dropped its generation.
    if (own.generation == 0) return Abort("LockTypeNotMatch", key, start_ts_);
    if (own.primary != request_.primary_key()) {
      scope_->known.shared_starts.NoteClash(start_ts_);
      return StartTsInUse(key, start_ts_);
    }
    if (own.generation > request_.generation()) PROBE("txn: a flush arrives after a later one");
    if (own.generation >= request_.generation()) return {};
    const bool written = ChangesValue(own.type);
    if (MustBeNew(mutation) &&
        (written ? own.type == RecordType::kPut : scope_->reader.Visible(key).has_value())) {
      return AlreadyExist(key);
    }
    // Locking a key must not undo the transaction's write to it.
    if (!written || mutation.op() != kvrpcpb::Lock) Write(key, mutation, own);
    return {};
  }

  static bool MustBeNew(const kvrpcpb::Mutation& mutation) {
    return mutation.op() == kvrpcpb::Insert || mutation.op() == kvrpcpb::CheckNotExists;
  }

  // client-go does not unpack a shared lock in the reply to a flush, so each holder is listed.
  void ReportLock(const TxnKey& key, const LockRecord& lock) {
    for (const LockRecord& held : lock.PerTransaction()) {
      scope_->reader.GiveOut((*response_->add_errors() = KeyIsLocked(key, held)).ByteSizeLong());
    }
  }

  // Keeps what heartbeats and readers have added to the `earlier` lock.
  void Write(const TxnKey& key, const kvrpcpb::Mutation& mutation, const LockRecord& earlier) {
    const std::optional<RecordType> type = FlushedTypeOf(mutation.op());
    if (!type) return;
    LockRecord lock{
        .type = *type,
        .primary = request_.primary_key(),
        .start_ts = start_ts_,
        .ttl_ms = std::max(ttl_ms_, earlier.ttl_ms),
        .txn_size = UINT64_MAX,  // Unknown; makes clients resolve whole regions at once.
        .min_commit_ts = std::max({start_ts_ + 1, request_.min_commit_ts(), earlier.min_commit_ts}),
        .generation = request_.generation(),
        .txn_source = request_.context().txn_source()};
    scope_->SetCommitFloor(earlier.commit_floor, &lock);
    if (type == RecordType::kPut) scope_->writer.PutValue(key, mutation.value(), &lock);
    scope_->writer.ReplaceLock(key, earlier, lock);
  }

  const FlushRequest& request_;
  Scope* const scope_;
  kvrpcpb::FlushResponse* const response_;
  const uint64_t start_ts_ = request_.start_ts();
  const uint64_t ttl_ms_ = TtlFromFlush(request_, scope_->oracle->NowMs());
  bool committed_ = false;    // The request is a late duplicate.
  Refusal failed_assertion_;  // Reported only if no conflict or lock explains it.
};

}  // namespace

Plan PlanOf(const FlushRequest& request) {
  return {.access = Access::kLock,
          .primary = request.primary_key(),
          .keys = KeysOf(request.mutations()),
          .read_ts = request.start_ts(),
          .own_ts = request.start_ts(),
          .history_ts = request.start_ts(),
          .written_ts = std::max(request.start_ts(), request.min_commit_ts()),
          .needs_new_format = true,
          .disk_full_opt = DiskFullOptOf(request.mutations())};
}

Refusal Execute(const FlushRequest& request, Scope* scope, kvrpcpb::FlushResponse* response) {
  if (Refusal refusal = CheckShape(request)) return refusal;
  return Flusher(request, scope, response).Run();
}

Plan PlanOf(const kvrpcpb::BufferBatchGetRequest& request) {
  return {.keys = KeysOf(request.keys()), .history_ts = request.version()};
}

// A flushed delete is a pair with an empty value, as in the client's own buffer.
Refusal Execute(const kvrpcpb::BufferBatchGetRequest& request, Scope* scope,
                kvrpcpb::BufferBatchGetResponse* response) {
  for (const TxnKey& key : scope->keys) {
    const std::optional<LockRecord> lock = scope->reader.LockOf(key, request.version());
    // Without an error, the client would take the old value for its own.
    if (!lock && HasRollback(&scope->reader, key, request.version())) {
      return WriteConflict(kvrpcpb::WriteConflict::SelfRolledBack, key, request.version(), "",
                           {{.start_ts = request.version()}, request.version()});
    }
    if (!lock || !ChangesValue(lock->type)) continue;
    kvrpcpb::KvPair* pair = response->add_pairs();
    pair->set_key(key.plain);
    if (lock->type == RecordType::kPut) {
      pair->set_value(scope->reader.Value(key, *lock));
    } else {
      scope->reader.GiveOut(key.plain.size());
    }
  }
  return {};
}

}  // namespace tikv::server
