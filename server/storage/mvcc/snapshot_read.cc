#include "server/storage/mvcc/snapshot_read.h"

#include <algorithm>
#include <memory>

#include "proto/extension_fields.h"

namespace tikv::server {
namespace {

template <class Set, class List>
void AddTransactions(const List& starts, const List& primaries, Set* set) {
  const bool has_primaries = primaries.size() == starts.size();
  for (int i = 0; i < starts.size(); ++i) set->emplace(starts[i], has_primaries ? primaries[i] : 0);
}

template <class Set>
bool HasTransaction(const Set& set, const LockRecord& lock) {
  return !set.empty() && (set.contains(std::pair(lock.start_ts, uint64_t{0})) ||
                          set.contains(std::pair(lock.start_ts, lock.txn().primary_hash)));
}

}  // namespace

// The rows of one window of a scan, in one buffer.
class SnapshotRead::Rows {
 public:
  // A window ends at this size, so that a large result is not held twice.
  static constexpr size_t kMaxBytes = 1 << 20;

  void Reset(size_t expected) {
    rows_.clear();
    rows_.reserve(expected);
    bytes_.clear();
  }
  void Add(std::string_view key, std::string_view value, std::unique_ptr<KeyError> error = {}) {
    if (rows_.empty())
      bytes_.reserve(std::min(kMaxBytes / 8, (key.size() + value.size()) * rows_.capacity()));
    rows_.push_back({bytes_.size(), key.size(), value.size(), std::move(error)});
    bytes_.append(key).append(value);
  }

  size_t size() const { return rows_.size(); }
  bool full() const { return bytes_.size() >= kMaxBytes; }
  ScannedPair operator[](size_t index) const {
    const Row& row = rows_[index];
    const char* const key = bytes_.data() + row.offset;
    return {{key, row.key_size}, {key + row.key_size, row.value_size}, row.error.get()};
  }

 private:
  struct Row {
    size_t offset, key_size, value_size;
    std::unique_ptr<KeyError> error;
  };

  std::vector<Row> rows_;
  std::string bytes_;
};

SnapshotRead::SnapshotRead(MvccReader* reader, const kvrpcpb::Context& context,
                           SnapshotOptions options)
    : reader_(reader),
      options_(options),
      level_(context.isolation_level()),
      stale_(context.stale_read()) {
  if (context.resolved_locks().empty() && context.committed_locks().empty()) return;
  const auto known = ExtensionOf<replicapb::KnownLockFields>(context);
  AddTransactions(context.resolved_locks(), known.resolved_primaries(), &resolved_);
  AddTransactions(context.committed_locks(), known.committed_primaries(), &committed_);
}

// Every commit leaves a tombstone in the lock family, and an iterator steps over all of them until
// it finds a lock.  So the rows are read first, and locks are looked for only as far as the rows
// reach.
void SnapshotRead::Scan(bool reverse, uint64_t wanted, Take take) {
  constexpr uint64_t kMaxWindowRows = 1024;
  KeySpan rest = reader_->span();
  VersionCursor cursor(reader_, rest, reader_->options(), options_.ts, reverse);
  Rows rows;
  for (bool more = true; more;) {
    more = ReadRows(&cursor, std::clamp<uint64_t>(wanted, 1, kMaxWindowRows), &rows);
    wanted -= std::min<uint64_t>(wanted, rows.size());
    KeySpan window = rest;
    if (more && reverse) rest.upper = window.lower = TxnKey(cursor.key()).encoded;
    if (more && !reverse) rest.lower = window.upper = TxnKey(cursor.key()).End();
    more &= MergeLocks(std::move(window), reverse, rows, take);
  }
}

// Reads without regard to locks.  False if the cursor has reached its end.
bool SnapshotRead::ReadRows(VersionCursor* cursor, size_t count, Rows* rows) {
  rows->Reset(count);
  constexpr size_t kMaxInvisibleKeys = 1024;  // A lock before them may already end the scan.
  for (size_t visits = 0;
       rows->size() < count && !rows->full() && visits < count + kMaxInvisibleKeys; ++visits) {
    if (!cursor->Next()) return false;
    const std::string_view key = cursor->key();
    std::string_view value;
    if (level_ == kvrpcpb::RCCheckTS && cursor->has_newer_version()) {
      if (auto pair = Read(TxnKey(key), std::nullopt)) {
        rows->Add(key, pair->value(),
                  std::unique_ptr<KeyError>(pair->has_error() ? pair->release_error() : nullptr));
      }
    } else if (cursor->exists()) {
      if (!options_.key_only) value = cursor->value();
      reader_->GiveOut(key.size() + value.size());
      rows->Add(key, value);
    }
    if (!reader_->Spend(value.size())) return false;
  }
  return true;
}

// Passes the rows to `take`, but for a key with a lock that matters, what the lock says.
bool SnapshotRead::MergeLocks(KeySpan window, bool reverse, const Rows& rows, Take take) {
  MvccReader locks = reader_->Narrow(std::move(window));
  size_t next = 0;
  bool more = !reader_->failed();
  const auto take_rows_before = [&](const TxnKey* key) {
    for (; more && next < rows.size(); ++next) {
      const ScannedPair row = rows[next];
      if (key != nullptr && (reverse ? row.key <= key->plain : row.key >= key->plain)) break;
      more = take(row);
    }
  };
  for (KeyCursor cursor(&locks, engine::Cf::kLock, reverse); cursor.key() != nullptr;
       cursor.Next()) {
    const TxnKey& key = *cursor.key();
    take_rows_before(&key);
    const std::optional<LockRecord> lock = locks.StoredLock(key);
    if (more && lock && Matters(key, *lock)) {
      if (next < rows.size() && rows[next].key == key.plain) ++next;
      if (const auto pair = ReadLocked(key, *lock)) {
        more = take({pair->key(), pair->value(), pair->has_error() ? &pair->error() : nullptr}) &&
               !reader_->failed();
      }
    }
    if (!more) break;
  }
  reader_->Fail(locks.TakeFailure());
  take_rows_before(nullptr);
  return more && !reader_->failed();
}

template <class Record>
kvrpcpb::KvPair SnapshotRead::PairOf(const TxnKey& key, const Record& put) {
  kvrpcpb::KvPair pair;
  pair.set_key(key.plain);
  options_.key_only ? reader_->GiveOut(key.plain.size()) : pair.set_value(reader_->Value(key, put));
  return pair;
}

std::optional<kvrpcpb::KvPair> SnapshotRead::Read(const TxnKey& key,
                                                  const std::optional<LockRecord>& lock) {
  if (lock && Matters(key, *lock)) return ReadLocked(key, *lock);
  if (level_ == kvrpcpb::RCCheckTS) {
    const std::optional<Version> newest = reader_->Newest(key);
    if (newest && newest->commit_ts > options_.ts) {
      return Failed(
          WriteConflict(kvrpcpb::WriteConflict::RcCheckTs, key, options_.ts, "", *newest));
    }
  }
  const std::optional<Version> put = reader_->Visible(key, options_.ts);
  if (!put) return std::nullopt;
  kvrpcpb::KvPair pair = PairOf(key, *put);
  if (options_.need_commit_ts) pair.set_commit_ts(put->commit_ts);
  return pair;
}

std::optional<kvrpcpb::KvPair> SnapshotRead::ReadLocked(const TxnKey& key, const LockRecord& lock) {
  if (level_ == kvrpcpb::RCCheckTS) {
    return Failed(WriteConflict(kvrpcpb::WriteConflict::RcCheckTs, key, options_.ts, lock.primary,
                                {{.start_ts = lock.start_ts}}));
  }
  if (!HasTransaction(committed_, lock) || options_.need_commit_ts) {
    return Failed(KeyIsLocked(key, lock));
  }
  if (lock.type == RecordType::kDelete) return std::nullopt;
  return PairOf(key, lock);
}

bool SnapshotRead::Matters(const TxnKey& key, const LockRecord& lock) {
  if (level_ == kvrpcpb::RC || !ChangesValue(lock.type)) return false;
  if (level_ != kvrpcpb::RCCheckTS && !MayCommitBefore(key, lock)) return false;
  if (!HasAmbiguousHint(lock)) return !HasTransaction(resolved_, lock);
  // The client waits until PD has removed the lock, or has pushed its transaction.
  if (options_.known->pushed.Limit(lock.txn()) < options_.ts) {
    reader_->Fail(SharedStartError(lock.start_ts));
  }
  return false;
}

bool SnapshotRead::MayCommitBefore(const TxnKey& key, const LockRecord& lock) const {
  // While its primary is locked a transaction has not committed, unless it does so asynchronously.
  if (options_.ts == kMaxTimestamp) return lock.primary != key.plain || lock.async_commit;
  const bool is_older = lock.start_ts <= options_.ts && lock.min_commit_ts <= options_.ts;
  if (!is_older) return false;
  if (lock.commit_floor < options_.ts) return true;
  // The floor depends on when the store last heard from PD.  So that an ordinary read does not, it
  // reports the lock, as in TiKV, until its client has asked about the transaction.
  return !stale_ && !HasTransaction(resolved_, lock) && !HasTransaction(committed_, lock);
}

// Whether what the client says of the lock's start may be true of another transaction.
bool SnapshotRead::HasAmbiguousHint(const LockRecord& lock) {
  const std::pair start_only(lock.start_ts, uint64_t{0});
  if (!resolved_.contains(start_only) && !committed_.contains(start_only)) return false;
  const TxnId txn = lock.txn();
  if (options_.known == nullptr || txn == last_unique_) return false;
  if (options_.known->shared_starts.Note(txn)) return true;
  last_unique_ = txn;
  return false;
}

kvrpcpb::KvPair SnapshotRead::Failed(KeyError error) {
  reader_->GiveOut(error.ByteSizeLong());
  kvrpcpb::KvPair pair;
  *pair.mutable_error() = std::move(error);
  return pair;
}

}  // namespace tikv::server
