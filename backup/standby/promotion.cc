// PromoteStandby: the standby's side of repository/handshake.h.
#include "backup/log/demotion.h"
#include "backup/log/forgotten_role.h"
#include "backup/restore/restore.h"
#include "backup/standby/standby_run.h"
#include "backup/standby/unlogged_data.h"
#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/encryption/crypto.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

// 1. Take the standby over, and find out what has become of an earlier attempt.
// 2. End the primary's generation: by a handshake, or by a failover at all that the bucket has.
//    Until then, a failure gives the standby back to its follower.
// 3. Load what is only in backups, and let clients in.
class Promoter {
 public:
  Promoter(ClusterLink* cluster, Repository* repository, RestoreClaim claim,
           const StandbyOptions* options, Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        options_(*options),
        progress_(*progress),
        run_(cluster, repository, std::move(claim), options, progress) {}

  absl::StatusOr<RestoreState> Run() {
    RETURN_IF_ERROR(CheckIsStandby());
    if (standby().position == 0)
      return FailedPrecondition(
          "the standby has not loaded its first backup; run `tikv-ctl standby follow`");
    progress_.Warn(state().warnings);
    if (!state().sealed()) {
      ASSIGN_OR_RETURN(const Promotion promotion,
                       options_.mode == PromotionMode::kDetach ? Detach() : Win());
      const absl::Status opened = Open(promotion);
      if (absl::IsAborted(opened)) return opened;  // The other run may have cancelled it.
      RETURN_IF_ERROR(
          Annotate(opened, "the promotion is decided but unfinished, so run this again"));
    }
    RETURN_IF_ERROR(run_.claim().Finish());
    RETURN_IF_ERROR(CheckIsSuccessor());
    return state();
  }

  absl::Status Cancel() {
    RETURN_IF_ERROR(CheckIsStandby());
    if (state().finished())
      return FailedPrecondition("the promotion has finished, and cannot be undone");
    if (state().sealed()) return TooLateToCancel();
    if (!state().follows()) return absl::OkStatus();
    if (state().phase == RestorePhase::kFollowing) return CancelBeforeItBegins();
    RETURN_IF_ERROR(run_.CheckReadable());  // In another bucket, the attempt would look undecided.
    RETURN_IF_ERROR(run_.TakeOver([this] {
      return state().phase == RestorePhase::kPromoting ? CheckNotDetaching()
                                                       : Aborted("another run has taken over");
    }));
    ASSIGN_OR_RETURN(const std::optional<Promotion> decided, Withdraw("it was cancelled"));
    return decided ? TooLateToCancel() : absl::OkStatus();
  }

  // The switchover that a user means to give up may be another standby's, which may be gone.
  // Returns the primary, which no handover that has begun can replace any more.
  absl::StatusOr<uint64_t> CancelAllHandovers() {
    RETURN_IF_ERROR(run_.CheckReadable());
    ASSIGN_OR_RETURN(const Succession before, catalog_.ReadSuccession(state().source));
    RETURN_IF_ERROR(Handshake(&repository_, state().source, before.promotions.size())
                        .CancelAll("it was cancelled on another standby")
                        .status());
    ASSIGN_OR_RETURN(const Succession after, catalog_.ReadSuccession(state().source));
    RETURN_IF_ERROR(run_.CheckReadable());  // The mount may have been lost meanwhile.
    return after.Primary(state().source);
  }

 private:
  RestoreState& state() { return run_.state(); }
  StandbyState& standby() { return run_.standby(); }
  Handshake OwnHandshake() { return {&repository_, state().source, standby().attempt_generation}; }
  static std::string NewAttempt() { return Hex(encryption::SecureRandom(8)); }

  static absl::Status Preceded(const Promotion& other) {
    return FailedPrecondition(
        "cluster {} was promoted first, and has written no log since. If it is alive, see that "
        "`tikv-ctl backup follow` runs there and try again; only if it is lost, use --detach",
        other.successor);
  }

  absl::Status CheckIsStandby() {
    if (state().standby && !state().aborted()) return absl::OkStatus();
    return protocol::WithReason(protocol::Reasons::NOT_A_STANDBY,
                                FailedPrecondition("the cluster is not a standby"));
  }

  // A promotion may have stalled before it took the standby over.
  absl::Status CancelBeforeItBegins() {
    return run_.TakeOver([this] {
      if (state().phase != RestorePhase::kFollowing)
        return Aborted("a promotion has just begun; run this again");
      standby().attempt = NewAttempt();
      return absl::OkStatus();
    });
  }

  // Each promotion and each cancellation changes the attempt.
  absl::Status CheckNotSuperseded() {
    return standby().attempt == first_attempt_ ? absl::OkStatus()
                                               : Aborted("another run has taken over");
  }

  absl::Status CheckNotDetaching() {
    if (!standby().detaching) return absl::OkStatus();
    return FailedPrecondition(
        "`standby promote --detach` is too far along; run it again to finish it");
  }

  static absl::Status TooLateToCancel() {
    return FailedPrecondition("the promotion is decided; run this without --cancel to finish it");
  }

  static absl::Status FormatTooOld() {
    return FailedPrecondition(
        "to take over from a live primary, the standby needs the cluster format of 0.3.0: see "
        "`tikv-ctl format`, or promote with --accept-loss");
  }

  // The promotion may be from long ago, or have been a drill.
  absl::Status CheckIsSuccessor() {
    if (standby().attempt.empty() && options_.mode == PromotionMode::kDetach)
      return absl::OkStatus();
    ASSIGN_OR_RETURN(const Succession succession, catalog_.ReadSuccession(state().source));
    if (standby().attempt.empty()) {  // Release 0.2.0 has recorded no attempts.
      if (succession.Primary(state().source) == cluster_.id()) return absl::OkStatus();
      return FailedPrecondition(
          "the cluster is not a standby: it was opened with --detach, so it has not taken the "
          "primary's place and lacks the commits after {}",
          TimeText(state().ts));
    }
    if (succession.promotions.size() <= state().generation + 1) return absl::OkStatus();
    return FailedPrecondition(
        "the cluster is not a standby: cluster {} has replaced it since its promotion",
        succession.Primary(state().source));
  }

  // ---- deciding ----

  absl::StatusOr<Promotion> Win() {
    if (options_.mode == PromotionMode::kSwitchover && !cluster_.can_hand_over())
      return FormatTooOld();
    RETURN_IF_ERROR(run_.CheckReadable());
    ASSIGN_OR_RETURN(const uint64_t generation, GenerationToEnd());
    RETURN_IF_ERROR(run_.TakeOver([&]() -> absl::Status {
      RETURN_IF_ERROR(CheckNotSuperseded());
      RETURN_IF_ERROR(CheckNotDetaching());
      if (!standby().attempt.empty())
        RETURN_IF_ERROR(
            OwnHandshake().Cancel(standby().attempt, "another run has taken over").status());
      state().MoveTo(RestorePhase::kPromoting);
      standby().attempt = NewAttempt();
      standby().attempt_generation = generation;
      return absl::OkStatus();
    }));
    absl::StatusOr<Promotion> promotion = EndGeneration(generation);
    if (promotion.ok() && promotion->successor == cluster_.id()) return promotion;
    const absl::Status why = promotion.ok() ? Preceded(*promotion) : promotion.status();
    const absl::StatusOr<std::optional<Promotion>> decided = Withdraw(Message(why));
    if (absl::IsAborted(decided.status())) return decided.status();
    if (!decided.ok()) return Annotate(why, "the promotion is unfinished, so run this again");
    if (decided->has_value()) return **decided;
    return FailedPrecondition("the cluster is still a standby: {}{}", Message(why),
                              absl::IsOutOfRange(why) ? fmt::format(". {}", kAdviceAtDeadEnd) : "");
  }

  // A new primary without a log has had no time to show life.
  absl::StatusOr<uint64_t> GenerationToEnd() {
    ASSIGN_OR_RETURN(const Succession succession, catalog_.ReadSuccession(state().source));
    const uint64_t current = succession.promotions.size();
    if (current == 0) return current;
    const Promotion& last = succession.promotions.back();
    ASSIGN_OR_RETURN(const LogIndex index,
                     catalog_.LoadLog(state().source, std::max(last.ts, standby().position)));
    if (last.successor == cluster_.id()) {
      if (!index.HasGeneration(current)) return current - 1;
      // Perhaps only PD is behind, and this cluster alone has the latest commits.
      RETURN_IF_ERROR(CheckRemembersPromotion(&cluster_, &repository_));
      return FailedPrecondition(
          "this cluster was promoted, and has written the log since; `backup follow` on it says "
          "whether it is still the primary");
    }
    if (index.HasGeneration(current) ||
        (state().generation == current && standby().position > last.ts))
      return current;
    return Preceded(last);
  }

  absl::StatusOr<Promotion> EndGeneration(uint64_t generation) {
    ASSIGN_OR_RETURN(const Succession succession, catalog_.ReadSuccession(state().source));
    if (generation < succession.promotions.size()) return succession.promotions[generation];
    ASSIGN_OR_RETURN(const bool exclusive, OwnHandshake().IsExclusive());
    if (!exclusive)
      progress_.Warn(
          "the bucket has no conditional put, so check that no other cluster takes writes");
    RETURN_IF_ERROR(run_.Advance(generation));
    ASSIGN_OR_RETURN(const HandoverRequest request, HoldChain());
    if (options_.mode == PromotionMode::kAcceptLoss) return FailOver();

    ASSIGN_OR_RETURN(const bool alive, Request(request));
    if (alive) return SwitchOver();
    if (options_.mode == PromotionMode::kSwitchover)
      return FailedPrecondition(
          "the primary does not answer: see that `tikv-ctl backup follow` runs there, or use "
          "`standby promote` if it is lost");
    RETURN_IF_ERROR(
        OwnHandshake().Cancel(standby().attempt, "the primary has not answered in time").status());
    standby().attempt = NewAttempt();
    RETURN_IF_ERROR(run_.claim().Save());
    return FailOver();
  }

  // Until this cluster's own backups take the hold over.  The request asks for what makes up for
  // GC.
  absl::StatusOr<HandoverRequest> HoldChain() {
    ASSIGN_OR_RETURN(auto latest, catalog_.Latest(state().source));
    const auto hold = [this](uint64_t ts) {
      return run_.claim().Link().HoldGc(ChainHolder(repository_), ts, std::chrono::minutes(10));
    };
    const absl::Status held = hold(std::min(latest[kTxnPart].ts, standby().position));
    if (absl::IsAborted(held)) return held;
    HandoverRequest request{standby().attempt, cluster_.id(),
                            options_.max_pause / std::chrono::milliseconds(1),
                            absl::IsOutOfRange(held)};
    // A reload leaves the safe point at this cluster's own time, which may be ahead of the
    // primary's.
    if (request.needs_increment && absl::IsOutOfRange(hold(standby().position))) {
      ASSIGN_OR_RETURN(request.min_ts, cluster_.Timestamp());
      hold(request.min_ts).IgnoreError();
    }
    return request;
  }

  // True once the writer has acknowledged the request, and false if neither it nor its log shows
  // life.
  absl::StatusOr<bool> Request(const HandoverRequest& request) {
    constexpr Duration kSilence = std::chrono::seconds(6), kPatience = std::chrono::seconds(20);
    Handshake handshake = OwnHandshake();
    progress_.Note("asking the primary to hand over");
    const MonotonicTime begin = clock_.Now();
    std::string pending;
    for (MonotonicTime quiet_since = begin; quiet_since - begin < kPatience;
         cluster_.threads().Sleep(kHandshakePoll)) {
      const MonotonicTime now = clock_.Now();
      const uint64_t position = standby().position;
      RETURN_IF_ERROR(run_.claim().Check());
      ASSIGN_OR_RETURN(const bool acknowledged, handshake.IsAcknowledged(request.id));
      if (acknowledged) return true;
      // With an older format, it could not take the raw keys, so it only watches the log.
      ASSIGN_OR_RETURN(const bool is_new,
                       cluster_.can_hand_over() ? KeepAsking(request, &pending) : false);
      RETURN_IF_ERROR(run_.Advance(standby().attempt_generation));
      if (is_new || standby().position != position) quiet_since = clock_.Now();
      if (now - quiet_since > kSilence) return false;
    }
    if (!cluster_.can_hand_over()) return FormatTooOld();
    return FailedPrecondition(
        "the primary's log grows, but its writer does not answer: upgrade the tikv-ctl that runs "
        "`backup follow`, or promote with --accept-loss");
  }

  // The bucket has room for one request.  That of a rival tests the primary as well as this run's,
  // so it stays while it is unanswered.  True if the request in `pending` is new.
  absl::StatusOr<bool> KeepAsking(const HandoverRequest& own, std::string* pending) {
    Handshake handshake = OwnHandshake();
    ASSIGN_OR_RETURN(const auto last, handshake.LastRequest());
    bool stays = last && !pending->empty();
    if (stays && last->id != own.id) {
      ASSIGN_OR_RETURN(const bool acknowledged, handshake.IsAcknowledged(last->id));
      ASSIGN_OR_RETURN(const bool decided, handshake.IsDecided(last->id));
      stays = !acknowledged && !decided;
    }
    if (last && stays) return std::exchange(*pending, last->id) != last->id;
    RETURN_IF_ERROR(handshake.Request(own));
    *pending = own.id;
    return true;
  }

  absl::StatusOr<Promotion> SwitchOver() {
    Handshake handshake = OwnHandshake();
    const MonotonicTime overdue = clock_.Now() + options_.max_pause;
    const MonotonicTime deadline = overdue + cluster_.patience();
    bool has_noted_delay = false;
    for (; clock_.Now() < deadline; cluster_.threads().Sleep(kHandshakePoll)) {
      ASSIGN_OR_RETURN(const std::optional<HandoverOffer> offer,
                       handshake.OfferOf(standby().attempt));
      RETURN_IF_ERROR(run_.Advance(standby().attempt_generation));
      if (offer && standby().position >= offer->ts) {
        RETURN_IF_ERROR(LoadFinalRawKeys(*offer));
        return Commit({.ts = offer->ts, .handshake = standby().attempt, .backup = offer->backup});
      }
      ASSIGN_OR_RETURN(const bool decided, handshake.IsDecided(standby().attempt));
      if (decided) break;
      ASSIGN_OR_RETURN(const Succession succession, catalog_.ReadSuccession(state().source));
      if (standby().attempt_generation < succession.promotions.size())
        return succession.promotions[standby().attempt_generation];
      // Only the writer can end the pause, and the bucket does not show whether that has begun.
      if (!offer && clock_.Now() > overdue && !std::exchange(has_noted_delay, true))
        progress_.Note(
            "the primary has not handed over within --max-pause, and may still be preparing. If "
            "its `backup follow` has died or hangs, start another: writes may be paused until "
            "then");
    }
    return ResultOf(handshake.Cancel(standby().attempt,
                                     "its `backup follow` has stopped answering, and writes may "
                                     "stay paused until you start another"));
  }

  // Before the commit, so that the primary can still go on if this fails or takes too long.
  absl::Status LoadFinalRawKeys(const HandoverOffer& offer) {
    ASSIGN_OR_RETURN(const Manifest last, catalog_.Read(state().source, offer.backup));
    RETURN_IF_ERROR(repository_.ReadDetails(last).status());  // Its etcd keys are loaded later.
    if (!last.parts.contains(kRawPart) || last.ts <= standby().raw_ts) return absl::OkStatus();
    RETURN_IF_ERROR(repository_.CheckPresent(last));
    standby().source_has_raw |= last.parts.at(kRawPart).size > 0;
    return run_.applier().ApplyRaw(last);
  }

  absl::StatusOr<Promotion> FailOver() {
    RETURN_IF_ERROR(run_.Advance(standby().attempt_generation));
    ASSIGN_OR_RETURN(auto latest, catalog_.Latest(state().source));
    const Manifest& newest = latest[kTxnPart];
    if (newest.ts > standby().position) RETURN_IF_ERROR(run_.ApplyIncrements(newest.ts).status());
    if (newest.ts > standby().position)
      progress_.Warn(fmt::format(
          "the standby cannot follow beyond {}, but a restore of backup {} would reach {}; the "
          "promotion supersedes that backup, so restore it elsewhere before pruning removes it",
          TimeText(standby().position), newest.name, TimeText(newest.ts)));
    RETURN_IF_ERROR(FinishPending(0));
    RETURN_IF_ERROR(
        run_.CheckReadable());  // In a folder whose mount is lost, any primary is silent.
    return Commit({.ts = standby().position});
  }

  absl::StatusOr<Promotion> Commit(Promotion promotion) {
    if (state().generation != standby().attempt_generation)
      return FailedPrecondition("the bucket is older than the standby");
    promotion.successor = cluster_.id();
    promotion.epoch = EpochAfter(promotion).Encode();
    return ResultOf(OwnHandshake().Commit(standby().attempt, promotion));
  }

  protocol::HistoryEpoch EpochAfter(const Promotion& promotion) {
    protocol::HistoryEpoch epoch = NewEpoch(&cluster_, "promotion", promotion.ts);
    epoch.Inherit(protocol::HistoryEpoch::Decode(standby().source_epoch, state().Primary()),
                  promotion.ts, promotion.clean());
    return epoch;
  }

  static absl::StatusOr<Promotion> ResultOf(const absl::StatusOr<HandoverOutcome>& outcome) {
    RETURN_IF_ERROR(outcome.status());
    if (outcome->committed()) return outcome->promotion;
    return FailedPrecondition(
        "the primary has not handed over: {}. Remove the cause and try again. Only if that is "
        "impossible, give its last commits up with `standby promote --accept-loss`",
        Printable(outcome->reason));
  }

  // Gives the standby back to its follower.  But a commit may have succeeded without saying so,
  // and then this returns the promotion, which must go on.
  absl::StatusOr<std::optional<Promotion>> Withdraw(std::string_view why) {
    const uint64_t token = state().token;
    RETURN_IF_ERROR(run_.Refresh());
    if (state().token != token) return Aborted("another run has taken over");
    RETURN_IF_ERROR(OwnHandshake().Cancel(standby().attempt, why).status());
    ASSIGN_OR_RETURN(const Succession succession, catalog_.ReadSuccession(state().source));
    if (!succession.promotions.empty() && succession.promotions.back().successor == cluster_.id())
      return succession.promotions.back();
    run_.claim().Link().ReleaseGc(ChainHolder(repository_));
    state().MoveTo(RestorePhase::kFollowing);
    standby().attempt = NewAttempt();  // It tells the follower to go on, also after a detach.
    RETURN_IF_ERROR(run_.claim().Save());
    return std::nullopt;
  }

  absl::StatusOr<Promotion> Detach() {
    RETURN_IF_ERROR(run_.TakeOver([this]() -> absl::Status {
      RETURN_IF_ERROR(CheckNotSuperseded());
      state().MoveTo(RestorePhase::kPromoting);
      return absl::OkStatus();
    }));
    return Promotion();
  }

  // Completes the transactions of which an interrupted run has left a part, and goes at least to
  // `ts`.
  absl::Status FinishPending(uint64_t ts) {
    while (standby().position < std::max(ts, standby().pending_ts)) {
      const uint64_t end = std::max(ts, standby().pending_ts);
      ASSIGN_OR_RETURN(const LogIndex index,
                       catalog_.LoadLog(state().source, standby().position, state().generation));
      if (const uint64_t reach = index.Reach(standby().position);
          reach > standby().position && standby().increment_ts == 0) {
        RETURN_IF_ERROR(run_.applier().ApplyLog(index, std::min(reach, end)));
        continue;
      }
      ASSIGN_OR_RETURN(const bool advanced, run_.ApplyIncrements(end));
      if (!advanced) return DataLoss("the log lacks the commits up to {}", TimeText(end));
    }
    return absl::OkStatus();
  }

  // ---- opening ----

  absl::Status Open(Promotion promotion) {
    const bool detached = promotion.successor == 0;
    if (promotion.continues()) {
      RETURN_IF_ERROR(run_.Advance());
      if (standby().position != promotion.ts)
        return DataLoss("the log lacks the commits up to {}", TimeText(promotion.ts));
    } else {
      RETURN_IF_ERROR(FinishPending(promotion.ts));
      promotion.ts = standby().position;
      promotion.epoch = EpochAfter(promotion).Encode();
    }
    CHECK_LE(standby().pending_ts, promotion.ts) << "clients would see parts of transactions";
    if (!detached && !promotion.clean())
      progress_.Warn(fmt::format("the log ends at {}; later commits of the old primary are lost",
                                 TimeText(promotion.ts)));
    ASSIGN_OR_RETURN(const bool reaches_bucket,
                     LoadUnloggedData(&cluster_, &repository_, &run_, promotion, &progress_));
    if (!detached) WarnIfNoBackupIsLeft();
    progress_.Warn(standby().pending_deletions);
    WarnOfInexact(state().inexact, &progress_);
    if (!detached && !promotion.clean()) RETURN_IF_ERROR(RecordInexactRanges(promotion.ts + 1));

    // The old primary's writer may be away for a while before it follows.
    if (promotion.clean())
      RETURN_IF_ERROR(
          catalog_.Pin(state().source, state().Primary(), promotion.ts, /*loading=*/false));
    RETURN_IF_ERROR(Demotion::Forget(&cluster_));
    RETURN_IF_ERROR(
        cluster_.RaiseTimestamp(protocol::HistoryEpoch::Decode(promotion.epoch, 0).begin_ts));
    if (detached) standby().attempt.clear();
    state().warnings = progress_.Warnings();
    state().ts = promotion.ts;
    // First, since a repeated run does not come here after the next step.
    if (reaches_bucket) catalog_.Unpin(state().source, cluster_.id()).IgnoreError();
    return run_.claim().Finish(promotion.epoch);
  }

  // Pruning does not know of a standby that 0.2.0 has run, or that cannot write to the bucket.
  void WarnIfNoBackupIsLeft() {
    auto latest = catalog_.Latest(state().source);
    if (latest.ok() && absl::IsDataLoss(catalog_.CheckChainStands((*latest)[kTxnPart])))
      progress_.Warn(
          "the bucket has no intact backup from before the promotion, so this cluster's data "
          "cannot be restored until `backup follow` or `backup create` has made one");
  }

  // A restore may find other remains of a range that was being deleted than this cluster has.  A
  // record of a change makes its first piece and its first increment copy the range.
  absl::Status RecordInexactRanges(uint64_t ts) {
    std::vector<protocol::RangeChange> changes;
    for (const auto& [start, end] : state().inexact.ranges())
      changes.push_back({start, end, /*deletion=*/true, ts, ts});
    return InheritChanges(&cluster_, changes, ts);
  }

  static constexpr Duration kHandshakePoll = std::chrono::milliseconds(100);

  ClusterLink& cluster_;
  Repository& repository_;
  const StandbyOptions& options_;
  Progress& progress_;
  Clock& clock_ = cluster_.clock();
  CatalogStore& catalog_ = repository_.catalog();
  StandbyRun run_;
  const std::string first_attempt_ = state().standby.value_or(StandbyState()).attempt;
};

}  // namespace

absl::StatusOr<RestoreState> PromoteStandby(ClusterLink* cluster, Repository* repository,
                                            const StandbyOptions& options, Progress* progress) {
  ASSIGN_OR_RETURN(RestoreClaim claim, StandbyRun::ReadClaim(cluster));
  return Promoter(cluster, repository, std::move(claim), &options, progress).Run();
}

absl::StatusOr<uint64_t> CancelPromotion(ClusterLink* cluster, Repository* repository,
                                         const StandbyOptions& options, Progress* progress) {
  ASSIGN_OR_RETURN(RestoreClaim claim, StandbyRun::ReadClaim(cluster));
  Promoter promoter(cluster, repository, std::move(claim), &options, progress);
  RETURN_IF_ERROR(promoter.Cancel());
  const absl::StatusOr<uint64_t> primary = promoter.CancelAllHandovers();
  if (!primary.ok())
    progress->Warn(
        fmt::format("cannot tell which cluster is the primary: {}", Message(primary.status())));
  return primary.value_or(0);
}

}  // namespace tikv::client
