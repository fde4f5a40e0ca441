// Runs of the collector on a real Cluster, against a scripted store.
#include "pd/gc/collector.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "lib/base/memcomparable.h"
#include "lib/sim/scheduler.h"
#include "pd/cluster/testing/fake_meta_store.h"
#include "pd/cluster/tidb_keys.h"
#include "pd/gc/lock_resolver.h"
#include "pd/gc/policy.h"
#include "pd/tso/tso.h"
#include "proto/extensions.pb.h"

namespace tikv::pd {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::HasSubstr;

constexpr char kHourLifetime[] = "[gc]\nlifetime = \"1h\"\n";

class ClockTso : public tso::Tso {
 public:
  explicit ClockTso(Clock* clock) : clock_(clock) {}
  absl::StatusOr<tso::Timestamp> Allocate(uint32_t) override {
    return tso::Timestamp{1'700'000'000'000 + clock_->Now().nanos / 1'000'000, 0};
  }
  void Reset(uint64_t, int64_t, Callback<absl::Status> done) override {
    std::move(done)(Unimplemented("not used"));
  }
  bool IsServing() const override { return true; }

 private:
  Clock* const clock_;
};

// Has locks whose primaries are committed at their start_ts + 1 if that is even, and else dead.
class ScriptedStore : public rpc::Channel {
 public:
  ScriptedStore() : Channel("s1:1") {}

  std::shared_ptr<rpc::ClientCall> Unary(std::string_view path, std::string request,
                                         rpc::CallOptions options,
                                         Callback<absl::StatusOr<std::string>> done) override {
    ++calls;
    options.runner->Post([reply = Serve(path, request), done = std::move(done)]() mutable {
      std::move(done)(std::move(reply));
    });
    return nullptr;
  }
  std::shared_ptr<rpc::ClientStream> OpenStream(std::string_view, rpc::CallOptions,
                                                std::unique_ptr<rpc::ClientStreamHandler>,
                                                rpc::StreamOptions) override {
    return nullptr;
  }

  bool down = false;
  int calls = 0;
  replicapb::LockFreeResponse lock_free;
  std::map<std::string, uint64_t> locks;      // Their start_ts.
  std::map<std::string, uint64_t> committed;  // Their commit_ts.
  // The secondaries of async commits, by an even start_ts.  A min_commit_ts is the length of its
  // key.
  std::map<uint64_t, std::vector<std::string>> async;
  std::string split_key;  // Region 2 ends at this plain key; "": it has all.

 private:
  bool InRegion(const kvrpcpb::Context& context, const std::string& key) const {
    return split_key.empty() || (context.region_id() == 2) == (key < split_key);
  }

  absl::StatusOr<std::string> Serve(std::string_view path, const std::string& bytes) {
    if (down) return Unavailable("connection refused");
    if (path.ends_with("GetLockFreeRegions")) return lock_free.SerializeAsString();
    if (path.ends_with("KvScanLock")) return ScanLock(bytes);
    if (path.ends_with("KvCheckTxnStatus")) {
      kvrpcpb::CheckTxnStatusRequest request;
      EXPECT_TRUE(request.ParseFromString(bytes));
      kvrpcpb::CheckTxnStatusResponse response;
      if (request.lock_ts() % 2 == 1) response.set_commit_version(request.lock_ts() + 1);
      if (const auto it = async.find(request.lock_ts()); it != async.end()) {
        response.set_lock_ttl(1);
        response.mutable_lock_info()->set_use_async_commit(true);
        response.mutable_lock_info()->mutable_secondaries()->Add(it->second.begin(),
                                                                 it->second.end());
      }
      return response.SerializeAsString();
    }
    if (path.ends_with("KvCheckSecondaryLocks")) return CheckSecondaries(bytes);
    EXPECT_TRUE(path.ends_with("KvResolveLock")) << path;
    kvrpcpb::ResolveLockRequest request;
    EXPECT_TRUE(request.ParseFromString(bytes));
    for (const kvrpcpb::TxnInfo& txn : request.txn_infos()) {
      std::erase_if(locks, [&](const auto& lock) {
        if (lock.second != txn.txn() || !InRegion(request.context(), lock.first)) return false;
        if (txn.status() != 0) committed[lock.first] = txn.status();
        return true;
      });
    }
    return std::string();
  }

  std::string CheckSecondaries(const std::string& bytes) const {
    kvrpcpb::CheckSecondaryLocksRequest request;
    EXPECT_TRUE(request.ParseFromString(bytes));
    EXPECT_LE(request.keys_size(), int{kMaxSecondariesPerCall});
    kvrpcpb::CheckSecondaryLocksResponse response;
    for (const std::string& key : request.keys()) {
      EXPECT_TRUE(InRegion(request.context(), key)) << key;
      if (!locks.contains(key)) {
        response.clear_locks();
        if (committed.contains(key)) response.set_commit_ts(committed.at(key));
        break;
      }
      kvrpcpb::LockInfo* lock = response.add_locks();
      lock->set_use_async_commit(true);
      lock->set_min_commit_ts(key.size());
    }
    return response.SerializeAsString();
  }

  std::string ScanLock(const std::string& bytes) const {
    kvrpcpb::ScanLockRequest request;
    EXPECT_TRUE(request.ParseFromString(bytes));
    kvrpcpb::ScanLockResponse response;
    for (auto it = locks.lower_bound(request.start_key()); it != locks.end(); ++it) {
      if (!request.end_key().empty() && it->first >= request.end_key()) break;
      if (it->second > request.max_version() || !InRegion(request.context(), it->first)) continue;
      kvrpcpb::LockInfo* lock = response.add_locks();
      lock->set_key(it->first);
      lock->set_primary_lock(it->first);
      lock->set_lock_version(it->second);
      if (static_cast<uint32_t>(response.locks_size()) == request.limit()) break;
    }
    return response.SerializeAsString();
  }
};

class CollectorTest : public testing::Test, public rpc::ChannelPool {
 protected:
  std::shared_ptr<rpc::Channel> Get(std::string_view) override { return store_; }

  void Start(const std::string& toml) {
    cluster_.emplace(Host{.clock = machine_.clock(),
                          .meta = &meta_,
                          .tso = &tso_,
                          .executor = strand_.get(),
                          .config_text = toml},
                     nullptr);
    collector_.emplace(&*cluster_, this);
    meta_.AddLeaderListener(&*cluster_);
    meta_.AddLeaderListener(&*collector_);
    sim_.RunReady();
    metapb::Store store;
    store.set_id(1);
    store.set_address("s1:1");
    cluster_->bootstrapper().Run(store, Region(2, "", "")->meta,
                                 [](absl::Status s) { ASSERT_TRUE(s.ok()); });
    Report(Region(2, "", ""));
  }

  static std::shared_ptr<RegionInfo> Region(uint64_t id, std::string start, std::string end) {
    auto region = std::make_shared<RegionInfo>();
    region->meta.set_id(id);
    region->meta.set_start_key(std::move(start));
    region->meta.set_end_key(std::move(end));
    region->leader.set_id(id + 100);
    region->leader.set_store_id(1);
    *region->meta.add_peers() = region->leader;
    return region;
  }
  void Report(const std::shared_ptr<RegionInfo>& region) {
    pdpb::RegionHeartbeatRequest heartbeat;
    *heartbeat.mutable_region() = region->meta;
    *heartbeat.mutable_leader() = region->leader;
    ASSERT_EQ(cluster_->heartbeats().FromRegion(&heartbeat, nullptr).rejection, "");
  }
  void ChangeLeader() {
    meta_.Lead(false);
    meta_.Lead(true);
    sim_.RunReady();
    Report(Region(2, "", ""));
  }

  void SetLifetime(uint32_t scope, int64_t ms) {
    cluster_->safe_points().SetLifetime(scope, ms, [](absl::Status s) { EXPECT_TRUE(s.ok()); });
    sim_.RunReady();
  }
  void SetBarrier(uint32_t scope, GcState::Barrier kind, uint64_t ts) {
    cluster_->safe_points().SetBarrier(scope, kind, "backup/1", ts, INT64_MAX, 0,
                                       [](const auto& set) { EXPECT_TRUE(set.ok()); });
    sim_.RunReady();
  }
  void CreateKeyspace(const std::string& name, const std::string& kind) {
    cluster_->keyspaces().NoteApiV2();
    CreateKeyspaceOnOldStores(name, kind);
  }
  // Those of commit d3736cc do not announce API V2.
  void CreateKeyspaceOnOldStores(const std::string& name, const std::string& kind) {
    cluster_->keyspaces().Create(
        name, {{"gc_management_type", kind}}, std::nullopt,
        [](absl::StatusOr<Keyspace> created) { EXPECT_TRUE(created.ok()); });
    sim_.RunReady();
  }
  void PutKey(const std::string& key) {
    meta_.Commit({.then = {meta::Op::Put(key, "1")}}, [](absl::StatusOr<meta::TxnResult>) {});
  }

  uint64_t Ago(Duration age) {
    return TimestampBefore(tso_.Allocate(1)->Compose(), age / std::chrono::milliseconds(1));
  }
  GcState State(uint32_t scope = kNullKeyspace) {
    return cluster_->Read([&](const ClusterState& s) { return s.gc.Get(scope).state; });
  }
  GcRun LastRun() {
    return cluster_->Read([](const ClusterState& s) { return s.gc.Get(kNullKeyspace).run; });
  }

  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "pd"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("pd");
  FakeMetaStore meta_{42};
  ClockTso tso_{machine_.clock()};
  std::shared_ptr<ScriptedStore> store_ = std::make_shared<ScriptedStore>();
  std::optional<Cluster> cluster_;
  std::optional<GarbageCollector> collector_;
};

TEST_F(CollectorTest, RunsOnlyOnRequestWithoutALifetime) {
  Start("");
  sim_.RunFor(minutes(11));
  EXPECT_EQ(State().txn_safe_point(), 0u);
  EXPECT_EQ(store_->calls, 0);
  cluster_->safe_points().RequestRun(kNullKeyspace, 500);
  sim_.RunFor(minutes(2));
  EXPECT_EQ(State().gc_safe_point(), 500u);
}

TEST_F(CollectorTest, WaitsForClientsAndResolvesAllPagesOfAllRegions) {
  Start(kHourLifetime);
  store_->split_key = "k1700";
  Report(Region(2, "", EncodeMemcomparable("k1700")));
  Report(Region(3, EncodeMemcomparable("k1700"), ""));
  for (uint64_t i = 1000; i < 2000; ++i) store_->locks[fmt::format("k{}", i)] = i;
  const uint64_t before = Ago(minutes(60));
  sim_.RunFor(seconds(99));
  const uint64_t point = State().txn_safe_point();
  EXPECT_GE(point, before);
  EXPECT_LE(point, Ago(minutes(61)));
  EXPECT_EQ(meta_.Value(SavedSafePointKey(kNullKeyspace)), std::to_string(point));
  EXPECT_EQ(store_->calls, 0);
  EXPECT_EQ(State().gc_safe_point(), 0u);
  store_->locks["at the safe point"] = point;
  sim_.RunFor(seconds(5));
  EXPECT_EQ(State().gc_safe_point(), point);
  EXPECT_THAT(store_->locks, ElementsAre(testing::Key("at the safe point")));
  EXPECT_EQ(store_->committed.size(), 500u);
  EXPECT_EQ(store_->committed["k1999"], 2000u);
}

TEST_F(CollectorTest, AsksAllSecondariesOfAnAsyncCommitRegionByRegion) {
  Start(kHourLifetime);
  store_->split_key = "m";
  Report(Region(2, "", EncodeMemcomparable("m")));
  Report(Region(3, EncodeMemcomparable("m"), ""));
  store_->async = {{2, {"z is the longest"}}, {4, {"b", "never prewritten"}}};
  for (int i = 100; i < 400; ++i) store_->async[2].push_back(fmt::format("k{}", i));
  for (const std::string& key : store_->async[2]) store_->locks[key] = 2;
  store_->locks["b"] = 4;
  sim_.RunFor(seconds(110));
  EXPECT_TRUE(store_->locks.empty());
  EXPECT_EQ(store_->committed.size(), 301u);
  EXPECT_THAT(store_->committed, testing::Each(testing::Pair(testing::_, 16u)));
}

TEST_F(CollectorTest, ADeadStoreHoldsTheGcSafePoint) {
  Start(kHourLifetime);
  store_->down = true;
  sim_.RunFor(minutes(5));
  EXPECT_EQ(State().gc_safe_point(), 0u);
  EXPECT_THAT(LastRun().error, HasSubstr("KvScanLock in region 2 at s1:1"));
  store_->down = false;
  sim_.RunFor(minutes(3));
  EXPECT_GT(State().gc_safe_point(), 0u);
  EXPECT_EQ(LastRun().error, "");
}

TEST_F(CollectorTest, ANewLeaderWaitsAgain) {
  Start(kHourLifetime);
  sim_.RunFor(seconds(90));
  ChangeLeader();
  sim_.RunFor(seconds(90));
  EXPECT_EQ(State().gc_safe_point(), 0u);
  sim_.RunFor(seconds(15));
  EXPECT_EQ(State().gc_safe_point(), State().txn_safe_point());
}

TEST_F(CollectorTest, TurningItOffKeepsTheData) {
  Start(kHourLifetime);
  sim_.RunFor(seconds(50));
  cluster_->settings().Change(
      [](Config& c) {
        return c.Update({{"gc.lifetime", "0s"}});
      },
      [](absl::Status s) { EXPECT_TRUE(s.ok()); });
  sim_.RunFor(minutes(2));
  ChangeLeader();  // Whose file still has the lifetime.
  sim_.RunFor(minutes(3));
  EXPECT_EQ(State().gc_safe_point(), 0u);
}

TEST_F(CollectorTest, BarriersAndTransactionsOfTidbHoldIt) {
  Start(kHourLifetime);
  SetBarrier(kNullKeyspace, GcState::Barrier::kOfKeyspace, 700);
  PutKey("/tidb/server/minstartts/a");
  sim_.RunFor(minutes(2));
  EXPECT_EQ(State().gc_safe_point(), 1u);
  meta_.Commit({.then = {meta::Op::Delete("/tidb/server/minstartts/a")}}, [](auto) {});
  sim_.RunFor(minutes(10));
  EXPECT_EQ(State().gc_safe_point(), 700u);
  EXPECT_THAT(LastRun().blocker, HasSubstr("backup/1"));
}

TEST_F(CollectorTest, LeavesTheScopesOfTidbAlone) {
  Start(kHourLifetime);
  CreateKeyspace("sql", "keyspace_level");
  CreateKeyspace("kv", "keyspace_level");
  CreateKeyspace("shared-sql", "unified");
  PutKey(TidbMarkKey(1));
  PutKey(TidbMarkKey(3));
  sim_.RunFor(minutes(2));
  EXPECT_EQ(State().txn_safe_point(), 0u);
  EXPECT_EQ(State(1).txn_safe_point(), 0u);
  EXPECT_GT(State(2).gc_safe_point(), 0u);
}

TEST_F(CollectorTest, KeyspacesHaveTheirOwnLifetimesBarriersAndLocks) {
  Start(kHourLifetime);
  for (const char* name : {"off", "held", "long"}) CreateKeyspace(name, "keyspace_level");
  SetLifetime(1, 0);
  SetBarrier(2, GcState::Barrier::kOfKeyspace, 900);
  SetLifetime(3, 7'200'000);
  ChangeLeader();
  const auto key = [](char keyspace) { return std::string{'x', 0, 0, keyspace, 'k'}; };
  store_->locks = {{key(0), 10}, {key(1), 12}, {key(2), 1000}, {key(3), 14}, {key(4), 16}};
  sim_.RunFor(minutes(2));
  ChangeLeader();
  EXPECT_THAT(store_->locks, ElementsAre(testing::Key(key(1)), testing::Key(key(2))));
  EXPECT_GT(State().gc_safe_point(), Ago(minutes(63)));
  EXPECT_EQ(State(1).txn_safe_point(), 0u);
  EXPECT_EQ(State(2).gc_safe_point(), 900u);
  EXPECT_GT(State(3).gc_safe_point(), Ago(minutes(123)));
  EXPECT_LT(State(3).gc_safe_point(), Ago(minutes(120)));
  // Store 1 announces no format, so it would apply this to keyspace 1 too.
  EXPECT_EQ(cluster_->Read([](const ClusterState& s) { return s.SingleGcSafePoint(); }), 0u);
}

TEST_F(CollectorTest, ResolvesAKeyspacesLocksBeforeAStoreAnnouncesApiV2) {
  Start("");
  CreateKeyspaceOnOldStores("own", "keyspace_level");
  SetLifetime(1, 3'600'000);
  store_->locks = {{std::string{'x', 0, 0, 1, 'k'}, 11}, {"outside", 13}};
  sim_.RunFor(minutes(2));
  EXPECT_GT(State(1).gc_safe_point(), 0u);
  EXPECT_THAT(store_->locks, ElementsAre(testing::Key("outside")));
}

TEST_F(CollectorTest, AGlobalBarrierHoldsEveryKeyspace) {
  Start(kHourLifetime);
  CreateKeyspace("own", "keyspace_level");
  SetBarrier(kNullKeyspace, GcState::Barrier::kGlobal, 800);
  sim_.RunFor(minutes(2));
  EXPECT_EQ(State().gc_safe_point(), 800u);
  EXPECT_EQ(State(1).gc_safe_point(), 800u);
}

TEST(GcConfigTest, RefusesAShortLifetime) {
  Config config;
  EXPECT_THAT(std::string(Message(config.Update({{"gc.lifetime", "9m"}}))),
              HasSubstr("at least gc.min-lifetime, which is 10m0s"));
  EXPECT_FALSE(config.Update({{"gc.lifetime", "1ns"}}).ok());
  EXPECT_FALSE(config.Update({{"gc.lifetime", "soon"}}).ok());
  EXPECT_TRUE(config.Update({{"gc.lifetime", "1s"}, {"gc.min-lifetime", "1s"}}).ok());
}

TEST(GcConfigTest, AcceptsItsOwnDefaults) {
  Config config;
  EXPECT_TRUE(config.UpdateSection("gc", Config::Defaults().at("gc")).ok());
  ASSERT_TRUE(config.Update({{"gc.lifetime", "1h"}}).ok());
  // Unlike 0s, it would let the next leader's file turn GC on again.
  EXPECT_FALSE(config.Update({{"gc.lifetime", ""}}).ok());
}

TEST(GcConfigTest, TheFileSetsALifetimeUntilOneIsStored) {
  Config file;
  ASSERT_TRUE(file.Update({{"gc.lifetime", "1h"}}).ok());
  ASSERT_TRUE(file.Load(Config().Serialize()).ok());
  EXPECT_EQ(GcConfig::Of(file.Section("gc")).lifetime_ms, 3'600'000);
  // One below the stored minimum must not keep the leader from serving.
  ASSERT_TRUE(file.Update({{"gc.lifetime", "1s"}, {"gc.min-lifetime", "1s"}}).ok());
  ASSERT_TRUE(file.Load(Config().Serialize()).ok());
  EXPECT_EQ(GcConfig::Of(file.Section("gc")).lifetime_ms, 0);
}

TEST_F(CollectorTest, ScansOnlyTheRegionsThatAreNotKnownToBeLockFree) {
  constexpr uint64_t kRegions = 100'000;
  for (uint64_t id = 1; id <= kRegions; ++id) {
    auto* region = store_->lock_free.add_regions();
    region->set_id(id);
    region->set_version(id == 5 ? 1 : 0);  // That one has another range by now.
  }
  RegionCaller caller{strand_.get(), this};
  caller.locate = [](const std::string& key) {
    auto region = std::make_shared<RegionInfo>();
    region->meta.set_id(key.empty() ? 1 : std::stoull(key));
    if (region->meta.id() < kRegions)
      region->meta.set_end_key(fmt::format("{:06}", region->meta.id() + 1));
    return RegionRoute{region, "s1:1"};
  };
  absl::Status status = Unknown("not done");
  std::make_shared<LockResolver>(caller, std::vector<KeyRange>(1), 9, [](size_t) {
  })->Start([&](absl::Status s) { status = std::move(s); });
  sim_.RunFor(seconds(1));
  EXPECT_TRUE(status.ok()) << status;
  EXPECT_EQ(store_->calls, 2);
}

TEST_F(CollectorTest, AClientsSafePointWaitsForTheLocksOfOtherKeyspaces) {
  Start("");
  CreateKeyspace("b", "unified");
  PutKey(TidbMarkKey(kNullKeyspace));
  const std::string key("x\0\0\1k", 5);
  store_->locks[key] = 101;
  for (const bool down : {true, false}) {
    store_->down = down;
    cluster_->safe_points().AdvanceBoth(kNullKeyspace, 500, {},
                                        [](const auto& advance) { EXPECT_TRUE(advance.ok()); });
    sim_.RunFor(minutes(1));
    EXPECT_EQ(State().gc_safe_point(), down ? 0u : 500u);
    EXPECT_EQ(LastRun().error.empty(), !down);
  }
  EXPECT_EQ(store_->committed[key], 102u);
}

TEST_F(CollectorTest, TheStartOfHistoryHoldsForEveryKeyspace) {
  Start("");
  CreateKeyspace("before", "keyspace_level");
  cluster_->safe_points().StartHistoryAt(500, [](absl::Status s) { EXPECT_TRUE(s.ok()); });
  CreateKeyspace("after", "keyspace_level");
  for (int leader = 0; leader < 2; ++leader) {
    for (const uint32_t scope : {kNullKeyspace, 1U, 2U}) {
      EXPECT_EQ(State(scope).gc_safe_point(), 500u);
      EXPECT_EQ(State(scope).txn_safe_point(), 500u);
    }
    ChangeLeader();
  }
}

}  // namespace
}  // namespace tikv::pd
