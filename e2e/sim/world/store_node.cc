#include "e2e/sim/world/store_node.h"

#include <optional>

#include "e2e/sim/world/contents.h"
#include "e2e/sim/world/store_backups.h"
#include "e2e/sim/world/store_tenancy.h"
#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "lib/metrics/metrics.h"
#include "lib/pdchannel/pd_channel.h"
#include "lib/raftlog/raft_log.h"
#include "lib/rpc/server.h"
#include "lib/rpc/sim/channels.h"
#include "lib/rpc/sim/service.h"
#include "lib/rpc/sim/streams.h"
#include "protocol/announcement.h"
#include "server/backup/range_change_items.h"
#include "server/control/identity.h"
#include "server/control/lock_census.h"
#include "server/control/lock_free_regions.h"
#include "server/control/lock_patrol_service.h"
#include "server/control/recovery_info.h"
#include "server/control/rollback_check.h"
#include "server/control/store_reporter.h"
#include "server/importer/importer.h"
#include "server/metrics/service_metrics.h"
#include "server/node/transactions.h"
#include "server/pdclient/pd_client_grpc.h"
#include "server/raftstore/router/region_map.h"
#include "server/raftstore/store/raft_store.h"
#include "server/service/change_data_service.h"
#include "server/service/import_service.h"
#include "server/service/tikv_service.h"

namespace tikv::sim {
namespace {

constexpr char kFolder[] = "/data";
constexpr char kVersion[] = "8.5.4";
constexpr auto kApi = server::ApiVersion::kV1;
constexpr size_t kReadThreads = 4;
constexpr size_t kBackgroundThreads = 2;
constexpr size_t kGcBatchKeys =
    8;  // Regions are small, and a pass should still take several batches.
constexpr Duration kPdPatience = std::chrono::seconds(2);
// Far below a Raft tick, or the ledgers would see a read begin after its lease.
constexpr uint64_t kMaxPreemptionNanos = 1'000'000;

// Passes tasks on to `runner` after a random delay, as if they had waited behind others.
class LateRunner final : public TaskRunner {
 public:
  LateRunner(TaskRunner* runner, Executor* timers, Duration most, Random random)
      : runner_(runner), timers_(timers), most_(most), random_(random) {}

  void Post(Task task) override {
    if (most_ == Duration(0)) return runner_->Post(std::move(task));
    const Duration delay(
        static_cast<int64_t>(random_.Uniform(static_cast<uint64_t>(most_.count()))));
    timers_->PostAfter(
        delay, [this, task = std::move(task)]() mutable { runner_->Post(std::move(task)); });
  }
  bool TryPost(Task&& task) override {
    Post(std::move(task));
    return true;
  }

 private:
  TaskRunner* const runner_;
  Executor* const timers_;
  const Duration most_;
  Random random_;
};

// Strands named `prefix` and a number.
struct Strands {
  Strands(Machine* machine, const std::string& prefix, size_t count) {
    for (size_t i = 0; i < count; ++i) {
      owned.push_back(machine->NewStrand(prefix + std::to_string(i)));
      all.push_back(owned.back().get());
    }
  }
  std::vector<std::unique_ptr<Executor>> owned;
  std::vector<Executor*> all;
};

}  // namespace

// What tikv-server's process owns, in the order of server/node.
struct StoreNode::Process {
  explicit Process(StoreNode* n)
      : node(n),
        machine(*n->machine_),
        home(n->network_, &machine),
        seed(Random(n->options_.seed, fmt::format("{}/{}", n->name(), machine.life())).Next()),
        log(n->options_.log == nullptr ? log::Logger()
                                       : log::Logger(n->options_.log, machine.clock())) {}
  ~Process() {
    regions.reset();  // Answers what waits; that still needs what is above it.
  }

  // The steps of a start; each ends in a callback of PD's.
  absl::Status Open();
  void FindPd();
  void Identify();
  void FollowAccessTable(const server::StoreIdentity& identity);
  void Begin(const server::StoreIdentity& identity);
  absl::Status Serve();
  void RegisterImport();
  void RegisterBackups();
  void Stall(engine::MemWait wait);
  // Runs the step if what came before it was fine, else the process ends.
  template <class Step>
  void Then(const absl::Status& before, Step step) {
    absl::Status status = before;
    if (status.ok()) status = step();
    if (!status.ok()) node->End(std::move(status));
  }

  StoreNode* const node;
  Machine& machine;
  const rpc::SimProcess home;
  const uint64_t seed;
  const log::Logger log;
  Random engine_random{seed, "engine"};
  metrics::Registry registry;
  server::ServiceMetrics service_metrics{&registry};
  server::AdmissionController admission;
  server::StagingArea staging{
      node->disk_,
      machine.clock(),
      JoinPath(kFolder, "import-staging"),
      {.max_bytes = node->options_.bucket != nullptr ? 1U << 30 : 1U << 20}};

  std::unique_ptr<Executor> pd_strand = machine.NewStrand("pd-worker");
  Strands shards{&machine, "raftstore_", node->options_.shards};
  std::unique_ptr<Executor> log_writer = machine.NewStrand("store-writer");
  std::unique_ptr<Executor> log_syncer = machine.NewStrand("store-writer-s");
  Strands apply_workers{&machine, "apply-", node->options_.apply_workers};
  Strands snapshot_workers{&machine, "snapshot_worker", node->options_.apply_workers};
  std::unique_ptr<Executor> completions = machine.NewStrand("grpc-batch");
  std::unique_ptr<Executor> resolver_strand = machine.NewStrand("resolved-ts");
  std::unique_ptr<TaskRunner> read_pool = machine.NewPool("unified-read-po", kReadThreads);
  std::unique_ptr<TaskRunner> background = machine.NewPool("background", kBackgroundThreads);
  LateRunner late_background{background.get(), completions.get(), node->options_.background_delay,
                             Random(seed, "background")};
  server::CallRecorder recorder{machine.clock(), completions.get()};

  std::unique_ptr<engine::KvEngine> engine;
  std::unique_ptr<raftlog::RaftLog> raft_log;
  rpc::SimChannelPool channels{home};
  rpc::SimStreamClient streams{home};
  std::optional<pdchannel::PdChannel> pd_channel;
  std::optional<server::PdClientGrpc> pd;
  metapb::Store store;
  std::optional<StoreTenancy> tenancy;
  std::unique_ptr<server::RaftStore> regions;
  std::optional<server::StoreReporter> reporter;

  std::optional<server::HealthFeedbackSource> health;
  std::optional<server::RequestGate> gate;
  std::optional<server::ReadScheduler> reads;
  std::optional<server::Transactions> transactions;
  std::optional<server::RawStorage> raw_storage;
  std::optional<server::RawCommands> raw_commands;
  std::optional<server::TikvService> tikv_service;
  std::optional<server::RangeChangeLog> range_changes;
  std::optional<server::Importer> importer;
  std::optional<StoreBackups> backups;
  std::unique_ptr<rpc::Server> server;
  std::optional<rpc::SimService> service;
  bool serving = false;
  bool inspected = false;  // The simulator itself is reading the engine.
};

absl::Status StoreNode::Process::Open() {
  FileSystem* const fs = node->disk_;
  RETURN_IF_ERROR(fs->CreateDirs(kFolder));
  engine::MemOptions engine_options;
  engine_options.misses_cache = [this] {
    return engine_random.Fraction() < node->options_.cache_misses;
  };
  engine_options.stall = [this](engine::MemWait wait) { Stall(wait); };
  ASSIGN_OR_RETURN(engine,
                   engine::OpenMemEngine(fs, JoinPath(kFolder, "db"), std::move(engine_options)));
  raftlog::Options options;
  options.dir = JoinPath(kFolder, "raft-log");
  options.segment_bytes = node->options_.raft_log_segment_bytes;
  options.cache_bytes = node->options_.raft_log_cache_bytes;
  ASSIGN_OR_RETURN(raft_log, raftlog::RaftLog::Open(fs, options, Random(seed, "raftlog")));
  pdchannel::PdChannelOptions pd_options;
  pd_options.endpoints = node->options_.pd_endpoints;
  pd_channel.emplace(std::move(pd_options), &channels, pd_strand.get(), machine.clock());
  pd.emplace(&*pd_channel, machine.clock());
  FindPd();
  return absl::OkStatus();
}

void StoreNode::Process::Stall(engine::MemWait wait) {
  if (inspected) return;
  Duration d = wait == engine::MemWait::kDisk && node->stall_ ? node->stall_() : Duration(0);
  if (d == Duration(0) && engine_random.Fraction() < node->options_.preemptions) {
    d = Duration(static_cast<int64_t>(engine_random.Uniform(kMaxPreemptionNanos)));
  }
  if (d > Duration(0)) machine.Preempt(d);
}

void StoreNode::Process::FindPd() {
  pd_channel->WaitForLeader(
      kPdPatience, [this](const absl::Status& status) { status.ok() ? Identify() : FindPd(); });
}

void StoreNode::Process::Identify() {
  server::LoadOrCreateIdentity(engine.get(), &*pd, kApi, kFolder,
                               [this](absl::StatusOr<server::StoreIdentity> identity) {
                                 if (!identity.ok()) return node->End(identity.status());
                                 FollowAccessTable(*identity);
                               });
}

void StoreNode::Process::FollowAccessTable(const server::StoreIdentity& identity) {
  if (node->options_.member_names.empty()) return Begin(identity);
  tenancy.emplace(StoreTenancy::Dependencies{node->options_.member_names, identity, engine.get(),
                                             &*pd_channel, &regions, machine.clock(),
                                             pd_strand.get(), completions.get(), log});
  Then(tenancy->Load(), [&] {
    tenancy->FollowPd([this, identity] { Begin(identity); });
    return absl::OkStatus();
  });
}

void StoreNode::Process::Begin(const server::StoreIdentity& identity) {
  store.set_id(identity.store.value);
  store.set_address(node->address());
  store.set_status_address(node->name() + ":20180");
  store.set_version(kVersion);
  if (!node->options_.zone.empty()) {
    metapb::StoreLabel* label = store.add_labels();
    label->set_key("zone");
    label->set_value(node->options_.zone);
  }
  protocol::AnnounceFormat(&store);
  store.set_start_timestamp(machine.clock()->Wall().seconds());
  store.set_deploy_path(kFolder);
  server::CheckForRollback(&*pd, raft_log.get(), store, [this](const absl::StatusOr<bool>& found) {
    if (!found.ok()) return node->End(found.status());
    CHECK(!*found) << "a crash was taken for a rollback";
    server::BootstrapCluster(engine.get(), &*pd, store, [this](const absl::Status& begun) {
      Then(begun, [this] { return Serve(); });
    });
  });
}

absl::Status StoreNode::Process::Serve() {
  Clock* const clock = machine.clock();
  const StoreId id(store.id());
  server::RaftStoreOptions options;
  options.config = node->options_.raftstore;
  options.config.snapshot_dir = JoinPath(kFolder, "snap");
  if (node->options_.mixed_timing) {
    server::RaftStoreConfig& config = options.config;
    const int most = config.election_ticks;
    config.election_ticks =
        Random(seed, "timing").OneIn(2) ? most : std::min(most, std::max(5, most / 3));
    config.lease = config.lease * (config.election_ticks - 1) / (most - 1);
  }
  options.store = id;
  options.engine = engine.get();
  options.log = raft_log.get();
  options.fs = node->disk_;
  options.clock = clock;
  options.pd = &*pd;
  options.streams = &streams;
  options.shards = shards.all;
  options.log_writer = log_writer.get();
  options.log_syncer = log_syncer.get();
  options.apply_workers = apply_workers.all;
  options.install_thread = snapshot_workers.all.front();
  options.snapshot_threads = snapshot_workers.all;
  options.background = &late_background;
  options.log_reader = background.get();
  options.checksums = &late_background;
  options.reaches_pd = [this] { return pd_channel->reaches_leader(); };
  options.seed = seed;
  options.metrics = &registry;
  options.admission = &admission;
  options.observer = node->options_.observer;
  options.logger = log;
  options.on_fatal = [node = node](const absl::Status& status) { node->End(status); };
  regions = std::make_unique<server::RaftStore>(std::move(options));
  reporter.emplace(server::ReporterDependencies{&*pd,
                                                regions.get(),
                                                engine.get(),
                                                raft_log.get(),
                                                node->disk_,
                                                clock,
                                                pd_strand.get(),
                                                log,
                                                &registry,
                                                {},
                                                // A removed store keeps running, the harder case.
                                                [] {},
                                                std::bind_front(&StoreNode::End, node)},
                   store, kFolder, /*capacity=*/0,
                   node->options_.raftstore.store_heartbeat_interval);
  RETURN_IF_ERROR(regions->Start(reporter->initial_commit_rule()));

  health.emplace(id, clock);
  gate.emplace(pd->cluster_id(), kApi, clock, server::KeyKindPolicy{.seen = reporter->key_kinds()});
  reads.emplace(regions.get(), read_pool.get(), clock);
  transactions.emplace(server::TransactionsDependencies{
      regions.get(), &*reads, &*gate, &*pd, &streams, clock, completions.get(), &registry, log, id,
      engine.get(), resolver_strand.get(), [this] { return reporter->cluster_format(); }});
  transactions->SetMaxLockWait(node->options_.max_lock_wait);
  transactions->storage.settings().memory_locks = node->options_.memory_locks;
  transactions->gc_worker.settings().poll_interval = node->options_.gc_interval;
  transactions->gc_worker.settings().batch_keys = kGcBatchKeys;
  transactions->gc_worker.Start();
  if (node->options_.resolved_ts_interval > Duration(0)) {
    transactions->resolver.settings().interval = node->options_.resolved_ts_interval;
    transactions->resolver.Start();
  }
  raw_storage.emplace(kApi, regions.get(), &*reads, clock);
  raw_commands.emplace(&*gate, &*raw_storage);
  server = std::make_unique<rpc::Server>(rpc::ServerOptions());
  server::BatchDependencies deps{&*gate,   &*raw_commands,    &transactions->commands,
                                 &*health, &service_metrics,  &recorder,
                                 clock,    completions.get(), shards.all};
  deps.tenants = tenancy ? tenancy->gates() : nullptr;
  tikv_service.emplace(deps, regions.get());
  tikv_service->Register(server.get());
  transactions->deadlocks.Register(server.get());
  server::RegisterLockFreeRegions(server.get(), {pd->cluster_id(), id, engine.get(),
                                                 &transactions->resolver, background.get()});
  server::RegisterLockPatrol(server.get(), pd->cluster_id(), &transactions->resolver);
  server::RegisterChangeData(server.get(), &transactions->feed, deps.tenants);
  RegisterImport();
  if (node->options_.bucket != nullptr) RegisterBackups();
  regions->RegisterServices(server.get());
  if (tenancy) tenancy->gates()->authorizer->Guard(server.get());
  service.emplace(home, server.get());
  node->network_->Listen(&machine, node->address(), &*service);
  reporter->Start();
  serving = true;
  return absl::OkStatus();
}

// Chunks are so small that an import takes several Raft entries.  Only leaders stage files.
void StoreNode::Process::RegisterImport() {
  const auto record = [this](const server::RangeChangeLog::Item& item,
                             Callback<absl::Status> done) {
    pd_channel->Unary(
        "/pdpb.PD/StoreGlobalConfig", [item](ClusterId) { return server::StoreItemRequest(item); },
        std::chrono::seconds(10),
        [done = std::move(done)](const absl::StatusOr<std::string>& reply) mutable {
          std::move(done)(reply.status());
        });
  };
  range_changes.emplace(server::RangeChangeLog::Dependencies{
      machine.clock(),
      [this](Callback<absl::StatusOr<uint64_t>> done) {
        transactions->storage.SyncMaxTs(std::move(done));
      },
      record,
      [names = Random(seed, "imports")]() mutable { return std::to_string(names.Next()); }});
  importer.emplace(server::ImporterDependencies{
      .staging = &staging,
      .engine = regions.get(),
      .clock = machine.clock(),
      .pool = &late_background,
      .timers = completions.get(),
      .writer_options =
          [this] { return server::ImportWriterOptions{.chunk_bytes = backups ? 4096U : 256U}; },
      .clear_on_peers = [](RegionId, const std::vector<std::string>&) {},
      .changes = &*range_changes});
  server::RegisterImportService(server.get(), {.importer = &*importer,
                                               .gate = &*gate,
                                               .engine = regions.get(),
                                               .regions = regions.get(),
                                               .admission = &admission,
                                               .clock = machine.clock(),
                                               .pool = background.get(),
                                               .metrics = server::ImportMetrics(&registry),
                                               .disk_full = [] { return false; },
                                               .max_batch_bytes = 1 << 20});
}

void StoreNode::Process::RegisterBackups() {
  transactions->storage.deletions().SetCensus(
      server::CensusOfAllStores(&*pd, &channels, completions.get()));
  transactions->commands.ReportRangeDeletions(&*range_changes);
  const server::BackupDependencies jobs{
      .store = StoreId(store.id()),
      .engine = regions.get(),
      .regions = regions.get(),
      .regions_in = std::bind_front(&server::RegionMap::Intersecting, regions->region_map()),
      .transactions = &transactions->storage,
      .key_kinds = reporter->key_kinds()};
  backups.emplace(&machine, node->options_.bucket, server.get(),
                  server::BackupServiceDependencies{.cluster = pd->cluster_id(),
                                                    .gate = &*gate,
                                                    .jobs = jobs,
                                                    .metrics = &registry,
                                                    .log = log},
                  server::DownloaderDependencies{
                      .importer = &*importer, .staging = &staging, .regions = regions.get()});
}

StoreNode::StoreNode(StoreNodeOptions options, Machine* machine, Network* network,
                     SimFileSystem* disk)
    : options_(std::move(options)), machine_(machine), network_(network), disk_(disk) {}

StoreNode::~StoreNode() { Kill(); }

void StoreNode::Start() {
  if (process_ != nullptr) Kill();  // It has ended by itself.
  ended_ = absl::OkStatus();
  process_ = std::make_unique<Process>(this);
  if (absl::Status status = process_->Open(); !status.ok()) End(std::move(status));
}

absl::Status StoreNode::StartAlone(uint64_t store_id) {
  process_ = std::make_unique<Process>(this);
  process_->store.set_id(store_id);
  RETURN_IF_ERROR(process_->Open());
  return process_->Serve();
}

// Its objects are destroyed by whoever starts or kills it next: they may be further up the stack.
void StoreNode::End(absl::Status why) {
  if (!ended_.ok()) return;
  ended_ = std::move(why);
  disk_->Stop();
  machine_->Kill();
}

void StoreNode::Kill() {
  if (process_ == nullptr) return;
  Destroy();
  disk_->Restart();
}

void StoreNode::CutPower() {
  network_->Unplug(machine_);
  Destroy();
  disk_->Crash();
}

void StoreNode::Destroy() {
  disk_->Stop();  // What destructors still write was never written.
  machine_->Kill();
  // The stacks of killed fibers keep their snapshots.
  if (process_ != nullptr && process_->backups) std::ignore = process_->engine.release();
  process_ = nullptr;
}

bool StoreNode::serving() const { return running() && process_->serving; }

bool StoreNode::enforces_access() const {
  return serving() && process_->tenancy && process_->tenancy->enforces();
}

server::RaftStore* StoreNode::regions() const {
  return serving() ? process_->regions.get() : nullptr;
}

const engine::KvEngine* StoreNode::engine() const {
  return running() ? process_->engine.get() : nullptr;
}

Duration StoreNode::OldestCall() const {
  return serving() ? process_->service->OldestCall() : Duration(0);
}

size_t StoreNode::batched_requests() const {
  return serving() ? process_->tikv_service->admission().under_way() : 0;
}

size_t StoreNode::txn_commands() const {
  return serving() ? process_->transactions->storage.running() : 0;
}

const server::Resolver* StoreNode::resolver() const {
  return serving() ? &process_->transactions->resolver : nullptr;
}

bool StoreNode::ReportsInconsistency() const {
  return serving() && process_->registry.Text().find("_inconsistent_replica{") != std::string::npos;
}

size_t StoreNode::HashKeys(const metapb::Region& range) {
  process_->inspected = true;
  const size_t hash = ContentsOf(*process_->engine, range).hash;
  process_->inspected = false;
  return hash;
}

std::set<std::string> StoreNode::RawKeys(const metapb::Region& range) {
  process_->inspected = true;
  std::set<std::string> keys;
  const auto it = process_->engine->NewIterator(
      engine::Cf::kDefault,
      {.lower = server::DataKey(range.start_key()), .upper = server::DataEndKey(range.end_key())});
  for (it->SeekToFirst(); it->Valid(); it->Next()) keys.emplace(server::StripDataPrefix(it->key()));
  process_->inspected = false;
  return keys;
}

absl::StatusOr<protocol::RecoveryInfo> StoreNode::ReadRecoveryInfo() {
  process_->inspected = true;
  auto info = server::ReadRecoveryInfo(*process_->engine,
                                       serving() ? &process_->transactions->storage : nullptr,
                                       machine_->clock()->Wall());
  process_->inspected = false;
  return info;
}

uint64_t StoreNode::store_id() const { return process_ == nullptr ? 0 : process_->store.id(); }

}  // namespace tikv::sim
