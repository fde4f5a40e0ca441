#include "pd/schedule/matching.h"

#include "lib/base/check.h"

namespace tikv::pd {

// Successive longest paths. The items so far are matched optimally, and for the next one:
//  1. Find, for each bin, the best chain of displacements that puts one more item into it
//     (Bellman-Ford; an optimal matching has no cycle that gains).
//  2. Carry out the best chain that ends in a bin with room. "None" is a bin that always has room.
std::vector<size_t> MatchToBins(const std::vector<std::optional<int64_t>>& weights,
                                std::vector<size_t> capacities) {
  const size_t none = capacities.size();
  CHECK(none > 0 && weights.size() % none == 0);
  const auto weight = [&](size_t item, size_t bin) {
    return bin == none ? std::optional<int64_t>(0) : weights[item * none + bin];
  };
  struct Chain {
    std::optional<int64_t> gain;
    size_t last_item = 0;  // The one that enters the bin.
  };
  std::vector<Chain> chains(none + 1);
  std::vector<size_t> bin_of(weights.size() / none, none);
  for (size_t next = 0; next < bin_of.size(); ++next) {
    for (size_t bin = 0; bin <= none; ++bin) chains[bin] = {weight(next, bin), next};
    bool improved = true;
    for (size_t round = 0; improved; ++round) {
      CHECK_LE(round, none + 1) << "the matching was not optimal";
      improved = false;
      for (size_t item = 0; item < next; ++item) {
        const size_t from = bin_of[item];
        if (from == none || !chains[from].gain) continue;
        const int64_t displaced = *chains[from].gain - *weight(item, from);
        for (size_t to = 0; to <= none; ++to) {
          const std::optional<int64_t> there = weight(item, to);
          if (!there || displaced + *there <= chains[to].gain) continue;
          chains[to] = {displaced + *there, item};
          improved = true;
        }
      }
    }
    size_t end = none;
    for (size_t bin = 0; bin < none; ++bin) {
      if (capacities[bin] > 0 && chains[bin].gain > chains[end].gain) end = bin;
    }
    if (end != none) --capacities[end];
    while (chains[end].last_item != next) std::swap(end, bin_of[chains[end].last_item]);
    bin_of[next] = end;
  }
  return bin_of;
}

}  // namespace tikv::pd
