// The leader's life: bootstrap, ids, stores, heartbeats, restarts.
#include "pd/cluster/cluster.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "lib/base/memcomparable.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/sim/scheduler.h"
#include "pd/cluster/testing/fake_meta_store.h"

namespace tikv::pd {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A store that does as it is told at once.
class FakeStore : public OrderSink, public std::enable_shared_from_this<FakeStore> {
 public:
  void Send(const pdpb::RegionHeartbeatResponse& order) override { orders.push_back(order); }
  void End() override { ended = true; }
  std::vector<pdpb::RegionHeartbeatResponse> orders;
  bool ended = false;
};

class ClusterTest : public ::testing::Test {
 protected:
  ClusterTest() : meta_(42), strand_(machine_.NewStrand("pd")) { Start(""); }

  void Start(const std::string& toml) {
    host_.clock = machine_.clock();
    host_.meta = &meta_;
    host_.executor = strand_.get();
    host_.metrics = &metrics_;
    host_.config_text = toml;
    cluster_ = std::make_unique<Cluster>(
        host_, std::make_unique<RegionCache>(engine::NewMemEngine(nullptr)));
    meta_.AddLeaderListener(cluster_.get());
    sim_.RunReady();
  }

  // Runs what a call left to the strand and returns what it answered.
  template <class F>
  absl::Status Ask(F call) {
    absl::Status out = absl::UnknownError("no answer");
    call([&](absl::Status s) { out = s; });
    sim_.RunReady();
    return out;
  }

  uint64_t Alloc(uint64_t n) {
    uint64_t id = 0;
    cluster_->AllocIds(n, [&](absl::StatusOr<uint64_t> last) { id = last.value_or(0); });
    sim_.RunReady();
    return id;
  }

  metapb::Store StoreMeta(uint64_t id) {
    metapb::Store s;
    s.set_id(id);
    s.set_address(fmt::format("s{}:1", id));
    s.set_version("8.5.0");
    return s;
  }

  void Beat(uint64_t id) {
    pdpb::StoreHeartbeatRequest r;
    r.mutable_stats()->set_store_id(id);
    r.mutable_stats()->set_capacity(100ULL << 30);
    r.mutable_stats()->set_available(90ULL << 30);
    pdpb::StoreHeartbeatResponse reply;
    ASSERT_TRUE(cluster_->StoreHeartbeat(r, &reply).ok());
    EXPECT_EQ(reply.cluster_version(), "8.5.0");
  }

  void AddStore(uint64_t id) {
    ASSERT_TRUE(Ask([&](auto done) { cluster_->PutStore(StoreMeta(id), std::move(done)); }).ok());
    Beat(id);
  }

  // Store 1 with region 2, whose peer is 3.
  void Bootstrap() {
    region_.set_id(2);
    region_.mutable_region_epoch()->set_version(1);
    region_.mutable_region_epoch()->set_conf_ver(1);
    auto* p = region_.add_peers();
    p->set_id(3);
    p->set_store_id(1);
    ASSERT_TRUE(
        Ask([&](auto done) { cluster_->Bootstrap(StoreMeta(1), region_, std::move(done)); }).ok());
    ASSERT_TRUE(Ask([&](auto done) { cluster_->PutStore(StoreMeta(1), std::move(done)); }).ok());
    Beat(1);
  }

  // The region's leader reports, and carries out what it is told, until it is told nothing.
  void Settle() {
    for (int i = 0; i < 30; ++i) {
      pdpb::RegionHeartbeatRequest r;
      *r.mutable_region() = region_;
      *r.mutable_leader() = region_.peers(0);
      auto out = cluster_->RegionHeartbeat(&r, sink_);
      ASSERT_TRUE(out.end.ok());
      ASSERT_EQ(out.rejection, "");
      sim_.RunFor(milliseconds(200));
      if (!out.order || !out.order->has_change_peer()) continue;
      const auto& change = out.order->change_peer();
      auto* peers = region_.mutable_peers();
      auto same = [&](const auto& p) { return p.id() == change.peer().id(); };
      peers->erase(std::remove_if(peers->begin(), peers->end(), same), peers->end());
      if (change.change_type() != eraftpb::RemoveNode) *region_.add_peers() = change.peer();
      region_.mutable_region_epoch()->set_conf_ver(region_.region_epoch().conf_ver() + 1);
    }
  }

  // Of region `n` of `count`, on stores 1, 4 and 5.
  static pdpb::RegionHeartbeatRequest HeartbeatOf(uint64_t n, uint64_t count, uint64_t keys = 0) {
    pdpb::RegionHeartbeatRequest r;
    metapb::Region* region = r.mutable_region();
    region->set_id(100'000 + n);
    if (n > 0) region->set_start_key(fmt::format("{:05}", n));
    if (n + 1 < count) region->set_end_key(fmt::format("{:05}", n + 1));
    region->mutable_region_epoch()->set_version(2);
    for (uint64_t store : {1, 4, 5}) {
      metapb::Peer* peer = region->add_peers();
      peer->set_id(10 * region->id() + store);
      peer->set_store_id(store);
    }
    *r.mutable_leader() = region->peers(0);
    r.set_approximate_size(1);
    r.set_approximate_keys(keys);
    return r;
  }

  // Returns the rejection.
  std::string Deliver(pdpb::RegionHeartbeatRequest r) {
    return cluster_->RegionHeartbeat(&r, sink_).rejection;
  }
  void ReportRegion(uint64_t n, uint64_t count, uint64_t keys = 0) {
    ASSERT_EQ(Deliver(HeartbeatOf(n, count, keys)), "");
  }

  void Reelect() {
    for (const bool lead : {false, true}) {
      meta_.Lead(lead);
      sim_.RunReady();
    }
  }

  std::set<uint64_t> Stores() {
    std::set<uint64_t> out;
    for (const auto& p : region_.peers()) out.insert(p.store_id());
    return out;
  }

  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "pd"};
  FakeMetaStore meta_;
  std::unique_ptr<Executor> strand_;
  metrics::Registry metrics_;
  Host host_;
  std::unique_ptr<Cluster> cluster_;
  std::shared_ptr<FakeStore> sink_ = std::make_shared<FakeStore>();
  metapb::Region region_;
};

TEST_F(ClusterTest, BootstrapsOnce) {
  EXPECT_TRUE(cluster_->serving());
  EXPECT_FALSE(cluster_->bootstrapped());
  Bootstrap();
  EXPECT_TRUE(cluster_->bootstrapped());
  EXPECT_TRUE(absl::IsAlreadyExists(
      Ask([&](auto done) { cluster_->Bootstrap(StoreMeta(9), region_, std::move(done)); })));
  EXPECT_NE(cluster_->With([](ClusterState& s) { return s.regions.ByKey("x"); }), nullptr);
}

TEST_F(ClusterTest, IdsNeverRepeat) {
  uint64_t last = 0;
  for (uint64_t n : {1, 10, 999, 2500, 1}) {
    const uint64_t id = Alloc(n);
    EXPECT_GE(id, last + n);
    last = id;
  }
  meta_.Lead(false);
  EXPECT_EQ(Alloc(1), 0u) << "a follower gives none";
  meta_.Lead(true);
  sim_.RunReady();
  EXPECT_GT(Alloc(1), last);
}

TEST_F(ClusterTest, ManyIdsAreWaitedForWhileAWindowIsSaved) {
  ASSERT_NE(Alloc(1), 0u);
  uint64_t few = 0, many = 0;
  // The first begins to save a window, which is too small for the second.
  cluster_->AllocIds(600, [&](absl::StatusOr<uint64_t> last) { few = last.value_or(0); });
  cluster_->AllocIds(5'000, [&](absl::StatusOr<uint64_t> last) { many = last.value_or(0); });
  sim_.RunReady();
  EXPECT_NE(few, 0u);
  EXPECT_GE(many, few + 5'000);
}

// Any etcd client may write these keys.
TEST_F(ClusterTest, LoadsInSpiteOfRecordsOfAnotherType) {
  meta::Txn txn;
  txn.then.push_back(meta::Op::Put(cluster_->keys().ServiceSafePoints() + "a",
                                   R"({"safe_point":"1","expired_at":[]})"));
  meta_.Commit(std::move(txn), [](absl::StatusOr<meta::TxnResult>) {});
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->ChangeConfig(
                    [](Config& c) {
                      return c.Update(nlohmann::json::parse(
                          R"({"schedule.schedulers-v2":[{"type":1,"disable":"x"}]})"));
                    },
                    std::move(done));
              }).ok());
  meta_.Lead(false);
  sim_.RunReady();
  meta_.Lead(true);
  sim_.RunReady();
  EXPECT_TRUE(cluster_->serving());
}

// What a reader is shown must not be taken back by a failover.
TEST_F(ClusterTest, ReadersWaitUntilWhatTheySawIsDurable) {
  auto set = [&](int limit, absl::Status* out) {
    cluster_->ChangeConfig(
        [=](Config& c) {
          return c.Update({{"leader-schedule-limit", limit}});
        },
        [out](absl::Status s) { *out = std::move(s); });
  };
  auto read = [&](absl::Status* out) {
    *out = absl::UnknownError("waits");
    cluster_->WhenDurable([out](absl::Status s) { *out = std::move(s); });
  };
  absl::Status first, second, late;
  read(&first);
  EXPECT_TRUE(first.ok()) << "nothing is being written";

  meta_.Hold();
  set(9, &late);
  read(&first);
  sim_.RunReady();
  read(&second);
  EXPECT_TRUE(absl::IsUnknown(first));
  EXPECT_TRUE(absl::IsUnknown(second));
  meta_.Release(absl::OkStatus());
  sim_.RunReady();
  EXPECT_TRUE(first.ok());
  EXPECT_TRUE(second.ok());
  EXPECT_TRUE(late.ok());

  // One that fails while this member goes on leading is taken back, with what came behind it.
  meta_.Hold();
  absl::Status lost, behind;
  set(10, &lost);
  sim_.RunReady();
  set(11, &behind);
  read(&second);
  meta_.Release(absl::DeadlineExceededError("etcdserver: request timed out"));
  EXPECT_TRUE(absl::IsDeadlineExceeded(lost));
  EXPECT_TRUE(absl::IsUnavailable(behind));
  EXPECT_TRUE(absl::IsUnavailable(second)) << second;
  sim_.RunReady();
  read(&second);
  EXPECT_TRUE(second.ok());
  cluster_->With([](ClusterState& s) { EXPECT_EQ(s.config.schedule().leader_schedule_limit, 9u); });
  set(12, &late);
  sim_.RunReady();
  EXPECT_TRUE(late.ok());
}

TEST_F(ClusterTest, ARecordThatDoesNotDecodeIsNamedAndMayBePutRight) {
  std::vector<std::string> reports;
  host_.report = [&](std::string_view, std::string_view why) { reports.emplace_back(why); };
  FakeMetaStore broken(42);
  host_.meta = &broken;
  Cluster other(host_, nullptr);
  auto put = [&](std::string value) {
    meta::Txn txn;
    txn.then.push_back(meta::Op::Put("/pd/42/config", std::move(value)));
    broken.Commit(std::move(txn), [](absl::StatusOr<meta::TxnResult>) {});
  };
  put("nonsense");
  broken.AddLeaderListener(&other);
  sim_.RunFor(seconds(5));
  EXPECT_FALSE(other.serving());
  ASSERT_EQ(reports.size(), 1u);
  EXPECT_NE(reports[0].find("/pd/42/config"), std::string::npos) << reports[0];
  EXPECT_EQ(other.trouble(), reports[0]);
  put("{}");
  sim_.RunFor(seconds(2));
  EXPECT_TRUE(other.serving());
  EXPECT_EQ(other.trouble(), "");
  broken.Lead(false);
  sim_.RunReady();
}

TEST_F(ClusterTest, FillsUpAndEmptiesStores) {
  Bootstrap();
  for (uint64_t id : {4, 5}) AddStore(id);
  Settle();
  EXPECT_EQ(Stores(), (std::set<uint64_t>{1, 4, 5}));

  AddStore(6);
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->ChangeStore(
                    StoreId(5),
                    [](ClusterState& s) { return s.stores.Remove(StoreId(5), false, 3); },
                    std::move(done));
              }).ok());
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->ChangeConfig(
                    [](Config& c) {
                      return c.Update({{"enable-joint-consensus", false}});
                    },
                    std::move(done));
              }).ok());
  Settle();
  EXPECT_EQ(Stores(), (std::set<uint64_t>{1, 4, 6}));
  sim_.RunFor(seconds(3));
  EXPECT_TRUE(cluster_->With([](ClusterState& s) { return s.stores.Find(StoreId(5))->removed(); }));
  EXPECT_TRUE(Ask([&](auto done) { cluster_->RemoveTombstones(std::move(done)); }).ok());
  EXPECT_EQ(cluster_->With([](ClusterState& s) { return s.stores.Find(StoreId(5)); }), nullptr);
}

TEST_F(ClusterTest, RefusesStaleAndSenselessHeartbeats) {
  Bootstrap();
  Settle();
  auto beat = [&](auto edit) {
    pdpb::RegionHeartbeatRequest r;
    *r.mutable_region() = region_;
    *r.mutable_leader() = region_.peers(0);
    edit(r);
    return cluster_->RegionHeartbeat(&r, sink_);
  };
  auto rejected = [&](auto edit, const char* text) {
    auto out = beat(edit);
    EXPECT_TRUE(out.end.ok());
    EXPECT_NE(out.rejection.find(text), std::string::npos) << out.rejection;
  };
  region_.mutable_region_epoch()->set_version(3);
  beat([](auto&) {});
  rejected([](auto& r) { r.mutable_region()->mutable_region_epoch()->set_version(2); },
           "region is stale");
  rejected([](auto& r) { r.mutable_region()->set_id(0); }, "invalid request region");
  rejected([](auto& r) { r.clear_region(); }, "invalid request region");
  rejected(
      [](auto& r) {
        r.mutable_region()->set_start_key("z");
        r.mutable_region()->set_end_key("a");
      },
      "invalid request region");
  EXPECT_FALSE(beat([](auto& r) { r.clear_leader(); }).end.ok());
}

TEST_F(ClusterTest, ANewLeaderGoesOnWithWhatWasDurable) {
  Bootstrap();
  for (uint64_t id : {4, 5}) AddStore(id);
  Settle();
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->ChangeConfig(
                    [](Config& c) {
                      return c.Update({{"leader-schedule-limit", 9}});
                    },
                    std::move(done));
              }).ok());
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->ChangeSchedulers(
                    [](ClusterState& s) {
                      std::erase_if(s.schedulers, [](const auto& e) {
                        return e.scheduler->name() == "balance-region-scheduler";
                      });
                      SchedulerEntry e{NewScheduler("evict-leader-scheduler")};
                      e.scheduler->AddStore(StoreId(4));
                      s.schedulers.push_back(std::move(e));
                      return absl::OkStatus();
                    },
                    std::move(done));
              }).ok());
  meta_.Lead(false);
  EXPECT_FALSE(cluster_->serving());
  sim_.RunReady();
  meta_.Lead(true);
  sim_.RunReady();
  EXPECT_TRUE(cluster_->bootstrapped());
  cluster_->With([&](ClusterState& s) {
    EXPECT_EQ(s.config.schedule().leader_schedule_limit, 9u);
    EXPECT_EQ(s.stores.all().size(), 3u);
    EXPECT_EQ(s.FindScheduler("balance-region-scheduler"), nullptr);
    SchedulerEntry* evict = s.FindScheduler("evict-leader-scheduler");
    ASSERT_NE(evict, nullptr);
    EXPECT_EQ(evict->scheduler->Stores(), std::vector<StoreId>{StoreId(4)});
    RegionPtr r = s.regions.ByKey("k");
    ASSERT_NE(r, nullptr) << "out of the local cache";
    EXPECT_EQ(r->meta.peers_size(), 3);
    EXPECT_FALSE(r->reported);
    EXPECT_FALSE(s.prepared);
  });
}

TEST_F(ClusterTest, ANewLeaderServesWhileItLoadsManyRegions) {
  constexpr uint64_t kRegions = 18'000;
  Bootstrap();
  for (uint64_t n = 0; n < kRegions; ++n) ReportRegion(n, kRegions);
  meta_.Lead(false);
  sim_.RunReady();
  EXPECT_TRUE(sink_->ended) << "only a new stream makes idle regions report";
  meta_.Lead(true);
  ASSERT_TRUE(sim_.RunUntil([&] { return cluster_->bootstrapped(); }, seconds(1)));
  EXPECT_TRUE(cluster_->With([](ClusterState& s) { return s.loading; }));
  ReportRegion(kRegions - 1, kRegions, 7);
  sim_.RunReady();
  cluster_->With([&](ClusterState& s) {
    EXPECT_FALSE(s.loading);
    EXPECT_TRUE(s.regions.Covered());
    EXPECT_EQ(s.regions.ByKey("z")->approximate_keys, 7u) << "the report is newer";
  });
  EXPECT_EQ(cluster_->ScanRegions("", "", 0).size(), kRegions);
  EXPECT_EQ(cluster_->ScanRegions("00100", "", 2'048).back()->start(), "02147");
  EXPECT_EQ(cluster_->ScanRegions("00100", "01124", 0).size(), 1'024u);
}

TEST_F(ClusterTest, SchedulingWaitsWhileRegionsAreStillArriving) {
  Bootstrap();
  const auto prepared_after = [&](milliseconds wait) {
    sim_.RunFor(wait);
    return cluster_->With([](ClusterState& s) { return s.prepared; });
  };
  for (uint64_t n = 0; n < 5; ++n) {
    ReportRegion(n, 10);
    EXPECT_FALSE(prepared_after(seconds(2)));
  }
  EXPECT_TRUE(prepared_after(seconds(2))) << "the other keys may have no leader";
}

TEST_F(ClusterTest, LookupsDoNotNeedTheLockOfTheSchedulers) {
  Bootstrap();
  EXPECT_FALSE(cluster_->Busy());
  cluster_->With([&](ClusterState&) {
    std::thread([&] {
      EXPECT_TRUE(cluster_->Busy());
      auto heartbeat = HeartbeatOf(0, 2);
      EXPECT_TRUE(cluster_->RegionHeartbeat(&heartbeat, sink_, /*wait=*/false).busy);
      EXPECT_NE(cluster_->WithRegions([](const RegionTable& t) { return t.ByKey("k"); }), nullptr);
      EXPECT_EQ(cluster_->ScanRegions("", "", 0).size(), 1u);
    }).join();
  });
}

TEST_F(ClusterTest, AnOldStoreCannotOvertakeARaise) {
  Bootstrap();
  metapb::Store upgraded = StoreMeta(1), old = StoreMeta(4);
  upgraded.set_git_hash(StoreAnnouncement());
  old.set_git_hash("format-7");
  meta_.Hold();
  absl::Status answer;
  cluster_->PutStore(upgraded, [](const absl::Status&) {});
  cluster_->PutStore(old, [&](const absl::Status& s) { answer = s; });
  sim_.RunReady();
  EXPECT_TRUE(answer.ok()) << "refused before the raise was durable";
  meta_.Release(absl::OkStatus());
  sim_.RunReady();
  EXPECT_TRUE(IsServerTooOld(answer));
  EXPECT_EQ(meta_.Value(cluster_->keys().Format()), std::to_string(kCurrentFormat));
}

TEST_F(ClusterTest, LearnsALostRaiseFromTheStores) {
  Bootstrap();
  const auto format_after = [&](uint64_t store_id, int reported) {
    pdpb::StoreHeartbeatRequest beat;
    beat.mutable_stats()->set_store_id(store_id);
    beat.set_cluster_format(reported);
    pdpb::StoreHeartbeatResponse reply;
    EXPECT_TRUE(cluster_->StoreHeartbeat(beat, &reply).ok());
    sim_.RunReady();
    return meta_.Value(cluster_->keys().Format());
  };
  metapb::Store store = StoreMeta(2);
  store.set_git_hash(StoreAnnouncement());
  ASSERT_TRUE(Ask([&](auto done) { cluster_->PutStore(store, std::move(done)); }).ok());
  EXPECT_EQ(format_after(1, kCurrentFormat), "1") << "store 1 does not understand that format";
  for (const int reported : {kCurrentFormat, kCurrentFormat + 1, 1}) {
    EXPECT_EQ(format_after(2, reported), std::to_string(kCurrentFormat));
  }
}

// A sleeping region's next heartbeat may be minutes away.
TEST_F(ClusterTest, StoresReportAgainAfterARecovery) {
  Bootstrap();
  Settle();
  metapb::Store store = StoreMeta(1);
  store.set_git_hash("format-7");
  ASSERT_TRUE(Ask([&](auto done) { cluster_->PutStore(store, std::move(done)); }).ok());
  ASSERT_TRUE(Ask([&](auto done) { cluster_->StartUnsafeRecovery({}, std::move(done)); }).ok());
  pdpb::StoreHeartbeatRequest beat;
  beat.mutable_stats()->set_store_id(1);
  pdpb::StoreHeartbeatResponse reply;
  ASSERT_TRUE(cluster_->StoreHeartbeat(beat, &reply).ok());
  EXPECT_FALSE(sink_->ended);
  beat.mutable_store_report()->set_step(reply.recovery_plan().step());
  pdpb::PeerReport* replica = beat.mutable_store_report()->add_peer_reports();
  *replica->mutable_region_state()->mutable_region() = region_;
  replica->set_is_force_leader(true);
  beat.mutable_store_report()->add_peer_reports();
  ASSERT_TRUE(cluster_->StoreHeartbeat(beat, &reply).ok());
  EXPECT_TRUE(sink_->ended);
}

TEST_F(ClusterTest, ARegionThatNeverReportsAgainIsToldToReplaceItsLostReplica) {
  Bootstrap();
  for (uint64_t id : {4, 5, 6}) AddStore(id);
  const auto shorten = [](Config& c) { return c.Update({{"max-store-down-time", "1m"}}); };
  ASSERT_TRUE(Ask([&](auto done) { cluster_->ChangeConfig(shorten, std::move(done)); }).ok());
  ReportRegion(0, 1);
  for (int second = 0; second < 65; second += 5) {
    EXPECT_TRUE(sink_->orders.empty()) << "after " << second << " s";
    for (uint64_t id : {1, 4, 6}) Beat(id);
    sim_.RunFor(seconds(5));
  }
  ASSERT_FALSE(sink_->orders.empty());
  EXPECT_EQ(sink_->orders[0].change_peer().peer().store_id(), 6u);
}

TEST_F(ClusterTest, ANewLeaderDoesNotTakeALivingStoreForDown) {
  Bootstrap();
  const auto shorten = [](Config& c) { return c.Update({{"max-store-down-time", "1m"}}); };
  ASSERT_TRUE(Ask([&](auto done) { cluster_->ChangeConfig(shorten, std::move(done)); }).ok());
  for (int beat = 0; beat < 20; ++beat) {
    Beat(1);
    sim_.RunFor(seconds(10));
  }
  meta_.Lead(false);
  sim_.RunReady();
  meta_.Lead(true);
  sim_.RunReady();
  const int64_t silent_ms = cluster_->WithView([](ClusterState& s, const ClusterView& view) {
    return s.stores.Find(StoreId(1))->silent_ms(view.now_ms);
  });
  EXPECT_LT(silent_ms, 60'000);
}

TEST_F(ClusterTest, AStoreWhoseStreamBrokeTakesNoLeaders) {
  Bootstrap();
  Settle();
  auto paused = [&] {
    sim_.RunFor(milliseconds(200));
    return cluster_->With(
        [](ClusterState& s) { return s.stores.Find(StoreId(1))->pause_leader_in; });
  };
  EXPECT_FALSE(paused());
  cluster_->CloseStream(sink_.get());
  EXPECT_TRUE(paused());
  Beat(1);
  EXPECT_FALSE(paused());
}

TEST_F(ClusterTest, AStoreIsNotBuriedOnIncompleteReports) {
  Bootstrap();
  for (uint64_t id : {4, 5, 6}) AddStore(id);
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->ChangeStore(
                    StoreId(6),
                    [](ClusterState& s) { return s.stores.Remove(StoreId(6), false, 3); },
                    std::move(done));
              }).ok());
  sim_.RunFor(seconds(5));
  auto state = [&] {
    return cluster_->With([](ClusterState& s) { return s.stores.Find(StoreId(6))->meta.state(); });
  };
  EXPECT_EQ(state(), metapb::Offline) << "no region has reported who holds it";
  Settle();
  sim_.RunFor(seconds(3));
  EXPECT_EQ(state(), metapb::Tombstone);
}

// A clock that went an hour ahead and came back held up all that was to be done in that hour.
TEST_F(ClusterTest, StepsOfTheClockHoldNothingUp) {
  Bootstrap();
  for (uint64_t id : {4, 5, 6}) AddStore(id);
  Settle();
  for (const int hours : {1, -1}) {
    machine_.clock()->StepWall(std::chrono::hours(hours));
    sim_.RunFor(seconds(5));
    EXPECT_EQ(cluster_->WithView([](ClusterState& s, const ClusterView& view) {
      return s.stores.Find(StoreId(4))->StateName(view.now_ms, 60'000);
    }),
              "Up");
  }
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->ChangeStore(
                    StoreId(6),
                    [](ClusterState& s) { return s.stores.Remove(StoreId(6), false, 3); },
                    std::move(done));
              }).ok());
  Settle();
  sim_.RunFor(seconds(3));
  EXPECT_TRUE(cluster_->With([](ClusterState& s) { return s.stores.Find(StoreId(6))->removed(); }));
}

TEST_F(ClusterTest, TheConfigurationFileCountsUntilChanged) {
  cluster_.reset();
  FakeMetaStore fresh(43);
  host_.meta = &fresh;
  host_.config_text = "[replication]\nmax-replicas = 1\nlocation-labels = [\"zone\"]\n";
  Cluster other(host_, nullptr);
  fresh.AddLeaderListener(&other);
  sim_.RunReady();
  other.With([](ClusterState& s) {
    EXPECT_EQ(s.config.replication().max_replicas, 1u);
    EXPECT_EQ(s.config.replication().location_labels, std::vector<std::string>{"zone"});
  });
  fresh.Lead(false);
  sim_.RunReady();
}

TEST_F(ClusterTest, CountsWhatReportsChangeAndWhatIsNotScattered) {
  Bootstrap();
  Settle();
  EXPECT_TRUE(cluster_->Scatter(RegionId(2), {}).ok()) << "known, though it has but one replica";
  EXPECT_TRUE(absl::IsNotFound(cluster_->Scatter(RegionId(99), {})));
  const std::string text = metrics_.Text();
  using testing::HasSubstr;
  EXPECT_THAT(text, HasSubstr(R"(pd_cluster_region_event{event="update_cache"} 30)"));
  EXPECT_THAT(text, HasSubstr(R"(pd_cluster_region_event{event="update_kv"} 1)"));
  const std::string scatters = "pd_schedule_scatter_operators_count";
  EXPECT_THAT(text, HasSubstr(scatters + R"({type="unnecessary",event=""} 1)"));
  EXPECT_THAT(text, HasSubstr(scatters + R"({type="skip",event="no-region"} 1)"));
}

TEST_F(ClusterTest, SplitIdsAreFreshAndEpochsAreChecked) {
  Bootstrap();
  Settle();
  auto ask = [&](metapb::Region r, uint32_t n) {
    absl::StatusOr<std::vector<pdpb::SplitID>> out = absl::UnknownError("no answer");
    cluster_->AskBatchSplit(r, n, [&](auto ids) { out = std::move(ids); });
    sim_.RunReady();
    return out;
  };
  auto ids = ask(region_, 3);
  ASSERT_TRUE(ids.ok());
  std::set<uint64_t> seen;
  for (const auto& id : *ids) {
    EXPECT_TRUE(seen.insert(id.new_region_id()).second);
    for (uint64_t p : id.new_peer_ids()) EXPECT_TRUE(seen.insert(p).second);
  }
  EXPECT_EQ(seen.size(), 6u);
  metapb::Region stale = region_;
  stale.mutable_region_epoch()->set_version(0);
  EXPECT_TRUE(absl::IsInvalidArgument(ask(stale, 1).status()));
  stale.set_id(99);
  EXPECT_TRUE(absl::IsNotFound(ask(stale, 1).status()));
}

TEST_F(ClusterTest, KeyspacesAndTheApiVersionOutliveTheLeader) {
  Bootstrap();
  cluster_->NoteApiV2();
  absl::StatusOr<Keyspace> created;
  cluster_->ChangeKeyspace([](KeyspaceTable& table) { return table.Create("a", {}, 1); },
                           [&](absl::StatusOr<Keyspace> made) { created = std::move(made); });
  sim_.RunReady();
  ASSERT_TRUE(created.ok()) << created.status();
  cluster_->OnLoseLeadership(meta_.leader_term());
  sim_.RunReady();
  cluster_->OnBecomeLeader(meta_.leader_term());
  sim_.RunReady();
  EXPECT_TRUE(cluster_->With([](ClusterState& s) { return s.api_v2(); }));
  EXPECT_EQ(cluster_->With([](ClusterState& s) { return s.keyspaces.ByName("a"); })->id(), 1u);

  std::optional<bool> split;
  cluster_->AwaitKeyspaceRegions(1, seconds(1), [&](bool done) { split = done; });
  sim_.RunFor(milliseconds(900));
  EXPECT_FALSE(split.has_value());
  sim_.RunFor(milliseconds(200));
  EXPECT_EQ(split, false) << "no store carries the split out";
}

TEST_F(ClusterTest, SplitJobReportsTheRegionsAsTheyAreInTheEnd) {
  Bootstrap();
  Settle();
  std::optional<absl::StatusOr<SplitResult>> result;
  const std::string key = EncodeMemcomparable("m");
  cluster_->jobs().Split({"", key + "version!"}, 0, [&](auto r) { result = std::move(r); });
  EXPECT_THAT(sink_->orders.at(0).split_region().keys(), testing::ElementsAre(key));
  region_.set_start_key(key);
  region_.mutable_region_epoch()->set_version(2);
  Settle();
  sim_.RunFor(seconds(20));
  // The left part has not reported, and the id now belongs to the right one.
  ASSERT_TRUE(result.has_value() && result->ok());
  EXPECT_EQ((*result)->percentage, 50u);
  EXPECT_EQ((*result)->regions, std::vector<uint64_t>{2});
}

TEST_F(ClusterTest, SplitJobWaitsForTheNewRegionsOrItsDeadline) {
  Bootstrap();
  Settle();
  std::optional<absl::StatusOr<SplitResult>> result;
  const auto keep = [&](absl::StatusOr<SplitResult> r) { result = std::move(r); };
  cluster_->jobs().Split({"t", "m", "t"}, 0, keep);
  ASSERT_EQ(sink_->orders.size(), 1u);
  EXPECT_THAT(sink_->orders[0].split_region().keys(), testing::ElementsAre("m", "t"));

  // The store splits at the first key only.
  region_.set_start_key("m");
  region_.mutable_region_epoch()->set_version(2);
  Settle();
  EXPECT_FALSE(result.has_value());
  sim_.RunFor(seconds(20));
  ASSERT_TRUE(result.has_value() && result->ok());
  EXPECT_EQ((*result)->percentage, 50u);
  EXPECT_EQ((*result)->regions, std::vector<uint64_t>{2});

  cluster_->jobs().Split(std::vector<std::string>(RegionJobs::kMaxSplitKeys + 1), 0, keep);
  EXPECT_TRUE(absl::IsInvalidArgument(result->status()));
  cluster_->jobs().Split({"x"}, 0, keep);
  meta_.Lead(false);
  sim_.RunFor(seconds(1));
  EXPECT_TRUE(absl::IsUnavailable(result->status()));
}

TEST_F(ClusterTest, ScatterJobRetriesUntilTheRegionHasALeader) {
  Bootstrap();
  std::optional<ScatterResult> result;
  const auto keep = [&](absl::StatusOr<ScatterResult> r) { result = *std::move(r); };
  cluster_->jobs().Scatter({2, 99}, {}, 0, keep);
  EXPECT_EQ(result->percentage, 0u);
  result.reset();
  cluster_->jobs().Scatter({2, 99}, {}, 3, keep);
  EXPECT_FALSE(result.has_value());
  Settle();
  ASSERT_TRUE(result.has_value());
  EXPECT_EQ(result->percentage, 50u);
  EXPECT_TRUE(absl::IsNotFound(result->failures.at(99)));
}

TEST_F(ClusterTest, SleepingRegionsAreToldToMergeAfterTheInterval) {
  Bootstrap();
  for (uint64_t id : {1, 4, 5}) {
    metapb::Store store = StoreMeta(id);
    store.set_git_hash("format-4");
    ASSERT_TRUE(Ask([&](auto done) { cluster_->PutStore(store, std::move(done)); }).ok());
  }
  const auto set = [](Config& c) {
    return c.Update({{"split-merge-interval", "15s"}, {"leader-schedule-limit", 0}});
  };
  ASSERT_TRUE(Ask([&](auto done) { cluster_->ChangeConfig(set, std::move(done)); }).ok());
  const auto orders_after_report = [&] {
    for (uint64_t n : {0, 1}) ReportRegion(n, 2);
    for (uint64_t id : {1, 4, 5}) Beat(id);
    sim_.RunFor(seconds(10));
    return sink_->orders.size();
  };
  EXPECT_EQ(orders_after_report(), 0);
  Reelect();
  EXPECT_EQ(orders_after_report(), 0) << "a new leader does not know when they were split";
  ASSERT_GE(orders_after_report(), 2) << "the order is repeated";
  EXPECT_EQ(sink_->orders.back().merge().target().id(), 100'001);
}

TEST_F(ClusterTest, ALateHeartbeatDoesNotBringBackAMergedRegion) {
  Bootstrap();
  for (uint64_t n : {0, 1}) ReportRegion(n, 2);
  auto source = HeartbeatOf(1, 2), target = HeartbeatOf(0, 1);
  source.mutable_region()->mutable_region_epoch()->set_version(3);
  target.mutable_region()->mutable_region_epoch()->set_version(4);
  ASSERT_EQ(Deliver(target), "");
  EXPECT_THAT(Deliver(source), testing::HasSubstr("stale"));
  sim_.RunReady();
  cluster_->DropAllRegions();  // As on a member that has saved none.
  Reelect();
  EXPECT_THAT(Deliver(source), testing::HasSubstr("has been merged"));
  EXPECT_EQ(Deliver(target), "");
}

}  // namespace
}  // namespace tikv::pd
