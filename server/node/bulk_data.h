// BulkData: imports, backups and restores.
#pragma once

#include <optional>

#include "server/backup/downloader.h"
#include "server/importer/importer.h"
#include "server/importer/peer_cleaner.h"
#include "server/node/storage_apis.h"

namespace tikv::server {

// Creates its parts when it registers their services.
class BulkData {
 public:
  explicit BulkData(StorageApis* apis)
      : process_(apis->process),
        threads_(apis->threads),
        engines_(apis->engines),
        replication_(apis->replication),
        apis_(*apis) {}

  // In this order, before the server listens.  REQUIRES: the storage APIs have started.
  void RegisterImport(rpc::Server* server);
  void RegisterBackup(rpc::Server* server);
  // Thread-safe.
  void ResizeBackupPools(const NodeConfig& config);
  const RangeChangeLog* range_changes() const { return &range_changes_; }

 private:
  RangeChangeLog::Dependencies RangeChangePorts();

  Process& process_;
  Threads& threads_;
  Engines& engines_;
  Replication& replication_;
  StorageApis& apis_;
  const RangeChangeLog range_changes_{RangeChangePorts()};
  std::optional<StagingArea> staging_;
  std::optional<PeerCleaner> peer_cleaner_;
  std::optional<Importer> importer_;
  std::optional<objstore::Connector> object_stores_;
  std::optional<AllowedStorage> external_storage_;
  std::optional<Downloader> downloader_;
};

}  // namespace tikv::server
