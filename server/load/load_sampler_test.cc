#include "server/load/load_sampler.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

class LoadSamplerTest : public testing::Test {
 protected:
  // Returns how many were picked.
  size_t Serve(int requests, bool served = true) {
    size_t picked = 0;
    for (int i = 0; i < requests; ++i) {
      now_.nanos += 1000;  // A clock may be this coarse.
      if (const uint32_t weight = sampler_.Pick(now_)) {
        sampler_.Add({.weight = weight}, served);
        ++picked;
      }
    }
    return picked;
  }

  double TakeEstimate() {
    double requests = 0;
    for (const LoadSample& sample : sampler_.Take()) requests += sample.weight;
    return requests;
  }

  LoadSampler sampler_;
  MonotonicTime now_;
};

TEST_F(LoadSamplerTest, EstimatesAnyLoadFromAboutAThousandSamples) {
  EXPECT_EQ(Serve(500), 500u);
  EXPECT_EQ(TakeEstimate(), 500);

  EXPECT_LT(Serve(500'000), LoadSampler::kMaxSamples);
  EXPECT_NEAR(TakeEstimate(), 500'000, 50'000);
  EXPECT_LE(Serve(500'000), LoadSampler::kTargetSamples);
  EXPECT_NEAR(TakeEstimate(), 500'000, 50'000);

  sampler_.Take();  // An idle round.
  EXPECT_EQ(Serve(500), 500u);
}

TEST_F(LoadSamplerTest, RefusedRequestsAreNoLoadButSlowThePicking) {
  Serve(500'000, false);
  EXPECT_TRUE(sampler_.Take().empty());
  EXPECT_LE(Serve(500'000, false), LoadSampler::kTargetSamples);
}

TEST_F(LoadSamplerTest, MemoryIsBoundedWhenNobodyTakes) {
  for (size_t i = 0; i < 2 * LoadSampler::kMaxSamples; ++i) sampler_.Add({}, true);
  EXPECT_EQ(sampler_.Take().size(), LoadSampler::kMaxSamples);
}

}  // namespace
}  // namespace tikv::server
