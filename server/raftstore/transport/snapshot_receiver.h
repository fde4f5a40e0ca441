// SnapshotReceiver: incoming snapshots, from the stream to checked files on disk.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/engine/engine.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/env/pacer.h"
#include "lib/log/logger.h"
#include "lib/rpc/typed.h"
#include "proto/raft_serverpb.pb.h"
#include "server/raftstore/config.h"
#include "server/raftstore/snapshot/chunks.h"

namespace tikv::server {

// Thread-safe.  Streams run on rpc loops, each session writes its files on `disk`, one of the
// strands `disks`, which may block.
// A sender that is faster than the disk, or than its share of the configured rate, is paused.
class SnapshotReceiver : public std::enable_shared_from_this<SnapshotReceiver> {
 public:
  using Deliver = std::function<void(raft_serverpb::RaftMessage, std::shared_ptr<SnapshotFiles>)>;

  // Asks the store whether it would take the snapshot; answered on any thread.
  using Precheck = std::function<void(raft_serverpb::RaftMessage, Callback<bool>)>;

  // `deliver` runs on `disk`, once a snapshot is complete.  Everything given must outlive it.
  SnapshotReceiver(engine::KvEngine* engine, FileSystem* fs, std::vector<Executor*> disks,
                   Clock* clock, const RaftStoreConfig& config, Deliver deliver, Precheck precheck,
                   log::Logger log);

  // One snapshot being received; calls come from its stream's loop.
  class Session : public std::enable_shared_from_this<Session> {
   public:
    Session(std::shared_ptr<SnapshotReceiver> owner, raft_serverpb::RaftMessage message,
            rpc::TypedStream<raft_serverpb::Done> stream, std::unique_ptr<SnapshotBuilder> builder);
    ~Session();

    void Add(std::string chunk);
    void End();
    void Abandon() { failed_ = true; }
    // On `disk`.
    void Fail(const absl::Status& status);

   private:
    friend class SnapshotReceiver;

    Executor* disk() const { return owner_->disks_[serial_ % owner_->disks_.size()]; }
    // Waits for the turn of the first chunk in `queue_`, and so on until it is empty.
    void ScheduleWrite();
    void WriteFirst(Duration waited);
    void Write(const std::string& chunk);
    void Complete();
    // Ends it once next to nothing comes any more.
    void Watch();

    std::shared_ptr<SnapshotReceiver> owner_;
    raft_serverpb::RaftMessage message_;
    rpc::TypedStream<raft_serverpb::Done> stream_;
    std::unique_ptr<SnapshotBuilder> builder_;  // On `disk`.
    std::atomic<bool> failed_{false};
    bool completed_ = false;         // On `disk`.
    uint64_t serial_ = 0;            // Older sessions have lower ones.
    bool ended_ = false;             // On `disk`.
    std::deque<std::string> queue_;  // On `disk`.
    std::atomic<size_t> queued_bytes_{0};
    std::atomic<uint64_t> received_bytes_{0};
    TimerId timer_ = TimerId::kNone;  // Of the next look.
  };

  // ResourceExhausted: as many as allowed are under way.  InvalidArgument: no snapshot message.
  absl::StatusOr<std::shared_ptr<Session>> Begin(const raft_serverpb::RaftMessage& message,
                                                 rpc::TypedStream<raft_serverpb::Done> stream);
  // How many may be under way from now on.
  void SetLimit(size_t max_sessions) { max_sessions_ = max_sessions; }
  // For all sessions together; 0: no limit.
  void SetRate(uint64_t bytes_per_second);
  // A full disk takes none, and those under way end.
  void Refuse(bool refuse) { refuse_ = refuse; }
  size_t sessions() const { return sessions_; }
  // Makes config.snapshot_dir, and removes what an earlier process left there.
  static absl::Status CleanFolder(FileSystem* fs, const std::string& dir);

 private:
  // Lists the session as writing, and returns how long it is until its turn.
  Duration TakeTurn(uint64_t serial, size_t bytes);
  void StopWriting(uint64_t serial);
  int64_t CountOlderWriters(uint64_t serial);

  engine::KvEngine* engine_;
  FileSystem* fs_;
  const std::vector<Executor*> disks_;
  Clock* clock_;
  Mutex mutex_;
  Pacer pacer_ ABSL_GUARDED_BY(mutex_);
  std::set<uint64_t> writing_
      ABSL_GUARDED_BY(mutex_);  // The serials of sessions with queued chunks.
  const std::string dir_;
  const Duration stall_;
  std::atomic<size_t> max_sessions_;
  Deliver deliver_;
  Precheck precheck_;
  log::Logger log_;
  std::atomic<bool> refuse_{false};
  std::atomic<size_t> sessions_{0};
  std::atomic<uint64_t> next_{1};
};

}  // namespace tikv::server
