// import_sstpb.ImportSST: bulk import for TiDB (ADD INDEX, IMPORT INTO) and client-java.
#pragma once

#include <cstddef>
#include <functional>

#include "lib/env/executor.h"
#include "lib/rpc/server.h"
#include "server/admission/admission_controller.h"
#include "server/port/region_admin.h"
#include "server/port/replicated_engine.h"
#include "server/service/bulk_metrics.h"
#include "server/service/request_gate.h"

namespace tikv::server {

class Importer;

// All of them must outlive the server and the tasks of `pool`.
struct ImportServiceDependencies {
  Importer* importer = nullptr;
  const RequestGate* gate = nullptr;
  ReplicatedEngine* engine = nullptr;
  RegionAdmin* regions = nullptr;
  AdmissionController* admission = nullptr;
  Clock* clock = nullptr;
  TaskRunner* pool = nullptr;  // Its tasks block on the disk.
  ImportMetrics metrics;
  std::function<bool()> disk_full;
  size_t max_batch_bytes = 0;  // Of one message of a Write or RawWrite stream.
};

void RegisterImportService(rpc::Server* server, ImportServiceDependencies dependencies);

}  // namespace tikv::server
