// What a search reads, on RocksDB's real table files.
#include "server/storage/gc/version_index.h"

#include <gmock/gmock.h>

#include "lib/engine/rocks/testing/rocks_fixture.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/storage/gc/garbage_search.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {
namespace {

using Verdict = VersionIndex::Search::Verdict;

class VersionIndexTest : public engine::TableFilesFixture {
 protected:
  static constexpr engine::Cf kWrite = engine::Cf::kWrite;
  static constexpr int kRows = 20'000;

  struct Pass {
    Verdict verdict;
    size_t visits = 0;
    std::vector<std::string> keys;
  };

  VersionIndexTest() {
    options_.write_summarizer = NewVersionSummarizer;
    options_.cf[static_cast<size_t>(kWrite)].target_file_bytes = 16 << 10;
    options_.cf[static_cast<size_t>(kWrite)].block_bytes = 2 << 10;
    Open();
  }

  static std::string At(int row, uint64_t ts) { return DataKey(TxnKey(Key(row)).At(ts)); }
  void Commit(int begin, int end, uint64_t ts, RecordType type = RecordType::kPut, int step = 1) {
    engine::WriteBatch batch;
    for (int row = begin; row < end; row += step) {
      batch.Put(kWrite, At(row, ts), WriteRecord{type, ts - 1, Value(row).substr(0, 16)}.Encode());
    }
    Write(std::move(batch));
  }
  void Compact() { CHECK_OK(db_->CompactRange(kWrite, "", "")); }

  Pass Search(uint64_t from, uint64_t to) {
    engine::TableFiles* files = db_->write_files();
    CHECK(files->Flush().value());
    VersionIndex::Search search = VersionIndex(files->List().value()).Plan("", "", from, to);
    Pass pass{search.verdict};
    const auto skipped = std::make_shared<std::set<std::string>>(std::move(search.skipped));
    for (std::optional<std::string> at = DataKey(""); at && pass.verdict == Verdict::kRead;) {
      const auto written = files->NewIterator({.lower = *at}, skipped);
      const auto stored = db_->NewIterator(kWrite, {.lower = *at});
      const GarbageBatch batch =
          FindGarbage(written.get(), stored.get(), {from}, {to}, 100).value();
      pass.visits += batch.visits;
      pass.keys.insert(pass.keys.end(), batch.keys.begin(), batch.keys.end());
      at = batch.resume;
    }
    return pass;
  }
};

TEST_F(VersionIndexTest, ReadsOnlyWhatWasWrittenAlsoAfterARestart) {
  Commit(0, kRows, 10);
  Compact();
  ASSERT_GT(db_->write_files()->List()->size(), 10u);
  EXPECT_EQ(Search(0, 100).verdict, Verdict::kNothingDue);
  Commit(0, kRows, 20, RecordType::kPut, 1000);
  Commit(kRows, kRows + 5, 20);
  Open();
  EXPECT_EQ(Search(0, 20).verdict, Verdict::kNothingDue);
  const Pass pass = Search(0, 100);
  EXPECT_EQ(pass.keys.size(), 20u);
  EXPECT_LE(pass.visits, 25u);
  EXPECT_EQ(Search(21, 100).verdict, Verdict::kNothingDue);
}

TEST_F(VersionIndexTest, FindsGarbageThatCompactionHasMerged) {
  Commit(0, kRows, 10);
  Commit(7, 8, 20);
  Commit(kRows - 7, kRows - 6, 30, RecordType::kDelete);
  Compact();
  EXPECT_THAT(Search(0, 25).keys, testing::ElementsAre(Key(7)));
  const Pass pass = Search(0, 100);
  EXPECT_THAT(pass.keys, testing::ElementsAre(Key(7), Key(kRows - 7)));
  EXPECT_LT(pass.visits, size_t{kRows / 4});
}

TEST_F(VersionIndexTest, HonorsDeletionsBesideSkippedFiles) {
  Commit(0, kRows, 10);
  Commit(0, kRows / 2, 20);
  Compact();
  engine::WriteBatch batch;
  for (int row = 0; row < kRows / 4; ++row) batch.Delete(kWrite, At(row, 10));
  batch.DeleteRange(kWrite, At(kRows / 4, 100), At(kRows / 2 - 1, 100));
  batch.Put(kWrite, At(kRows, 200), WriteRecord{RecordType::kPut, 199}.Encode());
  Write(std::move(batch));
  EXPECT_THAT(Search(0, 100).keys, testing::ElementsAre(Key(kRows / 2 - 1)));
}

TEST_F(VersionIndexTest, SummarizesTheFilesOfOlderReleases) {
  options_.write_summarizer = nullptr;
  Open();
  Commit(0, kRows, 10);
  Commit(7, 8, 20);
  Compact();
  options_.write_summarizer = NewVersionSummarizer;
  Open();
  EXPECT_GT(Search(0, 100).visits, size_t{kRows / 2});
  std::vector<engine::TableFile> files = db_->write_files()->List().value();
  for (engine::TableFile& file : files) ASSERT_TRUE(db_->write_files()->Summarize(&file).ok());
  const Pass pass = Search(0, 100);
  EXPECT_THAT(pass.keys, testing::ElementsAre(Key(7)));
  EXPECT_LT(pass.visits, size_t{kRows / 4});
}

// A file with one version of each row from `begin` to `end`, at `first_ts` and later.
engine::TableFile FileOf(int begin, int end, uint64_t first_ts, uint64_t ts_step) {
  const auto summarizer = NewVersionSummarizer();
  engine::TableFile file{.id = fmt::format("{}-{}", begin, first_ts)};
  for (int row = begin; row < end; ++row) {
    file.last_key =
        DataKey(TxnKey(fmt::format("{:08}", row)).At(first_ts + ts_step * (row - begin)));
    if (row == begin) file.first_key = file.last_key;
    summarizer->Add(file.last_key, "P");
  }
  file.summary = summarizer->Finish();
  return file;
}

TEST(VersionIndexPlan, ALargeFileWaitsUntilEnoughIsDue) {
  const VersionIndex index({FileOf(0, 100'000, 1000, 1), FileOf(0, 10, 10, 0)});
  EXPECT_EQ(index.Plan("", "", 100, 2'000).verdict, Verdict::kNotYetWorthIt);
  EXPECT_EQ(index.Plan("", "", 100, 20'000).verdict, Verdict::kRead);
  EXPECT_EQ(index.Plan("", "", 100'900, 200'000).verdict, Verdict::kRead) << "no more will come";
}

TEST(VersionIndexPlan, AKeyMayContinueInTheNextFile) {
  const auto verdict = [](int second_begin) {
    return VersionIndex({FileOf(0, 10, 20, 0), FileOf(second_begin, 20, 10, 0)})
        .Plan("", "", 0, 100)
        .verdict;
  };
  EXPECT_EQ(verdict(10), Verdict::kNothingDue);
  EXPECT_EQ(verdict(9), Verdict::kRead);
}

TEST_F(VersionIndexTest, CountsTheVersionsThatWait) {
  for (const uint64_t ts : {10, 20, 30}) Commit(0, 3200, ts);
  ASSERT_TRUE(db_->write_files()->Flush().value());
  const VersionIndex index(db_->write_files()->List().value());
  EXPECT_EQ(index.CountWaiting({0}).at(std::nullopt), 6400u);
  EXPECT_NEAR(index.CountWaiting({25}).at(std::nullopt), 3200, 600);
  EXPECT_EQ(index.CountWaiting({31}).at(std::nullopt), 0u);
}

}  // namespace
}  // namespace tikv::server
