#include "server/storage/raw/raw_storage.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "lib/base/memcomparable.h"
#include "proto/errorpb.pb.h"
#include "proto/kvrpcpb.pb.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"
#include "server/storage/raw/ttl_filter.h"
#include "server/storage/testing/fake_pool.h"
#include "server/storage/testing/fake_replicated_engine.h"

namespace tikv::server {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class FakeClock : public Clock {
 public:
  MonotonicTime Now() override { return {seconds * 1'000'000'000 + (nanos += nanos_per_look)}; }
  MonotonicTime CoarseNow() override { return Now(); }
  WallTime Wall() override { return {seconds * 1'000'000'000}; }
  int64_t seconds = 1'700'000'000;
  int64_t nanos = 0;
  int64_t nanos_per_look = 0;
};

// One store in one mode.  Keys of V2 tests carry the default keyspace's prefix.
class Store {
 public:
  explicit Store(ApiVersion version = ApiVersion::kV1, std::string start = "", std::string end = "",
                 MemoryGuard* memory = nullptr)
      : engine(std::move(start), std::move(end)),
        admission(memory),
        raw(version, &engine, &reads, &clock) {}

  template <class Result, class Call>
  Result Wait(Call call) {
    std::optional<Result> out;
    call([&](Result result) { out = std::move(result); });
    pool.Drain();
    CHECK(out.has_value()) << "the callback did not run";
    return *std::move(out);
  }

  RawGetResult Get(std::string_view key, std::string_view cf = "") {
    return Wait<RawGetResult>([&](auto done) { raw.Get({}, cf, key, std::move(done)); });
  }
  StorageError Put(std::string_view key, std::string_view value, uint64_t ttl = 0,
                   std::string_view cf = "") {
    return Wait<StorageError>([&](auto done) {
      raw.Put({}, cf, {{key, value, ttl}}, false, std::move(done));
    });
  }
  StorageError Delete(std::vector<std::string_view> keys) {
    return Wait<StorageError>([&](auto done) { raw.Delete({}, "", keys, false, std::move(done)); });
  }
  RawPairsResult Scan(RawRange range, RawScanOptions options = {.limit = 100}) {
    return Wait<RawPairsResult>(
        [&](auto done) { raw.Scan({}, "", range, options, std::move(done)); });
  }
  RawSwapResult Swap(RawSwap swap) {
    return Wait<RawSwapResult>(
        [&](auto done) { raw.CompareAndSwap({}, "", swap, std::move(done)); });
  }

  FakeClock clock;
  FakePool pool;
  FakeReplicatedEngine engine;
  AdmissionController admission;
  ReadScheduler reads{&engine, &pool, &clock, {}, &admission};
  RawStorage raw;
};

std::vector<std::string> Text(const RawPairsResult& result) {
  kvrpcpb::RawScanResponse response;
  EXPECT_TRUE(response.ParseFromString(result.pairs.bytes()));
  EXPECT_EQ(response.SerializeAsString(), result.pairs.bytes());
  EXPECT_FALSE(result.error) << result.error.text();
  std::vector<std::string> out;
  for (const kvrpcpb::KvPair& kv : response.kvs()) out.push_back(kv.key() + "=" + kv.value());
  return out;
}

class RawStorageTest : public testing::TestWithParam<ApiVersion> {};
INSTANTIATE_TEST_SUITE_P(Modes, RawStorageTest,
                         testing::Values(ApiVersion::kV1, ApiVersion::kV1Ttl, ApiVersion::kV2),
                         [](const auto& info) { return std::string(ApiVersionName(info.param)); });

TEST_P(RawStorageTest, PutGetDelete) {
  Store store(GetParam());
  EXPECT_FALSE(store.Get("ra").found);
  EXPECT_FALSE(store.Put("ra", ""));
  EXPECT_TRUE(store.Get("ra").found) << "an empty value is a value";
  EXPECT_FALSE(store.Put("ra", "1"));
  EXPECT_EQ(store.Get("ra").value, "1");
  EXPECT_FALSE(store.Delete({"ra", "rb"}));
  EXPECT_FALSE(store.Get("ra").found);
}

TEST_P(RawStorageTest, ChecksumCoversTheValueAsClientsSeeIt) {
  Store store(GetParam());
  EXPECT_FALSE(store.Put("ra", "value"));
  RawDigest expected;
  expected.Add("ra", "value");
  const RawDigest digest = store
                               .Wait<RawDigestResult>([&](auto done) {
                                 store.raw.Checksum({}, {{"ra", "rb"}}, std::move(done));
                               })
                               .digest;
  EXPECT_EQ(digest.crc64_xor, expected.crc64_xor);
  EXPECT_EQ(digest.bytes, expected.bytes);
}

TEST_P(RawStorageTest, ScansBothWays) {
  Store store(GetParam());
  for (const char* key : {"ra", "rb", "rc", "rd"}) EXPECT_FALSE(store.Put(key, key + 1));
  EXPECT_THAT(Text(store.Scan({"ra", "rd"})), ElementsAre("ra=a", "rb=b", "rc=c"));
  EXPECT_THAT(Text(store.Scan({"rb", ""}, {.limit = 2})), ElementsAre("rb=b", "rc=c"));
  EXPECT_THAT(Text(store.Scan({"rd", "rb"}, {.limit = 9, .reverse = true})),
              ElementsAre("rc=c", "rb=b"));
  EXPECT_THAT(Text(store.Scan({"ra", "rz"}, {.limit = 2, .key_only = true})),
              ElementsAre("ra=", "rb="));
  EXPECT_THAT(Text(store.Scan({"rb", "rb"})), IsEmpty());
  EXPECT_THAT(Text(store.Scan({"rd", "rb"})), IsEmpty());
  EXPECT_THAT(Text(store.Scan({"ra", "rz"}, {.limit = 0})), IsEmpty());
}

TEST_P(RawStorageTest, NothingIsDigestedTwice) {
  Store store(GetParam());
  for (const char* key : {"ra", "rb", "rc"}) EXPECT_FALSE(store.Put(key, "v"));
  const auto digest = [&](std::vector<RawRange> ranges) {
    return store.Wait<RawDigestResult>(
        [&](auto done) { store.raw.Checksum({}, ranges, std::move(done)); });
  };
  EXPECT_EQ(digest({{"rb", "rz"}, {"ra", "rb"}}).digest.pairs, 3u);
  for (const auto& ranges : {std::vector<RawRange>{{"ra", "rz"}, {"ra", "rz"}},
                             std::vector<RawRange>{{"rb", "rz"}, {"ra", "rc"}}}) {
    EXPECT_THAT(digest(ranges).error.text(), HasSubstr("KeyRanges"));
  }
}

TEST_P(RawStorageTest, AReadEndsWithItsDeadline) {
  Store store(GetParam());
  for (int i = 0; i < 9'000; ++i) EXPECT_FALSE(store.Put("r" + std::to_string(i), "v"));
  const auto read = [&](Duration patience) {
    RequestHeader header;
    header.deadline = store.clock.Now() + patience;
    return store.Wait<RawPairsResult>([&](auto done) {
      store.raw.Scan(header, "", {"r", "s"}, {.limit = 10'000}, std::move(done));
    });
  };
  store.clock.nanos_per_look = 1'000'000'000;  // Each look at the clock takes a second.
  EXPECT_EQ(read(std::chrono::minutes(1)).pairs.size(), 9'000u);
  RawPairsResult late = read(std::chrono::seconds(3));
  EXPECT_TRUE(late.error.region().proto().has_server_is_busy());
}

TEST_P(RawStorageTest, DeletesRange) {
  Store store(GetParam());
  for (const char* key : {"ra", "rb", "rc", "rd"}) EXPECT_FALSE(store.Put(key, "v"));
  const auto remove = [&](std::string_view start, std::string_view end) {
    return store.Wait<StorageError>(
        [&](auto done) { store.raw.DeleteRange({}, "", start, end, std::move(done)); });
  };
  EXPECT_FALSE(remove("rb", "rd"));
  EXPECT_THAT(Text(store.Scan({"ra", "rz"})), ElementsAre("ra=v", "rd=v"));
  if (GetParam() != ApiVersion::kV2) {  // Whose clients send the end of their keyspace.
    EXPECT_FALSE(store.Put(std::string(store.reads.limits().max_key_bytes, '\xff'), "v"));
    EXPECT_FALSE(remove("rd", ""));
    EXPECT_THAT(Text(store.Scan({"", ""})), ElementsAre("ra=v"));
  }
  StorageError refused = remove("rd", "ra");
  ASSERT_TRUE(refused.is_region());
  EXPECT_THAT(std::string(refused.region().message()), HasSubstr("invalid delete range"));
}

TEST(RawStorageV1Test, ARangeDeletionSparesWhatATransactionWritesMeanwhile) {
  for (const engine::Cf cf : {engine::Cf::kDefault, engine::Cf::kWrite}) {
    Store store;
    const std::string_view family = engine::CfName(cf);
    EXPECT_FALSE(store.Put("a", "raw", 0, family));
    DeletionGate::Pass writing;
    if (cf == engine::Cf::kDefault)
      writing = store.reads.deletion_gate().Enter({}, DeletionGate::kValues);
    store.engine.hold_writes = true;
    store.raw.DeleteRange({}, family, "", "",
                          [](const StorageError& error) { EXPECT_FALSE(error); });
    store.pool.Drain();
    std::string version = EncodeMemcomparable("b");
    AppendTimestamp(&version, 5);
    engine::WriteBatch batch;
    batch.Put(cf, DataKey(version), "of a transaction");
    ASSERT_TRUE(store.engine.kv().Write(&batch).ok());
    store.engine.ApplyHeld();
    EXPECT_FALSE(store.Get("a", family).found);
    EXPECT_TRUE(store.Get(version, family).found);
  }
}

TEST(RawStorageV1Test, ARangeDeletionKeepsLongValuesOutUntilItIsApplied) {
  Store store;
  store.engine.hold_writes = true;
  store.raw.DeleteRange({}, "", "", "", [](const StorageError& error) { EXPECT_FALSE(error); });
  store.pool.Drain();
  EXPECT_TRUE(store.reads.deletion_gate().Has({}, DeletionGate::kDeletion));
  store.engine.ApplyHeld();
  EXPECT_FALSE(store.reads.deletion_gate().Has({}, DeletionGate::kDeletion));
}

TEST(RawStorageV1Test, AReadIsChargedItsProcessorTimeAndNotTheTimeThatPasses) {
  using std::chrono::microseconds;
  Store store;
  store.clock.nanos_per_look = 50'000'000;
  store.engine.lease = false;
  RequestTrace trace;
  trace.cpu = CpuMeter([] {
    static Duration used{0};
    return used += microseconds(7);
  });
  store.Wait<RawGetResult>(
      [&](auto done) { store.raw.Get({.trace = &trace}, "", "k", std::move(done)); });
  EXPECT_EQ(trace.cpu.total(), microseconds(7));
  EXPECT_GT(trace.read_end - trace.read_begin, microseconds(10'000));
}

TEST(RawStorageV1Test, WritesSpareTheValuesOfTransactions) {
  Store store;
  const auto version = [](std::string_view key, uint64_t ts) {
    std::string stored = EncodeMemcomparable(key);
    AppendTimestamp(&stored, ts);
    return stored;
  };
  WriteRecord write;
  write.start_ts = 5;
  LockRecord lock;
  lock.start_ts = 9;
  const std::vector<std::string> values = {version("b", 5), version("c", 9)};
  std::vector<std::string> raw = {"a", version("b", 4), version("b", 6), version("c", 8)};
  for (int i = 0; i < 100; ++i) raw.push_back(std::string(8'000, 'd') + std::to_string(i));
  for (const auto& keys : {values, raw}) {
    for (const std::string& key : keys) EXPECT_FALSE(store.Put(key, "v"));
  }
  engine::WriteBatch records;
  records.Put(engine::Cf::kWrite, DataKey(version("b", 7)), write.Encode());
  records.Put(engine::Cf::kLock, DataKey(EncodeMemcomparable("c")), lock.Encode());
  ASSERT_TRUE(store.engine.kv().Write(&records).ok());
  EXPECT_EQ(store.Put(version("b", 7), "", 0, "write").name(), "KeyOfTxnValue");
  EXPECT_EQ(store.Put(version("e", 7), write.Encode(), 0, "write").name(), "KeyOfTxnValue");
  write.short_value = "copied by a tool";
  EXPECT_EQ(store.Put(version("e", 4), write.Encode(), 0, "write").name(), "KeyOfTxnValue");
  EXPECT_FALSE(store.Put(version("e", 7), write.Encode(), 0, "write"));
  EXPECT_EQ(store.Put(EncodeMemcomparable("d"), "", 0, "lock").name(), "KeyOfTxnValue");
  for (const char* cf : {"write", "lock"}) {
    const auto error = store.Wait<StorageError>(
        [&](auto done) { store.raw.DeleteRange({}, cf, "", "", std::move(done)); });
    EXPECT_EQ(error.name(), "KeyOfTxnValue");
  }
  for (const std::string& key : values) {
    EXPECT_EQ(store.Put(key, "other").name(), "KeyOfTxnValue");
    EXPECT_EQ(store.Delete({"a", key}).name(), "KeyOfTxnValue");
    EXPECT_EQ(store.Swap({.key = key, .expected = "v"}).error.name(), "KeyOfTxnValue");
  }
  EXPECT_FALSE(store.Put(version("b", 6), "other"));
  EXPECT_FALSE(store.Wait<StorageError>(
      [&](auto done) { store.raw.DeleteRange({}, "", "", "", std::move(done)); }));
  for (const std::string& key : values) EXPECT_TRUE(store.Get(key).found);
  for (const std::string& key : raw) EXPECT_FALSE(store.Get(key).found);
}

TEST_P(RawStorageTest, ComparesAndSwaps) {
  Store store(GetParam());
  RawSwapResult first = store.Swap({.key = "ra", .value = "1", .expect_absent = true});
  EXPECT_TRUE(first.swapped);
  EXPECT_FALSE(first.previous_exists);
  RawSwapResult second = store.Swap({.key = "ra", .value = "2", .expect_absent = true});
  EXPECT_FALSE(second.swapped);
  EXPECT_EQ(second.previous, "1");
  EXPECT_TRUE(store.Swap({.key = "ra", .value = "2", .expected = "1"}).swapped);
  EXPECT_TRUE(store.Swap({.key = "ra", .expected = "2", .remove = true}).swapped);
  EXPECT_FALSE(store.Get("ra").found);
}

TEST(RawStorage, AKeyThatIsTooLongDoesNotSpoilABatchGet) {
  Store store;
  EXPECT_FALSE(store.Put("a", "1"));
  const std::string too_long(9'000, 'k');
  const auto result = store.Wait<RawPairsResult>([&](auto done) {
    store.raw.BatchGet({}, "", {"a", too_long}, std::move(done));
  });
  EXPECT_THAT(Text(result), ElementsAre("a=1"));
}

TEST(RawStorage, SwapIsRefusedWhenAnotherTermBegan) {
  Store store;
  store.engine.write_term = 7;
  RawSwapResult result = store.Swap({.key = "a", .value = "1", .expect_absent = true});
  EXPECT_FALSE(result.swapped);
  EXPECT_TRUE(result.error.is_region());
  EXPECT_FALSE(store.Get("a").found);
}

TEST(RawStorage, ASwapWithAnUnknownOutcomeIsNotToBeRepeated) {
  Store store;
  store.engine.loses_writes = true;
  RawSwapResult result = store.Swap({.key = "a", .value = "1", .expect_absent = true});
  EXPECT_FALSE(result.swapped);
  EXPECT_FALSE(result.error.is_region()) << "clients repeat after region errors";
  EXPECT_THAT(result.error.text(), testing::StartsWith("outcome unknown"));
}

TEST(RawStorage, SwapsOfOneKeyTakeTurns) {
  Store store;
  store.engine.hold_writes = true;
  std::vector<bool> swapped;
  for (const char* value : {"1", "2", "3"}) {
    store.raw.CompareAndSwap({}, "", {.key = "a", .value = value, .expect_absent = true},
                             [&](RawSwapResult r) { swapped.push_back(r.swapped); });
  }
  EXPECT_THAT(swapped, IsEmpty()) << "the first waits for its write, the others for the first";
  store.engine.hold_writes = false;
  store.engine.ApplyHeld();
  store.pool.Drain();
  EXPECT_THAT(swapped, ElementsAre(true, false, false));
  EXPECT_EQ(store.Get("a").value, "1");
}

TEST(RawStorage, AtomicPutWaitsForASwap) {
  Store store;
  store.engine.hold_writes = true;
  store.raw.CompareAndSwap({}, "", {.key = "a", .value = "1", .expect_absent = true},
                           [](RawSwapResult) {});
  bool put = false;
  store.raw.Put({}, "", {{"a", "2"}}, true, [&](StorageError) { put = true; });
  store.engine.ApplyHeld();
  store.engine.ApplyHeld();
  EXPECT_TRUE(put);
  store.engine.hold_writes = false;
  EXPECT_EQ(store.Get("a").value, "2");
}

TEST(RawStorage, ReadsWithoutLeaseOnThePool) {
  Store store;
  EXPECT_FALSE(store.Put("a", "1"));
  store.engine.lease = false;
  std::optional<RawGetResult> result;
  store.raw.Get({}, "", "a", [&](RawGetResult r) { result = std::move(r); });
  EXPECT_FALSE(result.has_value());
  EXPECT_EQ(store.pool.Drain(), 1);
  EXPECT_EQ(result->value, "1");
}

TEST(RawStorage, LateAndExcessReadsAreBusy) {
  Store store;
  store.engine.lease = false;
  RequestHeader late;
  late.deadline = store.clock.Now();
  RawGetResult result =
      store.Wait<RawGetResult>([&](auto done) { store.raw.Get(late, "", "a", std::move(done)); });
  ASSERT_TRUE(result.error.is_region());
  EXPECT_EQ(result.error.region().proto().server_is_busy().reason(), "deadline is exceeded");
  store.pool.full = true;
  EXPECT_TRUE(store.Get("a").error.is_region());
}

TEST(RawStorage, WithoutMemoryNewWorkIsBusyAndWhatIsUnderWayGoesOn) {
  class Memory : public ProcessMemory {
   public:
    uint64_t Resident() override { return used; }
    void GiveBack(uint64_t) override {}
    uint64_t used = 0;
  } memory;
  MemoryGuard guard(&memory, 800);
  Store store(ApiVersion::kV1, "", "", &guard);
  store.clock.nanos_per_look = 2'000'000;
  const auto put = [&](std::optional<StorageError>* result) {
    RequestHeader header;
    header.begin = store.clock.Now();
    store.raw.Put(header, "", {{"a", "1", 0}}, false,
                  [result](StorageError e) { *result = std::move(e); });
  };
  store.engine.hold_writes = true;
  std::optional<StorageError> under_way, refused, later;
  put(&under_way);
  memory.used = 800;
  put(&refused);
  ASSERT_TRUE(refused.has_value() && refused->is_region());
  EXPECT_TRUE(refused->region().proto().has_server_is_busy());
  EXPECT_TRUE(store.Get("a").error.region().proto().has_server_is_busy());
  store.engine.ApplyHeld();
  ASSERT_TRUE(under_way.has_value());
  EXPECT_FALSE(*under_way);
  memory.used = 0;
  put(&later);
  store.engine.ApplyHeld();
  ASSERT_TRUE(later.has_value());
  EXPECT_FALSE(*later);
  EXPECT_EQ(store.Get("a").value, "1");
}

TEST(RawStorage, FamiliesAreApart) {
  Store store;
  EXPECT_FALSE(store.Put("a", "1", 0, "lock"));
  EXPECT_FALSE(store.Get("a").found);
  EXPECT_EQ(store.Get("a", "lock").value, "1");
  EXPECT_THAT(store.Put("a", "1", 0, "raft").text(), HasSubstr("invalid cf name"));
  EXPECT_THAT(store.Get("a", "DEFAULT").error.text(), HasSubstr("invalid cf name"));
}

TEST(RawStorage, RefusesWhatTheModeCannotKeep) {
  Store v1;
  EXPECT_THAT(v1.Put("a", "1", 10).text(), HasSubstr("ttl is not enabled"));
  EXPECT_EQ(v1.engine.writes, 0);
  const std::string longest(8 << 10, 'k');
  EXPECT_FALSE(v1.Put(longest, "1"));
  EXPECT_THAT(v1.Put(longest + "k", "1").text(), HasSubstr("max key size exceeded"));
  EXPECT_THAT(v1.Get(longest + "k").error.text(), HasSubstr("max key size exceeded"));
  Store v2(ApiVersion::kV2);
  EXPECT_TRUE(v2.Put("ra", "1", 0, "lock")) << "V2 has one family";
}

TEST(RawStorage, KeysOutsideTheRegion) {
  Store store(ApiVersion::kV1, "m", "p");
  EXPECT_TRUE(store.Get("a").error.region().proto().has_key_not_in_region());
  EXPECT_TRUE(store.Scan({"a", ""}).error.region().proto().has_key_not_in_region());
  EXPECT_FALSE(store.Put("n", "1"));
  EXPECT_THAT(Text(store.Scan({"m", "z"})), ElementsAre("n=1")) << "the end is clipped";
  EXPECT_THAT(Text(store.Scan({"p", ""}, {.limit = 5, .reverse = true})), ElementsAre("n=1"));
  EXPECT_TRUE(store.Scan({"q", ""}, {.limit = 5, .reverse = true})
                  .error.region()
                  .proto()
                  .has_key_not_in_region());
}

TEST(RawStorage, ExpiredIsAbsent) {
  for (ApiVersion version : {ApiVersion::kV1Ttl, ApiVersion::kV2}) {
    Store store(version);
    EXPECT_FALSE(store.Put("ra", "1", 10));
    EXPECT_FALSE(store.Put("rb", "2"));
    store.clock.seconds += 9;
    EXPECT_EQ(store.Get("ra").ttl_seconds, 1u);
    EXPECT_EQ(store.Get("rb").ttl_seconds, 0u);
    store.clock.seconds += 1;
    EXPECT_FALSE(store.Get("ra").found);
    EXPECT_THAT(Text(store.Scan({"ra", "rz"})), ElementsAre("rb=2"));
    EXPECT_TRUE(store.Swap({.key = "ra", .value = "3", .expect_absent = true}).swapped);
    EXPECT_EQ(store.Get("ra").value, "3");
  }
}

TEST(RawStorage, ChecksumXorsOverParts) {
  Store store;
  for (const char* key : {"a", "b", "c"}) EXPECT_FALSE(store.Put(key, "v"));
  const auto digest = [&](std::vector<RawRange> ranges) {
    return store
        .Wait<RawDigestResult>(
            [&](auto done) { store.raw.Checksum({}, std::move(ranges), std::move(done)); })
        .digest;
  };
  const RawDigest left = digest({{"a", "b"}}), right = digest({{"b", "z"}});
  const RawDigest both = digest({{"a", "b"}, {"b", "z"}});
  EXPECT_EQ(both.crc64_xor, left.crc64_xor ^ right.crc64_xor);
  EXPECT_EQ(both.pairs, 3u);
  EXPECT_EQ(both.bytes, 6u);
}

TEST(RawStorage, BatchScanWantsOrderedRanges) {
  Store store;
  for (const char* key : {"a", "b", "c", "d"}) EXPECT_FALSE(store.Put(key, "v"));
  const auto scan = [&](std::vector<RawRange> ranges, bool reverse) {
    return store.Wait<RawPairsResult>([&](auto done) {
      store.raw.BatchScan({}, "", std::move(ranges), {.limit = 1, .reverse = reverse},
                          std::move(done));
    });
  };
  EXPECT_THAT(Text(scan({{"a", "c"}, {"c", "z"}}, false)), ElementsAre("a=v", "c=v"));
  EXPECT_THAT(Text(scan({{"a", ""}, {"c", ""}}, false)), ElementsAre("a=v", "c=v"));
  EXPECT_THAT(Text(scan({{"z", "c"}, {"c", "a"}}, true)), ElementsAre("d=v", "b=v"));
  EXPECT_THAT(scan({{"d", "a"}}, false).error.text(), HasSubstr("Invalid KeyRanges"));
}

TEST(TtlFilter, DropsOnlyWhatReadersIgnore) {
  FakeClock clock;
  const uint64_t now = static_cast<uint64_t>(clock.seconds);
  TtlFilterFactory factory(ApiVersion::kV1Ttl, &clock);
  auto filter = factory.NewFilter();
  const RawCodec codec(ApiVersion::kV1Ttl);
  EXPECT_TRUE(filter->ShouldDrop("za", codec.Value("v", now)));
  EXPECT_FALSE(filter->ShouldDrop("za", codec.Value("v", now + 1)));
  EXPECT_FALSE(filter->ShouldDrop("za", codec.Value("v", 0)));
  EXPECT_FALSE(filter->ShouldDrop("\x01xx", codec.Value("v", now))) << "the store's own record";
  EXPECT_FALSE(filter->ShouldDrop("za", "bad")) << "damage is kept for those who investigate";
  EXPECT_EQ(factory.dropped(), 1u);
  TtlFilterFactory v1(ApiVersion::kV1, &clock);
  EXPECT_EQ(v1.NewFilter(), nullptr);
}

TEST(RawStorage, AScanOverManyExpiredValuesLeavesTheLoop) {
  Store s(ApiVersion::kV1Ttl);
  std::vector<RawPair> pairs;
  std::deque<std::string> keys;
  for (int i = 0; i < 2000; ++i)
    pairs.push_back({keys.emplace_back(fmt::format("k{:04}", i)), "", 1});
  pairs.push_back({"z", "alive"});
  ASSERT_FALSE(s.Wait<StorageError>([&](auto done) { s.raw.Put({}, "", pairs, false, done); }));
  s.clock.seconds += 10;
  RawPairsResult result;
  bool answered = false;
  s.raw.Scan({}, "", {"k", ""}, {.limit = 1}, [&](RawPairsResult r) {
    answered = true;
    result = std::move(r);
  });
  EXPECT_FALSE(answered);
  EXPECT_EQ(s.pool.Drain(), 1);
  EXPECT_THAT(Text(result), ElementsAre("z=alive"));
}

TEST(RawStorage, SmallPairsCountForWhatTheyTake) {
  Store s;
  ReadScheduler reads(&s.engine, &s.pool, &s.clock, {.max_result_bytes = 1000});
  RawStorage raw(ApiVersion::kV1, &s.engine, &reads, &s.clock);
  for (char c = 'a'; c <= 'z'; ++c) s.Put(std::string(1, c), "");
  const auto scan = [&](uint32_t limit) {
    return s.Wait<RawPairsResult>([&](auto done) {
      raw.Scan({}, "", {"a", ""}, {.limit = limit}, std::move(done));
    });
  };
  EXPECT_EQ(scan(5).pairs.size(), 5u);
  EXPECT_THAT(scan(20).error.text(), HasSubstr("exceeds 1000 bytes"));
}

TEST(RawStorage, ASwapReadsWhereItWrites) {
  Store s;
  s.engine.lease = false;
  RequestHeader header;
  header.replica_read = header.stale_read = true;
  RawSwap swap{.key = "k", .value = "v", .expect_absent = true};
  const auto result = s.Wait<RawSwapResult>(
      [&](auto done) { s.raw.CompareAndSwap(header, "", std::move(swap), std::move(done)); });
  EXPECT_TRUE(result.swapped);
  EXPECT_FALSE(s.engine.last_read.replica_read || s.engine.last_read.stale_read);
}

TEST(RawStorage, AReadThatWouldWaitTooLongIsRefusedWithTheWait) {
  Store store;
  store.engine.lease = false;                // Every read goes through the pool.
  store.clock.nanos_per_look = 100'000'000;  // And takes 100 ms there.
  for (int i = 0; i < 50; ++i) EXPECT_FALSE(store.Get("k").error);
  RequestHeader patient, hurried;
  hurried.busy_threshold = std::chrono::milliseconds(50);
  int served = 0, refused = 0;
  uint32_t wait_ms = 0;
  for (int i = 0; i < 10; ++i) {
    store.raw.Get(i < 9 ? patient : hurried, "", "k", [&](RawGetResult result) {
      if (!result.error) return void(++served);
      ++refused;
      wait_ms = result.error.region().proto().server_is_busy().estimated_wait_ms();
    });
  }
  EXPECT_EQ(refused, 1);  // At once, the others wait.
  EXPECT_GT(wait_ms, 200u);
  store.pool.Drain();
  EXPECT_EQ(served, 9);
}

}  // namespace
}  // namespace tikv::server
