#include "pd/cluster/cluster.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/engine.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "pd/cluster/format.h"
#include "pd/core/json.h"

namespace tikv::pd {
namespace {

absl::Status NotLeader() { return Unavailable("not leader"); }

std::map<std::string, std::string> LabelsOf(const StoreInfo& store) {
  std::map<std::string, std::string> labels;
  for (const metapb::StoreLabel& label : store.meta.labels()) labels[label.key()] = label.value();
  return labels;
}

std::optional<StoreInfo> CopyOfStore(const ClusterState& state, StoreId id) {
  const StoreInfo* store = state.stores.Find(id);
  return store == nullptr ? std::nullopt : std::optional(*store);
}

}  // namespace

Cluster::Cluster(const Host& host, std::unique_ptr<RegionCache> cache)
    : host_(host),
      cache_(std::move(cache)),
      writer_(host.meta, host.executor,
              [this](uint64_t) { host_.executor->Post([this] { Restore(); }); }),
      wall_ahead_nanos_(host.clock->Wall().nanos - host.clock->Now().nanos),
      random_(host.seed, "pd-cluster") {
  if (host_.metrics != nullptr) metrics_ = std::make_unique<ClusterMetrics>(host_.metrics);
}

Cluster::~Cluster() = default;

std::unique_ptr<Cluster> Cluster::Open(const Host& host, const meta::EngineFactory& new_engine) {
  std::unique_ptr<RegionCache> cache;
  auto engine = new_engine(JoinPath(host.data_dir, "region-meta"));
  if (engine.ok()) {
    cache = std::make_unique<RegionCache>(*std::move(engine));
  } else if (host.report) {
    host.report("continuing without the region cache", Message(engine.status()));
  }
  auto cluster = std::make_unique<Cluster>(host, std::move(cache));
  host.meta->AddLeaderListener(cluster.get());
  return cluster;
}

int64_t Cluster::NowMs() const {
  return (host_.clock->Now().nanos + wall_ahead_nanos_.load(std::memory_order_relaxed)) / 1'000'000;
}

bool Cluster::serving() const {
  const uint64_t term = term_.load(std::memory_order_acquire);
  return term != 0 && host_.meta->IsLeader();
}

std::string Cluster::trouble() const {
  std::lock_guard lock(mu_);
  return trouble_;
}

void Cluster::Refuse(absl::Status why, Done done) {
  WhenDurable([why = std::move(why), done = std::move(done)](absl::Status s) mutable {
    std::move(done)(s.ok() ? std::move(why) : std::move(s));
  });
}

ClusterView Cluster::View() {
  return {state_.regions,
          state_.stores,
          state_.config,
          state_.rules,
          NowMs(),
          &random_,
          [this] {
            auto id = state_.ids.TryTake(1);
            ExtendIds();
            return id.value_or(0);
          },
          metrics_.get(),
          state_.api_v2() ? &state_.keyspaces : nullptr,
          &state_.labels,
          &state_.hot,
          state_.leader_since_ms,
          state_.format};
}

void Cluster::Bootstrap(const metapb::Store& store, const metapb::Region& region, Done done) {
  const uint64_t term = term_;
  if (term == 0) return std::move(done)(NotLeader());
  {
    std::lock_guard lock(mu_);
    if (bootstrapping_) {
      // Told only once the other's cluster stands: who hears "already" asks for it at once.
      bootstrap_losers_.push_back(std::move(done));
      return;
    }
    if (state_.bootstrapped) {
      return std::move(done)(AlreadyExists("cluster is already bootstrapped"));
    }
    bootstrapping_ = true;
  }
  metapb::Cluster cluster;
  cluster.set_id(cluster_id());
  cluster.set_max_peer_count(
      With([](ClusterState& s) { return s.config.replication().max_replicas; }));
  metapb::Store first = store;
  first.set_state(metapb::Up);
  first.set_node_state(metapb::Serving);
  first.set_last_heartbeat(NowMs() * 1'000'000);
  const int64_t now_s = NowMs() / 1000;
  meta::Txn txn;
  txn.leader_term = term;
  txn.when.push_back(meta::Compare::Missing(keys_->Cluster()));
  txn.then = {meta::Op::Put(keys_->Cluster(), cluster.SerializeAsString()),
              meta::Op::Put(keys_->BootstrapTime(), std::to_string(now_s)),
              meta::Op::Put(keys_->Store(store.id()), first.SerializeAsString()),
              meta::Op::Put(keys_->Region(region.id()), region.SerializeAsString())};
  host_.meta->Commit(
      std::move(txn), [this, term, cluster, first, region, now_s,
                       done = std::move(done)](absl::StatusOr<meta::TxnResult> result) mutable {
        std::unique_lock lock(mu_);
        bootstrapping_ = false;
        std::vector<Done> losers = std::move(bootstrap_losers_);
        bootstrap_losers_.clear();
        absl::Status status = result.status();
        if (status.ok() && !result->succeeded) {
          status = AlreadyExists("cluster is already bootstrapped");
        } else if (status.ok() && term_ != term) {
          status = NotLeader();
        }
        if (status.ok()) Founded(cluster, first, region, now_s);
        lock.unlock();
        for (Done& loser : losers) {
          std::move(loser)(status.ok() ? AlreadyExists("cluster is already bootstrapped") : status);
        }
        std::move(done)(status);
      });
}

void Cluster::Founded(const metapb::Cluster& cluster, const metapb::Store& first,
                      const metapb::Region& region, int64_t now_s) {
  state_.meta = cluster;
  state_.bootstrap_time_s = now_s;
  state_.keyspaces.SetBootstrapTime(now_s);
  CreatePreallocatedKeyspaces();
  state_.stores.Load(first);
  auto info = std::make_shared<RegionInfo>();
  info->meta = region;
  if (cache_ != nullptr) cache_->Save(info);
  {
    std::lock_guard routing(routing_mu_);
    state_.regions.Put(std::move(info));
  }
  state_.bootstrapped = true;
  bootstrapped_ = true;
}

void Cluster::AllocIds(uint64_t count, IdAllocator::Done done) {
  constexpr uint64_t kMaxCount = 1'000'000;
  if (count > kMaxCount) return std::move(done)(InvalidArgument("count {} is too large", count));
  std::optional<uint64_t> last;
  {
    std::lock_guard lock(mu_);
    // Checked under the lock: whoever waits when leadership ends is told so by Unload.
    if (term_ != 0) {
      last = state_.ids.TryTake(count);
      if (!last) {
        state_.ids.Wait(count, std::move(done));
        ExtendIds();
        return;
      }
      ExtendIds();
    }
  }
  last ? std::move(done)(*last) : std::move(done)(NotLeader());
}

void Cluster::ExtendIds() {
  auto bound = state_.ids.BoundToPersist();
  if (!bound) return;
  std::string value;
  PutBig64(&value, *bound);
  const uint64_t term = term_;
  writer_.Write(term, {meta::Op::Put(keys_->AllocId(), value)},
                [this, term, bound = *bound](absl::Status s) {
                  // The waiting callbacks answer calls; they do not come back here.
                  std::lock_guard lock(mu_);
                  if (term_ != term) return;
                  if (!s.ok()) return state_.ids.Fail(s);
                  state_.ids.OnPersisted(bound);
                  ExtendIds();  // Some may wait for more than this bound gave.
                });
}

void Cluster::PersistStore(const StoreInfo& store, Done done) {
  writer_.Write(term_,
                {meta::Op::Put(keys_->Store(store.meta.id()), store.meta.SerializeAsString())},
                std::move(done));
}

void Cluster::PersistDrState() {
  const std::string record = state_.dr.Record();
  writer_.Write(term_, {meta::Op::Put(keys_->DrState(), record)},
                [this, record](const absl::Status& s) {
                  if (s.ok()) Warn({"the replication state has changed: " + record});
                });
}

void Cluster::NoticeLabels(const StoreInfo& before, const StoreInfo& after) {
  if (LabelsOf(before) != LabelsOf(after)) state_.patrol.Recheck();
  const Site site = state_.config.dr().SiteOf(after);
  if (site == state_.config.dr().SiteOf(before)) return;
  // On Kubernetes a new store gets its labels late.  No commit has taken it for a DR copy.
  const bool joins = site == Site::kDr && state_.prepared &&
                     state_.regions.OfStore(after.id()).region_count() == 0;
  if (!joins && state_.dr.Reannounce(state_.DrView(NowMs()))) PersistDrState();
}

meta::Op Cluster::ConfigOp() const {
  return meta::Op::Put(keys_->Config(), state_.config.Serialize());
}

void Cluster::RaiseClusterVersion() {
  auto lowest = state_.stores.LowestVersion();
  if (!lowest || !(state_.config.cluster_version() < *lowest)) return;
  if (state_.config.SetClusterVersion(lowest->Text()).ok()) {
    writer_.Write(term_, {ConfigOp()}, nullptr);
  }
}

void Cluster::RaiseFormat(int in_use) {
  if (state_.format >= kCurrentFormat) return;
  const int next = std::max(NextFormat(state_, host_.meta->Members()), in_use);
  if (next == state_.format) return;
  const int before = std::exchange(state_.format, next);
  writer_.Write(term_, {meta::Op::Put(keys_->Format(), std::to_string(next))},
                [this, before, next](const absl::Status& s) {
                  if (!s.ok() || before == 0) return;
                  Warn({fmt::format(
                      "the cluster format has risen from {} to {}: older servers are now refused",
                      before, next)});
                });
}

void Cluster::PutStore(const metapb::Store& store, Done done) {
  absl::Status refused;
  {
    std::lock_guard lock(mu_);
    const auto before = CopyOfStore(state_, StoreId(store.id()));
    const absl::Status fits = CheckStoreFormat(state_, store);
    auto put = !fits.ok() ? fits
                          : state_.stores.Put(store, state_.config.cluster_version(), NowMs(),
                                              state_.config.replication().label_rule());
    if (put.ok()) {
      state_.patrol.Hurry();
      if (before) NoticeLabels(*before, **put);
      RaiseClusterVersion();
      PersistStore(**put, std::move(done));
      RaiseFormat();
      return;
    }
    refused = put.status();
  }
  if (IsServerTooOld(refused)) Warn({std::string(Message(refused))});
  Refuse(std::move(refused), std::move(done));
}

absl::Status Cluster::StoreHeartbeat(const pdpb::StoreHeartbeatRequest& request,
                                     pdpb::StoreHeartbeatResponse* reply) {
  const MonotonicTime begin = host_.clock->Now();
  std::unique_lock lock(mu_);
  const int64_t now = NowMs();
  StoreInfo* s = state_.stores.FindMutable(StoreId(request.stats().store_id()));
  if (s == nullptr) RETURN_IF_ERROR(AskToRegisterAgain(StoreId(request.stats().store_id())));
  // In dr-auto-sync, most heartbeats only repeat the last statistics.
  const bool repeats =
      s != nullptr && request.has_dr_autosync_status() &&
      s->stats.interval().end_timestamp() == request.stats().interval().end_timestamp();
  RETURN_IF_ERROR(state_.stores.Heartbeat(request.stats(), now));
  CHECK(s != nullptr);
  if (!repeats) state_.hot.OnStoreHeartbeat(request.stats(), state_.regions);
  s->stats.clear_peer_stats();  // Clients that ask for the store have no use for them.
  auto stream = streams_.find(request.stats().store_id());
  if (stream != streams_.end() && stream->second == nullptr) streams_.erase(stream);  // It lives.
  // The next leader starts from the saved time, which must not make a living store look down.
  const int64_t save_every_ms =
      std::min(kPersistHeartbeatMs, state_.config.schedule().max_store_down_ms / 3);
  if (now - s->persisted_heartbeat_ms > save_every_ms) {
    s->persisted_heartbeat_ms = now;
    PersistStore(*s, nullptr);
  }
  if (state_.dr.OnStoreHeartbeat(state_.DrView(now), request)) PersistDrState();
  *reply->mutable_replication_status() = state_.dr.Status(state_.DrView(now));
  reply->set_cluster_version(state_.config.cluster_version().Text());
  // A member that was forced to go on alone may have missed the last raise.
  if (std::cmp_greater(request.cluster_format(), state_.format) &&
      std::cmp_less_equal(request.cluster_format(),
                          std::min(kCurrentFormat, s->format_version()))) {
    RaiseFormat(static_cast<int>(request.cluster_format()));
  }
  reply->set_cluster_format(state_.usable_format());
  reply->set_state(s->meta.node_state());
  const bool was_recovering = state_.recovery.halts_scheduling();
  if (state_.recovery.state() == UnsafeRecovery::State::kRunning) AdvanceRecovery(request, reply);
  if (metrics_ != nullptr) {
    const Duration took = host_.clock->Now() - begin;
    metrics_->Of(*s).store_heartbeat->Observe(std::chrono::duration<double>(took).count());
  }
  if (was_recovering && !state_.recovery.halts_scheduling()) {
    lock.unlock();
    EndStreams();  // A forced split may have displaced regions from the routing table.
  }
  return absl::OkStatus();
}

void Cluster::ChangeStore(StoreId id, std::function<absl::Status(ClusterState&)> change,
                          Done done) {
  absl::Status s;
  {
    std::lock_guard lock(mu_);
    const auto before = CopyOfStore(state_, id);
    s = term_ == 0 ? NotLeader() : change(state_);
    const StoreInfo* store = state_.stores.Find(id);
    if (s.ok() && store != nullptr) {
      state_.patrol.Hurry();
      if (before) NoticeLabels(*before, *store);
      std::vector<meta::Op> ops = {
          meta::Op::Put(keys_->Store(id.value), store->meta.SerializeAsString()),
          meta::Op::Put(keys_->LeaderWeight(id.value), fmt::format("{}", store->leader_weight)),
          meta::Op::Put(keys_->RegionWeight(id.value), fmt::format("{}", store->region_weight)),
          ConfigOp()};
      writer_.Write(term_, std::move(ops), std::move(done));
      return;
    }
  }
  Refuse(std::move(s), std::move(done));
}

void Cluster::RemoveTombstones(Done done) {
  auto occupied = std::make_shared<std::string>();
  Change(
      [this, occupied](ClusterState& state) -> absl::StatusOr<std::vector<meta::Op>> {
        if (state.loading) return Unavailable("regions are still being loaded");
        std::vector<StoreId> gone;
        for (const auto& [id, s] : state.stores.all()) {
          if (!s.removed()) continue;
          if (state.regions.OfStore(s.id()).region_count() > 0) {
            *occupied += fmt::format("{}{}", occupied->empty() ? "" : ", ", id);
          } else {
            gone.push_back(s.id());
          }
        }
        std::vector<meta::Op> ops;
        for (StoreId id : gone) {
          if (ops.size() >= 60) break;  // The rest at the next call.
          state.stores.Erase(id);
          state.config.RemoveStoreLimit(id);
          state.min_resolved_ts.Forget(id);
          ops.push_back(meta::Op::Delete(keys_->Store(id.value)));
        }
        ops.push_back(ConfigOp());
        return ops;
      },
      [occupied, done = std::move(done)](absl::Status s) mutable {
        if (s.ok() && !occupied->empty()) {
          s = FailedPrecondition("failed stores: {}: tombstone store still has regions", *occupied);
        }
        std::move(done)(std::move(s));
      });
}

void Cluster::Change(
    const std::function<absl::StatusOr<std::vector<meta::Op>>(ClusterState&)>& change, Done done) {
  absl::Status s;
  {
    std::lock_guard lock(mu_);
    auto ops = term_ == 0 ? absl::StatusOr<std::vector<meta::Op>>(NotLeader()) : change(state_);
    if (ops.ok() && !ops->empty()) {
      writer_.Write(term_, *std::move(ops), std::move(done));
      return;
    }
    s = ops.status();
  }
  Refuse(std::move(s), std::move(done));
}

void Cluster::ChangeConfig(const std::function<absl::Status(Config&)>& change, Done done) {
  Change([&](ClusterState&) { return UpdateConfig(change); }, std::move(done));
}

absl::StatusOr<std::vector<meta::Op>> Cluster::UpdateConfig(
    const std::function<absl::Status(Config&)>& change) {
  Config next = state_.config;
  RETURN_IF_ERROR(change(next));
  ASSIGN_OR_RETURN(const RuleTable::GroupIds groups, state_.rules.Follow(next.replication()));
  state_.patrol.Hurry();
  for (const char* section : {"replication", "label-property"}) {
    if (next.Section(section) != state_.config.Section(section)) state_.patrol.Recheck();
  }
  state_.config = next;
  std::vector<meta::Op> ops = {ConfigOp()};
  if (state_.dr.FollowConfig(state_.DrView(NowMs()))) {
    ops.push_back(meta::Op::Put(keys_->DrState(), state_.dr.Record()));
  }
  for (const std::string& group : groups) AppendGroupOps(group, &ops);
  if (state_.bootstrapped && state_.meta.max_peer_count() != next.replication().max_replicas) {
    state_.meta.set_max_peer_count(next.replication().max_replicas);
    ops.push_back(meta::Op::Put(keys_->Cluster(), state_.meta.SerializeAsString()));
  }
  return ops;
}

}  // namespace tikv::pd
