// MvccWriter: the changes that one command makes to locks, versions and values.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "server/port/write_command.h"
#include "server/storage/mvcc/key_error.h"
#include "server/storage/mvcc/mvcc_reader.h"
#include "server/storage/mvcc/pushed_transactions.h"

namespace tikv::server {

// A lock that is gone once the changes are applied.
struct ReleasedLock {
  std::string key;  // Plain.
  uint64_t start_ts = 0;
  uint64_t commit_ts = 0;      // 0: it was not committed.
  bool others_remain = false;  // The lock was shared, and other transactions still hold it.
};

// To be applied together or not at all.
struct MvccChanges {
  WriteCommand command;
  std::vector<ReleasedLock> released;
  // If the command has no other operations, these may go into MemoryLocks in its place.
  std::vector<MemoryLock> may_stay_in_memory;
  // What MemoryLocks must forget once the command is applied: encoded keys, and a deleted span.
  std::vector<std::string> left_memory;
  std::optional<KeySpan> deleted;
  bool has_long_values = false;
};

// The caller holds the latches of all keys.  The reader does not see what is written here, and
// fails with RaftEntryTooLarge once that exceeds `max_bytes`.  Not thread-safe.
class MvccWriter {
 public:
  MvccWriter(MvccReader* reader, const PushedTransactions* pushed, size_t max_bytes)
      : reader_(reader), pushed_(pushed), max_bytes_(max_bytes) {}

  // What to do with a commit timestamp that a reader or an observer has already passed.
  enum class IfPassed : bool {
    kRefuse,  // With CommitTsExpired.
    // Commit at the lowest timestamp that is left.  For a transaction that is decided: its client
    // chose the timestamp before it had all its locks, and a refusal would leave them for ever.
    kPostpone,
  };

  // The ends of a transaction on one key (Percolator, section 2.2); both may be repeated.
  // TxnLockNotFound when it was rolled back or never came.
  Refusal Commit(const TxnKey& key, uint64_t start_ts, uint64_t commit_ts, IfPassed if_passed);
  // Leaves a record that stops a late prewrite.  `protect` where the fate of the transaction hangs
  // on that record.  "Committed" when it is.
  Refusal Rollback(const TxnKey& key, uint64_t start_ts, bool protect);

  // A lock that is `shared` joins or leaves the key's other holders; any other is the whole record.
  // One command must not do both to a key.
  void PutLock(const TxnKey& key, const LockRecord& lock);
  void Unlock(const TxnKey& key, const LockRecord& lock, uint64_t commit_ts = 0);
  // As PutLock, but the lock need not be replicated.
  // REQUIRES: it is an exclusive pessimistic lock, and the key has no stored lock.
  void PutMemoryLock(const TxnKey& key, const LockRecord& lock);
  // Stores the key's lock if it is in memory and still valid.
  void ReplicateMemoryLock(const TxnKey& key);
  // Into the lock if it is short.
  void PutValue(const TxnKey& key, std::string_view value, LockRecord* lock);
  // Replaces the transaction's `earlier` lock, and drops that lock's value unless it is
  // overwritten.
  void ReplaceLock(const TxnKey& key, const LockRecord& earlier, const LockRecord& lock);
  // What the lock intends becomes a version.  `may_overlap`: the key may have the rollback record
  // of a transaction that began at `commit_ts`.  It cannot if PD gave that timestamp to this one.
  void PutVersion(const TxnKey& key, const LockRecord& lock, uint64_t commit_ts, bool may_overlap);
  // Deletes garbage, which makes this a command of CommandKind::kGc.
  void CollectVersion(const TxnKey& key, const Version& version);
  // REQUIRES: not empty, and with both bounds.
  void DeleteSpan(const KeySpan& span, bool has_lookalikes);

  size_t byte_size() const { return changes_.command.byte_size(); }
  const WriteCommand& command() const { return changes_.command; }
  MvccChanges TakeChanges();
  // Forgets all changes so far.
  void Discard();

 private:
  // The key's shared lock as this command has left it; without holders if there is none.
  LockRecord& SharedLock(const TxnKey& key);
  void DeleteVersion(const TxnKey& key, const Version& version);
  void PutRollback(const TxnKey& key, const WriteRecord& record);
  void DeleteLapsedRollback(const TxnKey& key, uint64_t below_ts);
  template <class Record>
  void DeleteValue(const TxnKey& key, const Record& record);
  void Put(engine::Cf cf, std::string_view key, std::string_view value);

  MvccReader* const reader_;
  const PushedTransactions* const pushed_;
  const size_t max_bytes_;
  MvccChanges changes_;
  // By encoded key.  Written once, at the end, because a command may change many holders of one.
  std::map<std::string, LockRecord> shared_locks_;
};

}  // namespace tikv::server
