// What we assume of RocksDB's prefix filters, on files with and without them.
#include <set>

#include "lib/engine/rocks/testing/rocks_fixture.h"
#include "lib/env/random.h"

namespace tikv::engine {
namespace {

class PrefixFilter : public TableFilesFixture {
 protected:
  static constexpr int kKeys = 20'000;

  // A prefix ends with its first slash.
  void OpenWithFilter(bool filter) {
    options_.cf[static_cast<size_t>(Cf::kWrite)] = cf_options();
    options_.write_prefix = nullptr;
    if (filter) options_.write_prefix = [](std::string_view key) { return key.find('/') + 1; };
    Open();
  }

  // Versions of even keys, keys without a prefix, and a range deletion.
  void WriteRound() {
    WriteBatch batch;
    for (int i = 0; i < 6'000; ++i) {
      std::string key = Key(random_.OneIn(4) ? 500 : RandomKey());  // Key 500 spans files.
      if (!random_.OneIn(10)) key += fmt::format("/{}", random_.Next());
      batch.Put(Cf::kWrite, key, "value");
      model_.insert(key);
    }
    const int from = RandomKey();
    const std::string begin = Key(from) + "/3", end = Key(from + 900) + "/3";
    batch.DeleteRange(Cf::kWrite, begin, end);
    model_.erase(model_.lower_bound(begin), model_.lower_bound(end));
    Write(std::move(batch));
  }

  void ExpectVersions(int first, int step) {
    const auto it = db_->NewIterator(Cf::kWrite, {.within_prefix = true});
    for (int i = first; i < kKeys; i += step) {
      const std::string prefix = Key(i) + "/";
      it->Seek(prefix + "12");
      for (auto key = model_.lower_bound(prefix + "12");
           key != model_.end() && key->starts_with(prefix); ++key, it->Next()) {
        ASSERT_TRUE(it->Valid()) << *key;
        ASSERT_EQ(it->key(), *key);
      }
      ASSERT_FALSE(it->Valid() && it->key().starts_with(prefix)) << it->key();
      ASSERT_TRUE(it->status().ok());
    }
  }

  void ExpectScanAndGets() {
    const std::string absent = Key(1) + "/";
    const auto it = db_->NewIterator(Cf::kWrite, {.lower = absent});
    it->SeekToFirst();
    std::string value;
    for (auto key = model_.lower_bound(absent); key != model_.end(); ++key, it->Next()) {
      ASSERT_TRUE(it->Valid() && it->key() == *key) << *key;
      ASSERT_TRUE(*db_->Get(Cf::kWrite, *key, &value)) << *key;
    }
    EXPECT_FALSE(it->Valid());
  }

  int RandomKey() { return static_cast<int>(random_.Next() % (kKeys / 2) * 2); }

  Random random_{1};
  std::set<std::string> model_;
};

TEST_F(PrefixFilter, ReadsAreRightAcrossAnUpgradeAndARollback) {
  for (const bool filter : {false, true, true, false, true}) {
    OpenWithFilter(filter);
    WriteRound();
    ExpectVersions(0, 1);
    ExpectScanAndGets();
    ASSERT_TRUE(db_->CompactRange(Cf::kWrite, "", Key(kKeys / 2)).ok());
    WriteRound();
  }
}

TEST_F(PrefixFilter, AnAbsentPrefixRarelyReadsADataBlock) {
  OpenWithFilter(true);
  for (int round = 0; round < 2; ++round) {
    WriteRound();
    ASSERT_TRUE(db_->CompactRange(Cf::kWrite, "", "").ok());
  }
  OpenWithFilter(true);
  ExpectVersions(1, 2);
  EXPECT_LT(Stat("rocksdb.block.cache.data.hit") + Stat("rocksdb.block.cache.data.miss"),
            kKeys / 2 / 20U);
}

}  // namespace
}  // namespace tikv::engine
