// Published: a value that rarely changes, and that every request reads.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "lib/base/mutex.h"

namespace tikv::access {

// Each thread caches the value with its own reference count, so readers write to no shared memory.
// An old value lives until each thread that has read it reads again or ends.  Thread-safe.
template <class T>
class Published {
 public:
  void Set(std::shared_ptr<const T> value) {
    static std::atomic<uint64_t> last_stamp{0};  // Of all instances, which share the caches.
    const MutexLock lock(&mutex_);
    value_ = std::move(value);
    stamp_ = ++last_stamp * 2 + (value_ == nullptr ? 0 : 1);
  }

  // 0 at first, and higher after each Set.
  uint64_t stamp() const { return stamp_; }
  bool empty() const { return stamp_ % 2 == 0; }
  std::shared_ptr<const T> Get() const {
    if (empty()) return nullptr;
    thread_local uint64_t cached_stamp = 0;
    thread_local std::shared_ptr<const T> cached;
    if (cached_stamp != stamp_) {
      const MutexLock lock(&mutex_);
      cached = {std::make_shared<std::shared_ptr<const T>>(value_), value_.get()};
      cached_stamp = stamp_;
    }
    return cached;
  }

 private:
  mutable Mutex mutex_;
  std::shared_ptr<const T> value_ ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> stamp_{0};  // Even while the value is null.
};

}  // namespace tikv::access
