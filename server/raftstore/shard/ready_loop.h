// ReadyLoop: carries out what a shard's peers want sent, written and applied.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "server/raftstore/shard/context.h"
#include "server/raftstore/shard/replica_set.h"

namespace tikv::server {

// Work that a shard has handed to another stage of the pipeline and not got back.
class Backlog {
 public:
  using Ticket = uint64_t;

  Ticket Add(size_t bytes, MonotonicTime now);
  void Remove(Ticket ticket, MonotonicTime now);
  // The longest wait since the last call, finished or not; nullopt if there was no work.
  std::optional<Duration> TakeDelay(MonotonicTime now);
  void Tick() { ++ticks_; }

  size_t bytes() const { return bytes_; }
  // How long the oldest work has waited.  It is counted in ticks, so that a pause of the whole
  // process is not blamed on the stage.
  int64_t WaitedTicks() const { return items_.empty() ? 0 : ticks_ - items_.begin()->second.tick; }

 private:
  struct Item {
    size_t bytes;
    int64_t tick;
    MonotonicTime added;
  };
  std::map<Ticket, Item> items_;
  std::optional<Duration> longest_;
  Ticket next_ = 0;
  size_t bytes_ = 0;
  int64_t ticks_ = 0;
};

// Each round sends the dirty peers' messages, gives one batch to the log writer and their committed
// entries to apply workers.  It waits for neither: their answers come as tasks of the shard.
class ReadyLoop {
 public:
  // What the loop leaves to the rest of the shard.
  class Listener {
   public:
    virtual ~Listener() = default;
    // The Ready holds a snapshot; its `messages` are sent already.
    virtual void OnSnapshot(Replica* replica, raft::Ready ready) = 0;
    // Whether another replica will send this MsgSnapshot.
    virtual bool DelegateSnapshot(const Peer& leader,
                                  const raft_serverpb::RaftMessage& message) = 0;
    // An entry had an effect, and its proposer is about to be answered.  `before`: the old region.
    virtual void OnEffect(Replica* replica, const RegionPtr& before, ApplyTask* task) = 0;
    // The replica has applied its own removal, and sent its last messages.
    virtual void OnRemoved(Replica* replica) = 0;
    // A round is done with the replica.
    virtual void OnProcessed(Replica* replica, MonotonicTime now) = 0;
  };

  ReadyLoop(ShardContext* context, ReplicaSet* replicas, Listener* listener)
      : context_(*context), replicas_(*replicas), listener_(*listener) {}

  void Round(MonotonicTime now);
  // Returns how the log writer and the apply workers are doing.
  PipelineHealth Tick(MonotonicTime now);
  void Send(Peer* peer, std::vector<eraftpb::Message> messages);

  // Whether the peer has a Ready that a round would take.
  bool HasWork(Peer* peer) const { return peer->HasReady(HasApplyBudget()); }
  // While true, nothing should be accepted that has to be written to the log.
  bool LogIsFull() const { return log_backlog_.bytes() > MaxBacklogBytes(); }

 private:
  // A Ready that waits for the log.
  struct Unpersisted {
    RegionId region;
    raft::AfterPersist after;
    uint64_t last_index;
  };

  void Process(Replica* replica, MonotonicTime now);
  void TakeReady(Replica* replica, MonotonicTime now);
  void ProvideSnapshot(const Replica& replica);
  void SubmitLog(MonotonicTime now);
  void OnLogWritten(std::vector<Unpersisted> readies, LogWritten written);
  void SubmitApply(MonotonicTime now);
  void OnApplied(ApplyTask* task, MonotonicTime committed, MonotonicTime applied);
  void SendOne(Peer* peer, eraftpb::Message message);
  bool HeldBackByDisk(const Peer& peer, const raft_serverpb::RaftMessage& message) const;
  size_t MaxBacklogBytes() const { return context_.ShareOf(context_.config->max_inbox_bytes / 2); }
  bool HasApplyBudget() const { return apply_backlog_.bytes() + task_bytes_ < MaxBacklogBytes(); }

  ShardContext& context_;
  ReplicaSet& replicas_;
  Listener& listener_;
  Backlog log_backlog_;
  Backlog apply_backlog_;
  std::vector<RegionId> waiting_for_budget_;

  // Collected during a round, and empty between rounds.
  std::vector<Replica*> pass_;
  raftlog::LogBatch log_batch_;
  bool must_sync_ = false;
  std::vector<Unpersisted> unpersisted_;
  std::vector<ApplyTask> tasks_;
  size_t task_bytes_ = 0;
};

}  // namespace tikv::server
