#include "backup/standby/standby_applier.h"

#include "backup/cluster/regions.h"
#include "backup/restore/restore.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {

absl::Status StandbyApplier::AdvanceTo(const LogIndex& index, uint64_t ts) {
  uint64_t bytes = 0;
  for (const PieceId& piece : index.Within(state_.position, ts)) {
    if ((bytes += piece.bytes) < LogReader::kCacheBytes / 2 && piece.to_ts < ts) continue;
    LogReader log(&repository_, state_.source, index);
    RETURN_IF_ERROR(Step(&log, std::min(piece.to_ts, ts)));
    bytes = 0;
  }
  return absl::OkStatus();
}

absl::Status StandbyApplier::Step(LogReader* log, uint64_t ts) {
  ASSIGN_OR_RETURN(const LogPiece notes, log->ReadNotes(state_.position, ts));
  if (!notes.settings.empty() && notes.settings.back().ts > settings_ts_) {
    RETURN_IF_ERROR(
        RecordedSettings::Of(notes.settings.back()).Follow(&cluster_, &state_, &progress_));
    RETURN_IF_ERROR(claim_.Save());
    settings_ts_ = notes.settings.back().ts;
  }
  state_.inexact = InexactAtEnd(notes);
  for (const RangeNote& note : notes.ranges) {
    if (note.details.copied.empty()) continue;
    const uint64_t end = std::min(note.copy.ts, ts);
    RETURN_IF_ERROR(repository_.CheckPresent(note.copy));
    RETURN_IF_ERROR(ApplyRows(log, note.copy.parent_ts));
    RETURN_IF_ERROR(ApplyCopy(note, end));
    RETURN_IF_ERROR(ApplyRows(log, end, note.details.copied));
  }
  return ApplyRows(log, ts);
}

absl::Status StandbyApplier::Announce(uint64_t ts) {
  if (ts <= state_.pending_ts) return absl::OkStatus();
  state_.pending_ts = ts;
  return claim_.Save();
}

absl::Status StandbyApplier::ApplyRows(LogReader* log, uint64_t ts, const RangeSet& except) {
  if (ts <= state_.position) return absl::OkStatus();
  RowLoader loader = restorer_.NewRowLoader();
  RETURN_IF_ERROR(log->ReadRows(state_.position, ts, [&](const LogRow& row) {
    if (HasKey(except, row.key)) return absl::OkStatus();
    RETURN_IF_ERROR(Announce(ts));
    return loader.Add(row);
  }));
  RETURN_IF_ERROR(loader.Flush());
  state_.position = ts;
  return claim_.Save();
}

absl::Status StandbyApplier::ApplyCopy(const RangeNote& note, uint64_t ts) {
  // Versions above the copy's start would escape the comparison, unless they are the copy's own.
  const bool aligned = state_.position == note.copy.parent_ts &&
                       (state_.pending_ts <= state_.position || state_.pending_ts == ts);
  RETURN_IF_ERROR(Announce(ts));
  bool equal = false;
  if (aligned) {
    ASSIGN_OR_RETURN(equal, RepeatChanges(note));
  }
  if (!equal) RETURN_IF_ERROR(ReplaceRanges(note));
  return Load(note, kTxnPart, ts);
}

// Readers see what the primary's did: deleted keys vanish, imported ones appear, and others stay.
absl::StatusOr<bool> StandbyApplier::RepeatChanges(const RangeNote& note) {
  ASSIGN_OR_RETURN(const backup::BackupMeta kept, repository_.ReadMeta(note.copy, kChangedPart));
  RangeSet emptied = note.details.DeletedAfter(0).Intersection(note.details.copied);
  for (const backup::File& file : kept.files()) emptied.Remove({file.start_key(), file.end_key()});
  RETURN_IF_ERROR(Clear(emptied));
  RETURN_IF_ERROR(Load(note, kChangedPart, note.copy.ts));
  // Stores refuse a read that is more than the reserve ahead of PD.
  constexpr uint64_t kReserve = uint64_t{protocol::kStandbyReserveMs + 2} << kLogicalBits;
  RETURN_IF_ERROR(cluster_.RaiseTimestamp(state_.position - kReserve));
  const auto found = restorer_.MeasureVersions(kTxnPart, note.details.copied, 0, state_.position);
  if (absl::IsOutOfRange(found.status())) return false;
  RETURN_IF_ERROR(found.status());
  return *found == note.copy.parts.at(kChangedPart).checksum;
}

// Keys that are to stay are missing for a while, so no snapshot so far may be read any longer.
absl::Status StandbyApplier::ReplaceRanges(const RangeNote& note) {
  progress_.Note("reads pause while a range is loaded anew");
  RETURN_IF_ERROR(cluster_.RaiseTimestamp(state_.position));
  RETURN_IF_ERROR(RaiseSafePoints(&cluster_, state_.position + 1));
  RETURN_IF_ERROR(Clear(note.details.copied));
  return Load(note, kChangedPart, note.copy.ts);
}

absl::Status StandbyApplier::Load(const RangeNote& note, const std::string& part, uint64_t ts) {
  if (note.copy.parts.at(part).size == 0) return absl::OkStatus();
  state_.loaded = state_.records = 0;  // What an earlier attempt has loaded may have been cleared.
  return restorer_.Load({&note.copy, part, note.details.copied, ts, std::nullopt}, {}, 0);
}

absl::Status StandbyApplier::Clear(RangeSet ranges) {
  if (cluster_.api() == kvrpcpb::V2) ranges.Remove({"r", "s"});  // Raw keys.
  for (const auto& [start, end] : ranges.ranges())
    RETURN_IF_ERROR(ClearFenced(&cluster_, kTxnPart, cluster_.StoredRange(kTxnPart, {start, end}),
                                claim_.fence()));
  return absl::OkStatus();
}

}  // namespace tikv::client
