#include <fmt/core.h>

#include "lib/env/random.h"
#include "lib/sim/file_system.h"
#include "server/storage/mvcc/snapshot_read.h"
#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

class ScanTest : public TxnStorageTest {
 protected:
  static constexpr int kKeys = 40;
  static constexpr uint64_t kReadTs = 100;

  static std::string KeyOf(uint64_t i) { return fmt::format("k{:02}", i); }

  // Old and new versions, short and long, and a lock whose transaction may have committed.
  void Populate(Random* random) {
    const std::vector<std::string> values = {"", "short", std::string(300, 'l')};
    for (int i = 0; i < kKeys; ++i) {
      for (const uint64_t ts : {11, 21, 201}) {
        if (random->Uniform(2) == 0) Write(ts, KeyOf(i), values[random->Uniform(3)]);
      }
      if (random->Uniform(3) != 0) continue;
      PrewriteRequest lock = Puts(50 + random->Uniform(3), {KeyOf(i)}, values[random->Uniform(3)]);
      lock.set_primary_lock("primary");
      Call<PrewriteResponse>(lock);
    }
  }

  static std::string Describe(const KvPair& pair) {
    return pair.key() + "=" + pair.value() + pair.error().ShortDebugString();
  }

  // The same scan, made of gets.
  std::vector<std::string> Expected(const ScanRequest& scan, uint64_t from, uint64_t to) {
    BatchGetRequest request;
    *request.mutable_context() = scan.context();
    request.set_version(kReadTs);
    for (uint64_t i = from; i < to; ++i)
      request.add_keys(KeyOf(scan.reverse() ? to - 1 - i + from : i));
    const auto response = Call<BatchGetResponse>(request);
    std::vector<std::string> pairs;
    for (const KvPair& pair : response.pairs()) {
      if (pairs.size() < scan.limit()) pairs.push_back(Describe(pair));
    }
    return pairs;
  }
};

TEST_F(ScanTest, ReturnsWhatGetsReturn) {
  Random random(1, "scan");
  Populate(&random);
  for (int round = 0; round < 400; ++round) {
    const uint64_t from = random.Uniform(kKeys);
    const uint64_t to = from + 1 + random.Uniform(kKeys - from);
    ScanRequest request;
    request.set_version(kReadTs);
    request.set_limit(1 + random.Uniform(kKeys / 2));
    request.set_reverse(random.Uniform(2) == 0);
    request.set_start_key(KeyOf(request.reverse() ? to : from));
    request.set_end_key(KeyOf(request.reverse() ? from : to));
    request.mutable_context()->set_isolation_level(static_cast<IsolationLevel>(random.Uniform(3)));
    request.mutable_context()->add_resolved_locks(50);
    request.mutable_context()->add_committed_locks(51);
    const auto response = Call<ScanResponse>(request);
    std::vector<std::string> pairs;
    for (const KvPair& pair : response.pairs()) pairs.push_back(Describe(pair));
    ASSERT_EQ(pairs, Expected(request, from, to)) << request.ShortDebugString();
  }
}

TEST_F(ScanTest, LargeRowsSpanSeveralWindows) {
  const std::string value(400 << 10, 'v');
  for (int i = 0; i < 8; ++i) Write(11, KeyOf(i), value);
  Call<PrewriteResponse>(Puts(50, {KeyOf(3)}));
  ReadScheduler reads(&engine_, strand_.get(), machine_.clock());
  const RequestHeader header;
  RegionView view;
  ASSERT_TRUE(engine_.TryLocalRead(header, ReadMode::kSnapshot, &view));
  for (const bool reverse : {false, true}) {
    ReadTurn turn{&header};
    MvccReader reader(&view, {}, &reads, &turn);
    std::string seen;
    SnapshotRead(&reader, {}, {.ts = kReadTs}).Scan(reverse, 100, [&](const ScannedPair& pair) {
      EXPECT_TRUE(pair.error != nullptr || pair.value == value);
      seen += pair.error != nullptr ? 'L' : pair.key.back();
      return true;
    });
    EXPECT_FALSE(reader.failed());
    EXPECT_EQ(seen, reverse ? "7654L210" : "012L4567");
  }
}

TEST_F(ScanTest, AScanThatStartsOverOnThePoolIsCountedOnce) {
  for (int i = 0; i < kKeys; ++i) Write(11, KeyOf(i), "value");
  for (size_t i = 0; i < reads_.limits().max_inline_visits; ++i)
    WriteLockRecord(21, fmt::format("l{}", i));
  ScanRequest request;
  request.set_version(kReadTs);
  request.set_limit(256);
  ASSERT_EQ(Call<ScanResponse>(request).pairs_size(), kKeys);
  EXPECT_EQ(reads_.flow().keys(), kKeys);
}

// An engine error would reach the client, whereas a cache miss sends the scan to the pool.
TEST_F(ScanTest, AReadThatNeedsTheDiskIsACacheMissAtEveryStep) {
  sim::SimFileSystem files(Random(1));
  int hits = 0;
  const auto kv =
      engine::OpenMemEngine(&files, "/db", {.misses_cache = [&] { return hits-- <= 0; }});
  ASSERT_TRUE(kv.ok());
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kWrite, DataKey(TxnKey("a").At(11)),
            WriteRecord{RecordType::kPut, 10}.Encode());
  batch.Put(engine::Cf::kDefault, DataKey(TxnKey("a").At(10)), "long");
  ASSERT_TRUE((*kv)->Write(&batch).ok());
  const RegionView view(std::make_shared<RegionRange>(), kv->get(), nullptr);
  const RequestHeader header;
  for (int allowed = 0;; ++allowed) {
    hits = allowed;
    ReadTurn turn{&header, {.cache_only = true}};
    MvccReader reader(&view, {}, &reads_, &turn);
    std::string values;
    SnapshotRead(&reader, {}, {.ts = kReadTs}).Scan(false, 9, [&](const ScannedPair& pair) {
      values += pair.value;
      return true;
    });
    if (!reader.failed()) {
      EXPECT_GE(allowed, 3) << "versions, values and locks";
      EXPECT_EQ(values, "long");
      break;
    }
    ASSERT_TRUE(reader.TakeFailure().is_cache_miss()) << allowed;
  }
}

}  // namespace
}  // namespace tikv::server::txn_testing
