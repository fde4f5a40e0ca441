// Replacing the data of a range, as a snapshot does, and what that costs in flushes.
#include "lib/engine/rocks/ingester.h"

#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::engine {
namespace {

class IngesterTest : public TableFilesFixture {
 protected:
  static constexpr int kBegin = 1'000, kEnd = 2'000;
  static constexpr size_t kSmall = 10, kLarge = Ingester::kMaxCopiedBytes / 400;

  void SetUp() override { Open(); }

  // Leaves the even keys of the range, with values of `size` bytes.  Returns the bytes flushed.
  uint64_t Replace(size_t size) {
    PutRange(kBegin - 1, kBegin);  // The memtable has keys right beside both ends.
    PutRange(kEnd, kEnd + 1);
    const uint64_t flushed = Stat("rocksdb.flush.write.bytes");
    const std::string path = root_ + "/in.sst";
    auto writer = db_->NewSstWriter(kCf, path);
    CHECK_OK(writer);
    for (int i = kBegin; i < kEnd; i += 2) CHECK_OK((*writer)->Put(Key(i), std::string(size, 'n')));
    CHECK_OK((*writer)->Finish());
    CHECK_OK(db_->DeleteFilesInRange(kCf, Key(kBegin), Key(kEnd)));
    CHECK_OK(db_->IngestSst(kCf, {path}));
    EXPECT_FALSE(std::filesystem::exists(path));
    const uint64_t bytes = Stat("rocksdb.flush.write.bytes") - flushed;
    ExpectReplaced(size);
    Open();
    ExpectReplaced(size);
    return bytes;
  }

  void ExpectReplaced(size_t size) {
    EXPECT_EQ(Scan({.lower = Key(kBegin - 1), .upper = Key(kEnd + 1)}).keys.size(), 502u);
    std::string value;
    for (int i = kBegin; i < kEnd; i += 2) {
      ASSERT_TRUE(*db_->Get(kCf, Key(i), &value));
      ASSERT_EQ(value, std::string(size, 'n'));
    }
  }
};

TEST_F(IngesterTest, AnEmptyRangeNeedsNoFlush) { EXPECT_EQ(Replace(kLarge), 0u); }

TEST_F(IngesterTest, OldDataInFilesNeedsNoFlush) {
  Fill(3'000);
  PutRange(0, 3'000, 7);
  ASSERT_TRUE(db_->Flush().ok());
  EXPECT_EQ(Replace(kLarge), 0u);
}

TEST_F(IngesterTest, ARangeThatWasDeletedEarlierNeedsNoFlush) {
  Fill(3'000);
  ASSERT_TRUE(db_->DeleteFilesInRange(kCf, Key(kBegin), Key(kEnd)).ok());
  EXPECT_EQ(Replace(kLarge), 0u);
}

TEST_F(IngesterTest, ASmallFileOverUnflushedKeysNeedsNoFlush) {
  PutRange(0, 3'000);
  EXPECT_EQ(Replace(kSmall), 0u);
}

TEST_F(IngesterTest, ALargeFileOverUnflushedKeysWaitsForAFlush) {
  PutRange(0, 3'000);
  EXPECT_GT(Replace(kLarge), 0u);
}

TEST_F(IngesterTest, ManyDeletionsDoNotFillLevel0) {
  cf_options().disable_auto_compactions = true;
  Open();
  PutRange(0, 100);
  ASSERT_TRUE(db_->Flush().ok());
  for (int i = 0; i < 30; ++i) ASSERT_TRUE(db_->DeleteFilesInRange(kCf, Key(i), Key(i + 1)).ok());
  EXPECT_EQ(Stat("num-files-at-level0/default"), 10u);
  EXPECT_EQ(Scan().keys.size(), 70u);
}

TEST_F(IngesterTest, ALinkLeftByACrashIsNotWrittenThrough) {
  Fill(3'000);
  std::filesystem::create_hard_link(TableFiles().back(), options_.dir + "/tombstone.tmp");
  ASSERT_TRUE(db_->DeleteFilesInRange(kCf, Key(1), Key(2)).ok());
  Open();
  EXPECT_EQ(Scan().keys.size(), 2'999u);
}

}  // namespace
}  // namespace tikv::engine
