// Every call of PD's own gRPC services, with any bytes or with messages built field by field: each
// ends, ids are never given twice, timestamps rise, and the member goes on to lead.
#include "e2e/fuzz/pd_world.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"
#include "proto/pdpb.pb.h"

namespace tikv::fuzz {
namespace {

const std::vector<RpcMethod>& Methods() {
  static const auto* methods = new std::vector<RpcMethod>(
      MethodsOf({"pdpb.PD", "keyspacepb.Keyspace", "meta_storagepb.MetaStorage",
                 "resource_manager.ResourceManager"}));
  return *methods;
}

// Watches go on for as long as anybody listens.  Splits wait longer than a call here for a store to
// carry them out, and there is none.
bool MayWait(const RpcMethod& method) {
  return method.path.find("/Watch") != std::string::npos ||
         method.path.ends_with("AcquireTokenBuckets") || method.path.ends_with("/SplitRegions") ||
         method.path.ends_with("/SplitAndScatterRegions");
}

uint64_t NextId(PdWorld* pd) {
  pdpb::AllocIDRequest request;
  request.mutable_header()->set_cluster_id(pd->cluster_id());
  pdpb::AllocIDResponse response;
  pd->Ask("/pdpb.PD/AllocID", request, &response);
  return response.id();
}

std::pair<int64_t, int64_t> NextTimestamp(PdWorld* pd) {
  pdpb::TsoRequest request;
  request.mutable_header()->set_cluster_id(pd->cluster_id());
  request.set_count(1);
  pdpb::TsoResponse response;
  pd->Ask("/pdpb.PD/Tso", request, &response);
  return {response.timestamp().physical(), response.timestamp().logical()};
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  PdWorld pd;
  if (!in.Flip()) pd.Bootstrap();
  const uint64_t id = NextId(&pd);
  const auto timestamp = NextTimestamp(&pd);
  RunCalls(&in, Methods(), &pd, MayWait);
  CHECK_GT(NextId(&pd), id);
  CHECK(NextTimestamp(&pd) > timestamp);
}

std::vector<std::string> Seeds() {
  std::vector<std::string> out;
  const auto add = [&](std::string_view method, const google::protobuf::Message& request) {
    out.push_back(std::string(1, '\0') + CallInput(Methods(), method, request));
  };
  // The cluster's id is the same in every run: the seed of the member says it.
  static const uint64_t cluster = PdWorld().cluster_id();
  const auto with_header = [&](auto request) {
    request.mutable_header()->set_cluster_id(cluster);
    return request;
  };
  pdpb::GetRegionRequest region;
  region.set_region_key("a");
  add("/GetRegion", with_header(region));
  pdpb::ScanRegionsRequest scan;
  scan.set_limit(10);
  add("/ScanRegions", with_header(scan));
  pdpb::QueryRegionRequest query;
  query.add_keys("a");
  query.add_prev_keys("b");
  query.add_ids(2);
  add("/QueryRegion", with_header(query));
  pdpb::AskBatchSplitRequest split;
  split.mutable_region()->set_id(2);
  split.mutable_region()->mutable_region_epoch()->set_version(1);
  split.mutable_region()->mutable_region_epoch()->set_conf_ver(1);
  split.mutable_region()->add_peers()->set_store_id(1);
  split.set_split_count(2);
  add("/AskBatchSplit", with_header(split));
  pdpb::PutStoreRequest store;
  store.mutable_store()->set_id(4);
  store.mutable_store()->set_address("t:20160");
  add("/PutStore", with_header(store));
  pdpb::StoreHeartbeatRequest beat;
  beat.mutable_stats()->set_store_id(1);
  beat.mutable_stats()->set_capacity(1 << 30);
  beat.mutable_stats()->set_available(1 << 29);
  add("/StoreHeartbeat", with_header(beat));
  pdpb::RegionHeartbeatRequest heartbeat;
  *heartbeat.mutable_region() = split.region();
  heartbeat.mutable_region()->mutable_peers(0)->set_id(3);
  *heartbeat.mutable_leader() = heartbeat.region().peers(0);
  add("/RegionHeartbeat", with_header(heartbeat));
  pdpb::ScatterRegionRequest scatter;
  scatter.add_regions_id(2);
  add("/ScatterRegion", with_header(scatter));
  pdpb::UpdateServiceGCSafePointRequest safe_point;
  safe_point.set_service_id("a");
  safe_point.set_ttl(100);
  safe_point.set_safe_point(5);
  add("/UpdateServiceGCSafePoint", with_header(safe_point));
  pdpb::SetGCBarrierRequest barrier;
  barrier.set_barrier_id("b");
  barrier.set_barrier_ts(7);
  barrier.set_ttl_seconds(10);
  add("/SetGCBarrier", with_header(barrier));
  pdpb::TsoRequest tso;
  tso.set_count(10);
  add("/Tso", with_header(tso));
  std::string all(1, '\0');
  for (size_t i = 0; i < 6; ++i) all += out[i].substr(1);
  out.push_back(std::move(all));
  return out;
}

}  // namespace tikv::fuzz
