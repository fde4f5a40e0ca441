#include "lib/base/status.h"
#include "pd/service/grpc/other_services.h"
#include "pd/service/grpc/pd_service.h"
#include "proto/keyspacepb.pb.h"

namespace tikv::pd {
namespace {

constexpr char kKeyspacePath[] = "/keyspacepb.Keyspace/";

// Header and common refusals; false when the reply has been sent.
template <class Request, class Response>
bool Admit(Cluster* cluster, const Request& request, rpc::Responder<Response>* responder,
           Response* reply) {
  const uint64_t id = cluster->cluster_id();
  if (absl::Status s = CheckClusterId(id, request.header().cluster_id()); !s.ok()) {
    responder->Fail(s);
    return false;
  }
  reply->mutable_header()->set_cluster_id(id);
  if (cluster->bootstrapped()) return true;
  auto* error = reply->mutable_header()->mutable_error();
  error->set_type(pdpb::NOT_BOOTSTRAPPED);
  error->set_message("cluster is not bootstrapped");
  responder->Reply(*reply);
  return false;
}

template <class Response>
void SendKeyspace(const absl::StatusOr<Keyspace>& keyspace, Response reply,
                  rpc::Responder<Response> responder) {
  const absl::Status& status = keyspace.status();
  if (absl::IsUnavailable(status)) return responder.Fail(status);
  if (status.ok()) {
    *reply.mutable_keyspace() = *keyspace;
  } else {
    auto* error = reply.mutable_header()->mutable_error();
    error->set_type(absl::IsNotFound(status) ? pdpb::ENTRY_NOT_FOUND : pdpb::UNKNOWN);
    error->set_message(std::string(Message(status)));
  }
  responder.Reply(reply);
}

void LoadKeyspace(Cluster* cluster, const keyspacepb::LoadKeyspaceRequest& request,
                  rpc::Responder<keyspacepb::LoadKeyspaceResponse> responder) {
  // client-rust aborts when a scan meets a region without an end key, so a client that comes right
  // after the keyspace was created waits for the split.  It gives up on this call after 2 s.
  static constexpr Duration kSplitTimeout = std::chrono::milliseconds(1'500);
  keyspacepb::LoadKeyspaceResponse reply;
  if (!Admit(cluster, request, &responder, &reply)) return;
  auto found =
      cluster->Read([&](const ClusterState& s) { return s.keyspaces.ByName(request.name()); });
  cluster->WhenDurable([cluster, found, reply,
                        responder = std::move(responder)](absl::Status durable) mutable {
    if (!durable.ok()) found = durable;
    if (!found.ok()) return SendKeyspace(found, reply, std::move(responder));
    cluster->keyspaces().AwaitRegions(
        found->id(), kSplitTimeout, [found, reply, responder = std::move(responder)](bool) mutable {
          SendKeyspace(found, reply, std::move(responder));
        });
  });
}

void GetAllKeyspaces(Cluster* cluster, const keyspacepb::GetAllKeyspacesRequest& request,
                     rpc::Responder<keyspacepb::GetAllKeyspacesResponse> responder) {
  keyspacepb::GetAllKeyspacesResponse reply;
  if (!Admit(cluster, request, &responder, &reply)) return;
  auto found = cluster->Read(
      [&](const ClusterState& s) { return s.keyspaces.From(request.start_id(), request.limit()); });
  for (Keyspace& keyspace : found) *reply.add_keyspaces() = std::move(keyspace);
  cluster->WhenDurable(
      [reply = std::move(reply), responder = std::move(responder)](absl::Status durable) mutable {
        durable.ok() ? responder.Reply(reply) : responder.Fail(durable);
      });
}

void UpdateKeyspaceState(Cluster* cluster, const keyspacepb::UpdateKeyspaceStateRequest& request,
                         rpc::Responder<keyspacepb::UpdateKeyspaceStateResponse> responder) {
  keyspacepb::UpdateKeyspaceStateResponse reply;
  if (!Admit(cluster, request, &responder, &reply)) return;
  cluster->keyspaces().SetState(
      request.id(), request.state(),
      [reply, responder = std::move(responder)](absl::StatusOr<Keyspace> changed) mutable {
        SendKeyspace(changed, reply, std::move(responder));
      });
}

// Sends all keyspaces, then each one that is created or changed.
class KeyspaceWatch : public rpc::StreamHandler {
 public:
  KeyspaceWatch(Cluster* cluster, rpc::ServerStream stream)
      : cluster_(cluster), stream_(std::move(stream)) {}

  void OnMessage(std::string_view bytes) override {
    keyspacepb::WatchKeyspacesRequest request;
    absl::Status s = rpc::ParseMessage(bytes, "/keyspacepb.Keyspace/WatchKeyspaces", &request);
    if (s.ok()) s = CheckClusterId(cluster_->cluster_id(), request.header().cluster_id());
    if (!s.ok()) return stream_.Finish(s);
    meta::WatchOptions options;
    options.range = meta::KeyRange::Prefix(cluster_->keys().Keyspaces());
    // Taken before the list is read: a change in between is sent twice instead of never.
    options.start_revision = cluster_->host().meta->revision() + 1;
    const uint64_t id = cluster_->cluster_id();
    std::vector<Keyspace> all;
    if (cluster_->bootstrapped()) {
      all = cluster_->Read([](const ClusterState& state) { return state.keyspaces.From(0, 0); });
    }
    Send(stream_, id, std::move(all));
    watch_ = cluster_->host().meta->Watch(
        std::move(options),
        [stream = stream_, id](meta::WatchBatch batch) { SendChanges(stream, id, batch); });
  }
  void OnHalfClose() override {}
  void OnClosed(const absl::Status&) override { watch_.reset(); }

 private:
  static void Send(const rpc::ServerStream& stream, uint64_t cluster_id,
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

  static void SendChanges(const rpc::ServerStream& stream, uint64_t cluster_id,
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
    if (!changed.empty()) Send(stream, cluster_id, std::move(changed));
  }

  Cluster* cluster_;
  rpc::ServerStream stream_;
  std::unique_ptr<meta::WatchHandle> watch_;
};

}  // namespace

void RegisterKeyspace(Cluster* cluster, const Forwarder* forwarder, rpc::Server* server) {
  const std::string path = kKeyspacePath;
  LeaderCall(cluster, forwarder, server, path + "LoadKeyspace", &LoadKeyspace);
  LeaderCall(cluster, forwarder, server, path + "GetAllKeyspaces", &GetAllKeyspaces);
  LeaderCall(cluster, forwarder, server, path + "UpdateKeyspaceState", &UpdateKeyspaceState);
  LeaderStream(cluster, forwarder, server, path + "WatchKeyspaces",
               [cluster](rpc::ServerStream s) -> std::unique_ptr<rpc::StreamHandler> {
                 return std::make_unique<KeyspaceWatch>(cluster, std::move(s));
               });
}

}  // namespace tikv::pd
