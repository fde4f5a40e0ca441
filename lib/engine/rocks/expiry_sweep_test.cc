#include "lib/base/cluster_format.h"
#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::engine {
namespace {

// Values that begin with '!' expire at time 1000, except under keys from "t" on.
struct Expiry final : CompactionFilterFactory, CompactionFilter {
  bool MayExpire(std::string_view key) const override { return key < "t"; }
  uint64_t ExpiresAt(std::string_view, std::string_view value) const override {
    return value.starts_with('!') ? 1'000 : 0;
  }
  bool ShouldDrop(std::string_view key, std::string_view value) override {
    return ExpiresAt(key, value) != 0;
  }
  std::unique_ptr<CompactionFilter> NewFilter() override {
    return now < 1'000 ? nullptr : std::make_unique<Expiry>();
  }

  std::atomic<uint64_t> now{0};
};

class ExpirySweepTest : public TableFilesFixture {
 protected:
  ExpirySweepTest() {
    options_.filters[0] = expiry_;
    options_.blobs.enabled = true;
    Open();
    CHECK_OK(db_->UseFormat(kBlobFileFormat));
  }

  void Put(const std::string& key, const std::string& value) {
    WriteBatch batch;
    batch.Put(kCf, key, value);
    Write(std::move(batch));
  }
  // Returns the number of compactions.
  int Sweep(uint64_t now) {
    expiry_->now = now;
    int compacted = 0;
    for (const auto sweep = db_->NewExpirySweep(now); !sweep->done();)
      compacted += sweep->Step().value();
    return compacted;
  }

  const std::shared_ptr<Expiry> expiry_ = std::make_shared<Expiry>();
};

TEST_F(ExpirySweepTest, RewritesOnlyTheFilesThatAreDue) {
  Put(Key(500) + "a", "!");
  Fill(2'000);
  Put(Key(1'500) + "a", "!");
  ASSERT_TRUE(db_->Flush().ok());
  ASSERT_GT(Stat("num-files-at-level6/default"), 20U);
  EXPECT_EQ(Sweep(999), 0);
  EXPECT_EQ(Sweep(1'000), 2);
  EXPECT_EQ(Scan().keys.size(), 2'000U);
  EXPECT_EQ(Sweep(2'000), 0);
}

TEST_F(ExpirySweepTest, ReadsNoBlobThatCannotExpire) {
  for (int i = 0; i < 100; ++i) Put("t" + Key(i), std::string(4'000, 'v'));
  expiry_->now = 1'000;
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  EXPECT_EQ(Sweep(1'000), 0);
  EXPECT_EQ(Stat("rocksdb.blobdb.blob.file.bytes.read"), 0U);
}

TEST_F(ExpirySweepTest, FindsBlobsThatAreTooFewForTheReclaimer) {
  for (int i = 0; i < 200; ++i) Put(Key(i), std::string(4'000, i < 20 ? '!' : 'v'));
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  EXPECT_EQ(Sweep(999), 0);
  EXPECT_EQ(Sweep(1'000), 1);
  EXPECT_EQ(Scan().keys.size(), 180U);
}

}  // namespace
}  // namespace tikv::engine
