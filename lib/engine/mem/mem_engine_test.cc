// What only this body has: the pretence of a disk.  The common behaviour is in ../conformance.
#include "lib/engine/mem/mem_engine.h"

#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/sim/file_system.h"

namespace tikv::engine {
namespace {

class MemEngineTest : public ::testing::Test {
 protected:
  MemEngineTest() { Open(); }

  void Open() {
    db_.reset();
    auto db = OpenMemEngine(&fs_, "/db", {.misses_cache = [this] { return misses_cache_; }});
    ASSERT_TRUE(db.ok()) << db.status();
    db_ = *std::move(db);
  }
  void PowerCut() {
    db_.reset();
    fs_.Crash();
    Open();
  }
  absl::Status Put(std::string_view key, std::string_view value = "v", WriteOptions options = {}) {
    WriteBatch batch;
    batch.Put(Cf::kDefault, key, value);
    return db_->Write(&batch, options);
  }
  std::string Keys() {
    std::string keys;
    const auto it = db_->NewIterator(Cf::kDefault, {});
    for (it->SeekToFirst(); it->Valid(); it->Next()) keys += it->key();
    return keys;
  }

  sim::SimFileSystem fs_{Random(1)};
  bool misses_cache_ = false;
  std::unique_ptr<KvEngine> db_;
};

TEST_F(MemEngineTest, ReadsThatMayNotUseTheDiskMissWhenToldTo) {
  ASSERT_TRUE(Put("k").ok());
  misses_cache_ = true;
  PinnedValue value;
  EXPECT_TRUE(
      absl::IsUnavailable(db_->Get(Cf::kDefault, "k", &value, {.cache_only = true}).status()));
  EXPECT_TRUE(*db_->Get(Cf::kDefault, "k", &value));
  const auto it = db_->GetSnapshot()->NewIterator(Cf::kDefault, {.cache_only = true});
  it->SeekToFirst();
  EXPECT_FALSE(it->Valid());
  EXPECT_TRUE(absl::IsUnavailable(it->status()));
  misses_cache_ = false;
  it->SeekToFirst();
  EXPECT_TRUE(it->Valid());
  EXPECT_TRUE(it->status().ok());
}

TEST(MemEngineStallTest, OthersMayUseTheEngineDuringAStall) {
  sim::SimFileSystem fs(Random(1));
  std::function<void()> meanwhile;
  std::vector<MemWait> waits;
  const auto stall = [&](MemWait wait) {
    waits.push_back(wait);
    if (meanwhile) std::exchange(meanwhile, nullptr)();
  };
  const auto db = *OpenMemEngine(&fs, "/db", {.stall = stall});
  const auto put = [&](std::string_view value) {
    WriteBatch batch;
    batch.Put(Cf::kDefault, "k", value);
    ASSERT_TRUE(db->Write(&batch).ok());
  };
  meanwhile = [&] { put("overtakes"); };
  put("stalls");
  std::string value;
  ASSERT_TRUE(*db->Get(Cf::kDefault, "k", &value));
  EXPECT_EQ(value, "stalls");

  waits.clear();
  PinnedValue pinned;
  ASSERT_TRUE(*db->Get(Cf::kDefault, "k", &pinned, {.cache_only = true}));
  ASSERT_TRUE(*db->Get(Cf::kDefault, "k", &pinned));
  EXPECT_EQ(waits, (std::vector<MemWait>{MemWait::kCpu, MemWait::kDisk}));
}

// As RocksDB drops files: what lies inside them is gone whatever becomes of the log, and with it
// the deletion of what lies in others.
TEST_F(MemEngineTest, DroppedFilesDoNotWaitForTheLog) {
  std::set<std::string> seen;
  for (int i = 0; i < 50; ++i) {
    for (const char* key : {"a", "b", "c", "d", "e"}) ASSERT_TRUE(Put(key).ok());
    ASSERT_TRUE(db_->Sync().ok());
    ASSERT_TRUE(Put("f", std::string(1000, 'v')).ok());  // The next begins another sector.
    ASSERT_TRUE(db_->DeleteFilesInRange(Cf::kDefault, "b", "f").ok());
    EXPECT_EQ(Keys(), "af");
    PowerCut();
    seen.insert(Keys());
    ASSERT_TRUE(db_->DeleteFilesInRange(Cf::kDefault, "", "").ok());
  }
  EXPECT_EQ(seen, (std::set<std::string>{"abe", "abef", "af"}));
}

TEST_F(MemEngineTest, FolderInUseIsUnavailable) {
  EXPECT_TRUE(absl::IsUnavailable(OpenMemEngine(&fs_, "/db").status()));
}

TEST_F(MemEngineTest, AfterAFailureItOnlyReads) {
  ASSERT_TRUE(Put("a").ok());
  fs_.FailOperation(fs_.operations() + 1);
  EXPECT_FALSE(db_->Sync().ok());
  for (const absl::Status& s : {Put("b"), db_->Sync(), db_->Flush(), db_->background_error()}) {
    EXPECT_EQ(s.code(), absl::StatusCode::kInternal) << s;
  }
  EXPECT_EQ(Keys(), "a");
}

TEST_F(MemEngineTest, FullDiskRefuses) {
  fs_.SetCapacity(10'000);
  absl::Status s;
  while (s.ok()) s = Put("a", std::string(1000, 'v'));
  EXPECT_TRUE(absl::IsResourceExhausted(s)) << s;
  EXPECT_TRUE(absl::IsResourceExhausted(Put("b")));
  fs_.SetCapacity(UINT64_MAX);
  Open();
  EXPECT_EQ(Keys(), "a");
}

TEST_F(MemEngineTest, SnapshotsCostOnlyWhatTheyShow) {
  ASSERT_TRUE(Put("k", "0").ok());
  const auto first = db_->GetSnapshot();
  for (int i = 1; i < 100'000; ++i) {
    const auto passing = db_->GetSnapshot();
    ASSERT_TRUE(Put("k", std::to_string(i)).ok());
  }
  std::string value;
  EXPECT_TRUE(*first->Get(Cf::kDefault, "k", &value));
  EXPECT_EQ(value, "0");
  EXPECT_TRUE(*db_->Get(Cf::kDefault, "k", &value));
  EXPECT_EQ(value, "99999");
}

}  // namespace
}  // namespace tikv::engine
