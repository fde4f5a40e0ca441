// Properties of repair and balancing together, over random disks, regions, zones and limits.
#include <gtest/gtest.h>

#include <cmath>

#include "pd/schedule/filter.h"
#include "pd/schedule/scheduler.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

// Time passes in seconds.  A copy takes three, and stores report their free space every ten.
class PlacementTest : public World, public testing::WithParamInterface<uint64_t> {
 protected:
  void SetUp() override {
    random_ = Random(GetParam(), "placement");
    stores_.Clear();
    ASSERT_TRUE(config_.Update({{"location-labels", "zone"}}).ok());
    region_mib_ = uint64_t{8} << random_.Uniform(12);
    regions_count_ = 30 + random_.Uniform(100);
    zones_ = 3 + random_.Uniform(2);
  }

  uint64_t Join(uint64_t zone, double capacity_in_regions) {
    const uint64_t id = stores_.all().size() + 1;
    StoreInfo* store = AddStore(id, fmt::format("z{}", zone));
    store->stats.set_capacity(std::llround(capacity_in_regions) * region_mib_ << 20);
    store->stats.set_available(store->stats.capacity());
    pdpb::RecordPair* rate = store->stats.add_op_latencies();
    rate->set_key("snapshot-rate");
    rate->set_value(std::max<uint64_t>(16, region_mib_) << 19);
    return id;
  }

  // One store in each of three zones has everything.
  void Load() {
    for (uint64_t id = 1; id <= regions_count_; ++id) {
      Put(Region(id, {1 + id % 3, 1 + (id + 1) % 3, 1 + (id + 2) % 3}, region_mib_));
    }
    Report();
  }

  void Report() {
    for (const auto& [id, unused] : stores_.all()) {
      StoreInfo* store = stores_.FindMutable(StoreId(id));
      const uint64_t used = regions_.OfStore(store->id()).region_size_mib << 20;
      EXPECT_LE(used, store->stats.capacity()) << "store " << id;
      store->stats.set_available(store->stats.capacity() - used);
      store->meta.set_last_heartbeat(now_ms_ * 1'000'000);
    }
  }

  size_t ZonesOf(uint64_t region) {
    std::set<std::string_view> zones;
    for (const uint64_t id : StoresOf(region))
      zones.insert(stores_.Find(StoreId(id))->Label("zone"));
    return zones.size();
  }

  void Tick() {
    now_ms_ += 1000;
    if (now_ms_ % 10'000 == 0) Report();
    const ClusterView view = View();
    for (int i = 0; i < 8; ++i) {
      const RegionPtr region = regions_.ById(RegionId(1 + checked_++ % regions_count_));
      if (auto op = checker_.Check(view, region)) controller_.Add(view, *op).IgnoreError();
    }
    for (int i = 0; i < 3; ++i) {
      for (Operator& op : balance_.Schedule(view, controller_)) {
        controller_.Add(view, std::move(op)).IgnoreError();
      }
    }
    std::vector<uint64_t> copied;
    for (const auto& [id, op] : controller_.running()) {
      if (now_ms_ - op.created_ms >= 3000) copied.push_back(id.value);
    }
    for (const uint64_t id : copied) {
      Run(id);
      ++moves_;
      ASSERT_EQ(ZonesOf(id), 3U) << "region " << id;
    }
  }

  // Whether 90 seconds pass without a move before every replica could have moved twice.
  bool ComesToRest() {
    const uint64_t most = moves_ + 6 * regions_count_;
    for (int calm = 0; calm < 90 && moves_ < most && !HasFatalFailure();) {
      const uint64_t before = moves_;
      Tick();
      calm = moves_ == before ? calm + 1 : 0;
    }
    return moves_ < most;
  }

  size_t Held(uint64_t store) { return regions_.OfStore(StoreId(store)).region_count(); }

  uint64_t region_mib_ = 0, regions_count_ = 0, zones_ = 0;
  uint64_t checked_ = 0, moves_ = 0;
  BalanceRegion balance_;
};

INSTANTIATE_TEST_SUITE_P(Seeds, PlacementTest, testing::Range<uint64_t>(0, 40));

TEST_P(PlacementTest, KeepsTheZonesAndComesToRest) {
  const auto all = static_cast<double>(regions_count_);
  const auto up_to = [&](double most) {
    return std::pow(most, static_cast<double>(random_.Uniform(100)) / 100);
  };
  const bool equal = random_.Uniform(3) == 0;
  const double common = 1.1 * all * up_to(4);
  const auto any_size = [&] { return equal ? common : 1.1 * all * up_to(8); };
  for (const uint64_t zone : {0, 1, 2}) Join(zone, any_size());
  Load();
  for (uint64_t i = 1 + random_.Uniform(6); i > 0; --i) {
    const uint64_t id = Join(random_.Uniform(zones_), any_size() / (equal ? 1 : up_to(6)));
    if (random_.Uniform(3) == 0) config_.SetStoreLimit(StoreId(id), "", 5 * up_to(40));
  }
  ASSERT_TRUE(ComesToRest());

  const uint64_t leaving = 1 + random_.Uniform(3);
  Join(leaving - 1, 1.5 * all);
  ASSERT_TRUE(stores_.Remove(StoreId(leaving), false, 3).ok());
  ASSERT_TRUE(ComesToRest());
  EXPECT_EQ(Held(leaving), 0U);
}

TEST_P(PlacementTest, GrowingTakesFewMoreMovesThanItMust) {
  const double capacity = static_cast<double>(regions_count_ * (2 + random_.Uniform(20)));
  for (const uint64_t zone : {0, 1, 2}) Join(zone, capacity);
  Load();
  for (const uint64_t zone : {0, 1, 2, 0, 1, 2}) Join(zone, capacity);
  const double third = static_cast<double>(regions_count_) / 3;
  EXPECT_NEAR(FairSharesMib(View())[StoreId(9)] / static_cast<double>(region_mib_), third, 1);
  ASSERT_TRUE(ComesToRest());
  uint64_t least = 0;
  for (uint64_t store = 4; store <= 9; ++store) {
    least += Held(store);
    EXPECT_NEAR(static_cast<double>(Held(store)), third, 2);
  }
  EXPECT_LE(moves_, least + least / 10);
}

}  // namespace
}  // namespace tikv::pd
