#include "pd/service/guard/needs.h"

#include <algorithm>
#include <concepts>
#include <string>

#include "lib/base/bytes.h"
#include "pd/cluster/gc_state.h"
#include "pd/core/resource_controller.h"
#include "pd/resource/group_records.h"
#include "proto/etcdserverpb.pb.h"
#include "proto/meta_storagepb.pb.h"
#include "proto/pdpb.pb.h"
#include "proto/resource_manager.pb.h"
#include "proto/v3electionpb.pb.h"
#include "proto/v3lockpb.pb.h"
#include "protocol/backup.h"

namespace tikv::pd::guard {
namespace {

namespace kv = etcdserverpb;
namespace rm = resource_manager;

template <class T, class... Types>
concept OneOf = (std::same_as<T, Types> || ...);

// ---- Keys ----

void AddPut(meta::KeySelector keys, int64_t lease, Needs* needs) {
  needs->writes.push_back(std::move(keys));
  needs->leases.push_back(lease);
  needs->grows = true;
}

void Add(const OneOf<kv::RangeRequest, kv::Compare, kv::WatchCreateRequest> auto& r, Needs* needs) {
  needs->reads.push_back({r.key(), r.range_end()});
}
void Add(const OneOf<meta_storagepb::GetRequest, meta_storagepb::WatchRequest> auto& r,
         Needs* needs) {
  needs->reads.push_back(NarrowToKeyspace({r.key(), r.range_end()}));
}
void Add(const kv::WatchRequest& r, Needs* needs) {
  needs->grant = true;
  if (r.has_create_request()) Add(r.create_request(), needs);
}
void Add(const OneOf<kv::DeleteRangeRequest, meta_storagepb::DeleteRequest> auto& r, Needs* needs) {
  needs->writes.push_back({r.key(), r.range_end()});
}
void Add(const meta_storagepb::PutRequest& r, Needs* needs) {
  AddPut(meta::KeySelector::Single(r.key()), r.lease(), needs);
}
void Add(const kv::PutRequest& r, Needs* needs) {
  AddPut(meta::KeySelector::Single(r.key()), r.lease(), needs);
  // It stores the old value again, so a burst of small requests could write gigabytes.
  if (r.ignore_value()) needs->admin_only = "ignore_value needs the role admin";
}

// The read that a watch of data makes.  Its answer is trimmed to the caller's keys, but an order by
// value would still tell of the others'.
bool ReadsRangeChanges(const kv::RangeRequest& r) {
  return r.key() == protocol::kRangeChangesPath && r.range_end() == PrefixEnd(r.key()) &&
         r.sort_target() == kv::RangeRequest::KEY;
}

void Add(const kv::TxnRequest& r, Needs* needs, bool nested = false) {
  for (const kv::Compare& compare : r.compare()) Add(compare, needs);
  for (const auto* branch : {&r.success(), &r.failure()}) {
    for (const kv::RequestOp& op : *branch) {
      if (op.has_request_put()) {
        Add(op.request_put(), needs);
      } else if (op.has_request_delete_range()) {
        Add(op.request_delete_range(), needs);
      } else if (op.has_request_txn()) {
        Add(op.request_txn(), needs, /*nested=*/true);
      } else if (!nested && ReadsRangeChanges(op.request_range())) {
        needs->grant = true;
        ++needs->range_change_reads;
      } else {
        Add(op.request_range(), needs);
      }
    }
  }
}

void Add(const pdpb::LoadGlobalConfigRequest& r, Needs* needs) {
  needs->grant = true;
  if (r.config_path() != kControllerKey) needs->admin_only = "it needs the role admin";
}

void Add(const kv::AlarmRequest& r, Needs* needs) {
  needs->grant = true;
  needs->changes_alarms = r.action() != kv::AlarmRequest::GET;
  if (needs->changes_alarms) needs->admin_only = "changing an alarm needs the role admin";
}

// ---- Leases, locks and elections ----

void Add(const kv::LeaseGrantRequest& r, Needs* needs) {
  needs->new_lease = needs->grows = true;
  // Or a tenant could take over the id of another's expired lease, and the keys put with it later.
  if (r.id() != 0) needs->admin_only = "choosing a lease's id needs the role admin";
}
void Add(const OneOf<kv::LeaseRevokeRequest, kv::LeaseKeepAliveRequest,
                     kv::LeaseTimeToLiveRequest> auto& r,
         Needs* needs) {
  needs->grant = true;
  needs->leases.push_back(r.id());
}
void Add(const kv::LeaseLeasesRequest&, Needs* needs) { needs->grant = true; }

void Add(const OneOf<v3lockpb::LockRequest, v3electionpb::CampaignRequest> auto& r, Needs* needs) {
  AddPut(meta::KeySelector::Prefix(r.name() + "/"), r.lease(), needs);
}
void Add(const v3lockpb::UnlockRequest& r, Needs* needs) {
  needs->writes.push_back(meta::KeySelector::Single(r.key()));
}
void Add(const v3electionpb::ProclaimRequest& r, Needs* needs) {
  AddPut(meta::KeySelector::Single(r.leader().key()), r.leader().lease(), needs);
}
void Add(const v3electionpb::ResignRequest& r, Needs* needs) {
  needs->writes.push_back(meta::KeySelector::Single(r.leader().key()));
}
void Add(const v3electionpb::LeaderRequest& r, Needs* needs) {
  needs->reads.push_back(meta::KeySelector::Prefix(r.name() + "/"));
}

// ---- Garbage collection ----

void Add(const OneOf<pdpb::UpdateGCSafePointRequest, pdpb::UpdateServiceGCSafePointRequest,
                     pdpb::SetGlobalGCBarrierRequest, pdpb::DeleteGlobalGCBarrierRequest> auto&,
         Needs* needs) {
  needs->safe_points.push_back(kNullKeyspace);
}
void AddGcChange(uint32_t keyspace, uint64_t new_safe_point, Needs* needs) {
  needs->safe_points.push_back(keyspace);
  needs->new_safe_point = new_safe_point;
  needs->grows = true;
}
void Add(const pdpb::UpdateGCSafePointV2Request& r, Needs* needs) {
  AddGcChange(r.keyspace_id(), r.safe_point(), needs);
}
void Add(const pdpb::UpdateServiceSafePointV2Request& r, Needs* needs) {
  AddGcChange(r.keyspace_id(), 0, needs);
}
void Add(const OneOf<pdpb::AdvanceTxnSafePointRequest, pdpb::AdvanceGCSafePointRequest> auto& r,
         Needs* needs) {
  AddGcChange(r.keyspace_scope().keyspace_id(), r.target(), needs);
}
void Add(const pdpb::SetGCBarrierRequest& r, Needs* needs) {
  AddGcChange(r.keyspace_scope().keyspace_id(), 0, needs);
}
void Add(const pdpb::DeleteGCBarrierRequest& r, Needs* needs) {
  needs->safe_points.push_back(r.keyspace_scope().keyspace_id());
}

// ---- Regions ----

void Add(const pdpb::ScatterRegionRequest& r, Needs* needs) {
  needs->regions.assign(r.regions_id().begin(), r.regions_id().end());
  if (needs->regions.empty()) needs->regions.push_back(r.region_id());
  needs->awaits_regions = r.retry_limit() > 0;
  if (r.skip_store_limit()) needs->admin_only = "skip_store_limit needs the role admin";
}
void Add(const pdpb::GetOperatorRequest& r, Needs* needs) {
  needs->regions.push_back(r.region_id());
  needs->only_shows = true;
}

// ---- Resource groups ----

void Add(const OneOf<rm::ListResourceGroupsRequest, rm::GetResourceGroupRequest> auto& r,
         Needs* needs) {
  needs->groups.push_back(GroupKeyspace(r));
  needs->only_shows = true;
}
void Add(const rm::PutResourceGroupRequest& r, Needs* needs) {
  needs->groups.push_back(GroupKeyspace(r.group()));
  needs->changes_groups = needs->grows = true;
}
void Add(const rm::DeleteResourceGroupRequest& r, Needs* needs) {
  needs->groups.push_back(GroupKeyspace(r));
  needs->changes_groups = true;
}
void Add(const rm::TokenBucketsRequest& r, Needs* needs) {
  for (const rm::TokenBucketRequest& request : r.requests())
    needs->groups.push_back(GroupKeyspace(request));
}

template <class Request>
OwnerMethod Takes(std::string_view path, std::string_view gateway_route = "") {
  return {path, gateway_route, &Request::default_instance(),
          [](const google::protobuf::Message& request) {
            Needs needs;
            Add(static_cast<const Request&>(request), &needs);
            return needs;
          }};
}

}  // namespace

const OwnerMethod* FindOwnerMethod(std::string_view action) {
  static const OwnerMethod kMethods[] = {
      Takes<kv::RangeRequest>("/etcdserverpb.KV/Range", "POST /v3/kv/range"),
      Takes<kv::PutRequest>("/etcdserverpb.KV/Put", "POST /v3/kv/put"),
      Takes<kv::DeleteRangeRequest>("/etcdserverpb.KV/DeleteRange", "POST /v3/kv/deleterange"),
      Takes<kv::TxnRequest>("/etcdserverpb.KV/Txn", "POST /v3/kv/txn"),
      Takes<kv::WatchRequest>("/etcdserverpb.Watch/Watch"),
      Takes<kv::LeaseGrantRequest>("/etcdserverpb.Lease/LeaseGrant", "POST /v3/lease/grant"),
      Takes<kv::LeaseRevokeRequest>("/etcdserverpb.Lease/LeaseRevoke", "POST /v3/lease/revoke"),
      Takes<kv::LeaseKeepAliveRequest>("/etcdserverpb.Lease/LeaseKeepAlive"),
      Takes<kv::LeaseTimeToLiveRequest>("/etcdserverpb.Lease/LeaseTimeToLive",
                                        "POST /v3/lease/timetolive"),
      Takes<kv::LeaseLeasesRequest>("/etcdserverpb.Lease/LeaseLeases", "POST /v3/lease/leases"),
      Takes<kv::AlarmRequest>("/etcdserverpb.Maintenance/Alarm", "POST /v3/maintenance/alarm"),
      Takes<v3lockpb::LockRequest>("/v3lockpb.Lock/Lock"),
      Takes<v3lockpb::UnlockRequest>("/v3lockpb.Lock/Unlock"),
      Takes<v3electionpb::CampaignRequest>("/v3electionpb.Election/Campaign"),
      Takes<v3electionpb::ProclaimRequest>("/v3electionpb.Election/Proclaim"),
      Takes<v3electionpb::LeaderRequest>("/v3electionpb.Election/Leader"),
      Takes<v3electionpb::LeaderRequest>("/v3electionpb.Election/Observe"),
      Takes<v3electionpb::ResignRequest>("/v3electionpb.Election/Resign"),
      Takes<meta_storagepb::GetRequest>("/meta_storagepb.MetaStorage/Get"),
      Takes<meta_storagepb::PutRequest>("/meta_storagepb.MetaStorage/Put"),
      Takes<meta_storagepb::DeleteRequest>("/meta_storagepb.MetaStorage/Delete"),
      Takes<meta_storagepb::WatchRequest>("/meta_storagepb.MetaStorage/Watch"),
      Takes<pdpb::LoadGlobalConfigRequest>("/pdpb.PD/LoadGlobalConfig"),
      Takes<pdpb::UpdateGCSafePointRequest>("/pdpb.PD/UpdateGCSafePoint"),
      Takes<pdpb::UpdateGCSafePointV2Request>("/pdpb.PD/UpdateGCSafePointV2"),
      Takes<pdpb::UpdateServiceGCSafePointRequest>("/pdpb.PD/UpdateServiceGCSafePoint"),
      Takes<pdpb::UpdateServiceSafePointV2Request>("/pdpb.PD/UpdateServiceSafePointV2"),
      Takes<pdpb::AdvanceTxnSafePointRequest>("/pdpb.PD/AdvanceTxnSafePoint"),
      Takes<pdpb::AdvanceGCSafePointRequest>("/pdpb.PD/AdvanceGCSafePoint"),
      Takes<pdpb::SetGCBarrierRequest>("/pdpb.PD/SetGCBarrier"),
      Takes<pdpb::DeleteGCBarrierRequest>("/pdpb.PD/DeleteGCBarrier"),
      Takes<pdpb::SetGlobalGCBarrierRequest>("/pdpb.PD/SetGlobalGCBarrier"),
      Takes<pdpb::DeleteGlobalGCBarrierRequest>("/pdpb.PD/DeleteGlobalGCBarrier"),
      Takes<pdpb::ScatterRegionRequest>("/pdpb.PD/ScatterRegion"),
      Takes<pdpb::GetOperatorRequest>("/pdpb.PD/GetOperator"),
      Takes<rm::ListResourceGroupsRequest>("/resource_manager.ResourceManager/ListResourceGroups"),
      Takes<rm::GetResourceGroupRequest>("/resource_manager.ResourceManager/GetResourceGroup"),
      Takes<rm::PutResourceGroupRequest>("/resource_manager.ResourceManager/AddResourceGroup"),
      Takes<rm::PutResourceGroupRequest>("/resource_manager.ResourceManager/ModifyResourceGroup"),
      Takes<rm::DeleteResourceGroupRequest>(
          "/resource_manager.ResourceManager/DeleteResourceGroup"),
      Takes<rm::TokenBucketsRequest>("/resource_manager.ResourceManager/AcquireTokenBuckets"),
  };
  const auto* found = std::ranges::find_if(kMethods, [action](const OwnerMethod& method) {
    return method.path == action || method.gateway_route == action;
  });
  return found == std::end(kMethods) ? nullptr : found;
}

}  // namespace tikv::pd::guard
