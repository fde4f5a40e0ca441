// pdpb.PD: the streams but Tso.
#include <map>

#include "lib/base/boundaries.h"
#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "pd/schedule/boundary_repair.h"
#include "pd/service/grpc/pd_service.h"
#include "pd/service/grpc/stream_backlog.h"

namespace tikv::pd {
namespace {

// Why a member cannot serve a stream's message; OK when it can.
absl::Status CheckServed(const Cluster& cluster, uint64_t cluster_id) {
  if (!cluster.serving()) return Unavailable("not leader");
  return CheckClusterId(cluster.cluster_id(), cluster_id);
}

// One store's region heartbeats up, commands down.  While the cluster is busy, heartbeats wait for
// its executor instead of holding up the loop.
class HeartbeatStream : public rpc::StreamHandler,
                        public CommandStream,
                        public std::enable_shared_from_this<HeartbeatStream> {
 public:
  HeartbeatStream(Cluster* cluster, rpc::ServerStream stream)
      : cluster_(cluster),
        stream_(std::move(stream)),
        backlog_(std::make_shared<StreamBacklog>(
            cluster->host().executor, [s = stream_](bool pause) { pause ? s.Pause() : s.Resume(); },
            [cluster] { return cluster->regions().DefersHeartbeats(); })) {}

  void OnMessage(std::string_view bytes) override {
    // A message that fills the backlog alone is no ordinary heartbeat, and is not worth copying.
    const bool large = bytes.size() > StreamBacklog::kMaxBytes;
    const bool now = backlog_->empty() &&
                     (large || !(cluster_->regions().DefersHeartbeats() || cluster_->Busy()));
    if (now && Handle(bytes, /*wait=*/large)) return;
    backlog_->Push(bytes.size(), [self = shared_from_this(), copy = std::string(bytes)] {
      self->Handle(copy, /*wait=*/true);
    });
  }
  void OnHalfClose() override {
    if (backlog_->empty()) return stream_.Finish(absl::OkStatus());
    backlog_->Push(0, [stream = stream_] { stream.Finish(absl::OkStatus()); });
  }
  void OnClosed(const absl::Status&) override {
    if (backlog_->empty() && !cluster_->Busy()) return cluster_->operators().CloseStream(this);
    backlog_->Push(
        0, [self = shared_from_this()] { self->cluster_->operators().CloseStream(self.get()); });
  }

  void End() override { stream_.Finish(Unavailable("not leader")); }
  void Send(const pdpb::RegionHeartbeatResponse& command) override {
    // Commands repeat, so a store that does not read loses nothing by missing some.
    constexpr size_t kMaxPendingBytes = 4 << 20;
    if (stream_.pending_bytes() > kMaxPendingBytes) {
      return stream_.Finish(DeadlineExceeded("send heartbeat timeout"));
    }
    pdpb::RegionHeartbeatResponse r = command;
    r.mutable_header()->set_cluster_id(cluster_->cluster_id());
    stream_.SendFramed(rpc::SerializeFramed(r));
  }

 private:
  // False, and nothing has happened, if it would have to wait for the cluster and may not.
  bool Handle(std::string_view bytes, bool wait) {
    const absl::StatusOr<bool> handled = Apply(bytes, wait);
    if (!handled.ok()) stream_.Finish(handled.status());
    return handled.value_or(true);
  }

  // An error ends the stream.
  absl::StatusOr<bool> Apply(std::string_view bytes, bool wait) {
    pdpb::RegionHeartbeatRequest request;  // Its contents move into the region table.
    RETURN_IF_ERROR(rpc::ParseMessage(bytes, "/pdpb.PD/RegionHeartbeat", &request));
    const uint64_t cluster_id = request.header().cluster_id();
    if (absl::Status s = CheckServed(*cluster_, cluster_id); !s.ok()) {
      if (cluster_id == cluster_->cluster_id()) cluster_->heartbeats().KeepRefused(&request);
      return s;
    }
    if (!cluster_->bootstrapped()) {
      Reject(pdpb::NOT_BOOTSTRAPPED, "cluster is not bootstrapped");
      return true;
    }
    auto outcome = cluster_->heartbeats().FromRegion(&request, shared_from_this(), wait);
    if (!outcome.rejection.empty()) Reject(pdpb::UNKNOWN, outcome.rejection);
    if (outcome.command) Send(*outcome.command);
    RETURN_IF_ERROR(outcome.end);
    return !outcome.busy;
  }

  void Reject(pdpb::ErrorType type, const std::string& text) {
    pdpb::RegionHeartbeatResponse r;
    r.mutable_header()->mutable_error()->set_type(type);
    r.mutable_header()->mutable_error()->set_message(text);
    Send(r);
  }

  Cluster* cluster_;
  rpc::ServerStream stream_;
  const std::shared_ptr<StreamBacklog> backlog_;
};

// The server owns handlers by unique_ptr; this one is also known to the cluster.
class SharedHandler : public rpc::StreamHandler {
 public:
  explicit SharedHandler(std::shared_ptr<rpc::StreamHandler> inner) : inner_(std::move(inner)) {}
  void OnMessage(std::string_view message) override { inner_->OnMessage(message); }
  void OnHalfClose() override { inner_->OnHalfClose(); }
  void OnDrained() override { inner_->OnDrained(); }
  void OnClosed(const absl::Status& reason) override { inner_->OnClosed(reason); }

 private:
  std::shared_ptr<rpc::StreamHandler> inner_;
};

// Buckets are taken and not used: hot buckets are not scheduled.
class BucketStream : public rpc::StreamHandler {
 public:
  BucketStream(Cluster* cluster, rpc::ServerStream stream)
      : cluster_(cluster), stream_(std::move(stream)) {}

  void OnMessage(std::string_view bytes) override {
    pdpb::ReportBucketsRequest request;
    absl::Status s = rpc::ParseMessage(bytes, "/pdpb.PD/ReportBuckets", &request);
    if (s.ok()) s = CheckServed(*cluster_, request.header().cluster_id());
    if (!s.ok()) stream_.Finish(std::move(s));
  }
  void OnHalfClose() override {
    pdpb::ReportBucketsResponse r;
    r.mutable_header()->set_cluster_id(cluster_->cluster_id());
    stream_.SendFramed(rpc::SerializeFramed(r));
    stream_.Finish(absl::OkStatus());
  }

 private:
  Cluster* cluster_;
  rpc::ServerStream stream_;
};

// Region queries in batches: keys, keys of the region after the one wanted, ids.
class QueryStream : public rpc::StreamHandler {
 public:
  QueryStream(Cluster* cluster, const RegionMetrics* metrics, rpc::ServerStream stream)
      : cluster_(cluster),
        clock_(cluster->host().clock),
        metrics_(metrics),
        counts_(metrics->Of("QueryRegion")),
        stream_(std::move(stream)) {}

  void OnMessage(std::string_view bytes) override {
    const MonotonicTime begun = clock_->Now();
    request_.Clear();
    absl::Status s = rpc::ParseMessage(bytes, "/pdpb.PD/QueryRegion", &request_);
    if (s.ok()) s = CheckServed(*cluster_, request_.header().cluster_id());
    if (s.ok()) s = CheckSize();
    if (!s.ok()) return stream_.Finish(std::move(s));
    pdpb::QueryRegionResponse r;
    r.mutable_header()->set_cluster_id(cluster_->cluster_id());
    if (cluster_->bootstrapped()) {
      Answer(&r);
    } else {
      r.mutable_header()->mutable_error()->set_type(pdpb::NOT_BOOTSTRAPPED);
      r.mutable_header()->mutable_error()->set_message("cluster is not bootstrapped");
    }
    stream_.SendFramed(rpc::SerializeFramed(r));
    (r.header().has_error() ? counts_.failed : counts_.success)->Add();
    metrics_->query_seconds.Observe(clock_->Now() - begun);
    // A client that asks and does not read is not asked on.
    constexpr size_t kMaxPendingBytes = 32 << 20;
    if (stream_.pending_bytes() > kMaxPendingBytes) stream_.Pause();
  }
  void OnHalfClose() override { stream_.Finish(absl::OkStatus()); }
  void OnDrained() override { stream_.Resume(); }

 private:
  // An id of two bytes costs hundreds in the answer, and heartbeats wait meanwhile.  Clients
  // ask for at most 10,000 at a time.
  absl::Status CheckSize() const {
    constexpr int kMaxQueries = 100'000;
    const int asked = request_.keys_size() + request_.prev_keys_size() + request_.ids_size();
    if (asked <= kMaxQueries) return absl::OkStatus();
    return InvalidArgument("{} regions requested in one message; the limit is {}", asked,
                           kMaxQueries);
  }

  void Answer(pdpb::QueryRegionResponse* r) {
    std::vector<RegionPtr> by_key, by_prev_key, by_id;
    cluster_->regions().Lookup([&](const RegionTable& regions) {
      LookUp(request_.keys(), metrics_->by_key, &by_key,
             [&](const std::string& key) { return regions.ByKey(key); });
      LookUp(request_.prev_keys(), metrics_->by_prev_key, &by_prev_key,
             [&](const std::string& key) { return regions.Prev(key); });
      LookUp(request_.ids(), metrics_->by_id, &by_id,
             [&](uint64_t id) { return regions.ById(RegionId(id)); });
    });
    Withhold(request_.keys(), &by_key);
    Withhold(request_.prev_keys(), &by_prev_key);
    for (const RegionPtr& region : by_key) r->add_key_id_map(Add(region, r));
    for (const RegionPtr& region : by_prev_key) r->add_prev_key_id_map(Add(region, r));
    for (int i = 0; i < request_.ids_size(); ++i) {
      // An id that is not known appears with an empty value.
      if (Add(by_id[i], r) == 0 && request_.ids(i) != 0) {
        (*r->mutable_regions_by_id())[request_.ids(i)];
      }
    }
  }

  // A client asks again for a key without a region, so the others in the message need not wait.
  void Withhold(const google::protobuf::RepeatedPtrField<std::string>& keys,
                std::vector<RegionPtr>* found) const {
    std::map<const RegionInfo*, bool> waits;  // So that a region costs the lock only once.
    for (int i = 0; i < keys.size(); ++i) {
      RegionPtr& region = (*found)[i];
      if (region == nullptr || !HasRawBoundary(*region)) continue;
      if (!LookupGuard::MayBeTxnKey(keys[i])) continue;
      const auto [it, first] = waits.try_emplace(region.get());
      if (first) it->second = cluster_->lookups().MustWait(keys[i], {&region, 1});
      if (it->second) region = nullptr;
    }
  }

  template <class Wanted, class F>
  void LookUp(const Wanted& wanted, const RegionMetrics::Queries& counted,
              std::vector<RegionPtr>* found, F look_up) const {
    if (wanted.empty()) return;
    const MonotonicTime begun = clock_->Now();
    for (const auto& one : wanted) found->push_back(look_up(one));
    counted.asked.Add(static_cast<uint64_t>(wanted.size()));
    counted.seconds.Observe(clock_->Now() - begun);
  }

  // The region's id, 0 without one.
  uint64_t Add(const RegionPtr& region, pdpb::QueryRegionResponse* r) {
    if (region == nullptr) return 0;
    const uint64_t id = region->meta.id();
    auto [it, fresh] = r->mutable_regions_by_id()->insert({id, {}});
    if (fresh) FillRegion(*region, &it->second);
    return id;
  }

  Cluster* const cluster_;
  Clock* const clock_;
  const RegionMetrics* const metrics_;
  const CallCounts counts_;
  rpc::ServerStream stream_;
  pdpb::QueryRegionRequest request_;
};

}  // namespace

void PdService::RegisterStreams() {
  Stream("/pdpb.PD/RegionHeartbeat", kAnyMember, [this](rpc::ServerStream s) {
    return std::make_unique<SharedHandler>(
        std::make_shared<HeartbeatStream>(cluster_, std::move(s)));
  });
  Stream("/pdpb.PD/ReportBuckets", kAnyMember, [this](rpc::ServerStream s) {
    return std::make_unique<BucketStream>(cluster_, std::move(s));
  });
  Stream("/pdpb.PD/QueryRegion", kFollowerReads, [this](rpc::ServerStream s) {
    return std::make_unique<QueryStream>(cluster_, &metrics_, std::move(s));
  });
  server_->RegisterRefusal("/pdpb.PD/SyncRegions", Unimplemented("SyncRegions is not supported"));
  server_->RegisterRefusal("/pdpb.PD/WatchGCSafePointV2",
                           Unimplemented("WatchGCSafePointV2 is obsolete"));
}

}  // namespace tikv::pd
