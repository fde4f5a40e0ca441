#include "server/load/load_monitor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/sim/scheduler.h"

namespace tikv::server {
namespace {

// Notes the splits that it is asked for, and refuses them.
struct RefusingAdmin : RegionAdmin {
  void SplitRegion(const RequestHeader& header, std::vector<std::string> keys,
                   Callback<SplitResult> done) override {
    asked.emplace_back(header, std::move(keys));
    std::move(done)({RegionError::NotLeader(header.region, nullptr), {}});
  }
  void ListRegions(Callback<std::vector<RegionId>>) override { ADD_FAILURE(); }
  void DescribeRegion(RegionId, Callback<absl::StatusOr<RegionDetails>>) override { ADD_FAILURE(); }
  void RaftEntry(RegionId, uint64_t, Callback<absl::StatusOr<eraftpb::Entry>>) override {
    ADD_FAILURE();
  }
  std::vector<std::pair<RequestHeader, std::vector<std::string>>> asked;
};

TEST(LoadMonitor, AsksAgainWhileTheRegionStaysHot) {
  sim::Scheduler scheduler;
  sim::Machine machine(&scheduler, "store");
  const auto strand = machine.NewStrand("pd-worker");
  LoadSampler sampler;
  RefusingAdmin admin;
  metrics::Registry registry;
  LoadMonitor monitor(
      {.store = StoreId(1),
       .sampler = &sampler,
       .admin = &admin,
       .clock = machine.clock(),
       .strand = strand.get(),
       .metrics = &registry,
       .options = [] { return LoadSplitOptions{.detect_times = 2, .sample_threshold = 4}; }});
  monitor.Start();
  scheduler.RunFor(std::chrono::milliseconds(500));
  for (int round = 0; round < 4; ++round) {
    for (const char* key : {"a", "b"}) {
      sampler.Add({RegionId(7), PeerId(8), 3, 2000, true, true, 1, 100, key, key}, true);
    }
    scheduler.RunFor(std::chrono::seconds(1));
  }

  ASSERT_EQ(admin.asked.size(), 2u);
  const RequestHeader& header = admin.asked[0].first;
  EXPECT_EQ(header.store, StoreId(1));
  EXPECT_EQ(header.region, RegionId(7));
  EXPECT_EQ(header.peer, PeerId(8));
  EXPECT_EQ(header.version, 3u);
  EXPECT_THAT(admin.asked[0].second, testing::ElementsAre("b"));
  EXPECT_THAT(registry.Text(),
              testing::HasSubstr(R"(tikv_load_base_split_event{type="split_failed"} 2)"));
}

}  // namespace
}  // namespace tikv::server
