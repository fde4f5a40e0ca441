#include "lib/access/authorizer.h"
#include "lib/base/status.h"
#include "pd/service/grpc/pd_service.h"
#include "proto/keyspacepb.pb.h"

namespace tikv::pd {
namespace {

template <class Response>
void SendKeyspace(const absl::StatusOr<Keyspace>& keyspace, Reply<Response> reply) {
  const absl::Status& s = keyspace.status();
  if (absl::IsUnavailable(s)) return reply.Fail(s);
  const pdpb::ErrorType type = absl::IsNotFound(s) ? pdpb::ENTRY_NOT_FOUND : pdpb::UNKNOWN;
  if (!s.ok()) return reply.HeaderError(type, Message(s));
  Response r;
  *r.mutable_keyspace() = *keyspace;
  reply.Send(std::move(r));
}

// Anybody may load a keyspace, since clients would retry a refusal here, but not a store's.
bool MaySeeConfig(const Host& host, const rpc::CallContext& call, uint32_t keyspace) {
  if (host.authorizer == nullptr) return true;
  const access::Caller caller = host.authorizer->Identify(call);
  if (!caller.enforced()) return true;
  return caller.rights != nullptr && (caller.rights->HasKeyspace(keyspace) ||
                                      caller.rights->grant().role() == protocol::Grant::MONITOR);
}

void LoadKeyspace(Cluster* cluster, const keyspacepb::LoadKeyspaceRequest& request,
                  Reply<keyspacepb::LoadKeyspaceResponse> reply) {
  // client-rust aborts when a scan meets a region without an end key, so a client that comes right
  // after the keyspace was created waits for the split.  It gives up on this call after 2 s.
  static constexpr Duration kSplitTimeout = std::chrono::milliseconds(1'500);
  auto found =
      cluster->Read([&](const ClusterState& s) { return s.keyspaces.ByName(request.name()); });
  if (found.ok() && !MaySeeConfig(cluster->host(), reply.context(), found->id())) {
    found->clear_config();
  }
  cluster->WhenDurable([cluster, found, reply = std::move(reply)](absl::Status durable) mutable {
    if (!durable.ok()) found = durable;
    if (!found.ok()) return SendKeyspace(found, std::move(reply));
    cluster->keyspaces().AwaitRegions(
        found->id(), kSplitTimeout,
        [found, reply = std::move(reply)](bool) mutable { SendKeyspace(found, std::move(reply)); });
  });
}

void GetAllKeyspaces(Cluster* cluster, const keyspacepb::GetAllKeyspacesRequest& request,
                     Reply<keyspacepb::GetAllKeyspacesResponse> reply) {
  keyspacepb::GetAllKeyspacesResponse r;
  auto found = cluster->Read(
      [&](const ClusterState& s) { return s.keyspaces.From(request.start_id(), request.limit()); });
  for (Keyspace& keyspace : found) *r.add_keyspaces() = std::move(keyspace);
  SendRead(cluster, std::move(reply), std::move(r));
}

void UpdateKeyspaceState(Cluster* cluster, const keyspacepb::UpdateKeyspaceStateRequest& request,
                         Reply<keyspacepb::UpdateKeyspaceStateResponse> reply) {
  if (access::Authorizer* authorizer = cluster->host().authorizer) {
    const rpc::CallContext call = reply.context();
    authorizer->audit().Change(authorizer->Identify(call), call.path(),
                               fmt::format("id={} state={}", request.id(),
                                           keyspacepb::KeyspaceState_Name(request.state())));
  }
  cluster->keyspaces().SetState(
      request.id(), request.state(),
      [reply = std::move(reply)](absl::StatusOr<Keyspace> changed) mutable {
        SendKeyspace(changed, std::move(reply));
      });
}

void SendKeyspaces(const rpc::ServerStream& stream, uint64_t cluster_id,
                   std::vector<Keyspace> keyspaces) {
  constexpr size_t kMaxPendingBytes = 4 << 20;
  if (stream.pending_bytes() > kMaxPendingBytes) {
    return stream.Finish(ResourceExhausted("the watcher is too slow"));
  }
  keyspacepb::WatchKeyspacesResponse reply;
  reply.mutable_header()->set_cluster_id(cluster_id);
  for (Keyspace& keyspace : keyspaces) *reply.add_keyspaces() = std::move(keyspace);
  stream.SendFramed(rpc::SerializeFramed(reply));
}

void SendKeyspaceChanges(const rpc::ServerStream& stream, uint64_t cluster_id,
                         const meta::WatchBatch& batch) {
  if (batch.compact_revision != 0) {
    return stream.Finish(Unavailable("changes of keyspaces were compacted; watch again"));
  }
  std::vector<Keyspace> changed;
  for (const meta::Event& event : batch.events) {
    Keyspace keyspace;
    if (!event.is_delete && keyspace.ParseFromString(event.kv.value)) {
      changed.push_back(std::move(keyspace));
    }
  }
  if (!changed.empty()) SendKeyspaces(stream, cluster_id, std::move(changed));
}

// Sends all keyspaces, then each one that is created or changed.
absl::StatusOr<MetaWatch> WatchKeyspaces(Cluster* cluster,
                                         const keyspacepb::WatchKeyspacesRequest& request,
                                         const rpc::ServerStream& stream) {
  const uint64_t id = cluster->cluster_id();
  RETURN_IF_ERROR(CheckClusterId(id, request.header().cluster_id()));
  meta::WatchOptions options;
  options.range = meta::KeySelector::Prefix(cluster->keys().Keyspaces());
  // Taken before the list is read: a change in between is sent twice instead of never.
  options.start_revision = cluster->host().meta->revision() + 1;
  std::vector<Keyspace> all;
  if (cluster->bootstrapped()) {
    all = cluster->Read([](const ClusterState& state) { return state.keyspaces.From(0, 0); });
  }
  SendKeyspaces(stream, id, std::move(all));
  return cluster->host().meta->Watch(std::move(options),
                                     std::bind_front(SendKeyspaceChanges, stream, id));
}

}  // namespace

void PdService::RegisterKeyspace() {
  const std::string path = "/keyspacepb.Keyspace/";
  UnaryAt(path + "LoadKeyspace", kOrdinary | kNeverDeferred, LoadKeyspace);
  UnaryAt(path + "GetAllKeyspaces", kOrdinary | kNeverDeferred, GetAllKeyspaces);
  UnaryAt(path + "UpdateKeyspaceState", kOrdinary | kNeverDeferred, UpdateKeyspaceState);
  Watch(path + "WatchKeyspaces", WatchKeyspaces);
}

}  // namespace tikv::pd
