// LogStore: the files of one cluster's continuous backup.  README.md has their layout.
#pragma once

#include "backup/repository/log_piece.h"
#include "backup/repository/repository.h"

namespace tikv::client {

// Calls block.  Thread-safe.
class LogStore {
 public:
  // `repository` must outlive it.  It sees the log as it is in `generation`, even after that has
  // ended.
  LogStore(Repository* repository, uint64_t cluster_id, uint64_t generation)
      : repository_(*repository), cluster_id_(cluster_id), generation_(generation) {}

  Threads& threads() { return repository_.threads(); }
  // At least the pieces that end at `ts` or later.
  absl::StatusOr<LogIndex> List(uint64_t ts = 0) {
    return repository_.catalog().LoadLog(cluster_id_, ts, generation_);
  }
  // NotFound if it has been merged or removed; DataLoss if it was altered.
  absl::StatusOr<LogPiece> Read(const PieceId& id);
  // The rows in one of a piece's `overflow` files.
  absl::StatusOr<std::string> ReadOverflow(const PieceId& id, const std::string& name);

  // Makes this the only writer: the CheckClaim of any other gives Aborted from now on.
  absl::Status Claim();
  absl::Status CheckClaim();
  // Whether a log that was claimed is surely gone.
  bool WasRemoved();
  absl::Status Write(const LogPiece& piece, uint64_t level = 0);
  absl::Status WriteOverflow(const std::string& name, std::string rows);
  // A new name for a file or a copy that belongs to the piece that begins at `from_ts`.
  static std::string AttachmentName(uint64_t from_ts);

  // Merges small pieces, and removes those that others contain.
  absl::Status Compact(const LogIndex& index);
  // Removes the pieces that end by `ts`, with their attachments.
  absl::Status RemoveUntil(const LogIndex& index, uint64_t ts);

 private:
  std::string WriterPath() const;
  std::string PathOf(std::string_view name) const;
  std::string PathOf(const PieceId& id) const;
  absl::Status Put(const std::string& path, const LogPiece& piece);
  absl::StatusOr<LogPiece> Get(const std::string& path, const std::string& key_check);
  absl::Status Merge(const std::vector<PieceId>& run);
  absl::Status Remove(const std::vector<PieceId>& pieces);
  // Removes the entries whose names begin with a number below `limit`.
  absl::Status RemoveNumbered(const std::string& folder, uint64_t limit);

  Repository& repository_;
  objstore::ObjectStore& objects_ = repository_.objects();
  const uint64_t cluster_id_;
  const uint64_t generation_;
};

}  // namespace tikv::client
