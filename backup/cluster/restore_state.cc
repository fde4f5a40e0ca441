#include "backup/cluster/restore_state.h"

#include "backup/repository/details.h"
#include "backup/repository/manifest.h"
#include "lib/base/check.h"
#include "lib/base/status.h"

template <>
struct nlohmann::adl_serializer<tikv::RangeSet> {
  static void to_json(json& out, const tikv::RangeSet& set) { out = tikv::client::RangesJson(set); }
  static void from_json(const json& in, tikv::RangeSet& set) {
    set = tikv::client::RangesFromJson(in);
  }
};

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(RestoreState, job, request, source, generation,
                                                primary, ts, destinations, history, had_versions,
                                                token, commit_ts, raw_done, txn_ts, part, loaded,
                                                records, warnings, inexact, log_ts, backup_ts)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(StandbyState, position, pending_ts, raw_ts,
                                                increment_ts, source_epoch, origin,
                                                reloads_former_primary, without_access,
                                                source_has_raw, pending_deletions, attempt,
                                                attempt_generation, detaching, etcd_ts)

namespace {

RestorePhase PhaseOfFlags(const nlohmann::json& json) {
  using enum RestorePhase;
  const auto is = [&](const char* flag) { return json.value(flag, false); };
  if (is("finished")) return kFinished;
  if (is("clearing")) return kClearing;
  if (is("aborted") && !is("has_generations")) return is("sealed") ? kAborted : kAborting;
  if (is("sealed")) return kOpening;
  if (is("promoting")) return kPromoting;
  return json.value("position", uint64_t{0}) != 0 ? kFollowing : kLoading;
}

bool MayMove(const RestoreState& state, RestorePhase next) {
  using enum RestorePhase;
  if (next == kAborting) return state.unfinished() && !state.sealed();
  switch (state.phase) {
    case kClearing:
      return next == kLoading;
    case kLoading:
      return next == (state.standby ? kFollowing : kOpening);
    case kFollowing:
      return next == kPromoting;
    case kPromoting:
      return next == kFollowing || next == kOpening;
    case kOpening:
      return next == kFinished;
    case kAborting:
      return next == kAborted;
    default:
      return false;
  }
}

}  // namespace

absl::StatusOr<RestoreState> RestoreState::Decode(const std::string& text) {
  if (text.empty()) return RestoreState();
  try {
    const nlohmann::json json = ParseShallow(text);
    auto state = json.get<RestoreState>();
    if (!state.job.empty()) state.phase = PhaseOfFlags(json);
    if (json.value("standby", false)) state.standby = json.get<StandbyState>();
    if (state.IsValid()) return state;
    return DataLoss("it contradicts itself");
  } catch (const nlohmann::json::exception&) {
    return DataLoss("it is malformed");
  }
}

std::string RestoreState::Encode() const {
  CHECK(IsValid()) << job;
  if (phase == RestorePhase::kNone) return "";
  nlohmann::json json = *this;
  if (standby) json.update(*standby);
  const bool clearing = phase == RestorePhase::kClearing;
  // Release 0.2.0 would promote such a standby by replacing the first generation's mark.
  const bool has_generations = standby && !sealed() && !aborted() &&
                               (generation != 0 || standby->origin != StandbyOrigin::kBackup);
  json.update(
      {{"has_generations", has_generations},
       {"standby", standby.has_value()},
       {"clearing", clearing},
       {"aborted", aborted() || clearing || has_generations},  // So that 0.2.0 leaves it alone.
       {"promoting", phase == RestorePhase::kPromoting || (standby && sealed() && !aborted())},
       {"sealed", sealed()},
       {"finished", finished()}});
  return JsonText(json);
}

bool RestoreState::IsValid() const {
  if (job.empty() != (phase == RestorePhase::kNone)) return false;
  if (!standby) return !follows() && phase != RestorePhase::kClearing;
  if (aborted()) return true;
  return (standby->position != 0) == (follows() || sealed());
}

void RestoreState::MoveTo(RestorePhase next) {
  CHECK(next == phase || MayMove(*this, next))
      << "from phase " << static_cast<int>(phase) << " to " << static_cast<int>(next);
  phase = next;
}

nlohmann::json RestoredJson(const RestoreState& state) {
  return {{"cluster_id", std::to_string(state.Primary())},
          {"timestamp", std::to_string(state.ts)},
          {"time", TimeText(state.ts)}};
}

}  // namespace tikv::client
