// The services of a simulated store that read and write backups.
#pragma once

#include "e2e/sim/world/backup/bucket.h"
#include "lib/sim/fibers.h"
#include "server/service/backup_service.h"

namespace tikv::sim {

// It must outlive the server's calls.
class StoreBackups final : server::ExternalStorage {
 public:
  // Fills in what `service` and `downloads` say of threads and storage.
  StoreBackups(Machine* machine, Bucket* bucket, rpc::Server* server,
               server::BackupServiceDependencies service, server::DownloaderDependencies downloads);

 private:
  absl::StatusOr<std::unique_ptr<objstore::ObjectStore>> Open(const objstore::Location& requested,
                                                              CancelCheck) const override {
    return bucket_.Open(requested, fibers_.get());
  }

  Bucket& bucket_;
  const std::unique_ptr<Fibers> fibers_;
  std::optional<server::Downloader> downloader_;
};

}  // namespace tikv::sim
