#include "lib/engine/rocks/entry_tree.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <deque>
#include <memory>
#include <numeric>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "lib/base/bytes.h"
#include "lib/base/mutex.h"

namespace tikv::engine {
namespace {

struct EntryOrder {
  using is_transparent = void;
  static auto Of(const EntryTree::Key& key) { return std::pair(key.user_key, ~key.sequence); }
  static auto Of(const char* entry) { return Of(EntryTree::Key::OfEntry(entry)); }
  bool operator()(const auto& a, const auto& b) const { return Of(a) < Of(b); }
};

class EntryTreeTest : public testing::Test {
 protected:
  char* Allocate(size_t bytes) {
    const MutexLock lock(&mutex_);
    bytes_ += bytes;
    return blocks_.emplace_back(new char[bytes]).get();
  }

  const char* NewEntry(std::string_view user_key, uint64_t sequence) {
    std::string entry;
    PutVarint(&entry, user_key.size() + 8);
    entry += user_key;
    const uint64_t trailer = sequence << 8 | 1;
    entry.append(reinterpret_cast<const char*>(&trailer), sizeof(trailer));
    char* const copy = Allocate(entry.size());
    std::ranges::copy(entry, copy);
    return copy;
  }

  Mutex mutex_;
  std::deque<std::unique_ptr<char[]>> blocks_;
  size_t bytes_ = 0;
  EntryTree tree_{[this](size_t bytes) { return Allocate(bytes); }};
};

// Keys that are prefixes of one another, end in zeros, and differ only beyond their first bytes.
std::string AwkwardKey(std::mt19937_64& random) {
  std::string key(std::array{0, 3, 20, 200}[random() % 4], 'p');
  for (size_t n = random() % 12; n > 0; --n) key += "\0\0a\xff"[random() % 4];
  return key;
}

TEST_F(EntryTreeTest, AnEmptyTreeHasNoEntry) {
  EntryTree::Cursor cursor(&tree_);
  cursor.SeekToFirst();
  EXPECT_EQ(cursor.entry(), nullptr);
  cursor.SeekToLast();
  EXPECT_EQ(cursor.entry(), nullptr);
  EXPECT_EQ(tree_.EstimateCount({"a"}, {"z"}), 0u);
}

TEST_F(EntryTreeTest, ACursorAgreesWithASetWhileEntriesArrive) {
  std::mt19937_64 random(1);
  std::set<const char*, EntryOrder> model;
  EntryTree::Cursor cursor(&tree_);
  auto at = model.end();
  const auto before = [&](auto it) { return it == model.begin() ? model.end() : --it; };
  for (int step = 0; step < 100'000; ++step) {
    const std::string user_key = AwkwardKey(random);
    const EntryTree::Key key{user_key, random() % 50};
    const uint64_t choice = random() % 100;
    if (choice < 40) {
      const char* const entry = NewEntry(user_key, key.sequence);
      ASSERT_EQ(tree_.Insert(entry), model.insert(entry).second);
    } else if (choice < 42) {
      cursor.SeekToFirst();
      at = model.begin();
    } else if (choice < 44) {
      cursor.SeekToLast();
      at = before(model.end());
    } else if (choice < 50 || at == model.end()) {
      cursor.Seek(key);
      at = model.lower_bound(key);
    } else if (choice < 56) {
      cursor.SeekForPrev(key);
      at = before(model.upper_bound(key));
    } else if (choice < 78) {
      cursor.Next();
      ++at;
    } else {
      cursor.Prev();
      at = before(at);
    }
    ASSERT_TRUE(cursor.entry() == (at == model.end() ? nullptr : *at)) << "step " << step;
  }
}

TEST_F(EntryTreeTest, AscendingKeysFillTheirLeaves) {
  constexpr size_t kEntries = 10'000;
  std::vector<const char*> entries;
  for (size_t i = 0; i < kEntries; ++i) entries.push_back(NewEntry(std::to_string(100'000 + i), i));
  bytes_ = 0;
  for (const char* entry : entries) ASSERT_TRUE(tree_.Insert(entry));
  EXPECT_LT(bytes_ / kEntries, 24u);
  EntryTree::Cursor cursor(&tree_);
  cursor.SeekToLast();
  for (; !entries.empty(); entries.pop_back(), cursor.Prev())
    ASSERT_TRUE(cursor.entry() == entries.back());
  EXPECT_EQ(cursor.entry(), nullptr);
}

TEST_F(EntryTreeTest, EstimatesAreExactForFewEntriesAndCloseForMany) {
  std::vector<int> numbers(20'000);
  std::iota(numbers.begin(), numbers.end(), 100'000);
  std::ranges::shuffle(numbers, std::mt19937_64(2));
  for (const int number : numbers) tree_.Insert(NewEntry(std::to_string(number), 1));
  EXPECT_EQ(tree_.EstimateCount({"105000", 9}, {"105010", 9}), 10u);
  EXPECT_EQ(tree_.EstimateCount({"105010", 9}, {"105000", 9}), 0u);
  EXPECT_EQ(tree_.EstimateCount({"2", 9}, {"3", 9}), 0u);
  EXPECT_NEAR(tree_.EstimateCount({"105000", 9}, {"115000", 9}), 10'000, 1'500);
  EXPECT_NEAR(tree_.EstimateCount({"", 9}, {"2", 9}), 20'000, 3'000);
}

// Writer w inserts entries[w], entries[w + kWriters] and so on.  Neighbors in the vector are close
// in the tree, so the threads meet in the same nodes.
TEST_F(EntryTreeTest, ReadersMissNothingBesideWriters) {
  constexpr size_t kWriters = 3, kEntries = 60'000;
  std::vector<const char*> entries;
  for (size_t i = 0; i < kEntries; ++i)
    entries.push_back(NewEntry("table/" + std::to_string(i / 8 * 7919 % 5000), i));
  std::array<std::atomic<size_t>, kWriters> inserted{};
  std::atomic<size_t> writing = kWriters;
  const auto read = [&](bool forward) {
    EntryTree::Cursor cursor(&tree_);
    for (bool last = false; !last;) {
      last = writing == 0;
      std::array<size_t, kWriters> known{}, seen{};
      for (size_t w = 0; w < kWriters; ++w) known[w] = inserted[w];
      const char* previous = nullptr;
      for (forward ? cursor.SeekToFirst() : cursor.SeekToLast(); cursor.entry() != nullptr;
           forward ? cursor.Next() : cursor.Prev()) {
        const char* const entry = cursor.entry();
        ASSERT_TRUE(previous == nullptr ||
                    (forward ? EntryOrder()(previous, entry) : EntryOrder()(entry, previous)));
        const uint64_t i = EntryTree::Key::OfEntry(previous = entry).sequence;
        seen[i % kWriters] += i / kWriters < known[i % kWriters];
      }
      ASSERT_EQ(seen, known);
    }
  };
  std::vector<std::jthread> threads;
  threads.emplace_back(read, true);
  threads.emplace_back(read, false);
  for (size_t w = 0; w < kWriters; ++w) {
    threads.emplace_back([&, w] {
      EntryTree::Cursor cursor(&tree_);
      for (size_t i = w; i < kEntries; i += kWriters, ++inserted[w]) {
        EXPECT_TRUE(tree_.Insert(entries[i]));
        cursor.Seek(EntryTree::Key::OfEntry(entries[i]));
        EXPECT_TRUE(cursor.entry() == entries[i]);
      }
      --writing;
    });
  }
}

}  // namespace
}  // namespace tikv::engine
