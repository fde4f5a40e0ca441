// DeletionGate: keeps a raw range deletion from erasing a transaction's long value.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>

#include "lib/base/strong_id.h"

namespace tikv::server {

// A deletion reads its range before it is proposed, and would miss a value that is written in
// between.  Each side enters first and looks for the other afterwards, so at least one sees the
// other.  Regions share counters, so a side may also be seen where it is not.  Thread-safe.
class DeletionGate {
 public:
  enum Side : uint8_t { kValues, kDeletion };
  struct Leave {
    void operator()(std::atomic<uint32_t>* count) const { --*count; }
  };
  // Its holder is inside until it is destroyed.
  using Pass = std::unique_ptr<std::atomic<uint32_t>, Leave>;

  Pass Enter(RegionId region, Side side) {
    std::atomic<uint32_t>& count = counts_[region.value % kSlots][side];
    ++count;
    return Pass(&count);
  }
  bool Has(RegionId region, Side side) const { return counts_[region.value % kSlots][side] != 0; }

 private:
  static constexpr size_t kSlots = 1'021;  // A prime, since ids rise in even steps.

  std::array<std::array<std::atomic<uint32_t>, 2>, kSlots> counts_{};
};

}  // namespace tikv::server
