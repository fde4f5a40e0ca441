#include "server/control/damage_repair.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

// An engine with one file that cannot be read from the user key "f" to "h".
class DamageRepairTest : public testing::Test, public engine::TableDamage {
 public:
  bool suspected() const override { return !files_.empty(); }
  std::vector<engine::DamagedFile> Survey() override { return files_; }
  void SetOnlyCopy(const std::string&, bool only_copy) override { only_copy_ = only_copy; }
  absl::StatusOr<bool> Discard(const engine::DamagedFile&) override {
    EXPECT_FALSE(regions_.MayClaim(*Region(9, "f", "g")));
    files_.clear();
    return true;
  }

 protected:
  static RegionMap::Region Region(uint64_t id, const char* start, const char* end, int peers = 3) {
    auto region = std::make_shared<metapb::Region>();
    region->set_id(id);
    region->set_start_key(start);
    region->set_end_key(end);
    for (int i = 1; i <= peers; ++i) region->add_peers()->set_store_id(i);
    return region;
  }

  std::vector<engine::DamagedFile> files_{
      {.name = "7.sst", .range = {"zf", "zh"}, .discardable = true}};
  bool only_copy_ = false;
  int changes_ = 0;
  RegionMap regions_;
  metrics::Registry metrics_;
  DamageRepair repair_{
      {.damage = this, .regions = &regions_, .metrics = &metrics_, .on_change = [this] {
         ++changes_;
       }}};
};

TEST_F(DamageRepairTest, TheRangeIsClosedUntilItsLastReplicaAndTheFileAreGone) {
  const auto left = Region(1, "", "g"), right = Region(2, "g", "h");
  regions_.Replace(nullptr, {left, right, Region(3, "h", "")});
  repair_.Step();
  EXPECT_EQ(repair_.damaged_regions(), (std::set{RegionId(1), RegionId(2)}));
  regions_.Replace(left, {});
  repair_.Step();
  EXPECT_FALSE(regions_.MayClaim(*left));
  EXPECT_TRUE(suspected());
  regions_.Replace(right, {});
  repair_.Step();
  EXPECT_FALSE(suspected());
  repair_.Step();
  EXPECT_TRUE(regions_.MayClaim(*left));
  EXPECT_EQ(changes_, 3);
}

TEST_F(DamageRepairTest, ASnapshotThatIsBeingInstalledKeepsTheFile) {
  ASSERT_TRUE(regions_.Claim(Region(1, "", "")));
  repair_.Step();
  EXPECT_TRUE(suspected());
}

TEST_F(DamageRepairTest, TheStoresOwnRecordsAreNeverDiscarded) {
  files_.front().range.start = "\x01";
  repair_.Step();
  EXPECT_TRUE(suspected());
}

TEST_F(DamageRepairTest, ReadsOfAnOnlyReplicaAreNotSentElsewhere) {
  regions_.Replace(nullptr, {Region(1, "", "", /*peers=*/1)});
  repair_.Step();
  EXPECT_TRUE(only_copy_);
}

}  // namespace
}  // namespace tikv::server
