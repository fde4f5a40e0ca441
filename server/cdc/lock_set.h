// LockSet: the prewritten locks in a subscription's range, which hold its resolved timestamp back.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "lib/engine/engine.h"
#include "server/codec/records.h"
#include "server/port/write_command.h"
#include "server/storage/mvcc/pushed_transactions.h"

namespace tikv::server::cdc {

// Bytes that several owners on one strand share.
struct MemoryBudget {
  bool Fits(size_t bytes) const {
    return used + bytes <= limit && (whole == nullptr || whole->Fits(bytes));
  }
  void Take(size_t bytes) {
    for (MemoryBudget* budget = this; budget != nullptr; budget = budget->whole)
      budget->used += bytes;
  }
  void Return(size_t bytes) {
    for (MemoryBudget* budget = this; budget != nullptr; budget = budget->whole)
      budget->used -= bytes;
  }

  size_t limit = 0;
  size_t used = 0;
  MemoryBudget* whole = nullptr;  // That this one is a part of, if any.
};

// Large transactions get only half of the budget, and its last quarter is kept for the first lock
// of each transaction.  Of the locks beyond that it keeps one for each transaction while there is
// room, and the oldest of the rest.  It keeps those for good: whoever finds one gone must start
// over.  Not thread-safe.
class LockSet {
 public:
  // A lock of a put or a delete.
  struct Lock {
    std::string data_key;
    uint64_t start_ts = 0;
    bool stands_for_others = false;  // Then no push moves the limit.
  };

  explicit LockSet(MemoryBudget* budget) : budget_(*budget) {}
  ~LockSet() { Clear(); }
  LockSet(const LockSet&) = delete;
  LockSet& operator=(const LockSet&) = delete;

  // Adds the locks in a range of data keys.
  absl::Status Load(const engine::Reader& snapshot, std::string lower, std::string upper);
  // Follows an operation on the lock family.
  void Apply(const WriteOperation& operation);
  void Clear();

  // How far the resolved timestamp may go; UINT64_MAX without locks.
  uint64_t Limit(const PushedTransactions& pushed) const;
  // A lock that sets the limit.  REQUIRES: there is one.  May visit all.
  Lock Limiting(const PushedTransactions& pushed) const;

 private:
  using ByKey = std::map<std::string, TxnId, std::less<>>;
  // Of one transaction.
  struct Locks {
    size_t tracked = 0;
    uint64_t floor = 0;     // The lowest commit_floor that one of them has had.
    std::string untracked;  // The data key of one that did not fit, if any.
  };
  using ByTxn = std::map<TxnId, Locks>;

  void Add(std::string_view data_key, std::string_view record);
  void AddUntracked(std::string_view data_key, TxnId txn, uint64_t floor);
  void Erase(ByKey::iterator first, ByKey::iterator last);
  // The limit, and the transaction that sets it.
  std::pair<uint64_t, ByTxn::const_iterator> Lowest(const PushedTransactions& pushed) const;

  MemoryBudget& budget_;
  ByKey by_key_;
  // The primary hash 0, which is never pushed, stands for the rest of the untracked locks.
  ByTxn by_txn_;
  size_t untracked_txns_ = 0;
  size_t untracked_bytes_ = 0;
  std::optional<TxnId> rest_;
};

}  // namespace tikv::server::cdc
