// A directed graph of dependencies between transactions, and the search for a short cycle in it.
#pragma once

#include <cstdint>
#include <vector>

namespace tikv::sim {

// Says that the moment `from` comes before the moment `to`.
struct Dependency {
  // Bits, so that a search can be limited to a set of kinds.
  enum Kind : uint8_t {
    kLink = 0,  // Only continues a path: it is in every set, and adds nothing to a cycle's length.
    kWriteWrite = 1,
    kWriteRead = 2,
    kReadWrite = 4,  // An anti-dependency.
    kRealTime = 8,
  };

  uint32_t from = 0;
  uint32_t to = 0;
  Kind kind = kLink;
  uint32_t key = 0;  // The graph ignores these two; they are for explanations.
  uint32_t position = 0;
};

class DependencyGraph {
 public:
  // REQUIRES: the edges name only nodes below `nodes`.
  DependencyGraph(uint32_t nodes, std::vector<Dependency> edges);

  // The edges of a cycle that uses only these kinds, in order; empty if there is none.  The cycle
  // is short, but not always the shortest.  Takes linear time and no recursion.
  std::vector<Dependency> FindCycle(unsigned kinds) const;

 private:
  std::vector<Dependency> AnyCycle(unsigned kinds) const;
  // REQUIRES: `start` is on a cycle.
  std::vector<Dependency> ShortestCycleThrough(uint32_t start, unsigned kinds) const;

  std::vector<Dependency> edges_;  // Sorted by `from`.
  std::vector<uint32_t> first_;    // The edges of node n are [first_[n], first_[n + 1]).
};

}  // namespace tikv::sim
