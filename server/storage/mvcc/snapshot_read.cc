#include "server/storage/mvcc/snapshot_read.h"

namespace tikv::server {

SnapshotRead::SnapshotRead(MvccReader* reader, const kvrpcpb::Context& context,
                           SnapshotOptions options)
    : reader_(reader),
      options_(options),
      level_(context.isolation_level()),
      resolved_(context.resolved_locks().begin(), context.resolved_locks().end()),
      committed_(context.committed_locks().begin(), context.committed_locks().end()) {}

void SnapshotRead::Scan(bool reverse, absl::FunctionRef<bool(kvrpcpb::KvPair)> take) {
  KeyCursor locked(reader_, engine::Cf::kLock, reverse);
  KeyCursor written(reader_, engine::Cf::kWrite, reverse);
  const auto is_next = [reverse](const TxnKey* key, const TxnKey* other) {
    if (key == nullptr || other == nullptr) return key != nullptr;
    return reverse ? key->plain >= other->plain : key->plain <= other->plain;
  };
  while (locked.key() != nullptr || written.key() != nullptr) {
    const bool has_lock = is_next(locked.key(), written.key());
    const bool has_versions = is_next(written.key(), locked.key());
    auto pair = has_lock ? Get(*locked.key()) : Read(*written.key(), std::nullopt);
    if (pair && !take(*std::move(pair))) return;
    if (has_lock) locked.Next();
    if (has_versions) written.Next();
  }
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
