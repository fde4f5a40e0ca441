#include "lib/engine/rocks/readahead.h"

#include <gtest/gtest.h>

#include <set>

#include "lib/env/random.h"

namespace tikv::engine {
namespace {

// A file of 64 MiB behind a model of the page cache.
class ReadaheadTest : public testing::Test {
 protected:
  static constexpr uint64_t kPage = 4096, kMib = 64, kPages = kMib * 256;

  void Read(uint64_t page) {
    if (cached_.contains(page)) return;
    ++waits_;
    const Readahead::Window read = readahead_.OnMiss({page * kPage, (page + 1) * kPage}, true);
    for (uint64_t at = read.begin; at < read.end; at += kPage) cached_.insert(at / kPage);
    EXPECT_TRUE(cached_.contains(page));
  }

  Readahead readahead_;
  std::set<uint64_t> cached_;
  uint64_t waits_ = 0;
};

TEST_F(ReadaheadTest, FollowsScansInBothDirectionsAndAcrossGaps) {
  for (uint64_t page = 0; page < kPages / 4; page += 5) {
    for (const uint64_t quarter : {0, 1}) Read(quarter * kPages / 4 + page);
    for (const uint64_t quarter : {3, 4}) Read(quarter * kPages / 4 - page);
  }
  EXPECT_LT(waits_, 1.5 * kMib);
}

TEST_F(ReadaheadTest, LookupsReadLittleMoreThanTheyNeed) {
  Random random(1);
  for (int i = 0; i < 2'000; ++i) Read(random.Uniform(kPages));
  EXPECT_LT(cached_.size(), 1.5 * 2'000);
}

TEST_F(ReadaheadTest, AsksOnceForEachWindowWhereMissesCannotBeTold) {
  uint64_t windows = 0;
  for (uint64_t at = 0; at < kPages * kPage; at += kPage)
    windows += readahead_.OnMiss({at, at + kPage}, false).size() > kPage ? 1 : 0;
  EXPECT_NEAR(windows, kMib, 3);
}

}  // namespace
}  // namespace tikv::engine
