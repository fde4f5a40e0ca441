#include <atomic>
#include <memory>
#include <utility>

#include "lib/base/status.h"
#include "pd/cluster/restore_claim.h"
#include "pd/resource/active_groups.h"
#include "pd/resource/groups.h"
#include "pd/service/grpc/pd_service.h"
#include "pd/service/grpc/stream_backlog.h"
#include "proto/extension_fields.h"
#include "proto/extensions.pb.h"
#include "proto/resource_manager.pb.h"

namespace tikv::pd {
namespace {

namespace rm = resource_manager;

// The original gives these errors no code.
absl::Status GroupError(const absl::Status& s) {
  return absl::IsNotFound(s) || absl::IsInvalidArgument(s) ? Unknown("{}", Message(s)) : s;
}

void GetGroup(Cluster* cluster, const rm::GetResourceGroupRequest& request,
              rpc::Responder<rm::GetResourceGroupResponse> responder) {
  const auto groups = OpenResourceGroups(cluster, GroupKeyspace(request));
  if (!groups.ok()) return responder.Fail(groups.status());
  auto group = groups->records.Get(request.resource_group_name());
  if (!group.ok()) return responder.Fail(GroupError(group.status()));
  rm::GetResourceGroupResponse response;
  *response.mutable_group() = *std::move(group);
  responder.Reply(response);
}

void ListGroups(Cluster* cluster, const rm::ListResourceGroupsRequest& request,
                rpc::Responder<rm::ListResourceGroupsResponse> responder) {
  const auto groups = OpenResourceGroups(cluster, GroupKeyspace(request));
  if (!groups.ok()) return responder.Fail(groups.status());
  auto list = groups->records.List();
  if (!list.ok()) return responder.Fail(list.status());
  rm::ListResourceGroupsResponse response;
  for (ResourceGroup& group : *list) *response.add_groups() = std::move(group);
  responder.Reply(response);
}

template <class Response>
Callback<absl::Status> AnswerGroupChange(rpc::Responder<Response> responder) {
  return [responder = std::move(responder)](absl::Status s) mutable {
    if (!s.ok()) return responder.Fail(absl::IsNotFound(s) ? s : GroupError(s));
    Response response;
    response.set_body("Success!");
    responder.Reply(response);
  };
}

absl::Status CheckDeclaredClaim(Cluster* cluster, const google::protobuf::Message& request) {
  const std::string token = ExtensionOf<replicapb::ClaimFields>(request).token();
  return token.empty() ? absl::OkStatus() : CheckRestoreClaim(cluster->host().meta, token);
}

void PutGroup(Cluster* cluster, const rm::PutResourceGroupRequest& request,
              rpc::Responder<rm::PutResourceGroupResponse> responder) {
  if (const absl::Status s = CheckDeclaredClaim(cluster, request); !s.ok())
    return responder.Fail(s);
  PutResourceGroup(cluster, request.group(), AnswerGroupChange(std::move(responder)));
}

void DeleteGroup(Cluster* cluster, const rm::DeleteResourceGroupRequest& request,
                 rpc::Responder<rm::DeleteResourceGroupResponse> responder) {
  if (const absl::Status s = CheckDeclaredClaim(cluster, request); !s.ok())
    return responder.Fail(s);
  DeleteResourceGroup(cluster, GroupKeyspace(request), request.resource_group_name(),
                      AnswerGroupChange(std::move(responder)));
}

// Handler runs kHandler on the host's pool, whose queue is short: tenants make these calls too.
template <auto kHandler>
struct OnHostPool;

template <class Request, class Response,
          void (*kHandler)(Cluster*, const Request&, rpc::Responder<Response>)>
struct OnHostPool<kHandler> {
  static void Handler(Cluster* cluster, const Request& request,
                      rpc::Responder<Response> responder) {
    constexpr size_t kMaxRequestBytes = 16 << 10;
    if (request.ByteSizeLong() > kMaxRequestBytes) {
      return responder.Fail(InvalidArgument("the request exceeds {} bytes", kMaxRequestBytes));
    }
    const auto shared = std::make_shared<rpc::Responder<Response>>(std::move(responder));
    if (!cluster->host().pool->TryPost(
            [cluster, request, shared] { kHandler(cluster, request, std::move(*shared)); })) {
      shared->Fail(ResourceExhausted("PD is too busy"));
    }
  }
};

absl::StatusOr<rm::TokenBucketResponse> GrantGroupTokens(Cluster* cluster, ActiveGroups* active,
                                                         ActiveGroups::Caller caller,
                                                         const rm::TokenBucketRequest& request) {
  ASSIGN_OR_RETURN(const KeyspaceGroups groups,
                   OpenResourceGroups(cluster, GroupKeyspace(request)));
  ASSIGN_OR_RETURN(const ResourceGroup group, groups.records.Get(request.resource_group_name()));
  caller.keyspace_name = groups.keyspace_name;
  return active->Acquire(caller, group, request);
}

void GrantTokens(Cluster* cluster, ActiveGroups* active, const rm::TokenBucketsRequest& request,
                 const rpc::ServerStream& stream) {
  // Bounds the time on the executor.  A client asks again for the groups that got no answer.
  constexpr int kMaxGroupsPerReply = 1024;
  const ActiveGroups::Caller caller{.client = request.client_unique_id(),
                                    .period_ms = request.target_request_period_ms(),
                                    .term = cluster->host().meta->leader_term()};
  rm::TokenBucketsResponse response;
  for (const rm::TokenBucketRequest& one : request.requests()) {
    auto grant = GrantGroupTokens(cluster, active, caller, one);
    if (absl::IsNotFound(grant.status())) grant = GrantWithoutLimit(one);
    if (!grant.ok()) return stream.Finish(grant.status());
    *response.add_responses() = *std::move(grant);
    if (response.responses_size() == kMaxGroupsPerReply) break;
  }
  stream.SendFramed(rpc::SerializeFramed(response));
}

// Answers in order, on the cluster's executor.  Ends if it is asked after leadership was lost.
class TokenStream : public rpc::StreamHandler {
 public:
  // `fallback_id` stands for a client that sends no id.
  TokenStream(Cluster* cluster, std::shared_ptr<ActiveGroups> active, uint64_t fallback_id,
              const rpc::ServerStream& stream)
      : cluster_(cluster),
        active_(std::move(active)),
        fallback_id_(fallback_id),
        stream_(stream),
        backlog_(std::make_shared<StreamBacklog>(cluster->host().executor, [stream](bool pause) {
          pause ? stream.Pause() : stream.Resume();
        })) {}

  void OnMessage(std::string_view bytes) override {
    rm::TokenBucketsRequest request;
    const absl::Status s = rpc::ParseMessage(bytes, stream_.context().path(), &request);
    if (!s.ok()) return stream_.Finish(s);
    if (request.client_unique_id() == 0) request.set_client_unique_id(fallback_id_);
    backlog_->Push(sizeof(request) + bytes.size(),
                   [cluster = cluster_, active = active_, request = std::move(request),
                    stream = stream_] { GrantTokens(cluster, active.get(), request, stream); });
  }
  void OnHalfClose() override {
    backlog_->Push(0, [stream = stream_] { stream.Finish(absl::OkStatus()); });
  }

 private:
  Cluster* const cluster_;
  const std::shared_ptr<ActiveGroups> active_;
  const uint64_t fallback_id_;
  const rpc::ServerStream stream_;
  const std::shared_ptr<StreamBacklog> backlog_;
};

}  // namespace

void PdService::RegisterResourceManager() {
  const std::string path = "/resource_manager.ResourceManager/";
  LeaderUnary(path + "ListResourceGroups", OnHostPool<ListGroups>::Handler);
  LeaderUnary(path + "GetResourceGroup", OnHostPool<GetGroup>::Handler);
  LeaderUnary(path + "AddResourceGroup", OnHostPool<PutGroup>::Handler);
  LeaderUnary(path + "ModifyResourceGroup", OnHostPool<PutGroup>::Handler);
  LeaderUnary(path + "DeleteResourceGroup", OnHostPool<DeleteGroup>::Handler);

  const auto active = std::make_shared<ActiveGroups>(cluster_->host().clock);
  cluster_->host().metrics->AddCollector([active](metrics::Samples* out) { active->Collect(out); });
  // Counts down, away from TiDB's server ids.
  const auto fallback_id = std::make_shared<std::atomic<uint64_t>>(UINT64_MAX);
  Stream(path + "AcquireTokenBuckets", kLeader,
         [this, active, fallback_id](const rpc::ServerStream& stream) {
           return std::make_unique<TokenStream>(cluster_, active, --*fallback_id, stream);
         });
}

}  // namespace tikv::pd
