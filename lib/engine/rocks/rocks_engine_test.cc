// What only RocksDB has: a folder that outlives the process.  The common behaviour is in
// conformance/.
#include "lib/engine/rocks/rocks_engine.h"

#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <stdlib.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <thread>

#include "lib/base/status.h"
#include "lib/encryption/config.h"
#include "lib/encryption/key_ring.h"
#include "lib/engine/rocks/options.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"

namespace tikv::engine {
namespace {

class RocksEngineTest : public ::testing::Test {
 protected:
  RocksEngineTest() {
    std::string pattern = ::testing::TempDir() + "rocks-XXXXXX";
    root_ = mkdtemp(pattern.data());
    options_.dir = root_ + "/db";
  }
  ~RocksEngineTest() override {
    db_.reset();
    EXPECT_TRUE(RemoveAll(&fs_, root_).ok());
  }
  absl::Status Open() {
    db_.reset();
    ASSIGN_OR_RETURN(db_, OpenRocksEngine(options_));
    return absl::OkStatus();
  }
  void Put(std::string_view key, std::string_view value) {
    WriteBatch batch;
    batch.Put(Cf::kWrite, key, value);
    ASSERT_TRUE(db_->Write(&batch).ok());
  }
  // Overwrites a place of the log, and goes on with what is left.
  void DamageLog(uint64_t offset, std::string_view bytes) {
    const std::string copy = root_ + "/copy";  // While it is open: closing would write it out.
    std::filesystem::create_directory(copy);
    for (const auto& file : std::filesystem::directory_iterator(options_.dir)) {
      std::error_code gone;  // RocksDB removes what it no longer needs at any time.
      std::filesystem::copy(file, copy, gone);
      ASSERT_TRUE(!gone || gone == std::errc::no_such_file_or_directory) << gone.message();
    }
    options_.dir = copy;
    const auto names = fs_.List(copy);
    ASSERT_TRUE(names.ok());
    const auto log =
        std::ranges::find_if(*names, [](auto& name) { return name.ends_with(".log"); });
    ASSERT_NE(log, names->end());
    const auto file = fs_.Open(JoinPath(copy, *log), OpenOptions::Write());
    ASSERT_TRUE(file.ok());
    ASSERT_TRUE((*file)->WriteAt(offset, bytes).ok());
  }
  std::string Get(std::string_view key) {
    std::string value = "(none)";
    EXPECT_TRUE(db_->Get(Cf::kWrite, key, &value).ok());
    return value;
  }

  PosixFileSystem fs_;
  std::string root_;
  RocksOptions options_;
  std::unique_ptr<RocksKvEngine> db_;
};

TEST_F(RocksEngineTest, CachedRowIsNeverOlderThanASnapshotBeforeIt) {
  options_.row_cache_ratio = 0.25;
  ASSERT_TRUE(Open().ok());
  const auto read = [](const Reader& reader) {
    std::string value = "0";
    EXPECT_TRUE(reader.Get(Cf::kDefault, "k", &value).ok());
    return std::stoi(value);
  };
  constexpr int kLast = 20'000;
  std::jthread writer([&] {
    WriteBatch batch;
    for (int i = 1; i <= kLast; ++i) {
      batch.Put(Cf::kDefault, "k", std::to_string(i));
      EXPECT_TRUE(db_->Write(&batch).ok());
      for (int again = 0; again < 6; ++again) EXPECT_EQ(read(*db_), i);
    }
  });
  for (int seen = 0; seen < kLast;) {
    seen = read(*db_->GetSnapshot());
    ASSERT_GE(read(*db_), seen);
  }
  writer.join();
  const std::vector<EngineStat> stats = db_->Stats();
  EXPECT_GT(std::map(stats.begin(), stats.end()).at("rocksdb.row.cache.hit"), 0u);
}

TEST_F(RocksEngineTest, FolderInUseIsUnavailable) {
  ASSERT_TRUE(Open().ok());
  const auto second = OpenRocksEngine(options_);
  EXPECT_EQ(second.status().code(), absl::StatusCode::kUnavailable) << second.status();
}

TEST_F(RocksEngineTest, ForeignFolderIsRefusedUntouched) {
  rocksdb::Options options;
  options.create_if_missing = true;
  rocksdb::DB* raw = nullptr;
  ASSERT_TRUE(rocksdb::DB::Open(options, options_.dir, &raw).ok());
  rocksdb::ColumnFamilyHandle* handle = nullptr;
  ASSERT_TRUE(raw->CreateColumnFamily({}, "photos", &handle).ok());
  delete handle;
  delete raw;
  const absl::Status s = Open();
  EXPECT_EQ(s.code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_NE(Message(s).find("'photos'"), std::string_view::npos);
}

TEST_F(RocksEngineTest, CorruptManifestIsDataLossNotACrash) {
  ASSERT_TRUE(Open().ok());
  Put("k", "v");
  db_.reset();
  ASSERT_TRUE(WriteFileAtomic(&fs_, options_.dir + "/CURRENT", "nonsense").ok());
  EXPECT_FALSE(Open().ok());
}

// A page of the log did not reach the disk when the power went, later ones did.  Each record fills
// a page, so none is torn and the next block begins with a whole one.
TEST_F(RocksEngineTest, NothingBehindAHoleInTheLogIsReplayed) {
  constexpr size_t kPage = 4096, kOverhead = 28;  // Headers, and a key of four bytes.
  constexpr int kRecords = 24, kLost = 3;
  const auto key = [](int i) { return fmt::format("{:04}", i); };
  ASSERT_TRUE(Open().ok());
  for (int i = 0; i < kRecords; ++i) Put(key(i), std::string(kPage - kOverhead, 'v'));
  DamageLog(kLost * kPage, std::string(kPage, '\0'));

  ASSERT_TRUE(Open().ok());
  EXPECT_NE(Get(key(kLost - 1)), "(none)");
  for (int i = kLost; i < kRecords; ++i) EXPECT_EQ(Get(key(i)), "(none)") << i;
  Put("next", "v");  // Where the log went on; a second start must not stop at the old hole.
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(Get("next"), "v");
}

// A hole in an encrypted log decrypts to any type.  This one made RocksDB's reader loop forever.
TEST_F(RocksEngineTest, ARecordOfAnotherTypeEndsTheLog) {
  ASSERT_TRUE(Open().ok());
  Put("0000", std::string(100 - 27, 'v'));
  Put("0001", std::string(100, 'v'));
  DamageLog(100 + 6, "\x05");
  ASSERT_TRUE(Open().ok());
  EXPECT_NE(Get("0000"), "(none)");
  EXPECT_EQ(Get("0001"), "(none)");
}

TEST_F(RocksEngineTest, AnEncryptedManifestMayEndInZeros) {
  PosixClock clock;
  ASSERT_TRUE(WriteFileAtomic(&fs_, root_ + "/key", std::string(64, 'a')).ok());
  const auto keys = encryption::KeyRing::Open(&fs_, &clock, root_,
                                              {.data_encryption_method = "aes128-ctr",
                                               .master_key = {"file", root_ + "/key"}})
                        .value();
  options_.keys = keys.get();
  ASSERT_TRUE(Open().ok());
  Put("k", "v");
  db_.reset();
  for (const auto& file : std::filesystem::directory_iterator(options_.dir)) {
    if (file.path().filename().string().starts_with("MANIFEST"))
      std::filesystem::resize_file(file, 100'000);
  }
  ASSERT_EQ(Open(), absl::OkStatus());
  EXPECT_EQ(Get("k"), "v");
  db_.reset();
}

// RocksDB says nothing when it drops what was durable: who must know has to look (Store's
// milestones).
TEST_F(RocksEngineTest, ARottenLogLosesWhatFollowsInSilence) {
  ASSERT_TRUE(Open().ok());
  Put("before", "v");
  Put("rots", std::string(4096, 'v'));
  Put("after", "v");
  ASSERT_TRUE(db_->Sync().ok());
  DamageLog(2048, "x");
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(Get("before"), "v");
  EXPECT_EQ(Get("rots"), "(none)");
  EXPECT_EQ(Get("after"), "(none)");
}

// A short read is waited for, so that the space comes back at once.
TEST_F(RocksEngineTest, FilesAreDroppedOnceTheSnapshotGoes) {
  options_.snapshot_patience = std::chrono::hours(1);
  ASSERT_TRUE(Open().ok());
  Put("k", std::string(1 << 20, 'v'));
  ASSERT_TRUE(db_->CompactRange(Cf::kWrite, "", "").ok());
  auto snapshot = db_->GetSnapshot();
  std::thread deleting([&] { EXPECT_TRUE(db_->DeleteFilesInRange(Cf::kWrite, "a", "z").ok()); });
  std::string value;
  EXPECT_TRUE(*snapshot->Get(Cf::kWrite, "k", &value));
  snapshot.reset();
  deleting.join();
  EXPECT_EQ(db_->Estimate(Cf::kWrite, "", "")->bytes, 0u);
}

TEST_F(RocksEngineTest, StatsHaveCacheAndFamilies) {
  ASSERT_TRUE(Open().ok());
  Put("k", "v");
  ASSERT_TRUE(db_->Flush().ok());
  std::map<std::string, uint64_t> stats;
  for (const auto& [name, value] : db_->Stats()) stats[name] = value;
  EXPECT_EQ(stats.at("block-cache-capacity"), options_.block_cache_bytes);
  EXPECT_EQ(stats.at("num-files-at-level0/write"), 1u);
  EXPECT_EQ(stats.at("estimate-num-keys/write"), 1u);
  EXPECT_EQ(stats.at("num-files-at-level0/lock"), 0u);
  EXPECT_GT(stats.at("rocksdb.bytes.written"), 0u);
}

TEST_F(RocksEngineTest, TellsWhatItDidAndHowLongItTook) {
  ASSERT_TRUE(Open().ok());
  for (int i = 0; i < 100; ++i) {
    Put("k", "v");
    EXPECT_EQ(Get("k"), "v");
  }
  ASSERT_TRUE(db_->Flush().ok());
  ASSERT_TRUE(db_->CompactRange(Cf::kWrite, "", "").ok());
  std::map<std::string, uint64_t> stats;
  for (const auto& [name, value] : db_->Stats()) stats[name] = value;
  EXPECT_EQ(stats["event.flush/write"], 1u);
  EXPECT_GE(stats["event.compaction/write"], 1u);
  EXPECT_GE(stats["reason.ManualCompaction/write"], 1u);
  // One operation in 64 is timed.
  EXPECT_TRUE(stats.contains("latency.get_max") || stats.contains("latency.write_max"));
  EXPECT_GE(stats["latency.num_files_in_single_compaction_max"], 1u);
}

TEST_F(RocksEngineTest, TellsHowLongFilesTook) {
  ASSERT_TRUE(Open().ok());
  const std::string value(16 << 10, 'v');  // Fills a block.
  for (int i = 0; i < 300; ++i) Put(fmt::format("{:04}", i), value);
  ASSERT_TRUE(db_->Flush().ok());
  ASSERT_TRUE(Open().ok());  // Empty cache.
  for (int i = 0; i < 300; ++i) EXPECT_EQ(Get(fmt::format("{:04}", i)), value);
  for (int i = 0; i < 100; ++i) Put("k", value);
  std::map<std::string, uint64_t> stats;
  for (const auto& [name, value] : db_->Stats()) stats[name] = value;
  EXPECT_TRUE(stats.contains("latency.sst_read_micros_max"));
  EXPECT_GT(stats["latency.write_wal_micros_max"], 0u);
}

TEST_F(RocksEngineTest, TellsTheFilesOfLevel0OfLate) {
  ASSERT_TRUE(Open().ok());
  for (int i = 0; i < 2; ++i) {
    Put("k", "v");
    ASSERT_TRUE(db_->Flush().ok());
  }
  for (int i = 0; i < 100; ++i) db_->WritePressure();
  std::map<std::string, uint64_t> stats;
  for (const auto& [name, value] : db_->Stats()) stats[name] = value;
  EXPECT_EQ(stats.at("level0-average/write"), 2u);
  EXPECT_EQ(stats.at("level0-average/lock"), 0u);
}

TEST_F(RocksEngineTest, TellsHowFastLevel0FillsAndEmpties) {
  ASSERT_TRUE(Open().ok());
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 2; ++i) {  // Two that overlap cannot just be moved.
      Put("k", "v");
      ASSERT_TRUE(db_->Flush().ok());
    }
    ASSERT_TRUE(db_->CompactRange(Cf::kWrite, "", "").ok());
  }
  std::map<std::string, uint64_t> stats;
  for (const auto& [name, value] : db_->Stats()) stats[name] = value;
  EXPECT_GT(stats["flow.flush/write"], 0u);
  EXPECT_GT(stats["flow.l0/write"], 0u);
}

TEST_F(RocksEngineTest, TellsHowFarCompactionIsBehind) {
  RocksCfOptions cf;
  cf.level0_slowdown_trigger = 2;
  cf.level0_stop_trigger = 6;
  std::vector<double> pressure;
  for (uint64_t files = 1; files <= 7; ++files) pressure.push_back(PressureOf(cf, files, 0));
  EXPECT_EQ(pressure, (std::vector<double>{0, 0, 0, 0, 0.5, 1, 1}));
  constexpr uint64_t kGiB = uint64_t{1} << 30;
  EXPECT_EQ(PressureOf(cf, 0, 160 * kGiB), 0);
  EXPECT_EQ(PressureOf(cf, 0, 208 * kGiB), 0.5);
  EXPECT_EQ(PressureOf(cf, 0, 300 * kGiB), 1);
  cf.disable_auto_compactions = true;
  EXPECT_EQ(PressureOf(cf, 7, 300 * kGiB), 0);
  ASSERT_TRUE(Open().ok());
  EXPECT_EQ(db_->WritePressure(), 0);
}

TEST_F(RocksEngineTest, TombstonesAreFlushedOnlyOnceTheyStopComing) {
  ASSERT_TRUE(Open().ok());
  const auto tombstones = [&] {
    const std::vector<EngineStat> stats = db_->Stats();
    return std::map(stats.begin(), stats.end()).at("num-deletes-active-mem-table/lock");
  };
  for (int round = 0; round < 3; ++round) {
    WriteBatch batch;
    for (int i = 0; i < 5000; ++i) batch.Delete(Cf::kLock, std::to_string(round * 5000 + i));
    ASSERT_TRUE(db_->Write(&batch).ok());
    ASSERT_TRUE(db_->FlushIdleTombstones(Cf::kLock).ok());
  }
  EXPECT_EQ(tombstones(), 15'000);
  ASSERT_TRUE(db_->FlushIdleTombstones(Cf::kLock).ok());
  EXPECT_EQ(tombstones(), 0);
}

TEST_F(RocksEngineTest, ManualCompactionsCanBeEnded) {
  ASSERT_TRUE(Open().ok());
  Put("k", "v");
  db_->EndManualCompactions();
  EXPECT_FALSE(db_->CompactRange(Cf::kWrite, "", "").ok());
  EXPECT_EQ(Get("k"), "v");
}

TEST_F(RocksEngineTest, OptionsChangeWhileOpen) {
  ASSERT_TRUE(Open().ok());
  options_.block_cache_bytes = 7 << 20;
  options_.background_threads = 3;
  options_.compaction_bytes_per_sec = 5 << 20;
  RocksCfOptions& write = options_.cf[static_cast<size_t>(Cf::kWrite)];
  write.level0_compaction_trigger = 19;
  write.write_buffer_bytes = 1 << 20;
  ASSERT_TRUE(db_->Reconfigure(options_).ok());
  // A memtable of 1 MiB cannot hold this: it is flushed by itself.
  const std::string value(128 << 10, 'v');
  for (int i = 0; i < 30; ++i) Put(std::to_string(i), value);
  ASSERT_TRUE(db_->Flush().ok());
  std::map<std::string, uint64_t> stats;
  for (const auto& [name, value] : db_->Stats()) stats[name] = value;
  EXPECT_EQ(stats.at("block-cache-capacity"), uint64_t{7} << 20);
  EXPECT_GT(stats.at("num-files-at-level0/write"), 1u);
  EXPECT_EQ(Get("3"), value);
  options_.compaction_bytes_per_sec = 1;  // Slow, but not for ever.
  ASSERT_TRUE(db_->Reconfigure(options_).ok());
  Put("slow", value);
  ASSERT_TRUE(db_->Flush().ok());
  write.write_buffer_bytes = 1 << 10;
  EXPECT_EQ(db_->Reconfigure(options_).code(), absl::StatusCode::kInvalidArgument);
  write.write_buffer_bytes = 1 << 20;
  write.level0_slowdown_trigger = 18;
  EXPECT_EQ(db_->Reconfigure(options_).code(), absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace tikv::engine
