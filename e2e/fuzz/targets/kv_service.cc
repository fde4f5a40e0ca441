// Every call of a store's gRPC services with any bytes or with messages built field by field, over
// a real connection: each is answered or ends its stream, and keys that no call may name stay.
#include "e2e/fuzz/fill.h"
#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "e2e/fuzz/wire.h"
#include "lib/base/check.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/rpc/server.h"
#include "server/service/call_recorder.h"
#include "server/service/debug_service.h"
#include "server/service/health_service.h"
#include "server/service/tikv_service.h"
#include "server/storage/testing/fake_replicated_engine.h"

namespace tikv::fuzz {
namespace {

using namespace tikv::server;

constexpr size_t kMaxCalls = 6;
// Outside of the data of every region: only the store itself writes there.
constexpr std::string_view kForeign = "\x01\x01";

class IgnoreCalls : public CallObserver {
 public:
  void OnCall(server::Method, Duration, const RequestTrace&) override {}
  void OnFailed(server::Method) override {}
  void OnBatchRequest(size_t) override {}
  void OnBatchResponse(size_t, Duration) override {}
  void OnBusy() override {}
};

// Region 7 alone, without peers.
class OneRegion : public RegionAdmin {
 public:
  void SplitRegion(const RequestHeader&, std::vector<std::string> keys,
                   Callback<SplitResult> done) override {
    SplitResult result;
    for (const std::string& key : keys) result.regions.emplace_back().set_end_key(key);
    std::move(done)(std::move(result));
  }
  void ListRegions(Callback<std::vector<RegionId>> done) override {
    std::move(done)({RegionId(7)});
  }
  void DescribeRegion(RegionId region, Callback<absl::StatusOr<RegionDetails>> done) override {
    if (region != RegionId(7)) return std::move(done)(absl::NotFoundError("no such region"));
    RegionDetails details;
    details.region_local_state.mutable_region()->set_id(7);
    std::move(done)(std::move(details));
  }
  void RaftEntry(RegionId, uint64_t, Callback<absl::StatusOr<eraftpb::Entry>> done) override {
    std::move(done)(absl::NotFoundError("no such entry"));
  }
};

// Lives as long as the process.  One loop and one pool thread, and one call at a time.
class Node {
 public:
  static Node& Get(ApiVersion api) {
    static std::map<ApiVersion, Node*> nodes;
    Node*& node = nodes[api];
    if (node == nullptr) node = new Node(api);
    return *node;
  }
  int port() const { return port_; }

  void Reset() {
    engine::WriteBatch batch;
    for (engine::Cf cf : engine::kDataCfs) batch.DeleteRange(cf, "", "\xff");
    batch.Put(engine::Cf::kRaft, kForeign, "ident");
    CHECK_OK(engine_.kv().Write(&batch));
  }
  void CheckForeign() {
    std::string value;
    const auto found = engine_.kv().Get(engine::Cf::kRaft, kForeign, &value);
    CHECK_OK(found);
    CHECK(*found && value == "ident");
    auto it = engine_.kv().NewIterator(engine::Cf::kDefault, {});
    for (it->SeekToFirst(); it->Valid(); it->Next()) CHECK(it->key().starts_with('z'));
  }

 private:
  explicit Node(ApiVersion api) : api_(api) {
    transactions_.settings().max_lock_wait = std::chrono::milliseconds(1);
    service_.Register(&server_);
    debug_.Register(&server_);
    health_.Register(&server_);
    const auto port = server_.Listen("127.0.0.1:0");
    CHECK_OK(port);
    port_ = *port;
  }

  const ApiVersion api_;
  PosixClock clock_;
  ThreadExecutor completions_{{.name = "completions"}, &clock_};
  ThreadPool pool_{{.name = "pool"}};
  FakeReplicatedEngine engine_;
  OneRegion admin_;
  ReadScheduler reads_{&engine_, &pool_, &clock_};
  RawStorage storage_{api_, &engine_, &reads_, &clock_};
  RequestGate gate_{ClusterId(7), api_, &clock_};
  RawCommands raw_{&gate_, &storage_};
  metrics::Registry metrics_;
  TxnStorage transactions_{{&engine_, &reads_, &clock_, &completions_, &metrics_,
                            [](auto done) { std::move(done)(uint64_t{1} << 40); }}};
  TxnCommands txn_{&gate_, &transactions_, &clock_};
  copr::Endpoint coprocessor_{{&transactions_, &reads_, &pool_, &clock_, &metrics_}};
  HealthFeedbackSource feedback_{StoreId(3), &clock_};
  IgnoreCalls observer_;
  CallRecorder recorder_{&clock_, &completions_};
  TikvService service_{{.gate = &gate_,
                        .raw = &raw_,
                        .txn = &txn_,
                        .health = &feedback_,
                        .observer = &observer_,
                        .recorder = &recorder_,
                        .clock = &clock_,
                        .completions = &completions_,
                        .coprocessor = &coprocessor_},
                       &admin_};
  DebugService debug_{{.engine = &engine_.kv(),
                       .admin = &admin_,
                       .background = &pool_,
                       .compactions = &pool_,
                       .store = StoreId(3),
                       .cluster = ClusterId(7),
                       .api = api_,
                       .metrics = [] { return std::string("m 1\n"); }}};
  HealthService health_;
  rpc::Server server_{rpc::ServerOptions{.loops = 1}};
  int port_ = 0;
};

const std::vector<RpcMethod>& Methods() {
  static const auto* methods = new std::vector<RpcMethod>(
      MethodsOf({"tikvpb.Tikv", "debugpb.Debug", "grpc.health.v1.Health"}));
  return *methods;
}

// What answers are allowed to wait for: calls that say how long.
bool MayWait(const RpcMethod& method) {
  return method.path.ends_with("/Watch") || method.path.ends_with("BatchCommands");
}

std::string OneMessage(Input* in, const RpcMethod& method) {
  static constexpr std::string_view kWords[] = {"",  "a",     "b",    "rab",     "\xff", "r\1\2\3a",
                                                "z", "write", "lock", "default", "raft"};
  if (in->Flip()) return std::string(in->Bytes());
  auto message = NewMessage(method.request);
  Fill(in, kWords, message.get());
  return message->SerializePartialAsString();
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  Node& node = Node::Get(static_cast<ApiVersion>(in.Below(3)));
  node.Reset();
  GrpcConnection connection(node.port());
  for (size_t n = 0; n < kMaxCalls && !in.empty(); ++n) {
    const RpcMethod& method = Methods()[in.Byte() % Methods().size()];
    std::vector<std::string> messages{OneMessage(&in, method)};
    if (!method.unary && in.Flip()) messages.push_back(OneMessage(&in, method));
    if (!connection.Call(method.path, messages, method.unary && !MayWait(method))) break;
  }
  node.CheckForeign();
}

std::vector<std::string> Seeds() {
  std::vector<std::string> out;
  const auto add = [&](std::string_view name, const google::protobuf::Message& request, char api) {
    const auto& methods = Methods();
    for (size_t i = 0; i < methods.size(); ++i) {
      if (!methods[i].path.ends_with(name)) continue;
      const std::string body = request.SerializeAsString();
      out.push_back(std::string{api, static_cast<char>(i), '\1', static_cast<char>(body.size())} +
                    body);
    }
  };
  kvrpcpb::RawPutRequest put;
  put.set_key("a");
  put.set_value("1");
  kvrpcpb::RawGetRequest get;
  get.set_key("a");
  kvrpcpb::RawScanRequest scan;
  scan.set_limit(10);
  kvrpcpb::RawCASRequest cas;
  cas.set_key("a");
  cas.set_value("2");
  cas.set_previous_not_exist(true);
  kvrpcpb::RawBatchPutRequest many;
  many.add_pairs()->set_key("b");
  kvrpcpb::RawChecksumRequest checksum;
  checksum.add_ranges()->set_end_key("z");
  kvrpcpb::RawDeleteRangeRequest range;
  range.set_start_key("a");
  range.set_end_key("b");
  tikvpb::BatchCommandsRequest batch;
  *batch.add_requests()->mutable_rawput() = put;
  *batch.add_requests()->mutable_rawget() = get;
  batch.add_request_ids(1);
  batch.add_request_ids(2);
  for (char api = 0; api < 3; ++api) {
    add("/RawPut", put, api);
    add("/RawGet", get, api);
    add("/RawScan", scan, api);
    add("/RawCompareAndSwap", cas, api);
    add("/RawBatchPut", many, api);
    add("/RawChecksum", checksum, api);
    add("/RawDeleteRange", range, api);
    add("/BatchCommands", batch, api);
  }
  std::string all;  // One after the other.
  for (size_t i = 0; i < 6; ++i) all += out[i].substr(1);
  out.push_back(std::string(1, '\0') + all);
  kvrpcpb::PrewriteRequest prewrite;
  prewrite.add_mutations()->set_key("a");
  prewrite.set_start_version(1);
  kvrpcpb::ResolveLockRequest resolve;
  resolve.set_start_version(1);
  resolve.set_commit_version(2);
  kvrpcpb::ScanRequest versions;
  versions.set_version(3);
  versions.set_limit(9);
  add("/KvPrewrite", prewrite, 0);
  add("/KvResolveLock", resolve, 0);
  add("/KvScan", versions, 0);
  const auto last = out.end();
  out.push_back(last[-3] + last[-2].substr(1) + last[-1].substr(1));
  return out;
}

}  // namespace tikv::fuzz
