// LogWriter: the only writer of a store's Raft log.
#pragma once

#include <atomic>
#include <vector>

#include "lib/base/callback.h"
#include "lib/env/executor.h"
#include "server/raftstore/pipeline/context.h"

namespace tikv::server {

// The answer to LogWriter::Append.
struct LogWritten {
  MonotonicTime begin;
  MonotonicTime end;
  raftlog::LogBatch spare;  // The batch, emptied, so that its memory can be used again.
};

// Group commit: all batches that arrive while one write is under way share the next write and its
// fdatasync.  Batches reach the log, and are answered, in the order of their Append calls.  After a
// failure nothing more is written or answered.
//
// With a second strand, a large group is written while that one syncs the earlier groups.  A small
// group is not worth the handover: it waits for them, and is then written and synced in one go.
class LogWriter {
 public:
  // All must outlive the writer, and the strands be stopped before it goes.  `syncer` may be null.
  LogWriter(const PipelineContext* context, TaskRunner* strand, TaskRunner* syncer = nullptr)
      : context_(*context), strand_(strand), syncer_(syncer) {}

  // Thread-safe.  `done` is posted to `reply_to` when the log's readers see the batch and, with
  // `sync`, when it and all earlier ones are durable.  The batch may be empty; `done` may be null.
  void Append(raftlog::LogBatch batch, bool sync, TaskRunner* reply_to, Callback<LogWritten> done);

 private:
  struct Job {
    raftlog::LogBatch batch;
    bool sync;
    TaskRunner* reply_to;
    Callback<LogWritten> done;
    MonotonicTime submitted;
  };
  // Jobs that share a write.  The first one's batch holds all their items.
  struct Group {
    std::vector<Job> jobs;
    bool sync = false;
    size_t bytes = 0;
    MonotonicTime begin;
  };

  void Join(Job job);
  void WriteGroup();
  void HandToSyncer();
  void SyncGroups();
  void Answer(Group* group, bool wrote);
  bool Succeeded(const absl::Status& status);

  const PipelineContext& context_;
  TaskRunner* const strand_;
  TaskRunner* const syncer_;
  std::atomic<bool> failed_ = false;
  // On the strand.
  Group group_;
  bool write_posted_ = false;
  size_t with_syncer_ = 0;  // Groups.
  // On the syncer.
  std::vector<Group> unsynced_;
};

}  // namespace tikv::server
