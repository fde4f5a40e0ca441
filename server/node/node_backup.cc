// The node's backups and downloads.
#include <absl/strings/escaping.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/env/posix/environment.h"
#include "protocol/backup.h"
#include "server/node/node_impl.h"
#include "server/raftstore/router/region_map.h"
#include "server/service/backup_service.h"

namespace tikv::server {
namespace {

// Earlier releases accepted any value for the keys of [backup].
size_t BackupThreads(const NodeConfig& config) {
  return std::clamp<size_t>(config.backup.num_threads, 1, 256);
}

// As security.redact-info-log says.
std::string ShownKey(const std::string& redaction, std::string_view key) {
  constexpr size_t kMaxBytes = 256;
  if (redaction == "true") return "?";
  const std::string text =
      fmt::format("\"{}\"{}", absl::CHexEscape(std::string(key.substr(0, kMaxBytes))),
                  key.size() > kMaxBytes ? "..." : "");
  return redaction == "marker" ? "‹" + text + "›" : text;
}

std::string RandomName() { return Hex(encryption::SecureRandom(12)); }

std::string StoreItemRequest(const RangeChangeLog::Item& item, ClusterId) {
  pdpb::StoreGlobalConfigRequest request;
  request.set_config_path(std::string(protocol::kBackupConfigPath));
  pdpb::GlobalConfigItem* change = request.add_changes();
  change->set_name(item.name);
  change->set_payload(item.payload);
  if (item.payload.empty()) change->set_kind(pdpb::DELETE);
  if (item.changed) {
    // Each attempt has a new value: a late one must not bring back what a backup has already seen.
    change = request.add_changes();
    change->set_name(std::string(protocol::kUnversionedChangeItem));
    change->set_payload(RandomName());
  }
  return request.SerializeAsString();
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
      .show_key = std::bind_front(ShownKey, config_.security.redact_info_log),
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
  metrics_.AddGauge("tikv_backup_thread_pool_size", "Maximum number of threads of a backup.")
      .Set(static_cast<double>(BackupThreads(config)));
  download_pool_.Resize(config.importer.num_threads, kMaxQueued);
}

RangeChangeLog::Dependencies Node::Impl::RangeChangePorts() {
  const auto timestamp = [this](Callback<absl::StatusOr<uint64_t>> done) {
    transactions_->storage.SyncMaxTs(std::move(done));
  };
  const auto store = [this](const RangeChangeLog::Item& item, Callback<absl::Status> done) {
    pd_channel_->Unary("/pdpb.PD/StoreGlobalConfig", std::bind_front(StoreItemRequest, item),
                       std::chrono::seconds(10),
                       [done = std::move(done)](const absl::StatusOr<std::string>& reply) mutable {
                         std::move(done)(reply.status());
                       });
  };
  return {&clock_, timestamp, store, RandomName};
}

}  // namespace tikv::server
