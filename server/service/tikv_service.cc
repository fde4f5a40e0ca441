#include "server/service/tikv_service.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "server/service/unsupported.h"

namespace tikv::server {
namespace {

// A boundary is a key, and each part a region that the placement driver is to know.
RegionError CheckSplitKeys(const kvrpcpb::SplitRegionRequest& request) {
  constexpr size_t kMaxKeyBytes = 8 << 10;
  constexpr int kMaxKeys = 4096;
  if (request.split_keys_size() > kMaxKeys) {
    return RegionError::FromMessage(
        fmt::format("a split at {} keys, limit: {}", request.split_keys_size(), kMaxKeys));
  }
  size_t longest = request.split_key().size();
  for (const std::string& key : request.split_keys()) longest = std::max(longest, key.size());
  if (longest <= kMaxKeyBytes) return {};
  return RegionError::FromMessage(
      fmt::format("a split key of {} bytes, limit: {}", longest, kMaxKeyBytes));
}

std::string TikvPath(std::string_view name) { return fmt::format("/tikvpb.Tikv/{}", name); }

}  // namespace

template <class Request, class Response>
void TikvService::RegisterRaw(rpc::Server* server, std::string_view name, Method method) {
  rpc::Unary<Request, Response>(
      *server, TikvPath(name),
      [this, method](const Request& request, const rpc::CallContext& context,
                     rpc::Responder<Response> responder) {
        if (absl::Status s = deps_.gate->CheckCluster(request.context()); !s.ok()) {
          deps_.observer->OnFailed(method);
          return responder.Fail(std::move(s));
        }
        const MonotonicTime now = deps_.clock->Now();
        if (pace_.IsFull(unary_calls_, context.behind(), now)) {
          deps_.observer->OnBusy();
          Response response;
          response.set_allocated_region_error(
              RegionError::ServerIsBusy("too many requests wait").Release());
          return responder.Reply(response);
        }
        struct Call {
          CallTrace trace;
          rpc::Responder<Response> responder;
        };
        auto call = std::make_unique<Call>(Call{CallTrace(method, now), std::move(responder)});
        call->trace.Describe(request);
        RequestTrace* stages = &call->trace.stages;
        stages->unread = &context.unread();
        if (const auto left = context.time_left()) stages->deadline = now + *left;
        CountUnary(true);
        deps_.raw->Run(request, stages, [this, call = std::move(call)](Response response) mutable {
          Conclude(deps_, call->trace, [&] { return call->responder.context().peer(); });
          CountUnary(false);
          call->responder.Reply(response);
        });
      });
}

// Transactions are not served, but what a client's region cache learns from any request (region
// errors, API version) is told as usual; only then comes the refusal.
template <class Request, class Response>
void TikvService::RegisterTxn(rpc::Server* server, std::string_view name, Refusal refusal) {
  rpc::Unary<Request, Response>(
      *server, TikvPath(name),
      [this, refusal, name = std::string(name)](const Request& request, const rpc::CallContext&,
                                                rpc::Responder<Response> responder) {
        deps_.observer->OnFailed(Method::kUnsupported);
        if (absl::Status s = deps_.gate->CheckCluster(request.context()); !s.ok()) {
          return responder.Fail(std::move(s));
        }
        if (const RawError error = deps_.gate->CheckTxn(name, request.context()); error) {
          Response response;
          SetAbort(error.AbortText(), &response);
          return responder.Reply(response);
        }
        engine_->AsyncRead(
            deps_.gate->Header(request.context()),
            [name, refusal, responder = std::move(responder)](ReadResult read) mutable {
              Response response;
              if (read.error) {
                response.set_allocated_region_error(read.error.Release());
              } else if (refusal == Refusal::kStatus) {
                return responder.Fail(Unimplemented("{}", NotSupportedText(name)));
              } else {
                SetAbort(NotSupportedText(name), &response);
              }
              responder.Reply(response);
            });
      });
}

void TikvService::CountUnary(bool more) {
  const size_t before = more ? unary_calls_.fetch_add(1) : unary_calls_.fetch_sub(1);
  pace_.OnUnderWay(before, more ? before + 1 : before - 1);
}

void TikvService::Register(rpc::Server* server) {
  using namespace kvrpcpb;  // NOLINT: a table of message names.
  RegisterRaw<RawGetRequest, RawGetResponse>(server, "RawGet", Method::kRawGet);
  RegisterRaw<RawBatchGetRequest, RawBatchGetResponse>(server, "RawBatchGet", Method::kRawBatchGet);
  RegisterRaw<RawPutRequest, RawPutResponse>(server, "RawPut", Method::kRawPut);
  RegisterRaw<RawBatchPutRequest, RawBatchPutResponse>(server, "RawBatchPut", Method::kRawBatchPut);
  RegisterRaw<RawDeleteRequest, RawDeleteResponse>(server, "RawDelete", Method::kRawDelete);
  RegisterRaw<RawBatchDeleteRequest, RawBatchDeleteResponse>(server, "RawBatchDelete",
                                                             Method::kRawBatchDelete);
  RegisterRaw<RawDeleteRangeRequest, RawDeleteRangeResponse>(server, "RawDeleteRange",
                                                             Method::kRawDeleteRange);
  RegisterRaw<RawScanRequest, RawScanResponse>(server, "RawScan", Method::kRawScan);
  RegisterRaw<RawBatchScanRequest, RawBatchScanResponse>(server, "RawBatchScan",
                                                         Method::kRawBatchScan);
  RegisterRaw<RawGetKeyTTLRequest, RawGetKeyTTLResponse>(server, "RawGetKeyTTL",
                                                         Method::kRawGetKeyTtl);
  RegisterRaw<RawCASRequest, RawCASResponse>(server, "RawCompareAndSwap",
                                             Method::kRawCompareAndSwap);
  RegisterRaw<RawChecksumRequest, RawChecksumResponse>(server, "RawChecksum", Method::kRawChecksum);
  RegisterRaw<RawCoprocessorRequest, RawCoprocessorResponse>(server, "RawCoprocessor",
                                                             Method::kRawCoprocessor);
  RegisterTxn<GetRequest, GetResponse>(server, "KvGet", Refusal::kInReply);
  RegisterTxn<BatchGetRequest, BatchGetResponse>(server, "KvBatchGet", Refusal::kInReply);
  RegisterTxn<ScanRequest, ScanResponse>(server, "KvScan", Refusal::kInReply);
  RegisterTxn<PrewriteRequest, PrewriteResponse>(server, "KvPrewrite", Refusal::kStatus);
  RegisterTxn<CommitRequest, CommitResponse>(server, "KvCommit", Refusal::kStatus);
  RegisterRegionCalls(server);
  rpc::Stream<tikvpb::BatchCommandsRequest, tikvpb::BatchCommandsResponse>(
      *server, TikvPath("BatchCommands"),
      [this](rpc::TypedStream<tikvpb::BatchCommandsResponse> stream, const rpc::CallContext&) {
        return std::make_unique<BatchStream>(std::move(stream), deps_);
      });
}

void TikvService::RegisterRegionCalls(rpc::Server* server) {
  rpc::Unary<kvrpcpb::SplitRegionRequest, kvrpcpb::SplitRegionResponse>(
      *server, TikvPath("SplitRegion"),
      [this](const kvrpcpb::SplitRegionRequest& request, const rpc::CallContext&,
             rpc::Responder<kvrpcpb::SplitRegionResponse> responder) {
        SplitRegion(request, std::move(responder));
      });
  // Without transactions nothing has a safe time: 0 = unknown, which clients ignore.
  rpc::Unary<kvrpcpb::StoreSafeTSRequest, kvrpcpb::StoreSafeTSResponse>(
      *server, TikvPath("GetStoreSafeTS"),
      [](const kvrpcpb::StoreSafeTSRequest&, const rpc::CallContext&,
         rpc::Responder<kvrpcpb::StoreSafeTSResponse> responder) {
        responder.Reply(kvrpcpb::StoreSafeTSResponse());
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
  if (RegionError error = CheckSplitKeys(request)) {
    kvrpcpb::SplitRegionResponse response;
    response.set_allocated_region_error(error.Release());
    return responder.Reply(response);
  }
  // Boundaries are encoded keys, except for the raw API without keyspaces.
  const bool literal = request.is_raw_kv() && deps_.gate->storage_version() != ApiVersion::kV2;
  std::vector<std::string> keys;
  const auto add = [&](const std::string& key) {
    keys.push_back(literal ? key : EncodeMemcomparable(key));
  };
  for (const std::string& key : request.split_keys()) add(key);
  if (keys.empty() && !request.split_key().empty()) add(request.split_key());
  admin_->SplitRegion(deps_.gate->Header(request.context()), std::move(keys),
                      [this, start = deps_.clock->Now(),
                       responder = std::move(responder)](SplitResult result) mutable {
                        deps_.observer->OnCall(Method::kSplitRegion, deps_.clock->Now() - start,
                                               !result.error);
                        kvrpcpb::SplitRegionResponse response;
                        if (result.error) {
                          response.set_allocated_region_error(result.error.Release());
                        } else if (result.regions.size() == 2) {
                          *response.mutable_left() = result.regions[0];
                          *response.mutable_right() = result.regions[1];
                        }
                        for (metapb::Region& region : result.regions)
                          *response.add_regions() = std::move(region);
                        responder.Reply(response);
                      });
}

}  // namespace tikv::server
