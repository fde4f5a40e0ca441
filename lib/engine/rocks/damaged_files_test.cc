// Real table files with overwritten bytes.
#include <fstream>

#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::engine {
namespace {

class DamagedFilesTest : public TableFilesFixture {
 protected:
  static constexpr int kKeys = 2'000;

  void SetUp() override {
    options_.tolerate_damage = true;
    Open();
  }

  static void Overwrite(const std::string& path, uint64_t offset, size_t bytes = 8) {
    std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
    file.seekp(static_cast<std::streamoff>(offset)) << std::string(bytes, '!');
  }

  // Old values in the last level.  Above them one file in level 0 that deletes the odd keys and has
  // the right values of the others; returns its path.
  std::string FillTwoLevels() {
    WriteBatch old;
    for (int i = 0; i < kKeys; ++i) old.Put(kCf, Key(i), "outdated");
    Write(std::move(old));
    CHECK_OK(db_->CompactRange(kCf, "", ""));
    PutRange(0, kKeys, 2);
    DeleteEach(1, kKeys, 2);
    CHECK_OK(db_->Flush());
    return TableFiles().back();
  }

  DamagedFile SurveyOne() {
    const std::vector<DamagedFile> files = db_->damage()->Survey();
    CHECK_EQ(files.size(), 1u);
    return files.front();
  }
  DamagedFile FindByScan() {
    EXPECT_TRUE(ShouldRetryElsewhere(Scan({.fill_cache = false}).status));
    return SurveyOne();
  }

  // Exactly the multiples of `step` outside the damaged range are left.  Returns how many.
  size_t DiscardAndCheck(const DamagedFile& file, int step) {
    EXPECT_TRUE(db_->damage()->Discard(file).value());
    EXPECT_TRUE(db_->damage()->Survey().empty());
    Open();
    EXPECT_FALSE(db_->damage()->suspected());
    EXPECT_FALSE(std::filesystem::exists(options_.dir + "/" + file.name));
    std::vector<std::string> expected;
    for (int i = 0; i < kKeys; i += step) {
      if (Key(i) >= file.range.start && Key(i) < file.range.end) continue;
      expected.push_back(Key(i));
      std::string value;
      EXPECT_TRUE(db_->Get(kCf, Key(i), &value).value() && value == Value(i)) << i;
    }
    EXPECT_EQ(Scan().keys, expected);
    return expected.size();
  }
};

TEST_F(DamagedFilesTest, BlocksInLevel0CostOnlyTheirKeysAndReviveNothing) {
  Overwrite(FillTwoLevels(), 100'000, 5'000);
  EXPECT_GT(DiscardAndCheck(FindByScan(), 2), 950u);
}

TEST_F(DamagedFilesTest, TheFirstBlockOfAFileInTheLastLevel) {
  Fill(kKeys);
  Open();
  Overwrite(TableFiles()[10], 0);
  EXPECT_GT(DiscardAndCheck(FindByScan(), 1), 1'980u);
}

TEST_F(DamagedFilesTest, ATruncatedFileIsDroppedWhole) {
  Fill(kKeys);
  Open();
  std::filesystem::resize_file(TableFiles()[10], 3'000);
  EXPECT_GT(DiscardAndCheck(FindByScan(), 1), 1'800u);
}

TEST_F(DamagedFilesTest, AFileThatIsLostAtStartupCostsOnlyItsKeys) {
  Fill(kKeys);
  for (const bool missing : {true, false}) {
    const std::string path = TableFiles()[10];
    db_.reset();
    std::filesystem::resize_file(path, 3'000);
    if (missing) std::filesystem::remove(path);
    Open();
    EXPECT_TRUE(db_->damage()->suspected());
    EXPECT_GT(DiscardAndCheck(FindByScan(), 1), 1'800u);
    EXPECT_FALSE(std::filesystem::exists(path + ".lost"));
    Fill(kKeys);
  }
}

TEST_F(DamagedFilesTest, ALostFileInLevel0RevivesNothingAndCanBePutBack) {
  const std::string path = FillTwoLevels(), copy = root_ + "/copy";
  std::filesystem::rename(path, copy);
  for (int restart = 0; restart < 2; ++restart) {
    Open();
    std::string value;
    for (const int i : {0, 1, kKeys - 1})
      EXPECT_TRUE(ShouldRetryElsewhere(db_->Get(kCf, Key(i), &value).status())) << i;
  }
  std::filesystem::rename(copy, path);
  Open();
  EXPECT_TRUE(db_->damage()->Survey().empty());
  EXPECT_EQ(Scan().keys.size(), 1'000u);
  std::filesystem::remove(path);
  Open();
  EXPECT_EQ(DiscardAndCheck(SurveyOne(), 2), 0u);
}

TEST_F(DamagedFilesTest, AManifestThatHasLostItsEndIsRefused) {
  FillTwoLevels();
  std::string manifest;
  std::ifstream(options_.dir + "/CURRENT") >> manifest;
  const uint64_t size = std::filesystem::file_size(options_.dir + "/" + manifest);
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  db_.reset();
  std::filesystem::resize_file(options_.dir + "/" + manifest, size);
  const std::vector<std::string> files = TableFiles();
  EXPECT_TRUE(absl::IsDataLoss(OpenRocksEngine(options_).status()));
  EXPECT_EQ(TableFiles(), files);
}

// Low addresses of a process are not mapped, so reading them gives EIO, as a bad sector does.
TEST_F(DamagedFilesTest, AnInputOutputErrorIsDamage) {
  Fill(kKeys);
  Open();
  const std::string path = TableFiles()[10];
  std::filesystem::remove(path);
  std::filesystem::create_symlink("/proc/self/mem", path);
  const DamagedFile file = FindByScan();
  EXPECT_NE(file.error.find("Input/output error"), std::string::npos) << file.error;
  EXPECT_GT(DiscardAndCheck(file, 1), 1'800u);
}

TEST_F(DamagedFilesTest, GetsAreRightOrFail) {
  Overwrite(FillTwoLevels(), 100'000);
  std::vector<std::string> failed;
  for (int i = 0; i < kKeys; ++i) {
    std::string value;
    const auto found = db_->Get(kCf, Key(i), &value);
    if (ShouldRetryElsewhere(found.status())) {
      failed.push_back(Key(i));
    } else {
      ASSERT_TRUE(i % 2 == 0 ? value == Value(i) : !found.value()) << i;
    }
  }
  const DamagedFile file = SurveyOne();
  EXPECT_GT(failed.front(), file.range.start);
  EXPECT_LT(failed.back(), file.range.end);
  db_->damage()->SetOnlyCopy(file.name, true);
  EXPECT_TRUE(absl::IsDataLoss(Scan().status));
  EXPECT_FALSE(ShouldRetryElsewhere(Scan().status));
}

TEST_F(DamagedFilesTest, AFailedCompactionStopsNoWritesAndIsRememberedAfterARestart) {
  Overwrite(FillTwoLevels(), 100'000);
  EXPECT_TRUE(absl::IsDataLoss(db_->CompactRange(kCf, "", "")));
  EXPECT_TRUE(db_->background_error().ok());
  PutRange(0, 1);
  SurveyOne();
  Open();
  DiscardAndCheck(SurveyOne(), 2);
}

TEST_F(DamagedFilesTest, WritesGoOnWhileLevel0CannotBeCompacted) {
  RocksCfOptions& family = options_.cf[static_cast<size_t>(kCf)];
  family.disable_auto_compactions = false;
  family.level0_compaction_trigger = family.level0_slowdown_trigger = family.level0_stop_trigger =
      2;
  Open();
  Overwrite(FillTwoLevels(), 100'000);
  FindByScan();
  for (int file = 0; file < 6; ++file) {
    PutRange(0, 1);
    Open();  // Flushes.
  }
  EXPECT_TRUE(db_->damage()->Discard(SurveyOne()).value());
}

TEST_F(DamagedFilesTest, DiscardWaitsForEarlierSnapshotsOnly) {
  Overwrite(FillTwoLevels(), 100'000);
  auto snapshot = db_->GetSnapshot();
  EXPECT_FALSE(db_->damage()->Discard(FindByScan()).value());
  snapshot = db_->GetSnapshot();
  EXPECT_TRUE(db_->damage()->Discard(FindByScan()).value());
}

TEST_F(DamagedFilesTest, DamageOutsideTheSurveyedRangeIsNotDiscarded) {
  const std::string path = FillTwoLevels();
  Overwrite(path, 100'000);
  DamagedFile file = FindByScan();
  for (const uint64_t offset : {50'000, 150'000}) {
    Overwrite(path, offset);
    EXPECT_FALSE(db_->damage()->Discard(file).value());
    file = SurveyOne();
  }
  DiscardAndCheck(file, 2);
}

TEST_F(DamagedFilesTest, DeletionAndIngestionWorkOnADamagedBlock) {
  Overwrite(FillTwoLevels(), 0);
  const std::string path = root_ + "/in.sst";
  const auto writer = db_->NewSstWriter(kCf, path).value();
  ASSERT_TRUE(writer->Put(Key(1), "new").ok() && writer->Finish().ok());
  ASSERT_TRUE(db_->IngestSst(kCf, {path}).ok());
  EXPECT_TRUE(db_->damage()->suspected());
  ASSERT_TRUE(db_->DeleteFilesInRange(kCf, Key(2), Key(100)).ok());
  std::string value;
  EXPECT_TRUE(db_->Get(kCf, Key(1), &value).value() && value == "new");
  EXPECT_FALSE(db_->Get(kCf, Key(50), &value).value());
}

TEST_F(DamagedFilesTest, AnErrorThatDoesNotRecurCostsNothing) {
  const std::string path = FillTwoLevels(), copy = root_ + "/copy";
  std::filesystem::copy_file(path, copy);
  Overwrite(path, 100'000);
  EXPECT_FALSE(Scan().status.ok());
  std::filesystem::copy_file(copy, path, std::filesystem::copy_options::overwrite_existing);
  EXPECT_TRUE(db_->damage()->Survey().empty());
  EXPECT_EQ(Scan().keys.size(), 1'000u);
}

TEST_F(DamagedFilesTest, DamageInTheRaftFamilyStopsWrites) {
  WriteBatch batch;
  batch.Put(Cf::kRaft, "state", Value(0));
  Write(std::move(batch));
  ASSERT_TRUE(db_->CompactRange(Cf::kRaft, "", "").ok());
  Open();
  Overwrite(TableFiles().back(), 20);
  std::string value;
  EXPECT_TRUE(absl::IsDataLoss(db_->Get(Cf::kRaft, "state", &value).status()));
  EXPECT_FALSE(SurveyOne().discardable);
  EXPECT_FALSE(db_->CompactRange(Cf::kRaft, "", "").ok());
  EXPECT_TRUE(absl::IsDataLoss(db_->background_error()));
}

}  // namespace
}  // namespace tikv::engine
