// Who holds a snapshot, so that files go only when nobody looks at them any more.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <set>

#include "lib/base/check.h"
#include "lib/base/mutex.h"
#include "lib/base/sharded.h"

namespace tikv::engine {

// Thread-safe.  Each thread takes its tickets from one shard, which is mostly its own.
class SnapshotTickets {
 public:
  struct Ticket {
    size_t shard = 0;
    uint64_t serial = 0;
  };

  using Serials = std::array<uint64_t, Sharded<int>::kCount>;  // One for each shard.

  // Before the snapshot is taken.
  Ticket Take() {
    static thread_local char mark;  // Its address tells threads apart.
    const size_t index = Sharded<Shard>::IndexOf(reinterpret_cast<uintptr_t>(&mark));
    Shard& shard = shards_[index];
    const MutexLock lock(&shard.mutex);
    shard.live.insert(shard.live.end(), ++shard.last);
    return {index, shard.last};
  }

  // After the snapshot is released; on any thread.
  void Return(Ticket ticket) {
    {
      Shard& shard = shards_[ticket.shard];
      const MutexLock lock(&shard.mutex);
      const size_t erased = shard.live.erase(ticket.serial);
      CHECK_EQ(erased, 1u) << "a snapshot ticket was returned twice";
    }
    // A waiter that is not counted yet will see the ticket gone.
    if (waiting_ == 0) return;
    const std::lock_guard lock(wait_mutex_);
    returned_.notify_all();
  }

  // The last tickets that have been taken so far.
  Serials Issued() {
    Serials last;
    for (size_t i = 0; i < last.size(); ++i) {
      Shard& shard = shards_[i];
      const MutexLock lock(&shard.mutex);
      last[i] = shard.last;
    }
    return last;
  }

  bool AreBackUpTo(const Serials& last) {
    for (size_t i = 0; i < last.size(); ++i) {
      Shard& shard = shards_[i];
      const MutexLock lock(&shard.mutex);
      if (!shard.live.empty() && *shard.live.begin() <= last[i]) return false;
    }
    return true;
  }

  // Whether all that are out now are back within `patience`.  Later ones do not matter.
  bool WaitForAll(std::chrono::milliseconds patience) {
    const Serials last = Issued();
    std::unique_lock lock(wait_mutex_);
    ++waiting_;
    const bool all = returned_.wait_for(lock, patience, [&] { return AreBackUpTo(last); });
    --waiting_;
    return all;
  }

 private:
  struct Shard {
    Mutex mutex;
    std::set<uint64_t> live ABSL_GUARDED_BY(mutex);
    uint64_t last ABSL_GUARDED_BY(mutex) = 0;
  };

  Sharded<Shard> shards_;
  std::atomic<int> waiting_{0};
  std::mutex wait_mutex_;  // Taken before a shard's, and only while somebody waits.
  std::condition_variable returned_;
};

}  // namespace tikv::engine
