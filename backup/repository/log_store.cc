#include "backup/repository/log_store.h"

#include <absl/strings/numbers.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"

namespace tikv::client {
namespace {

constexpr char kAttachmentsFolder[] = ".log/files";

// It covers the path, since a file's name says which commits it has.
std::string PieceDigest(const std::string& path, std::string_view bytes) {
  encryption::Sha256 hash;
  hash.Add(path);
  hash.Add(bytes);
  return hash.Finish();
}

}  // namespace

std::string LogStore::PathOf(std::string_view name) const {
  return fmt::format("{}/{}", cluster_id_, name);
}

std::string LogStore::PathOf(const PieceId& id) const {
  return fmt::format("{}/{}/{}", PathOf(kLogFolder), PieceId::HourOf(id.FileEnd()), id.Name());
}

std::string LogStore::WriterPath() const {
  return PathOf(generation_ == 0 ? ".log/writer" : fmt::format(".log/writer-{}", generation_));
}

std::string LogStore::AttachmentName(uint64_t from_ts) {
  return fmt::format("{}/{}-{}", kAttachmentsFolder, from_ts, Hex(encryption::SecureRandom(8)));
}

absl::Status LogStore::Put(const std::string& path, const LogPiece& piece) {
  ASSIGN_OR_RETURN(const std::string bytes, repository_.Seal(piece.Encode()));
  return objects_.Put(path, PieceDigest(path, bytes) + bytes);
}

absl::StatusOr<LogPiece> LogStore::Get(const std::string& path, const std::string& key_check) {
  constexpr size_t kDigestBytes = 32;
  ASSIGN_OR_RETURN(std::string bytes, objects_.Get(path, INT32_MAX));
  const std::string digest = bytes.substr(0, kDigestBytes);
  if (digest != PieceDigest(path, bytes.erase(0, kDigestBytes)))
    return DataLoss("{} is truncated or altered", path);
  ASSIGN_OR_RETURN(bytes,
                   repository_.Unseal({.name = "log", .key_check = key_check}, std::move(bytes)));
  return LogPiece::Decode(bytes);
}

absl::StatusOr<LogPiece> LogStore::Read(const PieceId& id) {
  ASSIGN_OR_RETURN(LogPiece piece, Get(PathOf(id), id.key_check));
  if (piece.from_ts != id.from_ts || piece.to_ts != id.FileEnd())
    return DataLoss("{} has other times than its name", PathOf(id));
  piece.generation = id.generation;
  piece.CutAt(id.to_ts);
  return piece;
}

absl::StatusOr<std::string> LogStore::ReadOverflow(const PieceId& id, const std::string& name) {
  absl::StatusOr<LogPiece> file = Get(PathOf(name), id.key_check);
  if (file.ok()) return std::move(file->rows);
  return absl::IsNotFound(file.status()) ? DataLoss("{} is missing", PathOf(name)) : file.status();
}

absl::Status LogStore::Claim() {
  RETURN_IF_ERROR(repository_.catalog().CheckNotPromoted(cluster_id_, generation_));
  return objects_.Put(WriterPath(), repository_.writer_id());
}

absl::Status LogStore::CheckClaim() {
  RETURN_IF_ERROR(repository_.catalog().CheckNotPromoted(cluster_id_, generation_));
  const auto writer = objects_.Get(WriterPath(), kMaxManifestBytes);
  if (absl::IsNotFound(writer.status())) return Aborted("the log was removed");
  if (!writer.ok() || *writer == repository_.writer_id()) return writer.status();
  return Aborted("another run has taken over");
}

bool LogStore::WasRemoved() {
  return absl::IsNotFound(objects_.Get(WriterPath(), kMaxManifestBytes).status());
}

absl::Status LogStore::Write(const LogPiece& piece, uint64_t level) {
  uint64_t bytes = piece.rows.size() + piece.overflow.size() * PieceId::kLargeBytes;
  for (const RangeNote& note : piece.ranges) bytes += note.details.Encode().size();
  for (const SettingsNote& note : piece.settings)
    bytes += JsonText(note.keyspaces).size() + JsonText(note.settings).size();
  return Put(PathOf(PieceId{piece.from_ts, piece.to_ts, level, bytes, repository_.KeyCheck(),
                            piece.generation}),
             piece);
}

absl::Status LogStore::WriteOverflow(const std::string& name, std::string rows) {
  return Put(PathOf(name), {.rows = std::move(rows)});
}

absl::Status LogStore::Compact(const LogIndex& index) {
  absl::Status status = Remove(index.redundant());
  for (const std::vector<PieceId>& run : index.PlanMerges(repository_.KeyCheck()))
    status.Update(Merge(run));  // A damaged piece must not keep the others from being merged.
  return status;
}

absl::Status LogStore::Merge(const std::vector<PieceId>& run) {
  LogPiece merged{.from_ts = run.front().from_ts, .to_ts = run.front().from_ts};
  for (const PieceId& id : run) {
    ASSIGN_OR_RETURN(const LogPiece piece, Read(id));
    merged.AppendNotes(piece);
    merged.rows += piece.rows;
  }
  RETURN_IF_ERROR(Write(merged, std::ranges::max(run, {}, &PieceId::level).level + 1));
  return Remove(run);
}

absl::Status LogStore::Remove(const std::vector<PieceId>& pieces) {
  return threads().ParallelFor(pieces.size(), 4,
                               [&](size_t i) { return objects_.Remove(PathOf(pieces[i])); });
}

absl::Status LogStore::RemoveUntil(const LogIndex& index, uint64_t ts) {
  const std::vector<PieceId>& all = index.pieces();
  const auto kept = std::ranges::upper_bound(all, ts, {}, &PieceId::to_ts);
  if (kept == all.begin()) return absl::OkStatus();
  RETURN_IF_ERROR(Remove(index.redundant()));
  RETURN_IF_ERROR(Remove({all.begin(), kept}));
  const uint64_t start = kept == all.end() ? all.back().to_ts : kept->from_ts;
  RETURN_IF_ERROR(RemoveNumbered(PathOf(kAttachmentsFolder), start));
  return RemoveNumbered(PathOf(kLogFolder), PieceId::HourOf(start));
}

absl::Status LogStore::RemoveNumbered(const std::string& folder, uint64_t limit) {
  ASSIGN_OR_RETURN(const auto entries, objects_.List(folder));
  for (const objstore::Entry& entry : entries) {
    uint64_t number = 0;
    if (!absl::SimpleAtoi(entry.name.substr(0, entry.name.find('-')), &number) || number >= limit)
      continue;
    const std::string path = folder + "/" + entry.name;
    RETURN_IF_ERROR(entry.is_folder ? objects_.RemoveFolder(path) : objects_.Remove(path));
  }
  return absl::OkStatus();
}

}  // namespace tikv::client
