// Recovery: what a store's engine and Raft log say at startup, and what a crash left half done.
#pragma once

#include <absl/status/statusor.h>

#include <vector>

#include "server/raftstore/apply/applier.h"
#include "server/raftstore/peer/observer.h"
#include "server/raftstore/pipeline/context.h"

namespace tikv::server {

// Finishes destroying replicas, resets those with half a snapshot, and deletes data that no region
// owns.  Returns the others in key order.  It writes to the engine and the log itself, so it must
// run before the pipeline starts.  DataLoss: the store must not start.
absl::StatusOr<std::vector<Applier>> RecoverReplicas(const PipelineContext& context,
                                                     ReplicaObserver* observer);

// The longest RaftStoreConfig::vote_delay on which a leader's lease may still rest; 0 without a
// record.  It outlives the process, which may restart with a shorter one.
absl::StatusOr<std::chrono::milliseconds> ReadVoteDelay(const engine::Reader& engine);
absl::Status WriteVoteDelay(std::chrono::milliseconds delay, engine::KvEngine* engine);

}  // namespace tikv::server
