#include "e2e/fuzz/pd_world.h"

#include "e2e/fuzz/fill.h"
#include "lib/access/authorizer.h"
#include "lib/base/check.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/http/client.h"
#include "lib/http/router.h"
#include "lib/metrics/metrics.h"
#include "lib/rpc/server.h"
#include "lib/rpc/sim/channels.h"
#include "lib/rpc/sim/service.h"
#include "lib/sim/file_system.h"
#include "lib/sim/network.h"
#include "lib/sim/scheduler.h"
#include "pd/cluster/cluster.h"
#include "pd/meta/store/replicated_store.h"
#include "pd/node/join.h"
#include "pd/node/member.h"
#include "pd/service/http/api.h"
#include "pd/tso/allocator.h"

namespace tikv::fuzz {
namespace {

using std::chrono::seconds;

constexpr const char* kAddress = "pd:2379";
constexpr seconds kPatience{30};
constexpr size_t kMaxCalls = 8;

pd::NodeConfig Config() {
  pd::NodeConfig config;
  config.name = "pd";
  config.data_dir = "/data";
  config.client_urls = "http://pd:2379";
  config.peer_urls = "http://pd:2380";
  config.Complete();
  return config;
}

absl::StatusOr<std::unique_ptr<engine::KvEngine>> NewEngine(const std::string&) {
  return engine::NewMemEngine(nullptr);
}

// The client's ears.  The outcome outlives the stream.
class Listener : public sim::StreamHandler {
 public:
  explicit Listener(std::shared_ptr<PdWorld::Outcome> outcome) : outcome_(std::move(outcome)) {}
  void OnMessage(std::string message) override { outcome_->messages.push_back(std::move(message)); }
  void OnClosed(const absl::Status& status) override { outcome_->status = status; }

 private:
  const std::shared_ptr<PdWorld::Outcome> outcome_;
};

}  // namespace

// In the order in which the parts need each other.
struct PdWorld::Process {
  explicit Process(bool guarded);
  void Open(pd::meta::Identity identity, bool guarded);

  sim::Scheduler scheduler{{.seed = 1}};
  sim::Machine machine{&scheduler, "pd"}, client{&scheduler, "client"};
  sim::SimFileSystem disk{Random(1, "disk")};
  sim::Network network{&scheduler, Random(1, "network")};
  const rpc::SimProcess home{&network, &machine};
  metrics::Registry registry;
  std::unique_ptr<Executor> meta = machine.NewStrand("pd-meta");
  std::unique_ptr<Executor> watch = machine.NewStrand("pd-watch");
  std::unique_ptr<Executor> tso = machine.NewStrand("pd-tso");
  std::unique_ptr<Executor> core = machine.NewStrand("pd-core");
  std::unique_ptr<Executor> files = machine.NewStrand("pd-files");
  std::unique_ptr<Executor> loop = machine.NewStrand("pd-http");
  std::unique_ptr<TaskRunner> pool = machine.NewPool("pd-pool", 4);
  rpc::SimChannelPool channels{home};
  http::Client http_client;
  std::unique_ptr<pd::Member> member;
  http::Router router;
  std::unique_ptr<pd::Api> http_services;
  rpc::Server server{rpc::ServerOptions()}, peer_server{rpc::ServerOptions()};
  rpc::SimService service{home, &server}, peer_service{home, &peer_server};
};

PdWorld::Process::Process(bool guarded) {
  pd::FindIdentity(Config(), &channels, files.get(),
                   [this, guarded](absl::StatusOr<pd::meta::Identity> identity) {
                     CHECK_OK(identity);
                     Open(*std::move(identity), guarded);
                   });
  CHECK(scheduler.RunUntil(
      [this] {
        return member != nullptr && member->store().IsLeader() && member->cluster().serving() &&
               member->tso().IsServing();
      },
      kPatience));
}

void PdWorld::Process::Open(pd::meta::Identity identity, bool guarded) {
  auto storage = pd::meta::Storage::Open(&disk, "/data", NewEngine, 1, {.segment_bytes = 1 << 20});
  CHECK_OK(storage);
  CHECK_OK((*storage)->Initialize(std::move(identity), /*bootstrap=*/true));
  pd::MemberOptions options;
  options.config = Config();
  if (guarded) options.config.security.member_cn = {machine.name(), client.name()};
  options.deploy_path = "/";
  options.reported_version = options.own_version = "v8.5.4";
  options.seed = 1;
  pd::MemberPorts ports;
  ports.clock = machine.clock();
  ports.fs = &disk;
  ports.channels = &channels;
  ports.meta = meta.get();
  ports.watch = watch.get();
  ports.tso = tso.get();
  ports.core = core.get();
  ports.files = files.get();
  ports.pool = pool.get();
  ports.registry = &registry;
  ports.new_region_engine = NewEngine;
  ports.on_fatal = [](const absl::Status& why) { CHECK(false) << "PD ends: " << why; };
  auto created = pd::Member::Create(std::move(options), std::move(ports), *std::move(storage));
  CHECK_OK(created);
  member = *std::move(created);
  member->RegisterClientPort(&server, &router);
  member->RegisterPeerPort(&peer_server);
  pd::HttpContext context;
  context.cluster = &member->cluster();
  context.client = &http_client;
  context.registry = &registry;
  http_services = pd::RegisterHttpRoutes(context, &router);
  if (guarded) member->GuardClientPort(&server, &router);
  network.Listen(&machine, "pd:2380", &peer_service);
  network.Listen(&machine, kAddress, &service);
  member->Start();
}

PdWorld::PdWorld(bool guarded) : process_(std::make_unique<Process>(guarded)) {}

PdWorld::~PdWorld() {
  process_->client.Kill();
  process_->machine.Kill();  // What its tasks hold goes before its parts do.
  process_->disk.Stop();
}

uint64_t PdWorld::cluster_id() const { return process_->member->store().cluster_id(); }

PdWorld::Outcome PdWorld::Call(std::string_view path, std::vector<std::string> messages) {
  Process& p = *process_;
  auto outcome = std::make_shared<Outcome>();
  sim::StreamHead head{.path = std::string(path)};
  if (!caller_.empty()) head.metadata.push_back(access::CallerHeader(caller_));
  const sim::Stream stream =
      p.network.Open(&p.client, kAddress, std::move(head), std::make_unique<Listener>(outcome));
  for (std::string& message : messages) stream.Send(std::move(message));
  stream.HalfClose();
  p.scheduler.RunUntil([&] { return outcome->status.has_value(); }, kPatience);
  if (!outcome->status) stream.Close(absl::CancelledError("given up"));
  return *outcome;
}

void PdWorld::Ask(std::string_view path, const google::protobuf::Message& request,
                  google::protobuf::Message* response) {
  const Outcome outcome = Call(path, {request.SerializeAsString()});
  CHECK(outcome.status.has_value()) << path << " is not answered";
  CHECK_OK(*outcome.status);
  CHECK_EQ(outcome.messages.size(), 1u);
  if (response != nullptr) CHECK(response->ParseFromString(outcome.messages[0]));
}

void PdWorld::Bootstrap() {
  pdpb::BootstrapRequest request;
  request.mutable_header()->set_cluster_id(cluster_id());
  request.mutable_store()->set_id(1);
  request.mutable_store()->set_address("s:20160");
  request.mutable_store()->set_version("8.5.4");
  metapb::Region* region = request.mutable_region();
  region->set_id(2);
  region->mutable_region_epoch()->set_conf_ver(1);
  region->mutable_region_epoch()->set_version(1);
  metapb::Peer* peer = region->add_peers();
  peer->set_id(3);
  peer->set_store_id(1);
  Ask("/pdpb.PD/Bootstrap", request);
  pdpb::RegionHeartbeatRequest heartbeat;
  *heartbeat.mutable_header() = request.header();
  *heartbeat.mutable_region() = *region;
  *heartbeat.mutable_leader() = *peer;
  Call("/pdpb.PD/RegionHeartbeat", {heartbeat.SerializeAsString()});
}

http::Response PdWorld::Http(http::Request request) {
  auto sink = std::make_shared<http::Response>(http::Response{.status = 0});
  process_->loop->Post([this, sink, request = std::move(request)]() mutable {
    process_->router.Route(std::move(request),
                           http::Responder([sink](http::Response r) { *sink = std::move(r); }));
  });
  constexpr seconds kLongestSplit{120};
  process_->scheduler.RunUntil([&] { return sink->status != 0; }, kLongestSplit + kPatience);
  return *sink;
}

std::string PdMessage(Input* in, const google::protobuf::Descriptor* type, uint64_t cluster_id) {
  static constexpr std::string_view kWords[] = {
      "",  "a",         "b",     "\xff",    std::string_view("\0", 1),
      "s", "gc_worker", "s:1",   "/pd/",    "/global/config/",
      "1", "DEFAULT",   "8.5.4", "default", "/resource_group/settings/default"};
  const size_t how = in->Below(4);
  if (how == 0) return std::string(in->Bytes());
  auto message = NewMessage(type);
  Fill(in, kWords, message.get());
  const auto* header = type->FindFieldByName("header");
  if (how > 1 && header != nullptr && header->message_type() != nullptr) {
    auto* inner = message->GetReflection()->MutableMessage(message.get(), header);
    const auto* id = inner->GetDescriptor()->FindFieldByName("cluster_id");
    if (id != nullptr) inner->GetReflection()->SetUInt64(inner, id, cluster_id);
  }
  return message->SerializePartialAsString();
}

std::string CallInput(const std::vector<RpcMethod>& methods, std::string_view method,
                      const google::protobuf::Message& request) {
  for (size_t i = 0; i < methods.size(); ++i) {
    if (!methods[i].path.ends_with(method)) continue;
    const std::string body = request.SerializeAsString();
    CHECK_LE(body.size(), 250u);
    return std::string{static_cast<char>(i), '\0', static_cast<char>(body.size())} + body +
           std::string(methods[i].unary ? 0 : 1, '\0');
  }
  CHECK(false) << "no method " << method;
  return "";
}

std::string RunCalls(Input* in, const std::vector<RpcMethod>& methods, PdWorld* pd,
                     bool (*may_wait)(const RpcMethod&)) {
  std::string answers;
  for (size_t n = 0; n < kMaxCalls && !in->empty(); ++n) {
    const RpcMethod& method = methods[in->Byte() % methods.size()];
    std::vector<std::string> messages{PdMessage(in, method.request, pd->cluster_id())};
    if (!method.unary && in->Flip()) {
      messages.push_back(PdMessage(in, method.request, pd->cluster_id()));
    }
    const PdWorld::Outcome outcome = pd->Call(method.path, std::move(messages));
    for (const std::string& message : outcome.messages) answers += message;
    if (outcome.status) answers += outcome.status->ToString();
    if (may_wait(method)) continue;
    CHECK(outcome.status.has_value()) << method.path << " does not end";
    CHECK(!method.unary || !outcome.status->ok() || outcome.messages.size() == 1) << method.path;
  }
  return answers;
}

}  // namespace tikv::fuzz
