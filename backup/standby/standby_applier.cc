#include "backup/standby/standby_applier.h"

#include "backup/cluster/history.h"
#include "backup/settings/recorded_settings.h"
#include "lib/base/check.h"
#include "protocol/backup.h"

namespace tikv::client {

absl::Status StandbyApplier::ApplyLog(const LogIndex& index, uint64_t ts) {
  CHECK_EQ(standby().increment_ts, 0u) << "the log would not restore what an increment has cleared";
  uint64_t bytes = 0;
  for (const PieceId& piece : index.Within(standby().position, ts)) {
    bytes += piece.bytes;
    if (bytes >= LogReader::CacheBytes(repository_)) ts = std::min(piece.to_ts, ts);
  }
  LogReader log(&repository_, claim_.state().source, claim_.state().generation, index);
  ASSIGN_OR_RETURN(const LogPiece notes,
                   log.ReadNotes(standby().position, ts, /*check_rows=*/false));
  if (!notes.settings.empty()) RETURN_IF_ERROR(FollowSettings(notes.settings.back()));
  if (!notes.epoch.empty()) standby().source_epoch = notes.epoch;
  // Readers are to see each copy at its time, so each has a stretch of its own.
  for (const RangeNote& note : notes.ranges) {
    if (note.details.copied.empty()) continue;
    RETURN_IF_ERROR(ApplyStretch(&log, notes, note.copy.parent_ts));
    RETURN_IF_ERROR(ApplyStretch(&log, notes, std::min(note.copy.ts, ts)));
  }
  return ApplyStretch(&log, notes, ts);
}

absl::Status StandbyApplier::FollowSettings(const SettingsNote& note) {
  if (note.ts == settings_ts_) return absl::OkStatus();
  RETURN_IF_ERROR(RecordedSettings::Of(note).Follow(claim_, &standby(), &progress_));
  RETURN_IF_ERROR(claim_.Save());
  settings_ts_ = note.ts;
  return absl::OkStatus();
}

absl::Status StandbyApplier::ApplyStretch(LogReader* log, const LogPiece& notes, uint64_t ts) {
  if (ts <= standby().position) return absl::OkStatus();
  LogPiece stretch{.from_ts = standby().position, .to_ts = ts};
  BackupDetails details;
  for (const RangeNote& note : notes.ranges) {
    if (note.copy.ts <= stretch.from_ts || note.copy.parent_ts >= ts) continue;
    stretch.ranges.push_back(note);
    details.changes.insert(details.changes.end(), note.details.changes.begin(),
                           note.details.changes.end());
  }
  const RestorePlan plan = RestorePlan::OfLog(stretch);
  RETURN_IF_ERROR(LoadFiles(plan, details));
  RETURN_IF_ERROR(restorer_.LoadRows(plan, {}, log, [&](const LogRow&) { return Announce(ts); }));
  return MoveTo(ts, plan);
}

absl::Status StandbyApplier::ApplyIncrement(const Manifest& increment) {
  CHECK(increment.exact && increment.parent_ts <= standby().position);
  ASSIGN_OR_RETURN(const BackupDetails details, repository_.ReadDetails(increment));
  const RestorePlan plan = RestorePlan::Of({{&increment}, increment.ts}, {details}, {});
  RETURN_IF_ERROR(FollowSettings({increment.ts, increment.keyspaces, details.settings}));
  standby().increment_ts = std::max(standby().increment_ts, increment.ts);
  if (standby().pending_ts >= increment.ts) RETURN_IF_ERROR(claim_.Save());  // Else Announce saves.
  RETURN_IF_ERROR(LoadFiles(plan, details));
  // The log since the parent may have commits that the primary has lost, as by a rollback of
  // volumes.
  if (standby().position != increment.parent_ts) {
    progress_.Note("reads pause while the data is compared with the backup");
    // A standby that was made after that time has a later safe point, but no later versions.
    ASSIGN_OR_RETURN(const uint64_t now, cluster_.Timestamp());
    const uint64_t ts = std::max(increment.ts, standby().pending_ts <= increment.ts ? now : 0);
    ASSIGN_OR_RETURN(const Checksum found, MeasureAt(plan.compared, ts));
    if (found != plan.steps.back().checksum)
      return OutOfRange("its data differs from that of backup {}", increment.name);
  }
  standby().source_epoch = increment.Epoch().Encode();
  if (standby().increment_ts == increment.ts) standby().increment_ts = 0;
  return MoveTo(increment.ts, plan);
}

absl::Status StandbyApplier::ApplyRaw(const Manifest& backup) {
  standby().raw_ts = 0;
  RETURN_IF_ERROR(claim_.Save());
  RETURN_IF_ERROR(ClearKeys(&cluster_, kRawPart, RangeSet::All(), claim_.fence()));
  claim_.state().loaded = claim_.state().records = 0;
  if (backup.parts.at(kRawPart).size > 0) RETURN_IF_ERROR(restorer_.LoadRaw(backup, {}));
  standby().raw_ts = backup.ts;
  return claim_.Save();
}

absl::Status StandbyApplier::LoadFiles(const RestorePlan& plan, const BackupDetails& details) {
  if (plan.steps.empty()) return absl::OkStatus();
  for (const RestoreStep& step : plan.steps) {
    if (step.part == kTxnPart) RETURN_IF_ERROR(repository_.CheckPresent(*step.backup));
  }
  for (const RestoreStep& step : plan.steps) {
    // Versions above the copy's start would escape the comparison, unless they are the copy's own.
    const bool aligned =
        standby().position == step.backup->parent_ts &&
        (standby().pending_ts <= standby().position || standby().pending_ts == step.until_ts);
    RETURN_IF_ERROR(Announce(step.until_ts));
    if (step.part == kTxnPart) {
      RETURN_IF_ERROR(Load(step));
      continue;
    }
    ASSIGN_OR_RETURN(const bool equal, aligned ? RepeatChanges(step, details) : false);
    if (!equal) RETURN_IF_ERROR(ReplaceRanges(step));
  }
  return InheritChanges(&cluster_, details.changes, plan.steps.back().until_ts);
}

// Readers see what the primary's did: deleted keys vanish, imported ones appear, and others stay.
absl::StatusOr<bool> StandbyApplier::RepeatChanges(const RestoreStep& copy,
                                                   const BackupDetails& details) {
  ASSIGN_OR_RETURN(const backup::BackupMeta kept, repository_.ReadMeta(*copy.backup, kChangedPart));
  RangeSet emptied = details.DeletedAfter(0).Intersection(copy.ranges);
  for (const backup::File& file : kept.files()) emptied.Remove({file.start_key(), file.end_key()});
  RETURN_IF_ERROR(ClearKeys(&cluster_, kTxnPart, emptied, claim_.fence()));
  RETURN_IF_ERROR(Load(copy));
  const absl::StatusOr<Checksum> found = MeasureAt(copy.ranges, standby().position);
  if (absl::IsOutOfRange(found.status())) return false;
  RETURN_IF_ERROR(found.status());
  return *found == copy.backup->parts.at(kChangedPart).checksum;
}

// Keys that are to stay are missing for a while, so no snapshot so far may be read any longer.
absl::Status StandbyApplier::ReplaceRanges(const RestoreStep& copy) {
  progress_.Note("reads pause while a range is loaded anew");
  RETURN_IF_ERROR(cluster_.RaiseTimestamp(standby().position));
  RETURN_IF_ERROR(RaiseSafePoints(&cluster_, standby().position + 1));
  RETURN_IF_ERROR(ClearKeys(&cluster_, kTxnPart, copy.ranges, claim_.fence()));
  return Load(copy);
}

absl::StatusOr<Checksum> StandbyApplier::MeasureAt(const RangeSet& ranges, uint64_t ts) {
  // Stores refuse a read that is more than the reserve ahead of PD.
  RETURN_IF_ERROR(
      cluster_.RaiseTimestamp(protocol::EarlierBy(ts, protocol::kStandbyReserveMs + 2)));
  return restorer_.MeasureVersions(kTxnPart, ranges, 0, ts);
}

absl::Status StandbyApplier::Load(const RestoreStep& step) {
  if (step.backup->parts.at(step.part).size == 0) return absl::OkStatus();
  claim_.state().loaded = claim_.state().records =
      0;  // What an earlier attempt has loaded may have been cleared.
  return restorer_.Load(step, {}, 0);
}

absl::Status StandbyApplier::Announce(uint64_t ts) {
  if (ts <= standby().pending_ts) return absl::OkStatus();
  standby().pending_ts = ts;
  return claim_.Save();
}

absl::Status StandbyApplier::MoveTo(uint64_t ts, const RestorePlan& plan) {
  CHECK_GT(ts, standby().position);
  standby().position = ts;
  claim_.state().inexact = Coarsened(plan.inexact);
  return claim_.Save();
}

}  // namespace tikv::client
