#include "lib/engine/rocks/compaction_fitter.h"

#include "lib/engine/rocks/hooks.h"
#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::engine {
namespace {

// A restart with a backlog: level 0 holds about 6 MB, and the disk has room for 2.
class CompactionFitterTest : public TableFilesFixture {
 protected:
  static constexpr int kKeys = 24'000, kFlushes = 24;

  void SetUp() override {
    options_.free_bytes = [this] { return free_bytes_; };
    cf_options().target_file_bytes = 64 << 10;
    cf_options().level_base_bytes = 512 << 10;
    cf_options().disable_auto_compactions = true;
    Open();
    for (int i = 0; i < kFlushes; ++i) {
      PutRange(i, kKeys, kFlushes);
      CHECK_OK(db_->Flush());
    }
    cf_options().disable_auto_compactions = false;
    Open();
  }

  uint64_t Level0Files() const { return Stat("num-files-at-level0/default"); }

  // Returns the size of the files that appeared; 0 if no piece was compacted.
  uint64_t Step() {
    const std::vector<std::string> before = TableFiles();
    const absl::StatusOr<bool> compacted = db_->FitCompactions(/*may_compact=*/true);
    CHECK_OK(compacted);
    if (!*compacted) return 0;
    uint64_t written = 1;
    for (const std::string& path : TableFiles()) {
      if (!std::ranges::binary_search(before, path)) written += std::filesystem::file_size(path);
    }
    return written;
  }

  uint64_t free_bytes_ = 2 << 20;
};

TEST_F(CompactionFitterTest, MovesABacklogDownInPiecesThatFit) {
  DeleteEach(0, kKeys, 100);
  CHECK_OK(db_->Flush());
  int pieces = 0;
  for (uint64_t written = Step(); written > 0; written = Step(), ++pieces)
    EXPECT_LT(written, free_bytes_);
  EXPECT_GT(pieces, 3);
  EXPECT_LT(Level0Files(), kFlushes / 2U);
  EXPECT_EQ(Scan().keys.size(), kKeys - kKeys / 100U);
}

TEST_F(CompactionFitterTest, WaitsForAnIteratorThatKeepsReplacedFiles) {
  auto reader = db_->NewIterator(kCf, {});
  while (Step() > 0) continue;
  EXPECT_LT(Stat("total-sst-files-size/default") - Stat("live-sst-files-size/default"),
            free_bytes_ * 3 / 2);
  reader.reset();
  EXPECT_GT(Step(), 0U);
}

TEST_F(CompactionFitterTest, StaysPausedAcrossAReconfigurationAndResumesWithRoom) {
  cf_options().write_buffer_bytes /= 2;
  CHECK_OK(db_->Reconfigure(options_));
  EXPECT_EQ(db_->FitCompactions(/*may_compact=*/false), absl::StatusOr<bool>(false));
  PutRange(0, 1);
  CHECK_OK(db_->Flush());  // It would wait for automatic compactions, with so many files.
  EXPECT_EQ(Level0Files(), kFlushes + 1U);

  free_bytes_ = 100 << 20;
  EXPECT_EQ(Step(), 0U);
  PutRange(0, 1);
  CHECK_OK(db_->Flush());
  EXPECT_LT(Level0Files(), kFlushes / 2U);
}

TEST_F(CompactionFitterTest, LeavesAFamilyWhoseCompactionsTheUserHasDisabled) {
  cf_options().disable_auto_compactions = true;
  CHECK_OK(db_->Reconfigure(options_));
  EXPECT_EQ(Step(), 0U);
  free_bytes_ = 100 << 20;
  EXPECT_EQ(Step(), 0U);
  PutRange(0, 1);
  CHECK_OK(db_->Flush());
  EXPECT_EQ(Level0Files(), kFlushes + 1U);
}

TEST(ErrorListener, RetriesOnlyLevel0WhenACompactionLacksSpace) {
  const auto retries = [](int level, bool retries_level0) {
    SuspectFiles suspects("", false);
    ErrorListener listener(&suspects, retries_level0);
    rocksdb::CompactionJobInfo job;
    job.base_input_level = level;
    job.status = rocksdb::Status::NoSpace();
    listener.OnCompactionCompleted(nullptr, job);
    listener.OnBackgroundError(rocksdb::BackgroundErrorReason::kCompaction, &job.status);
    return job.status.ok() && listener.status().ok();
  };
  EXPECT_TRUE(retries(0, true));
  EXPECT_FALSE(retries(5, true));
  EXPECT_FALSE(retries(0, false));
}

}  // namespace
}  // namespace tikv::engine
