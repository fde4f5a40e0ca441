#include "pd/node/tombstone_reclaimer.h"

#include <gtest/gtest.h>

#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::pd {
namespace {

class TombstoneReclaimerTest : public engine::TableFilesFixture {
 protected:
  static constexpr int kKeys = 10'000, kLiveKeys = 2'000;
  static constexpr uint64_t kAmpleSpace = uint64_t{1} << 30;

  TombstoneReclaimerTest() {
    Open();
    Fill(kKeys);
    DeleteEach(kLiveKeys, kKeys);
    reclaimer_.emplace(db_.get());
  }

  // An hour apart, after which the engine alone would flush any tombstone.
  void RunPasses(uint64_t free_bytes) {
    for (int pass = 0; pass < 3; ++pass) {
      now_ += 3'600;
      while (reclaimer_->Step(now_, free_bytes).value()) continue;
    }
  }

  // Returns how many tombstones the last scan has stepped over.
  uint64_t ScanOften(int scans) {
    uint64_t before = 0;
    for (int i = 0; i < scans; ++i) {
      before = Stat("dead-entries-read");
      EXPECT_EQ(Scan().keys.size(), size_t{kLiveKeys});
    }
    return Stat("dead-entries-read") - before;
  }

  std::optional<TombstoneReclaimer> reclaimer_;
  uint64_t now_ = 1'700'000'000;
};

TEST_F(TombstoneReclaimerTest, WaitsUntilReadsHaveSufferedEnough) {
  ScanOften(1);
  RunPasses(kAmpleSpace);
  EXPECT_GT(ScanOften(40), kKeys / 2u);
  RunPasses(kAmpleSpace);
  EXPECT_EQ(ScanOften(1), 0u);
}

TEST_F(TombstoneReclaimerTest, SaysThatItWaitsForRoomOnTheDisk) {
  EXPECT_EQ(reclaimer_->Step(now_, /*free_bytes=*/1'000), absl::StatusOr<bool>(false));
  ScanOften(40);
  EXPECT_TRUE(absl::IsResourceExhausted(reclaimer_->Step(now_, /*free_bytes=*/1'000).status()));
  EXPECT_GT(ScanOften(1), kKeys / 2u);
  RunPasses(kAmpleSpace);
  EXPECT_EQ(ScanOften(1), 0u);
}

}  // namespace
}  // namespace tikv::pd
