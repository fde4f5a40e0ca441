#include "server/raftstore/store/split_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/env/posix/file_system.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

TEST(SplitBoundary, VersionsOfAKeyStayTogether) {
  const std::string encoded = EncodeMemcomparable("key");
  std::string versioned = encoded;
  AppendTimestamp(&versioned, 42);
  EXPECT_EQ(SplitBoundary(DataKey(versioned)), encoded);
  EXPECT_EQ(SplitBoundary(DataKey(encoded)), encoded);
  EXPECT_EQ(SplitBoundary(DataKey("a raw key")), "a raw key");
}

class SplitCheckTest : public testing::Test {
 protected:
  SplitCheckTest() : engine_(engine::NewMemEngine(&fs_)) {
    config_.region_split_bytes = 10'000;
    config_.region_max_bytes = 15'000;
  }
  void Fill(int keys) {
    engine::WriteBatch batch;
    for (int i = 0; i < keys; ++i) {
      batch.Put(engine::Cf::kDefault, DataKey(fmt::format("k{:03}", i)), std::string(100, 'v'));
    }
    ASSERT_TRUE(engine_->Write(&batch).ok());
  }
  SplitCheckResult Check(bool forced = false) {
    return RunSplitCheck(*engine_, config_, {RegionId(1), 1, "k", "l", forced});
  }
  PosixFileSystem fs_;
  std::unique_ptr<engine::KvEngine> engine_;
  RaftStoreConfig config_;
};

TEST_F(SplitCheckTest, SmallRegionsStayWhole) {
  Fill(50);
  EXPECT_TRUE(Check().split_keys.empty());
  EXPECT_GT(Check().bytes, 5'000u);
  EXPECT_EQ(Check(true).split_keys.size(), 1u);
}

TEST_F(SplitCheckTest, LargeOnesAreCutInside) {
  Fill(500);
  const SplitCheckResult result = Check();
  ASSERT_GE(result.split_keys.size(), 2u);
  EXPECT_LE(result.split_keys.size(), config_.max_split_batch);
  EXPECT_TRUE(std::is_sorted(result.split_keys.begin(), result.split_keys.end()));
  for (const std::string& key : result.split_keys) EXPECT_TRUE(InRange(key, "k", "l"));
}

// Neither column family alone could be cut into such pieces.
TEST_F(SplitCheckTest, KeysOfAllColumnFamiliesCount) {
  config_.region_split_keys = 10;
  config_.region_max_keys = 15;
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kLock, DataKey("k000"), std::string(500, 'v'));
  for (int i = 1; i < 40; ++i) batch.Put(engine::Cf::kWrite, DataKey(fmt::format("k{:03}", i)), "");
  ASSERT_TRUE(engine_->Write(&batch).ok());
  EXPECT_THAT(Check().split_keys, testing::ElementsAre("k010", "k020", "k030"));
}

TEST_F(SplitCheckTest, PiecesAreEqualAmongThousandsOfKeys) {
  engine::WriteBatch batch;
  for (int i = 0; i < 20'000; ++i) {
    batch.Put(engine::Cf::kDefault, DataKey(fmt::format("k{:05}", i)), "v");
  }
  ASSERT_TRUE(engine_->Write(&batch).ok());
  const SplitCheckResult result = Check(/*forced=*/true);
  EXPECT_EQ(result.keys, 20'000u);
  ASSERT_EQ(result.split_keys.size(), 1u);
  EXPECT_NEAR(std::stoi(result.split_keys[0].substr(1)), 10'000, 200);
}

TEST_F(SplitCheckTest, OneKeyIsNotCutOffFromNothing) {
  Fill(1);
  EXPECT_TRUE(Check(/*forced=*/true).split_keys.empty());
}

TEST_F(SplitCheckTest, SplitsBetweenTablesOnlyWhenEnabled) {
  const auto table = [](uint64_t id, std::string_view rest = "") {
    std::string key = "t";
    PutBig64(&key, id);
    return EncodeMemcomparable(key.append(rest));
  };
  engine::WriteBatch batch;
  for (std::string key : {EncodeMemcomparable("meta"), table(5, "_i"), table(5, "_r"),
                          table(255, "_r"), table(256, "_r"), EncodeMemcomparable("two"),
                          std::string("twenty raw bytes here"), EncodeMemcomparable("u12345678")}) {
    AppendTimestamp(&key, 42);
    batch.Put(engine::Cf::kWrite, DataKey(key), "record");
  }
  ASSERT_TRUE(engine_->Write(&batch).ok());
  const auto borders = [this](const std::string& start, const std::string& end) {
    return RunSplitCheck(*engine_, config_, {RegionId(1), 1, start, end, false}).split_keys;
  };
  EXPECT_TRUE(borders("", "").empty());

  config_.split_on_table = true;
  EXPECT_THAT(borders("", ""), testing::ElementsAre(table(5), table(255), table(256)));
  EXPECT_THAT(borders(table(5, "_r"), table(256)), testing::ElementsAre(table(255)));
  EXPECT_TRUE(borders(table(5), table(255)).empty());
  EXPECT_TRUE(borders(table(256), "").empty());
  EXPECT_TRUE(borders("", "n").empty());
  config_.max_split_batch = 1;
  EXPECT_THAT(borders("", ""), testing::ElementsAre(table(5)));
}

TEST_F(SplitCheckTest, NothingToCut) { EXPECT_TRUE(Check(true).split_keys.empty()); }

}  // namespace
}  // namespace tikv::server
