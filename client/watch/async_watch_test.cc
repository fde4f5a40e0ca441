#include "client/watch/async_watch.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <map>

#include "client/driver/raw_codec.h"
#include "client/watch/testing/describe.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/sim/file_system.h"
#include "lib/sim/scheduler.h"
#include "proto/cdcpb.pb.h"
#include "proto/extension_fields.h"

namespace tikv::client {
namespace {

using namespace std::chrono_literals;

// A store that notes requests, and sends what the test says.
class ScriptedFeed final : public rpc::Channel {
 public:
  ScriptedFeed() : Channel("store") {}

  std::shared_ptr<rpc::ClientCall> Unary(std::string_view, std::string, rpc::CallOptions,
                                         Callback<absl::StatusOr<std::string>>) override {
    return nullptr;
  }
  std::shared_ptr<rpc::ClientStream> OpenStream(std::string_view, rpc::CallOptions options,
                                                std::unique_ptr<rpc::ClientStreamHandler> handler,
                                                rpc::StreamOptions) override {
    ++streams;
    runner_ = options.runner;
    handler_ = std::move(handler);
    return std::make_shared<Stream>(this);
  }

  void Send(const cdcpb::ChangeDataEvent& message) {
    ++unread;
    runner_->Post([this, handler = handler_, bytes = message.SerializeAsString()] {
      --unread;
      handler->OnMessage(bytes);
    });
  }
  void Close(const absl::Status& status) {
    runner_->Post([handler = handler_, status] { handler->OnClosed(status); });
  }

  std::vector<cdcpb::ChangeDataRequest> requests;
  int streams = 0;
  int unread = 0;

 private:
  struct Stream final : rpc::ClientStream {
    explicit Stream(ScriptedFeed* f) : feed(f) {}
    bool Send(std::string bytes) override {
      return feed->requests.emplace_back().ParseFromString(bytes);
    }
    void HalfClose() override {}
    void Cancel() override {}
    size_t pending_bytes() const override { return 0; }
    ScriptedFeed* feed;
  };

  TaskRunner* runner_ = nullptr;
  std::shared_ptr<rpc::ClientStreamHandler> handler_;
};

// One store, with region 1 below "m" and region 2 from there on.  The present is timestamp 100.
class AsyncWatchTest : public testing::Test, protected WatchCluster, rpc::ChannelPool {
 protected:
  AsyncWatchTest() { CHECK_OK(files_.CreateDirs("/tmp")); }
  ~AsyncWatchTest() override {
    watch_.reset();
    machine_.Kill();
  }

  absl::Status Start(WatchOptions options,
                     AsyncWatch::Keys keys = AsyncWatch::Keys::kTransactional) {
    watch_.emplace(
        WatchContext{strand_.get(), machine_.clock(), this, this, &codec_, &files_, &random_},
        std::move(options), keys);
    absl::Status started = Unknown("no answer");
    watch_->Start([&](absl::Status status) { started = std::move(status); });
    scheduler_.RunReady();
    return started;
  }
  // Starts at timestamp 10, with both regions live.
  void StartLive(WatchOptions options = {}) {
    options.from = 10;
    CHECK_OK(Start(std::move(options)));
    CHECK(Requests() == "1[,m)@10 2[m,)@10");
    Live(1);
    Live(2);
  }

  // All that the watch has to say now.
  std::string Read() {
    std::vector<WatchEvent> all;
    for (scheduler_.RunReady(); error_.ok(); scheduler_.RunReady()) {
      all.insert(all.end(), events_.begin(), events_.end());
      events_.clear();
      if (std::exchange(reading_, true)) break;
      watch_->Next([this](AsyncWatch::Events events) {
        reading_ = false;
        error_ = events.status();
        if (events.ok()) events_ = *std::move(events);
      });
    }
    return Describe(all);
  }
  // Those since the last call, after the pause before a sweep.
  std::string Requests() {
    scheduler_.RunFor(500ms);
    std::string text;
    for (const auto& r : std::exchange(feed_->requests, {})) {
      text += fmt::format("{}{}{}[{},{})@{}", text.empty() ? "" : " ", r.region_id(),
                          r.request_id() == 1 ? "" : "'", *codec_.FromPd(r.start_key()),
                          *codec_.FromPd(r.end_key()), r.checkpoint_ts());
    }
    return text;
  }

  void Send(const std::string& text) {
    cdcpb::ChangeDataEvent message;
    CHECK(google::protobuf::TextFormat::ParseFromString(text, &message));
    feed_->Send(message);
    scheduler_.RunReady();
  }
  void Event(int region, const std::string& text, int request = 1) {
    Send(fmt::format("events {{ region_id: {} request_id: {} {} }}", region, request, text));
  }
  void Live(int region, int request = 1) {
    Event(region, "entries { entries { type: INITIALIZED } }", request);
  }
  void Row(int region, const std::string& key, int commit_ts) {
    Event(region, fmt::format("entries {{ entries {{ type: COMMITTED key: '{}' commit_ts: {} }} }}",
                              key, commit_ts));
  }
  void Resolve(const std::string& regions, int ts, int request = 1) {
    Send(
        fmt::format("resolved_ts {{ regions: [{}] ts: {} request_id: {} }}", regions, ts, request));
  }

  uint64_t id() const override { return 7; }
  void Timestamp(Callback<absl::StatusOr<uint64_t>> done) override { std::move(done)(100); }
  void ScanRegions(const KeyRange& range, int limit,
                   Callback<absl::StatusOr<std::vector<PdRegion>>> done) override {
    ++scans_;
    std::vector<PdRegion> found;
    for (auto it = std::prev(regions_.upper_bound(*codec_.FromPd(range.start)));
         it != regions_.end() && RangeSet::Before(codec_.ToPd(it->first), range.end) &&
         limit-- > 0;) {
      PdRegion& region = found.emplace_back();
      region.leader.set_store_id(1);
      region.region.set_id(it->second);
      region.region.set_start_key(codec_.ToPd(it->first));
      if (++it != regions_.end()) region.region.set_end_key(codec_.ToPd(it->first));
    }
    std::move(done)(std::move(found));
  }
  void StoreAddress(uint64_t, Callback<absl::StatusOr<std::string>> done) override {
    std::move(done)("store");
  }
  void ReadChangeLog(int64_t, Callback<absl::StatusOr<ChangeLogPage>> done) override {
    std::move(done)(log_);
  }
  void GcSafePoint(Callback<absl::StatusOr<uint64_t>> done) override {
    std::move(done)(safe_point_);
  }
  void HoldGc(const std::string&, uint64_t ts, Duration, Callback<absl::Status> done) override {
    held_at_ = ts;
    std::move(done)(ts < safe_point_ ? OutOfRange("passed") : absl::OkStatus());
  }
  void Scan(const KeyRange& range, uint64_t, uint32_t limit, size_t,
            Callback<absl::StatusOr<std::vector<KeyValue>>> done) override {
    if (std::exchange(scan_fails_, false)) return std::move(done)(DeadlineExceeded("no leader"));
    std::vector<KeyValue> page(pairs_.lower_bound(range.start), pairs_.end());
    page.resize(std::min<size_t>(page.size(), limit));
    std::move(done)(std::move(page));
  }
  void ResolveLocks(const KeyRange& range, uint64_t ts, Callback<absl::Status> done) override {
    resolved_locks_ += fmt::format("[{},{})@{}", range.start, range.end, ts);
    if (resolving_hangs_) return resolving_.push_back(std::move(done));
    std::move(done)(absl::OkStatus());
  }
  std::shared_ptr<rpc::Channel> Get(std::string_view) override { return feed_; }

  sim::Scheduler scheduler_{{.order = sim::TaskOrder::kFifo}};
  sim::Machine machine_{&scheduler_, "client"};
  const std::unique_ptr<Executor> strand_ = machine_.NewStrand("client");
  sim::SimFileSystem files_{Random(1)};
  Random random_{2};
  KeyCodec codec_ = KeyCodec::ForTransactions(std::nullopt);
  const std::shared_ptr<ScriptedFeed> feed_ = std::make_shared<ScriptedFeed>();
  std::map<std::string, uint64_t> regions_ = {{"", 1}, {"m", 2}};  // Ids by start key.
  std::map<std::string, std::string> pairs_;
  absl::StatusOr<ChangeLogPage> log_ = ChangeLogPage();
  uint64_t safe_point_ = 0, held_at_ = 0;
  int scans_ = 0;
  bool scan_fails_ = false, reading_ = false;
  std::string resolved_locks_;
  bool resolving_hangs_ = false;
  std::vector<Callback<absl::Status>> resolving_;
  std::vector<WatchEvent> events_;
  absl::Status error_;
  std::optional<AsyncWatch> watch_;
};

TEST_F(AsyncWatchTest, ATransactionWaitsForAllRegions) {
  ASSERT_TRUE(Start({.from = 10}).ok());
  Row(1, "a", 20);
  Live(1);
  Resolve("1, 2", 30);  // Region 2 is still catching up, so this does not count for it.
  EXPECT_EQ(Read(), "");
  Row(2, "x", 20);
  Live(2);
  Resolve("2", 25);
  EXPECT_EQ(Read(), "txn a@20 x@20; progress 25");
}

TEST_F(AsyncWatchTest, FollowsASplitAndAMergeWithoutDuplicates) {
  StartLive();
  Resolve("1", 15);
  Resolve("2", 12);
  Row(1, "a", 20);
  regions_["f"] = 3;
  Event(1, "error { epoch_not_match {} }");
  EXPECT_EQ(Requests(), "1[,f)@15 3[f,m)@15");
  Row(1, "a", 20);
  Live(1);
  Live(3);

  regions_ = {{"", 1}, {"f", 3}};
  Event(3, "error { epoch_not_match {} }");
  EXPECT_EQ(Requests(), "3[f,m)@15");
  Event(2, "error { region_not_found {} }");
  EXPECT_EQ(Requests(), "3'[m,)@12");
  Live(3);
  Live(3, 2);
  Resolve("1, 3", 30);
  EXPECT_EQ(Read(), "progress 12");
  Resolve("3", 30, 2);
  EXPECT_EQ(Read(), "txn a@20; progress 30");

  feed_->Close(Unavailable("connection reset"));
  EXPECT_EQ(Requests(), "1[,f)@30 3[f,)@30");
}

TEST_F(AsyncWatchTest, ResolvesLocksOfAStalledSpanAndLeavesASilentStore) {
  StartLive();
  for (int ts = 11; ts <= 14; ++ts) {
    Resolve("1", ts);
    scheduler_.RunFor(1s);
  }
  EXPECT_EQ(resolved_locks_, "[m,)@10");
  EXPECT_THAT(watch_->Obstacle(), testing::HasSubstr("region 2"));
  EXPECT_EQ(feed_->streams, 1);
  scheduler_.RunFor(5s);
  EXPECT_EQ(feed_->streams, 2);
  EXPECT_EQ(Requests(), "1[,m)@14 2[m,)@10");
}

TEST_F(AsyncWatchTest, ResolvesTheLocksOfASpanOnceAtATime) {
  StartLive();
  resolving_hangs_ = true;
  for (int ts = 11; ts <= 40; ++ts) {
    Resolve("1", ts);
    Resolve("2", 10);
    scheduler_.RunFor(1s);
  }
  EXPECT_EQ(resolving_.size(), 1);
}

TEST_F(AsyncWatchTest, StopsLookingForLocksOnceThePositionMovesAgain) {
  std::string all = "1, 2";
  for (int id = 3; id <= 20; ++id) {
    regions_[std::to_string(id)] = id;
    all += fmt::format(", {}", id);
  }
  ASSERT_TRUE(Start({.from = 10}).ok());
  for (int id = 1; id <= 20; ++id) Live(id);
  resolving_hangs_ = true;
  scheduler_.RunFor(4s);
  ASSERT_EQ(resolving_.size(), 8);
  Resolve(all, 20);
  for (auto& done : std::exchange(resolving_, {})) std::move(done)(absl::OkStatus());
  scheduler_.RunFor(1s);
  EXPECT_TRUE(resolving_.empty());
}

TEST_F(AsyncWatchTest, WaitsForACatchUpAsLongAsItSendsHeartbeats) {
  ASSERT_TRUE(Start({.from = 10}).ok());
  for (int i = 0; i < 6; ++i) {
    scheduler_.RunFor(10s);
    Event(1, "entries {}");
  }
  EXPECT_EQ(feed_->streams, 1);
  scheduler_.RunFor(25s);
  EXPECT_EQ(feed_->streams, 2);
}

TEST_F(AsyncWatchTest, StopsReadingWhileTheUserDoes) {
  StartLive({.memory_bytes = 2000});
  for (int ts = 11; ts <= 110; ++ts) Row(1, "a", ts);
  Resolve("1, 2", 110);
  EXPECT_GT(feed_->unread, 90);
  scheduler_.RunFor(1min);
  EXPECT_EQ(feed_->streams, 1);  // That silence was ours.
  const std::string text = Read();
  EXPECT_EQ(std::ranges::count(text, '@'), 100);
  EXPECT_THAT(text, testing::EndsWith("txn a@110; progress 110"));
}

TEST_F(AsyncWatchTest, SubscribesToManyRegionsWithBoundedWork) {
  constexpr size_t kRegions = 100'000;
  for (size_t id = 3; id <= kRegions; ++id) regions_[std::to_string(id)] = id;
  ASSERT_TRUE(Start({.from = 10}).ok());
  cdcpb::ChangeDataEvent resolved;
  while (!feed_->requests.empty()) {
    ASSERT_LE(feed_->requests.size(), 1024 + 256);
    cdcpb::ChangeDataEvent live;
    for (const auto& request : std::exchange(feed_->requests, {})) {
      cdcpb::Event* event = live.add_events();
      event->set_region_id(request.region_id());
      event->set_request_id(1);
      event->mutable_entries()->add_entries()->set_type(cdcpb::Event::INITIALIZED);
      resolved.mutable_resolved_ts()->add_regions(request.region_id());
    }
    feed_->Send(live);
    scheduler_.RunReady();
  }
  EXPECT_EQ(resolved.resolved_ts().regions_size(), kRegions);
  EXPECT_EQ(scans_, kRegions / 256 + 1);
  resolved.mutable_resolved_ts()->set_request_id(1);
  resolved.mutable_resolved_ts()->set_ts(20);
  feed_->Send(resolved);
  EXPECT_EQ(Read(), "progress 20");
}

TEST_F(AsyncWatchTest, ImmediateRowsComeFromLeadersAndWaitForNothing) {
  ASSERT_TRUE(Start({.mode = WatchMode::kImmediate}).ok());
  EXPECT_TRUE(ExtensionOf<replicapb::SubscriptionFields>(feed_->requests[0]).leader_only());
  Live(1);
  Row(1, "a", 120);
  Row(2, "x", 110);
  EXPECT_EQ(Read(), "progress 100; rows a@120");
}

TEST_F(AsyncWatchTest, ARangeDeletionHoldsThePositionUntilItEnds) {
  StartLive();
  Row(1, "a", 22);
  Row(1, "a", 28);
  log_ = Unavailable("PD is down");
  Resolve("1, 2", 29);
  EXPECT_EQ(Read(), "");
  EXPECT_EQ(watch_->Obstacle(), "PD is down");
  log_ = ChangeLogPage{.records = {{{"a", "c", true, 20, 999}, 1}}, .revision = 1};
  Resolve("1, 2", 30);
  EXPECT_EQ(Read(), "progress 20");
  log_->records[0].change.end_ts = 25;
  Resolve("1, 2", 31);
  EXPECT_EQ(Read(), "txn a@22; deleted a-c@25; txn a@28; progress 31");

  log_ = ChangeLogPage{.revision = 2, .last_change = "one that PD has dropped"};
  safe_point_ = 35;
  Resolve("1, 2", 40);
  EXPECT_EQ(Read(), "");
  EXPECT_EQ(ErrorOf(error_), TxnError::kTooOld);
}

TEST_F(AsyncWatchTest, ASnapshotComesFirst) {
  for (char key = 'a'; key <= 'q'; ++key) pairs_[std::string(1, key)] = "v";
  scan_fails_ = true;
  ASSERT_TRUE(Start({.from = 10, .snapshot = true}).ok());
  EXPECT_EQ(Read(), "");
  EXPECT_EQ(Requests(), "");
  EXPECT_THAT(Read(), testing::EndsWith("l@0; snapshot m@0 n@0 o@0 p@0 q@0; progress 10"));
  EXPECT_EQ(Requests(), "1[,m)@10 2[m,)@10");
}

TEST_F(AsyncWatchTest, HoldsGcAtWhatTheUserHasConsumed) {
  StartLive({.gc_hold = "h", .gc_hold_ttl = 1s});
  Resolve("1, 2", 20);
  watch_->Next([](const AsyncWatch::Events&) {});
  scheduler_.RunFor(1s);
  EXPECT_EQ(held_at_, 10);
  Read();
  scheduler_.RunFor(1s);
  EXPECT_EQ(held_at_, 20);
  safe_point_ = 21;
  scheduler_.RunFor(1s);
  EXPECT_TRUE(absl::IsOutOfRange(error_));
}

TEST_F(AsyncWatchTest, RawKeysReportGaps) {
  codec_ = RawCodec(ApiVersion::kV1);
  ASSERT_TRUE(Start({.start = "a", .end = "z"}, AsyncWatch::Keys::kRaw).ok());
  EXPECT_EQ(Requests(), "1[a,m)@0 2[m,z)@0");
  Live(1);
  Row(1, "b", 0);
  Live(2);
  Row(1, "c", 0);
  Row(1, "c", 0);
  scheduler_.RunFor(1min);
  Event(2, "error { congested {} }");
  EXPECT_EQ(Requests(), "2[m,z)@0");
  Live(2);
  EXPECT_EQ(Read(), "live; rows c@0 c@0; gap m-z@0");
}

TEST_F(AsyncWatchTest, RefusesBadOptions) {
  EXPECT_TRUE(absl::IsInvalidArgument(Start({.from = 101})));
  EXPECT_TRUE(absl::IsInvalidArgument(Start({.start = "b", .end = "b"})));
  EXPECT_TRUE(absl::IsInvalidArgument(Start({.gc_hold = "h", .gc_hold_ttl = 0s})));
  EXPECT_EQ(Requests(), "");
}

TEST_F(AsyncWatchTest, SomeErrorsAreFinal) {
  using Code = absl::StatusCode;
  const std::vector<std::pair<Code, std::function<void()>>> cases = {
      {Code::kOutOfRange,
       [&] { Event(1, "error { compatibility { required_version: 'the GC safe point' } }"); }},
      {Code::kFailedPrecondition, [&] { Event(1, "error { compatibility {} }"); }},
      {Code::kFailedPrecondition, [&] { Event(1, "error { cluster_id_mismatch {} }"); }},
      {Code::kUnimplemented, [&] { feed_->Close(Unimplemented("no such method")); }},
      {Code::kUnimplemented, [&] { Event(1, "entries { entries { type: PREWRITE } }"); }},
      {Code::kInternal, [&] { Row(1, "a", 10); }},
      {Code::kInternal, [&] { Row(1, "x", 20); }},
      {Code::kFailedPrecondition, [&] { log_->history = "restore"; }}};
  for (const auto& [code, cause] : cases) {
    StartLive();
    cause();
    Resolve("1, 2", 30);
    for (int i = 0; i < 2; ++i) {
      error_ = absl::OkStatus();
      EXPECT_EQ(Read(), "");
      EXPECT_EQ(error_.code(), code) << error_;
    }
  }
}

}  // namespace
}  // namespace tikv::client
