// Beginning segments and retiring them.
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/raftlog/raft_log_impl.h"

namespace tikv::raftlog {
namespace {

constexpr uint64_t kItemBytes = 64;  // About what an item takes beside its bytes.

// What the group holds beside entries; more than `limit` stands for any larger sum.
uint64_t BytesOf(const Group& group, bool with_entries, uint64_t limit) {
  uint64_t bytes = kItemBytes;
  for (const auto& [key, value] : group.values) {
    bytes += kItemBytes + key.size() + value.bytes.size();
  }
  if (!with_entries || group.entry_count() == 0) return bytes;
  for (uint64_t index = group.first_index(); index <= group.last_index(); ++index) {
    bytes += kItemBytes + group.entry(index).size;
    if (bytes > limit) break;
  }
  return bytes;
}

// A group has few other records, but each of them would keep a whole segment from being reused.
// Said again they replace the old ones; where its entries stand does not matter.
void AppendRecords(GroupId id, const Group& group, LogBatch* batch) {
  if (group.truncated_segment != 0) {
    batch->CompactTo(id, group.truncated_index, group.truncated_term);
  }
  if (group.hard_state_segment != 0) batch->SetHardState(id, group.hard_state);
  for (const auto& [key, value] : group.values) batch->Put(id, key, value.bytes);
}

// Everything the group has, such that replaying it first of all rebuilds the group.
absl::Status AppendImage(GroupId id, const Group& group, const RaftLog& log, LogBatch* batch) {
  batch->RemoveGroup(id);
  AppendRecords(id, group, batch);
  if (group.entry_count() == 0) return absl::OkStatus();
  return log.Read(id, group.first_index(), group.last_index() + 1, UINT64_MAX,
                  [&](uint64_t index, uint64_t term, std::string_view data) {
                    batch->AppendEntry(id, index, term, data);
                  });
}

}  // namespace

absl::Status RaftLog::Impl::EnsureRoom(uint64_t bytes) {
  const bool fits = end_ + bytes <= active().file_size;
  if (fits && !BUGGIFY("raftlog: an early new segment")) return absl::OkStatus();
  const MonotonicTime begin = Now();
  // The next segment vouches for this one's end.
  RETURN_IF_ERROR(SyncActive());
  RETURN_IF_ERROR(StartSegment(bytes));
  if (options_.observer != nullptr) options_.observer->OnRotated(Now() - begin);
  return absl::OkStatus();
}

// On failure nothing changed but perhaps a spare file.
absl::Status RaftLog::Impl::StartSegment(uint64_t bytes) {
  Segment segment;
  segment.sequence = segments_.empty() ? 1 : active().sequence + 1;
  segment.header = {.sequence = segment.sequence, .salt = random_.Next(), .previous_end = end_};
  const uint64_t size = std::max(options_.segment_bytes, AlignToSector(kFirstRecord + bytes));
  const std::string spare = spare_paths_.empty() ? "" : spare_paths_.back();
  absl::Status s = CreateSegment(fs_, options_.dir, spare, size, &segment);
  if (!s.ok()) {
    // Renamed but not synced: after a crash it may be there, after another try it would be twice.
    if (fs_->Exists(segment.path)) return Fail(s);
    // Give back what a full disk granted in part; without a spare the file is only temporary.
    if (spare.empty()) {
      fs_->Remove(JoinPath(options_.dir, SpareName(segment.sequence))).IgnoreError();
    }
    return Annotate(s, "raft log");
  }
  if (!spare.empty()) spare_paths_.pop_back();
  end_ = durable_end_ = kFirstRecord;
  std::lock_guard lock(mutex_);
  stats_.spare_segments = spare_paths_.size();
  segments_.emplace(segment.sequence, std::move(segment));
  return absl::OkStatus();
}

// Removes segments from the front as long as no group needs them.
absl::Status RaftLog::Impl::DropDeadSegments() {
  uint32_t needed = active().sequence;
  {
    std::lock_guard lock(mutex_);
    for (const auto& [id, group] : index_.groups()) {
      needed = std::min(needed, group.OldestSegment());
    }
  }
  // What makes the old segments dead must be durable before they go.
  if (segments_.begin()->first < needed) RETURN_IF_ERROR(SyncActive());
  while (segments_.begin()->first < needed) {
    Segment dead;
    {
      std::lock_guard lock(mutex_);
      dead = std::move(segments_.begin()->second);
      segments_.erase(segments_.begin());
    }
    const bool keep =
        spare_paths_.size() < options_.spare_segments && dead.file_size == options_.segment_bytes;
    const std::string spare = JoinPath(options_.dir, SpareName(dead.sequence));
    absl::Status s = keep ? fs_->Rename(dead.path, spare) : fs_->Remove(dead.path);
    // One by one and durable: a hole in the sequence always means damage.
    if (s.ok()) s = fs_->SyncDir(options_.dir);
    if (!s.ok()) return Fail(s);
    if (keep) spare_paths_.push_back(spare);
  }
  std::lock_guard lock(mutex_);
  stats_.spare_segments = spare_paths_.size();
  return absl::OkStatus();
}

// Gives up segments that nothing needs, and those that little needs: that little is written again.
absl::Status RaftLog::Impl::Clean(const RaftLog& log) {
  RETURN_IF_ERROR(DropDeadSegments());
  // A segment costs a sixteenth of itself at most, so that these copies remain a trifle of what is
  // written; the sooner a file is used again the better, for a new one is dearer to sync.
  const uint64_t little = options_.segment_bytes / 16;
  while (segments_.size() > 2 && MovableBytes(little) <= little) {
    const uint32_t oldest = segments_.begin()->first;
    RETURN_IF_ERROR(MoveOldest(log));
    if (segments_.begin()->first == oldest) break;
  }
  if (segments_.size() <= options_.max_segments) return absl::OkStatus();
  // The longer the log has become, the dearer a copy is worth it.  What many groups need is left to
  // their owner (OlderThan): writing all of it again would hold up everybody.
  const uint64_t worth = (segments_.size() - options_.max_segments) * options_.segment_bytes / 8;
  return MovableBytes(worth) <= worth ? MoveOldest(log) : absl::OkStatus();
}

// What MoveOldest would write; some number above `limit` when it is more than that.
uint64_t RaftLog::Impl::MovableBytes(uint64_t limit) const {
  const uint32_t oldest = segments_.begin()->first;
  uint64_t bytes = 0;
  std::lock_guard lock(mutex_);
  for (const auto& [id, group] : index_.groups()) {
    if (group.OldestSegment() != oldest) continue;
    bytes += BytesOf(group, group.OldestEntrySegment() == oldest, limit);
    if (bytes > limit) break;
  }
  return bytes;
}

// Writes what lives in the oldest segment once more, at the front of the log.
absl::Status RaftLog::Impl::MoveOldest(const RaftLog& log) {
  PROBE("raftlog: moves what lives in the oldest segment");
  const uint32_t oldest = segments_.begin()->first;
  LogBatch batch;
  for (const GroupId id : Ids()) {
    const Group& group = *index_.Find(id);  // Only we change it.
    if (group.OldestSegment() != oldest) continue;
    if (group.OldestEntrySegment() != oldest) {
      AppendRecords(id, group, &batch);
    } else {
      RETURN_IF_ERROR(AppendImage(id, group, log, &batch));
    }
    // Each image is whole within one record; small ones share.
    if (batch.byte_size() >= kMaxReadBytes) RETURN_IF_ERROR(WriteImages(&batch));
  }
  if (!batch.empty()) RETURN_IF_ERROR(WriteImages(&batch));
  return DropDeadSegments();
}

absl::Status RaftLog::Impl::WriteImages(LogBatch* batch) {
  const uint64_t bytes = batch->byte_size();
  RETURN_IF_ERROR(WriteRecord(batch));
  if (options_.observer != nullptr) options_.observer->OnRewritten(bytes);
  std::lock_guard lock(mutex_);
  stats_.rewritten_bytes += bytes;
  return absl::OkStatus();
}

}  // namespace tikv::raftlog
