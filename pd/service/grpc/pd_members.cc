// pdpb.PD: members, ids and time.
#include "lib/base/status.h"
#include "pd/meta/meta_store.h"
#include "pd/service/grpc/pd_service.h"
#include "pd/tso/tso.h"

namespace tikv::pd {
namespace {

// Version, path and hash travel only over HTTP.
void Fill(const meta::Member& m, pdpb::Member* out) {
  out->set_name(m.name);
  out->set_member_id(m.id);
  for (const auto& u : m.peer_urls) out->add_peer_urls(u);
  for (const auto& u : m.client_urls) out->add_client_urls(u);
}

void GetMembers(Cluster* cluster, const pdpb::GetMembersRequest&,
                Reply<pdpb::GetMembersResponse> reply) {
  if (reply.cluster_id() == 0) return reply.Fail(Unavailable("server not started"));
  pdpb::GetMembersResponse r;
  meta::MetaStore* meta = cluster->host().meta;
  for (const meta::Member& m : meta->Members()) Fill(m, r.add_members());
  if (auto leader = meta->Leader()) {
    Fill(*leader, r.mutable_leader());
    Fill(*leader, r.mutable_etcd_leader());
  }
  reply.Send(std::move(r));
}

void GetClusterInfo(Cluster*, const pdpb::GetClusterInfoRequest&,
                    Reply<pdpb::GetClusterInfoResponse> reply) {
  pdpb::GetClusterInfoResponse r;
  r.add_servicemodes(pdpb::PD_SVC_MODE);
  reply.Send(std::move(r));
}

void AllocID(Cluster* cluster, const pdpb::AllocIDRequest& request,
             Reply<pdpb::AllocIDResponse> reply) {
  const uint32_t count = std::max<uint32_t>(1, request.count());
  cluster->ids().Allocate(count,
                          std::move(reply).Then([count](uint64_t last, pdpb::AllocIDResponse* r) {
                            r->set_id(last);
                            if (count > 1) r->set_count(count);
                          }));
}

void GetMinTS(Cluster* cluster, const pdpb::GetMinTSRequest&, Reply<pdpb::GetMinTSResponse> reply) {
  auto ts = cluster->host().tso->Allocate(1);
  if (!ts.ok()) return reply.Fail(ts.status());
  pdpb::GetMinTSResponse r;
  r.mutable_timestamp()->set_physical(ts->physical);
  r.mutable_timestamp()->set_logical(ts->logical);
  reply.Send(std::move(r));
}

void ReportMinResolvedTS(Cluster* cluster, const pdpb::ReportMinResolvedTsRequest& request,
                         Reply<pdpb::ReportMinResolvedTsResponse> reply) {
  const bool known =
      cluster->stores().ReportMinResolvedTs(StoreId(request.store_id()), request.min_resolved_ts());
  if (!known) {
    return reply.HeaderError(pdpb::UNKNOWN, fmt::format("store {} not found", request.store_id()));
  }
  reply.Send();
}

void SetExternalTimestamp(Cluster* cluster, const pdpb::SetExternalTimestampRequest& request,
                          Reply<pdpb::SetExternalTimestampResponse> reply) {
  auto now = cluster->host().tso->Allocate(1);
  if (!now.ok()) return reply.Fail(now.status());
  cluster->markers().SetExternalTimestamp(
      request.timestamp(), now->Compose(), [reply = std::move(reply)](absl::Status s) mutable {
        s.ok() ? reply.Send() : reply.Error(s, pdpb::INVALID_VALUE);
      });
}

void GetExternalTimestamp(Cluster* cluster, const pdpb::GetExternalTimestampRequest&,
                          Reply<pdpb::GetExternalTimestampResponse> reply) {
  pdpb::GetExternalTimestampResponse r;
  r.set_timestamp(cluster->Read([](const ClusterState& s) { return s.external_ts; }));
  SendRead(cluster, std::move(reply), std::move(r));
}

}  // namespace

void PdService::RegisterMembers() {
  Unary("GetMembers", kAnyMember, GetMembers);
  Unary("GetClusterInfo", kAnyMember, GetClusterInfo);
  Unary("AllocID", kLeader | kClusterId, AllocID);
  Unary("GetMinTS", kLeader | kClusterId, GetMinTS);
  Unary("ReportMinResolvedTS", kOrdinary, ReportMinResolvedTS);
  Unary("SetExternalTimestamp", kOrdinary, SetExternalTimestamp);
  Unary("GetExternalTimestamp", kOrdinary, GetExternalTimestamp);
  Refuse("SyncMaxTS");
  Refuse("GetDCLocationInfo");
}

}  // namespace tikv::pd
