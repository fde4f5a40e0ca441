#include "pd/schedule/boundary_repair.h"

#include <gmock/gmock.h>

#include "lib/base/boundaries.h"
#include "lib/base/memcomparable.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

class BoundaryRepairTest : public World {
 protected:
  BoundaryRepairTest() {
    for (uint64_t id : {1, 2, 3}) AddStore(id)->meta.set_git_hash("format-9");
  }

  void Add(const std::string& start, const std::string& end, uint64_t bytes) {
    auto region = Region(++regions_made_, {1, 2, 3});
    region->meta.set_start_key(start);
    region->meta.set_end_key(end);
    region->measured_bytes = bytes;
    Put(region);
  }
  void Divide(std::vector<std::string> ends, uint64_t mib_each) {
    ends.emplace_back();
    std::string start;
    for (const std::string& end : ends) Add(std::exchange(start, end), end, mib_each << 20);
  }

  // Carries out what the checker asks for, and returns the number of operators.
  int Repair(bool decodable = true) {
    ClusterView view = View();
    view.decodable = decodable;
    for (const RegionPtr& region : regions_.Scan("", "", 0)) {
      const std::optional<Operator> op = checker_.Check(view, region);
      if (!op) continue;
      EXPECT_EQ(op->desc, "repair-boundary");
      if (const auto* merge = std::get_if<MergeRegion>(&op->steps.back())) {
        EXPECT_LE(merge->source->measured_bytes, merge->target->measured_bytes);
        const bool ascending = merge->source->start() < merge->target->start();
        const RegionInfo& left = ascending ? *merge->source : *merge->target;
        const RegionInfo& right = ascending ? *merge->target : *merge->source;
        Add(left.meta.start_key(), right.meta.end_key(),
            left.measured_bytes + right.measured_bytes);
      } else {
        const RegionPtr parent = regions_.Remove(op->region);
        std::vector<std::string> ends = std::get<SplitRegion>(op->steps.back()).keys;
        ends.push_back(parent->meta.end_key());
        std::string start = parent->meta.start_key();
        for (const std::string& end : ends) Add(std::exchange(start, end), end, 1 << 20);
      }
      return 1 + Repair(decodable);
    }
    return 0;
  }

  uint64_t regions_made_ = 0;
};

TEST_F(BoundaryRepairTest, RemovesEveryRawBoundaryOfLargeRegions) {
  Divide({std::string(2, '\0'), "bench/000001", "bench/000002", "bench/000003", "cache/",
          EncodeMemcomparable("m"), EncodeMemcomparable("n") + "version!", "\xff\xff"},
         380);
  EXPECT_EQ(Repair(/*decodable=*/false), 0);
  EXPECT_EQ(regions_.raw_boundaries(), 7U);
  ASSERT_TRUE(config_.Update({{"merge-schedule-limit", 0}}).ok());
  Repair();
  EXPECT_EQ(regions_.raw_boundaries(), 0U);
  EXPECT_TRUE(regions_.Covered());
}

TEST_F(BoundaryRepairTest, FencesInWhatIsTooLargeForOneRegion) {
  std::vector<std::string> ends;
  for (int i = 10; i < 30; ++i) ends.push_back(fmt::format("bench/0000{}", i));
  Divide(ends, 300);
  EXPECT_EQ(Repair(), 2);
  EXPECT_EQ(regions_.raw_boundaries(), ends.size());
  for (const char* key : {"alice", "bench/0/", "bench/00", "bench/000000", "zoe"}) {
    EXPECT_FALSE(HasRawBoundary(*regions_.ByKey(EncodeMemcomparable(key)))) << key;
  }
  const RegionPtr first = regions_.Prev(ends.front());
  EXPECT_TRUE(absl::IsFailedPrecondition(RepairBoundary(View(), controller_, first).status()));
}

class OverdueSplitTest : public BoundaryRepairTest,
                         public testing::WithParamInterface<pdpb::CheckPolicy> {};

// Seed 68127240.
TEST_P(OverdueSplitTest, IsReplacedByTheRepair) {
  Divide({"bench/000001"}, 1);
  const RegionPtr region = regions_.ByKey("");
  const auto check = [&] {
    ClusterView view = View();
    view.decodable = true;
    return checker_.Check(view, region);
  };
  Operator order = SplitAt(View(), *region, GetParam(), {"a"}, "admin-split-region", kOpAdmin);
  order.priority = OperatorPriority::kUrgent;
  ASSERT_TRUE(controller_.Add(View(), order).ok());
  EXPECT_FALSE(check().has_value());
  EXPECT_TRUE(absl::IsUnavailable(RepairBoundary(View(), controller_, region).status()));

  now_ms_ += 3'000;
  EXPECT_TRUE(absl::IsFailedPrecondition(controller_.Add(View(), order)));
  const std::optional<Operator> repair = check();
  ASSERT_TRUE(repair.has_value());
  ASSERT_TRUE(controller_.Add(View(), *repair).ok());
  EXPECT_EQ(controller_.Running(region->id())->desc, "repair-boundary");

  now_ms_ += 3'000;
  EXPECT_FALSE(check().has_value());
}

INSTANTIATE_TEST_SUITE_P(Policies, OverdueSplitTest, testing::Values(pdpb::SCAN, pdpb::USEKEY));

}  // namespace
}  // namespace tikv::pd
