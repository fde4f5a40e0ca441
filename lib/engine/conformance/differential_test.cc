// Drives RocksDB and the in-memory engine with one random stream of operations and compares what
// they read.  TIKV_DIFFERENTIAL_OPS and TIKV_SEED make it longer and other.
#include <gtest/gtest.h>
#include <stdlib.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/engine/conformance/bodies.h"
#include "lib/env/random.h"

namespace tikv::engine {
namespace {

using Wrapper = std::function<std::unique_ptr<Reader>(const Reader*)>;

// An operation is a change in a batch, a get, or a move of an iterator; both engines do it.
class Differential {
 public:
  explicit Differential(uint64_t seed) : random_(seed, "differential") {
    max_key_size_ = random_.Between(2, 6);  // Some seeds meet often, others fill blocks.
  }

  // What the in-memory engine's readers are seen through, to see whether a wrong one is found.
  void SetWrapper(Wrapper wrapper) { wrapper_ = std::move(wrapper); }

  // OK, or the first difference.
  absl::Status Run(uint64_t operations) {
    while (operations_ < operations && difference_.ok()) Step();
    return difference_;
  }

 private:
  void Step() {
    switch (random_.Uniform(32)) {
      case 0:
        return TakeSnapshots();
      case 1:
        return DropSnapshots();
      case 2:
        return random_.OneIn(64) ? Ingest() : Write();
      case 3:
        return random_.OneIn(16) ? Maintain() : Write();
      case 4:
        return CompareScan();
      case 5:
      case 6:
      case 7:
        return CompareWalk();
      default:
        return random_.OneIn(2) ? Write() : CompareGets();
    }
  }

  template <class... Args>
  void Differ(fmt::format_string<Args...> format, Args&&... args) {
    if (!difference_.ok()) return;
    difference_ = Annotate(Internal(format, std::forward<Args>(args)...),
                           fmt::format("after {} operations", operations_));
  }
  void Demand(const absl::Status& s) {
    if (!s.ok()) Differ("{}", s.ToString());
  }

  // Few keys, so that operations meet; some share prefixes, some hold zeros.
  std::string Key() {
    std::string key;
    for (uint64_t n = random_.Uniform(max_key_size_ + 1); n > 0; --n) {
      key += std::string_view("\0ab\xff", 4)[random_.Uniform(4)];
    }
    return key;
  }
  std::string Value() {
    return std::string(random_.Uniform(30), static_cast<char>('a' + random_.Uniform(26)));
  }
  Cf Family() { return kAllCfs[random_.Uniform(kCfCount)]; }

  void Write() {
    WriteBatch a;
    for (uint64_t n = random_.Between(1, 8); n > 0; --n) {
      const Cf cf = Family();
      const std::string key = Key();
      const uint64_t what = random_.Uniform(256);
      if (what == 0) {  // Rare: they slow RocksDB's readers down until they are compacted.
        a.DeleteRange(cf, key, Key() + '\xff');
      } else if (what < 64) {
        a.Delete(cf, key);
      } else {
        a.Put(cf, key, Value());
      }
    }
    operations_ += a.count();
    WriteBatch b = a;
    Demand(rocks_.engine()->Write(&a));
    Demand(mem_.engine()->Write(&b));
  }

  void Ingest() {
    const Cf cf = Family();
    std::map<std::string, std::string> entries;
    for (uint64_t n = random_.Between(1, 10); n > 0; --n) entries[Key()] = Value();
    operations_ += entries.size();
    for (Body* body : {&rocks_, &mem_}) {
      const std::string path = body->FilePath("in.sst");
      auto writer = *body->engine()->NewSstWriter(cf, path);
      for (const auto& [key, value] : entries) {
        const bool remove = value.size() % 5 == 0;
        Demand(remove ? writer->Delete(key) : writer->Put(key, value));
      }
      Demand(writer->Finish());
      Demand(body->engine()->IngestSst(cf, {path}));
    }
  }

  void Maintain() {
    const Cf cf = Family();
    const std::string begin = Key(), end = random_.OneIn(2) ? "" : Key();
    const uint64_t what = random_.Uniform(8);
    if (what == 0) snapshots_.clear();
    for (Body* body : {&rocks_, &mem_}) {
      KvEngine* db = body->engine();
      if (what == 0) body->Reopen();
      if (what == 1 || what == 2) Demand(db->Flush());
      if (what == 3 || what == 4) Demand(db->CompactRange(cf, "", ""));
      if (what > 4) Demand(db->DeleteFilesInRange(cf, begin, end));
    }
  }

  void TakeSnapshots() {
    if (snapshots_.size() > 3) return;
    snapshots_.emplace_back(rocks_.engine()->GetSnapshot(), mem_.engine()->GetSnapshot());
  }
  void DropSnapshots() {
    if (snapshots_.empty()) return;
    snapshots_.erase(snapshots_.begin() +
                     static_cast<ptrdiff_t>(random_.Uniform(snapshots_.size())));
  }

  // A pair of readers of the same moment.
  struct Pair {
    const Reader* rocks;
    const Reader* mem;
    std::unique_ptr<Reader> wrapped = nullptr;
  };
  Pair Readers() {
    const uint64_t pick = random_.Uniform(snapshots_.size() + 1);
    Pair pair = pick == snapshots_.size()
                    ? Pair{rocks_.engine(), mem_.engine()}
                    : Pair{snapshots_[pick].first.get(), snapshots_[pick].second.get()};
    if (wrapper_) {
      pair.wrapped = wrapper_(pair.mem);
      pair.mem = pair.wrapped.get();
    }
    return pair;
  }

  void CompareGets() {
    const Pair readers = Readers();
    PinnedValue a, b;
    for (uint64_t n = random_.Between(1, 4); n > 0; --n, ++operations_) {
      const Cf cf = Family();
      const std::string key = Key();
      auto found_a = readers.rocks->Get(cf, key, &a, {.cache_only = true});
      if (absl::IsUnavailable(found_a.status())) found_a = readers.rocks->Get(cf, key, &a);
      const auto found_b = readers.mem->Get(cf, key, &b);
      Demand(found_a.status());
      Demand(found_b.status());
      if (!difference_.ok()) return;
      if (*found_a != *found_b || (*found_a && a.view() != b.view())) {
        Differ("{} of {}: rocksdb has '{}', mem '{}'", Hex(key), CfName(cf),
               *found_a ? a.view() : "(none)", *found_b ? b.view() : "(none)");
      }
    }
  }

  IteratorOptions Bounds() {
    IteratorOptions options;
    options.cache_only = random_.OneIn(2);
    if (random_.OneIn(2)) options.lower = Key();
    if (random_.OneIn(2)) options.upper = Key() + '\xff';
    if (!options.upper.empty() && options.lower > options.upper) options.lower.clear();
    return options;
  }

  bool Agree(const Iterator& a, const Iterator& b, std::string_view move) {
    ++operations_;
    if (!a.Valid() && absl::IsUnavailable(a.status())) return false;  // A cache miss, and said so.
    if (a.Valid() == b.Valid() && (!a.Valid() || (a.key() == b.key() && a.value() == b.value()))) {
      return true;
    }
    const auto place = [](const Iterator& it) {
      return it.Valid() ? Hex(it.key()) + "=" + std::string(it.value()) : "the end";
    };
    Differ("{}: rocksdb is at {}, mem at {}", move, place(a), place(b));
    return false;
  }

  // All of a range, in either direction.
  void CompareScan() {
    const Pair readers = Readers();
    const Cf cf = Family();
    const IteratorOptions options = Bounds();
    const auto a = readers.rocks->NewIterator(cf, options),
               b = readers.mem->NewIterator(cf, options);
    const bool forward = random_.OneIn(2);
    for (Iterator* it : {a.get(), b.get()}) forward ? it->SeekToFirst() : it->SeekToLast();
    while (Agree(*a, *b, forward ? "scan" : "scan back") && a->Valid()) {
      for (Iterator* it : {a.get(), b.get()}) forward ? it->Next() : it->Prev();
    }
    if (!options.cache_only) Demand(a->status());
  }

  // Random moves of two iterators side by side.
  void CompareWalk() {
    constexpr std::array<std::string_view, 6> kMoves = {"first",     "last", "seek",
                                                        "seek back", "next", "previous"};
    const Pair readers = Readers();
    const Cf cf = Family();
    const IteratorOptions options = Bounds();
    const auto a = readers.rocks->NewIterator(cf, options),
               b = readers.mem->NewIterator(cf, options);
    for (int moves = 0; moves < 20; ++moves) {
      const uint64_t move = random_.Uniform(a->Valid() ? 12 : 4);
      const std::string target = move == 2 || move == 3 ? Key() : "";
      for (Iterator* it : {a.get(), b.get()}) Move(it, move, target);
      if (!Agree(*a, *b, kMoves[move < 4 ? move : 4 + move % 2])) return;
    }
  }

  static void Move(Iterator* it, uint64_t move, const std::string& target) {
    switch (move) {
      case 0:
        return it->SeekToFirst();
      case 1:
        return it->SeekToLast();
      case 2:
        return it->Seek(target);
      case 3:
        return it->SeekForPrev(target);
      default:
        return move % 2 == 0 ? it->Next() : it->Prev();
    }
  }

  Random random_;
  uint64_t max_key_size_;
  Wrapper wrapper_;
  Body rocks_{"rocks", /*small_files=*/true};
  Body mem_{"files"};
  std::vector<std::pair<std::shared_ptr<const Snapshot>, std::shared_ptr<const Snapshot>>>
      snapshots_;
  uint64_t operations_ = 0;
  absl::Status difference_;
};

uint64_t FromEnvironment(const char* name, uint64_t otherwise) {
  const char* text = getenv(name);
  return text == nullptr ? otherwise : strtoull(text, nullptr, 10);
}

TEST(DifferentialTest, RocksAndMemAgree) {
  constexpr uint64_t kPerSeed = 500'000;
  uint64_t seed = FromEnvironment("TIKV_SEED", 20261124);
  const uint64_t all = FromEnvironment("TIKV_DIFFERENTIAL_OPS", 100'000);
  for (uint64_t done = 0; done < all; done += kPerSeed, ++seed) {
    const absl::Status s = Differential(seed).Run(std::min(kPerSeed, all - done));
    ASSERT_TRUE(s.ok()) << s << ", TIKV_SEED=" << seed;
  }
}

// An engine with one mistake.
class Mistaken final : public Reader {
 public:
  enum Mistake { kNone, kEmptyIsMissing, kUpperIsIncluded, kLowerIsExcluded };
  Mistaken(const Reader* reader, Mistake mistake) : reader_(reader), mistake_(mistake) {}

  absl::StatusOr<bool> Get(Cf cf, std::string_view key, PinnedValue* value,
                           const ReadOptions& options) const override {
    auto found = reader_->Get(cf, key, value, options);
    if (mistake_ == kEmptyIsMissing && found.ok() && value->view().empty()) return false;
    return found;
  }
  std::unique_ptr<Iterator> NewIterator(Cf cf, IteratorOptions options) const override {
    if (mistake_ == kUpperIsIncluded && !options.upper.empty()) options.upper += '\0';
    if (mistake_ == kLowerIsExcluded) options.lower += '\0';
    return reader_->NewIterator(cf, std::move(options));
  }

 private:
  const Reader* const reader_;
  const Mistake mistake_;
};

TEST(DifferentialTest, FindsMistakes) {
  for (const auto mistake : {Mistaken::kNone, Mistaken::kEmptyIsMissing, Mistaken::kUpperIsIncluded,
                             Mistaken::kLowerIsExcluded}) {
    Differential differential(1);
    differential.SetWrapper(
        [mistake](const Reader* reader) { return std::make_unique<Mistaken>(reader, mistake); });
    EXPECT_EQ(differential.Run(20'000).ok(), mistake == Mistaken::kNone) << mistake;
  }
}

}  // namespace
}  // namespace tikv::engine
