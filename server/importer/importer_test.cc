#include "server/importer/importer.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/sim/file_system.h"
#include "lib/sim/manual_clock.h"
#include "proto/extension_fields.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"
#include "server/storage/testing/fake_pool.h"
#include "server/storage/testing/fake_replicated_engine.h"

namespace tikv::server {
namespace {

using import_sstpb::SSTMeta;
using testing::HasSubstr;

constexpr uint64_t kImportTs = 50;

// Region 7, ["b", "y"), which fails a chosen write `failures` times.
class FailingEngine : public FakeReplicatedEngine {
 public:
  FailingEngine() : FakeReplicatedEngine("b", "y") {}

  void AsyncWrite(const RequestHeader& header, WriteCommand command,
                  Callback<WriteResult> done) override {
    last_version = header.version;
    largest_write = std::max(largest_write, command.byte_size());
    if (error && writes == fail_after && failures-- > 0) {
      return std::move(done)({error.Clone(), 0, {}});
    }
    FakeReplicatedEngine::AsyncWrite(header, std::move(command), std::move(done));
  }

  int fail_after = 0;
  int failures = 1;
  RegionError error;
  uint64_t last_version = 0;
  size_t largest_write = 0;
};

// Timers that are due at once.
class InstantTimers : public Executor {
 public:
  explicit InstantTimers(TaskRunner* pool) : pool_(pool) {}
  void Post(Task task) override { pool_->Post(std::move(task)); }
  bool TryPost(Task&& task) override { return pool_->TryPost(std::move(task)); }
  TimerId PostAfter(Duration, Task task) override {
    Post(std::move(task));
    return TimerId::kNone;
  }
  bool Cancel(TimerId) override { return false; }
  bool InThread() const override { return true; }

 private:
  TaskRunner* const pool_;
};

template <class Batch>
void AddPair(Batch* batch, std::string key, std::optional<std::string> value) {
  import_sstpb::Pair* pair = batch->add_pairs();
  pair->set_key(std::move(key));
  pair->set_value(value.value_or(""));
  if (!value.has_value()) pair->set_op(import_sstpb::Pair::Delete);
}

import_sstpb::WriteBatch BatchOf(const std::vector<std::string>& keys, size_t value_bytes = 600) {
  import_sstpb::WriteBatch batch;
  batch.set_commit_ts(kImportTs);
  for (const std::string& key : keys) AddPair(&batch, key, std::string(value_bytes, 'v'));
  return batch;
}

RegionError SplitAt(std::string_view key) {
  metapb::Region right;
  right.set_id(7);
  right.set_start_key(EncodeMemcomparable(key));
  right.mutable_region_epoch()->set_version(1);
  return RegionError::EpochNotMatch("split", {right});
}

// With these limits, each pair of BatchOf takes one Raft entry.
class ImporterTest : public testing::Test {
 protected:
  SSTMeta NewMeta() {
    SSTMeta meta;
    meta.set_uuid(fmt::format("{:016}", ++uuids_));
    meta.set_region_id(7);
    meta.mutable_region_epoch();
    return meta;
  }
  template <class Batch, class... Now>
  absl::StatusOr<SSTMeta> Stage(const Batch& batch, Now... now) {
    ASSIGN_OR_RETURN(const auto writer, importer_.NewWriter(NewMeta()));
    RETURN_IF_ERROR(writer->Add(batch, now...));
    ASSIGN_OR_RETURN(const std::optional<SSTMeta> meta, writer->Finish());
    return meta.value();
  }
  void StartIngest(std::vector<SSTMeta> files, RegionError* result) {
    RequestHeader header;
    header.region = RegionId(7);
    importer_.Ingest(
        header, std::move(files), [this] { return cancelled_; },
        [result](RegionError error) { *result = std::move(error); });
  }
  errorpb::Error Ingest(std::vector<SSTMeta> files) {
    RegionError result = RegionError::FromMessage("no answer");
    StartIngest(std::move(files), &result);
    pool_.Drain();
    return result ? result.proto() : errorpb::Error();
  }
  std::optional<std::string> Stored(engine::Cf cf, std::string_view key) {
    std::string value;
    if (!engine_.kv().Get(cf, DataKey(key), &value).value()) return std::nullopt;
    return value;
  }
  std::optional<std::string> Version(engine::Cf cf, std::string_view key) {
    std::string stored = EncodeMemcomparable(key);
    AppendTimestamp(&stored, kImportTs);
    return Stored(cf, stored);
  }

  sim::SimFileSystem fs_{Random(1)};
  sim::ManualClock clock_;
  FailingEngine engine_;
  FakePool pool_;
  InstantTimers timers_{&pool_};
  StagingArea staging_{&fs_, &clock_, "/staging", {.max_bytes = 1 << 20}};
  ImportWriterOptions options_{.max_key_bytes = 16, .max_entry_bytes = 1000};
  std::vector<std::string> cleared_on_peers_;
  uint64_t pd_time_ = 1000;
  int pd_writes_left_ = INT_MAX;
  std::string recorded_;
  const RangeChangeLog changes_{{&clock_, [this](auto done) { std::move(done)(++pd_time_); },
                                 [this](const RangeChangeLog::Item& item, auto done) {
                                   if (pd_writes_left_-- <= 0)
                                     return std::move(done)(Unavailable("PD is down"));
                                   recorded_ = item.payload;
                                   std::move(done)(absl::OkStatus());
                                 },
                                 [] { return "name"; }}};
  Importer importer_{
      {&staging_, &engine_, &clock_, &pool_, &timers_, [this] { return options_; },
       [this](RegionId, std::vector<std::string> names) { cleared_on_peers_ = std::move(names); },
       [] { return TableFactory(); }, &changes_}};
  bool cancelled_ = false;
  int uuids_ = 0;
};

TEST_F(ImporterTest, WritesCommittedVersions) {
  import_sstpb::WriteBatch batch = BatchOf({"c"}, kMaxShortValue + 1);
  AddPair(&batch, "d", std::string(kMaxShortValue, 's'));
  AddPair(&batch, "e", "");
  AddPair(&batch, "f", std::nullopt);
  const SSTMeta meta = Stage(batch).value();
  EXPECT_EQ(meta.total_kvs(), 4u);
  EXPECT_EQ(engine_.writes, 0);
  ASSERT_EQ(Ingest({meta}).message(), "");

  WriteRecord expected;
  expected.start_ts = kImportTs;
  EXPECT_EQ(Version(engine::Cf::kWrite, "c"), expected.Encode());
  EXPECT_EQ(Version(engine::Cf::kDefault, "c"), batch.pairs(0).value());
  for (const int i : {1, 2}) {
    expected.short_value = batch.pairs(i).value();
    EXPECT_EQ(Version(engine::Cf::kWrite, batch.pairs(i).key()), expected.Encode());
    EXPECT_EQ(Version(engine::Cf::kDefault, batch.pairs(i).key()), std::nullopt);
  }
  expected.type = RecordType::kDelete;
  expected.short_value.reset();
  EXPECT_EQ(Version(engine::Cf::kWrite, "f"), expected.Encode());

  EXPECT_EQ(staging_.files(), 0u);
  EXPECT_THAT(cleared_on_peers_, testing::ElementsAre(StagedName(meta).value()));
  EXPECT_TRUE(Ingest({meta}).has_stale_command());
}

// Change feeds leave out the rows that Lightning marks with this.
TEST_F(ImporterTest, VersionsKeepTheSourceOfTheirRequest) {
  constexpr uint64_t kLightning = 1 << 16;
  ASSERT_EQ(Ingest({Stage(BatchOf({"c"}), kLightning).value()}).message(), "");
  WriteRecord expected;
  expected.start_ts = kImportTs;
  expected.txn_source = kLightning;
  EXPECT_EQ(Version(engine::Cf::kWrite, "c"), expected.Encode());
}

TEST_F(ImporterTest, PdLearnsOfTheRangeBeforeAndAfter) {
  const SSTMeta meta = Stage(BatchOf({"c", "d"})).value();
  pd_writes_left_ = 0;
  EXPECT_TRUE(Ingest({meta}).has_server_is_busy());
  EXPECT_EQ(engine_.writes, 0);
  pd_writes_left_ = 3;
  EXPECT_EQ(Ingest({meta}).message(), "");
  EXPECT_EQ(recorded_, (protocol::RangeChange{"c", {'d', 0}, false, 1002, 1003}.Encode()));
  EXPECT_TRUE(Ingest({Stage(BatchOf({"e"})).value()}).has_server_is_busy());
}

TEST_F(ImporterTest, TheRecordOfAFailureStaysOnlyIfKeysMayHaveChanged) {
  const SSTMeta meta = Stage(BatchOf({"c"})).value();
  engine_.error = RegionError::NotLeader(RegionId(7), nullptr);
  EXPECT_TRUE(Ingest({meta}).has_not_leader());
  EXPECT_EQ(recorded_, "");
  engine_.loses_writes = true;
  EXPECT_TRUE(Ingest({meta}).has_stale_command());
  EXPECT_GT(protocol::RangeChange::Decode(recorded_).value().end_ts, pd_time_);
}

TEST_F(ImporterTest, RawPairsFollowTheApiVersion) {
  import_sstpb::RawWriteBatch batch;
  AddPair(&batch, "raw", "value");
  batch.set_ttl(60);
  EXPECT_THAT(Stage(batch, clock_.Wall()).status().ToString(), HasSubstr("TtlNotEnabled"));
  for (const ApiVersion api : {ApiVersion::kV1Ttl, ApiVersion::kV2}) {
    options_.api = api;
    const RawCodec codec(api);
    ASSERT_EQ(Ingest({Stage(batch, clock_.Wall()).value()}).message(), "");
    EXPECT_EQ(Stored(engine::Cf::kDefault, codec.Key("raw")),
              codec.Value("value", clock_.Wall().seconds() + 60));

    import_sstpb::RawWriteBatch deletion;
    AddPair(&deletion, "raw", std::nullopt);
    ASSERT_EQ(Ingest({Stage(deletion, clock_.Wall()).value()}).message(), "");
    EXPECT_EQ(Stored(engine::Cf::kDefault, codec.Key("raw")), std::nullopt);
  }
  batch.set_ttl(UINT64_MAX);
  EXPECT_TRUE(absl::IsInvalidArgument(Stage(batch, clock_.Wall()).status()));
}

TEST_F(ImporterTest, BadBatchesLeaveNothingBehind) {
  import_sstpb::WriteBatch no_timestamp = BatchOf({"c"});
  no_timestamp.clear_commit_ts();
  import_sstpb::WriteBatch unknown_op = BatchOf({"c"});
  unknown_op.mutable_pairs(0)->set_op(static_cast<import_sstpb::Pair::OP>(9));
  for (const auto& batch : {no_timestamp, unknown_op, BatchOf({"d", "c"}), BatchOf({"c", "c"}),
                            BatchOf({std::string(17, 'c')}), BatchOf({"c"}, 1000)}) {
    EXPECT_TRUE(absl::IsInvalidArgument(Stage(batch).status())) << batch.ShortDebugString();
    EXPECT_EQ(staging_.files(), 0u);
  }
  EXPECT_TRUE(absl::IsInvalidArgument(importer_.NewWriter({}).status()));
  EXPECT_FALSE(importer_.NewWriter(NewMeta()).value()->Finish().value().has_value());
  EXPECT_EQ(staging_.files(), 0u);
}

TEST_F(ImporterTest, EntriesStayBelowTheLimit) {
  std::vector<std::string> keys;
  for (int i = 0; i < 200; ++i) keys.push_back(fmt::format("k{:03}", i));
  ASSERT_EQ(Ingest({Stage(BatchOf(keys, 3)).value()}).message(), "");
  EXPECT_LE(engine_.largest_write, options_.max_entry_bytes);
  EXPECT_LT(engine_.writes, 20);
  for (const std::string& key : keys) EXPECT_TRUE(Version(engine::Cf::kWrite, key)) << key;
}

TEST_F(ImporterTest, NothingIsWrittenUnlessAllFilesFit) {
  const auto with_good_file = [this](const SSTMeta& other) {
    return Ingest({Stage(BatchOf({"c"})).value(), other});
  };
  EXPECT_TRUE(with_good_file(Stage(BatchOf({"a", "d"})).value()).has_key_not_in_region());
  EXPECT_TRUE(with_good_file(Stage(BatchOf({"d", "y"})).value()).has_key_not_in_region());
  EXPECT_TRUE(with_good_file(NewMeta()).has_stale_command());
  SSTMeta other = NewMeta();
  other.mutable_region_epoch()->set_version(3);
  EXPECT_TRUE(with_good_file(other).has_epoch_not_match());
  other.set_region_id(8);
  EXPECT_THAT(with_good_file(other).message(), HasSubstr("not for region 7"));
  EXPECT_EQ(engine_.writes, 0);
}

TEST_F(ImporterTest, ARetryContinuesAfterTheLastAppliedChunk) {
  const std::vector files = {Stage(BatchOf({"c", "d"})).value(),
                             Stage(BatchOf({"e", "f"})).value()};
  engine_.fail_after = 3;
  engine_.error = RegionError::NotLeader(RegionId(7), nullptr);
  const auto error = Ingest(files);
  EXPECT_TRUE(error.has_not_leader());
  EXPECT_NE(error.message().find("a part of the import may be visible"), std::string::npos);
  EXPECT_TRUE(cleared_on_peers_.empty());
  EXPECT_FALSE(Version(engine::Cf::kWrite, "f"));

  EXPECT_EQ(Ingest(files).message(), "");
  EXPECT_EQ(engine_.writes, 4);
  EXPECT_TRUE(Version(engine::Cf::kWrite, "f"));
}

TEST_F(ImporterTest, WaitsForABusyStoreButNotForever) {
  const SSTMeta meta = Stage(BatchOf({"c"})).value();
  engine_.error = RegionError::ServerIsBusy("compaction is behind");
  engine_.failures = INT32_MAX;
  EXPECT_TRUE(Ingest({meta}).has_server_is_busy());
  engine_.failures = 40;
  EXPECT_EQ(Ingest({meta}).message(), "");
  EXPECT_TRUE(Version(engine::Cf::kWrite, "c"));
}

TEST_F(ImporterTest, FollowsASplitBehindIt) {
  engine_.fail_after = 2;
  engine_.error = SplitAt("d");
  EXPECT_EQ(Ingest({Stage(BatchOf({"c", "d", "e"})).value()}).message(), "");
  EXPECT_EQ(engine_.last_version, 1u);
  EXPECT_TRUE(Version(engine::Cf::kWrite, "e"));
}

TEST_F(ImporterTest, ASplitAheadOfItDiscardsTheFile) {
  engine_.fail_after = 1;
  engine_.error = SplitAt("e");
  EXPECT_TRUE(Ingest({Stage(BatchOf({"c", "d", "e"})).value()}).has_epoch_not_match());
  EXPECT_EQ(staging_.files(), 0u);
  EXPECT_EQ(cleared_on_peers_.size(), 1u);
}

TEST_F(ImporterTest, ADamagedFileMustBeWrittenAgain) {
  const SSTMeta meta = Stage(BatchOf({"c"})).value();
  const std::string path = JoinPath("/staging", fs_.List("/staging").value().front());
  ASSERT_TRUE(fs_.Open(path, OpenOptions::Write()).value()->WriteAt(100, "?").ok());
  EXPECT_TRUE(Ingest({meta}).has_stale_command());
  EXPECT_EQ(engine_.writes, 0);
  EXPECT_EQ(staging_.files(), 0u);
}

TEST_F(ImporterTest, AFileIsIngestedByOneCallAtATime) {
  const SSTMeta meta = Stage(BatchOf({"c", "d"})).value();
  engine_.hold_writes = true;
  RegionError first;
  StartIngest({meta}, &first);
  EXPECT_TRUE(Ingest({meta}).has_server_is_busy());

  cancelled_ = true;
  engine_.ApplyHeld();
  pool_.Drain();
  ASSERT_TRUE(first);
  EXPECT_THAT(std::string(first.message()), HasSubstr("cancelled"));
  EXPECT_EQ(engine_.writes, 1);
}

TEST_F(ImporterTest, SuspensionAndImportModeEndByThemselves) {
  const SSTMeta meta = Stage(BatchOf({"c"})).value();
  importer_.SetImportMode(true);
  EXPECT_FALSE(importer_.Suspend(Importer::kImportModeTimeout));
  EXPECT_TRUE(importer_.Suspend(Importer::kImportModeTimeout));
  EXPECT_TRUE(importer_.import_mode());
  EXPECT_TRUE(Ingest({meta}).has_server_is_busy());
  EXPECT_TRUE(Ingest({}).has_server_is_busy());

  clock_.Advance(Importer::kImportModeTimeout);
  EXPECT_FALSE(importer_.import_mode());
  EXPECT_EQ(Ingest({}).message(), "");
  EXPECT_EQ(Ingest({meta}).message(), "");
}

TEST_F(ImporterTest, KeepsTheTimestampsOfEachVersion) {
  import_sstpb::WriteBatch batch = BatchOf({"c", "c"});
  for (const uint64_t age : {0, 1}) {
    EXPECT_TRUE(absl::IsInvalidArgument(Stage(batch).status()));
    replicapb::VersionFields versions;
    versions.add_commit_ts(kImportTs + 10 - age);
    versions.add_start_ts(kImportTs + age);
    Extend(&batch, versions);
  }
  ASSERT_EQ(Ingest({Stage(batch).value()}).message(), "");
  std::string key = EncodeMemcomparable("c");
  AppendTimestamp(&key, kImportTs + 9);
  EXPECT_EQ(WriteRecord::Decode(Stored(engine::Cf::kWrite, key).value())->start_ts, kImportTs + 1);
  EXPECT_EQ(Version(engine::Cf::kDefault, "c"), batch.pairs(0).value());
}

TEST_F(ImporterTest, RowsMayNotLieAheadOfPd) {
  pd_time_ = kImportTs - 2;
  const SSTMeta meta = Stage(BatchOf({"c"})).value();
  EXPECT_THAT(Ingest({meta}).message(), HasSubstr("ahead of PD"));
  EXPECT_EQ(engine_.writes, 0);
  EXPECT_EQ(recorded_, "");
  EXPECT_EQ(Ingest({meta}).message(), "");
}

}  // namespace
}  // namespace tikv::server
