#include "server/service/tikv_service.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/service/restore_fence.h"
#include "server/service/undetermined.h"

// A PairsResponse serializes itself.
template <class Proto>
class tikv::rpc::Responder<tikv::server::PairsResponse<Proto>> : public RawResponder {
 public:
  explicit Responder(RawResponder raw) : RawResponder(std::move(raw)) {}
  void Reply(server::PairsResponse<Proto> response) {
    RawResponder::Reply(std::move(response).Serialize());
  }
};

namespace tikv::server {
namespace {

// A boundary is a key, and each part a region that the placement driver is to know.
RegionError CheckSplitKeys(const kvrpcpb::SplitRegionRequest& request) {
  constexpr size_t kMaxKeyBytes = 8 << 10;
  constexpr int kMaxKeys = 4096;
  if (request.split_keys_size() > kMaxKeys) {
    return RegionError::FromMessage(
        fmt::format("too many split keys: {}, limit: {}", request.split_keys_size(), kMaxKeys));
  }
  size_t longest = request.split_key().size();
  for (const std::string& key : request.split_keys()) longest = std::max(longest, key.size());
  if (longest <= kMaxKeyBytes) return {};
  return RegionError::FromMessage(
      fmt::format("split key too long: {} bytes, limit: {}", longest, kMaxKeyBytes));
}

absl::StatusOr<uint64_t> FenceFor(Method method, const rpc::CallContext& call) {
  if (method != Method::kDeleteRange && method != Method::kRawDeleteRange) return 0;
  return RestoreFenceOf(call);
}

// client-java retries everything but a FatalRegionError for up to 40 s, and then drops its text.
bool IsJavaClient(const rpc::RawResponder& responder) {
  return responder.context().Find("user-agent").value_or("").starts_with("grpc-java");
}

// The Python client wraps client-rust, so it counts too.
bool IsRustClient(const rpc::RawResponder& responder) {
  return responder.context().Find("user-agent").value_or("").starts_with("tonic/");
}

// The Python client takes ServerIsBusy for the end of a raw scan.  Others need it to back off.
template <class Response>
void ReplyUnary(Method method, std::type_identity_t<Response>&& response,
                rpc::Responder<Response>* responder) {
  if (method == Method::kRawScan && response.region_error().has_server_is_busy() &&
      IsRustClient(*responder)) {
    return responder->Fail(ResourceExhausted("the store is busy: {}",
                                             response.region_error().server_is_busy().reason()));
  }
  responder->Reply(std::move(response));
}

// Some replies have no error field that all clients read: the Python client would take a failed raw
// scan for an empty one.
template <class Response>
absl::Status UnaryFailure(const CallTrace& call, const Response& response) {
  if constexpr (kIsOneOf<Response, RawPairsResponse, kvrpcpb::SplitRegionResponse>) {
    RETURN_IF_ERROR(call.refusal);
    if (IsRead(call.method) && response.region_error().has_raft_entry_too_large()) {
      return absl::FailedPreconditionError(response.region_error().message());
    }
  }
  return absl::OkStatus();
}

template <class Response>
void FinishUnary(const CallTrace& call, Response response, rpc::Responder<Response>* responder) {
  if (call.payer != nullptr) ChargeTenant(call, response, response.ByteSizeLong());
  if (IsUndetermined(response)) return responder->Fail(UndeterminedStatus());
  const absl::Status failure = UnaryFailure(call, response);
  if (!failure.ok() && !IsJavaClient(*responder)) return responder->Fail(failure);
  const bool refused = !call.refusal.ok() && call.stages.refusal_unless_repeated == nullptr;
  if (refused && !response.has_region_error() && IsJavaClient(*responder)) {
    response.set_allocated_region_error(FatalRegionError(ErrorOfRefusal(call.refusal)).Release());
  }
  ReplyUnary(call.method, std::move(response), responder);
}

std::string TikvPath(std::string_view name) { return fmt::format("/tikvpb.Tikv/{}", name); }

}  // namespace

template <class Request, class Response>
void TikvService::Serve(rpc::Server* server, std::string_view name, Method method) {
  rpc::Unary<Request, Response>(
      *server, TikvPath(name),
      [this, method](const Request& request, const rpc::CallContext& context,
                     rpc::Responder<Response> responder) {
        if (absl::Status s = CheckCall(method, request.context()); !s.ok()) {
          return responder.Fail(std::move(s));
        }
        const absl::StatusOr<uint64_t> fence = FenceFor(method, context);
        if (!fence.ok()) return responder.Fail(fence.status());
        const MonotonicTime now = deps_.clock->Now();
        const StreamLoad load{.in_flight = unary_calls_, .socket_wait = context.behind()};
        if (RegionError busy = deps_.admission->AdmitMessage(load, now)) {
          deps_.observer->OnBusy();
          Response response;
          response.set_allocated_region_error(busy.Release());
          return ReplyUnary(method, std::move(response), &responder);
        }
        struct Call {
          CallTrace trace;
          rpc::Responder<Response> responder;
        };
        auto call = std::make_unique<Call>(Call{CallTrace(method, now), std::move(responder)});
        call->trace.Describe(request);
        CallTrace* trace = &call->trace;
        RequestTrace* stages = &trace->stages;
        stages->restore_fence = *fence;
        stages->unread = &context.unread();
        if (const auto left = context.time_left()) stages->deadline = now + *left;
        if constexpr (kMaySweep<Request>) {
          stages->cancelled = [responder = &call->responder] {
            return responder->context().cancelled();
          };
        }
        CountUnary(true);
        std::optional<TenantGate> gate;
        OpenGate(deps_.tenants, context, &gate);
        RunGated<Response>(
            deps_, gate, request, trace, [this, call = std::move(call)](Response response) mutable {
              Conclude(deps_, call->trace, [&] { return call->responder.context().peer(); });
              CountUnary(false);
              FinishUnary(call->trace, std::move(response), &call->responder);
            });
      });
}

absl::Status TikvService::CheckCall(Method method, const kvrpcpb::Context& request) {
  absl::Status status = deps_.gate->CheckCluster(request);
  if (!status.ok()) deps_.observer->OnFailed(method);
  return status;
}

void TikvService::CountUnary(bool more) {
  const size_t before = more ? unary_calls_.fetch_add(1) : unary_calls_.fetch_sub(1);
  deps_.admission->OnInFlight(before, more ? before + 1 : before - 1);
}

void TikvService::Register(rpc::Server* server) {
  RegisterRaw(server);
  RegisterTxn(server);
  Serve<coprocessor::Request, coprocessor::Response>(server, "Coprocessor", Method::kCoprocessor);
  RegisterRegionCalls(server);
  server->RegisterStream(TikvPath("BatchCommands"),
                         [this](rpc::ServerStream stream, const rpc::CallContext&) {
                           return std::make_unique<BatchStream>(std::move(stream), deps_);
                         });
}

void TikvService::RegisterRaw(rpc::Server* server) {
  using namespace kvrpcpb;  // NOLINT: a table of message names.
  Serve<RawGetRequest, RawGetResponse>(server, "RawGet", Method::kRawGet);
  Serve<RawBatchGetRequest, RawPairsResponse>(server, "RawBatchGet", Method::kRawBatchGet);
  Serve<RawPutRequest, RawPutResponse>(server, "RawPut", Method::kRawPut);
  Serve<RawBatchPutRequest, RawBatchPutResponse>(server, "RawBatchPut", Method::kRawBatchPut);
  Serve<RawDeleteRequest, RawDeleteResponse>(server, "RawDelete", Method::kRawDelete);
  Serve<RawBatchDeleteRequest, RawBatchDeleteResponse>(server, "RawBatchDelete",
                                                       Method::kRawBatchDelete);
  Serve<RawDeleteRangeRequest, RawDeleteRangeResponse>(server, "RawDeleteRange",
                                                       Method::kRawDeleteRange);
  Serve<RawScanRequest, RawPairsResponse>(server, "RawScan", Method::kRawScan);
  Serve<RawBatchScanRequest, RawPairsResponse>(server, "RawBatchScan", Method::kRawBatchScan);
  Serve<RawGetKeyTTLRequest, RawGetKeyTTLResponse>(server, "RawGetKeyTTL", Method::kRawGetKeyTtl);
  Serve<RawCASRequest, RawCASResponse>(server, "RawCompareAndSwap", Method::kRawCompareAndSwap);
  Serve<RawChecksumRequest, RawChecksumResponse>(server, "RawChecksum", Method::kRawChecksum);
  Serve<RawCoprocessorRequest, RawCoprocessorResponse>(server, "RawCoprocessor",
                                                       Method::kRawCoprocessor);
}

void TikvService::RegisterTxn(rpc::Server* server) {
  using namespace kvrpcpb;  // NOLINT: a table of message names.
  Serve<GetRequest, GetResponse>(server, "KvGet", Method::kGet);
  Serve<BatchGetRequest, BatchGetResponse>(server, "KvBatchGet", Method::kBatchGet);
  Serve<ScanRequest, ScanPairsResponse>(server, "KvScan", Method::kScan);
  Serve<PessimisticLockRequest, PessimisticLockResponse>(server, "KvPessimisticLock",
                                                         Method::kPessimisticLock);
  Serve<PrewriteRequest, PrewriteResponse>(server, "KvPrewrite", Method::kPrewrite);
  Serve<FlushRequest, FlushResponse>(server, "KvFlush", Method::kFlush);
  Serve<BufferBatchGetRequest, BufferBatchGetResponse>(server, "KvBufferBatchGet",
                                                       Method::kBufferBatchGet);
  Serve<TxnHeartBeatRequest, TxnHeartBeatResponse>(server, "KvTxnHeartBeat", Method::kTxnHeartBeat);
  Serve<CommitRequest, CommitResponse>(server, "KvCommit", Method::kCommit);
  Serve<BatchRollbackRequest, BatchRollbackResponse>(server, "KvBatchRollback",
                                                     Method::kBatchRollback);
  Serve<PessimisticRollbackRequest, PessimisticRollbackResponse>(server, "KVPessimisticRollback",
                                                                 Method::kPessimisticRollback);
  Serve<CleanupRequest, CleanupResponse>(server, "KvCleanup", Method::kCleanup);
  Serve<CheckTxnStatusRequest, CheckTxnStatusResponse>(server, "KvCheckTxnStatus",
                                                       Method::kCheckTxnStatus);
  Serve<CheckSecondaryLocksRequest, CheckSecondaryLocksResponse>(server, "KvCheckSecondaryLocks",
                                                                 Method::kCheckSecondaryLocks);
  Serve<ScanLockRequest, ScanLockResponse>(server, "KvScanLock", Method::kScanLock);
  Serve<ResolveLockRequest, ResolveLockResponse>(server, "KvResolveLock", Method::kResolveLock);
  Serve<DeleteRangeRequest, DeleteRangeResponse>(server, "KvDeleteRange", Method::kDeleteRange);
  Serve<PrepareFlashbackToVersionRequest, PrepareFlashbackToVersionResponse>(
      server, "KvPrepareFlashbackToVersion", Method::kPrepareFlashbackToVersion);
  Serve<FlashbackToVersionRequest, FlashbackToVersionResponse>(server, "KvFlashbackToVersion",
                                                               Method::kFlashbackToVersion);
  Serve<MvccGetByKeyRequest, MvccGetByKeyResponse>(server, "MvccGetByKey", Method::kMvccGetByKey);
  Serve<MvccGetByStartTsRequest, MvccGetByStartTsResponse>(server, "MvccGetByStartTs",
                                                           Method::kMvccGetByStartTs);
  // A hint that lets resolved timestamps pass a pipelined transaction.  Here its locks hold
  // up only the stale reads of their own keys, so there is nothing to record.
  rpc::Unary<BroadcastTxnStatusRequest, BroadcastTxnStatusResponse>(
      *server, TikvPath("BroadcastTxnStatus"),
      [this](const BroadcastTxnStatusRequest& request, const rpc::CallContext&,
             rpc::Responder<BroadcastTxnStatusResponse> responder) {
        if (absl::Status s = deps_.gate->CheckCluster(request.context()); !s.ok()) {
          return responder.Fail(std::move(s));
        }
        responder.Reply(BroadcastTxnStatusResponse());
      });
  rpc::Unary<GetLockWaitInfoRequest, GetLockWaitInfoResponse>(
      *server, TikvPath("GetLockWaitInfo"),
      [this](const GetLockWaitInfoRequest&, const rpc::CallContext&,
             rpc::Responder<GetLockWaitInfoResponse> responder) {
        deps_.txn->waits().List([responder = std::move(responder)](
                                    std::vector<deadlock::WaitForEntry> entries) mutable {
          GetLockWaitInfoResponse response;
          for (deadlock::WaitForEntry& entry : entries) *response.add_entries() = std::move(entry);
          responder.Reply(response);
        });
      });
}

void TikvService::RegisterRegionCalls(rpc::Server* server) {
  rpc::Unary<kvrpcpb::SplitRegionRequest, kvrpcpb::SplitRegionResponse>(
      *server, TikvPath("SplitRegion"),
      [this](const kvrpcpb::SplitRegionRequest& request, const rpc::CallContext&,
             rpc::Responder<kvrpcpb::SplitRegionResponse> responder) {
        SplitRegion(request, std::move(responder));
      });
  rpc::Unary<kvrpcpb::CheckLeaderRequest, kvrpcpb::CheckLeaderResponse>(
      *server, TikvPath("CheckLeader"),
      [](const kvrpcpb::CheckLeaderRequest& request, const rpc::CallContext&,
         rpc::Responder<kvrpcpb::CheckLeaderResponse> responder) {
        kvrpcpb::CheckLeaderResponse response;
        response.set_ts(request.ts());
        responder.Reply(response);
      });
  rpc::Unary<kvrpcpb::GetHealthFeedbackRequest, kvrpcpb::GetHealthFeedbackResponse>(
      *server, TikvPath("GetHealthFeedback"),
      [this](const kvrpcpb::GetHealthFeedbackRequest& request, const rpc::CallContext&,
             rpc::Responder<kvrpcpb::GetHealthFeedbackResponse> responder) {
        if (absl::Status s = deps_.gate->CheckCluster(request.context()); !s.ok()) {
          return responder.Fail(std::move(s));
        }
        kvrpcpb::GetHealthFeedbackResponse response;
        deps_.health->Fill(response.mutable_health_feedback());
        responder.Reply(response);
      });
}

void TikvService::SplitRegion(const kvrpcpb::SplitRegionRequest& request,
                              rpc::Responder<kvrpcpb::SplitRegionResponse> responder) {
  if (absl::Status s = deps_.gate->CheckCluster(request.context()); !s.ok()) {
    return responder.Fail(std::move(s));
  }
  const rpc::CallContext context = responder.context();
  const auto call = std::make_shared<CallTrace>(Method::kSplitRegion, deps_.clock->Now());
  SplitDone done = [call, responder =
                              std::move(responder)](kvrpcpb::SplitRegionResponse response) mutable {
    FinishUnary(*call, std::move(response), &responder);
  };
  const auto run = std::bind_front(&TikvService::RunSplit, this);
  std::optional<TenantGate> gate;
  OpenGate(deps_.tenants, context, &gate);
  if (!gate || AdmitTenantCall(&*gate, deps_.clock, request, call.get(), &done, run)) {
    run(request, std::move(done));
  }
}

void TikvService::RunSplit(const kvrpcpb::SplitRegionRequest& request, SplitDone done) {
  if (RegionError error = CheckSplitKeys(request)) {
    kvrpcpb::SplitRegionResponse response;
    response.set_allocated_region_error(error.Release());
    return std::move(done)(std::move(response));
  }
  // Boundaries are encoded keys, except for the raw API without keyspaces.
  const bool literal = request.is_raw_kv() && deps_.gate->storage_version() != ApiVersion::kV2;
  std::vector<std::string> keys;
  const auto add = [&](const std::string& key) {
    keys.push_back(literal ? std::string(WithoutVersionSuffix(key)) : EncodeMemcomparable(key));
  };
  for (const std::string& key : request.split_keys()) add(key);
  if (keys.empty() && !request.split_key().empty()) add(request.split_key());
  admin_->SplitRegion(
      deps_.gate->Header(request.context()), std::move(keys),
      [this, start = deps_.clock->Now(), done = std::move(done)](SplitResult result) mutable {
        deps_.observer->OnCall(Method::kSplitRegion, deps_.clock->Now() - start, RequestTrace());
        kvrpcpb::SplitRegionResponse response;
        if (result.error) {
          response.set_allocated_region_error(result.error.Release());
        } else if (result.regions.size() == 2) {
          *response.mutable_left() = result.regions[0];
          *response.mutable_right() = result.regions[1];
        }
        for (metapb::Region& region : result.regions) *response.add_regions() = std::move(region);
        std::move(done)(std::move(response));
      });
}

}  // namespace tikv::server
