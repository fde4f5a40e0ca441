#include "backup/standby/standby.h"

#include "backup/repository/catalog_choice.h"
#include "backup/restore/restore.h"
#include "backup/standby/standby_run.h"

namespace tikv::client {
namespace {

constexpr Duration kPollInterval = std::chrono::milliseconds(500);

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
    if (options_.reload && !state().fenced()) RETURN_IF_ERROR(ReloadIfReplaced());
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
    if (state().phase == RestorePhase::kPromoting) return absl::OkStatus();
    if (token_ != 0)
      return state().token == token_ ? KeepUp() : Aborted("another run has taken over");
    return state().follows() ? Resume() : Load(/*clear=*/false);
  }

  absl::Status ReloadIfReplaced() {
    ASSIGN_OR_RETURN(const Catalog catalog, ChooseCatalog(&repository_, {options_.cluster_id}));
    const bool replaced = catalog.succession.LastTenureOf(cluster_.id(), catalog.cluster_id) &&
                          catalog.succession.Primary(catalog.cluster_id) != cluster_.id();
    return replaced ? Load(/*clear=*/true) : absl::OkStatus();
  }

  absl::Status OnDeadEnd(const absl::Status& why) {
    if (!options_.reload)
      return FailedPrecondition(
          "the standby cannot go on: {}. Add --reload to delete its data and load it anew, or "
          "promote it with --detach",
          Message(why));
    progress_.Warn(fmt::format("loading the standby anew: {}", Message(why)));
    return Load(/*clear=*/true);
  }

  absl::Status Load(bool clear) {
    const bool resumes = state().standby && state().fenced() && !state().follows();
    ASSIGN_OR_RETURN(const Catalog catalog,
                     ChooseCatalog(&repository_, {resumes ? std::to_string(state().source)
                                                          : options_.cluster_id}));
    if (catalog.succession.Primary(catalog.cluster_id) == cluster_.id())
      return InvalidArgument("these are this cluster's own backups; --pd must name the standby");
    if (catalog.log.End() == 0)
      return FailedPrecondition("{} has no log of cluster {}: run `tikv-ctl backup follow` there",
                                repository_.Url(), catalog.cluster_id);
    RestoreOptions options{.request = repository_.Url(),
                           .rate_limit = options_.rate_limit,
                           .standby = true,
                           .clear = clear};
    if (options_.without_access || (state().standby && run_.standby().without_access))
      options.access = AccessChoice::kSkip;

    // The same choice as before, unless that was pruned or cut off by a promotion.
    Catalog earlier = catalog;
    earlier.DropAfter(state().backup_ts, state().ts);
    absl::StatusOr<RestoreSource> source = earlier.ChooseWithLog(state().log_ts, "");
    if (!resumes || !source.ok()) source = catalog.ChooseWithLog(catalog.log.End(), "");
    ASSIGN_OR_RETURN(options.source, source);
    Pin(catalog.cluster_id, options.source.point.ts, /*loading=*/true);
    const absl::Status loaded =
        Restore(&cluster_, &repository_, &run_.claim(), options, &progress_).status();
    if (!state().standby)
      repository_.catalog().Unpin(catalog.cluster_id, cluster_.id()).IgnoreError();
    return loaded.ok() ? BeginToFollow() : loaded;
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
  MonotonicTime upkeep_at_;
  uint64_t upkeep_position_ = 0;
};

// A former primary is this process's to keep up.  Any other standby has a run of its own.
absl::Status AwaitPromotion(ClusterLink* cluster, Repository* repository, Progress* progress) {
  ASSIGN_OR_RETURN(RestoreClaim claim, StandbyRun::ReadClaim(cluster));
  progress->Note("the cluster is a standby; it will write the log once it is promoted");
  if (claim.state().follows() && claim.standby().origin != StandbyOrigin::kBackup) {
    const absl::Status followed = FollowLog(cluster, repository, {}, progress);
    if (!absl::IsAborted(followed)) RETURN_IF_ERROR(followed);
  }
  for (const uint64_t began = claim.state().ts;; cluster->threads().Sleep(kPollInterval)) {
    absl::StatusOr<RestoreClaim> now = StandbyRun::ReadClaim(cluster);
    if (StandbyRun::MayPass(now.status())) continue;
    if (!now.ok() || !now->state().unfinished() || now->state().aborted() ||
        now->state().ts != began)
      return now.status();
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
