#include "server/coprocessor/analyze/sketches.h"

#include <fmt/core.h>
#include <gtest/gtest.h>

namespace tikv::copr {
namespace {

TEST(Murmur3, GivesThePublishedValues) {
  using Hash = std::pair<uint64_t, uint64_t>;
  EXPECT_EQ(Murmur3(""), Hash(0, 0));
  EXPECT_EQ(Murmur3("hello"), Hash(0xcbd8a7b341bd9b02, 0x5b1e906a48ae1d19));
  EXPECT_EQ(Murmur3("The quick brown fox jumps over the lazy dog"),
            Hash(0xe34bbc7bbc071b6c, 0x7a433ca9c49a9347));
}

TEST(FmSketch, EstimatesDistinctValuesInBoundedMemory) {
  FmSketch sketch(1000);
  for (int i = 0; i < 60'000; ++i) sketch.Add(std::to_string(i % 20'000));
  tipb::FMSketch out;
  sketch.Describe(&out);
  EXPECT_LE(out.hashset_size(), 1000);
  EXPECT_NEAR(static_cast<double>((out.mask() + 1) * out.hashset_size()), 20'000, 2'000);
}

TEST(Histogram, MergesBucketsAndKeepsRunningCounts) {
  Histogram histogram(2);
  for (const char* value : {"a", "b", "c", "d", "e"}) histogram.Add(value, *value == 'e' ? 3 : 1);
  tipb::Histogram out;
  histogram.Describe(true, &out);
  std::string text;
  for (const tipb::Bucket& b : out.buckets()) {
    text += fmt::format("{}-{} {} {} {}; ", b.lower_bound(), b.upper_bound(), b.count(),
                        b.repeats(), b.ndv());
  }
  EXPECT_EQ(text, "a-d 4 1 4; e-e 7 3 1; ");
  EXPECT_EQ(out.ndv(), 5);
}

}  // namespace
}  // namespace tikv::copr
