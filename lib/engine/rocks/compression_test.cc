// Compressed table files: their space, and the estimates that go by it.
#include <fstream>

#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::engine {
namespace {

class CompressionTest : public TableFilesFixture {
 protected:
  static constexpr int kRows = 10'000;

  CompressionTest() {
    cf_options().target_file_bytes = 8 << 20;
    cf_options().bottom_compression = "zstd";
    cf_options().dictionary_bytes = 16 << 10;
    cf_options().dictionary_sample_bytes = 256 << 10;
  }

  // Rows repeat, but not within a block.  The few blocks that a dictionary samples must cover them.
  static std::string Row(int i) { return Value(i % 13); }
  void Load(const std::function<std::string(int)>& value) {
    WriteBatch batch;
    for (int i = 0; i < kRows; ++i) batch.Put(kCf, Key(i), value(i));
    Write(std::move(batch));
    CHECK_OK(db_->CompactRange(kCf, "", ""));
  }
  double Share() const {
    return static_cast<double>(Stat("live-files-size/default")) / (200.0 * kRows);
  }
};

TEST_F(CompressionTest, OldFilesShrinkAsTheyAreCompacted) {
  const RocksCfOptions compressed = cf_options();
  cf_options().dictionary_bytes = 0;
  Open();
  Load(Row);
  EXPECT_GT(Share(), 0.9);
  cf_options() = compressed;
  Open();
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  EXPECT_LT(Share(), 0.2);
  EXPECT_EQ(std::ssize(Scan().keys), kRows);
}

TEST_F(CompressionTest, IngestedFilesAreCompressedAlike) {
  Open();
  const auto writer = db_->NewSstWriter(kCf, root_ + "/new.sst").value();
  for (int i = 0; i < kRows; ++i) ASSERT_TRUE(writer->Put(Key(i), Row(i)).ok());
  ASSERT_TRUE(writer->Finish().ok());
  ASSERT_TRUE(db_->IngestSst(kCf, {root_ + "/new.sst"}).ok());
  EXPECT_LT(Share(), 0.2);
}

TEST_F(CompressionTest, EstimatesHoldWherePartsOfAFileCompressDifferently) {
  Open();
  Load([](int i) { return i < kRows / 2 ? Value(i) : std::string(2'000, 'x'); });
  ASSERT_EQ(TableFiles().size(), 1U);
  EXPECT_NEAR(db_->Estimate(kCf, "", Key(kRows / 2))->bytes, 1e6, 0.2e6);
  EXPECT_NEAR(db_->Estimate(kCf, Key(kRows / 2), "")->bytes, 10e6, 0.5e6);
}

TEST_F(CompressionTest, ADamagedBlockCostsOnlyItsKeys) {
  options_.tolerate_damage = true;
  Open();
  Load(Row);
  std::fstream(TableFiles().back(), std::ios::in | std::ios::out).seekp(20'000) << "!!";
  Open();
  EXPECT_TRUE(ShouldRetryElsewhere(Scan().status));
  for (const auto& file : db_->damage()->Survey()) EXPECT_TRUE(*db_->damage()->Discard(file));
  EXPECT_NEAR(std::ssize(Scan().keys), kRows - 15, 14);
}

}  // namespace
}  // namespace tikv::engine
