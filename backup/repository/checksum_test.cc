#include "backup/repository/checksum.h"

#include <gtest/gtest.h>

#include <bitset>
#include <random>

namespace tikv::client {
namespace {

constexpr size_t kTestKeys = 20;

// The first and the last bound are open.
std::string Bound(size_t n) {
  return n % kTestKeys == 0 ? "" : std::string(1, static_cast<char>('a' + n));
}

std::bitset<kTestKeys> Members(const RangeSet& set) {
  std::bitset<kTestKeys> members;
  for (size_t i = 0; i < kTestKeys; ++i) members[i] = set.Contains({Bound(i), Bound(i + 1)});
  return members;
}

TEST(ChecksumMapTest, RemovesWholeSegmentsAndKeepsTheRestRight) {
  for (unsigned seed = 0; seed < 500; ++seed) {
    std::mt19937_64 random(seed);
    const auto around = [&](size_t key) {
      return KeyRange{Bound(key - std::min(key, random() % 2)),
                      Bound(std::min(kTestKeys, key + 1 + random() % 2))};
    };
    ChecksumMap map;
    std::map<size_t, Checksum> by_key;
    for (int i = 0; i < 10; ++i) {
      const size_t key = random() % kTestKeys;
      const Checksum sum{random(), 1, 1 + random() % 100};
      by_key[key] += sum;
      map.Add(around(key), sum);
    }
    map.Coarsen(6);
    ASSERT_LE(map.segments().size(), 6U) << seed;

    const RangeSet changed(around(random() % kTestKeys));
    const RangeSet removed = map.Remove(changed);
    ASSERT_EQ(Members(removed.Intersection(changed)), Members(changed)) << seed;
    Checksum rest;
    for (const auto& [key, sum] : by_key) {
      if (!Members(removed)[key]) rest += sum;
    }
    ASSERT_EQ(map.Total(), rest) << seed;
  }
}

TEST(ChecksumMapTest, MatchesAcrossDifferentBoundaries) {
  ChecksumMap fine, coarse;
  fine.Add({"a", "b"}, {1, 1, 1});
  fine.Add({"b", "c"}, {2, 1, 1});
  coarse.Add({"", "c"}, {3, 2, 2});
  EXPECT_TRUE(fine.Matches(coarse, {}));
  fine.Add({"x", ""}, {4, 1, 1});
  EXPECT_FALSE(fine.Matches(coarse, RangeSet(KeyRange{"a", "x"})));
  EXPECT_TRUE(fine.Matches(coarse, RangeSet(KeyRange{"y", "z"})));
}

}  // namespace
}  // namespace tikv::client
