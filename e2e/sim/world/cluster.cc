#include "e2e/sim/world/cluster.h"

#include <algorithm>

#include "e2e/sim/world/two_sites.h"
#include "lib/base/memcomparable.h"
#include "lib/engine/mem/mem_engine.h"
#include "pd/cluster/cluster.h"
#include "pd/meta/store/replicated_store.h"
#include "server/codec/keys.h"
#include "server/raftstore/store/raft_store.h"
#include "server/resolved_ts/resolver.h"

namespace tikv::sim {
namespace {

using std::chrono::duration_cast;
using std::chrono::milliseconds;

// One process of clients can serve many of them; few machines make for few idle timers.
constexpr uint32_t kMaxClientMachines = 3;

constexpr Duration kRehearsal = milliseconds(200);

std::vector<std::string> MemberNames() { return {"pd", "store"}; }

SchedulerOptions SchedulerOptionsOf(const Plan& plan) {
  SchedulerOptions options{.seed = plan.seed, .max_task_time = plan.options.task_time};
  switch (plan.options.policy) {
    case SchedulePolicy::kUniform:
      options.order = TaskOrder::kUniform;
      break;
    case SchedulePolicy::kPriorities:
      options.order = TaskOrder::kPriorities;
      break;
    case SchedulePolicy::kFifo:
      options.order = TaskOrder::kFifo;
      break;
  }
  options.max_wake_delay =
      options.order == TaskOrder::kFifo ? Duration(0) : std::chrono::microseconds(100);
  return options;
}

absl::StatusOr<std::unique_ptr<engine::KvEngine>> OpenEngine(FileSystem* fs,
                                                             const std::string& dir) {
  return engine::OpenMemEngine(fs, dir);
}

}  // namespace

server::RaftStoreConfig ConfigOf(const Options& o) {
  const auto ms = [](Duration d) { return duration_cast<milliseconds>(d); };
  server::RaftStoreConfig c;
  c.tick_interval = ms(o.tick);
  c.heartbeat_ticks = static_cast<int>(o.heartbeat_ticks);
  c.election_ticks = static_cast<int>(o.election_ticks);
  const double safe = static_cast<double>((o.tick * (o.election_ticks - 1)).count());
  c.lease = ms(Duration(static_cast<int64_t>(safe * o.lease_share)));
  c.entry_batch_bytes = o.entry_batch_size.bytes;
  c.apply_batch_bytes = o.apply_batch_size.bytes;
  c.max_uncommitted_bytes = o.max_uncommitted_size.bytes;
  c.max_log_bytes = o.raft_log_size_limit.bytes;
  c.log_gc_interval = ms(o.log_gc_interval);
  c.log_gc_threshold = o.log_gc_threshold;
  c.log_gc_count_limit = o.log_gc_count_limit;
  c.split_check_interval = ms(o.split_check_interval);
  c.region_split_bytes = o.region_split_size.bytes;
  c.region_max_bytes = o.region_split_size.bytes * 3 / 2;
  c.region_split_keys = o.region_split_size.bytes / 64;
  c.region_max_keys = o.region_split_size.bytes * 3 / 128;
  c.region_heartbeat_interval = ms(o.region_heartbeat_interval);
  c.store_heartbeat_interval = ms(o.store_heartbeat_interval);
  c.catch_up_bytes = o.catch_up_budget.bytes;
  c.consistency_check_interval = ms(o.check_interval);
  c.max_inbox_messages = 2'000;  // Below the bound of I43, which thus checks that this one holds.
  c.hibernate = o.hibernate;
  c.max_sleep = ms(o.max_sleep);
  c.max_peer_down = ms(o.max_store_down);
  c.leader_missing_check =
      ms(std::max<Duration>(5 * o.tick * o.election_ticks, milliseconds(5'000)));
  return c;
}

Cluster::Cluster(const Plan& plan, LogSink log, Violate violate)
    : plan_(plan),
      log_(std::move(log)),
      scheduler_(SchedulerOptionsOf(plan)),
      network_(&scheduler_, Random(plan.seed, "network")),
      violate_([this, violate](std::string_view invariant, const std::string& what) {
        violate(invariant, rehearsing_ + what);
      }),
      raft_ledger_(violate_),
      pd_ledger_([this](std::string_view invariant, const std::string& what) {
        violate_(invariant, "PD: " + what);
      }),
      region_ledger_(violate),
      pd_audit_(violate),
      txn_ledger_(violate, [this] { return pd_audit_.gc_safe_point(); }),
      applied_writes_(
          [this](const engine::WriteBatch& batch) { txn_ledger_.mvcc().Apply(batch); }) {
  scheduler_.SetSupervisor(&world_);
  txn_ledger_.mvcc().closed_ts = [this](const std::string& key) { return ClosedTsOf(key); };
  const Options& o = plan_.options;
  link_quality_ = {.delay = o.network_delay, .jitter = o.network_jitter};
  if (o.network_tail > 0) {
    link_quality_.slow_one_in = static_cast<uint64_t>(1 / o.network_tail);
    // Who is elected must have the time to say so.
    link_quality_.slow_delay =
        std::min(100 * (o.network_delay + o.network_jitter), o.tick * o.election_ticks / 4);
  }
  network_.SetQuality(link_quality_);
  network_.SetLoose("/tikvpb.Tikv/BatchRaft");
  network_.SetChecked("/tikvpb.Tikv/Snapshot");
  for (const char* path : {"/tikvpb.Tikv/BatchRaft", "/tikv.pd.meta.Peer/Messages"}) {
    network_.SetAttentive(path);
  }
  for (uint32_t i = 1; i <= o.pd_members; ++i) {
    AddPdHost(PdNode::FirstMember(static_cast<int>(i), static_cast<int>(o.pd_members), plan.seed));
  }
  uint32_t clients = 0;
  for (const Workload& w : plan_.workloads) clients += w.clients;
  client::ClientOptions options;
  options.replicas.retry_after = std::chrono::milliseconds(500);  // Reads meet stores that recover.
  for (const auto& pd : pds_) options.pd_endpoints.push_back(pd->name() + ":2379");
  for (uint32_t i = 1; i <= std::min(clients, kMaxClientMachines); ++i) {
    const std::string name = fmt::format("client-{}", i);
    client_machines_.push_back(std::make_unique<Machine>(&scheduler_, name, DrawClock(name)));
    clients_.push_back(std::make_unique<ClientNode>(options, client_machines_.back().get(),
                                                    &network_, plan_.seed));
    if (!plan_.transactional()) continue;
    clients_.back()->StartTransactions(
        o, &txn_ledger_, [this](const char* what) { Count(what); }, TraceOf(name),
        [this](uint64_t region, uint64_t peer) {
          return raft_ledger_.IsNewestLeader(region, peer);
        });
  }
}

Cluster::~Cluster() {
  EndClients();
  stores_.clear();
  pds_.clear();
}

void Cluster::Start() {
  for (const auto& pd : pds_) pd->Start();
  for (uint32_t i = 0; i < plan_.options.stores; ++i) AddStore();
}

void Cluster::AddStore() {
  StoreNodeOptions options = StoreOptions(static_cast<uint32_t>(stores_.size()) + 1);
  const ClockError clock = DrawClock(options.name);
  stores_.push_back(std::make_unique<StoreHost>(
      &scheduler_, &network_, std::move(options), clock, &raft_ledger_, &region_ledger_,
      plan_.transactional() ? &applied_writes_ : nullptr));
  SetSpeed(stores_.back().get());
  Rehearse(stores_.back().get(), &raft_ledger_, plan_.options.replicas == 1);
  stores_.back()->Start();
}

void Cluster::AddPd() {
  std::string urls;
  for (const auto& pd : pds_) {
    urls += fmt::format("{}http://{}:2379", urls.empty() ? "" : ",", pd->name());
  }
  AddPdHost(PdNode::JoiningMember(static_cast<int>(pds_.size()) + 1, urls, plan_.seed));
  pds_.back()->Start();
}

ClockError Cluster::DrawClock(const std::string& name) const {
  Random random(plan_.seed, name + "/clock");
  const auto offset = static_cast<double>(plan_.options.clock_offset.count());
  return {.boot = std::chrono::seconds(random.Uniform(1'000'000)),
          .wall_offset = Duration(static_cast<int64_t>((2 * random.Fraction() - 1) * offset)),
          .drift_ppm = (2 * random.Fraction() - 1) * plan_.options.clock_drift * 1e6};
}

void Cluster::AddPdHost(PdNodeOptions options) {
  const Options& o = plan_.options;
  options.new_engine = OpenEngine;
  options.keep_log_entries = o.pd_keep_entries;
  options.config.tso_save_interval = o.tso_save_interval;
  const auto round = duration_cast<milliseconds>(o.patrol_interval);
  options.patrol = {round, round, 10 * round, 45 * round, 20 * round};
  options.audit = &pd_audit_;
  if (o.access_control) options.config.security.member_cn = MemberNames();
  options.log = LogOf(options.config.name);
  options.config_text = fmt::format(
      "[replication]\nmax-replicas = {}\n{}"
      "[schedule]\nmax-store-down-time = \"{}ms\"\n{}",
      o.replicas, o.two_sites ? TwoSites::kPdConfig : "", o.max_store_down / milliseconds(1),
      o.schedulers ? "" : "leader-schedule-limit = 0\nregion-schedule-limit = 0\n");
  // PD counts sizes in MiB, to which every simulated region is small.
  options.config_text +=
      o.merge_keys == 0 ? "merge-schedule-limit = 0\n"
                        : fmt::format("max-merge-region-keys = {}\nsplit-merge-interval = \"1s\"\n",
                                      o.merge_keys);
  if (o.gc_lifetime > Duration(0)) {
    // Nothing waits for clients to notice: the stores alone must keep old transactions safe.
    options.config_text += fmt::format(
        "[gc]\nlifetime = \"{}ms\"\nmin-lifetime = \"1ms\"\nrun-interval = \"{}ms\"\n"
        "client-wait-time = \"0s\"\n",
        o.gc_lifetime / milliseconds(1), o.gc_interval / milliseconds(1));
  }
  const ClockError clock = DrawClock(options.config.name);
  pds_.push_back(
      std::make_unique<PdHost>(&scheduler_, &network_, std::move(options), clock, &pd_ledger_));
  SetSpeed(pds_.back().get());
  Rehearse(pds_.back().get(), &pd_ledger_, plan_.options.pd_members == 1);
}

void Cluster::Rehearse(Host* host, RaftLedger* ledger, bool alone) {
  if (!plan_.options.rehearsals) return;
  const auto start = [this, host, ledger, alone](SimFileSystem* disk) {
    if (host->rotten) return;
    rehearsing_ = fmt::format("{}, if its power went now: ", host->name());
    RaftLedger next(violate_);
    RehearsalWitness witness(ledger, alone ? &next : nullptr);
    absl::Status started = host->Rehearse(disk, &witness, alone ? kRehearsal : Duration(0));
    if (started.ok() && alone) {
      // Who needs nobody has gone on by itself, over what the first cut left.
      rehearsing_ = fmt::format("{}, if its power went now and once more: ", host->name());
      RehearsalWitness again(&next);
      const auto left = disk->CopyAfterCrash(Random(plan_.seed, "rehearsals"));
      started = host->Rehearse(left.get(), &again, Duration(0));
    }
    // As after a real power cut: who has had a bad disk may refuse, and may not forget.
    if (!started.ok() && !host->disk_suffered) violate_("E1", std::string(started.message()));
    rehearsing_.clear();
    Count("rehearsals");
  };
  host->rehearsals.emplace(&host->disk, Random(plan_.seed, host->name() + "/rehearsals"), start);
}

StoreNodeOptions Cluster::StoreOptions(uint32_t number) {
  StoreNodeOptions options;
  options.name = fmt::format("store-{}", number);
  if (plan_.options.rule_changes > 0) options.zone = std::to_string(number % Options::kZones);
  if (plan_.options.two_sites) options.zone = TwoSites::IsDr(number) ? "west" : "east";
  for (const auto& pd : pds_) options.pd_endpoints.push_back(pd->name() + ":2379");
  options.raftstore = ConfigOf(plan_.options);
  if (const uint64_t rate = plan_.options.slow_snapshot_rate.bytes; rate != 0 && number == 1) {
    options.raftstore.snapshot_bytes_per_second = rate;
  }
  options.raft_log_segment_bytes = plan_.options.raft_log_segment_size.bytes;
  options.shards = plan_.options.shards;
  options.apply_workers = plan_.options.apply_workers;
  options.seed = plan_.seed;
  options.max_lock_wait = plan_.options.max_lock_wait;
  if (plan_.transactional()) options.resolved_ts_interval = plan_.options.resolved_ts_interval;
  options.mixed_timing = plan_.options.mixed_timing;
  options.memory_locks = plan_.options.memory_locks;
  if (plan_.options.access_control) options.member_names = MemberNames();
  options.gc_interval = plan_.options.gc_interval;
  options.preemptions = plan_.options.preemptions;
  options.cache_misses = plan_.options.cache_misses;
  options.background_delay = plan_.options.background_delay;
  options.raft_log_cache_bytes = plan_.options.raft_log_cache_size.bytes;
  options.log = LogOf(options.name);
  return options;
}

std::shared_ptr<log::Output> Cluster::LogOf(const std::string& machine) const {
  if (!log_) return nullptr;
  return log::FunctionOutput([this, machine](std::string_view line) { log_(machine, line); });
}

std::function<void(std::string_view)> Cluster::TraceOf(const std::string& client) const {
  if (!log_) return nullptr;
  return [this, client](std::string_view line) {
    const std::chrono::duration<double> at = scheduler_.Now() - MonotonicTime{0};
    log_(client, fmt::format("[{:.4f}s] {}\n", at.count(), line));
  };
}

void Cluster::SetSpeed(Host* host) {
  const Duration sync = plan_.options.sync_time;
  auto random = std::make_shared<Random>(plan_.seed, host->name() + "/disk-speed");
  host->disk.DelayBy([sync, random](const DiskAccess& access) {
    if (access.kind != DiskAccess::kSync) return Duration(0);
    return sync +
           Duration(static_cast<int64_t>(random->Uniform(static_cast<uint64_t>(sync.count()) + 1)));
  });
}

std::vector<Host*> Cluster::hosts() {
  std::vector<Host*> all;
  for (const auto& pd : pds_) all.push_back(pd.get());
  for (const auto& store : stores_) all.push_back(store.get());
  return all;
}

PdHost* Cluster::pd_leader() {
  for (const auto& pd : pds_) {
    if (pd->leads() && pd->node.member().cluster().serving()) return pd.get();
  }
  return nullptr;
}

pd::Cluster* Cluster::pd() {
  PdHost* const leader = pd_leader();
  return leader == nullptr ? nullptr : &leader->node.member().cluster();
}

StoreHost* Cluster::busiest_store() {
  StoreHost* best = nullptr;
  uint64_t most = 0;
  for (const auto& store : stores_) {
    const server::RaftStore* regions = store->node.regions();
    const uint64_t leaders = regions == nullptr ? 0 : regions->stats().leaders.load();
    if (leaders <= most) continue;
    most = leaders;
    best = store.get();
  }
  return best;
}

// Its disk has rotted, so that it cannot start any more, and too few others are left to replace it.
bool Cluster::IsLost(const std::string& address) const {
  const auto lost = [](const auto& store) { return store->rotten && !store->running(); };
  const auto sound = std::ranges::count_if(
      stores_, [&](const auto& store) { return !lost(store) && !store->removed; });
  return static_cast<size_t>(sound) < plan_.options.replicas &&
         std::ranges::any_of(stores_, [&](const auto& store) {
           return lost(store) && store->node.address() == address;
         });
}

std::string Cluster::Unsettled() {
  pd::Cluster* const cluster = pd();
  if (cluster == nullptr || !cluster->bootstrapped()) return "PD does not serve";
  return cluster->Read([&](const pd::ClusterState& state) -> std::string {
    const std::vector<pd::RegionPtr> regions = state.regions.Scan("", "", 0);
    if (regions.empty() || !state.regions.Holes().empty()) return "keys without a region";
    for (const pd::RegionPtr& region : regions) {
      const uint64_t id = region->meta.id();
      size_t voters = 0;
      for (const metapb::Peer& peer : region->meta.peers()) {
        const pd::StoreInfo* store = state.stores.Find(StoreId(peer.store_id()));
        if (store == nullptr || !store->up()) {
          return fmt::format("region {} is on store {}, which is to leave", id, peer.store_id());
        }
        voters += peer.role() == metapb::Voter ? 1 : 0;
      }
      const auto peers = static_cast<size_t>(region->meta.peers_size());
      const bool by_rules = state.rules.customized();  // Then ZoneRules checks the replicas.
      if (!by_rules && (voters != plan_.options.replicas || voters != peers)) {
        return fmt::format("region {} has {} voters among {} replicas", id, voters, peers);
      }
      // Until its first heartbeat, the leader of a new region is only PD's guess.
      if (!region->reported) return fmt::format("region {} has no leader", id);
      for (const metapb::Peer& peer : region->pending_peers) {
        const pd::StoreInfo* store = state.stores.Find(StoreId(peer.store_id()));
        if (store != nullptr && IsLost(store->meta.address())) continue;
        return fmt::format("region {} has replicas that lag behind", id);
      }
    }
    return "";
  });
}

std::map<std::string, uint64_t> Cluster::Counts() const {
  std::map<std::string, uint64_t> counts = counts_;
  counts.merge(txn_ledger_.Counts());
  counts["merges"] = region_ledger_.merges().committed();
  counts["messages"] = network_.messages();
  return counts;
}

uint64_t Cluster::ClosedTsOf(const std::string& key) const {
  const std::string encoded = EncodeMemcomparable(key);
  uint64_t highest = 0;
  for (const auto& store : stores_) {
    const server::Resolver* resolver = store->node.resolver();
    if (resolver == nullptr) continue;
    for (const auto& [id, replica] : store->witness.replicas()) {
      if (!server::InRange(encoded, replica.region.start_key(), replica.region.end_key())) continue;
      highest = std::max(highest, resolver->ClosedTs(RegionId(id), replica.peer));
    }
  }
  return highest;
}

}  // namespace tikv::sim
