// Moves across many dead entries, and lookups in files that are not cached.
#include <set>

#include "lib/engine/batch_prefetcher.h"
#include "lib/engine/rocks/testing/rocks_fixture.h"
#include "lib/env/random.h"

namespace tikv::engine {
namespace {

class DeadEntriesTest : public TableFilesFixture {
 protected:
  static constexpr int kKeys = 6'000;

  // Runs of puts and of deletes, and single keys with hundreds of entries.
  void Churn() {
    for (int round = 0; round < 30; ++round) {
      const int first = static_cast<int>(random_.Uniform(kKeys));
      const int step = random_.OneIn(3) ? 0 : 1;
      const uint64_t puts_one_in = random_.OneIn(4) ? 2 : 300;
      WriteBatch batch;
      for (int n = 0; n < 900; ++n) {
        const std::string key = Key(first + n * step);
        if (random_.OneIn(puts_one_in)) {
          batch.Put(kCf, *live_.insert(key).first, key);
        } else {
          batch.Delete(kCf, key);
          live_.erase(key);
        }
      }
      Write(std::move(batch));
      if (random_.OneIn(10)) CHECK_OK(db_->Flush());
    }
  }

  Random random_{1};
  std::set<std::string> live_;
};

TEST_F(DeadEntriesTest, EveryMoveAgreesWithAModel) {
  cf_options().disable_auto_compactions = true;
  Open();
  Churn();
  const std::vector<std::string> keys(live_.begin(), live_.end());
  const auto snapshot = db_->GetSnapshot();
  Churn();  // Entries that are too new are skipped too.
  const auto it = snapshot->NewIterator(kCf, {});
  for (int walk = 0; walk < 300; ++walk) {
    const std::string target = Key(static_cast<int>(random_.Uniform(kKeys)));
    const bool back = random_.OneIn(2);
    back ? it->SeekForPrev(target) : it->Seek(target);
    auto at = back ? std::ranges::upper_bound(keys, target) - keys.begin() - 1
                   : std::ranges::lower_bound(keys, target) - keys.begin();
    for (int step = 0; step < 10; ++step) {
      ASSERT_TRUE(it->status().ok()) << it->status();
      ASSERT_EQ(it->Valid(), at >= 0 && at < std::ssize(keys));
      if (!it->Valid()) break;
      ASSERT_EQ(it->key(), keys[at]);
      ASSERT_EQ(it->value(), keys[at]);
      const bool forward = random_.OneIn(2);
      forward ? it->Next() : it->Prev();
      at += forward ? 1 : -1;
    }
  }
  EXPECT_GT(Stat("dead-entries-read"), 100'000U);
}

TEST_F(DeadEntriesTest, TryNextGivesUpEarly) {
  Open();
  PutRange(0, kKeys);
  DeleteEach(2, kKeys - 1);
  const auto it = db_->NewIterator(kCf, {.cache_only = true});
  it->SeekToFirst();
  EXPECT_TRUE(it->TryNext());
  EXPECT_FALSE(it->TryNext());
  EXPECT_LT(Stat("dead-entries-read"), 1'000U);
  it->Seek(Key(kKeys - 1));
  ASSERT_TRUE(it->Valid());
  EXPECT_TRUE(it->TryNext());
  EXPECT_TRUE(!it->Valid() && it->status().ok());
}

TEST_F(DeadEntriesTest, ABusyStoreCleansUpAsSoonAsReadsSuffer) {
  Open();
  Fill(kKeys);
  DeleteEach(1, kKeys);
  const auto dead_after_a_pass = [&] {
    PutRange(0, 1);
    while (db_->ReclaimSpace(1)->more) continue;
    const uint64_t before = Stat("dead-entries-read");
    EXPECT_EQ(Scan().keys.size(), 1U);
    return Stat("dead-entries-read") - before;
  };
  EXPECT_GT(dead_after_a_pass(), kKeys);
  for (int i = 0; i < 20; ++i) Scan();
  EXPECT_EQ(dead_after_a_pass(), 0U);
}

TEST(BatchPrefetcher, WaitsOnceForEachLevelOfAllLookups) {
  constexpr size_t kItems = 200, kDepth = 3;
  std::vector<size_t> cached(kItems);  // Blocks on the way to each item.
  size_t rounds = 0, serial_waits = 0;
  const auto probe = [&](size_t i) {
    if (cached[i] == kDepth) return true;
    if (BatchPrefetcher::started_reads()->empty()) ++rounds;
    BatchPrefetcher::started_reads()->push_back([&cached, i] { ++cached[i]; });
    return false;
  };
  BatchPrefetcher cold(kItems);
  for (size_t i = 0; i < kItems; ++i) {
    cold.Before(i, probe);
    for (; cached[i] < kDepth; ++cached[i], ++serial_waits) DiskWaits::Note();
  }
  EXPECT_EQ(rounds, 2 * kDepth);
  EXPECT_EQ(serial_waits, 2 * kDepth);
  EXPECT_EQ(BatchPrefetcher::started_reads(), nullptr);

  size_t probes = 0;
  BatchPrefetcher hot(kItems);
  for (size_t i = 0; i < kItems; ++i) hot.Before(i, [&](size_t) { return ++probes > 0; });
  EXPECT_EQ(probes, 0U);
}

}  // namespace
}  // namespace tikv::engine
