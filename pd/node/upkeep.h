// Background work that keeps the memory and the metadata's RocksDB of a pd-server small.
#pragma once

#include <string>

#include "lib/engine/rocks/rocks_engine.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/log/logger.h"
#include "pd/cluster/cluster.h"
#include "pd/node/tombstone_reclaimer.h"

namespace tikv::pd {

// Makes malloc return large blocks to the system.  It affects the whole process.
void KeepHeapsSmall();

// Runs from its construction until `timers` and `pool` stop, which must precede its destruction.
class Upkeep {
 public:
  struct Ports {
    Clock* clock = nullptr;
    FileSystem* fs = nullptr;
    Executor* timers = nullptr;
    TaskRunner* pool = nullptr;  // Runs the compactions.
    engine::RocksKvEngine* meta_engine = nullptr;
    Cluster* cluster = nullptr;
    log::Logger log;
  };

  Upkeep(Ports ports, std::string data_dir);

 private:
  void TrimMemory();
  void ReclaimTombstonesAfter(Duration pause);

  const Ports ports_;
  const std::string data_dir_;
  TombstoneReclaimer reclaimer_;
  absl::StatusCode last_result_ = absl::StatusCode::kOk;  // A lasting failure is logged once.
};

}  // namespace tikv::pd
