// Beginning segments and retiring them.
#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "lib/base/status.h"
#include "lib/encryption/key_ring.h"
#include "lib/raftlog/raft_log_impl.h"

namespace tikv::raftlog {
namespace {

// What is rewritten in one record (see Pin::cost).  Readers wait while that record is indexed.
constexpr uint64_t kRewriteStepCost = 128 << 10;
// A group is read from disk and rewritten in one piece, while appends wait.  One that is larger
// holds a follower's backlog, which its owner will drop.
constexpr uint64_t kLargestRewrite = 5 << 20;
// Each costs a sync of the folder, during which no write is acknowledged.
constexpr uint32_t kDropsPerAppend = 2;

}  // namespace

absl::Status RaftLog::Impl::EnsureRoom(uint64_t bytes) {
  if (HasRoom(bytes) && !BUGGIFY("raftlog: an early new segment")) return absl::OkStatus();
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
  absl::Status s = CreateSegment(fs_, options_, spare, size, &segment);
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
  needs_new_segment_ = false;
  const WriterLock lock(&mutex_);
  stats_.spare_segments = spare_paths_.size();
  const uint32_t sequence = segment.sequence;
  segments_.emplace(sequence, std::make_shared<Segment>(std::move(segment)));
  return absl::OkStatus();
}

// Removes segments from the front as long as no group needs them, but no more than `most`.
// Returns whether dead ones are left.
absl::StatusOr<bool> RaftLog::Impl::DropDeadSegments(uint32_t most) {
  uint32_t needed = active().sequence;
  {
    const ReaderLock lock(&mutex_);
    needed = std::min(needed, index_.OldestNeeded());
  }
  CHECK_GE(needed, segments_.begin()->first) << "a segment in use was retired";
  // What makes the old segments dead must be durable before they go.
  if (segments_.begin()->first < needed) RETURN_IF_ERROR(SyncActive());
  for (; most > 0 && segments_.begin()->first < needed; --most) {
    std::shared_ptr<Segment> dead;
    {
      const WriterLock lock(&mutex_);
      dead = std::move(segments_.begin()->second);
      segments_.erase(segments_.begin());
      stats_.retired_bytes += dead->file_size;
    }
    absl::Status s = fs_->Rename(dead->path, JoinPath(options_.dir, SpareName(dead->sequence)));
    // One by one and durable: a hole in the sequence always means damage.
    if (s.ok()) s = fs_->SyncDir(options_.dir);
    if (!s.ok()) return Fail(s);
    // A file that is pinned or being read must not be overwritten.  Nobody new can find it now.
    if (dead.use_count() > 1) {
      retired_.push_back(std::move(dead));
    } else {
      RETURN_IF_ERROR(Recycle(std::move(dead)));
    }
  }
  return segments_.begin()->first < needed;
}

// Pins go in bursts.  Unless `all` is set, segments wait here until the spares run out,
// because a new file is slower to sync than a reused one.
absl::Status RaftLog::Impl::RecycleRetired(bool all) {
  constexpr size_t kMostWaiting = 64;
  all |= retired_.size() > kMostWaiting;
  for (auto it = retired_.begin(); it != retired_.end() && (all || spare_paths_.empty());) {
    if (it->use_count() > 1) {
      ++it;
      continue;
    }
    std::shared_ptr<Segment> dead = std::move(*it);
    it = retired_.erase(it);
    RETURN_IF_ERROR(Recycle(std::move(dead)));
  }
  return absl::OkStatus();
}

// Keeps the file as a spare, or deletes it.
absl::Status RaftLog::Impl::Recycle(std::shared_ptr<Segment> dead) {
  const std::string path = JoinPath(options_.dir, SpareName(dead->sequence));
  const uint64_t bytes = dead->file_size;
  const bool old_plaintext =
      options_.keys != nullptr && options_.keys->encrypts() && dead->header.key_tag.empty();
  if (!old_plaintext && spare_paths_.size() < options_.spare_segments &&
      bytes == options_.segment_bytes) {
    spare_paths_.insert(spare_paths_.begin(), path);  // The oldest is overwritten first.
  } else {
    if (const absl::Status s = fs_->Remove(path); !s.ok()) return Fail(s);
    if (options_.closer != nullptr) options_.closer->Post([dead = std::move(dead)] {});
  }
  const WriterLock lock(&mutex_);
  stats_.retired_bytes -= bytes;
  stats_.spare_segments = spare_paths_.size();
  return absl::OkStatus();
}

// Each segment that callers fill pays for rewriting a quarter of one.  Without that limit, a long
// log with little garbage would be rewritten over and over and never get shorter.
void RaftLog::Impl::EarnRewriteCredit(uint64_t segments) {
  const uint64_t each = options_.segment_bytes / 4;
  rewrite_credit_ = std::min(rewrite_credit_ + segments * each, segments_.size() * each);
}

// Gives up segments that nothing needs, and those that little needs: that little is written again.
// Stops once the rewriting has cost `budget` and at least one step, so that the caller's next batch
// does not wait for 100,000 groups; emptying_ then tells the next Append to go on.
absl::Status RaftLog::Impl::Clean(uint64_t budget) {
  budget = std::max(budget, kRewriteStepCost);
  for (uint64_t spent = 0;;) {
    ASSIGN_OR_RETURN(const bool more_dead, DropDeadSegments(kDropsPerAppend));
    const uint32_t oldest = segments_.begin()->first;
    if (more_dead) {
      emptying_ = oldest;
      return absl::OkStatus();
    }
    if (emptying_ != oldest) emptying_ = IsWorthEmptying(oldest) ? oldest : 0;
    if (emptying_ == 0 || spent >= budget) return absl::OkStatus();
    ASSIGN_OR_RETURN(const uint64_t cost, RewriteSome(oldest));
    if (cost == 0) {
      emptying_ = 0;
      return absl::OkStatus();
    }
    spent += cost;
    rewrite_credit_ -= std::min(rewrite_credit_, cost);
  }
}

bool RaftLog::Impl::IsWorthEmptying(uint32_t segment) const {
  if (segments_.size() <= 2) return false;
  const ReaderLock lock(&mutex_);
  const uint64_t cost = index_.CostToFree(segment);
  // A segment costs a sixteenth of itself at most, so that these copies remain a trifle of what is
  // written; the sooner a file is used again the better, for a new one is dearer to sync.
  if (cost <= options_.segment_bytes / 16) return true;
  if (segments_.size() <= options_.max_segments) return false;
  // The longer the log has become, the dearer a copy is worth it.  What many groups need is left to
  // their owner (OlderThan).
  const uint64_t worth = (segments_.size() - options_.max_segments) * options_.segment_bytes / 8;
  return cost <= std::min(worth, rewrite_credit_);
}

// Writes some of what pins `segment` once more, as one record.  Returns the cost, or 0 if the next
// group is too large.
absl::StatusOr<uint64_t> RaftLog::Impl::RewriteSome(uint32_t segment) {
  PROBE("raftlog: moves what lives in the oldest segment");
  CHECK_LT(segment, active().sequence);
  LogBatch batch;
  LogIndex::Pinning groups;
  {
    const ReaderLock lock(&mutex_);
    groups = index_.GroupsPinning(segment, kRewriteStepCost);
    if (groups.cost > kLargestRewrite && !groups.by_entries.empty()) return 0;
    for (const GroupId id : groups.by_metadata_only) index_.Find(id)->RestateMetadata(id, &batch);
  }
  for (const GroupId id : groups.by_entries) RETURN_IF_ERROR(AddImage(id, &batch));
  CHECK(!batch.empty()) << "segment " << segment << " is dead and should have been retired";
  const uint64_t bytes = batch.byte_size();
  RETURN_IF_ERROR(WriteRecord(&batch));
  if (options_.observer != nullptr) options_.observer->OnRewritten(bytes);
  const WriterLock lock(&mutex_);
  stats_.rewritten_bytes += bytes;
  return groups.cost;
}

// Adds everything the group has, such that replaying it first of all rebuilds the group.  It goes
// into one record, so neither a reader nor a crash finds the group removed.
absl::Status RaftLog::Impl::AddImage(GroupId id, LogBatch* batch) const {
  uint64_t low = 0, high = 0;
  {
    const ReaderLock lock(&mutex_);
    const Group* group = index_.Find(id);
    CHECK(group != nullptr) << "only the appending thread removes groups";
    batch->RemoveGroup(id);
    group->RestateMetadata(id, batch);
    low = group->first_index();
    high = group->last_index() + 1;
  }
  return Read(id, low, high, UINT64_MAX, [&](uint64_t index, uint64_t term, std::string_view data) {
    batch->AppendEntry(id, index, term, data);
  });
}

}  // namespace tikv::raftlog
