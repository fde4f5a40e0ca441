#include "lib/engine/rocks/reclaimer.h"

#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::engine {
namespace {

constexpr int kStored = 10'000;

// The keys from kFirstExpiring on expire at time 1000, but for those with tiny values: at 2000.
class ExpiringTail final : public CompactionFilterFactory {
 public:
  static constexpr int kFirstExpiring = 4'000;

  explicit ExpiringTail(const uint64_t* now) : now_(now) {}

  uint64_t ExpiresAt(std::string_view key, std::string_view value) const override {
    if (std::stoi(std::string(key.substr(1))) < kFirstExpiring) return 0;
    return value.size() < 10 ? 2'000 : 1'000;
  }
  std::unique_ptr<CompactionFilter> NewFilter() override { return std::make_unique<Filter>(this); }

 private:
  struct Filter final : CompactionFilter {
    explicit Filter(const ExpiringTail* owner) : owner(owner) {}
    bool ShouldDrop(std::string_view key, std::string_view value) override {
      const uint64_t expires_at = owner->ExpiresAt(key, value);
      return expires_at != 0 && expires_at <= *owner->now_;
    }
    const ExpiringTail* owner;
  };

  const uint64_t* now_;
};

class ReclaimerTest : public TableFilesFixture {
 protected:
  void SetUp() override {
    Open();
    Fill(kStored);
    full_bytes_ = Bytes();
  }

  void Pass() {
    for (bool more = true; more;) {
      const absl::StatusOr<ReclaimStep> step = db_->ReclaimSpace(now_);
      ASSERT_TRUE(step.ok()) << step.status();
      more = step->more;
      compactions_ += step->compacted;
      changed_.insert(changed_.end(), step->changed.begin(), step->changed.end());
    }
  }
  // As on an idle store: the first pass still sees the last writes.
  void Settle() {
    for (int i = 0; i < 3; ++i) Pass();
  }
  static std::string Incompressible(int rows) {
    std::string value;
    for (int i = 0; i < rows; ++i) value += Value(i);
    return value;
  }
  uint64_t Bytes() const { return Stat("live-sst-files-size/default"); }
  double ShareLeft() const { return static_cast<double>(Bytes()) / full_bytes_; }
  // Dead entries that a scan of everything steps over.
  uint64_t SkippedByAScan() const {
    const uint64_t before = Stat("rocksdb.number.iter.skip");
    EXPECT_TRUE(Scan().status.ok());
    return Stat("rocksdb.number.iter.skip") - before;
  }

  uint64_t now_ = 1;
  uint64_t full_bytes_ = 0;
  int compactions_ = 0;
  std::vector<KeyRange> changed_;
};

TEST_F(ReclaimerTest, FreesADeletedRangeAndSaysWhere) {
  DeleteRange(1'000, 9'000);
  Settle();
  EXPECT_NEAR(ShareLeft(), 0.2, 0.03);
  EXPECT_EQ(Scan().keys.size(), 2'000u);
  EXPECT_EQ(db_->Estimate(kCf, Key(1'200), Key(8'800))->keys, 0u);
  ASSERT_FALSE(changed_.empty());
  EXPECT_EQ(changed_.back().start, Key(1'000));
  EXPECT_EQ(changed_.back().end, Key(9'000));
}

TEST_F(ReclaimerTest, FreesKeysDeletedOneByOne) {
  DeleteEach(1'000, 9'000);
  EXPECT_GE(SkippedByAScan(), 8'000u);
  Settle();
  EXPECT_NEAR(ShareLeft(), 0.2, 0.03);
  EXPECT_EQ(SkippedByAScan(), 0u);
  EXPECT_EQ(Scan().keys.size(), 2'000u);
}

TEST_F(ReclaimerTest, FreesEveryOtherKey) {
  DeleteEach(0, kStored, 2);
  Settle();
  EXPECT_NEAR(ShareLeft(), 0.5, 0.05);
}

TEST_F(ReclaimerTest, FreesManySmallRanges) {
  for (int i = 0; i < kStored; i += 20) DeleteRange(i, i + 15);
  Settle();
  EXPECT_NEAR(ShareLeft(), 0.25, 0.05);
  EXPECT_EQ(Scan().keys.size(), 2'500u);
}

TEST_F(ReclaimerTest, FindsADenseRangeAmongStrayDeletions) {
  DeleteEach(0, kStored, 2'000);
  DeleteEach(5'000, 6'000);
  Settle();
  EXPECT_LT(SkippedByAScan(), 10u);
}

TEST_F(ReclaimerTest, FreesLargeValuesAmongManySmallOnes) {
  WriteBatch large;
  for (int i = 0; i < kStored; i += 50) large.Put(kCf, Key(i), Incompressible(40));
  Write(std::move(large));
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  ASSERT_GT(ShareLeft(), 1.7);
  DeleteEach(0, kStored, 50);
  Settle();
  EXPECT_LT(ShareLeft(), 1.05);
}

TEST_F(ReclaimerTest, LeavesSparseDeletionsAlone) {
  DeleteEach(0, kStored, 50);
  Settle();
  EXPECT_EQ(compactions_, 0);
}

TEST_F(ReclaimerTest, RewritesOnlyWhatIsNearTheGarbage) {
  const std::vector<std::string> before = TableFiles();
  DeleteEach(5'000, 5'500);
  Settle();
  EXPECT_EQ(compactions_, 1);
  std::vector<std::string> kept;
  std::ranges::set_intersection(before, TableFiles(), std::back_inserter(kept));
  EXPECT_GT(kept.size(), before.size() * 9 / 10);
}

TEST_F(ReclaimerTest, DoesNotFlushAnIdleStoreWithoutGarbage) {
  PutRange(0, 100);
  Settle();
  EXPECT_EQ(Stat("num-files-at-level0/default"), 0u);
}

TEST_F(ReclaimerTest, FlushesABusyStoreAfterADelay) {
  DeleteRange(0, 8'000);
  for (; now_ <= Reclaimer::kMaxFlushDelay; now_ += 10) {
    PutRange(9'000, 9'001);
    Pass();
  }
  EXPECT_EQ(compactions_, 0);
  PutRange(9'000, 9'001);
  Pass();
  EXPECT_NEAR(ShareLeft(), 0.2, 0.03);
}

TEST_F(ReclaimerTest, GoesOnAfterARestart) {
  DeleteEach(0, 4'000);
  ASSERT_TRUE(db_->Flush().ok());
  DeleteRange(4'000, 8'000);  // Only in the log.
  Open();
  Settle();
  EXPECT_NEAR(ShareLeft(), 0.2, 0.03);
}

TEST_F(ReclaimerTest, WaitsForOlderSnapshots) {
  auto snapshot = db_->GetSnapshot();
  DeleteRange(0, 8'000);
  Settle();
  EXPECT_EQ(compactions_, 0);
  snapshot.reset();
  Pass();
  EXPECT_NEAR(ShareLeft(), 0.2, 0.03);
}

TEST_F(ReclaimerTest, RespectsDisabledCompactions) {
  cf_options().disable_auto_compactions = true;
  ASSERT_TRUE(db_->Reconfigure(options_).ok());
  DeleteRange(0, 8'000);
  Settle();
  EXPECT_EQ(compactions_, 0);
  EXPECT_EQ(Stat("num-files-at-level0/default"), 0u);
  cf_options().disable_auto_compactions = false;
  ASSERT_TRUE(db_->Reconfigure(options_).ok());
  Settle();
  EXPECT_NEAR(ShareLeft(), 0.2, 0.03);
}

TEST_F(ReclaimerTest, FreesValuesOnceTheyHaveExpired) {
  options_.filters[static_cast<size_t>(kCf)] = std::make_shared<ExpiringTail>(&now_);
  Open();
  Fill(kStored);
  PutRange(kStored, 2 * kStored);  // These reach a file when the log is replayed.
  Open();
  Settle();
  EXPECT_EQ(compactions_, 0);
  now_ = 1'000;
  Settle();
  EXPECT_NEAR(ShareLeft(), 0.4, 0.03);
  EXPECT_EQ(Scan().keys.size(), size_t{ExpiringTail::kFirstExpiring});
}

TEST_F(ReclaimerTest, FreesLargeExpiredValuesAmongSmallOnesThatLiveLonger) {
  options_.filters[static_cast<size_t>(kCf)] = std::make_shared<ExpiringTail>(&now_);
  Open();
  WriteBatch batch;
  for (int i = 0; i < 1'000; ++i) {
    batch.Put(kCf, Key(kStored + i), i % 4 == 0 ? Incompressible(40) : "tiny");
  }
  Write(std::move(batch));
  Settle();
  ASSERT_GT(ShareLeft(), 1.8);
  now_ = 1'000;
  Settle();
  EXPECT_EQ(Scan({.lower = Key(kStored)}).keys.size(), 750u);
}

TEST_F(ReclaimerTest, FreesASmallFileThatHasExpired) {
  options_.filters[static_cast<size_t>(kCf)] = std::make_shared<ExpiringTail>(&now_);
  Open();
  PutRange(kStored, kStored + 1);
  Settle();
  ASSERT_EQ(Scan({.lower = Key(kStored)}).keys.size(), 1u);
  now_ = 1'000;
  Settle();
  EXPECT_EQ(Scan({.lower = Key(kStored)}).keys.size(), 0u);
}

TEST(GarbageSpansOf, IgnoresAPropertyThatIsCutOff) {
  const std::string whole("\1\1a\1b\5\6\0", 8);
  for (size_t size = 0; size <= whole.size(); ++size) {
    rocksdb::TableProperties properties;
    properties.user_collected_properties["tikv.garbage"] = whole.substr(0, size);
    EXPECT_EQ(GarbageSpansOf(properties).size(), size == whole.size() ? 1u : 0u);
  }
}

TEST_F(ReclaimerTest, OnTheLastBytesOfADiskItDoesWhatFits) {
  const auto free = std::make_shared<uint64_t>(100);
  options_.free_bytes = [free] { return *free; };
  Open();
  WriteBatch batch;
  batch.DeleteRange(kCf, Key(10), Key(kStored - 10));
  Write(std::move(batch));
  const auto share_after_passes = [this] {
    for (int i = 0; i < 5; ++i) EXPECT_TRUE(db_->ReclaimWhatFits(now_).ok());
    return ShareLeft();
  };
  EXPECT_EQ(share_after_passes(), 1);
  *free = 16 << 20;
  EXPECT_LT(share_after_passes(), 0.1);
}

}  // namespace
}  // namespace tikv::engine
