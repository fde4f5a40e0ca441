// What the stores have recorded about transactions, checked as each Raft entry is applied.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "e2e/sim/invariants/careless_ledger.h"
#include "e2e/sim/invariants/violation.h"
#include "lib/engine/write_batch.h"
#include "server/codec/records.h"

namespace tikv::sim {

// What one transaction does to one key.
struct KeyVersion {
  uint64_t start_ts = 0;
  server::RecordType type = server::RecordType::kLock;  // Or kPut or kDelete.
  std::string value;
};

// Imports bypass transactions, so they have keys of their own, which contain this.
inline constexpr std::string_view kImportMark = "!import/";
inline bool IsImported(std::string_view key) { return key.find(kImportMark) != key.npos; }
// Whether the ledger knows what reads of the key must find.
inline bool IsLedgered(std::string_view key) { return !IsImported(key) && !IsCareless(key); }

// I24, I26, I27, I28 and I33 of README.md.  It mirrors the three column families, and keeps every
// committed version, even after GC.
//
// A transaction counts as committed from the moment at which nobody may roll it back: when its
// primary has a commit record or, for an async commit, when all its keys are prewritten.
// Pessimistic locks prove nothing here, since a leader may keep them in memory and lose them.  Keys
// are plain. Not thread-safe.
class MvccLedger {
 public:
  enum class Protocol { kTwoPhase, kAsync, kOnePhase };

  struct Txn {
    uint64_t start_ts = 0;
    uint64_t commit_ts = 0;  // 0: not committed.
    Protocol protocol = Protocol::kTwoPhase;
    uint64_t closed_ts = 0;  // The highest that one of its keys had before it first wrote there.
    std::string primary;
    std::map<std::string, KeyVersion> writes;  // All that was ever prewritten.
    std::set<std::string> locked;              // Those of `writes` that are locked now.
    std::set<std::string> rolled_back;         // Not only those of `writes`.
  };
  // Called when a transaction commits, before its versions are added.
  using CommitListener = std::function<void(const Txn&)>;

  // `safe_point` returns the newest GC safe point that PD has stored.
  MvccLedger(Violate violate, std::function<uint64_t()> safe_point, CommitListener on_commit)
      : violate_(std::move(violate)),
        safe_point_(std::move(safe_point)),
        on_commit_(std::move(on_commit)) {}

  // The changes of one entry.
  void Apply(const engine::WriteBatch& batch);

  // 0 unless the transaction has committed.
  uint64_t CommitTsOf(uint64_t start_ts) const;
  // Of the key's newest committed version of any type; 0 if there is none.
  uint64_t LastCommitTs(const std::string& key) const;
  std::optional<std::string> ValueAt(const std::string& key, uint64_t ts) const;
  // The keys of [start, end) that have a value at `ts`, with it.  An empty `end` is no bound.
  std::map<std::string, std::string> RangeAt(const std::string& start, const std::string& end,
                                             uint64_t ts) const;
  // The puts and deletes that are committed in (after, until].
  void ForEachChange(uint64_t after, uint64_t until,
                     const std::function<void(const std::string& key, uint64_t commit_ts,
                                              const KeyVersion&)>& visit) const;
  // The keys that have a replicated lock of any type.
  std::vector<std::string> LockedKeys() const;
  // One of all keys that were ever written; "" before the first.
  std::string KeyNumber(uint64_t number) const;
  // One of the prewritten locks.
  std::optional<server::LockRecord> LockNumber(uint64_t number) const;
  const CarelessLedger& careless() const { return careless_; }
  uint64_t collected() const { return collected_; }  // Commit records that GC has removed.

  // Up to which timestamp some replica would now serve a stale read of the key.
  std::function<uint64_t(const std::string&)> closed_ts = [](const std::string&) { return 0; };
  // Is told of each imported key as it becomes visible.  The ledger does not keep those.
  std::function<void(const std::string&)> on_import = [](const std::string&) {};

 private:
  using Records = std::map<uint64_t, server::WriteRecord>;  // By commit_ts.

  struct Key {
    std::optional<server::LockRecord> lock;
    Records records;
    std::map<uint64_t, std::string> values;   // By start_ts.
    std::map<uint64_t, KeyVersion> versions;  // By commit_ts.
  };
  // What one entry does to one key.  A record that is overwritten is both removed and added.
  struct Change {
    std::optional<server::LockRecord> lock_before;
    Records added;
    Records removed;
    std::vector<uint64_t> removed_values;
  };
  // What one entry does to one transaction.
  struct Progress {
    uint64_t commit_ts = 0;
    bool commits_primary = false;
    bool commits_lock = false;
  };
  class Mirror;

  Txn& TxnOf(uint64_t start_ts);
  void Fail(std::string_view invariant, uint64_t start_ts, const std::string& key,
            std::string_view what);
  template <class Record>
  KeyVersion VersionOf(const std::string& key, const Record& record);

  void AddWrite(Txn* txn, const std::string& key, KeyVersion version);
  void CheckOldLock(const std::string& key, const Change& change);
  void CheckNewLock(const std::string& key, const Change& change);
  void TakeCommitRecord(const std::string& key, const Change& change, uint64_t commit_ts);
  void TakeRollback(const std::string& key, uint64_t start_ts, bool had_lock);
  void CheckRemovedRecords(const std::string& key, const Change& change);
  void CheckViewAtSafePoint(const std::string& key);
  void CheckLocksBelowSafePoint();
  void CheckRemovedValues(const std::string& key, const Change& change);
  void Decide(Txn* txn, const Progress& progress);
  uint64_t AsyncCommitTs(const Txn& txn) const;
  void Commit(Txn* txn, uint64_t commit_ts, Protocol protocol);

  const Violate violate_;
  const std::function<uint64_t()> safe_point_;
  const CommitListener on_commit_;
  CarelessLedger careless_{violate_};
  std::map<std::string, Key> keys_;
  std::map<uint64_t, Txn> txns_;           // By start_ts.
  std::map<uint64_t, Progress> progress_;  // Of the entry being applied, by start_ts.
  uint64_t collected_ = 0;
  uint64_t locks_checked_at_ = 0;  // A safe point.
};

}  // namespace tikv::sim
