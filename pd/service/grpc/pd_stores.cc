// pdpb.PD: the cluster's start and its stores.
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "pd/service/grpc/pd_service.h"
#include "proto/extension_fields.h"
#include "protocol/caller.h"

namespace tikv::pd {

// What a store says of itself and of its busiest regions, by a wide margin: it is kept.
constexpr size_t kMaxHeartbeatBytes = size_t{4} << 20;

void PdService::RegisterStores(rpc::Server* server) {
  Unary(server, "Bootstrap", kLeader | kClusterId, &PdService::Bootstrap);
  // A store of any release asks this before it starts its replicas, and exits with the error.
  Unary(server, "IsBootstrapped", kLeader | kClusterId | kNoOldStores, &PdService::IsBootstrapped);
  Unary(server, "IsSnapshotRecovering", kLeader | kClusterId, &PdService::IsSnapshotRecovering);
  Unary(server, "GetClusterConfig", kOrdinary, &PdService::GetClusterConfig);
  Unary(server, "PutClusterConfig", kOrdinary, &PdService::PutClusterConfig);
  Unary(server, "PutStore", kOrdinary, &PdService::PutStore);
  Unary(server, "GetStore", kRegionRead, &PdService::GetStore);
  Unary(server, "GetAllStores", kRegionRead, &PdService::GetAllStores);
  Unary(server, "StoreHeartbeat", kOrdinary, &PdService::StoreHeartbeat);
  server->LimitMessages("/pdpb.PD/StoreHeartbeat", kMaxHeartbeatBytes);
}

namespace {

void NoteApiVersion(Cluster* cluster, const pdpb::RequestHeader& header) {
  if (header.caller_component() == protocol::kApiV2Store) cluster->keyspaces().NoteApiV2();
}

absl::Status CheckBootstrap(const pdpb::BootstrapRequest& request) {
  const auto& region = request.region();
  if (!request.has_store()) return InvalidArgument("missing store meta for bootstrap");
  if (request.store().id() == 0) return InvalidArgument("invalid zero store id");
  if (!request.has_region()) return InvalidArgument("missing region meta for bootstrap");
  if (!region.start_key().empty() || !region.end_key().empty()) {
    return InvalidArgument("invalid first region key range, must all be empty for bootstrap");
  }
  if (region.id() == 0) return InvalidArgument("invalid zero region id");
  if (region.peers_size() != 1) {
    return InvalidArgument("invalid first region peer count {}, must be 1", region.peers_size());
  }
  const auto& peer = region.peers(0);
  if (peer.store_id() != request.store().id()) {
    return InvalidArgument("invalid peer store id {} != {}", peer.store_id(), request.store().id());
  }
  if (peer.id() == 0) return InvalidArgument("invalid zero peer id");
  const metapb::RegionEpoch& epoch = region.region_epoch();
  if (epoch.conf_ver() != 1 || epoch.version() != 1) {
    return InvalidArgument("invalid first region epoch {}, both must be 1",
                           epoch.ShortDebugString());
  }
  return Version::Parse(request.store().version()).status();
}

}  // namespace

absl::Status PdService::CheckCallerFormat(const rpc::CallContext& call) {
  const std::optional<int> format = FormatOfCaller(call.Find("user-agent").value_or(""));
  if (!format) return absl::OkStatus();
  absl::Status fits = CheckServerFormat(
      "this tikv-server", *format, cluster_->Read([](const ClusterState& s) { return s.format; }));
  if (!fits.ok()) cluster_->Warn({fmt::format("refused {}: {}", call.peer(), Message(fits))});
  return fits;
}

void PdService::Bootstrap(const pdpb::BootstrapRequest& request,
                          Reply<pdpb::BootstrapResponse> reply) {
  if (cluster_->bootstrapped()) {
    return reply.HeaderError(pdpb::ALREADY_BOOTSTRAPPED, "cluster is already bootstrapped");
  }
  if (absl::Status s = CheckBootstrap(request); !s.ok()) return reply.Error(s);
  NoteApiVersion(cluster_, request.header());
  cluster_->bootstrapper().Run(
      request.store(), request.region(), [reply = std::move(reply)](absl::Status s) mutable {
        if (s.ok()) return reply.Send();
        reply.Error(s, absl::IsAlreadyExists(s) ? pdpb::ALREADY_BOOTSTRAPPED : pdpb::UNKNOWN);
      });
}

void PdService::IsBootstrapped(const pdpb::IsBootstrappedRequest&,
                               Reply<pdpb::IsBootstrappedResponse> reply) {
  pdpb::IsBootstrappedResponse r;
  r.set_bootstrapped(cluster_->bootstrapped());
  reply.Send(std::move(r));
}

void PdService::IsSnapshotRecovering(const pdpb::IsSnapshotRecoveringRequest&,
                                     Reply<pdpb::IsSnapshotRecoveringResponse> reply) {
  pdpb::IsSnapshotRecoveringResponse r;
  r.set_marked(cluster_->Read(
      [](const ClusterState& s) { return s.markers.contains("snapshot-recovering"); }));
  SendRead(std::move(reply), std::move(r));
}

void PdService::GetClusterConfig(const pdpb::GetClusterConfigRequest&,
                                 Reply<pdpb::GetClusterConfigResponse> reply) {
  pdpb::GetClusterConfigResponse r;
  *r.mutable_cluster() = cluster_->Read([](const ClusterState& s) { return s.meta; });
  SendRead(std::move(reply), std::move(r));
}

void PdService::PutClusterConfig(const pdpb::PutClusterConfigRequest& request,
                                 Reply<pdpb::PutClusterConfigResponse> reply) {
  if (!request.has_cluster()) return reply.HeaderError(pdpb::UNKNOWN, "missing cluster");
  if (request.cluster().id() != reply.cluster_id()) {
    return reply.HeaderError(pdpb::UNKNOWN,
                             fmt::format("invalid cluster {}, mismatch cluster id {}",
                                         request.cluster().id(), reply.cluster_id()));
  }
  const uint32_t replicas = request.cluster().max_peer_count();
  cluster_->settings().Change(
      [replicas](Config& c) {
        return c.UpdateSection("replication", {{"max-replicas", replicas}});
      },
      [reply = std::move(reply)](absl::Status s) mutable { reply.Finish(s); });
}

void PdService::PutStore(const pdpb::PutStoreRequest& request,
                         Reply<pdpb::PutStoreResponse> reply) {
  cluster_->stores().Put(request.store(), [this, reply = std::move(reply)](absl::Status s) mutable {
    if (absl::IsOutOfRange(s)) return reply.Error(s, pdpb::STORE_TOMBSTONE);
    if (!s.ok())
      return reply.Error(s, IsServerTooOld(s) ? pdpb::INCOMPATIBLE_VERSION : pdpb::UNKNOWN);
    pdpb::PutStoreResponse r;
    AddClusterFormat(
        &r, cluster_->Read([](const ClusterState& state) { return state.usable_format(); }));
    SendRead(std::move(reply), std::move(r));
  });
}

void PdService::GetStore(const pdpb::GetStoreRequest& request,
                         Reply<pdpb::GetStoreResponse> reply) {
  pdpb::GetStoreResponse r;
  const bool found = cluster_->Read([&](const ClusterState& s) {
    const StoreInfo* store = s.stores.Find(StoreId(request.store_id()));
    if (store == nullptr) return false;
    *r.mutable_store() = store->meta;
    *r.mutable_stats() = store->stats;
    return true;
  });
  if (!found) {
    return reply.HeaderError(pdpb::UNKNOWN,
                             fmt::format("invalid store ID {}, not found", request.store_id()));
  }
  SendRead(std::move(reply), std::move(r));
}

void PdService::GetAllStores(const pdpb::GetAllStoresRequest& request,
                             Reply<pdpb::GetAllStoresResponse> reply) {
  pdpb::GetAllStoresResponse r;
  cluster_->Read([&](const ClusterState& s) {
    for (const auto& [id, store] : s.stores.all()) {
      if (store.removed() && request.exclude_tombstone_stores()) continue;
      *r.add_stores() = store.meta;
    }
  });
  SendRead(std::move(reply), std::move(r));
}

void PdService::StoreHeartbeat(const pdpb::StoreHeartbeatRequest& request,
                               Reply<pdpb::StoreHeartbeatResponse> reply) {
  if (!request.has_stats()) {
    return reply.Fail(Unknown("invalid store heartbeat command, but {}",
                              request.ShortDebugString().substr(0, 256)));
  }
  pdpb::StoreHeartbeatResponse r;
  absl::Status s = cluster_->heartbeats().FromStore(request, &r);
  if (s.ok()) {
    NoteApiVersion(cluster_, request.header());
    return SendRead(std::move(reply), std::move(r));
  }
  if (!absl::IsOutOfRange(s)) return reply.Error(s);
  // The store ends when it hears this.
  r = {};
  r.mutable_header()->mutable_error()->set_type(pdpb::STORE_TOMBSTONE);
  r.mutable_header()->mutable_error()->set_message(std::string(Message(s)));
  SendRead(std::move(reply), std::move(r));
}

}  // namespace tikv::pd
