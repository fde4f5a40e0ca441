#include "backup/log/piece_builder.h"

#include "backup/cluster/history.h"
#include "backup/settings/settings.h"
#include "backup/snapshot/backup_writer.h"
#include "client/admin/access_api.h"
#include "lib/base/status.h"

namespace tikv::client {

absl::Status PieceBuilder::Add(const WatchEvent& event) {
  const bool deletion = event.kind == WatchEvent::Kind::kRangeDeleted;
  if (deletion || event.kind == WatchEvent::Kind::kRangeImported)
    ranges_.changes.push_back({event.start, event.end, deletion, event.begin_ts, event.timestamp});
  for (const WatchRow& row : event.rows) {
    if (piece_.rows.size() >= 2 * PieceId::kLargeBytes)
      RETURN_IF_ERROR(LogStore(&repository_, cluster_.id()).WriteOverflow(&piece_));
    LogRow{row.key, row.value, row.start_ts, row.commit_ts}.AppendTo(&piece_.rows);
  }
  return absl::OkStatus();
}

absl::StatusOr<LogPiece> PieceBuilder::Finish(uint64_t ts) {
  piece_.to_ts = ts;
  RETURN_IF_ERROR(NoteRanges());
  RETURN_IF_ERROR(NoteSettings());
  // A restore reads only the pieces after its backup, which may be older than these notes.
  LogPiece next{.from_ts = ts, .settings = piece_.settings};
  std::erase_if(next.settings, [ts](const SettingsNote& note) { return note.ts <= ts; });
  return std::exchange(piece_, std::move(next));
}

absl::Status PieceBuilder::NoteRanges() {
  RangeNote note{{.cluster_id = cluster_.id(),
                  .name = LogStore::AttachmentName(piece_.from_ts),
                  .ts = piece_.to_ts,
                  .parent = kLogFolder,
                  .parent_ts = piece_.from_ts,
                  .key_check = repository_.KeyCheck(),
                  .only = kTxnPart},
                 std::exchange(ranges_, {})};
  BackupDetails& details = note.details;
  details.copied = details.ChangedAfter(0);
  if (!details.copied.empty()) {
    // The log waits for the copy, and under a rate limit that would wait for an idle CPU.
    BackupOptions options = options_;
    options.rate_limit = 0;
    const Manifest parent{.ts = piece_.from_ts};
    RETURN_IF_ERROR(repository_.Claim(note.copy));
    RETURN_IF_ERROR(BackupWriter(&cluster_, &repository_, &options, &parent, &note.copy, &progress_)
                        .WriteRanges(details.copied));
  }
  // After the last read: a later deletion may have taken rows away before they were sent or copied.
  ASSIGN_OR_RETURN(const auto later, RangeChangesAfter(&cluster_, piece_.to_ts));
  std::ranges::copy_if(later, std::back_inserter(details.changes),
                       &protocol::RangeChange::deletion);
  RETURN_IF_ERROR(AddRangesBeingRestored(&cluster_, &details.incomplete));
  if (!details.changes.empty() || !details.incomplete.empty())
    piece_.ranges.push_back(std::move(note));
  return absl::OkStatus();
}

// Keyspaces are read for each piece, since its rows may be in a new one.  So is the version of the
// access table, since a promotion must not miss a revocation.
absl::Status PieceBuilder::NoteSettings() {
  constexpr Duration kSettingsInterval = std::chrono::seconds(10);
  SettingsNote now{.settings = settings_.settings};
  ASSIGN_OR_RETURN(now.keyspaces, ReadKeyspaces(&cluster_));
  ASSIGN_OR_RETURN(const nlohmann::json access, cluster_.ReadIfServed(kAccessSummaryPath));
  const uint64_t version = NumberAt(access, "version");
  if (std::exchange(access_version_, version) != version ||
      cluster_.clock().Now() >= read_settings_at_ || now.keyspaces != settings_.keyspaces) {
    ASSIGN_OR_RETURN(now.settings, ReadSettings(&cluster_));
    ASSIGN_OR_RETURN(const uint32_t kinds, cluster_.KeyKinds());
    if ((kinds & protocol::kRawKeys) != 0) now.settings[kRawKeysSetting] = true;
    read_settings_at_ = cluster_.clock().Now() + kSettingsInterval;
  }
  if (now.keyspaces == settings_.keyspaces && now.settings == settings_.settings)
    return absl::OkStatus();
  ASSIGN_OR_RETURN(now.ts, cluster_.Timestamp());
  settings_ = piece_.settings.emplace_back(std::move(now));
  return absl::OkStatus();
}

}  // namespace tikv::client
