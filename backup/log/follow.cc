#include "backup/log/follow.h"

#include "backup/cluster/source_checks.h"
#include "backup/log/forgotten_role.h"
#include "backup/log/handover.h"
#include "backup/log/log_lineage.h"
#include "backup/log/log_upkeep.h"
#include "backup/log/piece_builder.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

constexpr Duration kLongestPause = std::chrono::seconds(10);

// Finding out where the cluster stands must not be given up, since writes may be paused.
absl::StatusOr<std::optional<Tenure>> Settle(ClusterLink* cluster, Repository* repository,
                                             Progress* progress) {
  for (;; cluster->threads().Sleep(std::chrono::milliseconds(500))) {
    auto tenure = Demotion(cluster, repository).Settle("the primary's writer was interrupted");
    const absl::Status& status = tenure.status();
    if (!absl::IsUnavailable(status) && !absl::IsDeadlineExceeded(status) &&
        !absl::IsCancelled(status))
      return tenure;
    progress->Note(fmt::format("retrying: {}", Message(status)));
  }
}

// Writes the log of one generation, in attempts.  Each finds its start, records, and may hand over.
// Any failure ends an attempt, and the next one starts from what the bucket and PD have.
class LogWriter {
 public:
  LogWriter(ClusterLink* cluster, Repository* repository, const FollowOptions* options,
            Progress* progress, const Tenure& tenure)
      : cluster_(*cluster),
        repository_(*repository),
        options_(*options),
        progress_(*progress),
        tenure_(tenure) {}

  absl::Status Run() {
    RETURN_IF_ERROR(CheckSetUp());
    RETURN_IF_ERROR(store_.Claim());
    HandoverListener listener(&cluster_, &handshake_);
    for (;; pause_ = std::min(2 * pause_, kLongestPause)) {
      absl::Status status = Attempt(&listener);
      // A rollback that it has found also ends the watch.
      if (absl::Status appended = append_.Join(); absl::IsOutOfRange(appended))
        status = std::move(appended);
      // A handover of the run that has taken over is not this one's to cancel.
      if (absl::IsAborted(status) &&
          repository_.catalog().CheckNotPromoted(tenure_.folder, tenure_.generation).ok()) {
        if (store_.WasRemoved()) upkeep_.PublishLoss();
        return status;
      }
      ASSIGN_OR_RETURN(const std::optional<Tenure> tenure,
                       Settle(&cluster_, &repository_, &progress_));
      if (!tenure) return absl::OkStatus();
      if (absl::IsAborted(status) || (!has_written_ && !absl::IsUnavailable(status))) return status;
      progress_.Note(fmt::format("retrying: {}", Message(status)));
      cluster_.threads().Sleep(pause_);
    }
  }

 private:
  // Before the claim, so that a mistaken command does not end a good run.
  absl::Status CheckSetUp() {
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
    if (index.End() == 0 || (lineage_.begin_ts() == 0 && tenure_.generation == 0))
      return absl::OkStatus();
    const Manifest last{.name = "log", .key_check = index.pieces().back().key_check};
    const bool ends_encryption = !last.key_check.empty() && repository_.KeyCheck().empty();
    if (repository_.CheckKey(last).ok() && (!ends_encryption || options_.backup.allow_plain))
      return absl::OkStatus();
    return FailedPrecondition(
        "the log has another encryption key. To change it, pass the old one with "
        "--previous-encryption-key-file, and --allow-plain if there is no old or no new one");
  }

  absl::Status Attempt(HandoverListener* listener) {
    RETURN_IF_ERROR(store_.CheckClaim());
    RETURN_IF_ERROR(FindStart());
    const protocol::HistoryEpoch epoch = lineage_.Epoch();
    ASSIGN_OR_RETURN(const auto feed,
                     cluster_.port().OpenFeed({.from = position_,
                                               .all_keyspaces = true,
                                               .memory_bytes = repository_.memory_limit() / 8,
                                               .spill_dir = options_.spill_dir,
                                               .spill_bytes = options_.spill_bytes,
                                               .epoch = epoch.id}));
    progress_.Note(fmt::format("following cluster {} from {}", cluster_.id(), TimeText(position_)));
    Recording recording{
        *feed,
        {&cluster_,
         &repository_,
         &options_.backup,
         &progress_,
         tenure_.folder,
         {.from_ts = position_, .generation = tenure_.generation, .epoch = epoch.Encode()}},
        clock_.Now(),
        clock_.Now()};
    for (;;) {
      RETURN_IF_ERROR(Record(&recording));
      if (const auto request = listener->Take()) return HandOver(*request, epoch.id, &recording);
    }
  }

  // ---- the start ----

  absl::Status FindStart() {
    RETURN_IF_ERROR(lineage_.Load());
    ASSIGN_OR_RETURN(const LogIndex index, store_.List());
    position_ = std::max({index.End(), lineage_.begin_ts(), tenure_.start.ts});
    if (position_ == 0) return BeginWithBackup();
    absl::Status resumed = must_begin_.ok() ? HoldGc() : must_begin_;
    const bool is_first = lineage_.begin_ts() == 0 && position_ == tenure_.start.ts;
    if (resumed.ok())
      resumed =
          is_first ? lineage_.Begin(position_, tenure_.start.epoch) : lineage_.Resume(position_);
    if (!absl::IsOutOfRange(resumed)) return resumed;
    progress_.Warn(fmt::format("the log ends at {}, and begins anew with a backup: {}",
                               TimeText(position_), Message(resumed)));
    RETURN_IF_ERROR(WarnOfMissedPromotion());
    RETURN_IF_ERROR(cluster_.RaiseTimestamp(position_));  // Or there might be no gap.
    return BeginWithBackup();
  }

  // The backups from now on lack what PD has lost, and a switchover would spread that loss.
  absl::Status WarnOfMissedPromotion() {
    ASSIGN_OR_RETURN(const bool missed, HasMissedTenure(&cluster_, tenure_, position_));
    if (missed)
      progress_.Warn("PD has missed this cluster's promotion. " + AdviceOnEtcdKeys(position_));
    return absl::OkStatus();
  }

  absl::Status BeginWithBackup() {
    RETURN_IF_ERROR(CheckNotForgottenStandby(&cluster_, &repository_, tenure_));
    ASSIGN_OR_RETURN(const Manifest backup,
                     CreateOrResume(fmt::format("log-start-{}", position_), &cluster_, &repository_,
                                    options_.backup, &progress_));
    position_ = backup.ts;
    RETURN_IF_ERROR(store_.CheckClaim());
    RETURN_IF_ERROR(lineage_.Begin(backup.ts, backup.history));
    must_begin_ = absl::OkStatus();
    return HoldGc();
  }

  absl::Status HoldGc() {
    const Duration ttl = options_.backup.hold_gc;
    renew_hold_at_ = clock_.Now() + std::min(ttl / 8, kLongestPause);
    return cluster_.HoldGc(protocol::kLogGcHolder, position_, ttl);
  }

  // ---- recording ----

  struct Recording {
    ChangeFeed& feed;
    PieceBuilder builder;
    MonotonicTime piece_due;
    MonotonicTime last_event;
    uint64_t last_ts = UINT64_MAX;  // A piece ends as soon as it has this.
  };

  // Takes the events of a moment.  While one piece is being written, the next one grows.
  absl::Status Record(Recording* r) {
    if (!append_.running()) RETURN_IF_ERROR(append_.Join());
    ASSIGN_OR_RETURN(const std::vector<WatchEvent> events, NextEvents(r));
    for (const WatchEvent& event : events) {
      if (event.kind != WatchEvent::Kind::kProgress) {
        RETURN_IF_ERROR(r->builder.Add(event));
        continue;
      }
      const bool is_due =
          !append_.running() && (r->builder.IsLarge() || clock_.Now() >= r->piece_due);
      if (event.timestamp > r->builder.from_ts() && (is_due || event.timestamp >= r->last_ts))
        RETURN_IF_ERROR(EndPiece(r, event.timestamp));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::vector<WatchEvent>> NextEvents(Recording* r) {
    auto events = r->feed.Next(std::chrono::milliseconds(250));
    if (absl::IsResourceExhausted(events.status()) || absl::IsOutOfRange(events.status())) {
      // Another watch would fail too, and a gap is better than no log.
      must_begin_ = absl::OutOfRangeError(events.status().message());
      return absl::UnavailableError(must_begin_.message());
    }
    if (events.ok() && events->empty()) {
      if (clock_.Now() - r->last_event < kLongestPause) return events;
      RETURN_IF_ERROR(store_.CheckClaim());
      const std::string obstacle = r->feed.Obstacle();
      progress_.Note(fmt::format("the log stands at {}: {}", TimeText(r->builder.from_ts()),
                                 obstacle.empty() ? "waiting for the stores or PD" : obstacle));
    }
    r->last_event = clock_.Now();
    return events;
  }

  absl::Status EndPiece(Recording* r, uint64_t ts) {
    if (r->last_ts == UINT64_MAX) {
      ASSIGN_OR_RETURN(const DemotionState demotion, Demotion::Read(&cluster_));
      if (demotion.under_way()) {
        RETURN_IF_ERROR(store_.CheckClaim());
        return Unavailable("an earlier run has begun a handover");
      }
    }
    r->piece_due = std::max(r->piece_due + options_.interval, clock_.Now() + options_.interval / 2);
    r->piece_due = std::min(r->piece_due, clock_.Now() + options_.interval);  // After large pieces.
    ASSIGN_OR_RETURN(BuiltPiece built, r->builder.Finish(ts));
    RETURN_IF_ERROR(append_.Join());
    append_.Start([this, built = std::move(built)]() mutable { return Append(std::move(built)); });
    return absl::OkStatus();
  }

  absl::Status Append(BuiltPiece built) {
    CHECK_EQ(built.piece.from_ts, position_) << "the log would have a hole";
    RETURN_IF_ERROR(store_.CheckClaim());
    RETURN_IF_ERROR(built.AwaitUploads());
    RETURN_IF_ERROR(lineage_.Extend(built.piece));
    RETURN_IF_ERROR(store_.Write(built.piece));
    position_ = built.piece.to_ts;
    pause_ = kFirstPause;
    has_written_ = true;
    RETURN_IF_ERROR(lineage_.Publish());
    upkeep_.OnPiece();
    return clock_.Now() >= renew_hold_at_ ? HoldGc() : absl::OkStatus();
  }

  // ---- the end ----

  absl::Status HandOver(const HandoverRequest& request, const std::string& epoch, Recording* r) {
    RETURN_IF_ERROR(store_.CheckClaim());
    const auto finish_log =
        [&](uint64_t ts, absl::FunctionRef<absl::Status()> check) -> absl::StatusOr<uint64_t> {
      for (r->last_ts = ts; r->builder.from_ts() < ts;) {
        RETURN_IF_ERROR(check());
        RETURN_IF_ERROR(Record(r));
      }
      RETURN_IF_ERROR(append_.Join());
      return position_;
    };
    const absl::Status status =
        Handover(&cluster_, &repository_, tenure_, request, options_.backup, &progress_)
            .Run(epoch, finish_log);
    return Unavailable("the switchover was cancelled{}{}", status.ok() ? "" : ": ",
                       Message(status));
  }

  static constexpr Duration kFirstPause = std::chrono::milliseconds(200);

  ClusterLink& cluster_;
  Repository& repository_;
  const FollowOptions& options_;
  Progress& progress_;
  const Tenure tenure_;
  Clock& clock_ = cluster_.clock();
  LogStore store_{&repository_, tenure_.folder, tenure_.generation};
  Handshake handshake_{&repository_, tenure_.folder, tenure_.generation};
  absl::Status must_begin_;  // Why no watch can catch up from the log's end.

  // While append_ runs, only it uses these.
  LogLineage lineage_{&cluster_, repository_.Id(), repository_.writer_id(), tenure_.generation};
  LogUpkeep upkeep_{&cluster_, &repository_, &options_, &progress_, tenure_};
  uint64_t position_ = 0;
  bool has_written_ = false;
  MonotonicTime renew_hold_at_;
  Duration pause_ = kFirstPause;
  BackgroundJob append_{&cluster_.threads(), "log-append"};
};

}  // namespace

absl::Status WriteLog(ClusterLink* cluster, Repository* repository, const FollowOptions& options,
                      Progress* progress) {
  if (!cluster->is_current())
    return FailedPrecondition(
        "a continuous backup needs the cluster format of 0.2.0; see `tikv-ctl format`");
  ASSIGN_OR_RETURN(const std::optional<Tenure> tenure,
                   Demotion(cluster, repository).Settle("the primary's writer has restarted"));
  return tenure ? LogWriter(cluster, repository, &options, progress, *tenure).Run()
                : absl::OkStatus();
}

}  // namespace tikv::client
