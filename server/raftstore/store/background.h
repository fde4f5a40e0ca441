// The work of a store that must not run on a shard: plain functions over the engine.
#pragma once

#include <absl/status/status.h>

#include <string>

#include "lib/env/clock.h"
#include "server/raftstore/shard/shard_output.h"

namespace tikv::engine {
class CompactionFilterFactory;
class KvEngine;
}  // namespace tikv::engine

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

// Reading also verifies the checksums of the table files' blocks.  The verdict is EQUAL if all was
// read.  `expiry` is null where values do not expire.
replicapb::ReplicaChecksum ComputeChecksum(const ChecksumTask& task,
                                           const engine::CompactionFilterFactory* expiry,
                                           Clock* clock);

}  // namespace tikv::server
