#include "e2e/sim/world/store_backups.h"

#include "lib/rpc/typed.h"
#include "proto/debugpb.pb.h"
#include "server/control/replica_service.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::sim {

StoreBackups::StoreBackups(Machine* machine, Bucket* bucket, rpc::Server* server,
                           server::BackupServiceDependencies service,
                           server::DownloaderDependencies downloads)
    : bucket_(*bucket), fibers_(std::make_unique<Fibers>(machine)) {
  service.jobs.storage = downloads.storage = this;
  service.jobs.clock = downloads.clock = machine->clock();
  service.jobs.threads = downloads.threads = fibers_.get();
  service.jobs.max_file_bytes = [] { return 16 << 10; };
  service.stopping = downloads.disk_full = [] { return false; };
  service.downloader = &downloader_.emplace(std::move(downloads));
  service.backup_pool = service.idle_pool = service.download_pool = fibers_.get();
  service.backup_threads = [] { return 2; };
  server::RegisterSafePointRefresh(server, &service.jobs.transactions->safe_points());
  server::RegisterBackupService(server, std::move(service));
  rpc::Unary<debugpb::GetStoreInfoRequest, debugpb::GetStoreInfoResponse>(
      *server, "/debugpb.Debug/GetStoreInfo",
      [](const auto&, const rpc::CallContext&, auto responder) { responder.Reply({}); });
}

}  // namespace tikv::sim
