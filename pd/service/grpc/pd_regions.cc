// pdpb.PD: region queries, splits, operators.
#include <algorithm>
#include <span>

#include "lib/base/boundaries.h"
#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "pd/schedule/boundary_repair.h"
#include "pd/schedule/builder.h"
#include "pd/service/grpc/pd_service.h"

namespace tikv::pd {
namespace {

// A region that is not known is a success without one.
void SendRegion(const RegionPtr& region, Reply<pdpb::GetRegionResponse> reply) {
  pdpb::GetRegionResponse r;
  if (region != nullptr) FillRegion(*region, &r);
  reply.Send(std::move(r));
}

// Our own programs round raw boundaries by themselves, except in a reverse scan.
template <class Response>
bool IsWithheld(Cluster* cluster, std::string_view key, std::span<const RegionPtr> found,
                const Reply<Response>& reply, bool reverse = false) {
  const auto is_raw = [](const RegionPtr& r) { return r != nullptr && HasRawBoundary(*r); };
  if (std::ranges::none_of(found, is_raw)) return false;
  const rpc::CallContext call = reply.context();
  const bool rounds = FormatOfCaller(call.Find("user-agent").value_or("")) >= kKeyKindsFormat;
  return (reverse || !rounds) && cluster->lookups().MustWait(key, found);
}

// Answers a lookup, unless LookupGuard withholds the answer: then it returns false.
template <class Request, class Response>
using LookupAttempt = bool (*)(Cluster*, const Request&, Reply<Response>*);

// Fails before the clients' timeouts, with an error after which they all ask again.
template <class Request, class Response>
void RepeatLookup(Cluster* cluster, LookupAttempt<Request, Response> attempt, Request request,
                  Reply<Response> reply, int attempts_left = 15) {
  cluster->lookups().Pause(
      [=, request = std::move(request), reply = std::move(reply)](bool paused) mutable {
        if (!cluster->serving()) return reply.Fail(Leadership::NotLeader());
        if (!paused || attempts_left == 0) {
          return reply.Fail(
              Unavailable("region boundaries are being repaired for transactional clients"));
        }
        if (attempt(cluster, request, &reply)) return;
        RepeatLookup(cluster, attempt, std::move(request), std::move(reply), attempts_left - 1);
      });
}

template <class Request, class Response, LookupAttempt<Request, Response> kAttempt>
void GuardedLookup(Cluster* cluster, const Request& request, Reply<Response> reply) {
  if (!kAttempt(cluster, request, &reply))
    RepeatLookup(cluster, kAttempt, request, std::move(reply));
}

template <bool kPrevious>
bool TryGetRegion(Cluster* cluster, const pdpb::GetRegionRequest& request,
                  Reply<pdpb::GetRegionResponse>* reply) {
  const std::string& key = request.region_key();
  const RegionPtr region = cluster->regions().Lookup(
      [&](const RegionTable& t) { return kPrevious ? t.Prev(key) : t.ByKey(key); });
  if (IsWithheld(cluster, key, {&region, 1}, *reply, kPrevious)) return false;
  SendRegion(region, std::move(*reply));
  return true;
}

void GetRegionByID(Cluster* cluster, const pdpb::GetRegionByIDRequest& request,
                   Reply<pdpb::GetRegionResponse> reply) {
  SendRegion(cluster->regions().Lookup(
                 [&](const RegionTable& t) { return t.ById(RegionId(request.region_id())); }),
             std::move(reply));
}

bool TryScanRegions(Cluster* cluster, const pdpb::ScanRegionsRequest& request,
                    Reply<pdpb::ScanRegionsResponse>* reply) {
  auto regions = cluster->regions().Scan(request.start_key(), request.end_key(), request.limit());
  if (IsWithheld(cluster, request.start_key(), regions, *reply)) return false;
  pdpb::ScanRegionsResponse r;
  for (const RegionPtr& region : regions) {
    *r.add_region_metas() = region->meta;
    *r.add_leaders() = region->leader;
    FillRegion(*region, r.add_regions());
  }
  reply->Send(std::move(r));
  return true;
}

bool TryBatchScanRegions(Cluster* cluster, const pdpb::BatchScanRegionsRequest& request,
                         Reply<pdpb::BatchScanRegionsResponse>* reply) {
  std::vector<KeyRange> ranges;
  for (const auto& range : request.ranges()) ranges.push_back({range.start_key(), range.end_key()});
  auto regions = cluster->regions().Lookup([&](const RegionTable& t) {
    return t.BatchScan(ranges, request.limit(), request.contain_all_key_range());
  });
  if (!regions.ok()) {
    reply->Error(regions.status(), absl::IsOutOfRange(regions.status())
                                       ? pdpb::REGIONS_NOT_CONTAIN_ALL_KEY_RANGE
                                       : pdpb::UNKNOWN);
    return true;
  }
  if (!ranges.empty() && IsWithheld(cluster, ranges.front().start, *regions, *reply)) return false;
  pdpb::BatchScanRegionsResponse r;
  for (const RegionPtr& region : *regions) FillRegion(*region, r.add_regions());
  reply->Send(std::move(r));
  return true;
}

void AskSplit(Cluster* cluster, const pdpb::AskSplitRequest& request,
              Reply<pdpb::AskSplitResponse> reply) {
  if (!request.has_region()) {
    return reply.HeaderError(pdpb::REGION_NOT_FOUND, "missing region for split");
  }
  cluster->regions().AllocateSplitIds(
      request.region(), 1, std::move(reply).Then([](const auto& ids, pdpb::AskSplitResponse* r) {
        r->set_new_region_id(ids.front().new_region_id());
        *r->mutable_new_peer_ids() = ids.front().new_peer_ids();
      }));
}

void AskBatchSplit(Cluster* cluster, const pdpb::AskBatchSplitRequest& request,
                   Reply<pdpb::AskBatchSplitResponse> reply) {
  if (!request.has_region()) {
    return reply.HeaderError(pdpb::REGION_NOT_FOUND, "missing region for split");
  }
  cluster->regions().AllocateSplitIds(
      request.region(), request.split_count(),
      std::move(reply).Then([](auto& ids, pdpb::AskBatchSplitResponse* r) {
        for (auto& id : ids) *r->add_ids() = std::move(id);
      }));
}

absl::Status TakeSplit(Cluster* cluster, const std::vector<metapb::Region>& regions) {
  if (regions.size() < 2) return InvalidArgument("invalid split region");
  for (size_t i = 1; i < regions.size(); ++i) {
    if (regions[i - 1].end_key() != regions[i].start_key() || regions[i].start_key().empty()) {
      return InvalidArgument("invalid split region: {} does not end where the next starts",
                             regions[i - 1].id());
    }
  }
  cluster->regions().ReportSplit(regions);
  return absl::OkStatus();
}

void ReportSplit(Cluster* cluster, const pdpb::ReportSplitRequest& request,
                 Reply<pdpb::ReportSplitResponse> reply) {
  std::vector<metapb::Region> both;
  if (request.has_left()) both.push_back(request.left());
  if (request.has_right()) both.push_back(request.right());
  reply.Finish(TakeSplit(cluster, both));
}

void ReportBatchSplit(Cluster* cluster, const pdpb::ReportBatchSplitRequest& request,
                      Reply<pdpb::ReportBatchSplitResponse> reply) {
  reply.Finish(TakeSplit(cluster, {request.regions().begin(), request.regions().end()}));
}

// `single`: the request has the older field region_id, whose failure is an error of the call.
void SendScatterResult(const ScatterResult& result, bool single,
                       Reply<pdpb::ScatterRegionResponse> reply) {
  pdpb::ScatterRegionResponse response;
  bool all_unknown = result.percentage == 0;
  for (const auto& [id, why] : result.failures) {
    response.add_failed_regions_id(id);
    all_unknown = all_unknown && absl::IsNotFound(why);
  }
  if (!result.failures.empty() && (single || all_unknown)) {
    const std::string_view why = Message(result.failures.begin()->second);
    if (single && all_unknown) return reply.HeaderError(pdpb::REGION_NOT_FOUND, why);
    return reply.Fail(Unknown("{}", why));
  }
  response.set_finished_percentage(result.percentage);
  reply.Send(std::move(response));
}

void ScatterRegion(Cluster* cluster, const pdpb::ScatterRegionRequest& request,
                   Reply<pdpb::ScatterRegionResponse> reply) {
  std::vector<uint64_t> ids(request.regions_id().begin(), request.regions_id().end());
  const bool single = ids.empty();
  if (single) ids.push_back(request.region_id());
  cluster->jobs().Scatter(
      std::move(ids), {request.group(), request.skip_store_limit()}, request.retry_limit(),
      [single, reply = std::move(reply)](absl::StatusOr<ScatterResult> result) mutable {
        if (!result.ok()) return reply.Error(result.status());
        SendScatterResult(*result, single, std::move(reply));
      });
}

void SplitRegions(Cluster* cluster, const pdpb::SplitRegionsRequest& request,
                  Reply<pdpb::SplitRegionsResponse> reply) {
  cluster->jobs().Split(
      {request.split_keys().begin(), request.split_keys().end()}, request.retry_limit(),
      std::move(reply).Then([](const SplitResult& split, pdpb::SplitRegionsResponse* r) {
        r->set_finished_percentage(split.percentage);
        r->mutable_regions_id()->Add(split.regions.begin(), split.regions.end());
      }));
}

void SplitAndScatterRegions(Cluster* cluster, const pdpb::SplitAndScatterRegionsRequest& request,
                            Reply<pdpb::SplitAndScatterRegionsResponse> reply) {
  auto scatter = [cluster, group = request.group(), retry_limit = request.retry_limit(),
                  reply = std::move(reply)](absl::StatusOr<SplitResult> split) mutable {
    if (!split.ok()) return reply.Error(split.status());
    pdpb::SplitAndScatterRegionsResponse response;
    response.set_split_finished_percentage(split->percentage);
    response.mutable_regions_id()->Add(split->regions.begin(), split->regions.end());
    cluster->jobs().Scatter(
        std::move(split->regions), {std::move(group)}, retry_limit,
        [response, reply = std::move(reply)](absl::StatusOr<ScatterResult> result) mutable {
          if (!result.ok()) return reply.Error(result.status());
          response.set_scatter_finished_percentage(result->percentage);
          reply.Send(std::move(response));
        });
  };
  cluster->jobs().Split({request.split_keys().begin(), request.split_keys().end()},
                        request.retry_limit(), std::move(scatter));
}

void GetOperator(Cluster* cluster, const pdpb::GetOperatorRequest& request,
                 Reply<pdpb::GetOperatorResponse> reply) {
  pdpb::GetOperatorResponse r;
  const bool found = cluster->Read([&](const ClusterState& s) {
    const Operator* op = s.operators.Latest(RegionId(request.region_id()));
    if (op == nullptr) return false;
    r.set_region_id(op->region.value);
    r.set_desc(op->desc);
    r.set_kind(KindText(op->kind));
    r.set_status(WireStatus(op->status));
    return true;
  });
  if (!found) return reply.HeaderError(pdpb::REGION_NOT_FOUND, "Not Found");
  reply.Send(std::move(r));
}

}  // namespace

void PdService::RegisterRegions() {
  Unary("GetRegion", kRegionLookup,
        GuardedLookup<pdpb::GetRegionRequest, pdpb::GetRegionResponse, TryGetRegion<false>>);
  Unary("GetPrevRegion", kRegionLookup,
        GuardedLookup<pdpb::GetRegionRequest, pdpb::GetRegionResponse, TryGetRegion<true>>);
  Unary("GetRegionByID", kRegionLookup, GetRegionByID);
  Unary("ScanRegions", kRegionLookup,
        GuardedLookup<pdpb::ScanRegionsRequest, pdpb::ScanRegionsResponse, TryScanRegions>);
  Unary("BatchScanRegions", kRegionLookup,
        GuardedLookup<pdpb::BatchScanRegionsRequest, pdpb::BatchScanRegionsResponse,
                      TryBatchScanRegions>);
  Unary("AskSplit", kOrdinary, AskSplit);
  Unary("AskBatchSplit", kOrdinary, AskBatchSplit);
  Unary("ReportSplit", kOrdinary, ReportSplit);
  Unary("ReportBatchSplit", kOrdinary, ReportBatchSplit);
  Unary("ScatterRegion", kOrdinary, ScatterRegion);
  Unary("GetOperator", kOrdinary, GetOperator);
  Unary("SplitRegions", kOrdinary, SplitRegions);
  Unary("SplitAndScatterRegions", kOrdinary, SplitAndScatterRegions);
}

}  // namespace tikv::pd
