// CatalogStore: which backups there are at one location.  README.md describes the files.
#pragma once

#include <optional>

#include "backup/repository/catalog.h"
#include "backup/repository/removal_notices.h"
#include "lib/base/mutex.h"
#include "lib/env/threads.h"
#include "lib/objstore/object_store.h"

namespace tikv::client {

inline constexpr char kManifestFile[] = "/manifest.json", kUnfinishedFile[] = "/unfinished.json";
inline constexpr char kMetaFile[] = "backupmeta", kDetailsPrefix[] = "details-";
inline constexpr char kLogFolder[] = ".log";
inline constexpr size_t kMaxManifestBytes = 64 << 20;

// What the last run that loaded a whole catalog has found, so that increments need not.
struct CatalogSummary {
  std::string retention;       // That it applied, in words.
  int64_t valid_until_ms = 0;  // Then, a backup may have expired.
  uint64_t oldest_ts = 0;
  uint64_t window_start_ts = 0;  // Of the window that
  uint64_t base_ts = 0;          // this full backup's chain ends.
};

// Only Load(cluster_id) takes more requests when there are more backups.  Calls block. Thread-safe.
class CatalogStore {
 public:
  // Both must outlive it.
  CatalogStore(objstore::ObjectStore* store, Threads* threads)
      : store_(*store), threads_(*threads) {}

  absl::StatusOr<std::vector<uint64_t>> Clusters();
  absl::StatusOr<Catalog> Load(uint64_t cluster_id);
  // With that backup alone, if there is one.
  absl::StatusOr<Catalog> Load(uint64_t cluster_id, const std::string& name);
  // DataLoss unless it is complete.
  absl::StatusOr<Manifest> Read(uint64_t cluster_id, const BackupId& id);
  // For a backup that a later one builds on.  Also DataLoss if a failover has abandoned it.
  absl::StatusOr<Manifest> ReadLink(uint64_t cluster_id, const BackupId& id);

  // The complete backup of each Manifest::Kind that was announced last.  If that is unknown or
  // gone, this falls back on the whole catalog.
  absl::StatusOr<std::map<std::string, Manifest>> Latest(uint64_t cluster_id);
  // Call it before the commit, until which `previous` stays the latest.
  absl::Status Announce(const Manifest& backup, const BackupId& previous);

  // Backups whose files have failed a check.
  absl::StatusOr<std::vector<BackupId>> Marked(uint64_t cluster_id);
  absl::Status Mark(const Manifest& backup, const absl::Status& why);
  absl::Status Unmark(const Manifest& backup);
  // DataLoss if `last` is empty, its full backup is gone, or a backup of its chain is marked or
  // being removed.
  absl::Status CheckChainStands(const Manifest& last);

  // Keeps new increments from building on a backup that is about to be pruned.  The mark goes with
  // the backup.
  absl::Status Close(const Manifest& backup);
  absl::StatusOr<bool> IsClosed(const Manifest& backup);

  RemovalNotices Removals(uint64_t cluster_id) { return {&store_, cluster_id}; }

  // At least the pieces that end at `ts` or later.  With a `generation`, as if that had never
  // ended, so that a reader stays within one history.
  absl::StatusOr<LogIndex> LoadLog(uint64_t cluster_id, uint64_t ts,
                                   uint64_t generation = UINT64_MAX);
  absl::StatusOr<Succession> ReadSuccession(uint64_t cluster_id);
  // Ends the generation.  Returns the promotion that has done so, which may be another.
  absl::StatusOr<Promotion> Promote(uint64_t cluster_id, uint64_t generation,
                                    const Promotion& promotion);
  // Aborted if the generation has ended.
  absl::Status CheckNotPromoted(uint64_t cluster_id, uint64_t generation);

  absl::StatusOr<std::vector<StandbyPin>> Pins(uint64_t cluster_id);
  absl::Status Pin(uint64_t cluster_id, uint64_t standby_id, uint64_t ts, bool loading);
  absl::Status Unpin(uint64_t cluster_id, uint64_t standby_id);

  // The summary is a cache, so errors are ignored.
  CatalogSummary ReadSummary(uint64_t cluster_id);
  void WriteSummary(uint64_t cluster_id, const CatalogSummary& summary);
  void DropSummary(uint64_t cluster_id);

 private:
  // Marks the backups whose manifests have arrived after their removal, in `catalog` alone.
  absl::Status MarkLateManifests(Catalog* catalog);
  absl::StatusOr<bool> LacksDetails(const Manifest& backup);
  absl::StatusOr<std::vector<PieceId>> ListPieces(uint64_t cluster_id, uint64_t ts);
  absl::StatusOr<std::vector<PieceId>> ListLog(uint64_t cluster_id, uint64_t ts);
  // Newest first.
  absl::StatusOr<std::vector<BackupId>> Announced(uint64_t cluster_id, const std::string& kind);

  objstore::ObjectStore& store_;
  Threads& threads_;
  Mutex mutex_;
  std::map<uint64_t, Succession> known_ ABSL_GUARDED_BY(mutex_);  // What has been read so far.
};

}  // namespace tikv::client
