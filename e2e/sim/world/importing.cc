#include "e2e/sim/world/importing.h"

#include <fmt/core.h>

#include "lib/rpc/typed.h"

namespace tikv::sim {

class Importing::WriteHandler final : public rpc::ClientStreamHandler {
 public:
  explicit WriteHandler(Importing* owner) : owner_(*owner) {}

  void OnMessage(std::string_view bytes) override { response_.ParseFromString(std::string(bytes)); }
  void OnClosed(const absl::Status&) override { owner_.Ingest(response_); }

 private:
  Importing& owner_;
  import_sstpb::WriteResponse response_;
};

Importing::Importing(Cluster* cluster, const client::WatchContext& context)
    : cluster_(*cluster), context_(context), random_(cluster->plan().seed, "importer") {
  Pause();
}

rpc::CallOptions Importing::NewCall() const {
  rpc::CallOptions call;
  call.timeout = std::chrono::seconds(10);
  call.runner = context_.strand;
  return call;
}

void Importing::Pause() {
  context_.strand->PostAfter(std::chrono::milliseconds(random_.Uniform(2'000)), [this] {
    stopped_ = stopping_;
    if (!stopped_) Locate();
  });
}

void Importing::Locate() {
  prefix_ = fmt::format("{}{}{:06}/", random_.Uniform(cluster_.plan().workloads.size() + 1),
                        kImportMark, imports_.size());
  context_.cluster->ScanRegions(
      {context_.codec->ToPd(prefix_), ""}, 1,
      [this](const absl::StatusOr<std::vector<client::PdRegion>>& regions) {
        if (!regions.ok() || regions->empty()) return Pause();
        Write(regions->front());
      });
}

void Importing::Write(const client::PdRegion& region) {
  const auto store = std::ranges::find(cluster_.stores(), region.leader.store_id(),
                                       [](const auto& host) { return host->node.store_id(); });
  if (store == cluster_.stores().end()) return Pause();
  leader_ = context_.channels->Get((*store)->node.address());
  ingest_.mutable_context()->set_region_id(region.region.id());
  *ingest_.mutable_context()->mutable_region_epoch() = region.region.region_epoch();
  *ingest_.mutable_context()->mutable_peer() = region.leader;
  const uint64_t now = imports_[prefix_].begin_ts = cluster_.pd_audit().last_timestamp();

  stream_ = leader_->OpenStream("/import_sstpb.ImportSST/Write", NewCall(),
                                std::make_unique<WriteHandler>(this));
  import_sstpb::WriteRequest request;
  request.mutable_meta()->set_uuid(fmt::format("{:016}", imports_.size()));
  request.mutable_meta()->set_region_id(region.region.id());
  *request.mutable_meta()->mutable_region_epoch() = region.region.region_epoch();
  stream_->Send(request.SerializeAsString());
  // An old timestamp has been resolved long ago.
  request.mutable_batch()->set_commit_ts(random_.OneIn(2) ? now
                                                          : imports_.begin()->second.begin_ts);
  for (uint64_t i = 0, count = random_.Between(1, 5); i < count; ++i) {
    import_sstpb::Pair* pair = request.mutable_batch()->add_pairs();
    pair->set_key(prefix_ + std::to_string(i));
    pair->set_value(std::string(random_.Between(1, 300), 'i'));
  }
  stream_->Send(request.SerializeAsString());
  stream_->HalfClose();
}

void Importing::Ingest(const import_sstpb::WriteResponse& written) {
  if (written.metas().empty()) return Pause();
  *ingest_.mutable_sst() = written.metas(0);
  rpc::CallUnary<import_sstpb::IngestResponse>(
      *leader_, "/import_sstpb.ImportSST/Ingest", ingest_, NewCall(),
      [this](const absl::StatusOr<import_sstpb::IngestResponse>& response) {
        const bool succeeded = response.ok() && !response->has_error();
        cluster_.Count(succeeded ? "imports" : "failed imports");
        if (succeeded) imports_[prefix_].acknowledged_ts = cluster_.pd_audit().last_timestamp();
        Pause();
      });
}

}  // namespace tikv::sim
