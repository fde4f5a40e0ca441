// backup.Backup, and the calls of ImportSST that read backups.
#pragma once

#include <functional>

#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "lib/rpc/server.h"
#include "server/backup/backup_job.h"
#include "server/backup/downloader.h"
#include "server/service/request_gate.h"

namespace tikv::server {

// All of them must outlive the server and the tasks of the pools.
struct BackupServiceDependencies {
  ClusterId cluster;
  const RequestGate* gate = nullptr;
  BackupDependencies jobs;
  Downloader* downloader = nullptr;
  // Their tasks block for long.
  TaskRunner* backup_pool = nullptr;
  // For backups with a rate limit.  Its threads get only idle CPU time, which cannot be undone.
  TaskRunner* idle_pool = nullptr;
  TaskRunner* download_pool = nullptr;
  std::function<size_t()> backup_threads;
  // Called on the idle pool.  After a false, backups use the other one for a while.
  std::function<bool()> has_idle_cpu = [] { return true; };
  CancelCheck stopping;
  metrics::Registry* metrics = nullptr;
  log::Logger log;
};

void RegisterBackupService(rpc::Server* server, BackupServiceDependencies dependencies);

}  // namespace tikv::server
