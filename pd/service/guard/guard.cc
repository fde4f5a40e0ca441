#include "pd/service/guard/guard.h"

#include <memory>
#include <utility>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/rpc/divert.h"
#include "lib/rpc/typed.h"
#include "pd/cluster/cluster.h"
#include "pd/core/gc_config.h"
#include "pd/meta/errors.h"
#include "pd/service/etcd/context.h"
#include "pd/service/grpc/forward.h"
#include "pd/service/guard/metadata_share.h"
#include "pd/tso/tso.h"

namespace tikv::pd::guard {
namespace {

// From the record, which followers have too.
bool HasOwnGc(meta::MetaStore* store, uint32_t id) {
  const Keys keys(meta::KeyRoot(store->cluster_id()));
  const auto found = store->RangeLocal(meta::KeySelector::Single(keys.Keyspace(id)));
  Keyspace keyspace;
  return found.ok() && !found->kvs.empty() && keyspace.ParseFromString(found->kvs[0].value) &&
         keyspace.state() == keyspacepb::ENABLED && HasOwnSafePoints(keyspace);
}

std::optional<Facts::Bounds> BoundsOf(Cluster* cluster, uint64_t id) {
  const RegionPtr region =
      cluster->regions().Lookup([id](const RegionTable& t) { return t.ById(RegionId(id)); });
  if (region == nullptr) return std::nullopt;
  return Facts::Bounds(region->meta.start_key(), region->meta.end_key());
}

}  // namespace

class Guard::CheckedStream final : public rpc::StreamHandler {
 public:
  CheckedStream(Guard* guard, rpc::ServerStream stream, std::unique_ptr<rpc::StreamHandler> inner,
                std::shared_ptr<meta::Bound> share)
      : guard_(guard),
        stream_(std::move(stream)),
        inner_(std::move(inner)),
        share_(std::move(share)) {}
  ~CheckedStream() override {
    if (share_ != nullptr) share_->Return(1);
  }

  void OnMessage(std::string_view message) override {
    const absl::Status status = guard_->CheckRpc(stream_.context(), message);
    status.ok() ? inner_->OnMessage(message) : Refuse(status);
  }
  void OnCaughtUp() override { inner_->OnCaughtUp(); }
  void OnHalfClose() override { inner_->OnHalfClose(); }
  void OnDrained() override { inner_->OnDrained(); }
  void OnClosed(const absl::Status& reason) override { inner_->OnClosed(reason); }

 private:
  // As in etcd, a refused watch does not end the others on its stream.
  void Refuse(const absl::Status& status) {
    if (stream_.context().path() != "/etcdserverpb.Watch/Watch" ||
        !absl::IsPermissionDenied(status)) {
      return stream_.Finish(status);
    }
    etcdserverpb::WatchResponse response;
    guard_->store_->FillHeader(response.mutable_header());
    response.set_watch_id(-1);
    response.set_created(true);
    response.set_canceled(true);
    response.set_cancel_reason(std::string(Message(status)));
    stream_.SendFramed(rpc::SerializeFramed(response));
  }

  Guard* const guard_;
  const rpc::ServerStream stream_;
  const std::unique_ptr<rpc::StreamHandler> inner_;
  const std::shared_ptr<meta::Bound> share_;  // That counts this stream; may be null.
};

Guard::Guard(Cluster* cluster, meta::ReplicatedStore* store, uint64_t quota_bytes)
    : cluster_(cluster),
      store_(store),
      authorizer_(cluster->host().authorizer),
      quota_bytes_(quota_bytes),
      facts_{[store](int64_t id) { return store->machine().lease_owners().Find(id); },
             std::bind_front(BoundsOf, cluster), std::bind_front(HasOwnGc, store)},
      changes_(cluster->host().clock, &authorizer_->audit()),
      watch_streams_(kMaxTenantWatchStreams) {}

void Guard::Install(rpc::Server* server, http::Router* router) {
  rpc::WrapHandlers(server, [this](const std::string& path, rpc::UnaryHandler* unary,
                                   rpc::StreamFactory* factory) {
    if (access::AudienceOf(path) != access::Audience::kOwner) return;
    if (unary != nullptr) {
      *unary = [this, inner = std::move(*unary)](rpc::UnaryCall& call, rpc::RawResponder out) {
        const absl::Status status = CheckRpc(call.context(), call.request());
        status.ok() ? inner(call, std::move(out)) : out.Fail(status);
      };
      return;
    }
    *factory = [this, make = std::move(*factory)](const rpc::ServerStream& stream,
                                                  const rpc::CallContext& call) {
      return OpenStream(make, stream, call);
    };
  });
  router->WrapHandlers([this](const std::string& route, http::Handler* handler) {
    if (access::AudienceOf(route) != access::Audience::kOwner) return;
    *handler = [this, route, inner = std::move(*handler)](http::Request in, http::Responder out) {
      const absl::Status status = CheckHttp(route, in);
      if (status.ok()) return inner(std::move(in), std::move(out));
      out.Send(in.path.starts_with("/v3/")
                   ? etcd::JsonError(status)
                   : http::Response::Text(403, fmt::format("{}\n", Message(status))));
    };
  });
}

std::unique_ptr<rpc::StreamHandler> Guard::OpenStream(const rpc::StreamFactory& make,
                                                      const rpc::ServerStream& stream,
                                                      const rpc::CallContext& call) {
  std::unique_ptr<rpc::StreamHandler> inner = make(stream, call);
  if (inner == nullptr) return nullptr;
  std::shared_ptr<meta::Bound> share;
  if (call.path() == "/meta_storagepb.MetaStorage/Watch" ||
      call.path() == "/v3electionpb.Election/Observe") {
    share = watch_streams_.Of(authorizer_->Identify(call));
    if (!share->Take(1)) {
      share = nullptr;
      stream.Finish(ResourceExhausted("this name has too many watches"));
    }
  }
  return std::make_unique<CheckedStream>(this, stream, std::move(inner), std::move(share));
}

absl::Status Guard::CheckRpc(const rpc::CallContext& call, std::string_view message) {
  if (!authorizer_->enabled()) return absl::OkStatus();
  const auto target = Forwarder(store_, /*channels=*/nullptr).Target(call);
  return Check({authorizer_->Identify(call), call.path(), message.size(),
                target.ok() && target->has_value()},
               [&](auto* parsed) { return rpc::ParseMessage(message, call.path(), parsed); });
}

absl::Status Guard::CheckHttp(std::string_view route, const http::Request& request) {
  if (!authorizer_->enabled()) return absl::OkStatus();
  const access::Caller caller = authorizer_->Identify(request);
  if (route == "GET /pd/api/v1/access/grants/{name}") {
    const bool own = request.Param("name") == caller.name;
    return authorizer_->Check(caller, route,
                              own ? access::Audience::kGranted : access::Audience::kMonitor);
  }
  return Check({caller, route, request.body.size()},
               [&](auto* parsed) { return etcd::JsonToMessage(request.body, parsed); });
}

absl::Status Guard::Check(const Request& request, Parser parse) {
  const access::Caller& caller = request.caller;
  const OwnerMethod* method = FindOwnerMethod(request.action);
  if (method == nullptr)
    return authorizer_->Check(caller, request.action, access::Audience::kAdmin);
  if (!caller.unrestricted && request.bytes > kMaxTenantRequestBytes) {
    RETURN_IF_ERROR(authorizer_->Deny(caller, request.action,
                                      fmt::format("a request above {} needs the role admin",
                                                  HumanBytes(kMaxTenantRequestBytes))));
  }
  const std::unique_ptr<google::protobuf::Message> message(method->prototype->New());
  RETURN_IF_ERROR(parse(message.get()));
  const Needs needs = method->needs_of(*message);
  if (!caller.unrestricted) RETURN_IF_ERROR(Confine(request, needs));
  changes_.Note(caller, request.action, needs);
  return absl::OkStatus();
}

absl::Status Guard::Confine(const Request& request, const Needs& needs) {
  const access::Caller& caller = request.caller;
  // Only the leader knows the regions and the time, and it checks what is forwarded to it.
  if ((!needs.regions.empty() || needs.new_safe_point != 0) && !cluster_->serving()) {
    return request.forwarded ? absl::OkStatus() : meta::ErrPdNotLeader();
  }
  const std::string_view objection = Objection(caller.rights.get(), needs, facts_);
  if (!objection.empty()) return authorizer_->Deny(caller, request.action, objection);
  if (caller.rights == nullptr) return absl::OkStatus();
  if (needs.new_safe_point != 0) {
    // The handlers allow a minute of skew, during which no backup of the cluster could start.
    ASSIGN_OR_RETURN(const tso::Timestamp now, cluster_->host().tso->Allocate(1));
    if (needs.new_safe_point > now.Compose()) {
      return authorizer_->Deny(caller, request.action, "the safe point is in the future");
    }
  }
  const absl::Status room = CheckMetadataShare(store_, quota_bytes_, caller.rights->grant(), needs);
  if (!room.ok()) authorizer_->audit().Refusal(caller, request.action, Message(room));
  return caller.enforced() ? room : absl::OkStatus();
}

}  // namespace tikv::pd::guard
