// Regions: what can be done with ranges of them.
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/core/json.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

std::string HexError(std::string_view text) {
  const size_t bad = text.find_first_not_of("0123456789abcdefABCDEF");
  if (bad == text.npos) return "encoding/hex: odd length hex string";
  return fmt::format("encoding/hex: invalid byte: U+{:04X} '{}'",
                     static_cast<unsigned char>(text[bad]), text[bad]);
}

// Both bounds decoded from hex; nullopt after a 400.
std::optional<KeyRange> HexRange(const CallPtr& call, const std::string& start,
                                 const std::string& end) {
  auto s = Unhex(start), e = Unhex(end);
  if (!s || !e) return call->Refuse(HexError(s ? end : start));
  return KeyRange{*s, *e};
}

void Replicated(Api& api, const CallPtr& call) {
  if (!call->request().Query("startKey") || !call->request().Query("endKey")) {
    return call->Plain("404 page not found\n", 404);
  }
  auto range = HexRange(call, call->Query("startKey"), call->Query("endKey"));
  if (!range) return;
  std::vector<RegionPtr> regions = api.cluster().regions().Scan(range->start, range->end, 0);
  constexpr size_t kPerLock = 256;
  std::string_view state = "REPLICATED";
  for (size_t i = 0; i < regions.size() && state != "PENDING"; i += kPerLock) {
    api.cluster().ReadView([&](const ClusterState& s, const ClusterView& view) {
      for (size_t j = i; j < std::min(regions.size(), i + kPerLock) && state != "PENDING"; ++j) {
        if (regions[j]->Healthy() && !NeedsRepair(view, *regions[j])) continue;
        state = s.operators.Running(regions[j]->id()) == nullptr ? "PENDING" : "INPROGRESS";
      }
    });
  }
  call->Message(state);
}

// {"start_key", "end_key"} in hex; nullopt after a 400.
std::optional<KeyRange> BodyRange(const CallPtr& call, const Json& body) {
  if (!body.is_object() || !body.contains("start_key") || !body["start_key"].is_string() ||
      !body.contains("end_key") || !body["end_key"].is_string()) {
    return call->Refuse("start_key or end_key is not string");
  }
  return HexRange(call, body["start_key"].get<std::string>(), body["end_key"].get<std::string>());
}

void Accelerate(Api& api, const CallPtr& call, Json& body) {
  auto range = BodyRange(call, body);
  if (!range) return;
  api.cluster().checkers().CheckSoon(*range);
  call->Plain(fmt::format("\"Accelerate regions scheduling in a given range [{},{})\"\n",
                          Hex(range->start), Hex(range->end)),
              200);
}

void AccelerateBatch(Api& api, const CallPtr& call, Json& body) {
  if (!body.is_array()) return call->InputError("json: cannot unmarshal into array");
  std::string ranges;
  for (const Json& item : body) {
    auto range = BodyRange(call, item);
    if (!range) return;
    api.cluster().checkers().CheckSoon(*range);
    ranges += fmt::format("[{},{})", Hex(range->start), Hex(range->end));
  }
  call->Plain(fmt::format("\"Accelerate regions scheduling in given ranges {}\"\n", ranges), 200);
}

// The regions that the body names by id or by key range; nullopt after an error.
std::optional<std::vector<uint64_t>> RegionsToScatter(Api& api, const CallPtr& call,
                                                      const Json& body) {
  std::vector<uint64_t> ids;
  if (body.contains("start_key") && body.contains("end_key")) {
    const auto range = BodyRange(call, body);
    if (!range) return std::nullopt;
    const auto regions = api.cluster().Read([&](const ClusterState& s) {
      return s.regions.Scan(range->start, range->end, kMaxScattered + 1);
    });
    for (const RegionPtr& region : regions) ids.push_back(region->meta.id());
    return ids;
  }
  const auto list = body.find("regions_id");
  const auto is_id = [](const Json& id) { return AsUint(id).has_value(); };
  if (list == body.end() || !list->is_array() || list->empty() ||
      !std::all_of(list->begin(), list->end(), is_id)) {
    return call->Refuse("regions_id is invalid", 500);
  }
  for (const Json& id : *list) ids.push_back(*AsUint(id));
  return ids;
}

void Scatter(Api& api, const CallPtr& call, Json& body) {
  constexpr uint64_t kDefaultRetries = 5;
  auto ids = RegionsToScatter(api, call, body);
  if (!ids) return;
  api.cluster().jobs().Scatter(*std::move(ids), {JsonMember(body, "group", std::string())},
                               JsonMember(body, "retry_limit", kDefaultRetries),
                               [call](absl::StatusOr<ScatterResult> result) {
                                 if (!result.ok()) return call->Error(result.status());
                                 call->Reply({{"processed-percentage", result->percentage}});
                               });
}

// A request may have more keys than a job takes, so it is done in batches.
struct SplitRequest {
  std::vector<std::string> pending;  // Sorted.
  uint64_t retry_limit;
  size_t total = pending.size();
  uint64_t percentage_sum = 0;  // Over the keys of the batches so far.
  std::vector<uint64_t> regions = {};
};

// Batches go from right to left, because a split leaves a region's id with its last part.
void SplitNextBatch(RegionJobs* jobs, const CallPtr& call, SplitRequest request) {
  const size_t size = std::min(request.pending.size(), RegionJobs::kMaxSplitKeys);
  std::vector<std::string> batch(request.pending.rbegin(),
                                 request.pending.rbegin() + static_cast<ptrdiff_t>(size));
  request.pending.resize(request.pending.size() - size);
  const uint64_t retry_limit = request.retry_limit;
  jobs->Split(std::move(batch), retry_limit,
              [=, request = std::move(request)](absl::StatusOr<SplitResult> split) mutable {
                if (!split.ok()) return call->Error(split.status());
                request.percentage_sum += split->percentage * size;
                request.regions.insert(request.regions.begin(), split->regions.begin(),
                                       split->regions.end());
                if (split->percentage == 100 && !request.pending.empty())
                  return SplitNextBatch(jobs, call, std::move(request));
                call->Reply({{"processed-percentage", request.percentage_sum / request.total},
                             {"regions-id", request.regions}});
              });
}

void Split(Api& api, const CallPtr& call, Json& body) {
  const bool given = body.is_object() && body.contains("split_keys") &&
                     body["split_keys"].is_array() && !body["split_keys"].empty();
  if (!given) return call->Message("split_keys should be provided.", 400);
  std::set<std::string> keys;
  for (const Json& text : body["split_keys"]) {
    auto key = text.is_string() ? Unhex(text.get<std::string>()) : std::nullopt;
    if (!key) return call->Message("split_keys should be hex strings", 400);
    keys.insert(*std::move(key));
  }
  SplitNextBatch(&api.cluster().jobs(), call,
                 {{keys.begin(), keys.end()}, JsonMember(body, "retry_limit", uint64_t{0})});
}

void DropRegion(Api& api, const CallPtr& call, uint64_t id) {
  api.cluster().regions().Drop(RegionId(id));
  call->Message("The region is removed from server cache.");
}

void DropRegions(Api& api, const CallPtr& call) {
  api.cluster().regions().DropAll();
  call->Message("All regions are removed from server cache.");
}

}  // namespace

void RegisterRegionActionRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "regions/replicated", c, Replicated);
  api.Route("POST", "regions/accelerate-schedule", c, WithBody(Accelerate));
  api.Route("POST", "regions/accelerate-schedule/batch", c, WithBody(AccelerateBatch));
  api.Route("POST", "regions/scatter", c, WithBody(Scatter));
  api.Route("POST", "regions/split", c, WithBody(Split));
  api.Route("DELETE", "admin/cache/region/{id}", c, WithId(DropRegion));
  api.Route("DELETE", "admin/cache/regions", c, DropRegions);
}

}  // namespace tikv::pd
