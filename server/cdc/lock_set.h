// LockSet: the prewritten locks in a subscription's range, which hold its resolved timestamp back.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "lib/engine/engine.h"
#include "server/port/write_command.h"

namespace tikv::server::cdc {

// Bytes that several owners on one strand share.
struct MemoryBudget {
  bool Fits(size_t bytes) const { return used + bytes <= limit; }

  size_t limit = 0;
  size_t used = 0;
};

// Of the locks that exceed the budget it keeps only the oldest, and keeps that for good: whoever
// finds it gone must start over.  Not thread-safe.
class LockSet {
 public:
  // A lock of a put or a delete.
  struct Lock {
    std::string data_key;
    uint64_t start_ts = 0;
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

  // UINT64_MAX without locks.
  uint64_t oldest_ts() const;
  // REQUIRES: there is one.  May visit all.
  Lock Oldest() const;

 private:
  using ByKey = std::map<std::string, uint64_t, std::less<>>;

  void Add(std::string_view data_key, uint64_t start_ts);
  void Erase(ByKey::iterator first, ByKey::iterator last);

  MemoryBudget& budget_;
  ByKey start_ts_;
  std::map<uint64_t, size_t> counts_;  // By start_ts.
  std::unique_ptr<Lock> untracked_;
};

}  // namespace tikv::server::cdc
