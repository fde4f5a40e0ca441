// Ingestion: the leader replicates staged files, one Raft entry at a time.  An entry carries table
// files of a few MiB, which every replica ingests; less data goes as ordinary writes.
//
// It is not atomic, but it can be repeated: a file always yields the same keys, timestamps and
// values.  A retry on the same store continues after the last chunk known to be applied; a retry on
// a new leader replays that store's copy from the start.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "lib/base/callback.h"
#include "lib/env/executor.h"
#include "proto/import_sstpb.pb.h"
#include "server/importer/chunk.h"
#include "server/importer/range_change_log.h"
#include "server/importer/staging_area.h"
#include "server/port/replicated_engine.h"

namespace tikv::server {

// One Ingest or MultiIngest request.
struct IngestJob {
  RequestHeader header;
  std::vector<import_sstpb::SSTMeta> files;
  // Asked before each chunk; an error ends the job.
  std::function<RegionError()> interruption;
  TableFactory new_table;  // Empty: some store cannot ingest tables yet.
  size_t max_entry_bytes = 0;
};

// What a job runs on.  All of them must outlive it.
struct IngestPorts {
  StagingArea* staging = nullptr;
  ReplicatedEngine* engine = nullptr;
  TaskRunner* pool = nullptr;  // Its tasks block on the disk.
  Executor* timers = nullptr;
  const RangeChangeLog* changes = nullptr;  // Null: nothing is recorded.
};

// How an IngestJob ended.
struct IngestOutcome {
  RegionError error;  // Empty: all files are applied.
  // Files that were ingested or never can be.  They are gone from this store, and the other
  // replicas can remove their copies.
  std::vector<std::string> obsolete_files;
};

// Nothing is written unless this store leads the region, all files were staged for the region's
// current version, and all their keys are inside it.  A missing or damaged file is StaleCommand,
// which makes clients write it again; a file in use is ServerIsBusy.  A chunk that the store is too
// busy to take is retried for about 30 seconds.  Write records are reported to `changes`.  `done`
// runs on any thread.
void RunIngest(IngestJob job, IngestPorts ports, Callback<IngestOutcome> done);

}  // namespace tikv::server
