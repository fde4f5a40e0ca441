#include "server/storage/mvcc/snapshot_read.h"

#include <algorithm>

namespace tikv::server {

SnapshotRead::SnapshotRead(MvccReader* reader, const kvrpcpb::Context& context,
                           SnapshotOptions options)
    : reader_(reader),
      options_(options),
      level_(context.isolation_level()),
      resolved_(context.resolved_locks().begin(), context.resolved_locks().end()),
      committed_(context.committed_locks().begin(), context.committed_locks().end()) {}

// Every commit leaves a tombstone in the lock family, and an iterator steps over all of them until
// it finds a lock.  So the rows are read first, and locks are looked for only as far as the rows
// reach.
void SnapshotRead::Scan(bool reverse, uint64_t wanted,
                        absl::FunctionRef<bool(kvrpcpb::KvPair&)> take) {
  constexpr uint64_t kMaxWindowRows = 1024;
  KeySpan rest = reader_->span();
  VersionCursor cursor(reader_, rest, reader_->options(), options_.ts, reverse);
  std::vector<kvrpcpb::KvPair> rows;
  for (bool more = true; more;) {
    rows.clear();
    more = ReadRows(&cursor, std::clamp<uint64_t>(wanted, 1, kMaxWindowRows), &rows);
    wanted -= std::min<uint64_t>(wanted, rows.size());
    KeySpan window = rest;
    if (more && reverse) rest.upper = window.lower = TxnKey(cursor.key()).encoded;
    if (more && !reverse) rest.lower = window.upper = TxnKey(cursor.key()).End();
    more &= MergeLocks(std::move(window), reverse, rows, take);
  }
}

// Reads without regard to locks.  False if the cursor has reached its end.
bool SnapshotRead::ReadRows(VersionCursor* cursor, size_t count,
                            std::vector<kvrpcpb::KvPair>* rows) {
  rows->reserve(count);
  constexpr size_t kMaxInvisibleKeys = 1024;  // A lock before them may already end the scan.
  for (size_t visits = 0; rows->size() < count && visits < count + kMaxInvisibleKeys; ++visits) {
    if (!cursor->Next()) return false;
    const std::string_view key = cursor->key();
    std::string_view value;
    if (level_ == kvrpcpb::RCCheckTS && cursor->has_newer_version()) {
      if (auto conflict = Read(TxnKey(key), std::nullopt))
        rows->emplace_back(*std::move(conflict)).set_key(std::string(key));
    } else if (cursor->exists()) {
      if (!options_.key_only) value = cursor->value();
      reader_->GiveOut(key.size() + value.size());
      kvrpcpb::KvPair& pair = rows->emplace_back();
      pair.set_key(key.data(), key.size());
      pair.set_value(value.data(), value.size());
    }
    if (!reader_->Spend(value.size())) return false;
  }
  return true;
}

// Passes the rows to `take`, but for a key with a lock that matters, what the lock says.
bool SnapshotRead::MergeLocks(KeySpan window, bool reverse, std::span<kvrpcpb::KvPair> rows,
                              absl::FunctionRef<bool(kvrpcpb::KvPair&)> take) {
  MvccReader locks = reader_->Narrow(std::move(window));
  auto row = rows.begin();
  bool more = !reader_->failed();
  const auto take_rows_before = [&](const TxnKey* key) {
    for (; more && row != rows.end(); ++row) {
      if (key != nullptr && (reverse ? row->key() <= key->plain : row->key() >= key->plain)) break;
      if (row->has_error()) row->clear_key();  // It was set only for this merge.
      more = take(*row);
    }
  };
  for (KeyCursor cursor(&locks, engine::Cf::kLock, reverse); cursor.key() != nullptr;
       cursor.Next()) {
    const TxnKey& key = *cursor.key();
    take_rows_before(&key);
    const std::optional<LockRecord> lock = locks.StoredLock(key);
    if (more && lock && Matters(key, *lock)) {
      if (row != rows.end() && row->key() == key.plain) ++row;
      if (auto pair = ReadLocked(key, *lock)) more = take(*pair) && !reader_->failed();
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
  if (!committed_.contains(lock.start_ts) || options_.need_commit_ts) {
    return Failed(KeyIsLocked(key, lock));
  }
  if (lock.type == RecordType::kDelete) return std::nullopt;
  return PairOf(key, lock);
}

bool SnapshotRead::Matters(const TxnKey& key, const LockRecord& lock) const {
  if (level_ == kvrpcpb::RC || !ChangesValue(lock.type) || resolved_.contains(lock.start_ts)) {
    return false;
  }
  if (level_ == kvrpcpb::RCCheckTS) return true;
  // While its primary is locked a transaction has not committed, unless it does so asynchronously.
  if (options_.ts == kMaxTimestamp) return lock.primary != key.plain || lock.async_commit;
  return lock.start_ts <= options_.ts && lock.min_commit_ts <= options_.ts;
}

kvrpcpb::KvPair SnapshotRead::Failed(KeyError error) {
  reader_->GiveOut(error.ByteSizeLong());
  kvrpcpb::KvPair pair;
  *pair.mutable_error() = std::move(error);
  return pair;
}

}  // namespace tikv::server
