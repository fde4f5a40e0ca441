#include "backup/standby/standby.h"

#include "backup/repository/catalog_choice.h"
#include "backup/restore/restore.h"
#include "backup/standby/standby_applier.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

constexpr Duration kPollInterval = std::chrono::milliseconds(500);

bool MayPass(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         absl::IsResourceExhausted(status);
}

class Standby {
 public:
  Standby(ClusterLink* cluster, Repository* repository, const StandbyOptions* options,
          Progress* progress)
      : cluster_(*cluster), options_(*options), progress_(*progress), repository_(*repository) {}

  absl::Status Follow() {
    RETURN_IF_ERROR(Open());
    if (state().promoting) return absl::OkStatus();
    absl::Status status = IsFollowing() ? Resume() : Fill();
    if (status.ok()) status = KeepUp();
    return ReadClaim().ok() && state().promoting ? absl::OkStatus() : status;
  }

  absl::StatusOr<RestoreState> Promote() {
    RETURN_IF_ERROR(Open());
    if (!state().standby || state().aborted)
      return FailedPrecondition("the cluster is not a standby");
    if (state().position == 0)
      return FailedPrecondition(
          "the standby has not loaded its first backup; run `tikv-ctl standby follow`");
    if (!state().warnings.empty()) progress_.Warn(state().warnings);
    if (!state().sealed) RETURN_IF_ERROR(ApplyRest());
    if (!state().finished) RETURN_IF_ERROR(claim_->Finish());
    return state();
  }

 private:
  RestoreState& state() { return claim_->state(); }
  bool IsFollowing() { return state().position != 0 && !state().aborted; }

  absl::Status Open() {
    if (!cluster_.is_current())
      return FailedPrecondition(
          "a standby needs the cluster format of 0.2.0; see `tikv-ctl format`");
    return ReadClaim();
  }

  absl::Status ReadClaim() {
    ASSIGN_OR_RETURN(claim_, RestoreClaim::Read(&cluster_, RestoreClaim::Scope::kWhole));
    return absl::OkStatus();
  }

  absl::Status Fill() {
    const bool resumes = state().standby && state().loading();
    CatalogChoice choice{options_.cluster_id};
    if (resumes) choice.cluster_id = std::to_string(state().source);
    ASSIGN_OR_RETURN(Catalog catalog, ChooseCatalog(&repository_, choice));
    if (catalog.cluster_id == cluster_.id())
      return InvalidArgument("these are this cluster's own backups; --pd must name the standby");
    if (catalog.log.End() == 0)
      return FailedPrecondition("{} has no log of cluster {}: run `tikv-ctl backup follow` there",
                                repository_.Url(), catalog.cluster_id);
    if (resumes) catalog.DropAfter(state().backup_ts, state().ts);
    RestoreOptions options{
        .request = repository_.Url(), .rate_limit = options_.rate_limit, .standby = true};
    if (options_.without_access || (resumes && state().without_access))
      options.access = AccessChoice::kSkip;
    ASSIGN_OR_RETURN(options.source,
                     catalog.ChooseWithLog(resumes ? state().log_ts : catalog.log.End(), ""));
    if (const Manifest* raw = options.source.raw;
        raw != nullptr && raw->parts.at(kRawPart).size > 0)
      progress_.Warn(
          fmt::format("raw data is not followed, and stays as of {}", TimeText(raw->ts)));
    return Restore(&cluster_, &repository_, &*claim_, options, &progress_).status();
  }

  absl::Status Resume() {
    if (!options_.cluster_id.empty() && options_.cluster_id != std::to_string(state().source))
      return InvalidArgument("this is a standby of cluster {}", state().source);
    RETURN_IF_ERROR(CheckReadable());
    return TakeOver(/*promoting=*/false);
  }

  // The run that has the claim changes it every few seconds, which makes an attempt fail.
  absl::Status TakeOver(bool promoting) {
    constexpr int kAttempts = 10;
    for (int attempt = 1;; ++attempt) {
      RETURN_IF_ERROR(ReadClaim());
      if (!IsFollowing() || state().sealed || (state().promoting && !promoting))
        return Aborted("another run has taken over");
      state().promoting = promoting;
      state().without_access |= options_.without_access;
      absl::Status taken = claim_->Acquire(RestoreState(state()), absl::OkStatus);
      if (!absl::IsAborted(taken) || attempt == kAttempts) return taken;
    }
  }

  // With the pieces from the position on.  A log that ends earlier is another one.
  absl::StatusOr<LogIndex> List() {
    const uint64_t position = state().position;
    for (int attempt = 0; attempt < 3; ++attempt) {  // A listing may miss what is being merged.
      ASSIGN_OR_RETURN(LogIndex index, catalog_.LoadLog(state().source, position));
      if (index.Reach(position) > position || index.End() == position) return index;
    }
    return FailedPrecondition(
        "{} has no log of cluster {} that goes on from {}. If the URL is right, the log has "
        "expired "
        "or has a gap: make a new standby, or promote this one with --detach",
        repository_.Url(), state().source, TimeText(position));
  }

  // A wrong URL or key must not end the run that is following.
  absl::Status CheckReadable() {
    ASSIGN_OR_RETURN(const LogIndex index, List());
    for (const PieceId& piece :
         index.Within(std::min(state().position, index.End() - 1), index.End()))
      RETURN_IF_ERROR(repository_.CheckKey({.name = "log", .key_check = piece.key_check}));
    return absl::OkStatus();
  }

  absl::Status KeepUp() {
    progress_.Note(fmt::format("following the log of cluster {} from {}", state().source,
                               TimeText(state().position)));
    const uint64_t token = state().token;
    StandbyApplier applier = NewApplier();
    const auto poll = [&]() -> absl::Status {
      RETURN_IF_ERROR(ReadClaim());  // After a failure, only PD knows what was saved.
      if (state().token != token) return Aborted("another run has taken over");
      RETURN_IF_ERROR(claim_->CheckHistory());
      ASSIGN_OR_RETURN(const LogIndex index, List());
      RETURN_IF_ERROR(applier.AdvanceTo(index, index.Reach(state().position)));
      return index.AtLimit() ? OwnPromotion().status() : absl::OkStatus();
    };
    for (;; cluster_.threads().Sleep(kPollInterval)) {
      absl::Status status = poll();
      if (status.ok()) continue;
      if (!MayPass(status)) return status;
      progress_.Note(fmt::format("retrying: {}", Message(status)));
    }
  }

  StandbyApplier NewApplier() {
    return {&cluster_, &repository_, &*claim_, options_.rate_limit, &progress_};
  }

  absl::Status ApplyRest() {
    uint64_t marked = 0;
    if (!options_.detach) {
      ASSIGN_OR_RETURN(marked, EndPrimarysLog());
    }
    RETURN_IF_ERROR(TakeOver(/*promoting=*/true));
    if (!options_.detach) RETURN_IF_ERROR(OwnPromotion().status());
    // The last run may have read further before it saw the mark.
    const uint64_t end = std::max({marked, state().position, state().pending_ts});
    if (!options_.detach && end > marked)
      RETURN_IF_ERROR(catalog_.WritePromotion(state().source, {cluster_.id(), end}));
    if (end > state().position) {
      ASSIGN_OR_RETURN(const LogIndex index, List());
      RETURN_IF_ERROR(NewApplier().AdvanceTo(index, end));
    }
    if (state().position != end)
      return DataLoss("the log lacks the commits up to {}", TimeText(end));
    progress_.Warn(state().pending_deletions);
    WarnOfInexact(state().inexact, &progress_);
    state().warnings = progress_.Warnings();
    state().ts = end;
    return cluster_.RaiseTimestamp(end);
  }

  // FailedPrecondition if the bucket has another standby's.
  absl::StatusOr<Promotion> OwnPromotion() {
    ASSIGN_OR_RETURN(const Promotion found, catalog_.ReadPromotion(state().source));
    if (found.successor == 0 || found.successor == cluster_.id()) return found;
    return FailedPrecondition(
        "the log has ended, because cluster {} was promoted: make a new standby of that one, or "
        "promote this one with --detach",
        found.successor);
  }

  // Returns where.
  absl::StatusOr<uint64_t> EndPrimarysLog() {
    const uint64_t source = state().source;
    ASSIGN_OR_RETURN(const Promotion earlier, OwnPromotion());
    if (earlier.successor != 0) return earlier.ts;
    RETURN_IF_ERROR(CheckReadable());
    ASSIGN_OR_RETURN(const LogIndex index, AwaitLastCommits());
    const uint64_t end = index.Reach(state().position);
    if (end < index.End())
      return FailedPrecondition(
          "the log has a gap after {}: restore it to reach {}, or promote with --detach",
          TimeText(end), TimeText(index.End()));
    ASSIGN_OR_RETURN(auto latest, catalog_.Latest(source));
    if (const uint64_t newest = latest[kTxnPart].ts; newest > end)
      progress_.Warn(
          fmt::format("the standby cannot follow beyond {}, but a restore would reach {}",
                      TimeText(end), TimeText(newest)));
    RETURN_IF_ERROR(OwnPromotion().status());
    RETURN_IF_ERROR(catalog_.WritePromotion(source, {cluster_.id(), end}));
    return end;
  }

  // If the primary is alive, its log soon has all that was committed before this call.  Its
  // timestamps may be ahead of this clock, so the log must also grow by more than its usual lag.
  absl::StatusOr<LogIndex> AwaitLastCommits() {
    constexpr Duration kUsualLag = std::chrono::seconds(4), kSilence = std::chrono::seconds(6);
    constexpr Duration kPatience = std::chrono::seconds(15);
    ASSIGN_OR_RETURN(LogIndex index, List());
    const auto end = [&index] {
      return WallTime() + std::chrono::milliseconds(PhysicalMs(index.End()));
    };
    const WallTime wanted = std::max(cluster_.clock().Wall(), end() + kUsualLag);
    const MonotonicTime begin = cluster_.clock().Now();
    for (MonotonicTime grown = begin; end() <= wanted;) {
      if (cluster_.clock().Now() > std::min(grown + kSilence, begin + kPatience)) {
        progress_.Warn(fmt::format("the log ends at {}; later commits of the old primary are lost",
                                   TimeText(index.End())));
        break;
      }
      cluster_.threads().Sleep(kPollInterval);
      const uint64_t before = index.End();
      ASSIGN_OR_RETURN(index, List());
      if (index.End() > before) grown = cluster_.clock().Now();
    }
    return index;
  }

  ClusterLink& cluster_;
  const StandbyOptions& options_;
  Progress& progress_;
  Repository& repository_;
  CatalogStore& catalog_ = repository_.catalog();
  std::optional<RestoreClaim> claim_;  // Keeps its address when it is read again.
};

}  // namespace

absl::Status FollowLog(ClusterLink* cluster, Repository* repository, const StandbyOptions& options,
                       Progress* progress) {
  return Standby(cluster, repository, &options, progress).Follow();
}

absl::StatusOr<RestoreState> PromoteStandby(ClusterLink* cluster, Repository* repository,
                                            const StandbyOptions& options, Progress* progress) {
  return Standby(cluster, repository, &options, progress).Promote();
}

}  // namespace tikv::client
