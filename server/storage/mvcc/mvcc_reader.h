// MvccReader: the locks, versions and values of a region at one moment.
#pragma once

#include <absl/functional/function_ref.h>

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "server/codec/records.h"
#include "server/storage/mvcc/memory_locks.h"
#include "server/storage/mvcc/txn_key.h"
#include "server/storage/scheduler/read_scheduler.h"

namespace tikv::server {

// A write record and where it stands.
struct Version : WriteRecord {
  uint64_t commit_ts = 0;
};

// What a key's versions say of one transaction.
struct TxnHistory {
  uint64_t commit_ts = 0;  // 0: not committed.
  bool secondary = false;  // As in the commit's record.
  bool rolled_back = false;
  std::optional<Version> newest;  // Of any transaction and type.

  bool ended() const { return commit_ts != 0 || rolled_back; }
};

// The first failure (of the engine, a damaged record, a bound of the turn) sticks: from then on
// nothing is found, and whoever made the reader must discard all that was concluded from it.  So
// the rules of transactions need not speak of failures.  Not thread-safe.
class MvccReader {
 public:
  // Only keys in `span` and in the region may be asked for.  The others must outlive the reader.
  // `memory_locks` are in key order.  Without them it sees stored locks only, which is enough to
  // read values.
  MvccReader(const RegionView* view, KeySpan span, ReadScheduler* reads, ReadTurn* turn,
             std::span<const MemoryLock> memory_locks = {})
      : view_(view),
        span_(std::move(span)),
        reads_(reads),
        turn_(turn),
        memory_locks_(memory_locks) {}

  // A reader of a part of the span that sees stored locks only.  Its failure is its own.
  MvccReader Narrow(KeySpan span) const { return {view_, std::move(span), reads_, turn_}; }

  // The stored lock, or else a valid one in memory.
  std::optional<LockRecord> Lock(const TxnKey& key);
  std::optional<LockRecord> StoredLock(const TxnKey& key);
  // The transaction's own lock, which may be its part of a shared lock.
  std::optional<LockRecord> LockOf(const TxnKey& key, uint64_t start_ts);

  // From `ts` down, while `visit` says true; which must not walk versions itself.
  void WalkVersions(const TxnKey& key, uint64_t ts, absl::FunctionRef<bool(Version&)> visit);
  // The first of those.
  std::optional<Version> Newest(const TxnKey& key, uint64_t ts = kMaxTimestamp);
  // The put that a read at `ts` sees; nothing when the key does not exist then.
  std::optional<Version> Visible(const TxnKey& key, uint64_t ts = kMaxTimestamp);
  // The hint for a record that is to be written at `commit_ts`.  REQUIRES: commit_ts > 0.
  LastChange LastChangeBelow(const TxnKey& key, uint64_t commit_ts);
  std::optional<WriteRecord> WriteAt(const TxnKey& key, uint64_t commit_ts);
  TxnHistory History(const TxnKey& key, uint64_t start_ts);

  // The value of a put's lock or version; counts as given out.
  template <class Record>
  std::string Value(const TxnKey& key, const Record& put) {
    std::string value = put.short_value ? *put.short_value : LongValue(key, put.start_ts);
    GiveOut(key.plain.size() + value.size());
    return value;
  }
  // Whether a read of the key at `ts` would need no disk.  It does not affect this reader.
  bool IsCached(const TxnKey& key, uint64_t ts) const;
  // Counts so many bytes towards the bound on a result.
  void GiveOut(size_t bytes);
  // Counts a visit to a record against the turn's time.  False once the reader has failed.
  bool Spend(size_t bytes);
  // For a run of deleted keys.
  void CountSkipped(uint64_t keys) { reads_->CountSkipped(*view_, keys); }

  const RegionView& view() const { return *view_; }
  const KeySpan& span() const { return span_; }
  const engine::ReadOptions& options() const { return turn_->options; }
  const StorageLimits& limits() const { return reads_->limits(); }
  // The total size of the shared locks read so far.  Changing one rewrites all of it.
  size_t shared_lock_bytes() const { return shared_lock_bytes_; }
  bool failed() const { return static_cast<bool>(failure_); }
  void Fail(StorageError error);           // An empty one changes nothing.
  void Check(const absl::Status& status);  // Fails with the engine's error, or with a cache miss.
  StorageError TakeFailure() { return std::move(failure_); }

 private:
  friend class KeyCursor;

  template <class Record>
  std::optional<Record> Decode(const TxnKey& key, std::string_view bytes);
  bool Get(engine::Cf cf, std::string_view key, engine::PinnedValue* value);
  std::string LongValue(const TxnKey& key, uint64_t start_ts);
  std::unique_ptr<engine::Iterator> NewIterator(engine::Cf cf) const;
  // Whether it stands at an entry, and the turn has time for that.
  bool Visit(const engine::Iterator& it);

  const RegionView* const view_;
  const KeySpan span_;
  ReadScheduler* const reads_;
  ReadTurn* const turn_;
  const std::span<const MemoryLock> memory_locks_;
  std::unique_ptr<engine::Iterator> versions_;  // Made when needed.
  std::string seek_key_;                        // Reused.
  const engine::Iterator* locks_ = nullptr;     // Of the newest open KeyCursor over locks.
  size_t visits_ = 0;
  size_t given_bytes_ = 0;
  size_t shared_lock_bytes_ = 0;
  StorageError failure_;
};

// The keys in the reader's span that have a lock (family lock) or versions (family write), each
// once.  Passes over what raw clients have put there.  A forward cursor includes the locks in
// memory.  The reader takes the current key's lock from the cursor, without a lookup.
class KeyCursor {
 public:
  KeyCursor(MvccReader* reader, engine::Cf cf, bool reverse = false);
  ~KeyCursor();

  const TxnKey* key() const;  // Null at the end.
  void Next();                // REQUIRES: not at the end.

 private:
  void Settle();
  void SkipInvalid();

  MvccReader* const reader_;
  const size_t suffix_bytes_;
  const bool reverse_;
  const std::unique_ptr<engine::Iterator> it_;
  std::optional<TxnKey> stored_;           // Where `it_` is.
  std::span<const MemoryLock> in_memory_;  // Those still ahead.
};

}  // namespace tikv::server
