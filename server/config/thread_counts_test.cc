#include "server/config/thread_counts.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

TEST(ThreadCountsTest, SmallMachinesGetTheMinimum) {
  for (const double cores : {-1.0, 0.0, 0.1, 1.0, 2.0, 2.5, 3.0}) {
    EXPECT_EQ(ThreadCountsFor(cores), ThreadCounts()) << cores;
  }
}

TEST(ThreadCountsTest, SixteenCores) {
  const ThreadCounts want{.event_loops = 8,
                          .read_pool = 12,
                          .raft_shards = 4,
                          .apply_workers = 4,
                          .rocksdb_jobs = 8,
                          .background = 4,
                          .importers = 8};
  EXPECT_EQ(ThreadCountsFor(16), want);
}

TEST(ThreadCountsTest, AQuarterOfTheCoresStepRaftAndAQuarterApply) {
  for (int cores = 4; cores <= 64; ++cores) {
    const ThreadCounts counts = ThreadCountsFor(cores);
    EXPECT_NEAR(static_cast<double>(counts.raft_shards), cores / 4.0, 0.5) << cores;
    EXPECT_EQ(counts.apply_workers, counts.raft_shards) << cores;
  }
}

TEST(ThreadCountsTest, CountsStopGrowing) { EXPECT_EQ(ThreadCountsFor(1e30), ThreadCountsFor(80)); }

}  // namespace
}  // namespace tikv::server
