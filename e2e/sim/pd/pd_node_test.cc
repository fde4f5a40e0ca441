// What stores ask of PD, by the client that they have, over the simulated network.
#include "e2e/sim/pd/pd_node.h"

#include <gtest/gtest.h>

#include <set>

#include "e2e/sim/pd/pd_audit.h"
#include "lib/base/check.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/rpc/sim/channels.h"
#include "pd/cluster/cluster.h"
#include "pd/meta/store/replicated_store.h"
#include "server/pdclient/pd_client_grpc.h"

namespace tikv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// One machine of PD and its disk.
struct Host {
  Host(PdNodeOptions options, Scheduler* scheduler, Network* network)
      : machine(scheduler, options.config.name),
        disk(Random(7, machine.name())),
        pd(Complete(std::move(options)), &machine, network, &disk) {}

  static PdNodeOptions Complete(PdNodeOptions options) {
    options.new_engine = [](FileSystem* fs, const std::string& dir) {
      return engine::OpenMemEngine(fs, dir);
    };
    return options;
  }

  Machine machine;
  SimFileSystem disk;
  PdNode pd;
};

class PdNodeTest : public testing::TestWithParam<int> {
 protected:
  PdNodeTest() {
    for (int i = 1; i <= GetParam(); ++i) {
      PdNodeOptions options = PdNode::FirstMember(i, GetParam(), 7);
      options.audit = &audit_;
      hosts_.push_back(std::make_unique<Host>(std::move(options), &scheduler_, &network_));
      CHECK_OK(hosts_.back()->pd.Start());
    }
    channel_ = NewChannel();
    client_ = std::make_unique<server::PdClientGrpc>(channel_.get(), store_.clock());
  }
  ~PdNodeTest() override { store_.Kill(); }

  std::unique_ptr<pdchannel::PdChannel> NewChannel() {
    pdchannel::PdChannelOptions options;
    for (int i = 1; i <= GetParam(); ++i) {
      options.endpoints.push_back(fmt::format("http://pd-{}:2379", i));
    }
    return std::make_unique<pdchannel::PdChannel>(options, &channels_, strand_.get(),
                                                  store_.clock());
  }

  // Calls and waits.
  template <class T, class Start>
  absl::StatusOr<T> Ask(Start start) {
    std::optional<absl::StatusOr<T>> result;
    start([&](absl::StatusOr<T> r) { result = std::move(r); });
    scheduler_.RunUntil([&] { return result.has_value(); }, seconds(30));
    return result ? *std::move(result) : absl::StatusOr<T>(absl::UnknownError("no answer"));
  }
  template <class Start>
  absl::Status Do(Start start) {
    std::optional<absl::Status> result;
    start([&](absl::Status r) { result = std::move(r); });
    scheduler_.RunUntil([&] { return result.has_value(); }, seconds(30));
    return result.value_or(absl::UnknownError("no answer"));
  }
  absl::Status PutStore(const metapb::Store& store) {
    return Do([&](auto done) {
      client_->PutStore(store,
                        [done](const absl::StatusOr<int>& format) { done(format.status()); });
    });
  }
  Host* Leader() {
    for (auto& host : hosts_) {
      if (host->pd.running() && host->pd.member().store().IsLeader()) return host.get();
    }
    CHECK(false) << "nobody leads";
    return nullptr;
  }
  // What is under way when a leader goes fails; the next one serves within seconds.
  uint64_t Timestamp() {
    absl::StatusOr<uint64_t> ts = absl::UnknownError("not asked");
    for (int i = 0; i < 3 && !ts.ok(); ++i) {
      ts = Ask<uint64_t>([&](auto done) { client_->Tso(std::move(done)); });
    }
    EXPECT_TRUE(ts.ok()) << ts.status();
    return ts.value_or(0);
  }

  Scheduler scheduler_{{.seed = 7}};
  Network network_{&scheduler_, Random(7, "network")};
  std::string violations_;
  PdAudit audit_{[this](std::string_view invariant, const std::string& what) {
    violations_ += fmt::format("{}: {}\n", invariant, what);
  }};
  std::vector<std::unique_ptr<Host>> hosts_;
  Machine store_{&scheduler_, "store-1"};
  std::unique_ptr<Executor> strand_ = store_.NewStrand("pd-worker");
  rpc::SimChannelPool channels_{rpc::SimProcess(&network_, &store_)};
  std::unique_ptr<pdchannel::PdChannel> channel_;
  std::unique_ptr<server::PdClientGrpc> client_;
};

TEST_P(PdNodeTest, ServesAStore) {
  metapb::Store store;
  store.set_address("store-1:20160");
  store.set_version("8.5.4");
  auto ids = Ask<std::vector<uint64_t>>([&](auto done) { client_->AllocIds(3, std::move(done)); });
  ASSERT_TRUE(ids.ok()) << ids.status();
  store.set_id((*ids)[0]);
  metapb::Region region;
  region.set_id((*ids)[1]);
  region.mutable_region_epoch()->set_version(1);
  region.mutable_region_epoch()->set_conf_ver(1);
  metapb::Peer* peer = region.add_peers();
  peer->set_id((*ids)[2]);
  peer->set_store_id(store.id());
  ASSERT_EQ(Do([&](auto done) { client_->Bootstrap(store, region, std::move(done)); }),
            absl::OkStatus());
  ASSERT_EQ(PutStore(store), absl::OkStatus());

  pdpb::StoreHeartbeatRequest report;
  report.mutable_stats()->set_store_id(store.id());
  report.mutable_stats()->set_capacity(1 << 30);
  EXPECT_TRUE(Ask<pdpb::StoreHeartbeatResponse>([&](auto done) {
                client_->StoreHeartbeat(report, std::move(done));
              }).ok());
  bool connected = false;
  client_->SetRegionHeartbeatHandler([](const pdpb::RegionHeartbeatResponse&) {},
                                     [&] { connected = true; });
  pdpb::RegionHeartbeatRequest heartbeat;
  *heartbeat.mutable_region() = region;
  *heartbeat.mutable_leader() = *peer;
  client_->RegionHeartbeat(heartbeat);  // Opens the stream.
  EXPECT_TRUE(scheduler_.RunUntil([&] { return connected; }, seconds(10)));
  client_->RegionHeartbeat(heartbeat);
  scheduler_.RunFor(seconds(1));
  auto found =
      Ask<server::PdRegion>([&](auto done) { client_->GetRegion("key", std::move(done)); });
  ASSERT_TRUE(found.ok()) << found.status();
  EXPECT_EQ(found->leader->id(), peer->id());
}

TEST_P(PdNodeTest, TimestampsRiseOverKillsAndPowerCuts) {
  uint64_t last = Timestamp();
  for (int round = 0; round < 6; ++round) {
    for (auto& host : hosts_) {
      if (!host->pd.member().store().IsLeader()) continue;
      round % 2 == 0 ? host->pd.Kill() : host->pd.CutPower();
      scheduler_.RunFor(seconds(2));
      ASSERT_EQ(host->pd.Start(), absl::OkStatus());
      break;
    }
    for (int i = 0; i < 10; ++i) {
      const uint64_t next = Timestamp();
      ASSERT_GT(next, last);
      last = next;
    }
  }
}

// While one member leads on, all others are replaced; then it goes.
TEST_P(PdNodeTest, ClientsHearOfNewMembersInTime) {
  Timestamp();
  const int first = GetParam();
  for (int i = first + 1; i <= first + 2; ++i) {
    hosts_.push_back(std::make_unique<Host>(
        PdNode::JoiningMember(i, "http://pd-1:2379,http://pd-2:2379", 7), &scheduler_, &network_));
    CHECK_OK(hosts_.back()->pd.Start());
    scheduler_.RunFor(seconds(5));
  }
  pd::meta::ReplicatedStore* const leader = &Leader()->pd.member().store();
  const auto remove = [&](uint64_t id) {
    return Do([&](auto done) { leader->RemoveMember(id, std::move(done)); });
  };
  for (int i = 0; i < first; ++i) {
    const uint64_t id = hosts_[i]->pd.member().store().Self().id;
    if (id != leader->Self().id) {
      EXPECT_EQ(remove(id), absl::OkStatus());
    }
    scheduler_.RunFor(seconds(5));
  }
  scheduler_.RunFor(seconds(60));
  EXPECT_EQ(remove(leader->Self().id), absl::OkStatus());
  scheduler_.RunFor(seconds(5));
  Timestamp();
}

// It has no list of members yet that could tell it whom to ask.
TEST_P(PdNodeTest, AMemberThatNeverStartsCostsNothing) {
  Timestamp();
  etcdserverpb::Member absent;
  absent.set_id(99);
  absent.add_peerurls("http://nowhere:2380");
  EXPECT_EQ(Do([&](auto done) {
              Leader()->pd.member().store().replica().ChangeMembership(pd::meta::MembershipOp::kAdd,
                                                                       absent, std::move(done));
            }),
            absl::OkStatus());
  Host* const leader = Leader();
  scheduler_.RunFor(seconds(10));
  EXPECT_TRUE(leader->pd.member().store().IsLeader());
  Timestamp();
}

class PdFollowerTest : public PdNodeTest {};

TEST_P(PdFollowerTest, AMemberRemovedBeforeItHasCaughtUpEnds) {
  Timestamp();
  Host* const leader = Leader();
  const int follower = leader == hosts_[0].get() ? 2 : 1;
  Host joining(PdNode::JoiningMember(4, fmt::format("http://pd-{}:2379", follower), 7), &scheduler_,
               &network_);
  network_.Cut(&leader->machine, &joining.machine);
  ASSERT_EQ(joining.pd.Start(), absl::OkStatus());
  ASSERT_TRUE(scheduler_.RunUntil([&] { return joining.pd.running(); }, seconds(10)));
  const uint64_t id = joining.pd.member().store().Self().id;
  EXPECT_EQ(Do([&](auto done) { leader->pd.member().store().RemoveMember(id, std::move(done)); }),
            absl::OkStatus());
  network_.HealAll();
  EXPECT_TRUE(scheduler_.RunUntil([&] { return !joining.pd.alive(); }, seconds(10)));
  EXPECT_TRUE(absl::IsFailedPrecondition(joining.pd.ended())) << joining.pd.ended();
}

INSTANTIATE_TEST_SUITE_P(Members, PdNodeTest, testing::Values(1, 3));
INSTANTIATE_TEST_SUITE_P(Members, PdFollowerTest, testing::Values(3));

// A region with the voters 1, 2 and 3 on the stores with the same ids.  Voter 1 leads in term 1 and
// finds all healthy.  Voter 2 leads in term 2, and while voter 1 lags, voter 3 has to stay.
class PdOrdersTest : public PdNodeTest {
 protected:
  static constexpr uint64_t kRegion = 10;

  ~PdOrdersTest() override { store_.Kill(); }

  void SetUp() override {
    for (uint64_t id = 1; id <= 3; ++id) {
      metapb::Store store;
      store.set_id(id);
      store.set_address(fmt::format("store-{}:20160", id));
      store.set_version("8.5.4");
      if (id == 1) {
        ASSERT_EQ(Do([&](auto done) { client_->Bootstrap(store, Region(1), std::move(done)); }),
                  absl::OkStatus());
      }
      ASSERT_EQ(PutStore(store), absl::OkStatus());
    }
    ASSERT_TRUE(Ask<uint64_t>([&](auto done) { second_.Tso(std::move(done)); }).ok());
    for (server::PdClientGrpc* client : {client_.get(), &second_}) {
      client->SetRegionHeartbeatHandler(
          [this](const pdpb::RegionHeartbeatResponse& order) {
            if (order.has_change_peer()) ordered_.insert(order.target_peer().id());
          },
          [] {});
    }
  }

  static metapb::Region Region(uint64_t voters) {
    metapb::Region region;
    region.set_id(kRegion);
    region.mutable_region_epoch()->set_version(1);
    region.mutable_region_epoch()->set_conf_ver(voters);
    for (uint64_t id = 1; id <= voters; ++id) {
      metapb::Peer* peer = region.add_peers();
      peer->set_id(id);
      peer->set_store_id(id);
    }
    return region;
  }

  void Report(int leader, bool first_lags) {
    pdpb::RegionHeartbeatRequest heartbeat;
    *heartbeat.mutable_region() = Region(3);
    *heartbeat.mutable_leader() = heartbeat.region().peers(leader - 1);
    heartbeat.set_term(leader);
    if (first_lags) *heartbeat.add_pending_peers() = heartbeat.region().peers(0);
    (leader == 1 ? client_.get() : &second_)->RegionHeartbeat(heartbeat);
  }
  // A heartbeat is lost if its stream is not open.
  void KeepReporting(int leader, bool first_lags) {
    for (int i = 0; i < 5; ++i) {
      Report(leader, first_lags);
      scheduler_.RunFor(seconds(1));
    }
  }

  void RemoveThirdVoter() {
    pd::Operator op;
    op.region = RegionId(kRegion);
    op.epoch = Region(3).region_epoch();
    op.kind = pd::kOpAdmin;
    op.priority = pd::OperatorPriority::kUrgent;
    op.steps = {pd::RemovePeer{{StoreId(3), PeerId(3)}}};
    EXPECT_EQ(Leader()->pd.member().cluster().operators().Add([&](auto&&...) { return op; }),
              absl::OkStatus());
    scheduler_.RunFor(seconds(1));
  }

  void MoveLeadershipTo(Host* host) {
    const pd::meta::MemberId id = host->pd.member().store().Self().id;
    EXPECT_EQ(
        Do([&](auto done) { Leader()->pd.member().store().TransferLeader(id, std::move(done)); }),
        absl::OkStatus());
    EXPECT_TRUE(
        scheduler_.RunUntil([&] { return host->pd.member().cluster().serving(); }, seconds(5)));
  }

  std::set<uint64_t> ordered_;  // Leaders that were told to change the members.
  std::unique_ptr<pdchannel::PdChannel> second_channel_ = NewChannel();
  server::PdClientGrpc second_{second_channel_.get(), store_.clock()};
};

TEST_P(PdOrdersTest, FollowAHeartbeatThatWasRefusedWhileTheLeaseHadLapsed) {
  KeepReporting(1, /*first_lags=*/false);
  RemoveThirdVoter();
  ASSERT_EQ(std::exchange(ordered_, {}), std::set<uint64_t>{1});

  Host* const leader = Leader();
  pd::Member& member = leader->pd.member();
  const uint64_t term = member.store().leader_term();
  for (const auto& host : hosts_) {
    if (host.get() != leader) network_.Cut(&host->machine, &leader->machine);
  }
  ASSERT_TRUE(scheduler_.RunUntil([&] { return !member.cluster().serving(); }, seconds(5)));
  ordered_.clear();
  Report(2, /*first_lags=*/true);
  scheduler_.RunFor(milliseconds(50));
  network_.HealAll();
  scheduler_.RunFor(seconds(5));
  ASSERT_EQ(member.store().leader_term(), term);
  EXPECT_EQ(ordered_, std::set<uint64_t>{});

  KeepReporting(2, /*first_lags=*/false);
  EXPECT_EQ(ordered_, std::set<uint64_t>{2});
  EXPECT_EQ(violations_, "");
}

// Like any other new leader, a member that leads again knows only what is reported from then on.
TEST_P(PdOrdersTest, AreNotAuditedAgainstHeartbeatsOfAnEarlierTerm) {
  KeepReporting(2, /*first_lags=*/true);
  Host* const leader = Leader();
  MoveLeadershipTo(hosts_[leader == hosts_[0].get() ? 1 : 0].get());
  MoveLeadershipTo(leader);
  RemoveThirdVoter();
  EXPECT_EQ(ordered_, std::set<uint64_t>{});

  KeepReporting(1, /*first_lags=*/false);
  EXPECT_EQ(ordered_, std::set<uint64_t>{1});
  EXPECT_EQ(violations_, "");
}

INSTANTIATE_TEST_SUITE_P(Members, PdOrdersTest, testing::Values(3));

}  // namespace
}  // namespace tikv::sim
