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

void TimeToLive(EtcdContext* context, const LeaseTimeToLiveRequest& request,
                Reply<LeaseTimeToLiveResponse> reply) {
  auto answer = [context, request,
                 reply = std::move(reply)](absl::StatusOr<int64_t> seconds) mutable {
    if (!seconds.ok() && !absl::IsNotFound(seconds.status())) {
      return std::move(reply)(seconds.status());
    }
    LeaseTimeToLiveResponse response;
    response.set_id(request.id());
    response.set_ttl(-1);
    auto state = context->store->machine().TakeSnapshot();
    if (seconds.ok()) {
      auto leases = meta::ReadLeases(*state.snapshot);
      if (!leases.ok()) return std::move(reply)(leases.status());
      if (auto it = leases->find(request.id()); it != leases->end()) {
        response.set_ttl(*seconds);
        response.set_grantedttl(it->second);
      }
    }
    if (request.keys() && response.ttl() >= 0) {
      auto keys = meta::AttachedKeys(*state.snapshot, request.id());
      if (!keys.ok()) return std::move(reply)(keys.status());
      for (std::string& key : *keys) response.add_keys(std::move(key));
    }
    std::move(reply)(std::move(response));
  };
  context->store->replica().AskLease(
      meta::CallMethod::kLeaseRemaining, request.id(),
      [context, answer = std::move(answer)](absl::StatusOr<int64_t> seconds) mutable {
        // The leader may know of a lease whose grant has not reached us yet.
        ReadWhenReady(
            context, false,
            [seconds = std::move(seconds), answer = std::move(answer)](absl::Status ready) mutable {
              answer(ready.ok() ? std::move(seconds) : std::move(ready));
            });
      });
}

void ListLeases(EtcdContext* context, const LeaseLeasesRequest&, Reply<LeaseLeasesResponse> reply) {
  std::string name(reply.caller.name);
  ReadWhenReady(
      context, false,
      [context, name = std::move(name), reply = std::move(reply)](absl::Status ready) mutable {
        if (!ready.ok()) return std::move(reply)(ready);
        auto leases = meta::ReadLeases(*context->store->machine().TakeSnapshot().snapshot);
        if (!leases.ok()) return std::move(reply)(leases.status());
        LeaseLeasesResponse response;
        const meta::LeaseOwners& owners = context->store->machine().lease_owners();
        for (const auto& [id, ttl] : *leases) {
          if (!reply.caller.enforced() || owners.Find(id) == name)
            response.add_leases()->set_id(id);
        }
        std::move(reply)(std::move(response));
      });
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
