#include "backup/log/demotion.h"

#include "lib/base/check.h"
#include "protocol/backup.h"

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(DemotionState, phase, location, epoch, generation, attempt,
                                   token)

namespace {

using protocol::kDemotionItem;

absl::Status HandoverEnded() { return Unavailable("the handover has been ended meanwhile"); }

}  // namespace

absl::StatusOr<DemotionState> Demotion::Read(ClusterLink* cluster) {
  Demotion demotion(cluster, nullptr);
  RETURN_IF_ERROR(demotion.Load());
  return demotion.state_;
}

absl::Status Demotion::Forget(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const std::string stored, cluster->items().Read(kDemotionItem));
  ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(cluster, RestoreClaim::Scope::kWhole));
  if (stored.empty() || !claim.state().fenced()) return absl::OkStatus();
  return cluster->items().Swap(kDemotionItem, stored, "").status();
}

absl::Status Demotion::Load() {
  ASSIGN_OR_RETURN(stored_, cluster_.items().Read(kDemotionItem));
  state_ = {};
  if (stored_.empty() || DecodeJson(stored_, &state_)) return absl::OkStatus();
  return DataLoss("PD's record {}{} is damaged", protocol::kBackupConfigPath, kDemotionItem);
}

absl::Status Demotion::MoveTo(DemotionPhase next,
                              const std::map<std::string_view, std::string>& also) {
  CHECK(state_.MayMoveTo(next)) << stored_;
  state_.phase = next;
  std::string text = next == DemotionPhase::kNone ? "" : JsonText(state_);
  ASSIGN_OR_RETURN(const bool swapped, cluster_.items().Swap(kDemotionItem, stored_, text, also));
  stored_ = std::move(text);
  return swapped ? absl::OkStatus() : HandoverEnded();
}

absl::Status Demotion::Check() const {
  ASSIGN_OR_RETURN(const std::string now, cluster_.items().Read(kDemotionItem));
  return now == stored_ ? absl::OkStatus() : absl::CancelledError(HandoverEnded().message());
}

absl::Status Demotion::StopWrites(const std::string& attempt, uint64_t generation,
                                  const std::string& epoch) {
  RETURN_IF_ERROR(Load());
  if (!state_.MayMoveTo(DemotionPhase::kFencing))
    return FailedPrecondition("the primary is read-only already");
  // This fence would replace that restore's.
  ASSIGN_OR_RETURN(RestoreClaim partial,
                   RestoreClaim::Read(&cluster_, RestoreClaim::Scope::kPartial));
  if (partial.state().fenced())
    return FailedPrecondition("the {} is unfinished", partial.state().job);
  state_.attempt = attempt;
  return BeginFence(DemotionPhase::kFencing, generation, epoch);
}

absl::Status Demotion::BeginFence(DemotionPhase next, uint64_t generation,
                                  const std::string& epoch) {
  ASSIGN_OR_RETURN(const uint64_t now, cluster_.Timestamp());
  state_ = {state_.phase,   repository_->Id(),
            epoch,          generation,
            state_.attempt, protocol::FenceToken(protocol::FenceKind::kReadOnly, now)};
  RETURN_IF_ERROR(MoveTo(next));
  // This run may have stalled while the cluster became a standby, and then the primary again.
  ASSIGN_OR_RETURN(const protocol::HistoryEpoch current, ReadEpoch(&cluster_));
  if (current.id != epoch) return HandoverEnded();
  const auto check = [this] { return Check(); };
  RETURN_IF_ERROR(SetFence(&cluster_, {}, OwnFence(), check));
  return EndAllTransactions(&cluster_, check);
}

absl::StatusOr<std::optional<Tenure>> Demotion::Settle(std::string_view reason) {
  for (;;) {
    ASSIGN_OR_RETURN(const protocol::HistoryEpoch epoch, ReadEpoch(&cluster_));
    RETURN_IF_ERROR(Load());
    ASSIGN_OR_RETURN(RestoreClaim claim,
                     RestoreClaim::Read(&cluster_, RestoreClaim::Scope::kWhole));
    if (claim.state().standby && claim.state().unfinished() && !claim.state().aborted())
      return std::nullopt;
    // A PD that was forced may have missed the offer.
    if (state_.phase == DemotionPhase::kFencing && epoch.id != state_.epoch && IsRecovery(epoch.id))
      RETURN_IF_ERROR(PrepareToOffer());
    // This needs no bucket, which may be what has failed.
    if (state_.under_way() && state_.phase != DemotionPhase::kOffered) RETURN_IF_ERROR(Reopen());
    ASSIGN_OR_RETURN(const Tenure tenure, DecideOffer(reason));
    if (state_.location != repository_->Id() && !tenure.end) return tenure;

    ASSIGN_OR_RETURN(const TenureEnd end, EndOf(tenure));
    switch (NextDemotionStep(state_, end, epoch.id)) {
      case DemotionStep::kServe:
        return tenure;
      case DemotionStep::kReopen:
        RETURN_IF_ERROR(Reopen());
        break;
      case DemotionStep::kBecomeStandby:
        RETURN_IF_ERROR(BecomeStandby(tenure, epoch));
        break;
      case DemotionStep::kDepose:
        // This fails if PD has forgotten that the cluster is a standby already.
        RETURN_IF_ERROR(Annotate(BeginFence(DemotionPhase::kDeposed, tenure.generation, epoch.id),
                                 "a standby has replaced this cluster, which `standby follow "
                                 "--reload` makes a standby"));
        return Aborted(
            "this cluster is read-only, because its standby, cluster {}, was promoted with the "
            "commits up to {}. Back it up to another URL to save the later ones; `standby follow "
            "--reload` then makes it a standby",
            tenure.end.value().successor, TimeText(tenure.end.value().ts));
      case DemotionStep::kStayDeposed:
        // The run that has deposed it may have died before its fence was set.
        RETURN_IF_ERROR(BeginFence(DemotionPhase::kDeposed, state_.generation, epoch.id));
        return Aborted(
            "this cluster stays read-only, because a standby has replaced it, although {} no "
            "longer records that: check that it is mounted",
            repository_->Url());
      case DemotionStep::kLeaveOpen:
        if (end == TenureEnd::kForgotten)
          return Aborted(
              "this cluster was opened as a separate one, and {} belongs to its successor: use "
              "another URL",
              repository_->Url());
        RETURN_IF_ERROR(repository_->catalog().CheckNotPromoted(tenure.folder, tenure.generation));
        return tenure;
    }
  }
}

absl::StatusOr<Tenure> Demotion::DecideOffer(std::string_view reason) {
  ASSIGN_OR_RETURN(const Tenure tenure, FindTenure(&cluster_, repository_));
  if (state_.phase != DemotionPhase::kOffered) return tenure;
  if (state_.location != repository_->Id())
    return FailedPrecondition(
        "a switchover is unfinished: run this with the URL of the continuous backup");
  ASSIGN_OR_RETURN(
      const HandoverOutcome outcome,
      Handshake(repository_, tenure.folder, state_.generation).CancelOffer(state_.attempt, reason));
  ASSIGN_OR_RETURN(const Tenure decided, FindTenure(&cluster_, repository_));
  // In a later generation, a forced PD has missed that the cluster became the primary again.
  if (!outcome.committed() || decided.end || decided.generation > state_.generation) return decided;
  return Unavailable("{} has lost the record of the switchover; check that it is mounted",
                     repository_->Url());
}

absl::StatusOr<TenureEnd> Demotion::EndOf(const Tenure& tenure) {
  if (!tenure.end) {
    // In a later generation, the record is that of a run which has stalled (see BeginFence).
    const bool was_deposed =
        (state_.phase == DemotionPhase::kDeposed || state_.phase == DemotionPhase::kOverridden) &&
        tenure.generation <= state_.generation;
    return was_deposed ? TenureEnd::kForgotten : TenureEnd::kNotEnded;
  }
  if (tenure.end->clean() && tenure.end->handshake == state_.attempt &&
      state_.phase != DemotionPhase::kOverridden)
    return TenureEnd::kHandedOver;
  // Under 0.2.0 an old primary stayed open, and may have been in use ever since.
  if (!tenure.end->continues() || !cluster_.can_hand_over()) return TenureEnd::kDetached;
  ASSIGN_OR_RETURN(const bool separated, IsSeparated(tenure));
  return separated ? TenureEnd::kDetached : TenureEnd::kReplaced;
}

absl::StatusOr<bool> Demotion::IsSeparated(const Tenure& tenure) {
  ASSIGN_OR_RETURN(const DemotionState demotion, Read(&cluster_));
  ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(&cluster_, RestoreClaim::Scope::kWhole));
  Handshake handshake(repository_, tenure.folder, tenure.generation);
  // Neither record covers a later promotion.  The token has the time of the fence that was lifted.
  const uint64_t end_ts = tenure.end.value().ts;
  const bool overridden =
      demotion.phase == DemotionPhase::kOverridden &&
      protocol::FenceToken(protocol::FenceKind::kReadOnly, end_ts) <= demotion.token;
  if (!overridden && !claim.state().WasDetachedFrom(tenure.folder, end_ts))
    return handshake.IsSeparated();
  handshake.MarkSeparated().IgnoreError();  // The bucket may be read-only for it by now.
  return true;
}

absl::Status Demotion::Reopen() {
  RETURN_IF_ERROR(MoveTo(DemotionPhase::kReopening));
  RETURN_IF_ERROR(LiftFence(&cluster_, {}, OwnFence()));
  return MoveTo(DemotionPhase::kNone);
}

absl::Status Demotion::Override() {
  RETURN_IF_ERROR(Load());
  if (state_.under_way()) return Reopen();
  if (!state_.MayMoveTo(DemotionPhase::kOverridden)) return absl::OkStatus();
  RETURN_IF_ERROR(MoveTo(DemotionPhase::kOverridden));
  return LiftFence(&cluster_, {}, OwnFence());
}

// The first run that follows the log replaces the fence.
absl::Status Demotion::BecomeStandby(const Tenure& tenure, const protocol::HistoryEpoch& epoch) {
  const uint64_t ts = tenure.end.value().ts;
  const RestoreState standby{
      .phase = RestorePhase::kFollowing,
      .job = fmt::format("standby that began with the switchover at {}", TimeText(ts)),
      .request = repository_->Url(),
      .source = tenure.folder,
      .generation = tenure.generation,
      .primary = cluster_.id(),
      .ts = ts,
      .destinations = {{kTxnPart, RangeSet::All()}},
      .standby = StandbyState{.position = ts,
                              .pending_ts = ts,
                              .raw_ts = ts,
                              .source_epoch = epoch.Encode(),
                              .origin = StandbyOrigin::kDemoting},
      .history = NewEpoch(&cluster_, "demotion", ts).Encode(),
      .token = state_.token,
      .part = "own data"};
  return MoveTo(DemotionPhase::kNone, {{protocol::kRestoreItem, standby.Encode()},
                                       {protocol::kStandbyPositionItem, std::to_string(ts)},
                                       {protocol::kHistoryItem, standby.history},
                                       {protocol::kLogWriterItem, ""},
                                       {protocol::kLogPositionItem, ""}});
}

}  // namespace tikv::client
