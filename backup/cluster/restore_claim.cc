#include "backup/cluster/restore_claim.h"

#include "backup/cluster/regions.h"
#include "backup/repository/details.h"
#include "backup/repository/manifest.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"
#include "protocol/backup.h"

template <>
struct nlohmann::adl_serializer<tikv::RangeSet> {
  static void to_json(json& out, const tikv::RangeSet& set) { out = tikv::client::RangesJson(set); }
  static void from_json(const json& in, tikv::RangeSet& set) {
    set = tikv::client::RangesFromJson(in);
  }
};

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RestoreState, job, request, source, ts,
                                                destinations, history, had_versions, token,
                                                commit_ts, raw_done, txn_ts, part, loaded, records,
                                                aborted, sealed, finished, warnings, inexact,
                                                log_ts, backup_ts, standby, position, pending_ts,
                                                promoting, without_access, pending_deletions)

namespace {

absl::Status TakenOver() { return Aborted("another run has taken over"); }

}  // namespace

nlohmann::json RestoredJson(const RestoreState& state) {
  return {{"cluster_id", std::to_string(state.source)},
          {"timestamp", std::to_string(state.ts)},
          {"time", TimeText(state.ts)}};
}

std::string_view RestoreClaim::Item() const {
  return partial() ? "partial-restore" : protocol::kRestoreItem;
}

absl::StatusOr<RestoreClaim> RestoreClaim::Read(ClusterLink* cluster, Scope scope) {
  RestoreClaim claim(cluster, scope);
  ASSIGN_OR_RETURN(claim.stored_, cluster->items().Read(claim.Item()));
  if (claim.stored_.empty() || DecodeJson(claim.stored_, &claim.state_)) return claim;
  return DataLoss("PD's record {}{} is damaged", protocol::kBackupConfigPath, claim.Item());
}

bool RestoreClaim::CanResume(const RestoreState& job) const {
  return state_.unfinished() && !state_.aborted && state_.job == job.job && state_.ts == job.ts &&
         state_.standby == job.standby;
}

absl::Status RestoreClaim::Check() const {
  ASSIGN_OR_RETURN(RestoreClaim now, Read(cluster_, scope_));
  return now.state_.token == state_.token ? absl::OkStatus() : TakenOver();
}

absl::Status RestoreClaim::Save() {
  std::string text = state_.job.empty() ? "" : JsonText(state_);
  std::map<std::string_view, std::string> also;
  if (state_.standby)
    also[protocol::kStandbyPositionItem] = state_.sealed ? "" : std::to_string(state_.position);
  ASSIGN_OR_RETURN(const bool swapped, cluster_->items().Swap(Item(), stored_, text, also));
  if (!swapped) return TakenOver();
  stored_ = std::move(text);
  return absl::OkStatus();
}

absl::Status RestoreClaim::Acquire(const RestoreState& job,
                                   absl::FunctionRef<absl::Status()> check_empty) {
  // Each would take over the other's fence.
  ASSIGN_OR_RETURN(const RestoreClaim other,
                   Read(cluster_, partial() ? Scope::kWhole : Scope::kPartial));
  const RestoreState& whole = partial() ? other.state_ : state_;
  if (whole.standby && whole.loading() && !CanResume(job))
    return FailedPrecondition("the cluster is a standby: promote it first, or use a new cluster");
  if (other.state_.loading())
    return FailedPrecondition(
        "the {} is unfinished: repeat its command, or give it up with `restore --abort`",
        other.state_.job);
  if (!CanResume(job)) {
    RETURN_IF_ERROR(check_empty());  // A mistaken command must not lock clients out.
    RETURN_IF_ERROR(Begin(job));
  }
  if (state_.sealed) return absl::OkStatus();
  RETURN_IF_ERROR(CheckHistory());
  state_.request = job.request;
  state_.destinations = job.destinations;
  RETURN_IF_ERROR(TakeOver());
  if (!state_.part.empty()) return absl::OkStatus();
  absl::Status empty = check_empty();
  if (!empty.ok()) RETURN_IF_ERROR(Abort(/*clear=*/false));
  return empty;
}

absl::Status RestoreClaim::Begin(const RestoreState& job) {
  state_ = job;
  if (!partial())
    RETURN_IF_ERROR(cluster_->items().Write(protocol::kHistoryItem,
                                            "restore-" + Hex(encryption::SecureRandom(8))));
  ASSIGN_OR_RETURN(state_.history, cluster_->items().Read(protocol::kHistoryItem));
  return absl::OkStatus();
}

// A forced PD may have missed the job's end, and an unsafe recovery may have lost its data.
absl::Status RestoreClaim::CheckHistory() {
  ASSIGN_OR_RETURN(const std::string history, cluster_->items().Read(protocol::kHistoryItem));
  if (state_.part.empty()) state_.history = history;
  if (history == state_.history) return absl::OkStatus();
  return FailedPrecondition(
      "there was a recovery since the {} began, so its state is unknown: give it up with `restore "
      "--abort --keep-data`",
      state_.job);
}

absl::Status RestoreClaim::TakeOver() {
  ASSIGN_OR_RETURN(const uint64_t now, cluster_->Timestamp());
  state_.token = (state_.standby ? protocol::kStandbyFenceBits : protocol::kRestoreFenceBit) | now;
  RETURN_IF_ERROR(Save());
  absl::Status fenced = ForEachRange([this](const std::string&, const RangeSet::Range& range) {
    return SetFence(cluster_, range, fence(), [this] { return Check(); });
  });
  ASSIGN_OR_RETURN(const RestoreClaim latest, Read(cluster_, scope_));
  if (latest.state_.token == state_.token) return fenced;
  // This run has stalled, and may have fenced a region after the other one was done with it.
  if (!latest.CanResume(state_) || latest.state_.sealed) RETURN_IF_ERROR(Lift());
  return TakenOver();
}

absl::Status RestoreClaim::Finish() {
  state_.sealed = true;
  RETURN_IF_ERROR(Save());
  RETURN_IF_ERROR(Lift());
  cluster_->ReleaseGc(kRestoreGcHolder);
  state_.finished = true;
  return Save();
}

absl::Status RestoreClaim::Abort(bool clear) {
  if (state_.sealed && !state_.aborted) {
    RETURN_IF_ERROR(Finish());
    return FailedPrecondition("the {} was already complete, and its data stays", state_.job);
  }
  const bool written = !state_.part.empty();
  if (!state_.sealed) {
    if (clear) RETURN_IF_ERROR(CheckHistory());
    state_.aborted = true;
    RETURN_IF_ERROR(TakeOver());
    if (state_.standby)
      RETURN_IF_ERROR(cluster_->RaiseTimestamp(std::max(state_.position, state_.pending_ts)));
    if (clear && written) {
      RETURN_IF_ERROR(ForEachRange([this](const std::string& part, const RangeSet::Range& range) {
        return ClearFenced(cluster_, part, range, fence());
      }));
    }
    state_.sealed = true;
    RETURN_IF_ERROR(Save());
  }
  RETURN_IF_ERROR(Lift());
  cluster_->ReleaseGc(kRestoreGcHolder);
  if (partial() || !written) state_ = {};
  return Save();
}

absl::Status RestoreClaim::Lift() {
  return ForEachRange([this](const std::string&, const RangeSet::Range& range) {
    return LiftFence(cluster_, range, fence());
  });
}

absl::Status RestoreClaim::ForEachRange(
    absl::FunctionRef<absl::Status(const std::string&, const RangeSet::Range&)> action) {
  if (fence() == 0) return absl::OkStatus();
  for (const auto& [part, ranges] : state_.destinations) {
    for (const auto& [start, end] : ranges.ranges())
      RETURN_IF_ERROR(action(part, cluster_->StoredRange(part, {start, end})));
  }
  return absl::OkStatus();
}

}  // namespace tikv::client
