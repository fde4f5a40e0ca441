// The units in which the load of regions and stores is measured.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace tikv::pd {

// Whose work it is. The leader serves a region's reads and proposes its writes; every peer, the
// leader included, applies the writes.
enum class LoadKind : uint8_t { kReadLeader, kWriteLeader, kWritePeer };
inline constexpr std::array kLoadKinds = {LoadKind::kReadLeader, LoadKind::kWriteLeader,
                                          LoadKind::kWritePeer};

// What is counted.
enum class LoadDimension : uint8_t { kByte, kKey, kQuery };
inline constexpr std::array kLoadDimensions = {LoadDimension::kByte, LoadDimension::kKey,
                                               LoadDimension::kQuery};

// The words of PD's metrics and operators.
constexpr std::string_view LoadName(LoadKind kind) {
  constexpr std::string_view kNames[] = {"read-leader", "write-leader", "write-peer"};
  return kNames[static_cast<size_t>(kind)];
}
constexpr std::string_view LoadName(LoadDimension dimension) {
  constexpr std::string_view kNames[] = {"byte", "key", "query"};
  return kNames[static_cast<size_t>(dimension)];
}

// One of the numbers in LoadRates.
struct LoadMeasure {
  LoadKind kind;
  LoadDimension dimension;
};

// Rates per second. They are integers, so that sums that are kept incrementally do not drift.
class LoadRates {
 public:
  int64_t& operator[](LoadMeasure m) { return rates_[Index(m)]; }
  int64_t operator[](LoadMeasure m) const { return rates_[Index(m)]; }

  // Add `factor` times the part of `region` that its leader carries, or that each peer does.
  void AddLeader(const LoadRates& region, int64_t factor) {
    Add(region, LoadKind::kReadLeader, factor);
    Add(region, LoadKind::kWriteLeader, factor);
  }
  void AddPeer(const LoadRates& region, int64_t factor) {
    Add(region, LoadKind::kWritePeer, factor);
  }

  bool operator==(const LoadRates&) const = default;

 private:
  static size_t Index(LoadMeasure m) {
    return static_cast<size_t>(m.kind) * kLoadDimensions.size() + static_cast<size_t>(m.dimension);
  }
  void Add(const LoadRates& other, LoadKind kind, int64_t factor) {
    for (const LoadDimension d : kLoadDimensions) (*this)[{kind, d}] += factor * other[{kind, d}];
  }

  std::array<int64_t, kLoadKinds.size() * kLoadDimensions.size()> rates_{};
};

}  // namespace tikv::pd
