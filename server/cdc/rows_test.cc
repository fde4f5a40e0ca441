// How much catch-ups and old values read, on RocksDB.
#include "server/cdc/rows.h"

#include <gtest/gtest.h>

#include "lib/engine/rocks/testing/rocks_fixture.h"
#include "server/codec/key_shapes.h"
#include "server/codec/keys.h"
#include "server/storage/mvcc/txn_key.h"
#include "server/storage/mvcc/version_summary.h"

namespace tikv::server::cdc {
namespace {

class RowsTest : public engine::TableFilesFixture {
 protected:
  static constexpr engine::Cf kWrite = engine::Cf::kWrite;
  static constexpr int kRows = 10'000;

  RowsTest() {
    options_.write_summarizer = NewVersionSummarizer;
    options_.write_prefix = VersionPrefixSize;
    Open();
  }

  static std::string At(int row, uint64_t ts) { return DataKey(TxnKey(Key(row)).At(ts)); }
  static std::string PutRecord(const std::string& value) {
    return WriteRecord{.start_ts = 1, .short_value = value}.Encode();
  }
  void Commit(int rows, uint64_t ts, const std::string& record) {
    engine::WriteBatch batch;
    for (int row = 0; row < rows; ++row) batch.Put(kWrite, At(row, ts), record);
    Write(std::move(batch));
  }
  // Of row 0.  Such a read fails if it passes over thousands of tombstones.
  std::string OldValueAt(uint64_t ts) {
    Commit(1, ts, PutRecord("new"));
    Row row;
    const absl::StatusOr<bool> found =
        RowReader(db_.get(), {.cache_only = true}).Read(wanted_, At(0, ts), PutRecord("new"), &row);
    EXPECT_TRUE(found.value_or(false)) << found.status();
    return row.old_value();
  }

  const RowSelection wanted_{
      .lower = DataKey(""), .upper = DataEndKey(""), .after_ts = 10, .old_values = true};
};

// tikv/tikv 16601: catch-ups took half an hour.
TEST_F(RowsTest, ACatchUpSkipsOlderFilesButFindsOldValuesInThem) {
  Commit(kRows, 10, PutRecord("old"));
  CHECK_OK(db_->CompactRange(kWrite, "", ""));
  Commit(2, 20, PutRecord("new"));
  CHECK(db_->write_files()->Flush().value());
  const ScanStep step = ScanVersions(*db_, wanted_, 1 << 10).value();
  EXPECT_FALSE(step.next.has_value());
  ASSERT_EQ(step.rows.entries_size(), 2);
  EXPECT_EQ(step.rows.entries(1).old_value(), "old");
}

// tikv/tikv 17781: reading old values made a feed lag by hours.
TEST_F(RowsTest, AnOldValueCostsNeitherOtherKeysTombstonesNorEveryLockRecord) {
  engine::WriteBatch tombstones;
  for (int row = 1; row < kRows; ++row) tombstones.Delete(kWrite, At(row, 10));
  Write(std::move(tombstones));
  EXPECT_EQ(OldValueAt(20), "");

  Commit(1, 20, PutRecord("old"));
  Commit(1, 30, "?");  // Reading it would be an error.
  const WriteRecord lock{
      .type = RecordType::kLock, .start_ts = 39, .last_change = LastChange{20, 2}};
  Commit(1, 40, lock.Encode());
  EXPECT_EQ(OldValueAt(50), "old");
}

}  // namespace
}  // namespace tikv::server::cdc
