// What the stages of a store's pipeline share.
#pragma once

#include <absl/status/status.h>

#include <functional>

#include "lib/base/strong_id.h"
#include "lib/engine/engine.h"
#include "lib/env/clock.h"
#include "lib/raftlog/raft_log.h"
#include "server/raftstore/peer/store_metrics.h"
#include "server/raftstore/pipeline/observer_list.h"
#include "server/raftstore/router/region_map.h"

namespace tikv::server {

// Nothing is null, and everything outlives the stages.
struct PipelineContext {
  StoreId store;
  engine::KvEngine* engine = nullptr;
  raftlog::RaftLog* log = nullptr;
  RegionMap* regions = nullptr;
  StoreMetrics* metrics = nullptr;
  Clock* clock = nullptr;
  const ObserverList* observers = nullptr;
  // The disk failed or the data is damaged.  Called on the thread that found out; the work that
  // failed is never answered.
  std::function<void(const absl::Status&)> fatal;
  // Where tables are written to be ingested: a folder that is emptied at every start, in the
  // engine's format of files.
  FileSystem* files = nullptr;
  std::string scratch_dir;
};

}  // namespace tikv::server
