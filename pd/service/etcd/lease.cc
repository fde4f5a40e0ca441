// etcdserverpb.Lease.
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"
#include "pd/meta/errors.h"
#include "pd/meta/mvcc/state_machine.h"
#include "pd/service/etcd/context.h"

namespace tikv::pd::etcd {
namespace {

using namespace etcdserverpb;
using meta::CommandType;

// As etcd: one and a half elections, in whole seconds.
constexpr int64_t kMinTtlSeconds = 2;

// A member cannot check the owner of a lease before it has applied the grant, so where callers have
// names, nobody must be able to guess an id.
int64_t NewLeaseId(EtcdContext* context) {
  if (context->member_names.empty()) return static_cast<int64_t>(context->RandomId());
  return static_cast<int64_t>(GetBig64(encryption::SecureRandom(8)) >> 1);
}

// Also while access control is off, so that sessions survive when it is turned on.
std::string_view OwnerToRecord(EtcdContext* context, std::string_view name) {
  const bool recorded = !context->member_names.empty() &&
                        name.size() <= protocol::kMaxGrantNameBytes &&
                        context->store->cluster_format() >= kAccessControlFormat;
  return recorded ? name : "";
}

void Grant(EtcdContext* context, const LeaseGrantRequest& asked, Reply<LeaseGrantResponse> reply) {
  LeaseGrantRequest request = asked;
  if (request.id() == 0) request.set_id(NewLeaseId(context));
  meta::SetLeaseOwner(&request, OwnerToRecord(context, reply.caller.name));
  request.set_ttl(std::max(request.ttl(), kMinTtlSeconds));
  Submit<LeaseGrantResponse>(context, CommandType::kLeaseGrant, request, std::move(reply));
}

// `seconds` is what the leader says is left, or -1.
absl::StatusOr<LeaseTimeToLiveResponse> DescribeLease(EtcdContext* context,
                                                      const LeaseTimeToLiveRequest& request,
                                                      int64_t seconds, meta::WorkBudget* budget) {
  LeaseTimeToLiveResponse response;
  response.set_id(request.id());
  response.set_ttl(-1);
  const auto state = context->store->machine().TakeSnapshot();
  ASSIGN_OR_RETURN(const auto granted, meta::ReadLeaseTtl(*state.snapshot, request.id()));
  if (seconds < 0 || !granted) return response;
  response.set_ttl(seconds);
  response.set_grantedttl(*granted);
  if (!request.keys()) return response;
  ASSIGN_OR_RETURN(auto keys, meta::AttachedKeys(*state.snapshot, request.id(), budget));
  for (std::string& key : keys) response.add_keys(std::move(key));
  return response;
}

void TimeToLive(EtcdContext* context, const LeaseTimeToLiveRequest& request,
                Reply<LeaseTimeToLiveResponse> reply) {
  context->store->replica().AskLease(
      meta::CallMethod::kLeaseRemaining, request.id(),
      [context, request, reply = std::move(reply)](absl::StatusOr<int64_t> seconds) mutable {
        if (!seconds.ok() && !absl::IsNotFound(seconds.status())) {
          return std::move(reply)(seconds.status());
        }
        // The leader may know of a lease whose grant has not reached us yet.
        ServeRead(context, /*serializable=*/false, request.ByteSizeLong(),
                  std::bind_front(DescribeLease, context, request, seconds.value_or(-1)),
                  std::move(reply));
      });
}

// `owner`: only the leases of this name.
absl::StatusOr<LeaseLeasesResponse> LeasesOf(EtcdContext* context,
                                             const std::optional<std::string>& owner,
                                             meta::WorkBudget* budget) {
  const meta::StateMachine& machine = context->store->machine();
  ASSIGN_OR_RETURN(const auto leases, meta::ReadLeases(*machine.TakeSnapshot().snapshot, budget));
  LeaseLeasesResponse response;
  for (const auto& [id, ttl] : leases) {
    if (!owner || machine.lease_owners().Find(id) == owner) response.add_leases()->set_id(id);
  }
  return response;
}

void ListLeases(EtcdContext* context, const LeaseLeasesRequest&, Reply<LeaseLeasesResponse> reply) {
  std::optional<std::string> owner;
  if (reply.caller.enforced()) owner = reply.caller.name;
  ServeRead(context, /*serializable=*/false, 0, std::bind_front(LeasesOf, context, owner),
            std::move(reply));
}

using KeepAliveStream = rpc::TypedStream<LeaseKeepAliveResponse>;

// TTL 0 in the answer: there is no such lease.
void KeepAlive(EtcdContext* context, int64_t id, KeepAliveStream stream) {
  auto reply = [context, id, stream](absl::StatusOr<int64_t> ttl) {
    if (!ttl.ok() && !absl::IsNotFound(ttl.status())) return stream.Finish(ttl.status());
    LeaseKeepAliveResponse response;
    response.set_id(id);
    response.set_ttl(ttl.ok() ? *ttl : 0);
    context->store->FillHeader(response.mutable_header());
    stream.Send(response);
  };
  context->store->replica().AskLease(meta::CallMethod::kRenewLease, id, std::move(reply));
}

void Revoke(EtcdContext* context, const LeaseRevokeRequest& request,
            Reply<LeaseRevokeResponse> reply) {
  Submit<LeaseRevokeResponse>(context, CommandType::kLeaseRevoke, request, std::move(reply));
}

}  // namespace

void RegisterLease(EtcdContext* context) {
  Serve(context, "/etcdserverpb.Lease/LeaseGrant", "/v3/lease/grant", Grant);
  Serve(context, "/etcdserverpb.Lease/LeaseRevoke", "/v3/lease/revoke", Revoke);
  Serve(context, "/etcdserverpb.Lease/LeaseTimeToLive", "/v3/lease/timetolive", TimeToLive);
  Serve(context, "/etcdserverpb.Lease/LeaseLeases", "/v3/lease/leases", ListLeases);
  rpc::EachMessage<LeaseKeepAliveRequest, LeaseKeepAliveResponse>(
      *context->server, "/etcdserverpb.Lease/LeaseKeepAlive", rpc::AtHalfClose::kFinish,
      [context](const auto& request, const auto& out) { KeepAlive(context, request.id(), out); });
}

}  // namespace tikv::pd::etcd
