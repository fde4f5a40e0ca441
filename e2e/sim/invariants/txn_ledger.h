// What transactional clients asked for and were told, checked against what the stores recorded.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "e2e/sim/invariants/mvcc_ledger.h"

namespace tikv::sim {

// Keys with their values, in the order in which a client returned them.
using KeyValues = std::vector<std::pair<std::string, std::string>>;

// Up to `limit` pairs of [start, end).  An empty `end` is no bound.
struct ScanRange {
  std::string start;
  std::string end;
  uint32_t limit = UINT32_MAX;
  bool reverse = false;
  bool key_only = false;
};

// I25, I29, I30, I31 and I35 of README.md; its MvccLedger checks the rest.  Clients report each
// result as soon as they have it.  A read must match the versions committed so far, and no version
// may be committed below it afterwards.  Not thread-safe.
class TxnLedger {
 public:
  // Who reads.  A transaction also sees its own writes.
  struct Reader {
    uint64_t ts = 0;
    bool is_txn = true;  // False: a snapshot of the past.
  };
  enum class Write { kPut, kInsert, kDelete };

  TxnLedger(Violate violate, std::function<uint64_t()> safe_point);
  TxnLedger(const TxnLedger&) = delete;
  TxnLedger& operator=(const TxnLedger&) = delete;

  MvccLedger& mvcc() { return mvcc_; }
  // The newest commit timestamp that any client was told.
  uint64_t acknowledged() const { return acknowledged_; }
  // Commits by protocol, and collected versions.
  std::map<std::string, uint64_t> Counts() const;

  // `acknowledged_before` is acknowledged() from before the client asked for `start_ts`.
  void OnBegin(uint64_t start_ts, uint64_t acknowledged_before);
  void OnRead(Reader reader, const std::vector<std::string>& keys, const KeyValues& found);
  void OnScan(Reader reader, const ScanRange& range, const KeyValues& found);
  // The key may have no other commit between `ts` and the transaction's own.  `ts` is the
  // for_update_ts of a pessimistic lock, and otherwise `start_ts`.  `found` is null if it did not
  // read.
  void OnLock(uint64_t start_ts, uint64_t ts, const std::string& key, const KeyValues* found);
  // One of its lock requests has waited for longer than the plan allows.
  void OnLockWaitOverdue(uint64_t start_ts) {
    Fail("I34", start_ts, "its lock wait is ended by neither a release nor a deadlock");
  }
  void OnWrite(uint64_t start_ts, Write write, const std::string& key, const std::string& value);

  // `causal`: the client does not ask for external consistency.
  void OnCommitCalled(uint64_t start_ts, bool causal);
  // `commit_ts` is 0 if the client had nothing to commit.
  void OnCommitted(uint64_t start_ts, uint64_t commit_ts);
  // The client was told that the transaction will never commit.
  void OnFailed(uint64_t start_ts);
  // `ambiguous`: a request that may commit the transaction has had no definite answer.
  void OnUndetermined(uint64_t start_ts, bool ambiguous);

 private:
  // What a client wants to happen to a key.
  struct Intent {
    server::RecordType type = server::RecordType::kLock;
    std::string value;
    bool must_be_new = false;
    uint64_t locked_at = 0;  // 0: not locked.

    // An insert that was deleted again need not leave a record.
    bool optional() const { return must_be_new && type == server::RecordType::kDelete; }
  };
  struct Txn {
    std::map<std::string, Intent> intents;
    bool committing = false;
    bool failed = false;
    uint64_t after = 0;  // Its commit_ts must not lie below.
  };

  void Fail(std::string_view invariant, uint64_t ts, const std::string& what);
  const Intent* OwnWrite(Reader reader, const std::string& key) const;
  void CheckValue(Reader reader, uint64_t ts, const std::string& key, const KeyValues& found);
  void OnStoresCommit(const MvccLedger::Txn& stored);
  void CheckWrite(const MvccLedger::Txn& stored, const std::string& key, const Intent& intent);
  // A timestamp at or above `ts` at which the key was read; 0 if there is none.
  uint64_t ReadAtOrAbove(const std::string& key, uint64_t ts) const;

  const Violate violate_;
  MvccLedger mvcc_;
  std::map<uint64_t, Txn> txns_;             // By start_ts.
  std::map<std::string, uint64_t> read_at_;  // The newest point read of each key.
  // What scans have covered, as [start, end), by their timestamps.
  std::multimap<uint64_t, std::pair<std::string, std::string>> scans_;
  uint64_t acknowledged_ = 0;
  std::map<MvccLedger::Protocol, uint64_t> commits_;
};

}  // namespace tikv::sim
