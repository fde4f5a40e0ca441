// What the parts of one shard share.
#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <vector>

#include "lib/base/check.h"
#include "lib/env/executor.h"
#include "server/raftstore/peer/peer.h"
#include "server/raftstore/pipeline/apply_worker.h"
#include "server/raftstore/pipeline/log_writer.h"
#include "server/raftstore/pipeline/records.h"
#include "server/raftstore/shard/shard_output.h"
#include "server/raftstore/shard/store_health.h"

namespace tikv::server {

// Everything outlives the shard.  Nothing is null.
struct ShardOptions {
  size_t index = 0;
  size_t shards = 1;
  const RaftStoreConfig* config = nullptr;  // Changed only on the shard's strand.
  const PipelineContext* pipeline = nullptr;
  LogWriter* log_writer = nullptr;
  std::vector<ApplyWorker*> apply_workers;
  // Runs a task on the shard's strand, and Shard::Round some time after it.
  TaskRunner* strand = nullptr;
  ShardOutput* output = nullptr;
  Random* random = nullptr;
  ReadDelegates* delegates = nullptr;
  AdmissionController* admission = nullptr;
  TaskRunner* log_reader = nullptr;  // May block.
  StoreHealth* health = nullptr;
  log::Logger logger;
  ReplicaObserver* observer = nullptr;
  const HandoverCheck* handover_check = nullptr;
};

// The options, with the state that all parts use.
class ShardContext : public ShardOptions {
 public:
  explicit ShardContext(ShardOptions options)
      : ShardOptions(std::move(options)),
        store(pipeline->store),
        regions(pipeline->regions),
        metrics(pipeline->metrics),
        peer{.config = config,
             .store = store,
             .engine = pipeline->engine,
             .log = pipeline->log,
             .random = random,
             .delegates = delegates,
             .regions = regions,
             .disks = &disks,
             .commit_rule = &commit_rule,
             .events = &events,
             .metrics = metrics,
             .admission = admission,
             .observer = observer,
             .handover_check = handover_check,
             .is_rolled_back = [this](RegionId region, PeerId id) {
               return IsRolledBack(region, id);
             }} {
    CHECK_LT(index, shards);
    CHECK(!apply_workers.empty() && admission != nullptr && observer != nullptr);
  }
  ShardContext(const ShardContext&) = delete;
  ShardContext& operator=(const ShardContext&) = delete;

  MonotonicTime Now() const { return pipeline->clock->Now(); }
  const raftlog::RaftLog& log() const { return *pipeline->log; }
  const engine::KvEngine& engine() const { return *pipeline->engine; }
  void Announce(const Peer& changed, ReplicaChange change) const {
    pipeline->observers->ForEach(
        [&](RegionObserver* o) { o->OnReplicaChanged(changed.region_id(), change); });
  }
  // The workers take turns.
  ApplyWorker& NextWorker() { return *apply_workers[(index + turn_++) % apply_workers.size()]; }
  // This shard's part of a limit on the whole store; at least 1.
  size_t ShareOf(size_t limit) const { return std::max<size_t>(1, limit / shards); }
  // The same for a rate, in one tick.
  size_t PerTick(size_t per_second) const {
    return ShareOf(per_second * static_cast<size_t>(config->tick_interval.count()) / 1000);
  }

  // Whether the replica is from before the store's last rollback, and its log has no record that it
  // has recovered.  That includes replicas which the older copy lacks.
  bool IsRolledBack(RegionId region, PeerId id) const {
    return id.value < rollback_id && StoredRollback(*pipeline->log, region.value) != rollback_id;
  }

  const uint64_t rollback_id = StoredRollback(*pipeline->log, kNoGroup);
  const StoreId store;
  RegionMap* const regions;
  StoreMetrics* const metrics;
  DiskTable disks;
  CommitRule commit_rule;
  ReplicaLog events{logger, pipeline->clock};
  PeerContext peer;

 private:
  size_t turn_ = 0;
};

// Tells when something that recurs is due.
class Period {
 public:
  // True at most once per `interval`.
  bool Due(MonotonicTime now, Duration interval) {
    if (now - last_ < interval) return false;
    last_ = now;
    return true;
  }
  MonotonicTime last() const { return last_; }

 private:
  MonotonicTime last_;
};

}  // namespace tikv::server
