#include "server/pdclient/pd_client_grpc.h"

#include <fmt/core.h>

#include <chrono>
#include <utility>

#include "lib/base/status.h"
#include "proto/extension_fields.h"
#include "protocol/caller.h"
#include "protocol/reason.h"

namespace tikv::server {
namespace {

using std::chrono::seconds;

constexpr Duration kCallTimeout = seconds(10);
constexpr size_t kMaxPendingTimestamps = 100'000;

// Receives orders on the heartbeat stream.
class HeartbeatHandler : public pdchannel::PdStreamHandler {
 public:
  HeartbeatHandler(std::function<void(const pdpb::RegionHeartbeatResponse&)> on_response,
                   std::function<void()> on_reconnect)
      : on_response_(std::move(on_response)), on_reconnect_(std::move(on_reconnect)) {}

  void OnOpen() override { on_reconnect_(); }
  void OnMessage(std::string_view message) override {
    response_.Clear();
    if (rpc::ParseMessage(message, "/pdpb.PD/RegionHeartbeat", &response_).ok()) {
      on_response_(response_);
    }
  }
  void OnBroken(const absl::Status&) override {}

 private:
  std::function<void(const pdpb::RegionHeartbeatResponse&)> on_response_;
  std::function<void()> on_reconnect_;
  pdpb::RegionHeartbeatResponse response_;
};

// A callback for a reply: `done` gets its error, or what `take` makes of it.
template <class Result, class Take>
auto Taking(Callback<Result> done, Take take) {
  return [done = std::move(done), take](auto reply) mutable {
    std::move(done)(reply.ok() ? Result(take(*reply)) : Result(reply.status()));
  };
}

constexpr auto kNothing = [](const auto&) { return absl::OkStatus(); };

absl::StatusOr<PdRegion> RegionIn(pdpb::GetRegionResponse& reply) {
  if (!reply.has_region()) return NotFound("region not found in PD");
  PdRegion out{std::move(*reply.mutable_region()), std::nullopt};
  if (reply.leader().id() != 0) out.leader = reply.leader();
  return out;
}

}  // namespace

PdClientGrpc::PdClientGrpc(pdchannel::PdChannel* channel, Clock* clock, PdRequestObserver observer)
    : channel_(channel),
      clock_(clock),
      observer_(std::move(observer)),
      tso_(std::make_shared<pdchannel::TsoBatcher>(
          pdchannel::TsoBatcher::Channel::Of(channel),
          pdchannel::TsoOptions{.max_waiting = kMaxPendingTimestamps})) {}

template <class Response, class Request>
void PdClientGrpc::Call(std::string_view type, std::string_view method, Request request,
                        Callback<absl::StatusOr<Response>> done) {
  if (api_v2_) request.mutable_header()->set_caller_component(protocol::kApiV2Store);
  const MonotonicTime start = clock_->Now();
  pdchannel::Call<Response>(
      *channel_, fmt::format("/pdpb.PD/{}", method), std::move(request), kCallTimeout,
      [this, type, start, done = std::move(done)](absl::StatusOr<Response> reply) mutable {
        if (observer_) observer_(type, clock_->Now() - start);
        std::move(done)(std::move(reply));
      });
}

void PdClientGrpc::IsBootstrapped(Callback<absl::StatusOr<bool>> done) {
  Call<pdpb::IsBootstrappedResponse>(
      "is_cluster_bootstrapped", "IsBootstrapped", pdpb::IsBootstrappedRequest(),
      Taking(std::move(done), [](auto& reply) { return reply.bootstrapped(); }));
}

void PdClientGrpc::Bootstrap(metapb::Store store, metapb::Region region,
                             Callback<absl::Status> done) {
  pdpb::BootstrapRequest request;
  *request.mutable_store() = std::move(store);
  *request.mutable_region() = std::move(region);
  Call<pdpb::BootstrapResponse>("bootstrap_cluster", "Bootstrap", std::move(request),
                                Taking(std::move(done), kNothing));
}

void PdClientGrpc::AllocIds(uint32_t count, Callback<absl::StatusOr<std::vector<uint64_t>>> done) {
  pdpb::AllocIDRequest request;
  request.set_count(count);
  Call<pdpb::AllocIDResponse>(
      "alloc_id", "AllocID", std::move(request),
      [count, done = std::move(done)](absl::StatusOr<pdpb::AllocIDResponse> reply) mutable {
        if (!reply.ok()) return std::move(done)(reply.status());
        // The reply names the last id of the batch; an older PD ignores the count.
        const uint64_t given = std::max<uint64_t>(reply->count(), 1);
        if (given < count || reply->id() < given) {
          return std::move(done)(Unknown("PD returned {} ids instead of {}", given, count));
        }
        std::vector<uint64_t> ids;
        for (uint64_t i = 0; i < count; ++i) ids.push_back(reply->id() - (count - 1) + i);
        std::move(done)(std::move(ids));
      });
}

void PdClientGrpc::PutStore(metapb::Store store, Callback<absl::StatusOr<int>> done) {
  pdpb::PutStoreRequest request;
  *request.mutable_store() = std::move(store);
  Call<pdpb::PutStoreResponse>(
      "put_store", "PutStore", std::move(request),
      Taking(std::move(done), [](auto& reply) { return ClusterFormatIn(reply); }));
}

void PdClientGrpc::GetStore(StoreId id, Callback<absl::StatusOr<metapb::Store>> done) {
  pdpb::GetStoreRequest request;
  request.set_store_id(id.value);
  Call<pdpb::GetStoreResponse>(
      "get_store", "GetStore", std::move(request),
      [id, observer = store_observer_,
       done = std::move(done)](absl::StatusOr<pdpb::GetStoreResponse> reply) mutable {
        if (!reply.ok() && protocol::ReasonOf(reply.status()) == protocol::Reasons::STORE_NOT_FOUND)
          return std::move(done)(NotFound("{}", Message(reply.status())));
        if (!reply.ok()) return std::move(done)(reply.status());
        if (!reply->has_store())
          return std::move(done)(NotFound("store {} not found in PD", id.value));
        if (observer) observer(reply->store());
        std::move(done)(std::move(*reply->mutable_store()));
      });
}

void PdClientGrpc::GetAllStores(Callback<absl::StatusOr<std::vector<metapb::Store>>> done) {
  Call<pdpb::GetAllStoresResponse>("get_all_stores", "GetAllStores", pdpb::GetAllStoresRequest(),
                                   Taking(std::move(done), [](auto& reply) {
                                     return std::vector<metapb::Store>(reply.stores().begin(),
                                                                       reply.stores().end());
                                   }));
}

void PdClientGrpc::StoreHeartbeat(pdpb::StoreHeartbeatRequest request,
                                  Callback<absl::StatusOr<pdpb::StoreHeartbeatResponse>> done) {
  Call<pdpb::StoreHeartbeatResponse>("store_heartbeat", "StoreHeartbeat", std::move(request),
                                     std::move(done));
}

void PdClientGrpc::SetRegionHeartbeatHandler(
    std::function<void(const pdpb::RegionHeartbeatResponse&)> on_response,
    std::function<void()> on_reconnect) {
  std::lock_guard lock(mutex_);
  heartbeats_ = channel_->OpenStream(
      "/pdpb.PD/RegionHeartbeat",
      std::make_unique<HeartbeatHandler>(std::move(on_response), std::move(on_reconnect)));
}

void PdClientGrpc::RegionHeartbeat(pdpb::RegionHeartbeatRequest request) {
  std::shared_ptr<pdchannel::PdStream> stream;
  {
    std::lock_guard lock(mutex_);
    stream = heartbeats_;
  }
  if (stream == nullptr) return;
  request.mutable_header()->set_cluster_id(cluster_id().value);
  stream->Send(rpc::SerializeBytes(request));
}

void PdClientGrpc::AskBatchSplit(metapb::Region region, uint32_t count,
                                 Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done) {
  pdpb::AskBatchSplitRequest request;
  *request.mutable_region() = std::move(region);
  request.set_split_count(count);
  Call<pdpb::AskBatchSplitResponse>("ask_batch_split", "AskBatchSplit", std::move(request),
                                    Taking(std::move(done), [](auto& reply) {
                                      return std::vector<pdpb::SplitID>(reply.ids().begin(),
                                                                        reply.ids().end());
                                    }));
}

void PdClientGrpc::ReportBatchSplit(std::vector<metapb::Region> regions,
                                    Callback<absl::Status> done) {
  pdpb::ReportBatchSplitRequest request;
  for (metapb::Region& region : regions) *request.add_regions() = std::move(region);
  Call<pdpb::ReportBatchSplitResponse>("report_batch_split", "ReportBatchSplit", std::move(request),
                                       Taking(std::move(done), kNothing));
}

void PdClientGrpc::ReportSafeTs(StoreId store, Timestamp safe_ts, Callback<absl::Status> done) {
  pdpb::ReportMinResolvedTsRequest request;
  request.set_store_id(store.value);
  request.set_min_resolved_ts(safe_ts);
  Call<pdpb::ReportMinResolvedTsResponse>("min_resolved_ts", "ReportMinResolvedTS",
                                          std::move(request), Taking(std::move(done), kNothing));
}

void PdClientGrpc::GetRegion(std::string key, Callback<absl::StatusOr<PdRegion>> done) {
  pdpb::GetRegionRequest request;
  request.set_region_key(std::move(key));
  Call<pdpb::GetRegionResponse>("get_region", "GetRegion", std::move(request),
                                Taking(std::move(done), RegionIn));
}

void PdClientGrpc::GetRegionById(RegionId id, Callback<absl::StatusOr<PdRegion>> done) {
  pdpb::GetRegionByIDRequest request;
  request.set_region_id(id.value);
  Call<pdpb::GetRegionResponse>("get_region_by_id", "GetRegionByID", std::move(request),
                                Taking(std::move(done), RegionIn));
}

void PdClientGrpc::Tso(Callback<absl::StatusOr<Timestamp>> done) {
  const MonotonicTime start = clock_->Now();
  tso_->Next([this, start, done = std::move(done)](absl::StatusOr<Timestamp> ts) mutable {
    if (observer_) observer_("tso", clock_->Now() - start);
    std::move(done)(std::move(ts));
  });
}

void PdClientGrpc::GetGcStates(
    Callback<absl::StatusOr<pdpb::GetAllKeyspacesGCStatesResponse>> done) {
  Call<pdpb::GetAllKeyspacesGCStatesResponse>("get_gc_safe_point", "GetAllKeyspacesGCStates",
                                              pdpb::GetAllKeyspacesGCStatesRequest(),
                                              std::move(done));
}

}  // namespace tikv::server
