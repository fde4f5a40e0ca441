// Regions counted by the stores that hold their voters.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "pd/core/region.h"

namespace tikv::pd {

// The stores of one region's voters, sorted. In a joint configuration a decision needs a majority
// of both lists; otherwise `outgoing` is empty.
struct VoterSet {
  std::vector<uint64_t> incoming, outgoing;

  bool operator<(const VoterSet& other) const {
    return incoming != other.incoming ? incoming < other.incoming : outgoing < other.outgoing;
  }
};

// Many regions share a voter set, so questions about quorums need not visit each region.
// Not thread-safe.
class VoterSets {
 public:
  void Add(const RegionInfo& region);
  // REQUIRES: a region with the same peers was added.
  void Remove(const RegionInfo& region);
  void Clear();

  // The number of regions of each set; never 0.
  const std::map<VoterSet, uint64_t>& counts() const { return counts_; }
  // Grows with every change.
  uint64_t version() const { return version_; }

 private:
  std::map<VoterSet, uint64_t> counts_;
  uint64_t version_ = 0;
};

}  // namespace tikv::pd
