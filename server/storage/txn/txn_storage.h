// TxnStorage: runs the commands of transactions over the replicated engine.
#pragma once

#include <atomic>
#include <memory>

#include "lib/base/cluster_format.h"
#include "lib/log/logger.h"
#include "server/storage/locks/lock_waits.h"
#include "server/storage/locks/read_barrier.h"
#include "server/storage/scheduler/latches.h"
#include "server/storage/scheduler/read_scheduler.h"
#include "server/storage/txn/command.h"
#include "server/storage/txn/lock_replicator.h"
#include "server/storage/txn/range_deletions.h"
#include "server/storage/txn/safe_points.h"
#include "server/storage/txn/sweep_joiner.h"
#include "server/storage/txn/timestamp_oracle.h"
#include "server/storage/txn/txn_metrics.h"

namespace tikv::server {

// All must outlive the storage; threads are stopped before it goes.
struct TxnDependencies {
  ReplicatedEngine* engine = nullptr;
  ReadScheduler* reads = nullptr;
  Clock* clock = nullptr;
  Executor* strand = nullptr;  // For those who wait for a lock or for PD.
  metrics::Registry* metrics = nullptr;
  TimestampSource timestamps;
  LockWaits::Detector detector = [](const deadlock::DeadlockRequest&) {};
  // The format that commands may use, 0 while it is unknown.  Called from any thread.
  std::function<int()> cluster_format = [] { return kCurrentFormat; };
  SafePointSource safe_points;  // Null: no garbage is ever collected.
  // Up to which timestamp a replica on this store can serve reads by itself.
  std::function<uint64_t(RegionId, PeerId)> closed_ts = [](RegionId, PeerId) { return 0; };
  std::function<bool()> has_lookalikes = [] { return false; };  // See protocol::kLookalikeKeys.
  log::Logger log = {};
};

// May change at any time.
struct TxnSettings {
  std::atomic<size_t> max_write_bytes{size_t{8} << 20};  // Of one command.
  std::atomic<Duration> max_lock_wait{std::chrono::seconds(1)};
  std::atomic<Duration> wake_up_delay{std::chrono::milliseconds(20)};  // See LockWaits.
  std::atomic<bool> memory_locks{true};                                // See MemoryLocks.
};

// Thread-safe.
class TxnStorage {
 public:
  // Of one command.  client-rust reads and rolls back all its keys in a region with one request.
  static constexpr size_t kMaxKeys = 1'048'576;
  // Of one prewrite or pessimistic lock; about as many locks fit a Raft entry.
  static constexpr size_t kMaxLockedKeys = 131'072;

  explicit TxnStorage(TxnDependencies deps);

  // The command ends inside the call or on any thread, the raft thread too.  Followers serve
  // only reads of a snapshot, and only if the header allows it.
  void Run(const RequestHeader& header, std::unique_ptr<Command> command);

  // Fetches a timestamp from PD and keeps later commits above it.  `done` runs on the strand.
  void SyncMaxTs(Callback<absl::StatusOr<uint64_t>> done);
  // The highest timestamp up to `synced`, a result of SyncMaxTs, above which every transaction
  // commits whose prewrite this store has not applied yet.
  uint64_t Close(uint64_t synced) { return barrier_.BelowHolds(synced); }
  // Does what the fence asks of the region's leader; false if it cannot now.  `done` runs inside
  // the call or on any thread.
  void Fence(RegionId region, ReadFence fence, Callback<bool> done);

  TxnSettings& settings() { return settings_; }
  LockWaits& waits() { return waits_; }
  SafePointGuard& safe_points() { return safe_points_; }
  RangeDeletions& deletions() { return deletions_; }
  KnownTransactions& known() { return known_; }
  PushedTransactions& pushed() { return known_.pushed; }
  // The highest timestamp of a read or from PD.  Takes some microseconds.
  uint64_t max_ts() const { return barrier_.max_ts(); }
  // Commands under way, and the bytes of theirs that are being replicated.
  size_t running() const { return running_; }
  size_t writing_bytes() const { return writing_bytes_; }
  size_t memory_lock_bytes() const { return memory_locks_.bytes(); }

 private:
  friend class CommandTask;
  friend class FlashbackTask;

  void StartTask(const RequestHeader& header, std::unique_ptr<Command> command);
  StorageError Admit(const RequestHeader& header, const Plan& plan) const;
  // Whether max_ts and the safe points cover all that the region's earlier leaders did.
  bool IsSynced(const RegionRange& region) const;

  // Ends the command and returns false unless the cluster format is at least `needed`.
  bool RequireFormat(std::string_view feature, int needed, Command* command) const;

  const TxnDependencies deps_;
  TxnSettings settings_;
  TxnMetrics metrics_{deps_.metrics};
  std::atomic<size_t> running_{0};
  std::atomic<size_t> writing_bytes_{0};
  std::atomic<MonotonicTime> max_ts_asked_{};  // When the latest successful SyncMaxTs began.
  TimestampOracle oracle_;
  SafePointGuard safe_points_{deps_.safe_points, deps_.clock, deps_.strand};
  ReadBarrier barrier_;
  Latches latches_;
  RangeDeletions deletions_{&latches_};
  LockWaits waits_;
  MemoryLocks memory_locks_;
  LockReplicator lock_replicator_;
  KnownTransactions known_;
  SweepJoiner sweeps_;
};

}  // namespace tikv::server
