#include "backup/standby/standby.h"

#include "backup/log/demotion.h"
#include "backup/log/forgotten_role.h"
#include "backup/repository/catalog_choice.h"
#include "backup/restore/restore.h"
#include "backup/standby/standby_run.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

constexpr Duration kPollInterval = std::chrono::milliseconds(500);

// Backups may go on while the log stands still.
absl::StatusOr<RestoreSource> ChooseNewest(const Catalog& catalog) {
  const Manifest* latest = catalog.LatestWith(kTxnPart, UINT64_MAX);
  if (latest != nullptr && latest->ts >= catalog.log.End()) {
    absl::StatusOr<RestoreSource> source = catalog.ChooseSource("", std::nullopt, "");
    if (source.ok() && source->has_txn) return source;
  }
  return catalog.ChooseWithLog(catalog.log.End(), "");
}

// The choice of an interrupted load.  Fails if that was pruned or cut off by a promotion.
absl::StatusOr<RestoreSource> ChooseAgain(Catalog* catalog, const RestoreState& load) {
  catalog->DropAfter(load.log_ts == 0 ? load.ts : load.backup_ts, load.ts);
  if (load.log_ts != 0) return catalog->ChooseWithLog(load.log_ts, "");
  catalog->log = {};
  return ChooseNewest(*catalog);
}

bool WasPrimary(const RestoreState& state) {
  return state.follows() && state.standby.value().origin != StandbyOrigin::kBackup;
}

// Takes one step after another, each by the phase that PD has.
class Follower {
 public:
  Follower(ClusterLink* cluster, Repository* repository, RestoreClaim claim,
           const StandbyOptions* options, Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        options_(*options),
        progress_(*progress),
        run_(cluster, repository, std::move(claim), options, progress) {}

  absl::Status Run() {
    if (!state().fenced()) RETURN_IF_ERROR(ReloadIfReplaced());
    for (;; cluster_.threads().Sleep(kPollInterval)) {
      absl::Status status = run_.Refresh();
      if (status.ok() && IsPromoted()) return status;
      if (status.ok()) status = Step();
      if (absl::IsOutOfRange(status)) status = OnDeadEnd(status);
      if (status.ok()) continue;
      if (has_followed_ && StandbyRun::MayPass(status)) {
        progress_.Note(fmt::format("retrying: {}", Message(status)));
      } else if (!run_.Refresh().ok() || !(IsPromoted() || PromotionHasIntervened())) {
        return status;
      }
    }
  }

 private:
  RestoreState& state() { return run_.state(); }
  bool IsPromoted() { return state().standby && state().sealed() && !state().aborted(); }
  bool PromotionHasIntervened() {
    return state().phase == RestorePhase::kPromoting ||
           (state().follows() && run_.standby().attempt != attempt_);
  }

  absl::Status Step() {
    if (PromotionHasIntervened()) {  // If it fails, this run goes on.
      attempt_ = run_.standby().attempt;
      token_ = 0;
    }
    const bool promoting = state().phase == RestorePhase::kPromoting;
    if (!std::exchange(awaits_promotion_, promoting) && promoting)
      progress_.Note("pausing for a promotion; if that is interrupted, repeat it or add --cancel");
    if (promoting) return absl::OkStatus();
    if (token_ != 0)
      return state().token == token_ ? KeepUp() : Aborted("another run has taken over");
    return state().follows() ? Resume() : Load(/*clear=*/false);
  }

  absl::Status ReloadIfReplaced() {
    ASSIGN_OR_RETURN(const DemotionState demotion, Demotion::Read(&cluster_));
    if (!options_.reload)
      return demotion.phase == DemotionPhase::kDeposed
                 ? FailedPrecondition(
                       "this cluster was replaced by its standby; --reload deletes its data and "
                       "makes it a standby")
                 : absl::OkStatus();
    ASSIGN_OR_RETURN(const Catalog catalog, ChooseCatalog(&repository_, {options_.cluster_id}));
    const Succession& succession = catalog.succession;
    const std::optional<uint64_t> generation =
        succession.LastTenureOf(cluster_.id(), catalog.cluster_id);
    if (!generation || succession.Primary(catalog.cluster_id) == cluster_.id())
      return absl::OkStatus();
    const Tenure tenure{.folder = catalog.cluster_id,
                        .generation = *generation,
                        .end = succession.promotions.at(*generation)};
    // It has a life of its own then, which a service that restarts must not end.
    ASSIGN_OR_RETURN(const bool separated, Demotion(&cluster_, &repository_).IsSeparated(tenure));
    if (separated) return absl::OkStatus();
    // A writer that finished this handover later would overwrite the state of the new standby.
    ASSIGN_OR_RETURN(const DemotionState latest, Demotion::Read(&cluster_));
    if (latest.phase == DemotionPhase::kOffered) {
      absl::Status settled =
          Demotion(&cluster_, &repository_).Settle("the primary is being reloaded").status();
      if (!absl::IsAborted(settled)) return settled;  // Unless it was deposed, it keeps its data.
    }
    ReleasePrimarysHolds(state().token);
    return Load(/*clear=*/true);
  }

  // Does nothing if another run has taken the cluster over since it had this token.
  void ReleasePrimarysHolds(uint64_t token) {
    ClusterLink unchanged = cluster_.WithClaim(token);
    unchanged.ReleaseGc(protocol::kLogGcHolder);
    unchanged.ReleaseGc(ChainHolder(repository_));
  }

  absl::Status OnDeadEnd(const absl::Status& why) {
    if (!options_.reload)
      return FailedPrecondition("the standby cannot go on: {}. {}", Message(why), kAdviceAtDeadEnd);
    progress_.Note(fmt::format("loading the standby anew: {}", Message(why)));
    return Load(/*clear=*/true);
  }

  absl::Status Load(bool clear) {
    const bool resumes = state().standby && state().fenced() && !state().follows();
    ASSIGN_OR_RETURN(Catalog catalog,
                     ChooseCatalog(&repository_, {resumes ? std::to_string(state().source)
                                                          : options_.cluster_id}));
    if (catalog.succession.Primary(catalog.cluster_id) == cluster_.id())
      return InvalidArgument("these are this cluster's own backups; --pd must name the standby");
    if (catalog.log.End() == 0)
      return FailedPrecondition(
          "{} has no log of cluster {}: run `tikv-ctl backup follow` there, and allow it a few "
          "seconds for its first piece",
          repository_.Url(), catalog.cluster_id);
    RestoreOptions options{.request = repository_.Url(),
                           .rate_limit = options_.rate_limit,
                           .standby = true,
                           .clear = clear};
    if (options_.without_access || (state().standby && run_.standby().without_access))
      options.access = AccessChoice::kSkip;

    // A run that prunes commits its backup first, and reads the pins then.  So it sees this pin, or
    // the second listing has its backup.
    Pin(catalog.cluster_id, /*ts=*/1, /*loading=*/true);
    const absl::Status loaded = [&]() -> absl::Status {
      ASSIGN_OR_RETURN(catalog, repository_.catalog().Load(catalog.cluster_id));
      Catalog earlier = catalog;
      absl::StatusOr<RestoreSource> source = ChooseAgain(&earlier, state());
      if (!resumes || !source.ok()) source = ChooseNewest(catalog);
      ASSIGN_OR_RETURN(options.source, source);
      Pin(catalog.cluster_id, options.source.point.ts, /*loading=*/true);
      return Restore(&cluster_, &repository_, &run_.claim(), options, &progress_).status();
    }();
    if (loaded.ok()) return BeginToFollow();
    CorrectPin(catalog.cluster_id);
    return loaded;
  }

  // After a failed load.  The cluster has one pin, and another run may have made it a standby
  // since.
  void CorrectPin(uint64_t folder) {
    absl::StatusOr<RestoreClaim> claim = StandbyRun::ReadClaim(&cluster_);
    if (!claim.ok()) return;
    const RestoreState& now = claim->state();
    if (!now.standby || !now.unfinished() || now.aborted() || now.source != folder) {
      repository_.catalog().Unpin(folder, cluster_.id()).IgnoreError();
    } else if (now.follows()) {
      Pin(folder, claim->standby().position, /*loading=*/false);
    }
  }

  absl::Status Resume() {
    RETURN_IF_ERROR(run_.CheckReadable());
    RETURN_IF_ERROR(run_.TakeOver([this] {
      return state().phase == RestorePhase::kFollowing ? absl::OkStatus()
                                                       : Aborted("a promotion has taken over");
    }));
    return BeginToFollow();
  }

  absl::Status BeginToFollow() {
    token_ = state().token;
    attempt_ = run_.standby().attempt;
    has_followed_ = true;
    upkeep_at_ = {};
    progress_.Note(fmt::format("following the log of cluster {} from {}", state().Primary(),
                               TimeText(run_.standby().position)));
    return absl::OkStatus();
  }

  absl::Status KeepUp() {
    RETURN_IF_ERROR(run_.claim().CheckHistory());
    RETURN_IF_ERROR(run_.Advance());
    if (cluster_.clock().Now() < upkeep_at_) return absl::OkStatus();
    upkeep_at_ = cluster_.clock().Now() + std::chrono::minutes(1);
    // A backup or a writer that stalled across the switchover may have set a GC hold since.
    if (WasPrimary(state())) ReleasePrimarysHolds(token_);
    const uint64_t position = run_.standby().position;
    Pin(state().source, position, /*loading=*/false);
    if (std::exchange(upkeep_position_, position) != position) return absl::OkStatus();
    // The log stands still, but increments may go on.
    RETURN_IF_ERROR(run_.CheckReadable());
    ASSIGN_OR_RETURN(auto latest, repository_.catalog().Latest(state().source));
    return latest[kTxnPart].ts > position ? run_.ApplyIncrements(UINT64_MAX).status()
                                          : absl::OkStatus();
  }

  void Pin(uint64_t folder, uint64_t ts, bool loading) {
    const absl::Status pinned = repository_.catalog().Pin(folder, cluster_.id(), ts, loading);
    if (!pinned.ok())
      progress_.Note(fmt::format(
          "pruning may remove what this standby needs, since it cannot write to the bucket: {}",
          Message(pinned)));
  }

  ClusterLink& cluster_;
  Repository& repository_;
  const StandbyOptions& options_;
  Progress& progress_;
  StandbyRun run_;
  uint64_t token_ = 0;   // Of the claim, if this run has acquired it,
  std::string attempt_;  // and the last attempt at a promotion before that.
  bool has_followed_ = false;
  bool awaits_promotion_ = false;
  MonotonicTime upkeep_at_;
  uint64_t upkeep_position_ = 0;
};

// A bucket that is away for a moment must not end a wait.
absl::Status CheckPromotionIfPossible(ClusterLink* cluster, Repository* repository) {
  const absl::Status checked = CheckRemembersPromotion(cluster, repository);
  return absl::IsFailedPrecondition(checked) ? checked : absl::OkStatus();
}

// After a recovery PD cannot tell whether the cluster is a standby, and a user who reads
// that it is may discard its data.  A folder that is not mounted has no promotions either.
absl::Status CheckIsStillStandby(ClusterLink* cluster, Repository* repository,
                                 const RestoreState& state) {
  ASSIGN_OR_RETURN(const bool was_recovered, WasRecoveredSince(cluster, state));
  if (!was_recovered) return CheckPromotionIfPossible(cluster, repository);
  absl::Status checked = ChooseCatalog(repository, {std::to_string(state.source)}).status();
  if (checked.ok()) {
    checked = CheckRemembersPromotion(cluster, repository);
    if (checked.ok()) checked = CheckRemembersOpening(cluster, state);
    if (checked.ok() || absl::IsFailedPrecondition(checked)) return checked;
  }
  return Annotate(checked,
                  "keep this cluster's data: PD may have missed its promotion in a recovery, and "
                  "only the backups and the stores can tell");
}

// Returns false once the cluster has stopped being this standby, and true once a former primary has
// been behind the log for `patience` without moving.
absl::StatusOr<bool> AwaitEndOrStall(ClusterLink* cluster, Repository* repository,
                                     RestoreState last, Duration patience) {
  constexpr Duration kCheckInterval = std::chrono::seconds(5);
  MonotonicTime checked = cluster->clock().Now();
  for (MonotonicTime moved = checked;; cluster->threads().Sleep(kPollInterval)) {
    absl::StatusOr<RestoreClaim> claim = StandbyRun::ReadClaim(cluster);
    if (StandbyRun::MayPass(claim.status())) continue;
    RETURN_IF_ERROR(claim.status());
    const RestoreState& state = claim->state();
    if (!state.unfinished() || state.aborted() || state.ts != last.ts) return false;
    if (std::exchange(last, state).Encode() != state.Encode()) moved = cluster->clock().Now();
    if (cluster->clock().Now() - std::max(moved, checked) >= kCheckInterval) {
      RETURN_IF_ERROR(CheckPromotionIfPossible(cluster, repository));
      checked = cluster->clock().Now();
    }
    if (!WasPrimary(state) || cluster->clock().Now() - moved < patience) continue;
    const uint64_t position = claim->standby().position;
    const absl::StatusOr<LogIndex> log = repository->catalog().LoadLog(state.source, position);
    if (log.ok() && log->End() > position) return true;
    moved = cluster->clock().Now();
  }
}

// A former primary is this process's to keep up, unless another run does it.  Any other standby has
// a run of its own.
absl::Status AwaitPromotion(ClusterLink* cluster, Repository* repository, Progress* progress) {
  ASSIGN_OR_RETURN(RestoreClaim claim, StandbyRun::ReadClaim(cluster));
  RETURN_IF_ERROR(CheckIsStillStandby(cluster, repository, claim.state()));
  progress->Note("the cluster is a standby; it will write the log once it is promoted");
  // The other run may only be slow, so it gets more time after each takeover.
  for (Duration patience = std::chrono::seconds(30);; patience *= 2) {
    if (WasPrimary(claim.state())) {
      const absl::Status followed = FollowLog(cluster, repository, {}, progress);
      // Each restart of this service takes over, so it leaves time for a run with --reload to
      // begin.
      if (absl::IsFailedPrecondition(followed)) cluster->threads().Sleep(std::chrono::seconds(5));
      if (!absl::IsAborted(followed)) RETURN_IF_ERROR(followed);
    }
    ASSIGN_OR_RETURN(const bool stalled,
                     AwaitEndOrStall(cluster, repository, claim.state(), patience));
    if (!stalled) return absl::OkStatus();
  }
}

}  // namespace

absl::Status FollowLog(ClusterLink* cluster, Repository* repository, const StandbyOptions& options,
                       Progress* progress) {
  ASSIGN_OR_RETURN(RestoreClaim claim, StandbyRun::ReadClaim(cluster));
  return Follower(cluster, repository, std::move(claim), &options, progress).Run();
}

absl::Status Replicate(ClusterLink* cluster, Repository* repository, const FollowOptions& options,
                       Progress* progress) {
  for (;;) {
    RETURN_IF_ERROR(WriteLog(cluster, repository, options, progress));
    RETURN_IF_ERROR(AwaitPromotion(cluster, repository, progress));
    ASSIGN_OR_RETURN(*cluster, cluster->Refreshed());
  }
}

}  // namespace tikv::client
