// etcdserverpb.Cluster.
#include <algorithm>

#include "lib/base/status.h"
#include "pd/meta/errors.h"
#include "pd/service/etcd/context.h"

namespace tikv::pd::etcd {
namespace {

using namespace etcdserverpb;
using meta::MembershipOp;
using Urls = google::protobuf::RepeatedPtrField<std::string>;

bool IsUrl(const std::string& url) {
  const size_t scheme = url.starts_with("http://") ? 7 : url.starts_with("https://") ? 8 : 0;
  if (scheme == 0) return false;
  constexpr size_t kMaxUrl = 1024;
  if (url.size() > kMaxUrl) return false;
  const bool printable =
      std::all_of(url.begin(), url.end(), [](unsigned char c) { return c > 0x20 && c < 0x7f; });
  if (!printable) return false;
  const size_t colon = url.rfind(':');
  return colon != std::string::npos && colon > scheme && colon + 1 < url.size() &&
         url.find('/', scheme) == std::string::npos;
}

absl::Status CheckUrls(const Urls& urls) {
  constexpr int kMaxUrls = 16;
  if (urls.empty() || urls.size() > kMaxUrls || !std::all_of(urls.begin(), urls.end(), IsUrl)) {
    return meta::ErrMemberBadUrls();
  }
  return absl::OkStatus();
}

// A callback that sends the error, or `response` with the members as they are by then.
template <class Response>
Callback<absl::Status> ReplyWithMembers(EtcdContext* context, Reply<Response> reply,
                                        Response response = {}) {
  return [context, response, reply = std::move(reply)](absl::Status status) mutable {
    if (!status.ok()) return std::move(reply)(status);
    for (const auto& [id, member] : context->store->replica().directory().Members()) {
      *response.add_members() = member;
    }
    std::move(reply)(std::move(response));
  };
}

void MemberList(EtcdContext* context, const MemberListRequest& request,
                Reply<MemberListResponse> reply) {
  ReadWhenReady(context, !request.linearizable(), ReplyWithMembers(context, std::move(reply)));
}

void MemberAdd(EtcdContext* context, const MemberAddRequest& request,
               Reply<MemberAddResponse> reply) {
  if (absl::Status bad = CheckUrls(request.peerurls()); !bad.ok()) return std::move(reply)(bad);
  const absl::Status fits =
      CheckServerFormat("this pd-server", reply.caller_format.value_or(kCurrentFormat),
                        context->store->cluster_format());
  // A joining member would retry FailedPrecondition.
  if (!fits.ok()) return std::move(reply)(InvalidArgument("{}", Message(fits)));
  MemberAddResponse response;
  Member& member = *response.mutable_member();
  member.set_id(context->RandomId() | 1);
  *member.mutable_peerurls() = request.peerurls();
  member.set_islearner(request.islearner());
  context->store->replica().ChangeMembership(
      request.islearner() ? MembershipOp::kAddLearner : MembershipOp::kAdd, member,
      ReplyWithMembers(context, std::move(reply), response));
}

template <MembershipOp op, class Request, class Response>
void ChangeMember(EtcdContext* context, const Request& request, Reply<Response> reply) {
  Member member;
  member.set_id(request.id());
  context->store->replica().ChangeMembership(op, member,
                                             ReplyWithMembers(context, std::move(reply)));
}

void MemberUpdate(EtcdContext* context, const MemberUpdateRequest& request,
                  Reply<MemberUpdateResponse> reply) {
  if (absl::Status bad = CheckUrls(request.peerurls()); !bad.ok()) return std::move(reply)(bad);
  for (const auto& [id, other] : context->store->replica().directory().Members()) {
    if (id == request.id()) continue;
    for (const std::string& url : other.peerurls()) {
      if (std::ranges::find(request.peerurls(), url) != request.peerurls().end()) {
        return std::move(reply)(meta::ErrMemberExist());
      }
    }
  }
  Member member;
  member.set_id(request.id());
  *member.mutable_peerurls() = request.peerurls();
  context->store->replica().Submit(
      meta::CommandType::kMemberUpdate, member, 0,
      [done = ReplyWithMembers(context, std::move(reply))](const auto& result) mutable {
        std::move(done)(result.status());
      });
}

}  // namespace

void RegisterCluster(EtcdContext* context) {
  const std::string grpc = "/etcdserverpb.Cluster/", http = "/v3/cluster/member/";
  Serve(context, grpc + "MemberList", http + "list", MemberList);
  Serve(context, grpc + "MemberAdd", http + "add", MemberAdd, context->member_names);
  Serve(context, grpc + "MemberRemove", http + "remove",
        ChangeMember<MembershipOp::kRemove, MemberRemoveRequest, MemberRemoveResponse>);
  Serve(context, grpc + "MemberUpdate", http + "update", MemberUpdate, context->member_names);
  Serve(context, grpc + "MemberPromote", http + "promote",
        ChangeMember<MembershipOp::kPromote, MemberPromoteRequest, MemberPromoteResponse>,
        context->member_names);
}

}  // namespace tikv::pd::etcd
