#include "server/raftstore/store/raft_store.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "server/raftstore/store/recovery.h"
#include "server/raftstore/store/shard_runner.h"
#include "server/raftstore/store/store_services.h"
#include "server/raftstore/transport/raft_service.h"

namespace tikv::server {
namespace {

RegionError Closing() { return RegionError::FromMessage("TiKV is Closing"); }
constexpr Duration kReadPatience = std::chrono::minutes(1);

// Has one shard after the other add to `items`.
template <class Item>
void CollectFromShards(StoreServices* services, void (Shard::*add)(std::vector<Item>*),
                       Callback<std::vector<Item>> done, size_t shard = 0,
                       std::vector<Item> items = {}) {
  if (shard == services->runners.size()) return std::move(done)(std::move(items));
  services->runners[shard]->Post(
      [services, add, shard, items = std::move(items), done = std::move(done)]() mutable {
        (services->runners[shard]->shard().*add)(&items);
        CollectFromShards<Item>(services, add, std::move(done), shard + 1, std::move(items));
      });
}

}  // namespace

RaftStore::RaftStore(RaftStoreOptions options)
    : services_(std::make_unique<StoreServices>(std::move(options))),
      options_(services_->options) {}

RaftStore::~RaftStore() {
  for (const auto& runner : services_->runners) runner->shard().FailEverything(&Closing);
}

const RaftStoreStats& RaftStore::stats() const { return services_->stats; }

RegionMap* RaftStore::region_map() { return &services_->regions; }

absl::Status RaftStore::Start(const CommitRule& rule) {
  StoreServices& s = *services_;
  CHECK(s.runners.empty());
  RETURN_IF_ERROR(SnapshotReceiver::CleanFolder(options_.fs, options_.config.snapshot_dir));
  ASSIGN_OR_RETURN(const auto replicas, RecoverReplicas(s.pipeline, s.observer));
  for (Executor* strand : options_.apply_workers) {
    ASSIGN_OR_RETURN(const Milestones milestones,
                     Milestones::Load(s.apply_workers.size(), *options_.engine, *options_.log));
    s.apply_workers.push_back(
        std::make_unique<ApplyWorker>(&s.pipeline, strand, &s.log_writer, milestones));
  }
  for (size_t i = 0; i < options_.shards.size(); ++i) {
    s.runners.push_back(std::make_unique<ShardRunner>(&s, i));
    s.runners.back()->shard().SetCommitRule(rule);
  }
  ASSIGN_OR_RETURN(const Duration last_vote_delay, RecordVoteDelay());
  const MonotonicTime now = options_.clock->Now();
  for (const Applier& state : replicas) {
    RETURN_IF_ERROR(s.RunnerOf(RegionId(state.region().id())).shard().Load(state, now));
  }
  LOG_INFO(options_.logger, "raftstore recovered", {"regions", replicas.size()});
  for (const auto& runner : s.runners) {
    if (!replicas.empty() || last_vote_delay > options_.config.vote_delay())
      runner->shard().OnRestart(now, last_vote_delay);
    runner->PublishCounts();
  }
  // Only now: a shard that runs may post to the others.
  for (const auto& runner : s.runners) runner->Start();
  started_ = true;
  ListenToPd();
  return absl::OkStatus();
}

absl::StatusOr<Duration> RaftStore::RecordVoteDelay() {
  ASSIGN_OR_RETURN(const auto recorded, ReadVoteDelay(*options_.engine));
  const auto own = options_.config.vote_delay();
  const auto longest = std::max({recorded, own, options_.last_vote_delay});
  if (longest != recorded) RETURN_IF_ERROR(WriteVoteDelay(longest, options_.engine));
  if (longest > own) {
    // If this fails, the next start waits longer than it needs to.
    options_.install_thread->PostAfter(
        longest, [this, own] { WriteVoteDelay(own, options_.engine).IgnoreError(); });
  }
  return longest;
}

void RaftStore::Reconfigure(const RaftStoreConfig& config) {
  for (const auto& runner : services_->runners) runner->Reconfigure(config);
  services_->ConfigureSnapshots(config);
}

void RaftStore::SetSnapshotShare(double share) { services_->SetSnapshotShare(share); }

uint64_t RaftStore::snapshot_rate() const { return services_->snapshot_rate(); }

void RaftStore::EnableFeatures(int format) {
  services_->snapshot_sender.AllowCompression(format >= kSnapshotCompressionFormat);
  services_->PostToAll([format](Shard& shard) {
    if (format >= kHibernationFormat) shard.AllowHibernation();
    if (format >= kSnapshotDelegationFormat) shard.AllowSnapshotDelegation();
    if (format >= kApplyUnpersistedFormat) shard.AllowApplyUnpersisted();
    if (format >= kCommandKindFormat) shard.AllowCommandKinds();
    if (format >= kReplicaCheckFormat) shard.replica_check().Allow();
  });
}

void RaftStore::SetCommitRule(const CommitRule& rule) {
  services_->PostToAll([rule](Shard& shard) { shard.SetCommitRule(rule); });
}

void RaftStore::SetDiskUsage(DiskUsage usage, bool room_to_reclaim) {
  services_->snapshot_receiver->Refuse(usage == DiskUsage::kAlreadyFull);
  services_->PostToAll([=](Shard& shard) { shard.SetDiskUsage(usage, room_to_reclaim); });
}

void RaftStore::OnDataShrunk(std::vector<KeyRange> ranges) {
  services_->PostToAll([ranges = std::move(ranges)](Shard& shard) {
    for (const KeyRange& range : ranges) shard.OnDataShrunk(range.start, range.end);
  });
}

void RaftStore::SetHandoverCheck(HandoverCheck check) {
  for (const auto& runner : services_->runners) runner->SetHandoverCheck(check);
}

void RaftStore::ListenToPd() {
  CHECK(started_) << "an order would find no shard";
  options_.pd->SetRegionHeartbeatHandler(
      [this](const pdpb::RegionHeartbeatResponse& order) {
        ShardRunner& runner = services_->RunnerOf(RegionId(order.region_id()));
        runner.Post([&runner, order] { runner.shard().OnPdOrder(order); });
      },
      [this] { services_->PostToAll([](Shard& shard) { shard.OnPdReconnected(); }); });
}

void RaftStore::RegisterServices(rpc::Server* server) {
  RaftServiceSinks sinks;
  sinks.snapshots = services_->snapshot_receiver;
  sinks.sent = [this](WallTime when) {
    const double delay = std::chrono::duration<double>(options_.clock->Wall() - when).count();
    if (delay >= 0) services_->metrics.message_delay.Observe(delay);
  };
  sinks.messages = [this](std::vector<raft_serverpb::RaftMessage> messages) {
    OnMessages(std::move(messages));
  };
  RegisterRaftService(server, options_.store, std::move(sinks), options_.logger);
}

// Also while closing: the others may need this store's votes to the last.
void RaftStore::OnMessages(std::vector<raft_serverpb::RaftMessage> messages) {
  services_->metrics.message_batch.Observe(static_cast<double>(messages.size()));
  const auto& runners = services_->runners;
  if (runners.size() == 1) return Deliver(runners.front().get(), std::move(messages));
  std::vector<std::vector<raft_serverpb::RaftMessage>> by_shard(runners.size());
  const raft_serverpb::RaftMessage* ping = nullptr;  // A batch is from one store: the last counts.
  for (raft_serverpb::RaftMessage& message : messages) {
    if (Hibernation::IsPing(message)) {
      ping = &message;
    } else {
      by_shard[ShardOf(RegionId(message.region_id()), runners.size())].push_back(
          std::move(message));
    }
  }
  for (size_t i = 0; i < runners.size(); ++i) {
    if (ping != nullptr) by_shard[i].push_back(*ping);
    if (!by_shard[i].empty()) Deliver(runners[i].get(), std::move(by_shard[i]));
  }
}

void RaftStore::Deliver(ShardRunner* runner, std::vector<raft_serverpb::RaftMessage> messages) {
  size_t bytes = 0;
  for (const auto& message : messages) bytes += message.ByteSizeLong();
  if (!runner->Reserve(bytes)) {  // Lost, as on a bad network.
    return services_->metrics.rejected_messages.Add(messages.size());
  }
  services_->stats.messages_received += messages.size();
  runner->PostReserved(bytes, [this, runner, messages = std::move(messages)]() mutable {
    const MonotonicTime now = options_.clock->Now();
    for (auto& message : messages) runner->shard().OnMessage(std::move(message), nullptr, now);
  });
}

RegionError RaftStore::Admit(ShardRunner* runner, const RequestHeader& header, size_t bytes) const {
  if (services_->failed()) return Closing();
  // Who waited here would wait as long as the shard does, instead of asking for the new leader.
  if (runner->StandsStill(header.begin)) return RegionError::NotLeader(header.region, nullptr);
  return runner->Reserve(bytes) ? RegionError() : options_.admission->Reject(Overload::kRaftInbox);
}

bool RaftStore::TryLocalRead(const RequestHeader& header, ReadMode mode, RegionView* view) {
  StoreServices& s = *services_;
  std::shared_ptr<const RegionRange> range = s.delegates.Find(header, options_.clock->Now());
  if (range == nullptr) {
    s.metrics.local_read_rejects.Add();
    return false;
  }
  std::shared_ptr<const engine::Snapshot> snapshot;
  if (mode == ReadMode::kSnapshot) {
    // After the check: an earlier one may lack what another leader wrote before this one's lease
    // began.  And checked again: the region may have been cut or deleted in between.
    snapshot = options_.engine->GetSnapshot();
    if (!range->current.load(std::memory_order_acquire)) return false;
  }
  s.observer->OnRead(range->id, range->peer, true);
  s.metrics.local_reads.Add();
  const engine::Reader* reader = options_.engine;
  if (snapshot != nullptr) reader = snapshot.get();
  *view = RegionView(std::move(range), reader, std::move(snapshot));
  return true;
}

void RaftStore::AsyncRead(const RequestHeader& header, Callback<ReadResult> done) {
  ShardRunner* runner = &services_->RunnerOf(header.region);
  if (RegionError error = Admit(runner, header, 0)) return std::move(done)({std::move(error), {}});
  ++services_->stats.reads;
  if (header.replica_read) services_->metrics.follower_reads_asked.Add();
  if (header.stale_read) services_->metrics.stale_reads_asked.Add();
  runner->PostReserved(
      0, [this, runner, header = RequestHeader(header), done = std::move(done)]() mutable {
        const MonotonicTime now = options_.clock->Now();
        // An index that never comes must not be waited for forever.
        header.deadline = std::min(header.deadline, now + kReadPatience);
        if (now > header.deadline) {
          return std::move(done)({RegionError::ServerIsBusy("deadline is exceeded"), {}});
        }
        runner->shard().Read(header, now, std::move(done));
      });
}

void RaftStore::AsyncWrite(const RequestHeader& header, WriteCommand command,
                           Callback<WriteResult> done) {
  CHECK(!command.empty());
  if (RegionError error = options_.admission->AdmitWrite()) {
    return std::move(done)({std::move(error), 0});
  }
  ShardRunner* runner = &services_->RunnerOf(header.region);
  const size_t bytes = command.byte_size();
  if (RegionError error = Admit(runner, header, bytes)) {
    return std::move(done)({std::move(error), 0});
  }
  RaftStoreStats& stats = services_->stats;
  ++stats.writes;
  stats.bytes_written += bytes;
  stats.keys_written += command.operations();
  runner->PostReserved(bytes, [this, runner, header = RequestHeader(header),
                               command = std::move(command), done = std::move(done)]() mutable {
    const MonotonicTime now = options_.clock->Now();
    if (header.begin == MonotonicTime()) header.begin = now;
    services_->metrics.ObserveArrival(now - header.begin);
    if (now > header.deadline) {
      return std::move(done)(
          {RegionError::ServerIsBusy("deadline is exceeded"), 0, {.proposed = now}});
    }
    runner->shard().Write(header, std::move(command), std::move(done));
  });
}

void RaftStore::SetFlashback(const RequestHeader& header, bool frozen, Callback<WriteResult> done) {
  ShardRunner* runner = &services_->RunnerOf(header.region);
  if (RegionError error = Admit(runner, header, 0)) return std::move(done)({std::move(error), 0});
  runner->PostReserved(0, [runner, header, frozen, done = std::move(done)]() mutable {
    runner->shard().SetFlashback(header, frozen, std::move(done));
  });
}

void RaftStore::Subscribe(RegionObserver* observer) { services_->observers.Add(observer); }

void RaftStore::SetReadFencer(ReadFencer* fencer) { services_->observers.SetFencer(fencer); }

void RaftStore::CollectPositions(Callback<std::vector<ReplicaPosition>> done) {
  CollectFromShards<ReplicaPosition>(services_.get(), &Shard::CollectPositions, std::move(done));
}

void RaftStore::CollectLeaderViews(Callback<std::vector<replicapb::LeaderView>> done) {
  CollectFromShards<replicapb::LeaderView>(services_.get(), &Shard::CollectLeaderViews,
                                           std::move(done));
}

void RaftStore::CheckReplicas(RegionId region,
                              Callback<absl::StatusOr<replicapb::CheckResponse>> done) {
  ShardRunner& runner = services_->RunnerOf(region);
  if (!runner.Reserve(0)) return std::move(done)(Unavailable("the store is busy"));
  runner.PostReserved(0, [&runner, region, done = std::move(done)]() mutable {
    runner.shard().replica_check().Start(region, std::move(done));
  });
}

bool RaftStore::CaughtUp() const {
  return std::ranges::all_of(services_->runners, &ShardRunner::caught_up);
}

bool RaftStore::IsSlow() const { return services_->health.slow().has_value(); }

// Always by the same shard, which keeps them in order.
void RaftStore::SendToStores(std::vector<StoreMessage> messages) {
  if (messages.empty()) return;
  ShardRunner& runner = *services_->runners.front();
  runner.Post([&runner, messages = std::move(messages)]() mutable {
    for (StoreMessage& message : messages) runner.shard().SendToStore(std::move(message));
  });
}

void RaftStore::SplitRegion(const RequestHeader& header, std::vector<std::string> keys,
                            Callback<SplitResult> done) {
  ShardRunner* runner = &services_->RunnerOf(header.region);
  size_t bytes = 0;
  for (const std::string& key : keys) bytes += key.size();
  if (RegionError error = Admit(runner, header, bytes)) {
    return std::move(done)({std::move(error), {}});
  }
  runner->PostReserved(bytes,
                       [runner, header, keys = std::move(keys), done = std::move(done)]() mutable {
                         runner->shard().SplitRegion(header, std::move(keys), std::move(done));
                       });
}

void RaftStore::CountRegionsFrom(size_t shard, size_t count, Callback<size_t> done) {
  if (shard == services_->runners.size()) return std::move(done)(count);
  services_->runners[shard]->PostView([this, shard, count, done = std::move(done)]() mutable {
    CountRegionsFrom(shard + 1, count + services_->runners[shard]->shard().region_count(),
                     std::move(done));
  });
}

void RaftStore::ExecuteRecoveryPlan(const pdpb::RecoveryPlan& plan) {
  services_->PostToAll([plan](Shard& shard) { shard.unsafe_recovery().Execute(plan); });
}

void RaftStore::ReportReplicasFrom(size_t shard, pdpb::StoreReport report,
                                   Callback<std::optional<pdpb::StoreReport>> done) {
  CHECK_LE(shard, services_->runners.size());
  if (shard == services_->runners.size()) {
    // PD would take a range that is between two shards for lost.
    const RegionMap& map = services_->regions;
    const bool whole =
        std::cmp_equal(map.Intersecting("", "").size(), report.peer_reports_size()) &&
        std::ranges::all_of(report.peer_reports(), [&](const pdpb::PeerReport& peer) {
          return map.Holds(peer.region_state().region());
        });
    return std::move(done)(whole ? std::optional(std::move(report)) : std::nullopt);
  }
  services_->runners[shard]->PostView(
      [this, shard, report = std::move(report), done = std::move(done)]() mutable {
        services_->runners[shard]->shard().unsafe_recovery().Report(&report);
        ReportReplicasFrom(shard + 1, std::move(report), std::move(done));
      });
}

void RaftStore::ListRegions(Callback<std::vector<RegionId>> done) {
  CollectRegions(0, {}, std::move(done));
}

void RaftStore::CollectRegions(size_t shard, std::vector<RegionId> ids,
                               Callback<std::vector<RegionId>> done) {
  CHECK_LE(shard, services_->runners.size());
  if (shard == services_->runners.size()) return std::move(done)(std::move(ids));
  services_->runners[shard]->PostView(
      [this, shard, ids = std::move(ids), done = std::move(done)]() mutable {
        const std::vector<RegionId> more = services_->runners[shard]->shard().Regions();
        const auto middle = ids.insert(ids.end(), more.begin(), more.end());
        std::inplace_merge(ids.begin(), middle, ids.end());
        CollectRegions(shard + 1, std::move(ids), std::move(done));
      });
}

void RaftStore::DescribeRegion(RegionId region, Callback<absl::StatusOr<RegionDetails>> done) {
  ShardRunner& runner = services_->RunnerOf(region);
  runner.PostView([&runner, region, done = std::move(done)]() mutable {
    std::move(done)(runner.shard().Describe(region));
  });
}

void RaftStore::RaftEntry(RegionId region, uint64_t index,
                          Callback<absl::StatusOr<eraftpb::Entry>> done) {
  options_.background->Post([this, region, index, done = std::move(done)]() mutable {
    std::move(done)(ReadStoredEntry(*options_.log, region.value, index));
  });
}

void RaftStore::HandLeadersOver(Callback<> done) {
  if (!started_) return std::move(done)();
  struct Join {
    std::atomic<size_t> left;
    Callback<> done;
  };
  auto join = std::make_shared<Join>();
  join->left = services_->runners.size();
  join->done = std::move(done);
  for (const auto& runner : services_->runners) {
    runner->HandLeadersOver([join] {
      if (--join->left == 0) std::move(join->done)();
    });
  }
}

}  // namespace tikv::server
