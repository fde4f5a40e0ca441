#include "backup/standby/standby_run.h"

#include "backup/settings/recorded_settings.h"
#include "backup/standby/standby_step.h"
#include "lib/base/bytes.h"
#include "protocol/backup.h"

namespace tikv::client {

absl::StatusOr<RestoreClaim> StandbyRun::ReadClaim(ClusterLink* cluster) {
  if (!cluster->is_current())
    return FailedPrecondition("a standby needs the cluster format of 0.2.0; see `tikv-ctl format`");
  return RestoreClaim::Read(cluster, RestoreClaim::Scope::kWhole);
}

bool StandbyRun::MayPass(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
         absl::IsResourceExhausted(status);
}

absl::Status StandbyRun::Refresh() {
  ASSIGN_OR_RETURN(claim_, ReadClaim(&cluster_));
  return absl::OkStatus();
}

absl::Status StandbyRun::CheckReadable() {
  const uint64_t source = state().source, position = standby().position;
  ASSIGN_OR_RETURN(const LogIndex index, catalog_.LoadLog(source, position));
  ASSIGN_OR_RETURN(const Succession succession, catalog_.ReadSuccession(source));
  if (!options_.cluster_id.empty() &&
      !succession.LastTenureOf(LeadingNumber(options_.cluster_id), source))
    return InvalidArgument("this is a standby of cluster {}", state().Primary());
  for (const PieceId& piece : index.Within(std::min(position, index.End() - 1), index.End()))
    RETURN_IF_ERROR(repository_.CheckKey({.name = "log", .key_check = piece.key_check}));
  if (index.End() >= position || succession.EndOf(state().generation) != UINT64_MAX)
    return absl::OkStatus();
  ASSIGN_OR_RETURN(auto latest, catalog_.Latest(source));
  if (latest[kTxnPart].ts >= position) return absl::OkStatus();
  return FailedPrecondition(
      "{} has no log of cluster {} that goes on from {}. If the URL is right, this standby has "
      "commits that the bucket lacks: promote it with --detach if the primary is lost, and "
      "otherwise make a new standby",
      repository_.Url(), state().Primary(), TimeText(position));
}

// The run that has the claim changes it every few seconds, which makes an attempt fail.  But a new
// token is that of a later run, which may have cancelled this one.
absl::Status StandbyRun::TakeOver(absl::FunctionRef<absl::Status()> prepare) {
  constexpr int kAttempts = 10;
  const std::string history = state().history;
  uint64_t token = 0;
  for (int attempt = 1;; ++attempt) {
    RETURN_IF_ERROR(Refresh());
    if (attempt == 1) token = state().token;
    if (!state().follows() || state().history != history || state().token != token)
      return Aborted("another run has taken over");
    RETURN_IF_ERROR(prepare());
    standby().without_access |= options_.without_access;
    absl::Status taken = claim_.Acquire(RestoreState(state()), absl::OkStatus);
    if (taken.ok()) return standby().origin == StandbyOrigin::kDemoting ? AdoptSettings() : taken;
    if (!absl::IsAborted(taken) || attempt == kAttempts) return taken;
  }
}

absl::Status StandbyRun::AdoptSettings() {
  RETURN_IF_ERROR(AdoptOwnSettings(claim_, &standby(), &progress_));
  claim_.Link().ReleaseGc(protocol::kLogGcHolder);
  claim_.Link().ReleaseGc(ChainHolder(repository_));
  standby().origin = StandbyOrigin::kDemoted;
  return claim_.Save();
}

absl::Status StandbyRun::Advance(uint64_t last_generation) {
  using enum StandbyStep::Kind;
  ASSIGN_OR_RETURN(const LogIndex index, catalog_.LoadLog(state().source, standby().position));
  for (;;) {
    ASSIGN_OR_RETURN(const Succession succession, catalog_.ReadSuccession(state().source));
    const StandbyStep step = NextStandbyStep(state(), cluster_.id(), succession, index);
    const auto promotion = [&] { return succession.promotions.at(state().generation); };
    switch (step.kind) {
      case kWait:
        return absl::OkStatus();
      case kApplyLog:
        RETURN_IF_ERROR(applier_.ApplyLog(index, step.ts));
        continue;
      case kCrossGap:
        RETURN_IF_ERROR(CrossGap());
        break;
      case kRewind:
        RETURN_IF_ERROR(Rewind(step.ts));
        break;
      case kNextGeneration:
        if (state().generation >= last_generation) return absl::OkStatus();
        progress_.Note(fmt::format("cluster {} was promoted at {}; following its log",
                                   promotion().successor, TimeText(step.ts)));
        state().primary = promotion().successor;
        standby().source_epoch = promotion().epoch;
        ++state().generation;
        RETURN_IF_ERROR(claim_.Save());
        break;
      case kDiverged:
        return OutOfRange(
            "cluster {} was promoted with the commits up to {}, and this standby may have others",
            promotion().successor, TimeText(step.ts));
      case kEnded:
        return OutOfRange("the log has ended, because cluster {} was promoted",
                          promotion().successor);
    }
    return Advance(last_generation);  // The listing may be from before the promotion.
  }
}

absl::Status StandbyRun::Rewind(uint64_t ts) {
  // The stores may still let reads pass up to the old position, where new versions will arrive.
  RETURN_IF_ERROR(cluster_.RaiseTimestamp(standby().position));
  standby().position = std::min(standby().position, ts);
  standby().pending_ts = std::min(standby().pending_ts, ts);
  RETURN_IF_ERROR(claim_.Save());
  return RaiseSafePoints(&cluster_, 0);
}

absl::Status StandbyRun::CrossGap() {
  const uint64_t position = standby().position;
  // One listing may miss what is being merged.
  for (int listing = 0; listing < 3 && standby().increment_ts == 0; ++listing) {
    ASSIGN_OR_RETURN(const LogIndex index, catalog_.LoadLog(state().source, position));
    if (index.Reach(position) > position) return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const bool crossed, ApplyIncrements(position + 1));
  return crossed ? absl::OkStatus()
                 : OutOfRange("the log has a gap after {}, and no increment covers it",
                              TimeText(position));
}

absl::StatusOr<bool> StandbyRun::ApplyIncrements(uint64_t ts) {
  ASSIGN_OR_RETURN(Catalog catalog, catalog_.Load(state().source));
  const uint64_t before = standby().position;
  while (standby().position < ts) {
    const Manifest* next = catalog.IncrementFrom(standby().position, state().generation);
    const std::string& epoch = standby().source_epoch;
    if (next == nullptr ||
        (!epoch.empty() && next->Epoch().id != protocol::HistoryEpoch::Decode(epoch, 0).id))
      break;
    // If it has lost files, another increment may have the same commits.
    absl::Status present = repository_.ReadDetails(*next).status();
    if (present.ok()) present = repository_.CheckPresent(*next);
    if (absl::IsDataLoss(present)) {
      progress_.Note(fmt::format("passing over backup {}: {}", next->name, Message(present)));
      catalog.marked.push_back(next->Id());
      continue;
    }
    RETURN_IF_ERROR(present);
    progress_.Note(fmt::format("the log lacks the commits after {}; taking them from backup {}",
                               TimeText(standby().position), next->name));
    RETURN_IF_ERROR(applier_.ApplyIncrement(*next));
  }
  return standby().position > before;
}

}  // namespace tikv::client
