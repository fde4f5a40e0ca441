#include "server/raftstore/testing/cluster.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <tuple>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/mem/mem_engine.h"
#include "server/codec/keys.h"
#include "server/raftstore/pipeline/records.h"
#include "server/raftstore/snapshot/chunks.h"
#include "server/raftstore/store/background.h"
#include "server/raftstore/store/recovery.h"
#include "server/raftstore/store/split_check.h"

namespace tikv::server {
namespace {

absl::Status WriteFirstRegion(engine::KvEngine* engine, const metapb::Region& region) {
  engine::WriteBatch batch;
  Applier::SaveRegion(region, raft_serverpb::PeerState::Normal, &batch);
  Applier::SaveApplyState(region.id(), kInitialApplyState, &batch);
  return engine->Write(&batch);
}

}  // namespace

bool ManualStrand::Run() {
  const bool any = !tasks_.empty();
  while (!tasks_.empty()) {
    Task task = std::move(tasks_.front());
    tasks_.pop_front();
    std::move(task)();
  }
  return any;
}

TestStore::TestStore(TestCluster* cluster, StoreId id, std::string dir)
    : cluster_(cluster),
      id_(id),
      dir_(std::move(dir)),
      engine_(engine::NewMemEngine(&cluster->fs)) {}

TestStore::~TestStore() { Stop(); }

void TestStore::Start() {
  random_ = std::make_unique<Random>(id_.value + 1000 * starts_++, "store");
  delegates_ = std::make_unique<ReadDelegates>(id_);
  auto log = raftlog::RaftLog::Open(
      &cluster_->fs, {.dir = dir_, .segment_bytes = 1 << 20, .cache_bytes = log_cache_bytes},
      Random(id_.value, "log"));
  CHECK_OK(log);
  log_ = *std::move(log);
  regions_ = std::make_unique<RegionMap>();
  pipeline_ = {.store = id_,
               .engine = engine_.get(),
               .log = log_.get(),
               .regions = regions_.get(),
               .metrics = &cluster_->metrics_,
               .clock = cluster_,
               .observers = &observers,
               .fatal = [this](const absl::Status& status) { fatal_ = status; },
               .files = &cluster_->fs,
               .scratch_dir = dir_};
  ReplicaObserver* observer = cluster_->observe ? cluster_->observe(id_.value) : &no_observer_;
  const auto replicas = RecoverReplicas(pipeline_, observer);
  CHECK_OK(replicas);
  log_writer_ = std::make_unique<LogWriter>(&pipeline_, &log_strand_);
  apply_worker_ = std::make_unique<ApplyWorker>(&pipeline_, &apply_strand_, log_writer_.get(),
                                                *Milestones::Load(0, *engine_, *log_));
  const RaftStoreConfig& config = own_config ? *own_config : cluster_->config;
  store_ = std::make_unique<Shard>(ShardOptions{.config = &config,
                                                .pipeline = &pipeline_,
                                                .log_writer = log_writer_.get(),
                                                .apply_workers = {apply_worker_.get()},
                                                .strand = &shard_strand_,
                                                .output = this,
                                                .random = random_.get(),
                                                .delegates = delegates_.get(),
                                                .admission = &admission,
                                                .log_reader = &background,
                                                .health = &health_.emplace(),
                                                .observer = observer,
                                                .handover_check = &cluster_->handover_check});
  for (const Applier& state : *replicas) CHECK_OK(store_->Load(state, cluster_->now));
  if (!replicas->empty()) store_->OnRestart(cluster_->now, vote_delay_);
  vote_delay_ = config.vote_delay();
  if (cluster_->hibernates_) store_->AllowHibernation();
}

void TestStore::Stop() {
  if (store_ != nullptr) {
    store_->FailEverything([] { return RegionError::FromMessage("stopped"); });
  }
  for (ManualStrand* strand : {&background, &shard_strand_, &log_strand_, &apply_strand_}) {
    strand->Clear();
  }
  store_.reset();
  log_.reset();
}

bool TestStore::Run() {
  bool moved = !hold_background && background.Run();
  for (bool more = !hold_rounds; more; moved |= more) {
    store_->Round(cluster_->now);
    more = !hold_apply && apply_strand_.Run();
    more |= !hold_log && log_strand_.Run();
    more |= shard_strand_.Run();
  }
  return moved;
}

void TestStore::Send(raft_serverpb::RaftMessage message) {
  if (!Hibernation::IsPing(message)) ++messages_sent;
  ExpectNothingHidden(message);
  cluster_->rewrite(&message);
  cluster_->network_.push_back({std::move(message), nullptr});
}

// A leader whose readers ask nobody has applied all that it tells others is committed: they may
// show it to readers of their own.
void TestStore::ExpectNothingHidden(const raft_serverpb::RaftMessage& message) {
  Peer* peer = store_->FindPeer(RegionId(message.region_id()));
  if (peer == nullptr || !peer->IsLeader()) return;
  RequestHeader header;
  header.region = RegionId(message.region_id());
  header.peer = peer->id();
  header.store = id_;
  header.version = peer->region().region_epoch().version();
  if (delegates_->Find(header, cluster_->now) == nullptr) return;
  const eraftpb::Message& inner = message.message();
  CHECK_LE(inner.commit(), peer->apply_state().applied)
      << "local readers of region " << message.region_id() << " miss what followers may show";
}

void TestStore::SendSnapshot(raft_serverpb::RaftMessage message,
                             std::shared_ptr<const engine::Snapshot> data) {
  raft_serverpb::RaftSnapshotData header;
  CHECK(header.ParseFromString(message.message().snapshot().data()));
  const uint64_t to = message.to_peer().store_id();
  const RegionId region(message.region_id());
  const PeerId peer(message.to_peer().id());
  ++snapshots_sent;
  bool ok = !fail_snapshots && !cluster_->drop(message) && cluster_->at(to).running() &&
            cluster_->at(to).store().MayTakeSnapshot(message);
  if (ok) {
    SnapshotReader reader(std::move(data), header.region().start_key(), header.region().end_key());
    SnapshotBuilder builder(&cluster_->at(to).engine(), &cluster_->fs,
                            fmt::format("{}-snap-{}", dir_, cluster_->next_snapshot_++),
                            header.region().start_key(), header.region().end_key());
    std::string chunk;
    while (*reader.Next(&chunk)) CHECK_OK(builder.Add(chunk));
    cluster_->network_.push_back({std::move(message), *builder.Finish()});
  }
  background.Post([this, region, peer, ok] { store_->OnSnapshotSent(region, peer, ok); });
}

bool TestStore::InSameZone(StoreId a, StoreId b) {
  const std::string& name = cluster_->at(a.value).zone;
  return !name.empty() && name == cluster_->at(b.value).zone;
}

void TestStore::HandOver(SplitChild child) {
  shard_strand_.Post([this, child = std::move(child)] { store_->AdoptChild(child); });
}

void TestStore::Notify(MergeNotice notice) {
  shard_strand_.Post([this, notice = std::move(notice)] { store_->OnMergeNotice(notice); });
}

void TestStore::Install(InstallTask task, Task done) {
  background.Post([this, task = std::move(task), done = std::move(done)]() mutable {
    CHECK_OK(InstallSnapshot(engine_.get(), task));
    std::move(done)();
  });
}

void TestStore::DeleteData(std::string start, std::string end, Task done) {
  background.Post([this, start, end, done = std::move(done)]() mutable {
    CHECK_OK(DeleteUserData(engine_.get(), start, end));
    std::move(done)();
  });
}

void TestStore::CheckSplit(SplitCheckTask task, Callback<SplitCheckResult> done) {
  background.Post([this, task = std::move(task), done = std::move(done)]() mutable {
    std::move(done)(RunSplitCheck(*engine_, cluster_->config, task));
  });
}

void TestStore::Checksum(ChecksumTask task, Callback<replicapb::ReplicaChecksum> done) {
  background.Post([this, task = std::move(task), done = std::move(done)]() mutable {
    std::move(done)(ComputeChecksum(task, nullptr, cluster_));
  });
}

void TestStore::SyncEngine(Task done) {
  background.Post([this, done = std::move(done)]() mutable {
    CHECK_OK(engine_->Sync());
    std::move(done)();
  });
}

void TestStore::ReportRegion(pdpb::RegionHeartbeatRequest heartbeat) {
  const uint64_t id = heartbeat.region().id();
  heartbeats[id] = std::move(heartbeat);
}

void TestStore::AskSplitIds(metapb::Region region, uint32_t count,
                            Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done) {
  std::vector<pdpb::SplitID> ids(count);
  for (pdpb::SplitID& id : ids) {
    id.set_new_region_id(cluster_->next_id++);
    for (int i = 0; i < region.peers_size(); ++i) id.add_new_peer_ids(cluster_->next_id++);
  }
  background.Post([ids, done = std::move(done)]() mutable { std::move(done)(ids); });
}

void TestStore::AskRegion(RegionId region, Callback<absl::StatusOr<metapb::Region>> done) {
  ++questions;
  background.Post([this, region, done = std::move(done)]() mutable {
    for (const metapb::Region& known : cluster_->ReportedRegions()) {
      if (known.id() == region.value) return std::move(done)(known);
    }
    std::move(done)(NotFound("no heartbeat has named it"));
  });
}

void TestStore::AskRegionAt(std::string key, Callback<absl::StatusOr<metapb::Region>> done) {
  background.Post([this, key = std::move(key), done = std::move(done)]() mutable {
    for (const metapb::Region& known : cluster_->ReportedRegions()) {
      if (InRange(key, known.start_key(), known.end_key())) return std::move(done)(known);
    }
    std::move(done)(NotFound("no heartbeat has named it"));
  });
}

std::vector<metapb::Region> TestCluster::ReportedRegions() const {
  std::vector<pdpb::RegionHeartbeatRequest> all;
  for (const auto& [id, store] : stores_) {
    if (!store->running()) continue;
    for (const auto& [region, heartbeat] : store->heartbeats) all.push_back(heartbeat);
  }
  std::ranges::stable_sort(all, std::greater(), [](const pdpb::RegionHeartbeatRequest& heartbeat) {
    return std::tuple(heartbeat.region().region_epoch().version(), heartbeat.term());
  });
  std::vector<metapb::Region> regions;
  for (const pdpb::RegionHeartbeatRequest& heartbeat : all) {
    const metapb::Region& older = heartbeat.region();
    const auto overlaps = [&](const metapb::Region& newer) {
      return InRange(older.start_key(), newer.start_key(), newer.end_key()) ||
             InRange(newer.start_key(), older.start_key(), older.end_key());
    };
    if (std::ranges::none_of(regions, overlaps)) regions.push_back(older);
  }
  return regions;
}

TestCluster::TestCluster(int stores, int replicas) {
  std::string dir = testing::TempDir() + "raftstore-XXXXXX";
  dir_ = mkdtemp(dir.data());
  metapb::Region region;
  region.set_id(1);
  region.mutable_region_epoch()->set_version(1);
  region.mutable_region_epoch()->set_conf_ver(1);
  for (int s = 1; s <= replicas; ++s) {
    auto* peer = region.add_peers();
    peer->set_id(100 + s);
    peer->set_store_id(s);
  }
  for (int s = 1; s <= stores; ++s) {
    auto store = std::make_unique<TestStore>(this, StoreId(s), dir_ + "/" + std::to_string(s));
    if (s <= replicas) CHECK_OK(WriteFirstRegion(&store->engine(), region));
    store->Start();
    stores_[s] = std::move(store);
  }
}

TestCluster::~TestCluster() {
  for (auto& [id, store] : stores_) EXPECT_TRUE(store->fatal().ok()) << store->fatal();
  stores_.clear();
  network_.clear();
  RemoveAll(&fs, dir_).IgnoreError();
}

bool TestCluster::Step() {
  bool moved = false;
  for (auto& [id, store] : stores_) {
    if (store->running()) moved |= store->Run();
  }
  std::deque<Delivery> network = std::move(network_);
  network_.clear();
  for (Delivery& delivery : network) {
    moved = true;
    const auto to = stores_.find(delivery.message.to_peer().store_id());
    if (to == stores_.end() || !to->second->running() || drop(delivery.message)) continue;
    to->second->store().OnMessage(std::move(delivery.message), std::move(delivery.files), now);
  }
  return moved || !network_.empty();
}

void TestCluster::Settle() {
  for (int i = 0; i < 1000 && Step(); ++i) {
  }
}

void TestCluster::Tick(int n) {
  for (int i = 0; i < n; ++i) {
    now = now + config.tick_interval;
    for (auto& [id, store] : stores_) {
      if (store->running()) store->store().Tick(now);
    }
    Settle();
  }
}

bool TestCluster::Until(const std::function<bool()>& done) {
  Settle();
  for (int i = 0; i < 200; ++i) {
    if (done()) return true;
    Tick();
  }
  return done();
}

uint64_t TestCluster::Leader(uint64_t region) {
  uint64_t leader = 0;
  EXPECT_TRUE(Until([&] {
    leader = 0;
    uint64_t term = 0;
    for (auto& [id, store] : stores_) {
      Peer* peer = store->running() ? store->store().FindPeer(RegionId(region)) : nullptr;
      if (peer == nullptr || !peer->IsLeader() || peer->term() < term) continue;
      if (!peer->raft().CommittedInTerm()) continue;
      leader = id;
      term = peer->term();
    }
    return leader != 0;
  })) << "no leader of region "
      << region;
  return leader;
}

RequestHeader TestCluster::Header(uint64_t store, uint64_t region) {
  RequestHeader header;
  header.region = RegionId(region);
  header.store = StoreId(store);
  if (Peer* peer = at(store).store().FindPeer(RegionId(region))) {
    header.peer = peer->id();
    header.version = peer->region().region_epoch().version();
    header.conf_ver = peer->region().region_epoch().conf_ver();
  }
  return header;
}

std::string TestCluster::PutAt(uint64_t store, RequestHeader header, const std::string& key,
                               const std::string& value) {
  WriteCommand command;
  command.Put(engine::Cf::kDefault, key, value);
  auto result = std::make_shared<std::string>("no answer");
  at(store).store().Write(header, std::move(command), [result](WriteResult r) {
    *result = r.error ? std::string(r.error.message()) : "";
  });
  Settle();
  if (*result == "no answer") Tick(3);
  return *result;
}

std::string TestCluster::Put(const std::string& key, const std::string& value, uint64_t region) {
  const uint64_t leader = Leader(region);
  return PutAt(leader, Header(leader, region), key, value);
}

std::string TestCluster::Stored(uint64_t store, const std::string& key) {
  std::string value;
  return *at(store).engine().Get(engine::Cf::kDefault, DataKey(key), &value) ? value : "-";
}

std::string TestCluster::Change(eraftpb::ConfChangeType type, uint64_t store, uint64_t region) {
  const uint64_t leader = Leader(region);
  Peer* peer = at(leader).store().FindPeer(RegionId(region));
  const metapb::Peer* existing = FindPeerOnStore(peer->region(), store);
  pdpb::RegionHeartbeatResponse order;
  order.set_region_id(region);
  *order.mutable_region_epoch() = peer->region().region_epoch();
  auto* change = order.mutable_change_peer();
  change->set_change_type(type);
  change->mutable_peer()->set_store_id(store);
  change->mutable_peer()->set_id(existing != nullptr ? existing->id() : next_id++);
  if (type == eraftpb::ConfChangeType::AddLearnerNode) {
    change->mutable_peer()->set_role(metapb::PeerRole::Learner);
  }
  const uint64_t before = peer->region().region_epoch().conf_ver();
  at(leader).store().OnPdOrder(order);
  Settle();
  Tick(3);
  return peer->region().region_epoch().conf_ver() > before ? "" : "refused";
}

std::vector<metapb::Region> TestCluster::Split(std::vector<std::string> keys, uint64_t region) {
  const uint64_t leader = Leader(region);
  auto regions = std::make_shared<std::vector<metapb::Region>>();
  at(leader).store().SplitRegion(Header(leader, region), std::move(keys),
                                 [regions](SplitResult result) {
                                   EXPECT_FALSE(result.error) << result.error.message();
                                   *regions = std::move(result.regions);
                                 });
  Settle();
  Tick();
  return *regions;
}

void TestCluster::OrderMerge(uint64_t source, uint64_t target) {
  Shard& leader = at(Leader(source)).store();
  pdpb::RegionHeartbeatResponse order;
  order.set_region_id(source);
  *order.mutable_region_epoch() = leader.FindPeer(RegionId(source))->region().region_epoch();
  *order.mutable_merge()->mutable_target() = leader.FindPeer(RegionId(target))->region();
  leader.OnPdOrder(order);
}

void TestCluster::AllowHibernation() {
  hibernates_ = true;
  for (auto& [id, store] : stores_) {
    if (store->running()) store->store().AllowHibernation();
  }
}

void TestCluster::Isolate(uint64_t store) {
  drop = [store](const raft_serverpb::RaftMessage& message) {
    return message.from_peer().store_id() == store || message.to_peer().store_id() == store;
  };
}

}  // namespace tikv::server
