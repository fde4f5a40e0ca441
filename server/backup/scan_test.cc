#include "server/backup/scan.h"

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/engine/rocks/portable_table.h"
#include "lib/objstore/folder_store.h"
#include "lib/sim/file_system.h"
#include "lib/sim/manual_clock.h"
#include "server/backup/raw_keys.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

class BackupScanTest : public testing::Test {
 protected:
  BackupScanTest() {
    Commit("a", 10, {RecordType::kPut, 9, "short"});
    Commit("a", 20, {RecordType::kPut, 19});
    Commit("a", 30, {RecordType::kPut, 15});  // It began before the one above.
    Commit("a", 35, {RecordType::kRollback, 35});
    Commit("b", 10, {RecordType::kPut, 9, "short"});
    Commit("b", 20, {RecordType::kDelete, 19});
  }
  void Put(engine::Cf cf, const std::string& key, const std::string& value) {
    engine::WriteBatch batch;
    batch.Put(cf, DataKey(key), value);
    ASSERT_TRUE(engine_->Write(&batch).ok());
  }
  void Commit(const std::string& key, uint64_t ts, const WriteRecord& record) {
    Put(engine::Cf::kWrite, TxnKey(key).At(ts), record.Encode());
    if (record.type == RecordType::kPut && !record.short_value)
      Put(engine::Cf::kDefault, TxnKey(key).At(record.start_ts), "long");
  }

  // The keys and timestamps in the files.
  absl::StatusOr<std::string> BackUp(const TxnBackupOptions& options) {
    sim::ManualClock clock;
    RateLimiter limiter(&clock, 0);
    const backup::BackupRequest request;
    const auto store = objstore::NewFolderStore(&fs_, "/out");
    const BackupOutput output{&request, store.get(), &limiter, [] { return false; },
                              &clock,   1 << 20};
    BackupFileWriter writer(&output, "1/1_1", "");
    RETURN_IF_ERROR(ScanTxnData(RegionView(std::make_shared<RegionRange>(), engine_.get(), nullptr),
                                {}, options, &writer));
    ASSIGN_OR_RETURN(const auto files, writer.Finish(""));
    std::string text;
    for (const backup::File& file : files) {
      text += file.cf() + ": ";
      ASSIGN_OR_RETURN(const auto table, fs_.Open("/out/" + file.name(), OpenOptions::Read()));
      RETURN_IF_ERROR(
          engine::ScanPortableTable(*table, [&](std::string_view key, std::string_view) {
            text += fmt::format("{}{} ", key[1], DecodeTimestamp(key));
            return true;
          }));
    }
    return text;
  }

  sim::SimFileSystem fs_{Random(1, "disk")};
  const std::unique_ptr<engine::KvEngine> engine_ = engine::NewMemEngine(&fs_);
};

TEST_F(BackupScanTest, AFullBackupHasWhatIsVisible) {
  EXPECT_EQ(BackUp({.until_ts = 19}).value(), "write: a10 b10 ");
  EXPECT_EQ(BackUp({.until_ts = 40}).value(), "default: a15 write: a30 ");
}

TEST_F(BackupScanTest, AnIncrementHasDeletionsAndOnRequestAllVersions) {
  EXPECT_EQ(BackUp({10, 40}).value(), "default: a15 write: a30 b20 ");
  EXPECT_EQ(BackUp({10, 40, true}).value(), "default: a19 a15 write: a30 a20 b20 ");
  EXPECT_EQ(BackUp({30, 40, true}).value(), "");
}

TEST_F(BackupScanTest, RawKeysAreFoundInEveryFamilyAndLeftOut) {
  const RegionView view(std::make_shared<RegionRange>(), engine_.get(), nullptr);
  const std::string among_versions = TxnKey("a").At(25) + "raw";
  for (const engine::Cf cf : {engine::Cf::kDefault, engine::Cf::kWrite, engine::Cf::kLock}) {
    EXPECT_EQ(FindRawKey(view, cf, {}).value(), std::nullopt);
    Put(cf, among_versions, "v");
    Put(cf, "raw", "v");
    EXPECT_EQ(FindRawKey(view, cf, {}).value(), among_versions);
  }
  EXPECT_EQ(BackUp({.until_ts = 40}).value(), "default: a15 write: a30 ");
  EXPECT_FALSE(FindBlockingLock(view, {}, 40, {}, PushedTransactions()).value());
}

TEST_F(BackupScanTest, FailsRatherThanLeaveSomethingOut) {
  Put(engine::Cf::kWrite, TxnKey("c").At(10), WriteRecord{RecordType::kPut, 9}.Encode());
  EXPECT_TRUE(absl::IsDataLoss(BackUp({.until_ts = 40}).status()));
}

}  // namespace
}  // namespace tikv::server
