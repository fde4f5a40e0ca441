// Large values in real blob files: what we assume of RocksDB, and what we build on that.

#include <fstream>

#include "lib/base/cluster_format.h"
#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::engine {
namespace {

class BlobFilesTest : public TableFilesFixture {
 protected:
  static constexpr int kBlobs = 1'000;
  static constexpr double kBytes = kBlobs * 2'048.0;

  void SetUp() override {
    options_.blobs.enabled = true;
    options_.tolerate_damage = true;
    cf_options().write_buffer_bytes = 512 << 10;
    cf_options().target_file_bytes = 256 << 10;
    Reopen();
  }

  void Reopen() {
    Open();
    CHECK_OK(db_->UseFormat(kBlobFileFormat));
  }

  static std::string Large(int i, size_t bytes = 2'048) {
    std::string value = Key(i);
    for (int n = 0; value.size() < bytes; ++n) value += Value(i + n * kBlobs).substr(10);
    return value.substr(0, bytes);
  }
  void Put(int i, const std::string& value) {
    WriteBatch batch;
    batch.Put(kCf, Key(i), value);
    Write(std::move(batch));
  }
  // The multiples of `step`, in no order.
  void Load(int step = 1) {
    for (int n = 0; n < kBlobs; ++n) {
      if (const int i = n * 387 % kBlobs; i % step == 0) Put(i, Large(i));
    }
    CHECK_OK(db_->Flush());
  }
  void Settle(uint64_t now = 1) {
    for (int pass = 0; pass < 3;) pass += db_->ReclaimSpace(now).value().more ? 0 : 1;
  }

  double Stored() const { return Stat("live-files-size/default") / kBytes; }
  double Written() const { return Stat("rocksdb.blobdb.blob.file.bytes.written") / kBytes; }
  double Read() const { return Stat("rocksdb.blobdb.blob.file.bytes.read") / kBytes; }
  std::vector<std::string> BlobFiles() const { return FilesWith(".blob"); }

  int CountRightValues() const {
    int count = 0;
    const auto it = db_->NewIterator(kCf, {.fill_cache = false});
    for (it->SeekToLast(); it->Valid(); it->Prev()) {
      count += it->value() == Large(std::stoi(std::string(it->key().substr(1))));
    }
    EXPECT_TRUE(it->status().ok()) << it->status();
    return count;
  }
};

TEST_F(BlobFilesTest, NeedTheClusterFormatAndTheMinimumSize) {
  Open();
  ASSERT_TRUE(db_->UseFormat(kBlobFileFormat - 1).ok());
  ASSERT_TRUE(db_->Reconfigure(options_).ok());
  const auto files_after = [&](size_t bytes) {
    Put(0, Large(0, bytes));
    CHECK_OK(db_->CompactRange(kCf, "", ""));
    return Stat("num-blob-files/default");
  };
  EXPECT_EQ(files_after(9'000), 0U);
  Reopen();
  EXPECT_EQ(files_after(2'047), 0U);
  EXPECT_EQ(files_after(2'048), 1U);
}

TEST_F(BlobFilesTest, ALoadWritesEachValueOnceIntoFilesOfTheTargetSize) {
  Load();
  Settle();
  EXPECT_NEAR(Written(), 1, 0.05);
  EXPECT_EQ(Read(), 0);
  for (const auto& path : BlobFiles()) EXPECT_LT(std::filesystem::file_size(path), 260U << 10);
  Open();
  EXPECT_EQ(CountRightValues(), kBlobs);
}

TEST_F(BlobFilesTest, EstimatesCountValuesBeforeAnyCompression) {
  for (const auto& [name, type] : kCompressions) {
    options_.blobs.compression = name;
    Reopen();
    for (int i = 0; i < 100; ++i) Put(i, i < 50 ? Large(i, 8'000) : std::string(8'000, 'x'));
    ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
    EXPECT_NEAR(db_->Estimate(kCf, "", "")->bytes, 800'000, 80'000) << name;
    EXPECT_NEAR(db_->Estimate(kCf, Key(10), Key(20))->bytes, 80'000, 10'000) << name;
    EXPECT_NEAR(Stored() * kBytes, name == "no" ? 800'000 : 400'000, 80'000) << name;
  }
}

TEST_F(BlobFilesTest, AScanOfKeysSamplesTheirSizes) {
  double stored = 0, scanned = 0;
  for (int i = 0; i < 8 * kBlobs; ++i) {
    const size_t bytes = i % 5 == 0 ? 10 : 2'048 + i;
    Put(i, std::string(bytes, 'v'));
    stored += static_cast<double>(bytes);
  }
  ASSERT_TRUE(db_->Flush().ok());
  const auto it = db_->NewIterator(kCf, {.keys_only = true});
  for (it->SeekToFirst(); it->Valid(); it->Next())
    scanned += static_cast<double>(it->ApproximateValueSize());
  EXPECT_NEAR(scanned / stored, 1, 0.02);
  EXPECT_LT(Read(), Written() / 4);
}

TEST_F(BlobFilesTest, AScanOfKeysMissesNoHugeValueAndCountsNoOverwrittenOne) {
  cf_options().disable_auto_compactions = true;
  Reopen();
  Put(2'001, Large(0, 8 << 20));
  double stored = 0, scanned = 0;
  for (int i = 0; i < 4 * kBlobs; ++i) {
    const size_t bytes = i % 1'000 == 777 ? 2 << 20 : i % 2 * 2'048;
    Put(i, Large(i, bytes));
    stored += static_cast<double>(bytes);
  }
  ASSERT_TRUE(db_->Flush().ok());
  const auto it = db_->NewIterator(kCf, {.keys_only = true});
  for (it->SeekToFirst(); it->Valid(); it->Next())
    scanned += static_cast<double>(it->ApproximateValueSize());
  EXPECT_NEAR(scanned / stored, 1, 0.02);
}

TEST_F(BlobFilesTest, AScanOfKeysLoadsTheValuesThatItAsksFor) {
  std::vector<std::shared_ptr<const Snapshot>>
      versions;  // Going backward, RocksDB seeks past many.
  for (int n = 0; n < 12; ++n) {
    Put(500, Large(n));
    versions.push_back(db_->GetSnapshot());
  }
  Load();
  for (const bool reverse : {false, true}) {
    const auto it = db_->NewIterator(kCf, {.fill_cache = false, .keys_only = true});
    reverse ? it->SeekToLast() : it->SeekToFirst();
    for (int n = 0; n < kBlobs; ++n, reverse ? it->Prev() : it->Next()) {
      const int i = reverse ? kBlobs - 1 - n : n;
      ASSERT_TRUE(it->Valid() && (i % 10 != 0 || (it->LoadValue() && it->value() == Large(i))));
    }
  }
  EXPECT_NEAR(Read(), 0.2, 0.02);
}

TEST_F(BlobFilesTest, EstimatesOfPartsOfALargeTable) {
  Load();
  Settle();
  EXPECT_NEAR(db_->Estimate(kCf, Key(300), Key(600))->bytes / kBytes, 0.3, 0.03);
  EXPECT_NEAR(db_->Estimate(kCf, "", "")->keys, kBlobs, 50);
}

TEST_F(BlobFilesTest, ShareTheBlockCacheWithoutEvictingBlocks) {
  Load();
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  options_.block_cache_bytes = 256 << 10;
  Reopen();
  std::string value;
  ASSERT_TRUE(*db_->Get(kCf, Key(0), &value));
  ASSERT_TRUE(Scan({.lower = Key(500)}).status.ok());
  EXPECT_NEAR(Stat("block-cache-usage"), 256 << 10, 16 << 10);
  const uint64_t misses = Stat("rocksdb.block.cache.data.miss");
  for (int n = 0; n < 2; ++n) ASSERT_TRUE(*db_->Get(kCf, Key(1), &value));
  EXPECT_EQ(Stat("rocksdb.block.cache.data.miss"), misses);
  EXPECT_EQ(Stat("rocksdb.blobdb.cache.hit"), 1U);
}

TEST_F(BlobFilesTest, CacheOnlyReadsOpenNoFileAndReadNoHugeValue) {
  Put(0, "small");
  Put(1, Large(1));
  Put(2, Large(2, 200 << 10));
  ASSERT_TRUE(db_->Flush().ok());
  std::string cached;
  for (const int i : {1, 2}) {
    ASSERT_TRUE(*db_->Get(kCf, Key(i - 1), &cached));
    PinnedValue value;
    EXPECT_TRUE(absl::IsUnavailable(db_->Get(kCf, Key(i), &value, {.cache_only = true}).status()));
    const ScanResult scan = Scan({.cache_only = true});
    EXPECT_TRUE(absl::IsUnavailable(scan.status));
    EXPECT_EQ(std::ssize(scan.keys), i);
    EXPECT_TRUE(absl::IsUnavailable(Scan({.cache_only = true}, /*reverse=*/true).status));
  }
  EXPECT_EQ(Scan().keys.size(), 3U);
}

TEST_F(BlobFilesTest, CountAgainstTheOpenFileLimit) {
  options_.max_open_files = 20;
  cf_options().target_file_bytes = 32 << 10;
  Reopen();
  Load();
  ASSERT_GT(BlobFiles().size(), 50U);
  EXPECT_EQ(CountRightValues(), kBlobs);
  int open = 0;
  for (const auto& fd : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    open += std::filesystem::read_symlink(fd, closed).extension() == ".blob";
  }
  EXPECT_LE(open, 20);
}

TEST_F(BlobFilesTest, SummariesSeeTheirKeys) {
  struct Keys final : FileSummarizer {
    void Add(std::string_view key, std::string_view) override { keys += key; }
    std::string Finish() override { return keys; }
    std::string keys;
  };
  options_.default_summarizer = [] { return std::make_unique<Keys>(); };
  Reopen();
  Load(kBlobs);
  const SummaryFilter has_key = [](std::string_view summary) { return summary == Key(0); };
  EXPECT_EQ(Scan({.needs_file = &has_key}).keys.size(), 1U);
}

TEST_F(BlobFilesTest, OverwritesLeaveLessThanTwiceTheData) {
  for (const int step : {1, 2, 3, 2, 5, 3, 4}) {
    Load(step);
    Settle();
    EXPECT_LT(Stored(), 1.75);
  }
  EXPECT_EQ(CountRightValues(), kBlobs);
}

TEST_F(BlobFilesTest, LittleGarbageMovesNothingUntilTheRatioIsLowered) {
  Load();
  DeleteRange(0, 150);
  Settle();
  EXPECT_EQ(Read(), 0);
  options_.blobs.garbage_ratio = 0;
  ASSERT_TRUE(db_->Reconfigure(options_).ok());
  Settle();
  EXPECT_LT(Stored(), 0.9);
}

TEST_F(BlobFilesTest, LittleGarbageGoesWhenTheDiskNearsFull) {
  Load();
  DeleteRange(0, 150);
  Settle();
  EXPECT_FALSE(db_->ReclaimSpace(1, /*room=*/1 << 20)->compacted);
  EXPECT_TRUE(db_->ReclaimSpace(1, /*room=*/400 << 10)->urgent);
  while (db_->ReclaimSpace(1, /*room=*/0)->more) continue;
  EXPECT_LT(Stored(), 0.92);
}

TEST_F(BlobFilesTest, GarbageGoesOnTheLastBytesOfADiskIfTheLiveValuesFit) {
  const auto free = std::make_shared<uint64_t>(100 << 10);
  options_.free_bytes = [free] { return *free; };
  Reopen();
  Load();
  DeleteRange(0, 150);
  Settle();
  EXPECT_FALSE(db_->ReclaimWhatFits(1)->compacted);
  *free = 2 << 20;
  while (db_->ReclaimWhatFits(1)->more) continue;
  EXPECT_LT(Stored(), 0.92);
  EXPECT_EQ(CountRightValues(), kBlobs - 150);
}

TEST_F(BlobFilesTest, AllCanBeRewrittenOrDrained) {
  Load();
  const std::string newest = BlobFiles().back();
  ASSERT_TRUE(db_->RewriteBlobFiles().ok());
  EXPECT_NEAR(Written(), 2, 0.3);
  options_.blobs = {.enabled = false, .drain = true};
  Reopen();
  EXPECT_GT(BlobFiles().front(), newest);
  Settle();
  EXPECT_EQ(Stat("num-blob-files/default"), 0U);
  EXPECT_EQ(CountRightValues(), kBlobs);
}

TEST_F(BlobFilesTest, EveryKindOfDeletionFreesSpace) {
  const std::function<void()> deletions[] = {
      [&] { DeleteEach(100, 900); }, [&] { DeleteRange(100, 900); },
      [&] { CHECK_OK(db_->DeleteFilesInRange(kCf, Key(100), Key(900))); }};
  for (const auto& remove : deletions) {
    cf_options().target_file_bytes = 256 << 10;
    Reopen();
    Load();
    cf_options().target_file_bytes = 2 << 10;  // So that the range covers whole table files.
    Reopen();
    ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
    ASSERT_GE(Stat("num-files-at-level6/default"), 3U);
    cf_options().target_file_bytes = 256 << 10;
    Reopen();
    remove();
    Settle();
    EXPECT_LT(Stored(), 0.3);
    EXPECT_EQ(CountRightValues(), 200);
  }
}

TEST_F(BlobFilesTest, DeletingAFewHugeValuesFreesSpace) {
  for (int i = 0; i < 10; ++i) Put(i, Large(i, 200 << 10));
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  DeleteEach(1, 9);
  Settle();
  EXPECT_LT(Stored(), 0.3);
}

TEST_F(BlobFilesTest, ExpiredValuesGoAndOtherCompactionsReadNone) {
  // Values from that of key 200 on expire at time 1000.
  struct Expiry final : CompactionFilterFactory, CompactionFilter {
    uint64_t ExpiresAt(std::string_view key, std::string_view value) const override {
      EXPECT_TRUE(value.starts_with(key));
      return value >= Key(200) ? 1'000 : 0;
    }
    bool ShouldDrop(std::string_view key, std::string_view value) override {
      return ExpiresAt(key, value) != 0;
    }
    std::unique_ptr<CompactionFilter> NewFilter() override { return std::make_unique<Expiry>(); }
  };
  options_.filters[0] = std::make_shared<Expiry>();
  Reopen();
  Load();
  Settle(999);
  EXPECT_LT(Read(), 0.5);
  EXPECT_EQ(CountRightValues(), kBlobs);
  Reopen();
  Settle(1'000);
  EXPECT_LT(Stored(), 0.4);
  EXPECT_EQ(Scan({.upper = Key(200)}).keys.size(), 200U);
}

TEST_F(BlobFilesTest, ManyTinyFilesAreMerged) {
  for (int i = 0; i < 80; ++i) {
    Put(i, Large(i));
    ASSERT_TRUE(db_->Flush().ok());
  }
  Put(0, "small");
  Put(99, "small");
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  Settle();
  EXPECT_LT(Stat("num-blob-files/default"), 5U);
}

TEST_F(BlobFilesTest, SnapshotsAndIteratorsOutliveTheFilesOfTheirValues) {
  Load();
  DeleteEach(1, kBlobs, 2);
  const auto snapshot = db_->GetSnapshot();
  const auto it = db_->NewIterator(kCf, {});
  DeleteEach(0, 10);
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  Settle();
  EXPECT_LT(Stored(), 0.75);
  std::string value;
  EXPECT_TRUE(*snapshot->Get(kCf, Key(0), &value) && value == Large(0));
  it->SeekToFirst();
  EXPECT_TRUE(it->Valid() && it->value() == Large(0));
}

TEST_F(BlobFilesTest, OnceTurnedOffLiveValuesMoveBackIntoTableFiles) {
  Load();
  options_.blobs = {.enabled = false, .garbage_ratio = 0};
  ASSERT_TRUE(db_->Reconfigure(options_).ok());
  DeleteEach(0, kBlobs, 2);
  Settle();
  EXPECT_LT(Stat("live-blob-file-size/default") / kBytes, 0.01);
  EXPECT_EQ(CountRightValues(), kBlobs / 2);
}

// The keys 0 to 99 in one blob file, and the next hundred in another.
class DamagedBlobsTest : public BlobFilesTest {
 protected:
  void SetUp() override {
    options_.background_threads = 16;
    options_.blobs.garbage_ratio = 0;
    BlobFilesTest::SetUp();
    for (int i = 0; i < 200; ++i) {
      Put(i, Large(i));
      if (i % 100 == 99) CHECK_OK(db_->Flush());
    }
    path_ = BlobFiles().front();
  }

  void Overwrite(int offset, size_t bytes) const {
    std::fstream(path_, std::ios::in | std::ios::out).seekp(offset) << std::string(bytes, '!');
  }
  void FailAScan() const {
    const absl::Status status = Scan({.fill_cache = false}).status;
    EXPECT_TRUE(ShouldRetryElsewhere(status)) << status;
    EXPECT_NE(status.message().find(path_), std::string::npos) << status;
  }
  // Returns how many keys are left.
  int Repair() {
    EXPECT_EQ(db_->damage()->Survey().size(), 1U);
    Reopen();
    for (const auto& file : db_->damage()->Survey()) EXPECT_TRUE(*db_->damage()->Discard(file));
    EXPECT_TRUE(db_->damage()->Survey().empty());
    return CountRightValues();
  }
  void TearDown() override {
    Settle();
    EXPECT_EQ(Stat("live-blob-file-garbage-size/default"), 0U);
  }

  std::string path_;
};

TEST_F(DamagedBlobsTest, CostOnlyTheirKeys) {
  Overwrite(100'000, 1);
  FailAScan();
  EXPECT_EQ(Repair(), 199);
  Overwrite(30, 5'000);
  FailAScan();
  EXPECT_EQ(Repair(), 196);
}

TEST_F(DamagedBlobsTest, FailACompactionButNoWrite) {
  Overwrite(100'000, 1);
  Put(0, Large(0));
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  EXPECT_TRUE(absl::IsDataLoss(db_->ReclaimSpace(1).status()));
  EXPECT_TRUE(db_->background_error().ok());
  Put(200, Large(200));
  EXPECT_EQ(Repair(), 200);
}

TEST_F(DamagedBlobsTest, ATruncatedFileCostsAllItsKeys) {
  std::filesystem::resize_file(path_, 10);
  Reopen();
  FailAScan();
  EXPECT_EQ(Repair(), 100);
}

TEST_F(DamagedBlobsTest, AWrongCompressionTypeCostsAllKeysOfTheFile) {
  Overwrite(13, 1);
  FailAScan();
  EXPECT_EQ(Repair(), 100);
}

TEST_F(DamagedBlobsTest, AFileThatIsMissingAtTheStartIsFoundWithoutARead) {
  std::filesystem::remove(path_);
  Reopen();
  EXPECT_EQ(Repair(), 100);
}

TEST_F(DamagedBlobsTest, AFileThatGoesMissingLaterIsDamageToo) {
  Reopen();
  std::filesystem::remove(path_);
  FailAScan();
  EXPECT_EQ(Repair(), 100);
}

}  // namespace
}  // namespace tikv::engine
