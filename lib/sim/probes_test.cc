#define TIKV_SIM
#include "lib/sim/probes.h"

#include <gtest/gtest.h>

#include <string>

#include "lib/base/probe.h"

namespace tikv::sim {
namespace {

int Halve(int n) {
  PROBE("test: halved");
  TIKV_PROBE_SITE("test: doubled", kMutant);
  return internal::Reach(site_) ? n * 2 : n / 2;
}

int TakeRare(int times) {
  int taken = 0;
  for (int i = 0; i < times; ++i) taken += BUGGIFY("test: rare") ? 1 : 0;
  return taken;
}

TEST(Probes, NothingHappensWhileNobodyListens) {
  EXPECT_EQ(Halve(8), 4);
  EXPECT_EQ(TakeRare(1'000), 0);
}

TEST(Probes, CountWhatIsReached) {
  Probes probes({.seed = 1});
  EXPECT_EQ(probes.Reached("test: halved"), 0u);
  Halve(1);
  Halve(2);
  EXPECT_EQ(probes.Reached("test: halved"), 2u);
  EXPECT_EQ(probes.Reached().count("test: rare"), 1u) << "known although never reached";
}

TEST(Probes, AMutantIsTakenByName) {
  EXPECT_EQ(Probes::Mutants(), std::vector<std::string>{"test: doubled"});
  EXPECT_EQ(Probes::Sometimes(), std::vector<std::string>{"test: halved"});
  const Probes probes({.mutant = "test: doubled"});
  EXPECT_EQ(Halve(8), 16);
}

TEST(Probes, RareBranchesAreOftenTakenInSomeRuns) {
  int runs = 0;
  for (uint64_t seed = 0; seed < 1'000; ++seed) {
    Probes probes({.seed = seed, .buggify = true});
    const int taken = TakeRare(100);
    if (taken == 0) continue;
    ++runs;
    EXPECT_GT(taken, 5);
    EXPECT_LT(taken, 50);
    probes.Calm();
    EXPECT_EQ(TakeRare(100), 0);
  }
  EXPECT_GT(runs, 180);
  EXPECT_LT(runs, 320);
}

TEST(Probes, ASeedReplays) {
  const auto run = [](uint64_t seed) {
    const Probes probes({.seed = seed, .buggify = true});
    return TakeRare(1'000);
  };
  for (uint64_t seed = 0; seed < 20; ++seed) EXPECT_EQ(run(seed), run(seed));
}

}  // namespace
}  // namespace tikv::sim
