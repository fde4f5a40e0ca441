#include "e2e/sim/pd/pd_node.h"

#include "e2e/sim/pd/pd_audit.h"
#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/http/router.h"
#include "lib/metrics/metrics.h"
#include "lib/rpc/server.h"
#include "lib/rpc/sim/channels.h"
#include "lib/rpc/sim/service.h"
#include "pd/node/join.h"
#include "pd/service/http/api.h"
#include "protocol/backup.h"
#include "protocol/reason.h"

namespace tikv::sim {
namespace {

constexpr size_t kPoolThreads = 4;

std::string HostOf(int number) { return fmt::format("pd-{}", number); }

PdNodeOptions OptionsOf(int number, uint64_t seed) {
  PdNodeOptions options;
  options.seed = seed;
  options.config.name = HostOf(number);
  options.config.data_dir = "/data";
  options.config.client_urls = fmt::format("http://{}:2379", options.config.name);
  options.config.peer_urls = fmt::format("http://{}:2380", options.config.name);
  return options;
}

}  // namespace

// What pd-server's process owns, in the order of pd/node.
struct PdNode::Process {
  Process(PdNode* owner, uint64_t process_seed)
      : node(owner), machine(*node->machine_), home(node->network_, &machine), seed(process_seed) {
    if (node->options_.audit != nullptr) {
      witness = std::make_unique<PdAudit::Witness>(node->options_.audit, node);
    }
    client_port = std::make_unique<rpc::SimService>(home, &client_server, witness.get());
  }

  // Then, at once or when the others have answered, CreateMember.
  absl::Status Open();
  absl::Status Begin(absl::StatusOr<pd::meta::Identity> identity);
  absl::Status CreateMember();
  void ServeRest();
  pd::meta::EngineFactory NewEngine() const;

  PdNode* const node;
  Machine& machine;
  const rpc::SimProcess home;
  const uint64_t seed;
  metrics::Registry registry;
  std::unique_ptr<Executor> meta = machine.NewStrand("pd-meta");
  std::unique_ptr<Executor> watch = machine.NewStrand("pd-watch");
  std::unique_ptr<Executor> tso = machine.NewStrand("pd-tso");
  std::unique_ptr<Executor> core = machine.NewStrand("pd-core");
  std::unique_ptr<Executor> files = machine.NewStrand("pd-files");
  std::unique_ptr<TaskRunner> pool = machine.NewPool("pd-pool", kPoolThreads);
  rpc::SimChannelPool channels{home};
  http::Router router;
  std::unique_ptr<pd::meta::Storage> storage;  // Until the member takes it.
  std::unique_ptr<PdAudit::Witness> witness;   // Null without an audit.
  std::unique_ptr<pd::Member> member;
  std::unique_ptr<pd::Api> rest;
  std::unique_ptr<pd::meta::WatchHandle> watched;
  rpc::Server client_server{rpc::ServerOptions()}, peer_server{rpc::ServerOptions()};
  rpc::SimService peer_port{home, &peer_server};
  std::unique_ptr<rpc::SimService> client_port;
};

absl::Status PdNode::Process::Open() {
  const PdNodeOptions& options = node->options_;
  pd::meta::StorageOptions sizes;
  sizes.segment_bytes = options.log_segment_bytes;
  ASSIGN_OR_RETURN(storage, pd::meta::Storage::Open(node->disk_, options.config.data_dir,
                                                    NewEngine(), seed, sizes));
  if (storage->identity()) return CreateMember();
  pd::FindIdentity(options.config, &channels, files.get(),
                   [this](absl::StatusOr<pd::meta::Identity> identity) {
                     const absl::Status status = Begin(std::move(identity));
                     if (!status.ok()) node->End(status);
                   });
  return absl::OkStatus();
}

absl::Status PdNode::Process::Begin(absl::StatusOr<pd::meta::Identity> identity) {
  RETURN_IF_ERROR(identity.status());
  const bool bootstrap = node->options_.config.join.empty();
  RETURN_IF_ERROR(storage->Initialize(*std::move(identity), bootstrap));
  return CreateMember();
}

pd::meta::EngineFactory PdNode::Process::NewEngine() const {
  return [fs = node->disk_, &options = node->options_](const std::string& dir) {
    return options.new_engine(fs, dir);
  };
}

absl::Status PdNode::Process::CreateMember() {
  const PdNodeOptions& options = node->options_;
  const pd::NodeConfig& config = options.config;
  pd::MemberOptions member_options;
  member_options.config = config;
  member_options.config_text = options.config_text;
  member_options.deploy_path = "/";
  member_options.reported_version = member_options.own_version = "v8.5.4";
  member_options.keep_log_entries = options.keep_log_entries;
  member_options.seed = seed;
  member_options.patrol = options.patrol;
  member_options.timestamp_gap =
      0;  // As under a flood.  Starts and commits then coincide more often.
  pd::MemberPorts ports;
  ports.clock = machine.clock();
  ports.fs = node->disk_;
  ports.channels = &channels;
  ports.meta = meta.get();
  ports.watch = watch.get();
  ports.tso = tso.get();
  ports.core = core.get();
  ports.files = files.get();
  ports.pool = pool.get();
  ports.registry = &registry;
  ports.observer = options.observer;
  ports.new_region_engine = NewEngine();
  ports.on_fatal = [node = node](const absl::Status& why) { node->End(why); };
  ASSIGN_OR_RETURN(
      member, pd::Member::Create(std::move(member_options), std::move(ports), std::move(storage)));
  member->RegisterClientPort(&client_server, &router);
  if (!config.security.member_cn.empty()) member->GuardClientPort(&client_server, &router);
  if (options.serves_rest) ServeRest();
  member->RegisterPeerPort(&peer_server);
  if (witness != nullptr) watched = witness->Begin(member.get());
  node->network_->Listen(&machine, pd::HostPort(config.advertise_peer_urls), &peer_port);
  member->Start();
  node->network_->Listen(&machine, pd::HostPort(config.advertise_client_urls), client_port.get());
  return absl::OkStatus();
}

void PdNode::Process::ServeRest() {
  rest = pd::RegisterHttpRoutes({.cluster = &member->cluster(), .channels = &channels}, &router);
  client_server.RegisterUnary(kRestPath, [this](rpc::UnaryCall& call, rpc::RawResponder responder) {
    std::string_view text = call.request();
    http::Request request;
    request.method = TakeUntil(&text, ' ');
    request.target = TakeUntil(&text, ' ');
    request.body = text;
    if (const auto claim = call.context().Find(kRestClaimKey))
      request.headers.emplace_back(protocol::kClaimHeader, *claim);
    router.Route(
        std::move(request),
        http::Responder([responder = std::move(responder)](const http::Response& r) mutable {
          const auto reason = http::FindHeader(r.headers, protocol::kReasonHeader);
          responder.Reply(fmt::format("{} {} {}", r.status, reason.value_or(""), r.body));
        }));
  });
}

PdNodeOptions PdNode::FirstMember(int number, int members, uint64_t seed) {
  PdNodeOptions options = OptionsOf(number, seed);
  for (int i = 1; i <= members; ++i) {
    const std::string host = HostOf(i);
    options.config.initial_cluster +=
        fmt::format("{}{}=http://{}:2380", i > 1 ? "," : "", host, host);
  }
  options.config.Complete();
  return options;
}

PdNodeOptions PdNode::JoiningMember(int number, const std::string& urls, uint64_t seed) {
  PdNodeOptions options = OptionsOf(number, seed);
  options.config.join = urls;
  options.config.Complete();
  return options;
}

PdNode::PdNode(PdNodeOptions options, Machine* machine, Network* network, SimFileSystem* disk)
    : options_(std::move(options)),
      machine_(machine),
      network_(network),
      disk_(disk),
      logger_(options_.log == nullptr ? log::Logger()
                                      : log::Logger(options_.log, machine->clock())) {}

PdNode::~PdNode() { Discard(); }

absl::Status PdNode::Start() {
  Discard();  // What has ended by itself.
  ended_ = absl::OkStatus();
  LOG_INFO(logger_, "starts");
  // Another seed for each life, as a real process takes its own.
  const uint64_t seed =
      Random(options_.seed, fmt::format("{}/{}", name(), machine_->life())).Next();
  process_ = std::make_unique<Process>(this, seed);
  absl::Status status = process_->Open();
  if (!status.ok()) {
    LOG_INFO(logger_, "does not start", {"reason", status});
    Discard();
  }
  return status;
}

// On a strand of the process, whose objects the next Start or Kill destroys.
void PdNode::End(const absl::Status& why) {
  LOG_INFO(logger_, "ends", {"reason", why});
  ended_ = why;
  machine_->Kill();
}

bool PdNode::running() const {
  return process_ != nullptr && ended_.ok() && process_->member != nullptr;
}

void PdNode::Kill() {
  if (process_ == nullptr) return;
  LOG_INFO(logger_, "is killed");
  Discard();
}

void PdNode::Discard() {
  if (process_ == nullptr) return;
  Destroy();
  disk_->Restart();
}

void PdNode::CutPower() {
  LOG_INFO(logger_, "loses power");
  network_->Unplug(machine_);
  Destroy();
  disk_->Crash();
}

void PdNode::Destroy() {
  machine_->Kill();
  disk_->Stop();  // What destructors still write was never written.
  process_ = nullptr;
}

Duration PdNode::OldestCall() const {
  return running() ? process_->client_port->OldestCall() : Duration(0);
}

pd::Member& PdNode::member() const {
  CHECK(running()) << name() << " does not run";
  return *process_->member;
}

}  // namespace tikv::sim
