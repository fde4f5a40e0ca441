#include "server/service/debug_service.h"

#include <fmt/core.h>

#include <memory>
#include <utility>

#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/service/scan_mvcc.h"

namespace tikv::server {
namespace {

absl::StatusOr<engine::Cf> FindCf(std::string_view name) {
  const std::optional<engine::Cf> cf = engine::CfByName(name);
  if (!cf.has_value()) return tikv::InvalidArgument("unknown column family \"{}\"", name);
  return *cf;
}

absl::Status RequireKv(debugpb::DB db) {
  if (db == debugpb::KV) return absl::OkStatus();
  // The raft log is no key-value store here; RaftLog reads it.
  return tikv::InvalidArgument("only the KV database is supported");
}

std::string DebugPath(std::string_view name) { return fmt::format("/debugpb.Debug/{}", name); }

// Runs `work` where it may block.
template <class Response, class Work>
void RunOn(TaskRunner* runner, rpc::Responder<Response> responder, Work work) {
  auto shared = std::make_shared<rpc::Responder<Response>>(std::move(responder));
  const bool accepted =
      runner->TryPost([shared, work = std::move(work)]() mutable { shared->Finish(work()); });
  if (!accepted) shared->Fail(ResourceExhausted("too many pending requests"));
}

void AddProperty(std::string name, uint64_t value, debugpb::GetRegionPropertiesResponse* out) {
  debugpb::Property* property = out->add_props();
  property->set_name(std::move(name));
  property->set_value(std::to_string(value));
}

absl::StatusOr<debugpb::GetResponse> ReadOneKey(const DebugDependencies& deps,
                                                const debugpb::GetRequest& request) {
  RETURN_IF_ERROR(RequireKv(request.db()));
  ASSIGN_OR_RETURN(const engine::Cf cf, FindCf(request.cf()));
  debugpb::GetResponse response;
  ASSIGN_OR_RETURN(const bool found, deps.engine->Get(cf, request.key(), response.mutable_value()));
  if (!found) return tikv::NotFound("key not found in column family {}", engine::CfName(cf));
  return response;
}

absl::StatusOr<debugpb::CompactResponse> CompactKeys(const DebugDependencies& deps,
                                                     const debugpb::CompactRequest& request) {
  RETURN_IF_ERROR(RequireKv(request.db()));
  if (request.cf() == "blobs") {  // Ours, for tikv-ctl compact.
    if (!request.from_key().empty() || !request.to_key().empty())
      return InvalidArgument("blob files can only be rewritten for all keys");
    if (deps.rewrite_blob_files) RETURN_IF_ERROR(deps.rewrite_blob_files());
    return debugpb::CompactResponse();
  }
  ASSIGN_OR_RETURN(const engine::Cf cf, FindCf(request.cf()));
  RETURN_IF_ERROR(deps.engine->CompactRange(cf, request.from_key(), request.to_key()));
  return debugpb::CompactResponse();
}

absl::StatusOr<debugpb::RegionSizeResponse> RegionSize(const DebugDependencies& deps,
                                                       const debugpb::RegionSizeRequest& request,
                                                       const metapb::Region& region) {
  debugpb::RegionSizeResponse response;
  for (const std::string& name : request.cfs()) {
    ASSIGN_OR_RETURN(const engine::Cf cf, FindCf(name));
    ASSIGN_OR_RETURN(
        const engine::RangeEstimate estimate,
        deps.engine->Estimate(cf, DataKey(region.start_key()), DataEndKey(region.end_key())));
    auto* entry = response.add_entries();
    entry->set_cf(name);
    entry->set_size(estimate.bytes);
  }
  return response;
}

// The original's names.  Versions are not told apart here, so each entry counts as a row.
absl::StatusOr<debugpb::GetRegionPropertiesResponse> RegionProperties(
    const DebugDependencies& deps, const debugpb::GetRegionPropertiesRequest&,
    const metapb::Region& region) {
  const std::string start = DataKey(region.start_key());
  const std::string end = DataEndKey(region.end_key());
  debugpb::GetRegionPropertiesResponse response;
  uint64_t writes = 0;
  for (engine::Cf cf : {engine::Cf::kDefault, engine::Cf::kWrite}) {
    ASSIGN_OR_RETURN(const engine::RangeEstimate estimate, deps.engine->Estimate(cf, start, end));
    const std::string family = std::string(engine::CfName(cf)) + "cf.";
    AddProperty(family + "num_entries", estimate.keys, &response);
    AddProperty(family + "num_deletes", 0, &response);
    AddProperty(family + "num_files", estimate.bytes > 0 ? 1 : 0, &response);
    if (cf == engine::Cf::kWrite) writes = estimate.keys;
  }
  for (const char* name : {"num_rows", "num_puts", "num_versions"}) {
    AddProperty(fmt::format("mvcc.{}", name), writes, &response);
  }
  for (const char* name : {"min_ts", "max_ts", "num_deletes", "max_row_versions"}) {
    AddProperty(fmt::format("mvcc.{}", name), 0, &response);
  }
  return response;
}

absl::StatusOr<debugpb::GetRangePropertiesResponse> RangeProperties(
    const DebugDependencies& deps, const debugpb::GetRangePropertiesRequest& request) {
  debugpb::GetRangePropertiesResponse response;
  for (engine::Cf cf : engine::kDataCfs) {
    ASSIGN_OR_RETURN(
        const engine::RangeEstimate estimate,
        deps.engine->Estimate(cf, DataKey(request.start_key()), DataEndKey(request.end_key())));
    const auto add = [&](std::string_view name, uint64_t value) {
      auto* property = response.add_properties();
      property->set_key(fmt::format("{}.{}", engine::CfName(cf), name));
      property->set_value(std::to_string(value));
    };
    add("num_entries", estimate.keys);
    add("approximate_size", estimate.bytes);
  }
  return response;
}

absl::StatusOr<debugpb::GetMetricsResponse> MetricsTexts(const DebugDependencies& deps,
                                                         const debugpb::GetMetricsRequest&) {
  debugpb::GetMetricsResponse response;
  response.set_prometheus(deps.metrics());
  for (const auto& [name, value] : deps.engine->Stats()) {
    *response.mutable_rocksdb_kv() += fmt::format("{}: {}\n", name, value);
  }
  response.set_store_id(deps.store.value);
  return response;
}

}  // namespace

// Who asks something of the raft thread gives the place back with the answer.  False: all are
// taken, and the call has failed.
template <class Response>
bool DebugService::TakePlace(rpc::Responder<Response>* responder) {
  constexpr size_t kPlaces = 1024;
  if (waiting_.fetch_add(1) < kPlaces) return true;
  --waiting_;
  responder->Fail(ResourceExhausted("too many pending requests"));
  return false;
}

// `answer`: void(rpc::Responder<Response>, RegionDetails), for a region that is here.
template <class Response, class Answer>
void DebugService::Describe(uint64_t region, rpc::Responder<Response> responder, Answer answer) {
  if (!TakePlace(&responder)) return;
  deps_.admin->DescribeRegion(RegionId(region),
                              [this, responder = std::move(responder), answer = std::move(answer)](
                                  absl::StatusOr<RegionDetails> details) mutable {
                                --waiting_;
                                if (!details.ok()) return responder.Fail(details.status());
                                answer(std::move(responder), *std::move(details));
                              });
}

template <class Request, class Response>
void DebugService::ServeOn(TaskRunner* runner, rpc::Server* server, std::string_view name,
                           Work<Response, Request> work) {
  rpc::Unary<Request, Response>(
      *server, DebugPath(name), [=, this](const Request& request, const auto&, auto responder) {
        RunOn(runner, std::move(responder), [=, this] { return work(deps_, request); });
      });
}

template <class Request, class Response>
void DebugService::ServeForRegion(rpc::Server* server, std::string_view name,
                                  Work<Response, Request, metapb::Region> work) {
  rpc::Unary<Request, Response>(
      *server, DebugPath(name), [=, this](const Request& request, const auto&, auto responder) {
        Describe(request.region_id(), std::move(responder), [=, this](auto responder, auto found) {
          RunOn(deps_.background, std::move(responder),
                [=, this] { return work(deps_, request, found.region_local_state.region()); });
        });
      });
}

void DebugService::Register(rpc::Server* server) {
  ServeOn(deps_.background, server, "Get", ReadOneKey);
  ServeOn(deps_.compactions, server, "Compact", CompactKeys);
  ServeOn(deps_.background, server, "GetRangeProperties", RangeProperties);
  ServeOn(deps_.background, server, "GetMetrics", MetricsTexts);
  ServeForRegion(server, "RegionSize", RegionSize);
  ServeForRegion(server, "GetRegionProperties", RegionProperties);
  RegisterScanMvcc(server, deps_.engine, deps_.background);
  RegisterRegions(server);
  RegisterStore(server);
}

void DebugService::RegisterRegions(rpc::Server* server) {
  rpc::Unary<debugpb::RegionInfoRequest, debugpb::RegionInfoResponse>(
      *server, DebugPath("RegionInfo"), [this](const auto& request, const auto&, auto responder) {
        Describe(request.region_id(), std::move(responder), [](auto responder, auto region) {
          debugpb::RegionInfoResponse response;
          *response.mutable_raft_local_state() = std::move(region.raft_local_state);
          *response.mutable_raft_apply_state() = std::move(region.raft_apply_state);
          *response.mutable_region_local_state() = std::move(region.region_local_state);
          responder.Reply(response);
        });
      });
  rpc::Unary<debugpb::RaftLogRequest, debugpb::RaftLogResponse>(
      *server, DebugPath("RaftLog"), [this](const auto& request, const auto&, auto responder) {
        if (!TakePlace(&responder)) return;
        deps_.admin->RaftEntry(
            RegionId(request.region_id()), request.log_index(),
            [this, responder = std::move(responder)](absl::StatusOr<eraftpb::Entry> entry) mutable {
              --waiting_;
              if (!entry.ok()) return responder.Fail(entry.status());
              debugpb::RaftLogResponse response;
              *response.mutable_entry() = *std::move(entry);
              responder.Reply(response);
            });
      });
  rpc::Unary<debugpb::GetAllRegionsInStoreRequest, debugpb::GetAllRegionsInStoreResponse>(
      *server, DebugPath("GetAllRegionsInStore"), [this](const auto&, const auto&, auto responder) {
        if (!TakePlace(&responder)) return;
        deps_.admin->ListRegions(
            [this, responder = std::move(responder)](std::vector<RegionId> regions) mutable {
              --waiting_;
              debugpb::GetAllRegionsInStoreResponse response;
              for (RegionId id : regions) response.add_regions(id.value);
              responder.Reply(response);
            });
      });
}

void DebugService::RegisterStore(rpc::Server* server) {
  rpc::Unary<debugpb::GetStoreInfoRequest, debugpb::GetStoreInfoResponse>(
      *server, DebugPath("GetStoreInfo"), [this](const auto&, const auto&, auto responder) {
        debugpb::GetStoreInfoResponse response;
        response.set_store_id(deps_.store.value);
        response.set_api_version(static_cast<kvrpcpb::APIVersion>(deps_.api));
        responder.Reply(response);
      });
  rpc::Unary<debugpb::GetClusterInfoRequest, debugpb::GetClusterInfoResponse>(
      *server, DebugPath("GetClusterInfo"), [this](const auto&, const auto&, auto responder) {
        debugpb::GetClusterInfoResponse response;
        response.set_cluster_id(deps_.cluster.value);
        responder.Reply(response);
      });
}

}  // namespace tikv::server
