#include "backup/log/follow.h"

#include "backup/cluster/source_checks.h"
#include "backup/log/log_lineage.h"
#include "backup/log/log_upkeep.h"
#include "backup/log/piece_builder.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

constexpr Duration kLongestPause = std::chrono::seconds(10);

// Any failure ends an attempt, and the next one starts from what the bucket and PD have.
class LogWriter {
 public:
  LogWriter(ClusterLink* cluster, Repository* repository, const FollowOptions* options,
            Progress* progress)
      : cluster_(*cluster), repository_(*repository), options_(*options), progress_(*progress) {}

  absl::Status Run() {
    RETURN_IF_ERROR(CheckSetUp());
    RETURN_IF_ERROR(store_.Claim());
    for (;; pause_ = std::min(2 * pause_, kLongestPause)) {
      absl::Status status = Attempt();
      if (absl::IsAborted(status) || (pieces_ == 0 && !absl::IsUnavailable(status))) return status;
      progress_.Note(fmt::format("retrying: {}", Message(status)));
      cluster_.threads().Sleep(pause_);
    }
  }

 private:
  // Before the claim, so that a mistaken command does not end a good run.
  absl::Status CheckSetUp() {
    if (!cluster_.is_current())
      return FailedPrecondition(
          "a continuous backup needs the cluster format of 0.2.0; see `tikv-ctl format`");
    ASSIGN_OR_RETURN(const auto parts, ChooseParts(&cluster_, options_.backup.only));
    if (parts.front() != kTxnPart)
      return FailedPrecondition(
          "raw data has no versions, so only transactional data can be followed, and there is "
          "none: commit a transaction first, or pass --only txn");
    if (parts.size() > 1)
      progress_.Note("the log has only transactional data; raw data is in the backups");
    ASSIGN_OR_RETURN(const LogIndex index, store_.List());
    RETURN_IF_ERROR(lineage_.Load());
    RETURN_IF_ERROR(lineage_.CheckNoOtherLog());
    if (index.End() == 0 || lineage_.begin_ts() == 0) return absl::OkStatus();
    const Manifest last{.name = "log", .key_check = index.pieces().back().key_check};
    const bool ends_encryption = !last.key_check.empty() && repository_.KeyCheck().empty();
    if (repository_.CheckKey(last).ok() && (!ends_encryption || options_.backup.allow_plain))
      return absl::OkStatus();
    return FailedPrecondition(
        "the log has another encryption key. To change it, pass the old one with "
        "--previous-encryption-key-file, and --allow-plain if there is no old or no new one");
  }

  absl::Status Attempt() {
    RETURN_IF_ERROR(store_.CheckClaim());
    RETURN_IF_ERROR(lineage_.Load());
    ASSIGN_OR_RETURN(const LogIndex index, store_.List());
    position_ = std::max(index.End(), lineage_.begin_ts());
    RETURN_IF_ERROR(position_ == 0 ? Begin() : ResumeOrBegin());
    ASSIGN_OR_RETURN(
        const auto watcher,
        cluster_.port().OpenFeed(
            {.from = position_, .all_keyspaces = true, .spill_dir = options_.spill_dir}));
    progress_.Note(fmt::format("following cluster {} from {}", cluster_.id(), TimeText(position_)));
    return Record(watcher.get());
  }

  absl::Status ResumeOrBegin() {
    absl::Status resumed = must_begin_.ok() ? HoldGc() : must_begin_;
    if (resumed.ok()) resumed = lineage_.Resume(position_);
    if (!absl::IsOutOfRange(resumed)) return resumed;
    progress_.Warn(fmt::format("the log ends at {}, and a standby cannot follow beyond that: {}",
                               TimeText(position_), Message(resumed)));
    RETURN_IF_ERROR(cluster_.RaiseTimestamp(position_));  // Or there might be no gap.
    return Begin();
  }

  absl::Status Begin() {
    ASSIGN_OR_RETURN(const Manifest backup,
                     CreateOrResume(fmt::format("log-start-{}", position_), &cluster_, &repository_,
                                    options_.backup, &progress_));
    position_ = backup.ts;
    RETURN_IF_ERROR(store_.CheckClaim());
    RETURN_IF_ERROR(lineage_.Begin(backup));
    must_begin_ = absl::OkStatus();
    return HoldGc();
  }

  absl::Status HoldGc() {
    const Duration ttl = options_.backup.hold_gc;
    renew_hold_at_ = clock_.Now() + std::min(ttl / 8, kLongestPause);
    return cluster_.HoldGc(protocol::kLogGcHolder, position_, ttl);
  }

  absl::Status Record(ChangeFeed* watcher) {
    PieceBuilder builder(&cluster_, &repository_, &options_.backup, &progress_, position_);
    for (MonotonicTime due = clock_.Now();;) {
      const auto events = watcher->Next(std::chrono::seconds(10));
      if (absl::IsResourceExhausted(events.status()) || absl::IsOutOfRange(events.status())) {
        // Another watch would fail too, and a gap is better than no log.
        must_begin_ = absl::OutOfRangeError(events.status().message());
        return absl::UnavailableError(must_begin_.message());
      }
      RETURN_IF_ERROR(events.status());
      if (events->empty()) {
        RETURN_IF_ERROR(store_.CheckClaim());
        progress_.Note(
            fmt::format("the log stands at {}: {}", TimeText(position_), watcher->Obstacle()));
      }
      for (const WatchEvent& event : *events) {
        if (event.kind != WatchEvent::Kind::kProgress) {
          RETURN_IF_ERROR(builder.Add(event));
        } else if (event.timestamp > position_ && (builder.IsLarge() || clock_.Now() >= due)) {
          due = std::max(due + options_.interval, clock_.Now() + options_.interval / 2);
          ASSIGN_OR_RETURN(const LogPiece piece, builder.Finish(event.timestamp));
          RETURN_IF_ERROR(Append(piece));
        }
      }
    }
  }

  absl::Status Append(const LogPiece& piece) {
    RETURN_IF_ERROR(store_.CheckClaim());
    RETURN_IF_ERROR(lineage_.Extend(piece));
    RETURN_IF_ERROR(store_.Write(piece));
    position_ = piece.to_ts;
    pause_ = kFirstPause;
    if (pieces_++ % LogIndex::kFanIn == 0) upkeep_.Request();
    RETURN_IF_ERROR(lineage_.Publish());
    return clock_.Now() >= renew_hold_at_ ? HoldGc() : absl::OkStatus();
  }

  static constexpr Duration kFirstPause = std::chrono::milliseconds(200);

  ClusterLink& cluster_;
  Repository& repository_;
  const FollowOptions& options_;
  Progress& progress_;
  Clock& clock_ = cluster_.clock();
  LogStore store_{&repository_, cluster_.id()};
  LogLineage lineage_{&cluster_, repository_.Id(), repository_.writer_id()};
  LogUpkeep upkeep_{&cluster_, &repository_, &options_, &progress_};
  uint64_t position_ = 0;
  uint64_t pieces_ = 0;  // That this run has written.
  MonotonicTime renew_hold_at_;
  Duration pause_ = kFirstPause;
  absl::Status must_begin_;  // Why no watch can catch up from the log's end.
};

}  // namespace

absl::Status FollowCluster(ClusterLink* cluster, Repository* repository,
                           const FollowOptions& options, Progress* progress) {
  return LogWriter(cluster, repository, &options, progress).Run();
}

}  // namespace tikv::client
