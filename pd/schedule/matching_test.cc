#include "pd/schedule/matching.h"

#include <gtest/gtest.h>

#include <span>

#include "lib/env/random.h"

namespace tikv::pd {
namespace {

int64_t BestOfAllMatchings(std::span<const std::optional<int64_t>> weights,
                           std::vector<size_t> room) {
  if (weights.empty()) return 0;
  const auto rest = weights.subspan(room.size());
  int64_t best = BestOfAllMatchings(rest, room);
  for (size_t bin = 0; bin < room.size(); ++bin) {
    if (!weights[bin] || room[bin] == 0) continue;
    --room[bin];
    best = std::max(best, *weights[bin] + BestOfAllMatchings(rest, room));
    ++room[bin];
  }
  return best;
}

TEST(MatchingTest, AgreesWithExhaustiveSearch) {
  Random random(1, "matching");
  for (int round = 0; round < 2'000; ++round) {
    std::vector<size_t> room(1 + random.Uniform(4));
    for (size_t& capacity : room) capacity = random.Uniform(3);
    std::vector<std::optional<int64_t>> weights(room.size() * random.Uniform(7));
    for (auto& weight : weights) {
      if (!random.OneIn(3)) weight = random.Uniform(8);
    }
    int64_t left = BestOfAllMatchings(weights, room);
    const std::vector<size_t> bins = MatchToBins(weights, room);
    for (size_t item = 0; item < bins.size(); ++item) {
      if (bins[item] == room.size()) continue;
      ASSERT_GT(room[bins[item]]--, 0u);
      left -= weights[item * room.size() + bins[item]].value();
    }
    ASSERT_EQ(left, 0) << "round " << round;
  }
}

}  // namespace
}  // namespace tikv::pd
