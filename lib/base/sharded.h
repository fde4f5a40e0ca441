// Sharded: one structure split into independent parts, so that threads rarely meet at a lock.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace tikv {

// kCount instances of `Shard`, each on cache lines of its own.  A Shard does its own locking.
template <class Shard>
class Sharded {
 public:
  static constexpr int kBits = 5;
  static constexpr size_t kCount = size_t{1} << kBits;

  // Spreads ids that differ by a constant step, as region ids do.  The same in every run.
  static constexpr size_t IndexOf(uint64_t id) {
    return (id * 0x9E3779B97F4A7C15u) >> (64 - kBits);
  }

  Shard& Of(uint64_t id) { return shards_[IndexOf(id)].shard; }
  const Shard& Of(uint64_t id) const { return shards_[IndexOf(id)].shard; }
  // REQUIRES: index < kCount.
  Shard& operator[](size_t index) { return shards_[index].shard; }

 private:
  struct alignas(64) Padded {
    Shard shard;
  };
  std::array<Padded, kCount> shards_;
};

}  // namespace tikv
