#include "backup/log/forgotten_role.h"

#include "backup/cluster/log_writer_record.h"
#include "backup/log/demotion.h"
#include "lib/base/status.h"
#include "protocol/backup.h"
#include "protocol/keyspace.h"

namespace tikv::client {
namespace {

// PD may have forgotten an offer too, which would lack the writes after the cluster is opened.
constexpr char kLostOffer[] = "the primary has lost track of its offer";

// Only a store can say whether it has a standby's fence, since a forced PD at first has the regions
// as they were long ago.  The default keyspace cannot be disabled.
absl::Status ReadAnyKey(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const uint64_t now, cluster->Timestamp());
  const std::string key = protocol::KeyspacePrefix(protocol::kTxnKeyMode, 0) + "any";
  return CommitTimestampOf(cluster, key, now).status();
}

absl::StatusOr<bool> HasForgottenStandbyFence(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const protocol::HistoryEpoch before, ReadEpoch(cluster));
  if (!IsRecovery(before.id)) return false;
  const absl::Status read = ReadAnyKey(cluster);
  if (absl::IsUnavailable(read)) return read;
  // A cluster that becomes a standby begins another epoch.
  ASSIGN_OR_RETURN(const protocol::HistoryEpoch after, ReadEpoch(cluster));
  return Message(read).contains("StandbyBehind") && after.id == before.id;
}

absl::Status AdviseToOpen(ClusterLink* cluster, const Promotion& promotion, uint64_t log_end,
                          bool has_finished) {
  // The clock of the former primary may have been ahead.
  RETURN_IF_ERROR(cluster->RaiseTimestamp(
      std::max(protocol::HistoryEpoch::Decode(promotion.epoch, 0).begin_ts, log_end)));
  return FailedPrecondition(
      "this cluster was promoted, but its PD has data from before that, so nothing is backed up. "
      "If its stores have their latest data, run `restore --abort --keep-data`; otherwise keep "
      "clients away, and promote another standby. {}{}",
      AdviceOnEtcdKeys(std::max(promotion.ts, log_end)),
      has_finished ? ""
                   : ". The promotion may have been interrupted before it loaded the raw keys of "
                     "the last backup, so check those");
}

absl::Status CloseReplaced(Handshake handshake, RestoreClaim* claim) {
  ASSIGN_OR_RETURN(const bool separated, handshake.IsSeparated());
  if (separated) return absl::OkStatus();
  RETURN_IF_ERROR(claim->FenceAgain());
  return FailedPrecondition(
      "this cluster takes no writes, because a standby has replaced it, and its PD has data from "
      "before its own promotion. Make a new standby from an empty cluster. To save commits that "
      "the primary lacks, keep clients away, run `restore --abort --keep-data`, and back it up to "
      "another URL");
}

}  // namespace

absl::StatusOr<ForgottenFence> FindForgottenFence(ClusterLink* cluster) {
  using enum protocol::FenceKind;
  using Scope = RestoreClaim::Scope;
  // Only some regions may have one.  But a large cluster takes seconds to list, so without a
  // recovery, the first region stands for all.
  ASSIGN_OR_RETURN(const protocol::HistoryEpoch epoch, ReadEpoch(cluster));
  const bool was_recovered = IsRecovery(epoch.id);
  KeyRange range;
  if (!was_recovered) range.end.push_back('\0');
  ASSIGN_OR_RETURN(const std::set<protocol::FenceKind> fences, FencesIn(cluster, range));
  // Read after the fences, since a switchover or a restore may just have begun.
  ASSIGN_OR_RETURN(const DemotionState demotion, Demotion::Read(cluster));
  ASSIGN_OR_RETURN(RestoreClaim whole, RestoreClaim::Read(cluster, Scope::kWhole));
  ASSIGN_OR_RETURN(RestoreClaim partial, RestoreClaim::Read(cluster, Scope::kPartial));
  if (demotion.phase != DemotionPhase::kNone || whole.state().fenced())
    return ForgottenFence::kNone;
  if (fences.contains(kReadOnly)) return ForgottenFence::kReadOnly;
  // PD hears a moment late that a fence was lifted.
  if (!was_recovered || whole.state().unfinished()) return ForgottenFence::kNone;
  if (fences.empty()) return ForgottenFence::kUnknown;
  if (fences.contains(kStandby)) return ForgottenFence::kStandby;
  return fences.contains(kRestore) && !partial.state().unfinished() ? ForgottenFence::kRestore
                                                                    : ForgottenFence::kNone;
}

absl::StatusOr<bool> HasSucceededItsSource(ClusterLink* cluster, const RestoreState& standby) {
  ASSIGN_OR_RETURN(const std::string item, cluster->items().Read(protocol::kLogWriterItem));
  LogWriterRecord log;
  return DecodeJson(item, &log) && log.generation > standby.generation;
}

absl::StatusOr<bool> HasMissedTenure(ClusterLink* cluster, const Tenure& tenure, uint64_t log_end) {
  ASSIGN_OR_RETURN(const protocol::HistoryEpoch epoch, ReadEpoch(cluster));
  if (tenure.generation == 0 || !IsRecovery(epoch.id) || epoch.begin_ts < log_end) return false;
  ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(cluster, RestoreClaim::Scope::kWhole));
  const RestoreState& state = claim.state();
  return !state.finished() || !state.standby ||
         state.standby->attempt_generation + 1 < tenure.generation;
}

std::string AdviceOnEtcdKeys(uint64_t ts) {
  return fmt::format(
      "PD lacks the etcd keys that the promotion loaded. Once the cluster is open, `restore URL "
      "--settings-only --time {}` adds the missing ones, and puts rules, resource groups and GC "
      "lifetimes back to that time. Correct any keys from an earlier time as the primary, and then "
      "run `backup create`",
      TimeText(ts));
}

absl::Status CheckRemembersPromotion(ClusterLink* cluster, Repository* repository) {
  ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(cluster, RestoreClaim::Scope::kWhole));
  const uint64_t folder = claim.state().source;
  ASSIGN_OR_RETURN(const Succession succession, repository->catalog().ReadSuccession(folder));
  const uint64_t tenure = succession.LastTenureOf(cluster->id(), folder).value_or(0);
  if (tenure <= claim.state().generation) return absl::OkStatus();
  const Promotion& promotion = succession.promotions.at(tenure - 1);
  ASSIGN_OR_RETURN(const LogIndex log, repository->catalog().LoadLog(folder, promotion.ts));
  // Only a cluster that has finished its promotion writes the log.
  const bool has_finished = log.HasGeneration(tenure);

  // Read again, since the promotion may just have finished.
  ASSIGN_OR_RETURN(claim, RestoreClaim::Read(cluster, RestoreClaim::Scope::kWhole));
  const RestoreState& state = claim.state();
  if (!state.standby || !state.fenced() || state.aborted() || tenure <= state.generation)
    return absl::OkStatus();
  // Without a recovery, an unfinished promotion can be repeated.
  ASSIGN_OR_RETURN(const bool was_recovered, WasRecoveredSince(cluster, state));
  if (!was_recovered && !(has_finished && state.follows())) return absl::OkStatus();

  Handshake handshake(repository, folder, tenure);
  if (tenure == succession.promotions.size()) {
    ASSIGN_OR_RETURN(const bool is_still_primary, handshake.CancelAll(kLostOffer));
    if (is_still_primary) return AdviseToOpen(cluster, promotion, log.End(), has_finished);
  }
  return was_recovered ? CloseReplaced(handshake, &claim) : absl::OkStatus();
}

absl::Status CheckRemembersOpening(ClusterLink* cluster, const RestoreState& standby) {
  // Until then it may have no fence, or the read-only one of its switchover.
  const bool was_fenced = standby.fenced() && (standby.follows() || !standby.part.empty()) &&
                          standby.standby.value().origin != StandbyOrigin::kDemoting;
  if (!was_fenced) return absl::OkStatus();
  if (const absl::Status read = ReadAnyKey(cluster); !read.ok())
    return absl::IsUnavailable(read) ? read : absl::OkStatus();
  return FailedPrecondition(
      "this cluster was opened, as by `standby promote --detach`, but its PD has data from before "
      "that. It may have commits that no other cluster has. Run `restore --abort --keep-data`, and "
      "`restore --settings-only` with this URL and the --time that the promotion printed. Then "
      "back it up to another URL");
}

absl::Status CheckNotForgottenStandby(ClusterLink* cluster, Repository* repository,
                                      const Tenure& tenure) {
  ASSIGN_OR_RETURN(const bool is_standby, HasForgottenStandbyFence(cluster));
  if (!is_standby) return absl::OkStatus();
  if (tenure.generation > 0) {
    ASSIGN_OR_RETURN(const bool is_still_primary,
                     Handshake(repository, tenure.folder, tenure.generation).CancelAll(kLostOffer));
    if (is_still_primary)
      return AdviseToOpen(cluster, tenure.start, /*log_end=*/0, /*has_finished=*/false);
  }
  return FailedPrecondition(
      "this cluster is a standby, and its PD has forgotten that: make a new standby from an empty "
      "cluster");
}

absl::Status LiftAllFences(ClusterLink* cluster) {
  // First, so that it does not outrank the fence of a job that begins after the check.
  ASSIGN_OR_RETURN(const uint64_t now, cluster->Timestamp());
  for (const auto scope : {RestoreClaim::Scope::kPartial, RestoreClaim::Scope::kWhole}) {
    ASSIGN_OR_RETURN(RestoreClaim claim, RestoreClaim::Read(cluster, scope));
    if (claim.state().fenced()) return Aborted("the {} has just begun", claim.state().job);
  }
  RETURN_IF_ERROR(Demotion(cluster, nullptr).Override());
  constexpr auto kHighest = protocol::FenceKind::kStandby;
  RETURN_IF_ERROR(LiftFence(cluster, {}, {kHighest, protocol::FenceToken(kHighest, now)}));
  cluster->ReleaseGc(kRestoreGcHolder);
  return absl::OkStatus();
}

}  // namespace tikv::client
