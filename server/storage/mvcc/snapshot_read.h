// SnapshotRead: what a transaction sees at its timestamp.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <absl/functional/function_ref.h>

#include <optional>
#include <utility>

#include "server/storage/mvcc/key_error.h"
#include "server/storage/mvcc/known_transactions.h"
#include "server/storage/mvcc/mvcc_reader.h"
#include "server/storage/mvcc/version_cursor.h"

namespace tikv::server {

// What a read wants to know.
struct SnapshotOptions {
  uint64_t ts = 0;
  bool key_only = false;
  bool need_commit_ts = false;
  KnownTransactions* known = nullptr;  // Null: no two transactions have the same start.
};

// What a scan finds at one key: its value, or only an error.  Valid during the call that gets it.
struct ScannedPair {
  std::string_view key;
  std::string_view value;
  const KeyError* error = nullptr;
};

// Snapshot isolation: the newest version committed at or before the timestamp; a lock that may yet
// commit there is an error, unless the client has found out what becomes of it.  Level RC ignores
// locks; RCCheckTS wants nothing newer to exist.  Not thread-safe.
class SnapshotRead {
 public:
  SnapshotRead(MvccReader* reader, const kvrpcpb::Context& context, SnapshotOptions options);

  // Key and value, or only an error; nothing when the key does not exist.
  std::optional<kvrpcpb::KvPair> Get(const TxnKey& key) {
    return Read(key, reader_->StoredLock(key));
  }
  // The same for all keys of the reader's span, while `take` says true.  It is expected to take
  // `wanted` pairs.
  using Take = absl::FunctionRef<bool(const ScannedPair&)>;
  void Scan(bool reverse, uint64_t wanted, Take take);

 private:
  class Rows;
  // Start timestamps and hashes of primary keys.  The hash 0 stands for any.
  using TxnSet = absl::flat_hash_set<std::pair<uint64_t, uint64_t>>;

  bool ReadRows(VersionCursor* cursor, size_t count, Rows* rows);
  bool MergeLocks(KeySpan window, bool reverse, const Rows& rows, Take take);
  std::optional<kvrpcpb::KvPair> Read(const TxnKey& key, const std::optional<LockRecord>& lock);
  std::optional<kvrpcpb::KvPair> ReadLocked(const TxnKey& key, const LockRecord& lock);
  bool Matters(const TxnKey& key, const LockRecord& lock);
  bool MayCommitBefore(const TxnKey& key, const LockRecord& lock) const;
  bool HasAmbiguousHint(const LockRecord& lock);
  template <class Record>
  kvrpcpb::KvPair PairOf(const TxnKey& key, const Record& put);
  kvrpcpb::KvPair Failed(KeyError error);

  MvccReader* const reader_;
  const SnapshotOptions options_;
  const kvrpcpb::IsolationLevel level_;
  const bool stale_;
  // Transactions that will not commit before the read, and those that have.
  TxnSet resolved_;
  TxnSet committed_;
  TxnId last_unique_;  // Spares a scan the lookups for the further locks of a transaction.
};

}  // namespace tikv::server
