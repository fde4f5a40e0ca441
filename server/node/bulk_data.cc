#include "server/node/bulk_data.h"

#include <algorithm>
#include <functional>

#include "lib/base/status.h"
#include "lib/env/posix/environment.h"
#include "lib/env/posix/threads.h"
#include "server/backup/idle_cpu.h"
#include "server/backup/range_change_items.h"
#include "server/raftstore/router/region_map.h"
#include "server/service/backup_service.h"
#include "server/service/import_service.h"

namespace tikv::server {
namespace {

// Earlier releases accepted any value for the keys of [backup].
size_t BackupThreads(const NodeConfig& config) {
  return std::clamp<size_t>(config.backup.num_threads, 1, 256);
}

}  // namespace

void BulkData::RegisterImport(rpc::Server* server) {
  const auto space = process_.files.Space(process_.config.storage.data_dir);
  uint64_t capacity = space.ok() ? space->capacity : 0;
  if (process_.config.raftstore.capacity.bytes != 0)
    capacity = process_.config.raftstore.capacity.bytes;
  // TiDB stages up to 1 GiB per file.
  const uint64_t max_staged_bytes = std::max<uint64_t>(capacity / 10, uint64_t{2} << 30);
  staging_.emplace(process_.directory.user_files(), &process_.clock,
                   process_.directory.import_dir(), StagingLimits{.max_bytes = max_staged_bytes});
  peer_cleaner_.emplace(replication_.identity.store, replication_.regions.get(), &*replication_.pd,
                        &replication_.channels);

  const auto writer_options = [this] {
    return ImportWriterOptions{
        .api = replication_.identity.api,
        .max_key_bytes = process_.config.storage.max_key_size,
        .max_entry_bytes = process_.live_config.Get()->raftstore.raft_entry_max_size.bytes};
  };
  const auto tables = [this]() -> TableFactory {
    if (replication_.reporter->cluster_format() < kIngestFormat) return nullptr;
    return std::bind_front(&engine::RocksKvEngine::NewSstStream, engines_.kv.get());
  };
  importer_.emplace(ImporterDependencies{&*staging_, replication_.regions.get(), &process_.clock,
                                         &threads_.imports, &threads_.completions, writer_options,
                                         std::bind_front(&PeerCleaner::Clear, &*peer_cleaner_),
                                         tables, &range_changes_});
  importer_->StartExpiry();
  RegisterImportService(
      server,
      {.importer = &*importer_,
       .gate = &*apis_.gate,
       .engine = replication_.regions.get(),
       .regions = replication_.regions.get(),
       .admission = &process_.admission,
       .clock = &process_.clock,
       .pool = &threads_.imports,
       .metrics = ImportMetrics(&process_.metrics),
       .disk_full = [this] { return engines_.disks->full(); },
       .max_batch_bytes = process_.config.raftstore.raft_entry_max_size.bytes + (size_t{8} << 20)});
}

void BulkData::RegisterBackup(rpc::Server* server) {
  ResizeBackupPools(process_.config);
  object_stores_.emplace(&process_.files, &process_.clock, EnvironmentVariable);
  external_storage_.emplace(&*object_stores_, process_.config.backup.allowed_locations);
  downloader_.emplace(DownloaderDependencies{replication_.identity.api, &*external_storage_,
                                             &*importer_, &*staging_, replication_.regions.get(),
                                             &process_.clock, &PosixThreads(),
                                             [this] { return engines_.disks->full(); }});
  const BackupDependencies jobs{
      .store = replication_.identity.store,
      .api = replication_.identity.api,
      .engine = replication_.regions.get(),
      .regions = replication_.regions.get(),
      .regions_in = std::bind_front(&RegionMap::Intersecting, replication_.regions->region_map()),
      .transactions = &apis_.transactions->storage,
      .storage = &*external_storage_,
      .clock = &process_.clock,
      .threads = &PosixThreads(),
      .redaction = process_.config.security.redact_info_log,
      .max_file_bytes =
          [this] {
            return std::max<uint64_t>(process_.live_config.Get()->backup.sst_max_size.bytes,
                                      64 << 10);
          },
      .key_kinds = replication_.reporter->key_kinds()};
  RegisterBackupService(
      server, {.cluster = replication_.identity.cluster,
               .gate = &*apis_.gate,
               .jobs = jobs,
               .downloader = &*downloader_,
               .backup_pool = &threads_.backups,
               .idle_pool = &threads_.idle_backups,
               .download_pool = &threads_.downloads,
               .backup_threads = [this] { return BackupThreads(*process_.live_config.Get()); },
               .has_idle_cpu = [this] { return GetsCpuTime(&process_.clock); },
               .stopping = [this] { return process_.stopping.load(); },
               .metrics = &process_.metrics,
               .log = process_.log});
}

void BulkData::ResizeBackupPools(const NodeConfig& config) {
  constexpr size_t kMaxQueued = 512;
  threads_.backups.Resize(BackupThreads(config), kMaxQueued);
  threads_.idle_backups.Resize(BackupThreads(config), kMaxQueued);
  process_.metrics
      .AddGauge("tikv_backup_thread_pool_size", "Maximum number of threads of a backup.")
      .Set(static_cast<double>(BackupThreads(config)));
  threads_.downloads.Resize(config.importer.num_threads, kMaxQueued);
}

RangeChangeLog::Dependencies BulkData::RangeChangePorts() {
  const auto timestamp = [this](Callback<absl::StatusOr<uint64_t>> done) {
    apis_.transactions->storage.SyncMaxTs(std::move(done));
  };
  const auto store = [this](const RangeChangeLog::Item& item, Callback<absl::Status> done) {
    replication_.pd_channel->Unary(
        "/pdpb.PD/StoreGlobalConfig", [item](ClusterId) { return StoreItemRequest(item); },
        std::chrono::seconds(10),
        [done = std::move(done)](const absl::StatusOr<std::string>& reply) mutable {
          std::move(done)(reply.status());
        });
  };
  return {&process_.clock, timestamp, store, RandomItemName};
}

}  // namespace tikv::server
