#include "lib/engine/rocks/row_cache.h"

#include <gtest/gtest.h>

namespace tikv::engine {
namespace {

class RowCacheTest : public ::testing::Test {
 protected:
  RowCacheTest() {
    cache_.SetCapacity(4 << 20, 0.25);
    put_.Put(Cf::kDefault, "k", "new");
  }
  void Keep(std::string_view key, RowCache::Version version, std::string_view value) {
    for (unsigned i = 0; i < RowCache::kOffersPerRow; ++i) cache_.Offer(key, version, value);
  }
  void Keep(std::string_view key, std::string_view value) {
    Keep(key, cache_.VersionOf(key), value);
  }
  std::string Find(std::string_view key) {
    PinnedValue value;
    return cache_.Find(key, cache_.VersionOf(key), &value) ? std::string(value.view()) : "(none)";
  }
  void Write(const WriteBatch& batch) { const RowCache::Change change(&cache_, batch); }

  const std::shared_ptr<rocksdb::Cache> blocks_ = rocksdb::NewLRUCache(0);
  RowCache cache_{blocks_.get()};
  WriteBatch put_;
};

TEST_F(RowCacheTest, RowGoesWhenItsWriteBeginsAndOthersStay) {
  Keep("k", "old");
  Keep("other", "");
  EXPECT_EQ(Find("k"), "old");
  put_.Put(Cf::kLock, "other", "of another family");
  put_.DeleteRange(Cf::kRaft, "a", "z");
  const RowCache::Change change(&cache_, put_);
  EXPECT_EQ(Find("k"), "(none)");
  EXPECT_EQ(Find("other"), "");
}

TEST_F(RowCacheTest, ReadThatAWriteOvertookIsNotKept) {
  const RowCache::Version before = cache_.VersionOf("k");
  Write(put_);
  Keep("k", before, "old");
  EXPECT_EQ(Find("k"), "(none)");
}

TEST_F(RowCacheTest, NothingIsKeptUntilTheLastWriterIsDone) {
  {
    const RowCache::Change slow(&cache_, put_);
    Write(put_);
    Keep("k", "old");
    EXPECT_EQ(Find("k"), "(none)");
  }
  Keep("k", "new");
  EXPECT_EQ(Find("k"), "new");
}

TEST_F(RowCacheTest, LastKeyOfAHugeBatchCounts) {
  Keep("k", "old");
  WriteBatch huge;
  for (int i = 0; i < 100'000; ++i) huge.Delete(Cf::kDefault, "other");
  huge.Put(Cf::kDefault, "k", "new");
  Write(huge);
  EXPECT_EQ(Find("k"), "(none)");
}

TEST_F(RowCacheTest, MemoryIsBoundedAndWhatIsPinnedStays) {
  Keep("large", std::string(RowCache::kMaxRowBytes, 'x'));
  EXPECT_EQ(Find("large"), "(none)");
  Keep("k", "pinned");
  PinnedValue pinned;
  ASSERT_TRUE(cache_.Find("k", cache_.VersionOf("k"), &pinned));
  for (int i = 0; i < 5000; ++i) Keep(std::to_string(i), std::string(1000, 'x'));
  EXPECT_LE(cache_.rows().GetUsage(), 1u << 20);
  EXPECT_EQ(Find("0"), "(none)");
  cache_.SetCapacity(4 << 20, 0);
  EXPECT_EQ(pinned.view(), "pinned");
}

TEST_F(RowCacheTest, BlocksHaveWhatRowsLeave) {
  EXPECT_NEAR(blocks_->GetCapacity(), 4 << 20, 100'000);
  for (int i = 0; i < 5000; ++i) Keep(std::to_string(i), std::string(1000, 'x'));
  EXPECT_NEAR(blocks_->GetCapacity(), 3 << 20, 100'000);
  cache_.SetCapacity(4 << 20, 0);
  EXPECT_NEAR(blocks_->GetCapacity(), 4 << 20, 100'000);
}

}  // namespace
}  // namespace tikv::engine
