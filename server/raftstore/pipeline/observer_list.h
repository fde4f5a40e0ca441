// ObserverList: the features that follow a store's replicas.
#pragma once

#include <array>
#include <atomic>

#include "lib/base/check.h"
#include "server/port/region_observer.h"

namespace tikv::server {

// Thread-safe.  It only grows, so the raftstore's threads read it without a lock.
class ObserverList {
 public:
  void Add(RegionObserver* observer) {
    const size_t slot = size_++;
    CHECK_LT(slot, observers_.size());
    observers_[slot] = observer;
  }
  template <typename Visitor>
  void ForEach(Visitor visit) const {
    for (const auto& slot : observers_) {
      if (RegionObserver* observer = slot.load(std::memory_order_acquire)) visit(observer);
    }
  }

  void SetFencer(ReadFencer* fencer) { fencer_ = fencer; }
  ReadFencer* fencer() const { return fencer_; }  // May be null.

 private:
  std::array<std::atomic<RegionObserver*>, 4> observers_{};
  std::atomic<size_t> size_{0};
  std::atomic<ReadFencer*> fencer_{nullptr};
};

}  // namespace tikv::server
