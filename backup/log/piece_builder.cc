#include "backup/log/piece_builder.h"

#include "backup/cluster/history.h"
#include "backup/settings/settings.h"
#include "backup/snapshot/backup_writer.h"
#include "lib/base/status.h"

namespace tikv::client {

absl::Status PieceBuilder::Add(const WatchEvent& event) {
  const bool deletion = event.kind == WatchEvent::Kind::kRangeDeleted;
  if (deletion || event.kind == WatchEvent::Kind::kRangeImported)
    ranges_.changes.push_back({event.start, event.end, deletion, event.begin_ts, event.timestamp});
  for (const WatchRow& row : event.rows) {
    if (piece_.rows.size() >= PieceId::kLargeBytes) RETURN_IF_ERROR(UploadRows());
    LogRow{row.key, row.value, row.start_ts, row.commit_ts}.AppendTo(&piece_.rows);
  }
  return absl::OkStatus();
}

absl::Status PieceBuilder::UploadRows() {
  // An upload holds up to four copies of its rows, and the piece before may have as many uploads.
  const uint64_t max_uploads = repository_.memory_limit() / (16 * PieceId::kLargeBytes);
  for (; !uploads_.empty() && uploads_.size() >= max_uploads; uploads_.pop_front())
    RETURN_IF_ERROR(uploads_.front()->Join());
  uploads_.push_back(std::make_unique<BackgroundJob>(&cluster_.threads(), "log-upload"));
  uploads_.back()->Start(
      [store = LogStore(&repository_, folder_, piece_.generation),
       name = piece_.overflow.emplace_back(LogStore::AttachmentName(piece_.from_ts)),
       rows = std::exchange(piece_.rows, {})]() mutable {
        return store.WriteOverflow(name, std::move(rows));
      });
  return absl::OkStatus();
}

absl::Status BuiltPiece::AwaitUploads() {
  for (const auto& upload : uploads) RETURN_IF_ERROR(upload->Join());
  return absl::OkStatus();
}

absl::StatusOr<BuiltPiece> PieceBuilder::Finish(uint64_t ts) {
  piece_.to_ts = ts;
  RETURN_IF_ERROR(NoteRanges());
  RETURN_IF_ERROR(NoteSettings());
  // A restore reads only the pieces after its backup, which may be older than these notes.
  LogPiece next{.from_ts = ts,
                .settings = piece_.settings,
                .generation = piece_.generation,
                .epoch = piece_.epoch};
  std::erase_if(next.settings, [ts](const SettingsNote& note) { return note.ts <= ts; });
  return BuiltPiece{std::exchange(piece_, std::move(next)), std::exchange(uploads_, {})};
}

absl::Status PieceBuilder::NoteRanges() {
  RangeNote note{{.cluster_id = folder_,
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

// They are read after the piece's end, since its rows may need a keyspace or a resource group that
// was created just before them, and a promotion must not miss a revocation.
absl::Status PieceBuilder::NoteSettings() {
  if (settings_read_ts_ > piece_.to_ts) return absl::OkStatus();
  ASSIGN_OR_RETURN(settings_read_ts_, cluster_.Timestamp());
  SettingsNote now;
  ASSIGN_OR_RETURN(now.keyspaces, ReadKeyspaces(&cluster_));
  ASSIGN_OR_RETURN(now.settings, ReadSettings(&cluster_));
  ASSIGN_OR_RETURN(const uint32_t kinds, cluster_.KeyKinds());
  if ((kinds & protocol::kRawKeys) != 0) now.settings[kRawKeysSetting] = true;
  if (now.keyspaces == settings_.keyspaces && now.settings == settings_.settings)
    return absl::OkStatus();
  ASSIGN_OR_RETURN(now.ts, cluster_.Timestamp());
  settings_ = piece_.settings.emplace_back(std::move(now));
  return absl::OkStatus();
}

}  // namespace tikv::client
