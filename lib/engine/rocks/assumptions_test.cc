// What we assume of RocksDB, tested on real table files.  README.md lists the assumptions.
#include <fcntl.h>
#include <rocksdb/advanced_cache.h>
#include <rocksdb/db.h>
#include <rocksdb/rate_limiter.h>
#include <rocksdb/sst_file_reader.h>
#include <rocksdb/statistics.h>
#include <sys/uio.h>
#include <unistd.h>

#include <fstream>
#include <thread>

#include "lib/engine/rocks/options.h"
#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::engine {
namespace {

constexpr int kRows = 8'000;  // About a hundred files.

class RocksAssumption : public TableFilesFixture {
 protected:
  void SetUp() override {
    options_.max_open_files = 32;
    Open();
    Fill(kRows);
    Open();
    ASSERT_GT(TableFiles().size(), 64u);
  }

  // A cache-only scan may stop early, but then it says so, and it leaves nothing out before that.
  void ExpectCacheOnlyScanIsAPrefix(bool reverse) {
    const ScanResult cached = Scan({.cache_only = true}, reverse);
    ScanResult all = Scan({.fill_cache = false}, reverse);
    ASSERT_TRUE(all.status.ok());
    EXPECT_TRUE(absl::IsUnavailable(cached.status)) << cached.status;
    ASSERT_LT(cached.keys.size(), all.keys.size());
    all.keys.resize(cached.keys.size());
    EXPECT_EQ(cached.keys, all.keys);
  }

  // Of the n-th table file.
  std::string FirstKeyOf(size_t n) const {
    rocksdb::SstFileReader reader{rocksdb::Options()};
    CHECK(reader.Open(TableFiles()[n]).ok());
    const std::unique_ptr<rocksdb::Iterator> it(reader.NewIterator({}));
    it->SeekToFirst();
    return it->key().ToString();
  }

  void DamageFirstBlockOfAMiddleFile() {
    db_.reset();
    std::fstream file(TableFiles()[30], std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(100) << "damaged";
    file.close();
    Open();
  }

  void Ingest(int begin, int end) {
    const std::string path = root_ + "/in.sst";
    auto writer = db_->NewSstWriter(kCf, path);
    CHECK_OK(writer);
    for (int i = begin; i < end; ++i) CHECK_OK((*writer)->Put(Key(i), "ingested"));
    CHECK_OK((*writer)->Finish());
    CHECK_OK(db_->IngestSst(kCf, {path}));
  }

  // All files open, and no block in RocksDB's cache.
  void OpenWithoutBlockCache() {
    options_.max_open_files = 512;
    options_.block_cache_bytes = 1;
    Open();
    ASSERT_TRUE(Scan().status.ok());
  }

  bool SupportsNonblockingReads() const {
    const int fd = open(TableFiles()[0].c_str(), O_RDONLY);
    char byte = 0;
    const iovec into{&byte, 1};
    const bool supported = preadv2(fd, &into, 1, 0, RWF_NOWAIT) == 1 || errno == EAGAIN;
    close(fd);
    return supported;
  }

  static void EvictFromPageCache(const std::string& path) {
    const int fd = open(path.c_str(), O_RDONLY);
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    close(fd);
  }

  size_t OpenTableFiles() const {
    size_t count = 0;
    for (const auto& fd : std::filesystem::directory_iterator("/proc/self/fd")) {
      std::error_code closed;
      count += std::filesystem::read_symlink(fd, closed).extension() == ".sst";
    }
    return count;
  }
};

TEST_F(RocksAssumption, CacheOnlyGetOfAClosedFileIsUnavailableNotEmpty) {
  const auto snapshot = db_->GetSnapshot();
  const uint64_t opened = Stat("rocksdb.no.file.opens");
  for (const Reader* reader : std::initializer_list<const Reader*>{db_.get(), snapshot.get()}) {
    // Opening the database opens a few files at the ends.
    for (int i = kRows / 4; i < kRows / 4 * 3; i += 50) {
      PinnedValue value;
      const auto found = reader->Get(kCf, Key(i), &value, {.cache_only = true});
      ASSERT_TRUE(absl::IsUnavailable(found.status())) << Key(i) << ": " << value.view();
    }
  }
  EXPECT_EQ(Stat("rocksdb.no.file.opens"), opened);
  EXPECT_EQ(Stat("rocksdb.block.cache.data.add"), 0u);
}

TEST_F(RocksAssumption, CacheOnlyScanDoesNotEndSilentlyAtAFileBorder) {
  ASSERT_TRUE(Scan({.upper = FirstKeyOf(2)}).status.ok());
  ExpectCacheOnlyScanIsAPrefix(/*reverse=*/false);
}

TEST_F(RocksAssumption, CacheOnlyReverseScanDoesNotEndSilentlyAtAFileBorder) {
  const size_t files = TableFiles().size();
  ASSERT_TRUE(Scan({.lower = FirstKeyOf(files - 2)}).status.ok());
  ExpectCacheOnlyScanIsAPrefix(/*reverse=*/true);
}

TEST_F(RocksAssumption, CacheOnlyScanDoesNotSkipFilesUnderNewerKeysAndRangeTombstones) {
  PutRange(0, kRows, 100);
  DeleteRange(20, 30);
  ASSERT_TRUE(Scan({.upper = FirstKeyOf(2)}).status.ok());
  ExpectCacheOnlyScanIsAPrefix(/*reverse=*/false);
}

TEST_F(RocksAssumption, CacheOnlyReadsUseThePageCache) {
  OpenWithoutBlockCache();
  PinnedValue value;
  EXPECT_EQ(db_->Get(kCf, Key(77), &value, {.cache_only = true}).value_or(false),
            SupportsNonblockingReads());
  EXPECT_EQ(Scan({.cache_only = true}).keys.size(), SupportsNonblockingReads() ? kRows : 0U);
}

// A filter, index or data block that cannot be read must not let an older level show through.
TEST_F(RocksAssumption, CacheOnlyReadsOfEvictedFilesAreRightOrUnavailable) {
  DeleteEach(0, kRows, 2);
  ASSERT_TRUE(db_->Flush().ok());
  OpenWithoutBlockCache();
  const std::vector<std::string> files = TableFiles();
  for (int i = 0; i < 200; ++i) {
    EvictFromPageCache(i % 3 == 0 ? files[i % files.size()] : files.back());
    PinnedValue value;
    const auto found = db_->Get(kCf, Key(i * 37), &value, {.cache_only = true});
    ASSERT_TRUE(found.ok() ? *found == (i % 2 == 1) : absl::IsUnavailable(found.status())) << i;
    const ScanResult scan =
        Scan({.lower = Key(i * 20), .upper = Key(i * 20 + 400), .cache_only = true});
    ASSERT_TRUE(scan.keys.size() == 200 || absl::IsUnavailable(scan.status)) << scan.status;
    for (int n = 0; n < std::ssize(scan.keys); ++n)
      ASSERT_EQ(scan.keys[n], Key(i * 20 + 2 * n + 1));
  }
}

TEST_F(RocksAssumption, AGetLoadsOnlyAPartOfALargeFilesIndexAndFilter) {
  cf_options().target_file_bytes = 64 << 20;
  Open();
  Fill(10 * kRows);
  Open();
  for (const uint64_t bytes : {1, 64 << 20}) {  // Empties the cache.
    options_.block_cache_bytes = bytes;
    ASSERT_TRUE(db_->Reconfigure(options_).ok());
  }
  std::string value;
  ASSERT_TRUE(*db_->Get(kCf, Key(kRows), &value));
  EXPECT_LT(Stat("block-cache-usage"), 32U << 10) << "the whole filter has 100 KB";
}

TEST_F(RocksAssumption, SubcompactionsKeepEveryKey) {
  options_.background_threads = 16;
  ASSERT_TRUE(db_->Reconfigure(options_).ok());
  DeleteEach(0, kRows, 2);
  DeleteRange(1'000, 7'000);
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  EXPECT_EQ(Scan().keys.size(), 1'000U);
}

// RocksDB lets the writers of a group insert at once, while readers and flushes use the memtables.
TEST_F(RocksAssumption, OurMemtablesTakeConcurrentWriters) {
  constexpr int kWriters = 4, kEnd = 3 * kRows, kBatch = 40;
  cf_options().write_buffer_bytes = 1 << 20;
  Open();
  std::vector<std::jthread> writers;
  for (int w = 0; w < kWriters; ++w) {
    writers.emplace_back([this, w] {
      for (int first = kRows + w; first < kEnd; first += kBatch) {
        PutRange(first, first - w + kBatch, kWriters);
        std::string value;
        EXPECT_TRUE(db_->Get(kCf, Key(first), &value).value_or(false));
        EXPECT_EQ(value, Value(first));
      }
    });
  }
  writers.clear();
  for (const bool reverse : {false, true}) EXPECT_EQ(Scan({}, reverse).keys.size(), size_t{kEnd});
  Open();
  EXPECT_EQ(Scan().keys.size(), size_t{kEnd});
}

TEST_F(RocksAssumption, CacheOnlyScanGivesUpOnALongRunOfTombstones) {
  DeleteEach(kRows, 2 * kRows);
  EXPECT_TRUE(absl::IsUnavailable(Scan({.lower = Key(kRows), .cache_only = true}).status));
  EXPECT_TRUE(Scan({.lower = Key(kRows)}).status.ok());
}

TEST_F(RocksAssumption, ADamagedBlockFailsScansInBothDirections) {
  DamageFirstBlockOfAMiddleFile();
  EXPECT_TRUE(absl::IsDataLoss(Scan().status));
  EXPECT_TRUE(absl::IsDataLoss(Scan({}, /*reverse=*/true).status));
}

TEST_F(RocksAssumption, ADamagedBlockFailsACompactionWithoutLosingOtherKeys) {
  DamageFirstBlockOfAMiddleFile();
  EXPECT_TRUE(absl::IsDataLoss(db_->CompactRange(kCf, "", "")));
  Open();
  std::string value;
  for (const int i : {0, kRows / 2, kRows - 1}) EXPECT_TRUE(*db_->Get(kCf, Key(i), &value)) << i;
}

TEST_F(RocksAssumption, OpenFilesStayWithinTheLimitAlsoAfterItIsLowered) {
  const auto read_all = [&] {
    std::string value;
    for (int i = 0; i < kRows; i += 20) {
      ASSERT_TRUE(*db_->Get(kCf, Key(i), &value));
      ASSERT_EQ(value, Value(i));
    }
  };
  read_all();
  EXPECT_LE(OpenTableFiles(), 32u);
  options_.max_open_files = 20;
  ASSERT_TRUE(db_->Reconfigure(options_).ok());
  read_all();
  EXPECT_LE(OpenTableFiles(), 20u);
}

TEST_F(RocksAssumption, PinnedValuesAndIteratorsOutliveTheirFiles) {
  PinnedValue value;
  ASSERT_TRUE(*db_->Get(kCf, Key(5), &value));
  const auto it = db_->NewIterator(kCf, {});
  ASSERT_TRUE(db_->DeleteFilesInRange(kCf, "", "").ok());
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  EXPECT_EQ(value.view(), Value(5));
  int seen = 0;
  for (it->SeekToFirst(); it->Valid(); it->Next()) ++seen;
  EXPECT_EQ(seen, kRows);
}

TEST_F(RocksAssumption, DroppingFilesKeepsNeighborsAndRevivesNothing) {
  DeleteEach(2'000, 3'000);
  ASSERT_TRUE(db_->Flush().ok());
  const std::string begin = FirstKeyOf(10), end = FirstKeyOf(60);
  std::vector<std::string> expected = Scan().keys;
  std::erase_if(expected, [&](const std::string& key) { return key >= begin && key < end; });
  ASSERT_TRUE(db_->DeleteFilesInRange(kCf, begin, end).ok());
  Open();
  EXPECT_EQ(Scan().keys, expected);
}

TEST_F(RocksAssumption, EstimatesOfClosedFilesAreClose) {
  const RangeEstimate half = *db_->Estimate(kCf, Key(1'000), Key(5'000));
  EXPECT_NEAR(half.keys, 4'000, 200);
  EXPECT_NEAR(half.bytes, 4'000 * 207, 200 * 207);
}

TEST_F(RocksAssumption, IngestionIntoAClearedEmptyRangeNeedsNoFlushAndLandsInTheLastLevel) {
  PutRange(0, 10);
  const uint64_t last_level = Stat("num-files-at-level6/default");
  ASSERT_TRUE(db_->DeleteFilesInRange(kCf, Key(kRows), Key(2 * kRows)).ok());
  Ingest(kRows, kRows + 100);
  EXPECT_EQ(Stat("rocksdb.flush.write.bytes"), 0u);
  EXPECT_EQ(Stat("num-files-at-level0/default"), 0u);
  EXPECT_EQ(Stat("num-files-at-level6/default"), last_level + 1);
}

// The ingested files get sequence numbers in the middle of the memtable's.
TEST_F(RocksAssumption, IngestionBesideUnflushedWritesKeepsLevel0InOrder) {
  for (int round = 0; round < 12; ++round) {
    PutRange(5'000, 5'010);
    Ingest(100, 200);
    PutRange(100 + round, 101 + round);
    ASSERT_TRUE(db_->Flush().ok());
    std::string value;
    ASSERT_TRUE(*db_->Get(kCf, Key(100 + round), &value));
    EXPECT_EQ(value, Value(100 + round));
    ASSERT_TRUE(*db_->Get(kCf, Key(150), &value));
    EXPECT_EQ(value, "ingested");
  }
  EXPECT_TRUE(db_->background_error().ok());
}

TEST_F(RocksAssumption, ManyRangeDeletionsFlushTheMemtable) {
  const uint64_t syncs = Stat("rocksdb.wal.synced");
  for (int i = 1; i <= 350; ++i) DeleteRange(0, i);
  EXPECT_GE(Stat("rocksdb.wal.synced") - syncs, 3u) << "each sealed memtable syncs its log";
  EXPECT_EQ(Scan().keys.front(), Key(350));
}

TEST_F(RocksAssumption, AFilterLargerThanAMegabyteIsCachedInASmallCache) {
  options_.block_cache_bytes = 64 << 20;
  const auto cache = NewBlockCache(options_);
  const rocksdb::Cache::CacheItemHelper helper(rocksdb::CacheEntryRole::kMisc);
  ASSERT_TRUE(cache->Insert("filter", nullptr, &helper, 8 << 20).ok());
  EXPECT_GE(cache->GetUsage(), size_t{8} << 20);
}

// An auto-tuned limiter starts at half of its limit.
TEST_F(RocksAssumption, TheCompactionRateIsTheConfiguredOne) {
  options_.compaction_bytes_per_sec = 10 << 20;
  EXPECT_EQ(ToDbOptions(options_).rate_limiter->GetBytesPerSecond(), 10 << 20);
}

TEST_F(RocksAssumption, StallCountersHaveTheNamesThatWeRead) {
  const auto is_stall = [](const EngineStat& stat) { return stat.first.starts_with("stall."); };
  EXPECT_EQ(std::ranges::count_if(db_->Stats(), is_stall), 6);
}

TEST_F(RocksAssumption, ABottomFileWithoutGarbageIsNotRewrittenAfterASnapshot) {
  const rocksdb::Options options(ToDbOptions(options_),
                                 ToCfOptions(kCf, RocksCfOptions(), NewBlockCache(options_)));
  rocksdb::DB* opened = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, root_ + "/plain", &opened).ok());
  const std::unique_ptr<rocksdb::DB> db(opened);
  for (int i = 0; i < 8; ++i) {
    ASSERT_TRUE(db->Put({}, Key(i), "value").ok());
    ASSERT_TRUE(db->Flush({}).ok());
    db->ReleaseSnapshot(db->GetSnapshot());
    ASSERT_TRUE(db->WaitForCompact({}).ok());
  }
  EXPECT_EQ(options.statistics->getTickerCount(rocksdb::COMPACT_WRITE_BYTES), 0U);
}

}  // namespace
}  // namespace tikv::engine
