#include "server/load/load_splitter.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

#include "lib/base/memcomparable.h"

namespace tikv::server {
namespace {

class LoadSplitterTest : public testing::Test {
 protected:
  // 4,000 raw requests a second, evenly on 20 keys from `prefix`00 on.
  static std::vector<LoadSample> Even(const std::string& prefix = "key") {
    std::vector<LoadSample> round;
    for (int i = 0; i < 20; ++i) {
      const std::string key = fmt::format("{}{:02}", prefix, i);
      round.push_back({RegionId(7), PeerId(8), 3, 200, false, true, 1, 100, key, key});
    }
    return round;
  }

  std::vector<LoadSplit> Feed(const std::vector<LoadSample>& round, int times,
                              LoadSplitter* splitter = nullptr) {
    std::vector<LoadSplit> all;
    for (int i = 0; i < times; ++i) {
      const auto splits =
          (splitter ? splitter : &splitter_)->OnRound(round, std::chrono::seconds(1), options_);
      all.insert(all.end(), splits.begin(), splits.end());
    }
    return all;
  }

  LoadSplitOptions options_;
  LoadSplitter splitter_{false};
};

TEST_F(LoadSplitterTest, HalvesARegionThatStaysHot) {
  EXPECT_TRUE(Feed(Even(), 9).empty());
  const LoadSplit split = Feed(Even(), 1).at(0);
  EXPECT_EQ(split.region, RegionId(7));
  EXPECT_EQ(split.peer, PeerId(8));
  EXPECT_EQ(split.version, 3u);
  EXPECT_EQ(split.key, "key10");
  EXPECT_EQ(splitter_.hot_regions(), 0u);
}

TEST_F(LoadSplitterTest, AQuietRoundOrANewVersionStartsAfresh) {
  Feed(Even(), 9);
  Feed({}, 1);
  EXPECT_TRUE(Feed(Even(), 9).empty());
  auto round = Even();
  for (LoadSample& sample : round) ++sample.version;
  EXPECT_TRUE(Feed(round, 9).empty());
  EXPECT_EQ(Feed(round, 1).size(), 1u);
}

TEST_F(LoadSplitterTest, EitherThresholdSufficesAndZeroSwitchesItOff) {
  options_.qps_threshold = 4001;
  EXPECT_TRUE(Feed(Even(), 10).empty());
  options_.byte_threshold = 400'000;
  EXPECT_EQ(Feed(Even(), 10).size(), 1u);
  options_.qps_threshold = options_.byte_threshold = 0;
  EXPECT_TRUE(Feed(Even(), 10).empty());
}

TEST_F(LoadSplitterTest, WaitsForEnoughSamples) {
  options_.detect_times = 1;
  EXPECT_TRUE(Feed(Even(), 4).empty());
  EXPECT_EQ(Feed(Even(), 1).size(), 1u);
}

TEST_F(LoadSplitterTest, FindsNoKeyWhereASplitWouldNotHelp) {
  auto one_key = Even(), spanning = Even();
  for (size_t i = 4; i < one_key.size(); ++i) one_key[i].first_key = one_key[i].last_key = "key50";
  EXPECT_EQ(Feed(one_key, 10).at(0).key, std::nullopt);

  for (size_t i = 0; i < 12; ++i) {
    spanning[i].first_key = "a";
    spanning[i].last_key = "z";
  }
  EXPECT_EQ(Feed(spanning, 10).at(0).key, std::nullopt);
  options_.contained_score = 0.7;
  EXPECT_EQ(Feed(spanning, 10).at(0).key, "key16");

  for (int i = 0; i < 9; ++i) Feed(Even(fmt::format("ascending{}", i)), 1);
  EXPECT_EQ(Feed(Even("ascending9"), 1).at(0).key, std::nullopt);
}

TEST_F(LoadSplitterTest, EncodesTheKeyAsTheDataIs) {
  auto round = Even();
  round[0].raw = false;
  EXPECT_EQ(Feed(round, 10).at(0).key, EncodeMemcomparable("key10"));

  LoadSplitter v2(true);
  const std::string keyspace("r\0\0\1", 4);
  EXPECT_EQ(Feed(Even(keyspace), 10, &v2).at(0).key, EncodeMemcomparable(keyspace + "10"));
  EXPECT_TRUE(Feed(Even("x"), 10, &v2).empty());  // Shorter than a keyspace's prefix.

  // Raw reads of transactional data must not separate the versions of a key.
  const std::string row = EncodeMemcomparable("row");
  EXPECT_EQ(Feed(Even(row + "stamp0"), 10).at(0).key, row);
}

TEST_F(LoadSplitterTest, FollowsABoundedNumberOfRegions) {
  std::vector<LoadSample> round(2 * LoadSplitter::kMaxHotRegions, Even()[0]);
  for (size_t i = 0; i < round.size(); ++i) round[i].region = RegionId(i + 1);
  options_.qps_threshold = 1;
  Feed(round, 2);
  EXPECT_EQ(splitter_.hot_regions(), LoadSplitter::kMaxHotRegions);
}

}  // namespace
}  // namespace tikv::server
