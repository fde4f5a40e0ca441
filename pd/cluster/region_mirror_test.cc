#include "pd/cluster/region_mirror.h"

#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/sim/scheduler.h"
#include "pd/cluster/testing/fake_meta_store.h"
#include "pd/core/region_table.h"

namespace tikv::pd {
namespace {

class RegionMirrorTest : public testing::Test {
 protected:
  static constexpr uint64_t kCount = 600;

  RegionMirrorTest() {
    meta_.Lead(false);
    for (uint64_t id = 1; id <= kCount; ++id) PutOnLeader(id, id);
    mirror_.Start();
  }

  // Region `first` holds the keys of regions `first` to `last`.
  void PutOnLeader(uint64_t first, uint64_t last) {
    auto region = std::make_shared<RegionInfo>();
    region->meta.set_id(first);
    if (first > 1) region->meta.set_start_key(fmt::format("{:03}", first));
    if (last < kCount) region->meta.set_end_key(fmt::format("{:03}", last + 1));
    leader_.Put(region);
  }

  RegionMirror::Reply Answer(const pdpb::ScanRegionsRequest& request) const {
    if (down_) return Unavailable("down");
    pdpb::ScanRegionsResponse reply;
    for (const RegionPtr& region : leader_.Scan(request.start_key(), "", request.limit())) {
      FillRegion(*region, reply.add_regions());
    }
    return reply;
  }

  std::vector<std::shared_ptr<RegionInfo>> SavedAfterAPass() {
    sim_.RunFor(RegionMirror::kInterval + std::chrono::seconds(1));
    RegionRecords records;
    EXPECT_TRUE(cache_.Read("", kCount, &records).ok());
    return records.Decode(0, kCount);
  }

  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "pd"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("pd");
  FakeMetaStore meta_{42};
  const Host host_{.meta = &meta_, .executor = strand_.get()};
  RegionTable leader_;
  bool down_ = false;
  RegionCache cache_{engine::NewMemEngine(nullptr)};
  RegionMirror mirror_{
      &host_, &cache_,
      [this](const pdpb::ScanRegionsRequest& request, Callback<RegionMirror::Reply> done) {
        std::move(done)(Answer(request));
      }};
};

TEST_F(RegionMirrorTest, FollowsMergesButNotHoles) {
  EXPECT_EQ(SavedAfterAPass().size(), kCount);
  PutOnLeader(1, 3);
  const auto saved = SavedAfterAPass();
  ASSERT_EQ(saved.size(), kCount - 2);
  EXPECT_EQ(saved[0]->end(), "004");
  leader_.Remove(RegionId(300));
  EXPECT_EQ(SavedAfterAPass().size(), kCount - 2);
}

TEST_F(RegionMirrorTest, PausesWhileThisMemberLeadsOrTheLeaderIsDown) {
  meta_.Lead(true);
  EXPECT_TRUE(SavedAfterAPass().empty());
  meta_.Lead(false);
  down_ = true;
  EXPECT_TRUE(SavedAfterAPass().empty());
  down_ = false;
  EXPECT_EQ(SavedAfterAPass().size(), kCount);
}

}  // namespace
}  // namespace tikv::pd
