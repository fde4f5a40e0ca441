#include "server/importer/peer_cleaner.h"

#include <chrono>
#include <utility>

#include "proto/import_sstpb_service.pb.h"

namespace tikv::server {

void PeerCleaner::Clear(RegionId region, std::vector<std::string> names) {
  regions_->DescribeRegion(
      region, [this, names = std::move(names)](absl::StatusOr<RegionDetails> details) {
        if (!details.ok()) return;
        for (const metapb::Peer& peer : details->region_local_state.region().peers()) {
          if (peer.store_id() != self_.value) ClearOnStore(StoreId(peer.store_id()), names);
        }
      });
}

void PeerCleaner::ClearOnStore(StoreId store, std::vector<std::string> names) {
  pd_->GetStore(store, [this, names = std::move(names)](absl::StatusOr<metapb::Store> found) {
    if (!found.ok()) return;
    const std::shared_ptr<rpc::Channel> channel = channels_->Get(found->address());
    for (const std::string& name : names) {
      import_sstpb::ClearRequest request;
      request.set_prefix(name);
      rpc::CallOptions options;
      options.timeout = std::chrono::seconds(10);
      options.wait_for_ready = true;
      channel->Unary(kClearFilesPath, request.SerializeAsString(), std::move(options),
                     [](absl::StatusOr<std::string>) {});
    }
  });
}

}  // namespace tikv::server
