#include "backup/cluster/restore_claim.h"

#include <functional>

#include "backup/cluster/history.h"
#include "backup/repository/details.h"
#include "backup/repository/manifest.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "proto/etcdserverpb.pb.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

absl::Status TakenOver() { return Aborted("another run has taken over"); }

}  // namespace

std::string_view RestoreClaim::Item() const {
  return partial() ? "partial-restore" : protocol::kRestoreItem;
}

absl::StatusOr<RestoreClaim> RestoreClaim::Read(ClusterLink* cluster, Scope scope) {
  RestoreClaim claim(cluster, scope);
  ASSIGN_OR_RETURN(claim.stored_, cluster->items().Read(claim.Item()));
  const absl::StatusOr<RestoreState> state = RestoreState::Decode(claim.stored_);
  if (!state.ok())
    return DataLoss("PD's record {}{} is damaged", protocol::kBackupConfigPath, claim.Item());
  claim.state_ = *state;
  return claim;
}

bool RestoreClaim::CanResume(const RestoreState& job) const {
  return state_.unfinished() && !state_.aborted() && state_.job == job.job && state_.ts == job.ts &&
         state_.generation == job.generation &&
         state_.standby.has_value() == job.standby.has_value();
}

ClusterLink RestoreClaim::Link() const {
  CHECK(!partial());
  return cluster_->WithClaim(state_.token);
}

absl::Status RestoreClaim::Check() const {
  ASSIGN_OR_RETURN(RestoreClaim now, Read(cluster_, scope_));
  return now.state_.token == state_.token ? absl::OkStatus() : TakenOver();
}

absl::Status RestoreClaim::Save(std::map<std::string_view, std::string> also) {
  std::string text = state_.Encode();
  if (state_.standby)
    also[protocol::kStandbyPositionItem] =
        state_.sealed() ? "" : std::to_string(standby().position);
  ASSIGN_OR_RETURN(const bool swapped, cluster_->items().Swap(Item(), stored_, text, also));
  if (!swapped) return TakenOver();
  stored_ = std::move(text);
  return absl::OkStatus();
}

absl::Status RestoreClaim::CommitEtcd(const etcdserverpb::TxnRequest& txn) const {
  ASSIGN_OR_RETURN(const bool committed, cluster_->items().CommitIf(Item(), stored_, txn));
  return committed ? absl::OkStatus() : TakenOver();
}

absl::Status RestoreClaim::Acquire(const RestoreState& job,
                                   absl::FunctionRef<absl::Status()> check_empty) {
  // Each would take over the other's fence.
  ASSIGN_OR_RETURN(const RestoreClaim other,
                   Read(cluster_, partial() ? Scope::kWhole : Scope::kPartial));
  const RestoreState& whole = partial() ? other.state_ : state_;
  const bool replaces = job.phase == RestorePhase::kClearing;
  if (whole.standby && whole.fenced() && !CanResume(job) && !replaces)
    return FailedPrecondition("the cluster is a standby: promote it first, or use a new cluster");
  if (partial()) {
    ASSIGN_OR_RETURN(const RegionLeader first, cluster_->Locate(""));
    if (protocol::FenceOf(first.region) == protocol::FenceKind::kReadOnly)
      return FailedPrecondition(
          "the cluster is read-only, since a standby is taking its place or has taken it");
  }
  if (other.state_.fenced())
    return FailedPrecondition(
        "the {} is unfinished: repeat its command, or give it up with `restore --abort`",
        other.state_.job);
  std::map<std::string_view, std::string> also;
  if (replaces || !CanResume(job)) {
    // A mistaken command must not lock clients out.
    if (absl::Status empty = replaces ? absl::OkStatus() : check_empty(); !empty.ok()) {
      RETURN_IF_ERROR(Check());  // The data may be that of a run which has overtaken this one.
      return empty;
    }
    state_ = job;
    if (!partial()) also[protocol::kHistoryItem] = job.history;
    // The log of a former primary ends with its data.
    if (replaces) also[protocol::kLogWriterItem] = also[protocol::kLogPositionItem] = "";
  }
  if (state_.sealed()) return absl::OkStatus();
  if (also.empty()) RETURN_IF_ERROR(CheckHistory());
  state_.request = job.request;
  state_.destinations = job.destinations;
  RETURN_IF_ERROR(TakeOver(also));
  if (state_.phase == RestorePhase::kClearing) return Clear();
  if (!state_.part.empty()) return absl::OkStatus();
  absl::Status empty = check_empty();
  if (!empty.ok()) RETURN_IF_ERROR(Abort(/*clear=*/false));
  return empty;
}

absl::Status RestoreClaim::Clear() {
  // A transaction that has read the old data must not go on in the new.  The stores also learn that
  // there is no position.
  ASSIGN_OR_RETURN(const uint64_t now, cluster_->Timestamp());
  RETURN_IF_ERROR(Check());
  RETURN_IF_ERROR(RaiseSafePoints(cluster_, now));
  for (const char* part : {kTxnPart, kRawPart})
    RETURN_IF_ERROR(ClearKeys(cluster_, part, RangeSet::All(), fence()));
  state_.part = "cleared";  // Late lock resolvers may leave rollback records, which are not data.
  state_.MoveTo(RestorePhase::kLoading);
  return Save();
}

Fence RestoreClaim::OwnFence() const {
  return {state_.standby ? protocol::FenceKind::kStandby : protocol::FenceKind::kRestore, fence()};
}

// A forced PD may have missed the job's end, and an unsafe recovery may have lost its data.
absl::Status RestoreClaim::CheckHistory() {
  ASSIGN_OR_RETURN(const std::string history, cluster_->items().Read(protocol::kHistoryItem));
  if (state_.part.empty()) state_.history = history;
  if (history == state_.history) return absl::OkStatus();
  if (state_.standby)
    return FailedPrecondition(
        "there was a recovery since this cluster became a standby, so its state is unknown. If it "
        "has been promoted since, `backup follow` on it fails with advice on that. Otherwise make "
        "a new standby from an empty cluster, which needs only the bucket, and keep this one until "
        "that has reached its position (`standby status`). Only if that fails and the primary is "
        "lost, open this one with `restore --abort --keep-data`");
  return FailedPrecondition(
      "there was a recovery since the {} began, so its state is unknown: give it up with `restore "
      "--abort --keep-data`",
      state_.job);
}

absl::Status RestoreClaim::TakeOver(std::map<std::string_view, std::string> also) {
  ASSIGN_OR_RETURN(const uint64_t now, cluster_->Timestamp());
  state_.token = protocol::FenceToken(OwnFence().kind, now);
  RETURN_IF_ERROR(Save(std::move(also)));
  absl::Status fenced = ForEachRange([this](const std::string&, const KeyRange& range) {
    return SetFence(cluster_, range, OwnFence(), [this] { return Check(); });
  });
  ASSIGN_OR_RETURN(const RestoreClaim latest, Read(cluster_, scope_));
  if (latest.state_.token == state_.token) return fenced;
  // This run has stalled, and may have fenced a region after the other one was done with it.
  if (!latest.state_.sealed() && (latest.state_.standby || latest.CanResume(state_)))
    return TakenOver();
  // But after a recovery, an older record may only mean that PD has forgotten this job.
  ASSIGN_OR_RETURN(const bool was_recovered, WasRecoveredSince(cluster_, state_));
  const auto rank = std::bind_front(protocol::FenceToken, protocol::FenceKind::kStandby);
  const bool is_forgotten = was_recovered && rank(latest.state_.token) < rank(state_.token);
  if (!is_forgotten) RETURN_IF_ERROR(Lift());
  return TakenOver();
}

absl::Status RestoreClaim::Finish(const std::string& new_epoch) {
  if (state_.finished()) return absl::OkStatus();
  std::map<std::string_view, std::string> also;
  if (!new_epoch.empty()) also[protocol::kHistoryItem] = state_.history = new_epoch;
  state_.MoveTo(RestorePhase::kOpening);
  RETURN_IF_ERROR(Save(also));
  RETURN_IF_ERROR(Lift());
  cluster_->ReleaseGc(kRestoreGcHolder);
  state_.MoveTo(RestorePhase::kFinished);
  return Save();
}

absl::Status RestoreClaim::Abort(bool clear) {
  if (state_.sealed() && !state_.aborted()) {
    RETURN_IF_ERROR(Finish());
    return FailedPrecondition("the {} was already complete, and its data stays", state_.job);
  }
  const bool written = !state_.part.empty();
  if (!state_.sealed()) {
    if (clear) RETURN_IF_ERROR(CheckHistory());
    state_.MoveTo(RestorePhase::kAborting);
    RETURN_IF_ERROR(TakeOver());
    if (state_.standby)
      RETURN_IF_ERROR(cluster_->RaiseTimestamp(std::max(standby().position, standby().pending_ts)));
    if (clear && written) {
      RETURN_IF_ERROR(ForEachRange([this](const std::string& part, const KeyRange& range) {
        return ClearFenced(cluster_, part, range, fence());
      }));
    }
    state_.MoveTo(RestorePhase::kAborted);
    RETURN_IF_ERROR(Save());
  }
  RETURN_IF_ERROR(Lift());
  cluster_->ReleaseGc(kRestoreGcHolder);
  if (partial() || !written) state_ = {};
  return Save();
}

absl::Status RestoreClaim::Lift() {
  return ForEachRange([this](const std::string&, const KeyRange& range) {
    return LiftFence(cluster_, range, OwnFence());
  });
}

absl::Status RestoreClaim::ForEachRange(
    absl::FunctionRef<absl::Status(const std::string&, const KeyRange&)> action) {
  if (fence() == 0) return absl::OkStatus();
  for (const auto& [part, ranges] : state_.destinations) {
    for (const auto& [start, end] : ranges.ranges())
      RETURN_IF_ERROR(action(part, cluster_->StoredRange(part, {start, end})));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> WasRecoveredSince(ClusterLink* cluster, const RestoreState& job) {
  ASSIGN_OR_RETURN(const std::string history, cluster->items().Read(protocol::kHistoryItem));
  return history != job.history && IsRecovery(protocol::HistoryEpoch::Decode(history, 0).id);
}

absl::Status RaiseSafePoints(ClusterLink* cluster, uint64_t ts) {
  if (cluster->is_current()) {
    const nlohmann::json body = {{"timestamp", std::to_string(ts)}};
    return cluster->rest().Call("POST", "/pd/api/v1/admin/history-start", body).status();
  }
  pdpb::UpdateGCSafePointRequest request;
  request.set_safe_point(ts);
  return cluster->CallPd<pdpb::UpdateGCSafePointResponse>("UpdateGCSafePoint", request).status();
}

}  // namespace tikv::client
