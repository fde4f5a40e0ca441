// pdpb.PD: the cluster's start and its stores.
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "pd/service/grpc/pd_service.h"
#include "proto/extension_fields.h"
#include "protocol/caller.h"

namespace tikv::pd {
namespace {

// What a store says of itself and of its busiest regions, by a wide margin: it is kept.
constexpr size_t kMaxHeartbeatBytes = size_t{4} << 20;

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

void Bootstrap(Cluster* cluster, const pdpb::BootstrapRequest& request,
               Reply<pdpb::BootstrapResponse> reply) {
  if (cluster->bootstrapped()) {
    return reply.HeaderError(pdpb::ALREADY_BOOTSTRAPPED, "cluster is already bootstrapped");
  }
  if (absl::Status s = CheckBootstrap(request); !s.ok()) return reply.Error(s);
  NoteApiVersion(cluster, request.header());
  cluster->bootstrapper().Run(
      request.store(), request.region(), [reply = std::move(reply)](absl::Status s) mutable {
        if (s.ok()) return reply.Send();
        reply.Error(s, absl::IsAlreadyExists(s) ? pdpb::ALREADY_BOOTSTRAPPED : pdpb::UNKNOWN);
      });
}

void IsBootstrapped(Cluster* cluster, const pdpb::IsBootstrappedRequest&,
                    Reply<pdpb::IsBootstrappedResponse> reply) {
  pdpb::IsBootstrappedResponse r;
  r.set_bootstrapped(cluster->bootstrapped());
  reply.Send(std::move(r));
}

void IsSnapshotRecovering(Cluster* cluster, const pdpb::IsSnapshotRecoveringRequest&,
                          Reply<pdpb::IsSnapshotRecoveringResponse> reply) {
  pdpb::IsSnapshotRecoveringResponse r;
  r.set_marked(cluster->Read(
      [](const ClusterState& s) { return s.markers.contains("snapshot-recovering"); }));
  SendRead(cluster, std::move(reply), std::move(r));
}

void GetClusterConfig(Cluster* cluster, const pdpb::GetClusterConfigRequest&,
                      Reply<pdpb::GetClusterConfigResponse> reply) {
  pdpb::GetClusterConfigResponse r;
  *r.mutable_cluster() = cluster->Read([](const ClusterState& s) { return s.meta; });
  SendRead(cluster, std::move(reply), std::move(r));
}

void PutClusterConfig(Cluster* cluster, const pdpb::PutClusterConfigRequest& request,
                      Reply<pdpb::PutClusterConfigResponse> reply) {
  if (!request.has_cluster()) return reply.HeaderError(pdpb::UNKNOWN, "missing cluster");
  if (request.cluster().id() != reply.cluster_id()) {
    return reply.HeaderError(pdpb::UNKNOWN,
                             fmt::format("invalid cluster {}, mismatch cluster id {}",
                                         request.cluster().id(), reply.cluster_id()));
  }
  const uint32_t replicas = request.cluster().max_peer_count();
  cluster->settings().Change(
      [replicas](Config& c) {
        return c.UpdateSection("replication", {{"max-replicas", replicas}});
      },
      [reply = std::move(reply)](absl::Status s) mutable { reply.Finish(s); });
}

void PutStore(Cluster* cluster, const pdpb::PutStoreRequest& request,
              Reply<pdpb::PutStoreResponse> reply) {
  cluster->stores().Put(
      request.store(), [cluster, reply = std::move(reply)](absl::Status s) mutable {
        if (absl::IsOutOfRange(s)) return reply.Error(s, pdpb::STORE_TOMBSTONE);
        if (!s.ok())
          return reply.Error(s, IsServerTooOld(s) ? pdpb::INCOMPATIBLE_VERSION : pdpb::UNKNOWN);
        pdpb::PutStoreResponse r;
        AddClusterFormat(
            &r, cluster->Read([](const ClusterState& state) { return state.usable_format(); }));
        SendRead(cluster, std::move(reply), std::move(r));
      });
}

// After "invalid store ID", client-go never uses that store again.
absl::Status UnknownStoreError(const ClusterState& state, StoreId id) {
  return AskToRegisterAgain(state, id).ok()
             ? NotFound("invalid store ID {}, not found", id.value)
             : NotFound("store {} has not registered since PD was rebuilt", id.value);
}

void GetStore(Cluster* cluster, const pdpb::GetStoreRequest& request,
              Reply<pdpb::GetStoreResponse> reply) {
  pdpb::GetStoreResponse r;
  const StoreId id(request.store_id());
  const absl::Status found = cluster->Read([&](const ClusterState& s) {
    const StoreInfo* store = s.stores.Find(id);
    if (store == nullptr) return UnknownStoreError(s, id);
    *r.mutable_store() = store->meta;
    *r.mutable_stats() = store->stats;
    return absl::OkStatus();
  });
  if (!found.ok())
    return reply.HeaderError(pdpb::UNKNOWN, Message(found), protocol::Reasons::STORE_NOT_FOUND);
  SendRead(cluster, std::move(reply), std::move(r));
}

void GetAllStores(Cluster* cluster, const pdpb::GetAllStoresRequest& request,
                  Reply<pdpb::GetAllStoresResponse> reply) {
  pdpb::GetAllStoresResponse r;
  cluster->Read([&](const ClusterState& s) {
    for (const auto& [id, store] : s.stores.all()) {
      if (store.removed() && request.exclude_tombstone_stores()) continue;
      *r.add_stores() = store.meta;
    }
  });
  SendRead(cluster, std::move(reply), std::move(r));
}

void StoreHeartbeat(Cluster* cluster, const pdpb::StoreHeartbeatRequest& request,
                    Reply<pdpb::StoreHeartbeatResponse> reply) {
  if (!request.has_stats()) {
    return reply.Fail(Unknown("invalid store heartbeat command, but {}",
                              request.ShortDebugString().substr(0, 256)));
  }
  pdpb::StoreHeartbeatResponse r;
  absl::Status s = cluster->heartbeats().FromStore(request, &r);
  if (s.ok()) {
    NoteApiVersion(cluster, request.header());
    return SendRead(cluster, std::move(reply), std::move(r));
  }
  if (!absl::IsOutOfRange(s)) return reply.Error(s);
  // The store ends when it hears this.
  r = {};
  r.mutable_header()->mutable_error()->set_type(pdpb::STORE_TOMBSTONE);
  r.mutable_header()->mutable_error()->set_message(std::string(Message(s)));
  SendRead(cluster, std::move(reply), std::move(r));
}

}  // namespace

void PdService::RegisterStores() {
  Unary("Bootstrap", kLeader | kClusterId, Bootstrap);
  // A store of any release asks this before it starts its replicas, and exits with the error.
  Unary("IsBootstrapped", kLeader | kClusterId | kNoOldStores, IsBootstrapped);
  Unary("IsSnapshotRecovering", kLeader | kClusterId, IsSnapshotRecovering);
  Unary("GetClusterConfig", kOrdinary, GetClusterConfig);
  Unary("PutClusterConfig", kOrdinary, PutClusterConfig);
  Unary("PutStore", kOrdinary, PutStore);
  Unary("GetStore", kRegionRead, GetStore);
  Unary("GetAllStores", kRegionRead, GetAllStores);
  Unary("StoreHeartbeat", kOrdinary, StoreHeartbeat);
  server_->LimitMessages("/pdpb.PD/StoreHeartbeat", kMaxHeartbeatBytes);
}

}  // namespace tikv::pd
