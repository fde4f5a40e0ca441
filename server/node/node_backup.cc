// The node's backups and downloads.
#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/env/posix/environment.h"
#include "lib/objstore/backup_protocol.h"
#include "server/node/node_impl.h"
#include "server/raftstore/router/region_map.h"
#include "server/service/backup_service.h"

namespace tikv::server {
namespace {

// Earlier releases accepted any value for the keys of [backup].
size_t BackupThreads(const NodeConfig& config) {
  return std::clamp<size_t>(config.backup.num_threads, 1, 256);
}

}  // namespace

void Node::Impl::RegisterBackup() {
  ResizeBackupPools(config_);
  object_stores_.emplace(&files_, &clock_, EnvironmentVariable);
  external_storage_.emplace(&*object_stores_, config_.backup.allowed_locations);
  downloader_.emplace(DownloaderDependencies{identity_.api, &*external_storage_, &*importer_,
                                             &*staging_, regions_.get(), &clock_,
                                             [this] { return disk_usage_ != DiskUsage::kNormal; }});
  const BackupDependencies jobs{
      .store = identity_.store,
      .api = identity_.api,
      .engine = regions_.get(),
      .regions = regions_.get(),
      .regions_in = std::bind_front(&RegionMap::Intersecting, regions_->region_map()),
      .transactions = &transactions_->storage,
      .storage = &*external_storage_,
      .clock = &clock_,
      .max_file_bytes = [this] {
        return std::max<uint64_t>(live_config_.Get()->backup.sst_max_size.bytes, 64 << 10);
      }};
  RegisterBackupService(server_.get(),
                        {.cluster = identity_.cluster,
                         .gate = &*gate_,
                         .jobs = jobs,
                         .downloader = &*downloader_,
                         .backup_pool = &backup_pool_,
                         .idle_pool = &idle_backup_pool_,
                         .download_pool = &download_pool_,
                         .backup_threads = [this] { return BackupThreads(*live_config_.Get()); },
                         .stopping = [this] { return stopping_.load(); },
                         .metrics = &metrics_,
                         .log = log_});
}

void Node::Impl::ResizeBackupPools(const NodeConfig& config) {
  constexpr size_t kMaxQueued = 512;
  backup_pool_.Resize(BackupThreads(config), kMaxQueued);
  idle_backup_pool_.Resize(BackupThreads(config), kMaxQueued);
  download_pool_.Resize(config.importer.num_threads, kMaxQueued);
}

UnversionedChangeReporter Node::Impl::ChangeReporter() {
  // Each attempt has a new value: a late one must not bring back what a backup has already seen.
  const auto request = [](ClusterId) {
    pdpb::StoreGlobalConfigRequest store;
    store.set_config_path(std::string(objstore::kBackupConfigPath));
    pdpb::GlobalConfigItem* item = store.add_changes();
    item->set_name(std::string(objstore::kUnversionedChangeItem));
    item->set_payload(Hex(encryption::SecureRandom(8)));
    return store.SerializeAsString();
  };
  return [this, request](Callback<RegionError> done) {
    pd_channel_->Unary("/pdpb.PD/StoreGlobalConfig", request, std::chrono::seconds(10),
                       [done = std::move(done)](const absl::StatusOr<std::string>& reply) mutable {
                         if (reply.ok()) return std::move(done)({});
                         std::move(done)(RegionError::ServerIsBusy(fmt::format(
                             "cannot report the change to PD: {}", Message(reply.status()))));
                       });
  };
}

}  // namespace tikv::server
