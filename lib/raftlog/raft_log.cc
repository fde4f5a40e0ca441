#include "lib/raftlog/raft_log.h"

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/raftlog/raft_log_impl.h"
#include "lib/raftlog/recovery.h"

namespace tikv::raftlog {

absl::Status RaftLog::Impl::Open() {
  RETURN_IF_ERROR(fs_->CreateDirs(options_.dir));
  ASSIGN_OR_RETURN(lock_, fs_->Lock(JoinPath(options_.dir, "LOCK")));
  ASSIGN_OR_RETURN(Recovered recovered, Recover(fs_, options_));
  for (auto& [sequence, segment] : recovered.segments) {
    segments_.emplace(sequence, std::make_shared<Segment>(std::move(segment)));
  }
  spare_paths_ = std::move(recovered.spare_paths);
  // Under encryption none is kept: they may hold plaintext from before it was on.
  const size_t kept = options_.keys != nullptr ? 0 : options_.spare_segments;
  for (; spare_paths_.size() > kept; spare_paths_.pop_back())
    RETURN_IF_ERROR(fs_->Remove(spare_paths_.back()));
  {
    const WriterLock lock(&mutex_);
    index_ = std::move(recovered.index);
    if (!segments_.empty())
      stats_.opened_position = (uint64_t{active().sequence} << 32) + recovered.end;
  }
  end_ = durable_end_ = recovered.end;
  // To write over a torn tail would use its part of the key stream twice.
  needs_new_segment_ = options_.keys != nullptr;
  if (segments_.empty()) RETURN_IF_ERROR(StartSegment(0));
  EarnRewriteCredit(segments_.size());
  return DropDeadSegments(UINT32_MAX).status();
}

// Whatever a failed write or sync left on disk, no later success can vouch for it.
absl::Status RaftLog::Impl::Fail(const absl::Status& cause) {
  const WriterLock lock(&mutex_);
  unwritten_ = {};
  failed_ = DataLoss("raft log {} has failed: {}", options_.dir, Message(cause));
  return failed_;
}

absl::Status RaftLog::Impl::Append(LogBatch* batch, bool sync) {
  RETURN_IF_ERROR(failed());
  const uint32_t segment_before = active().sequence;
  const uint64_t bytes = batch->byte_size();
  const bool idle = batch->empty();
  RETURN_IF_ERROR(RecycleRetired(/*all=*/idle));
  if (!idle) RETURN_IF_ERROR(WriteRecord(batch));
  if (sync) RETURN_IF_ERROR(SyncActive());
  if (active().sequence != segment_before) {
    EarnRewriteCredit(1);
  } else if (emptying_ == 0 && !idle) {
    return absl::OkStatus();
  }
  const MonotonicTime begin = Now();
  // The batch is written, whatever becomes of the cleaning: a disk too full for it is no failure.
  // It is tried again with the next segment.
  if (!Clean(bytes).ok()) emptying_ = 0;
  if (options_.observer != nullptr) options_.observer->OnPurged(Now() - begin);
  return failed();
}

absl::Status RaftLog::Impl::WriteRecord(LogBatch* batch) {
  std::string& record = batch->record_;
  if (record.size() > kMaxRecordSize) {
    return InvalidArgument("a raft log batch of {} bytes is too large", record.size());
  }
  RETURN_IF_ERROR(EnsureRoom(record.size()));
  return Write(batch);
}

// Append has to run while there is cleaning to do.
bool RaftLog::Impl::CanWrite(const LogBatch& batch) const {
  return !batch.empty() && emptying_ == 0 && HasRoom(batch.record_.size()) && failed().ok();
}

absl::Status RaftLog::Impl::Write(LogBatch* batch) {
  std::string& record = batch->record_;
  CHECK(HasRoom(record.size()));
  Segment& segment = active();
  const bool timed = options_.observer != nullptr && records_++ % UpkeepObserver::kTimedOneIn == 0;
  const MonotonicTime begin = timed ? Now() : MonotonicTime();
  SealRecord(&record, segment.header.salt, durable_end_);
  const MonotonicTime sealed = timed ? Now() : MonotonicTime();
  {
    // Visible before it is durable; a failure below ends the log, so nobody sees it vanish.
    const WriterLock lock(&mutex_);
    CHECK(index_.Apply(record, segment.sequence, end_, LogIndex::Mode::kLive));
    stats_.written_bytes += record.size();
    unwritten_ = record;
    unwritten_offset_ = end_;
  }
  if (timed) options_.observer->OnAppended(sealed - begin, Now() - sealed);
  const absl::Status written = segment.file->WriteAt(end_, record);
  if (!written.ok()) return Fail(written);
  appended_ = true;
  const uint64_t offset = end_;
  end_ += AlignToSector(record.size());
  const WriterLock lock(&mutex_);
  unwritten_ = {};
  cache_.Insert(segment.sequence, offset, std::move(record));
  record = cache_.TakeSpareBuffer();
  record.assign(kRecordHeaderSize, '\0');
  return absl::OkStatus();
}

absl::Status RaftLog::Impl::SyncActive() {
  const uint64_t end = end_;
  if (durable_end_ == end) return absl::OkStatus();
  absl::Status synced = active().file->SyncData();
  if (!synced.ok()) return Fail(synced);
  durable_end_ = end;
  durable_place_ = (uint64_t{active().sequence} << 32) + end;
  synced_batches_.fetch_add(1, std::memory_order_relaxed);
  return absl::OkStatus();
}

absl::Status RaftLog::Impl::Sync() {
  RETURN_IF_ERROR(failed());
  return SyncActive();
}

absl::Status RaftLog::Impl::Close() {
  RETURN_IF_ERROR(failed());
  RETURN_IF_ERROR(SyncActive());
  if (!appended_) return absl::OkStatus();
  appended_ = false;
  // An empty record whose durable end covers all others; without room for it the tail is as safe
  // as after a crash.
  std::string record(kRecordHeaderSize, '\0');
  if (end_ + record.size() > active().file_size) return absl::OkStatus();
  SealRecord(&record, active().header.salt, durable_end_);
  if (absl::Status s = active().file->WriteAt(end_, record); !s.ok()) return Fail(s);
  end_ += AlignToSector(record.size());
  return SyncActive();
}

RaftLog::RaftLog(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
RaftLog::~RaftLog() = default;

absl::StatusOr<std::unique_ptr<RaftLog>> RaftLog::Open(FileSystem* fs, Options options,
                                                       Random random) {
  // Places within a segment are 32-bit.
  if (options.segment_bytes < 4096 || options.segment_bytes > kMaxRecordSize) {
    return InvalidArgument("raft log segments of {} bytes: must be between 4KiB and 1GiB",
                           options.segment_bytes);
  }
  options.segment_bytes = AlignToSector(options.segment_bytes);
  options.max_segments = std::max(options.max_segments, 2u);
  auto impl = std::make_unique<Impl>(fs, std::move(options), random);
  RETURN_IF_ERROR(impl->Open());
  return std::unique_ptr<RaftLog>(new RaftLog(std::move(impl)));
}

absl::Status RaftLog::Append(LogBatch* batch, bool sync) { return impl_->Append(batch, sync); }
absl::Status RaftLog::Sync() { return impl_->Sync(); }
bool RaftLog::CanWrite(const LogBatch& batch) const { return impl_->CanWrite(batch); }
absl::Status RaftLog::Write(LogBatch* batch) { return impl_->Write(batch); }
absl::Status RaftLog::Close() { return impl_->Close(); }
std::vector<GroupId> RaftLog::Groups() const { return impl_->Ids(); }
std::vector<std::pair<GroupId, uint64_t>> RaftLog::OlderThan(uint64_t bytes) const {
  return impl_->OlderThan(bytes);
}
std::optional<PinnedEntry> RaftLog::PinEntry(GroupId group, uint64_t index, uint64_t term) const {
  return impl_->PinEntry(group, index, term);
}
LogStats RaftLog::Stats() const { return impl_->Stats(); }

bool RaftLog::Contains(GroupId group) const {
  return impl_->OfGroup(group, false, [](const Group&) { return true; });
}

HardState RaftLog::GetHardState(GroupId group) const {
  return impl_->OfGroup(group, HardState(), [](const Group& g) { return g.hard_state(); });
}

std::optional<std::string> RaftLog::Get(GroupId group, std::string_view key) const {
  using Answer = std::optional<std::string>;
  return impl_->OfGroup(group, Answer(), [key](const Group& g) {
    const std::optional<std::string_view> value = g.values().Find(key);
    return value ? Answer(*value) : Answer();
  });
}

uint64_t RaftLog::TruncatedIndex(GroupId group) const {
  return impl_->OfGroup(group, uint64_t{0}, [](const Group& g) { return g.truncated_index(); });
}

uint64_t RaftLog::LastIndex(GroupId group) const {
  return impl_->OfGroup(group, uint64_t{0}, [](const Group& g) { return g.last_index(); });
}

bool RaftLog::IsCached(GroupId group, uint64_t index) const {
  return impl_->IsCached(group, index);
}

uint64_t RaftLog::IndexBeforeLast(GroupId group, uint64_t bytes) const {
  return impl_->OfGroup(group, uint64_t{0}, [bytes](const Group& g) {
    uint64_t index = g.last_index();
    for (uint64_t taken = 0; index >= g.first_index(); --index) {
      taken += kItemCost + g.entry(index).size;
      if (taken > bytes) break;
    }
    return index;
  });
}

absl::StatusOr<uint64_t> RaftLog::Term(GroupId group, uint64_t index) const {
  return impl_->Term(group, index);
}

absl::Status RaftLog::Read(GroupId group, uint64_t low, uint64_t high, uint64_t max_bytes,
                           EntryVisitor visit) const {
  return impl_->Read(group, low, high, max_bytes, visit);
}

}  // namespace tikv::raftlog
