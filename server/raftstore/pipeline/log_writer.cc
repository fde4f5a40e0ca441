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
  strand_->Post([this, job = std::move(job)]() mutable { Join(std::move(job)); });
}

void LogWriter::Join(Job job) {
  if (failed_) return;
  group_.sync |= job.sync;
  if (!group_.jobs.empty()) {
    PROBE("log writer: batches share a write");
    group_.jobs.front().batch.Append(job.batch);
    job.batch.Clear();
  }
  group_.jobs.push_back(std::move(job));
  if (std::exchange(write_posted_, true)) return;
  // It runs after the batches that are queued by now have joined the group.
  strand_->Post([this] {
    write_posted_ = false;
    WriteGroup();
  });
}

void LogWriter::WriteGroup() {
  constexpr size_t kLargeGroupBytes = 32 << 10;
  if (failed_ || group_.jobs.empty()) return;
  raftlog::LogBatch& batch = group_.jobs.front().batch;
  group_.bytes = batch.byte_size();
  group_.begin = context_.clock->Now();
  if (syncer_ != nullptr && context_.log->CanWrite(batch) &&
      (group_.bytes >= kLargeGroupBytes || BUGGIFY("log writer: a small group counts as large"))) {
    if (Succeeded(context_.log->Write(&batch))) HandToSyncer();
  } else if (with_syncer_ == 0) {
    const bool writes = group_.sync || !batch.empty();
    if (!writes || Succeeded(context_.log->Append(&batch, group_.sync))) Answer(&group_, writes);
  }
}

void LogWriter::HandToSyncer() {
  if (with_syncer_++ > 0) PROBE("log writer: a write overlaps a sync");
  syncer_->Post([this, group = std::exchange(group_, {})]() mutable {
    unsynced_.push_back(std::move(group));
    if (unsynced_.size() == 1) syncer_->Post([this] { SyncGroups(); });
  });
}

void LogWriter::SyncGroups() {
  if (failed_ || !Succeeded(context_.log->Sync())) return;
  for (Group& group : unsynced_) Answer(&group, /*wrote=*/true);
  strand_->Post([this, synced = unsynced_.size()] {
    with_syncer_ -= synced;
    WriteGroup();
  });
  unsynced_.clear();
}

void LogWriter::Answer(Group* group, bool wrote) {
  const MonotonicTime begin = group->begin, end = context_.clock->Now();
  if (wrote) {
    context_.metrics->ObserveLogWrite(begin - group->jobs.front().submitted, end - begin,
                                      group->bytes, group->sync);
  }
  for (Job& job : group->jobs) {
    if (job.done == nullptr) continue;
    job.reply_to->Post([done = std::move(job.done),
                        written = LogWritten{begin, end, std::move(job.batch)}]() mutable {
      std::move(done)(std::move(written));
    });
  }
  group->jobs.clear();
  group->sync = false;
}

bool LogWriter::Succeeded(const absl::Status& status) {
  if (!status.ok() && !failed_.exchange(true)) context_.fatal(Annotate(status, "raft log"));
  return status.ok();
}

}  // namespace tikv::server
