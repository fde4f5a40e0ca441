#include "pd/node/member.h"

#include "lib/access/authorizer.h"
#include "lib/base/status.h"
#include "lib/config/config.h"
#include "lib/engine/engine.h"
#include "lib/env/clock.h"
#include "lib/env/file_system.h"
#include "lib/http/router.h"
#include "lib/metrics/metrics.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/typed.h"
#include "pd/cluster/cluster.h"
#include "pd/cluster/region_mirror.h"
#include "pd/gc/collector.h"
#include "pd/gc/keyspace_purger.h"
#include "pd/gc/lock_patrol.h"
#include "pd/gc/range_changes.h"
#include "pd/meta/replica/peer_transport.h"
#include "pd/meta/store/replicated_store.h"
#include "pd/node/health.h"
#include "pd/node/metrics.h"
#include "pd/port/host.h"
#include "pd/service/etcd/protected_keys.h"
#include "pd/service/etcd/register.h"
#include "pd/service/grpc/pd_service.h"
#include "pd/service/guard/guard.h"
#include "pd/service/guard/table_follower.h"
#include "pd/service/tso/register.h"
#include "pd/tso/allocator.h"

namespace tikv::pd {

using std::chrono::milliseconds;

namespace {

// The methods of pdpb.PD that only stores call. AllocID is not among them: tools use it too.
constexpr const char* kStoreMethods[] = {
    "Bootstrap", "PutStore",      "StoreHeartbeat", "RegionHeartbeat",  "ReportBuckets",
    "AskSplit",  "AskBatchSplit", "ReportSplit",    "ReportBatchSplit", "ReportMinResolvedTS"};

}  // namespace

// Declared in the order in which the parts are made; what is destroyed later may be used by what
// is destroyed earlier.
struct Member::Impl {
  Impl(MemberOptions o, MemberPorts p, std::unique_ptr<meta::Storage> s)
      : options(std::move(o)),
        ports(std::move(p)),
        storage(std::move(s)),
        timings(ports.registry),
        authorizer(options.config.security.member_cn, ports.clock, ports.log,
                   [this](std::string_view name) {
                     if (cluster->serving()) cluster->tenants().CountRefusal(name);
                   }) {}

  absl::Status CreateStore();
  absl::StatusOr<meta::StoreOptions> StoreOptions() const;
  absl::Status CheckPeerFormat(uint64_t member, int format) const;
  void CreateCluster();
  void ScanLeader(const pdpb::ScanRegionsRequest& request,
                  Callback<RegionMirror::Reply> done) const;

  const MemberOptions options;
  const MemberPorts ports;
  const std::unique_ptr<meta::Storage> storage;
  MetaTimings timings;
  access::Authorizer authorizer;
  std::unique_ptr<meta::PeerTransport> transport;
  std::unique_ptr<meta::ReplicatedStore> store;
  std::unique_ptr<tso::Allocator> tso;
  Host host;
  std::optional<guard::TableFollower> access_table;
  std::unique_ptr<Cluster> cluster;
  std::unique_ptr<RegionMirror> mirror;  // Null without a region cache.
  std::unique_ptr<GarbageCollector> collector;
  std::unique_ptr<LockPatrol> lock_patrol;
  std::unique_ptr<RangeChangeTrimmer> trimmer;
  std::unique_ptr<KeyspacePurger> purger;
  std::shared_ptr<etcd::EtcdContext> etcd_services;
  std::optional<PdService> grpc_services;
  std::optional<guard::Guard> client_guard;
};

absl::StatusOr<meta::StoreOptions> Member::Impl::StoreOptions() const {
  const NodeConfig& config = options.config;
  meta::StoreOptions out;
  out.name = config.name;
  out.client_urls = SplitCommas(config.advertise_client_urls);
  out.peer_urls = SplitCommas(config.advertise_peer_urls);
  out.binary_version = options.reported_version;
  out.announcement =
      protocol::EncodeAnnouncement(config.hold_cluster_format, !config.security.member_cn.empty());
  out.git_hash = MemberAnnouncement(config.hold_cluster_format, !config.security.member_cn.empty());
  out.deploy_path = options.deploy_path;
  out.await_recovery = config.await_recovery;
  out.replica.tick = config.tick_interval;
  out.replica.election_ticks = static_cast<int>(config.election_interval / config.tick_interval);
  out.replica.quota_bytes = config.quota_backend_bytes.bytes;
  out.replica.keep_entries = options.keep_log_entries;
  ASSIGN_OR_RETURN(const NodeConfig::Retention retention, config.retention());
  out.replica.compaction_retention = retention.age;
  out.replica.compaction_revisions = retention.revisions;
  return out;
}

absl::Status Member::Impl::CheckPeerFormat(uint64_t member, int format) const {
  if (format >= store->cluster_format()) return absl::OkStatus();
  absl::Status refusal =
      CheckServerFormat(fmt::format("PD member {:x}", member), format, store->cluster_format());
  if (ports.warn) ports.warn(Message(refusal));
  return refusal;
}

absl::Status Member::Impl::CreateStore() {
  const meta::Identity& identity = *storage->identity();
  transport = std::make_unique<meta::PeerTransport>(
      meta::PeerTransportOptions{identity.raft_cluster_id, identity.member_id,
                                 SplitCommas(options.config.advertise_peer_urls).at(0),
                                 storage->snapshot_dir()},
      meta::PeerTransportDeps{ports.clock, ports.fs, ports.channels, ports.files, ports.pool,
                              std::bind_front(&Impl::CheckPeerFormat, this), ports.on_fatal});

  meta::StoreDeps deps;
  deps.clock = ports.clock;
  deps.fs = ports.fs;
  deps.strand = ports.meta;
  deps.watch_strand = ports.watch;
  deps.pool = ports.pool;
  deps.transport = transport.get();
  deps.storage = storage.get();
  deps.timings = &timings;
  deps.observer = ports.observer;
  deps.on_fatal = ports.on_fatal;
  deps.check_cluster_id = ports.check_cluster_id;
  ASSIGN_OR_RETURN(meta::StoreOptions store_options, StoreOptions());
  ASSIGN_OR_RETURN(store, meta::ReplicatedStore::Create(std::move(store_options), std::move(deps),
                                                        options.seed));
  transport->SetReceiver(&store->replica());

  tso::AllocatorOptions tso_options;
  tso_options.update_interval = options.config.tso_update_physical_interval;
  tso_options.oracle.window_ms = options.config.tso_save_interval / milliseconds(1);
  tso_options.oracle.gap = options.timestamp_gap;
  tso = std::make_unique<tso::Allocator>(tso_options, ports.clock, ports.tso, store.get());
  RegisterNodeMetrics(ports.registry, store.get(), tso.get(), ports.clock);
  return absl::OkStatus();
}

void Member::Impl::CreateCluster() {
  host.clock = ports.clock;
  host.fs = ports.fs;
  host.meta = store.get();
  host.tso = tso.get();
  host.executor = ports.core;
  host.pool = ports.pool;
  host.metrics = ports.registry;
  host.data_dir = options.config.data_dir;
  host.config_text = options.config_text;
  host.process_config = config::ToJson(options.config, config::DurationStyle::kGo);
  host.reported_version = options.reported_version;
  host.own_version = options.own_version;
  host.start_time_seconds = ports.clock->Wall().seconds();
  host.seed = options.seed;
  host.keyspace = options.config.keyspace;
  host.report = ports.report;
  host.warn = ports.warn;
  host.authorizer = &authorizer;
  host.member_names = options.config.security.member_cn;
  host.authenticates = !host.member_names.empty();  // The setting is refused without mutual TLS.
  access_table.emplace(&host, store.get(), ports.meta);
  std::unique_ptr<RegionCache> cache;
  if (auto engine = ports.new_region_engine(JoinPath(host.data_dir, "region-meta")); engine.ok()) {
    cache = std::make_unique<RegionCache>(*std::move(engine));
  } else if (host.report) {
    host.report("continuing without the region cache", Message(engine.status()));
  }
  RegionCache* const mirrored = cache.get();
  cluster = std::make_unique<Cluster>(host, std::move(cache));
  store->AddLeaderListener(cluster.get());
  if (mirrored != nullptr) {
    mirror =
        std::make_unique<RegionMirror>(&host, mirrored, std::bind_front(&Impl::ScanLeader, this));
  }
  collector = std::make_unique<GarbageCollector>(cluster.get(), ports.channels);
  store->AddLeaderListener(collector.get());
  lock_patrol = std::make_unique<LockPatrol>(cluster.get(), ports.channels, options.patrol);
  store->AddLeaderListener(lock_patrol.get());
  trimmer = std::make_unique<RangeChangeTrimmer>(cluster.get());
  store->AddLeaderListener(trimmer.get());
  purger = std::make_unique<KeyspacePurger>(cluster.get(), ports.channels);
  store->AddLeaderListener(purger.get());
  store->SetServes([this] { return tso->IsServing() && cluster->serving(); });
}

void Member::Impl::ScanLeader(const pdpb::ScanRegionsRequest& request,
                              Callback<RegionMirror::Reply> done) const {
  const auto leader = store->Leader();
  if (!leader || leader->client_urls.empty()) return std::move(done)(Unavailable("no leader"));
  rpc::CallUnary<pdpb::ScanRegionsResponse>(
      *ports.channels->Get(leader->client_urls.front()), "/pdpb.PD/ScanRegions", request,
      {.timeout = milliseconds(10'000), .runner = ports.core}, std::move(done));
}

Member::Member(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

Member::~Member() = default;

absl::StatusOr<std::unique_ptr<Member>> Member::Create(MemberOptions options, MemberPorts ports,
                                                       std::unique_ptr<meta::Storage> storage) {
  auto impl = std::make_unique<Impl>(std::move(options), std::move(ports), std::move(storage));
  RETURN_IF_ERROR(impl->CreateStore());
  impl->CreateCluster();
  return std::unique_ptr<Member>(new Member(std::move(impl)));
}

void Member::RegisterClientPort(rpc::Server* server, http::Router* router) {
  const MemberPorts& ports = impl_->ports;
  const std::vector<std::string>& member_names = impl_->options.config.security.member_cn;
  etcd::EtcdOptions etcd_options;
  etcd_options.member_names = member_names;
  etcd_options.authorizer = &impl_->authorizer;
  etcd_options.store = impl_->store.get();
  etcd_options.strand = ports.meta;
  etcd_options.watch_strand = ports.watch;
  etcd_options.pool = ports.pool;
  etcd_options.seed = impl_->options.seed;
  impl_->etcd_services = etcd::RegisterEtcdServices(etcd_options, server, router);
  impl_->grpc_services.emplace(impl_->cluster.get(), ports.channels, server);
  RegisterTsoService(&impl_->host, ports.channels, ports.registry, server);
  RegisterHealth(server);
  etcd::ProtectKeys(impl_->store.get(), member_names, server);
  for (const char* method : kStoreMethods) {
    rpc::RestrictToMembers(server, fmt::format("/pdpb.PD/{}", method), member_names);
  }
  rpc::RestrictToMembers(server, protocol::kTenantSyncPath, member_names);
}

void Member::GuardClientPort(rpc::Server* server, http::Router* router) {
  impl_->client_guard.emplace(impl_->cluster.get(), impl_->store.get(),
                              impl_->options.config.quota_backend_bytes.bytes);
  // What is installed last sees a request first.
  impl_->client_guard->Install(server, router);
  impl_->authorizer.Guard(server);
  impl_->authorizer.Guard(router);
  impl_->access_table->Install(server, router);
}

void Member::RegisterPeerPort(rpc::Server* server) {
  impl_->transport->Register(server);
  rpc::Unary<etcdserverpb::MemberListRequest, etcdserverpb::MemberListResponse>(
      *server, meta::kPeerMembersPath,
      [store = impl_->store.get()](const etcdserverpb::MemberListRequest&, const rpc::CallContext&,
                                   rpc::Responder<etcdserverpb::MemberListResponse> responder) {
        etcdserverpb::MemberListResponse response;
        for (const auto& [id, member] : store->replica().directory().Members()) {
          *response.add_members() = member;
        }
        store->FillHeader(response.mutable_header());
        responder.Reply(response);
      });
  rpc::RestrictToMembers(server, "/", impl_->options.config.security.member_cn);
}

void Member::Start() {
  impl_->store->Start();
  impl_->access_table->Start();
  impl_->tso->Start();
  if (impl_->mirror != nullptr) impl_->mirror->Start();
}

void Member::Stop() { impl_->transport->Stop(); }

meta::ReplicatedStore& Member::store() { return *impl_->store; }
tso::Allocator& Member::tso() { return *impl_->tso; }
LockPatrol& Member::lock_patrol() { return *impl_->lock_patrol; }
Cluster& Member::cluster() { return *impl_->cluster; }

}  // namespace tikv::pd
