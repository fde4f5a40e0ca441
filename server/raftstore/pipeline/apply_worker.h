// ApplyWorker: writes committed entries and replicas' records to the engine.
#pragma once

#include <vector>

#include "lib/base/callback.h"
#include "lib/engine/write_batch.h"
#include "lib/env/executor.h"
#include "server/raftstore/apply/apply_task.h"
#include "server/raftstore/pipeline/context.h"
#include "server/raftstore/pipeline/log_writer.h"
#include "server/raftstore/pipeline/milestones.h"

namespace tikv::server {

// Keeps no state about regions, so shards give work to any worker.  Its methods are thread-safe and
// post `done` to `reply_to`.  After a failure nothing more is written or answered.
class ApplyWorker {
 public:
  // All pointers must outlive the worker, and `strand` be stopped before it goes.
  ApplyWorker(const PipelineContext* context, TaskRunner* strand, LogWriter* log_writer,
              Milestones milestones)
      : context_(*context), strand_(strand), log_writer_(log_writer), milestones_(milestones) {}

  // Applies all tasks with one engine write, which is synced only for splits and merges.
  void Apply(std::vector<ApplyTask> tasks, TaskRunner* reply_to,
             Callback<std::vector<ApplyTask>> done);
  // Writes the batch with a sync and a milestone: the store refuses to start should it be lost.
  void WriteDurably(engine::WriteBatch batch, TaskRunner* reply_to, Task done);

 private:
  absl::Status AddEntries(ApplyTask* task);
  absl::Status Ingest(const Applier& applier, std::string_view tables) const;
  void FinishEntries(std::vector<ApplyTask>* tasks);
  void AddChildren(const RegionSplit& split, ApplyTask* task);
  bool ReserveChild(const metapb::Region& child);
  bool Write(engine::WriteBatch* batch, bool durably);
  void Fail(const absl::Status& status);

  const PipelineContext& context_;
  TaskRunner* const strand_;
  LogWriter* const log_writer_;
  // On the strand.
  Milestones milestones_;
  engine::WriteBatch batch_;
  std::vector<CommittedCommands> commands_;    // Those in the batch.
  std::vector<engine::LoggedChanges> logged_;  // Those of them that the Raft log holds.
  bool failed_ = false;
};

}  // namespace tikv::server
