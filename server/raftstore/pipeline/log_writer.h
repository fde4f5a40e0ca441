// LogWriter: the only writer of a store's Raft log.
#pragma once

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
class LogWriter {
 public:
  // `context` and `strand` must outlive the writer, and the strand be stopped before it goes.
  LogWriter(const PipelineContext* context, TaskRunner* strand)
      : context_(*context), strand_(strand) {}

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
  void WriteGroup();

  const PipelineContext& context_;
  TaskRunner* const strand_;
  // On the strand.
  std::vector<Job> group_;
  bool failed_ = false;
};

}  // namespace tikv::server
