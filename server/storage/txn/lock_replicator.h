// LockReplicator: writes the locks that are due in MemoryLocks through Raft.
#pragma once

#include <atomic>
#include <chrono>

#include "lib/env/executor.h"
#include "server/storage/mvcc/memory_locks.h"

namespace tikv::server {

class TxnStorage;

// Its timer runs only while there are locks in memory.  Thread-safe; `strand` is stopped before it
// is destroyed.
class LockReplicator {
 public:
  static constexpr std::chrono::milliseconds kInterval{100};

  LockReplicator(TxnStorage* storage, MemoryLocks* locks, Clock* clock, Executor* strand)
      : storage_(storage), locks_(locks), clock_(clock), strand_(strand) {}

  // To be called after locks were added.
  void Arm();

 private:
  void OnTimer();

  TxnStorage* const storage_;
  MemoryLocks* const locks_;
  Clock* const clock_;
  Executor* const strand_;
  std::atomic<bool> armed_{false};
};

}  // namespace tikv::server
