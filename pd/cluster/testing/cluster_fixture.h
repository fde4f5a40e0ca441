// The fixture for the tests of Cluster and its parts.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "lib/engine/mem/mem_engine.h"
#include "lib/sim/scheduler.h"
#include "pd/cluster/cluster.h"
#include "pd/cluster/testing/fake_meta_store.h"

namespace tikv::pd::cluster_testing {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A store's stream, which keeps what it is sent.
class FakeStore : public CommandStream, public std::enable_shared_from_this<FakeStore> {
 public:
  void Send(const pdpb::RegionHeartbeatResponse& command) override { commands.push_back(command); }
  void End() override { ended = true; }
  std::vector<pdpb::RegionHeartbeatResponse> commands;
  bool ended = false;
};

// A leader on a metadata store in memory, in simulated time.
class ClusterTest : public ::testing::Test {
 protected:
  ClusterTest() : meta_(42), strand_(machine_.NewStrand("pd")) { Start(""); }

  void Start(const std::string& toml) {
    host_.clock = machine_.clock();
    host_.meta = &meta_;
    host_.executor = strand_.get();
    host_.metrics = &metrics_;
    host_.authenticates = true;
    host_.member_names = {"member"};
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

  // The same for a call with a result.
  template <class T, class F>
  absl::StatusOr<T> AskFor(F call) {
    absl::StatusOr<T> out = absl::UnknownError("no answer");
    call([&](absl::StatusOr<T> result) { out = std::move(result); });
    sim_.RunReady();
    return out;
  }

  absl::StatusOr<bool> AddScheduler(const std::string& name, std::optional<StoreId> store) {
    return AskFor<bool>(
        [&](auto done) { cluster_->schedulers().Add(name, store, std::move(done)); });
  }

  // Makes the write of what `call` changes fail, and lets the leader restore its state.
  template <class F>
  void LoseWriteOf(F call) {
    meta_.Hold();
    call();
    sim_.RunReady();
    meta_.Release(absl::DeadlineExceededError("etcdserver: request timed out"));
    sim_.RunReady();
  }

  uint64_t Alloc(uint64_t n) {
    uint64_t id = 0;
    cluster_->ids().Allocate(n, [&](absl::StatusOr<uint64_t> last) { id = last.value_or(0); });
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
    ASSERT_TRUE(cluster_->heartbeats().FromStore(r, &reply).ok());
    EXPECT_EQ(reply.cluster_version(), "8.5.0");
  }

  void AddStore(uint64_t id) {
    ASSERT_TRUE(
        Ask([&](auto done) { cluster_->stores().Put(StoreMeta(id), std::move(done)); }).ok());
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
    ASSERT_TRUE(Ask([&](auto done) {
                  cluster_->bootstrapper().Run(StoreMeta(1), region_, std::move(done));
                }).ok());
    ASSERT_TRUE(
        Ask([&](auto done) { cluster_->stores().Put(StoreMeta(1), std::move(done)); }).ok());
    Beat(1);
  }

  // The region's leader reports, and carries out what it is told, until it is told nothing.
  void Settle() {
    for (int i = 0; i < 30; ++i) {
      pdpb::RegionHeartbeatRequest r;
      *r.mutable_region() = region_;
      *r.mutable_leader() = region_.peers(0);
      auto out = cluster_->heartbeats().FromRegion(&r, sink_);
      ASSERT_TRUE(out.end.ok());
      ASSERT_EQ(out.rejection, "");
      sim_.RunFor(milliseconds(200));
      if (!out.command || !out.command->has_change_peer()) continue;
      const auto& change = out.command->change_peer();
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
    return cluster_->heartbeats().FromRegion(&r, sink_).rejection;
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

}  // namespace tikv::pd::cluster_testing
