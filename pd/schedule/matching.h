// Weighted matching of items to bins of limited capacity, such as replicas to rules.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace tikv::pd {

// Puts each item into at most one bin so that the sum of the weights is greatest.
// `weights[item * capacities.size() + bin]` is nullopt where the item does not fit. Returns each
// item's bin, or `capacities.size()` for none. Takes O(items^2 * bins^2) steps at worst.
// REQUIRES: there is a bin.
std::vector<size_t> MatchToBins(const std::vector<std::optional<int64_t>>& weights,
                                std::vector<size_t> capacities);

}  // namespace tikv::pd
