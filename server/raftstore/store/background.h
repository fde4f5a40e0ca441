// The work of a store that must not run on a shard: plain functions over the engine.
#pragma once

#include <absl/status/status.h>

#include <string>

#include "server/raftstore/shard/shard_output.h"

namespace tikv::engine {
class KvEngine;
}

namespace tikv::server {

class StoreMetrics;

// Deletes the old and the new range, ingests the files and writes region and apply state, durably.
// Until then the region state says Applying, so that a crash anywhere starts the replica over.
// `metrics` may be null.
absl::Status InstallSnapshot(engine::KvEngine* engine, const InstallTask& task,
                             StoreMetrics* metrics = nullptr);

// User keys; "" = no bound.
absl::Status DeleteUserData(engine::KvEngine* engine, const std::string& start,
                            const std::string& end, StoreMetrics* metrics = nullptr);

}  // namespace tikv::server
