// Answering from the index, the cache and the files.
#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/raftlog/raft_log_impl.h"

namespace tikv::raftlog {
namespace {

// Entries are fetched with one read if they span no more than this,
constexpr uint64_t kMaxReadBytes = 1 << 20;
// and no more than this lies between one and the next.
constexpr uint64_t kMaxReadGap = 16 << 10;
// OlderThan lets the appender in after this many groups.
constexpr size_t kGroupsPerScan = 1024;

// The end of the entries from `low` on that fit in `max_bytes`; the first always fits.
uint64_t EndWithin(const Group& group, uint64_t low, uint64_t high, uint64_t max_bytes) {
  uint64_t end = low + 1;
  for (uint64_t bytes = group.entry(low).size; end < high; ++end) {
    bytes += group.entry(end).size;
    if (bytes > max_bytes) break;
  }
  return end;
}

}  // namespace

// A read that needs the disk.  It is planned under the mutex and run without, and gives the entries
// as they were when it was planned, even if they have been replaced, compacted or moved since.
class RaftLog::Impl::DiskRead {
 public:
  explicit DiskRead(uint64_t first_index) : next_index_(first_index) {}

  // Entries are added in order.  Those in memory are the newest, so they come last.
  void AddOnDisk(const EntryRef& ref, const std::shared_ptr<Segment>& segment) {
    CHECK(in_memory_.empty()) << "the cache holds the tail of the log";
    if (runs_.empty() || !runs_.back().CanTake(ref)) runs_.push_back({segment, {}});
    runs_.back().entries.push_back(ref);
    ++on_disk_count_;
  }
  void AddInMemory(const EntryRef& ref, std::string_view data) {
    in_memory_.push_back(ref);
    copied_.append(data);
  }
  uint64_t on_disk_count() const { return on_disk_count_; }

  absl::Status Visit(EntryVisitor visit) {
    for (const Run& run : runs_) RETURN_IF_ERROR(VisitRun(run, visit));
    std::string_view rest = copied_;
    for (const EntryRef& ref : in_memory_) {
      visit(next_index_++, ref.term, rest.substr(0, ref.size));
      rest.remove_prefix(ref.size);
    }
    return absl::OkStatus();
  }

 private:
  // Entries that stand close together in one file.
  struct Run {
    uint64_t begin() const { return entries.front().offset; }
    uint64_t end() const { return uint64_t{entries.back().offset} + entries.back().size; }
    bool CanTake(const EntryRef& ref) const {
      return ref.segment == segment->sequence && ref.offset - end() <= kMaxReadGap &&
             uint64_t{ref.offset} + ref.size - begin() <= kMaxReadBytes;
    }

    std::shared_ptr<const Segment> segment;  // Keeps the file from being reused.
    std::vector<EntryRef> entries;
  };

  absl::Status VisitRun(const Run& run, EntryVisitor visit) {
    buffer_.resize(run.end() - run.begin());
    ASSIGN_OR_RETURN(const size_t n,
                     run.segment->file->ReadAt(run.begin(), buffer_.data(), buffer_.size()));
    for (const EntryRef& ref : run.entries) {
      const uint64_t from = ref.offset - run.begin();
      const std::string_view data =
          from + ref.size <= n ? std::string_view(buffer_).substr(from, ref.size) : "";
      if (data.size() != ref.size || EntryChecksum(data) != ref.checksum) {
        return DataLoss("raft log {} is damaged at offset {}: entry {} does not match its checksum",
                        run.segment->path, ref.offset, next_index_);
      }
      visit(next_index_++, ref.term, data);
    }
    return absl::OkStatus();
  }

  uint64_t next_index_;
  std::vector<Run> runs_;
  uint64_t on_disk_count_ = 0;
  std::vector<EntryRef> in_memory_;
  std::string copied_;  // The data of in_memory_.
  std::string buffer_;
};

absl::StatusOr<uint64_t> RaftLog::Impl::Term(GroupId id, uint64_t index) const {
  const ReaderLock lock(&mutex_);
  const Group* group = index_.Find(id);
  if (group == nullptr) {
    if (index == 0) return uint64_t{0};
    return NotFound("raft log has no group {}", id);
  }
  if (index == group->truncated_index()) return group->truncated_term();
  if (index < group->truncated_index()) return OutOfRange("entry {} is compacted", index);
  if (index > group->last_index()) {
    return NotFound("entry {} is beyond the last, {}", index, group->last_index());
  }
  return group->entry(index).term;
}

// Null when the entry is only on disk.
std::string_view RaftLog::Impl::InMemory(const EntryRef& ref) const {
  if (!unwritten_.empty() && ref.segment == active().sequence && ref.offset > unwritten_offset_) {
    return unwritten_.substr(ref.offset - unwritten_offset_, ref.size);
  }
  return cache_.Find(ref.segment, ref.offset, ref.size);
}

bool RaftLog::Impl::IsCached(GroupId id, uint64_t index) const {
  const ReaderLock lock(&mutex_);
  const Group* group = index_.Find(id);
  if (group == nullptr || index < group->first_index() || index > group->last_index()) return true;
  return InMemory(group->entry(index)).data() != nullptr;
}

std::optional<PinnedEntry> RaftLog::Impl::PinEntry(GroupId id, uint64_t index,
                                                   uint64_t term) const {
  const ReaderLock lock(&mutex_);
  const Group* group = index_.Find(id);
  if (group == nullptr || index < group->first_index() || index > group->last_index())
    return std::nullopt;
  const EntryRef& ref = group->entry(index);
  // Even an entry that was durable may just have been moved by cleaning.
  const uint64_t end = (uint64_t{ref.segment} << 32) + ref.offset + ref.size;
  if (ref.term != term || end > durable_place_) return std::nullopt;
  const std::shared_ptr<Segment>& segment = segments_.at(ref.segment);
  return PinnedEntry{
      {ref.segment, ref.offset, ref.size, ref.checksum}, segment, segment->file_size};
}

// The group, if it has the entries [low, high).
absl::StatusOr<const Group*> RaftLog::Impl::FindRange(GroupId id, uint64_t low,
                                                      uint64_t high) const {
  RETURN_IF_ERROR(failed_);
  const Group* group = index_.Find(id);
  if (group == nullptr) return NotFound("raft log has no group {}", id);
  if (low < group->first_index()) {
    return OutOfRange("group {}: entry {} is compacted, the first is {}", id, low,
                      group->first_index());
  }
  if (high > group->last_index() + 1) {
    return NotFound("group {}: entry {} is beyond the last, {}", id, high - 1, group->last_index());
  }
  return group;
}

absl::Status RaftLog::Impl::Read(GroupId id, uint64_t low, uint64_t high, uint64_t max_bytes,
                                 EntryVisitor visit) const {
  std::optional<DiskRead> read;  // Outlives the lock: it may be the last owner of a file.
  {
    const ReaderLock lock(&mutex_);
    ASSIGN_OR_RETURN(const Group* group, FindRange(id, low, high));
    if (low >= high) return absl::OkStatus();
    high = EndWithin(*group, low, high, max_bytes);
    for (uint64_t index = low; index < high; ++index) {
      const EntryRef& ref = group->entry(index);
      const std::string_view data = InMemory(ref);
      if (data.data() == nullptr) {
        if (!read) read.emplace(index);
        read->AddOnDisk(ref, segments_.at(ref.segment));
      } else if (read) {
        read->AddInMemory(ref, data);
      } else {
        visit(index, ref.term, data);
      }
    }
  }
  const uint64_t misses = read ? read->on_disk_count() : 0;
  cache_hits_.fetch_add(high - low - misses, std::memory_order_relaxed);
  if (!read) return absl::OkStatus();
  cache_misses_.fetch_add(misses, std::memory_order_relaxed);
  return read->Visit(visit);
}

std::vector<GroupId> RaftLog::Impl::Ids() const {
  std::vector<GroupId> ids;
  {
    const ReaderLock lock(&mutex_);
    ids = index_.Ids();
  }
  std::sort(ids.begin(), ids.end());
  return ids;
}

// The oldest segment within the last `bytes` of the log, or else the active one.
uint32_t RaftLog::Impl::OldestWithin(uint64_t bytes) const {
  const ReaderLock lock(&mutex_);
  uint32_t oldest = active().sequence;
  uint64_t size = 0;
  for (auto it = segments_.rbegin(); it != segments_.rend(); ++it) {
    size += it->second->file_size;
    if (size > bytes) break;
    oldest = it->first;
  }
  return oldest;
}

std::vector<std::pair<GroupId, uint64_t>> RaftLog::Impl::OlderThan(uint64_t bytes) const {
  const uint32_t kept = OldestWithin(bytes);
  std::vector<std::pair<GroupId, uint64_t>> out;
  LogIndex::Cursor cursor;
  for (bool more = true; more;) {
    const ReaderLock lock(&mutex_);
    more = index_.ScanEntriesBefore(kept, kGroupsPerScan, &cursor, &out);
  }
  std::sort(out.begin(), out.end());
  const auto same_group = [](const auto& a, const auto& b) { return a.first == b.first; };
  out.erase(std::unique(out.begin(), out.end(), same_group), out.end());
  return out;
}

LogStats RaftLog::Impl::Stats() const {
  const ReaderLock lock(&mutex_);
  LogStats stats = stats_;
  stats.durable_position = durable_place_;
  stats.groups = index_.group_count();
  stats.entries = index_.entry_count();
  stats.segments = segments_.size();
  for (const auto& [sequence, segment] : segments_) stats.disk_bytes += segment->file_size;
  stats.cache_bytes = cache_.bytes();
  stats.evicted_bytes = cache_.evicted_bytes();
  stats.synced_batches = synced_batches_.load(std::memory_order_relaxed);
  stats.cache_hits = cache_hits_.load(std::memory_order_relaxed);
  stats.cache_misses = cache_misses_.load(std::memory_order_relaxed);
  return stats;
}

}  // namespace tikv::raftlog
