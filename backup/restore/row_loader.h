// RowLoader: imports rows of a continuous backup into a fenced cluster.
#pragma once

#include "backup/cluster/cluster_link.h"
#include "backup/repository/log_piece.h"
#include "backup/restore/version_sender.h"

namespace tikv::client {

// Sorts rows in batches of bounded size, and sends each region's share to its leader.  Loading a
// row twice does no harm.  Calls block.  Not thread-safe.
class RowLoader {
 public:
  struct Options {
    uint64_t fence = 0;  // Its token.
    // Not 0: only each key's last row counts, and gets this timestamp.
    uint64_t commit_ts = 0;
    uint64_t rate_limit = 0;  // Bytes of rows per second and store; 0: none.
    size_t batch_bytes = 0;
    VersionSender* small_writes = nullptr;  // Of a standby; may be null.
  };

  // `cluster` must outlive it.
  RowLoader(ClusterLink* cluster, Options options) : cluster_(*cluster), options_(options) {}

  // REQUIRES: rows come by commit_ts, each once.
  absl::Status Add(const LogRow& row);
  // Afterwards, the stores have acknowledged every row so far.
  absl::Status Flush();

 private:
  absl::StatusOr<std::vector<LogRow>> SortedRows() const;
  // Waits for the batch before, and sends this one while the caller reads and sorts the next.
  absl::Status StartBatch();
  absl::Status Send(std::vector<LogRow> rows, size_t bytes);

  ClusterLink& cluster_;
  const Options options_;
  std::unique_ptr<std::string> rows_ = std::make_unique<std::string>();
  size_t count_ = 0;
  BackgroundJob sender_{&cluster_.threads(), "row-sender"};
};

}  // namespace tikv::client
