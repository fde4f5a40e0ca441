#include "server/raftstore/pipeline/log_writer.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"

namespace tikv::server {

void LogWriter::Append(raftlog::LogBatch batch, bool sync, TaskRunner* reply_to,
                       Callback<LogWritten> done) {
  CHECK((reply_to == nullptr) == (done == nullptr));
  Job job{std::move(batch), sync, reply_to, std::move(done), context_.clock->Now()};
  strand_->Post([this, job = std::move(job)]() mutable {
    if (failed_) return;
    group_.push_back(std::move(job));
    // It runs after the batches that are queued by now have joined the group.
    if (group_.size() == 1) strand_->Post([this] { WriteGroup(); });
  });
}

void LogWriter::WriteGroup() {
  CHECK(!group_.empty());
  raftlog::LogBatch& batch = group_.front().batch;
  bool sync = false;
  for (Job& job : group_) {
    sync |= job.sync;
    if (&job.batch == &batch) continue;
    PROBE("log writer: batches share a write");
    batch.Append(job.batch);
    job.batch.Clear();
  }
  const size_t bytes = batch.byte_size();
  const bool writes = sync || !batch.empty();
  const MonotonicTime begin = context_.clock->Now();
  if (const absl::Status s = writes ? context_.log->Append(&batch, sync) : absl::OkStatus();
      !s.ok()) {
    failed_ = true;
    return context_.fatal(Annotate(s, "raft log"));
  }
  const MonotonicTime end = context_.clock->Now();
  if (writes) {
    context_.metrics->ObserveLogWrite(begin - group_.front().submitted, end - begin, bytes, sync);
  }
  for (Job& job : group_) {
    if (job.done == nullptr) continue;
    job.reply_to->Post([done = std::move(job.done),
                        written = LogWritten{begin, end, std::move(job.batch)}]() mutable {
      std::move(done)(std::move(written));
    });
  }
  group_.clear();
}

}  // namespace tikv::server
