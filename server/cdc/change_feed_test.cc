#include "server/cdc/change_feed.h"

#include <fmt/core.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/env/posix/file_system.h"
#include "lib/sim/scheduler.h"
#include "proto/extension_fields.h"
#include "server/codec/keys.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server::cdc {
namespace {

using namespace std::chrono_literals;
using cdcpb::ChangeDataRequest;
using engine::Cf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// What one stream has received, a line for each row, error and timestamp.
struct Consumer {
  std::vector<std::string> Take() { return std::exchange(lines, {}); }

  std::vector<std::string> lines;
  bool reads = true;
  size_t pending = 0;
  int resumed = 0;
};

class FakeSink : public FeedSink {
 public:
  explicit FakeSink(Consumer* consumer) : consumer_(*consumer) {}

  size_t Send(const cdcpb::ChangeDataEvent& message) override {
    EXPECT_NE(message.has_resolved_ts(), message.events_size() > 0);
    if (message.has_resolved_ts()) Add(fmt::format("R{}", message.resolved_ts().ts()));
    for (const cdcpb::Event& event : message.events()) {
      if (event.has_resolved_ts()) Add(fmt::format("r{}", event.resolved_ts()));
      if (event.has_error()) Add(event.error().ShortDebugString());
      if (event.has_entries() && event.entries().entries().empty()) Add("heartbeat");
      for (const Row& row : event.entries().entries()) Add(Describe(row));
    }
    if (!consumer_.reads) consumer_.pending += message.ByteSizeLong();
    return message.ByteSizeLong();
  }
  size_t pending_bytes() const override { return consumer_.pending; }
  void Resume() override { ++consumer_.resumed; }
  void Finish() override { Add("finished"); }

 private:
  static std::string Describe(const Row& row) {
    if (row.type() == cdcpb::Event::INITIALIZED) return "init";
    const auto brief = [](const std::string& value) {
      return value.size() > 10 ? fmt::format("<{}>", value.size()) : value;
    };
    return fmt::format(
        "{}{}@{}{}", row.key(), row.op_type() == Row::PUT ? "=" + brief(row.value()) : " deleted",
        row.commit_ts(), row.old_value().empty() ? "" : " was " + brief(row.old_value()));
  }
  void Add(std::string line) { consumer_.lines.push_back(std::move(line)); }

  Consumer& consumer_;
};

class ChangeFeedTest : public testing::Test, private RegionAdmin {
 protected:
  static ChangeDataRequest Request(uint64_t checkpoint, uint64_t region = 1) {
    ChangeDataRequest request;
    request.mutable_header()->set_cluster_id(42);
    request.mutable_header()->set_ticdc_version("8.5.0");
    request.set_region_id(region);
    request.mutable_region_epoch()->set_version(3);
    request.set_checkpoint_ts(checkpoint);
    return request;
  }
  uint64_t Subscribe(ChangeDataRequest request, Consumer* consumer = nullptr, bool v2 = true) {
    const uint64_t stream =
        feed_.Open(std::make_unique<FakeSink>(consumer != nullptr ? consumer : &consumer_), v2);
    Ask(stream, std::move(request));
    return stream;
  }
  void Ask(uint64_t stream, ChangeDataRequest request) {
    feed_.OnRequests(stream, {std::move(request)});
    scheduler_.RunFor(10ms);
  }
  void Close(uint64_t ts) {
    closed_ts_ = ts;
    feed_.OnRound();
    scheduler_.RunFor(400ms);
  }

  void WriteToEngine(const WriteCommand& command) {
    engine::WriteBatch batch;
    CHECK_OK(WriteCommand::AppendTo(command.encoded(), &batch));
    CHECK_OK(engine_->Write(&batch));
  }
  void Report(const WriteCommand& command) {
    feed_.observer()->AfterApply({RegionId(1), command.kind, command.encoded()});
    if (drains_) scheduler_.RunFor(10ms);
  }
  void Apply(const WriteCommand& command) {
    WriteToEngine(command);
    Report(command);
  }
  void Prewrite(const std::string& key, uint64_t start_ts) {
    WriteCommand command;
    command.Put(Cf::kLock, TxnKey(key).encoded, LockRecord{.start_ts = start_ts}.Encode());
    Apply(command);
  }
  // Without a value it is a delete.
  static WriteCommand Commit(const std::string& key, std::optional<std::string> value, uint64_t ts,
                             uint64_t txn_source = 0) {
    WriteCommand command;
    WriteRecord write{.type = value ? RecordType::kPut : RecordType::kDelete,
                      .start_ts = ts - 1,
                      .txn_source = txn_source};
    if (value && value->size() > kMaxShortValue) {
      command.Put(Cf::kDefault, TxnKey(key).At(ts - 1), *value);
    } else {
      write.short_value = std::move(value);
    }
    command.Put(Cf::kWrite, TxnKey(key).At(ts), write.Encode());
    command.Delete(Cf::kLock, TxnKey(key).encoded);
    return command;
  }

  void DescribeRegion(RegionId region, Callback<absl::StatusOr<RegionDetails>> done) override {
    if (region.value == 404) return std::move(done)(absl::NotFoundError(""));
    RegionDetails details{.is_leader = leads_};
    metapb::Region& meta = *details.region_local_state.mutable_region();
    meta.mutable_region_epoch()->set_version(3);
    meta.add_peers()->set_store_id(1);
    if (region.value != 1) meta.set_start_key("\xFF");
    meta.set_end_key(region.value == 1 ? EncodeMemcomparable("x") : "");
    std::move(done)(details);
    after_describing_();
  }
  void SplitRegion(const RequestHeader&, std::vector<std::string>, Callback<SplitResult>) override {
  }
  void ListRegions(Callback<std::vector<RegionId>>) override {}
  void RaftEntry(RegionId, uint64_t, Callback<absl::StatusOr<eraftpb::Entry>>) override {}

  Consumer consumer_, other_;
  uint64_t closed_ts_ = 0;
  uint64_t safe_point_ = 0;
  int format_ = kCurrentFormat;
  bool leads_ = true;
  bool drains_ = true;
  std::function<void()> after_describing_ = [] {};
  PosixFileSystem files_;
  std::unique_ptr<engine::KvEngine> engine_ = engine::NewMemEngine(&files_);
  sim::Scheduler scheduler_;
  sim::Machine machine_{&scheduler_, "store"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("cdc");
  SafePointGuard safe_points_{
      [this](auto done) { std::move(done)(SafePoints{.unified = safe_point_}); }, machine_.clock(),
      strand_.get()};
  metrics::Registry metrics_;
  PushedTransactions pushed_;
  ChangeFeed feed_{{.cluster_id = 42,
                    .store = StoreId(1),
                    .regions = this,
                    .engine = engine_.get(),
                    .safe_points = &safe_points_,
                    .closed_ts = [this](RegionId, PeerId) { return closed_ts_; },
                    .cluster_format = [this] { return format_; },
                    .clock = machine_.clock(),
                    .strand = strand_.get(),
                    .scanner = strand_.get(),
                    .metrics = &metrics_,
                    .pushed = &pushed_}};
};

TEST_F(ChangeFeedTest, CatchesUpAndThenFollowsWithOldValues) {
  Apply(Commit("a", "old", 10));
  Apply(Commit("a", std::string(300, 'v'), 20));
  Apply(Commit("y", "outside", 20));
  ChangeDataRequest request = Request(10);
  request.set_extra_op(kvrpcpb::ReadOldValue);
  Subscribe(request);
  EXPECT_THAT(consumer_.Take(), ElementsAre("a=<300>@20 was old", "init"));
  WriteCommand rollback;
  rollback.Put(Cf::kWrite, TxnKey("a").At(25), WriteRecord::Rollback(25, true).Encode());
  Apply(rollback);
  Apply(Commit("a", std::nullopt, 30));
  Apply(Commit("a", "new", 40));
  Close(50);
  EXPECT_THAT(consumer_.Take(), ElementsAre("a deleted@30 was <300>", "a=new@40", "R50"));
}

// CockroachDB's advisory a104309: on followers, a checkpoint came ahead of its rows.
TEST_F(ChangeFeedTest, NoResolvedTimestampOvertakesACommitOnItsWayToTheInbox) {
  leads_ = false;
  Prewrite("a", 19);
  Subscribe(Request(10));
  Prewrite("b", 29);
  const WriteCommand commit = Commit("a", "1", 20);
  WriteToEngine(commit);
  Close(50);
  Report(commit);
  Close(51);
  Apply(Commit("b", "2", 30));
  Prewrite("c", 5);  // It commits above 51.
  Close(60);
  EXPECT_THAT(consumer_.Take(), ElementsAre("init", "R19", "a=1@20", "R29", "b=2@30", "R29"));
}

TEST_F(ChangeFeedTest, LeavesOutWhatIsNoCommitAndWhatItsSourceExcludes) {
  ChangeDataRequest request = Request(10);
  Subscribe(request, &other_);
  request.set_filter_loop(true);
  Subscribe(request);
  for (const CommandKind kind : {CommandKind::kImport, CommandKind::kGc, CommandKind::kRaw}) {
    WriteCommand command = Commit("a", "no", 20);
    command.kind = kind;
    Apply(command);
  }
  Apply(Commit("replicated", "1", 20, 1));
  Apply(Commit("column", "1", 20, 1 << 8));
  Apply(Commit("lightning", "1", 20, 1 << 16));
  EXPECT_THAT(consumer_.Take(), ElementsAre("init"));
  EXPECT_THAT(other_.Take(), ElementsAre("init", "replicated=1@20"));
}

TEST_F(ChangeFeedTest, AWatchGetsRowsOfAllSources) {
  ChangeDataRequest request = Request(10);
  replicapb::SubscriptionFields fields;
  fields.set_all_sources(true);
  Extend(&request, fields);
  Apply(Commit("column", "1", 20, 1 << 8));
  Subscribe(request);
  Apply(Commit("lightning", "", 30, 1 << 16));
  EXPECT_THAT(consumer_.Take(), ElementsAre("column=1@20", "init", "lightning=@30"));
}

TEST_F(ChangeFeedTest, ACatchUpThatFindsNoRowsIsNotSilent) {
  for (uint64_t ts = 2; ts < 20'000; ++ts) WriteToEngine(Commit("a", "old", ts));
  Subscribe(Request(20'000));
  EXPECT_THAT(consumer_.Take(), ElementsAre("heartbeat", "init"));
}

TEST_F(ChangeFeedTest, PlainBoundsMeanTheWholeRegionAndOldConsumersGetOneEventEach) {
  Apply(Commit("a", "1", 20));
  Apply(Commit("b", "2", 20));
  ChangeDataRequest request = Request(10);
  request.set_start_key(EncodeMemcomparable("b"));
  Subscribe(request, &other_);
  request.set_start_key("b");
  request.clear_header();
  Subscribe(request, &consumer_, /*v2=*/false);
  Close(30);
  EXPECT_THAT(other_.Take(), ElementsAre("b=2@20", "init", "R30"));
  EXPECT_THAT(consumer_.Take(), ElementsAre("a=1@20", "b=2@20", "init", "r30"));
}

TEST_F(ChangeFeedTest, RefusesWithTheErrorThatConsumersExpect) {
  const uint64_t stream = Subscribe(Request(10));
  consumer_.Take();
  const auto expect = [&](const char* error, const std::function<void(ChangeDataRequest*)>& edit) {
    ChangeDataRequest request = Request(10);
    request.set_request_id(7);
    edit(&request);
    Ask(stream, request);
    EXPECT_THAT(consumer_.Take(), ElementsAre(HasSubstr(error)));
  };
  expect("duplicate_request", [](auto* r) { r->set_request_id(0); });
  expect("cluster_id_mismatch", [](auto* r) { r->mutable_header()->set_cluster_id(1); });
  expect("region_not_found", [](auto* r) { r->set_region_id(404); });
  expect("epoch_not_match", [](auto* r) { r->clear_region_epoch(); });
  expect("compatibility", [](auto* r) { r->set_kv_api(ChangeDataRequest::TxnKV); });
  expect("no versions", [](auto* r) { r->set_kv_api(ChangeDataRequest::RawKV); });
  expect("below the GC safe point 11", [this](auto*) { safe_point_ = 11; });
  expect("format", [this](auto*) { format_ = 7; });
  EXPECT_EQ(consumer_.resumed, 9);
}

TEST_F(ChangeFeedTest, AChangeOfTheReplicaEndsItBeforeTheNextTimestamp) {
  ChangeDataRequest leader_only = Request(10);
  replicapb::SubscriptionFields fields;
  fields.set_leader_only(true);
  Extend(&leader_only, fields);
  Subscribe(leader_only, &other_);
  Subscribe(Request(10));
  feed_.observer()->OnReplicaChanged(RegionId(1), ReplicaChange::kFollows);
  Close(20);
  feed_.observer()->OnReplicaChanged(RegionId(1), ReplicaChange::kNewVersion);
  Close(30);
  EXPECT_THAT(other_.Take(), ElementsAre("init", HasSubstr("not_leader")));
  EXPECT_THAT(consumer_.Take(), ElementsAre("init", "R20", HasSubstr("epoch_not_match")));
}

TEST_F(ChangeFeedTest, AHalfClosedStreamEndsAfterItsLastSubscription) {
  feed_.OnHalfClose(Subscribe(Request(10, 404), &other_));
  feed_.OnHalfClose(Subscribe(Request(10)));
  Close(20);
  feed_.observer()->OnReplicaChanged(RegionId(1), ReplicaChange::kNewVersion);
  Close(30);
  Close(40);
  EXPECT_THAT(other_.Take(), ElementsAre(HasSubstr("region_not_found"), "finished"));
  EXPECT_THAT(consumer_.Take(),
              ElementsAre("init", "R20", HasSubstr("epoch_not_match"), "finished"));
}

// tikv/tikv 16741: a feed stayed on a store that was cut off.
TEST_F(ChangeFeedTest, AReplicaThatStopsClosingSendsItsConsumerAway) {
  Subscribe(Request(10));
  for (int i = 0; i < 13; ++i) Close(20);
  EXPECT_THAT(consumer_.Take().back(), HasSubstr("not_leader"));
}

TEST_F(ChangeFeedTest, ALockThatVanishesPastRaftDoesNotHoldTheFeedForever) {
  Subscribe(Request(10));
  Prewrite("a", 15);
  for (uint64_t ts = 20; ts < 30; ++ts) Close(ts);
  EXPECT_EQ(consumer_.Take().back(), "R15");
  WriteCommand destroy;
  destroy.Delete(Cf::kLock, TxnKey("a").encoded);
  WriteToEngine(destroy);
  Close(30);
  Close(31);
  EXPECT_THAT(consumer_.Take(), ElementsAre("R15", HasSubstr("server_is_busy")));
}

TEST_F(ChangeFeedTest, OldValuesThatGcMayHaveTakenAreNeverResolved) {
  ChangeDataRequest request = Request(10);
  request.set_extra_op(kvrpcpb::ReadOldValue);
  Subscribe(request);
  safe_point_ = 25;
  safe_points_.OnCollecting(RegionId(1));
  Apply(Commit("a", "1", 20));
  Close(30);
  EXPECT_THAT(consumer_.Take(), ElementsAre("init", "a=1@20", HasSubstr("GC safe point 25")));
}

class OldValuesTest : public ChangeFeedTest {
 protected:
  OldValuesTest() {
    request_.set_extra_op(kvrpcpb::ReadOldValue);
    Apply(Commit("a", "old", 5));
  }
  // A region's files are dropped before its other keys, so the older version may go first.
  void LoseOlderVersion(ReplicaChange change) {
    feed_.observer()->OnReplicaChanged(RegionId(1), change);
    WriteCommand command;
    command.Delete(Cf::kWrite, TxnKey("a").At(5));
    WriteToEngine(command);
  }

  ChangeDataRequest request_ = Request(10);
};

// Seed 68127520.
TEST_F(OldValuesTest, AreNotReadFromAReplicaThatIsBeingRemoved) {
  for (const auto& [change, error] : {std::pair(ReplicaChange::kDataGone, "region_not_found"),
                                      {ReplicaChange::kNewVersion, "epoch_not_match"}}) {
    WriteToEngine(Commit("a", "old", 5));
    request_.set_checkpoint_ts(20);
    Subscribe(request_);
    drains_ = false;
    Apply(Commit("a", "new", 30));
    LoseOlderVersion(change);
    Close(40);
    EXPECT_THAT(consumer_.Take(), ElementsAre("init", HasSubstr(error)));
    WriteCommand undo;
    undo.Delete(Cf::kWrite, TxnKey("a").At(30));
    WriteToEngine(undo);
  }
}

TEST_F(OldValuesTest, AreNotScannedFromAReplicaThatIsBeingRemoved) {
  Apply(Commit("a", "new", 30));
  after_describing_ = [this] { LoseOlderVersion(ReplicaChange::kDataGone); };
  Subscribe(request_);
  EXPECT_THAT(consumer_.Take(), ElementsAre(HasSubstr("region_not_found")));
}

TEST_F(OldValuesTest, AreNotReadFromADeletedRange) {
  Subscribe(request_);
  drains_ = false;
  Apply(Commit("a", "new", 30));
  WriteCommand deletion;
  deletion.DeleteRange(Cf::kWrite, TxnKey("a").encoded, TxnKey("b").encoded);
  WriteToEngine(deletion);
  Close(40);
  EXPECT_THAT(consumer_.Take(), ElementsAre("init", HasSubstr("congested")));
}

TEST_F(OldValuesTest, SurviveAChangeOfLeader) {
  Subscribe(request_);
  drains_ = false;
  Apply(Commit("a", "new", 30));
  feed_.observer()->OnReplicaChanged(RegionId(1), ReplicaChange::kFollows);
  Close(40);
  EXPECT_THAT(consumer_.Take(), ElementsAre("init", "a=new@30 was old", "R40"));
}

// tikv/tikv 8168 and etcd-io/etcd 16839: unsent rows filled the memory.
TEST_F(ChangeFeedTest, AConsumerThatStopsReadingIsDroppedAndOthersAreNot) {
  feed_.SetMemoryQuota(4 << 20);
  Subscribe(Request(10));
  Subscribe(Request(10), &other_);
  consumer_.reads = false;
  for (uint64_t ts = 20; ts < 220; ts += 2) Apply(Commit("a", std::string(100'000, 'v'), ts));
  EXPECT_THAT(consumer_.lines.back(), HasSubstr("congested"));
  EXPECT_LT(consumer_.pending, 1'300'000U);
  EXPECT_EQ(other_.lines.size(), 101U);
}

TEST_F(ChangeFeedTest, OneTenantsSubscriptionsLeaveRoomForOthers) {
  feed_.SetMemoryQuota(4 << 20);
  std::vector<ChangeDataRequest> requests;
  for (uint64_t region = 1'000; region < 6'000; ++region) requests.push_back(Request(10, region));
  feed_.OnRequests(feed_.Open(std::make_unique<FakeSink>(&consumer_), true, "greedy"), requests);
  scheduler_.RunFor(1s);
  EXPECT_THAT(consumer_.lines, testing::Contains(HasSubstr("too many watches")));
  Ask(feed_.Open(std::make_unique<FakeSink>(&other_), true, "modest"), Request(10));
  EXPECT_THAT(other_.lines, ElementsAre("init"));
}

TEST_F(ChangeFeedTest, OneTenantsUnreadRowsLeaveRoomForOthers) {
  feed_.SetMemoryQuota(8 << 20);
  std::vector<Consumer> consumers(100, Consumer{.reads = false});
  for (Consumer& consumer : consumers) {
    Ask(feed_.Open(std::make_unique<FakeSink>(&consumer), true, "greedy"), Request(10));
  }
  Ask(feed_.Open(std::make_unique<FakeSink>(&other_), true, "modest"), Request(10));
  Apply(Commit("a", std::string(100'000, 'v'), 20));
  EXPECT_THAT(consumers.back().lines, ElementsAre("init", HasSubstr("congested")));
  EXPECT_THAT(other_.lines, ElementsAre("init", "a=<100000>@20"));
}

TEST_F(ChangeFeedTest, ManyStreamsTogetherStayWithinTheQuota) {
  feed_.SetMemoryQuota(4 << 20);
  std::vector<Consumer> consumers(100, Consumer{.reads = false});
  const auto unread = [&consumers] {
    size_t bytes = 0;
    for (Consumer& consumer : consumers) bytes += std::exchange(consumer.pending, 0);
    return bytes;
  };
  std::vector<uint64_t> streams;
  for (Consumer& consumer : consumers) streams.push_back(Subscribe(Request(10), &consumer));
  Apply(Commit("a", std::string(100'000, 'v'), 20));
  EXPECT_LT(unread(), 2U << 20) << "of a live row";
  EXPECT_THAT(consumers.back().lines, ElementsAre("init", HasSubstr("congested")));

  ChangeDataRequest again = Request(10);
  again.set_request_id(1);
  Close(5);
  for (const uint64_t stream : streams) feed_.OnRequests(stream, {again});
  scheduler_.RunFor(10ms);
  for (int round = 0; round < 12; ++round) {
    EXPECT_LT(unread(), 2U << 20) << "of catch-ups";
    Close(6 + round);
  }
  EXPECT_THAT(consumers.back().lines, testing::Contains("a=<100000>@20"));
}

TEST_F(ChangeFeedTest, ACatchUpWaitsForItsReaderAndAdvancesEvenIfCongested) {
  for (int i = 0; i < 50; ++i) Apply(Commit(fmt::format("k{}", i), std::string(100'000, 'v'), 20));
  closed_ts_ = 25;
  consumer_.reads = false;
  const uint64_t stream = Subscribe(Request(10));
  EXPECT_LT(consumer_.pending, 1'500'000U);
  feed_.SetMemoryQuota(4 << 20);
  scheduler_.RunFor(10ms);
  Apply(Commit("late", "1", 30));
  consumer_.reads = true;
  consumer_.pending = 0;
  feed_.OnDrained(stream);
  scheduler_.RunFor(10ms);
  ASSERT_EQ(consumer_.lines.size(), 53U);
  consumer_.lines.erase(consumer_.lines.begin(), consumer_.lines.begin() + 50);
  EXPECT_THAT(consumer_.Take(), ElementsAre("init", "R25", HasSubstr("congested")));
}

TEST_F(ChangeFeedTest, ShutdownEndsACatchUpWhoseStreamWasNeverClosed) {
  for (int i = 0; i < 50; ++i) Apply(Commit(fmt::format("k{}", i), std::string(100'000, 'v'), 20));
  consumer_.reads = false;
  Subscribe(Request(10));
  Close(30);
  EXPECT_THAT(metrics_.Text(), HasSubstr("\ntikv_cdc_captured_region_total 1"));
  machine_.Kill();
  feed_.Shutdown();
  EXPECT_THAT(metrics_.Text(), HasSubstr("\ntikv_cdc_captured_region_total 0"));
}

TEST_F(ChangeFeedTest, AFullInboxEndsTheSubscriptionInsteadOfLosingRows) {
  feed_.SetMemoryQuota(8 << 10);
  Subscribe(Request(10));
  drains_ = false;
  for (uint64_t ts = 20; ts < 40; ts += 2) Apply(Commit("a", std::string(2'000, 'v'), ts));
  Close(50);
  EXPECT_THAT(consumer_.Take(), ElementsAre("init", "a=<2000>@20", HasSubstr("congested")));
}

// tikv/tikv 16035: queued scans filled the memory.
TEST_F(ChangeFeedTest, TenThousandSubscriptionsTakeTurnsAndShareOneTimestampMessage) {
  std::vector<ChangeDataRequest> requests;
  for (uint64_t region = 1'000; region < 11'000; ++region) requests.push_back(Request(10, region));
  const uint64_t stream = feed_.Open(std::make_unique<FakeSink>(&consumer_), true);
  feed_.OnRequests(stream, std::move(requests));
  scheduler_.RunFor(1s);
  EXPECT_THAT(consumer_.Take(), testing::AllOf(testing::SizeIs(10'000), testing::Each("init")));
  Close(20);
  EXPECT_THAT(consumer_.Take(), ElementsAre("R20"));
  ChangeDataRequest deregister;
  deregister.mutable_deregister();
  Ask(stream, deregister);
  Close(30);
  EXPECT_THAT(consumer_.Take(), IsEmpty());
}

TEST_F(ChangeFeedTest, ARawFeedIsLiveAndEndsAtAGap) {
  ChangeDataRequest request = Request(0);
  request.set_kv_api(ChangeDataRequest::RawKV);
  request.set_end_key("c");
  replicapb::SubscriptionFields fields;
  fields.set_live_raw(true);
  Extend(&request, fields);
  Subscribe(request);
  WriteCommand command;
  command.kind = CommandKind::kRaw;
  command.Put(Cf::kDefault, "a", "1");
  command.Put(Cf::kDefault, "c", "outside");
  command.Delete(Cf::kDefault, "b");
  command.DeleteRange(Cf::kDefault, "c", "d");
  command.DeleteRange(Cf::kDefault, "b", "d");
  Apply(Commit("a", std::string(300, 'v'), 20));
  Apply(command);
  EXPECT_THAT(consumer_.Take(), ElementsAre("init", "a=1@0", "b deleted@0", HasSubstr("range")));
}

}  // namespace
}  // namespace tikv::server::cdc
