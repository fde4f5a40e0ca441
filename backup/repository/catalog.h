// Catalog: one cluster's backups at a location, and what can be restored from them.  Pure.
#pragma once

#include <absl/functional/function_ref.h>

#include <optional>
#include <vector>

#include "backup/repository/log_index.h"
#include "backup/repository/manifest.h"
#include "backup/repository/succession.h"
#include "lib/env/clock.h"

namespace tikv::client {

// A full backup, and increments that each follow the one before.  Never empty.
using Chain = std::vector<const Manifest*>;

// What a restore applies.
struct RestorePoint {
  Chain chain;
  uint64_t ts = 0;  // Later commits of the last increment are left out.
};

// Both kinds of data.  Raw data has no history, and comes from one backup.
struct RestoreSource {
  std::vector<const Manifest*> Backups() const;
  // Of the newest data in it.
  uint64_t Time() const { return std::max(TxnTime(), raw == nullptr ? 0 : raw->ts); }
  uint64_t TxnTime() const { return std::max(point.ts, log_ts); }

  RestorePoint point;
  uint64_t log_ts = 0;  // Not 0: the log leads from the point to here.
  bool has_txn = false;
  const Manifest* raw = nullptr;
  uint64_t generation = 0;  // At TxnTime().
  uint64_t primary = 0;     // The cluster of that generation.
};

// What a standby still needs, and pruning therefore keeps.
struct StandbyPin {
  static constexpr std::chrono::days kLifetime{7};  // Unless it is renewed.

  bool IsLive(WallTime now) const { return written_ms >= (now - kLifetime).millis(); }

  uint64_t ts = 0;       // All commits after this,
  bool loading = false;  // and the backups up to it too.
  int64_t written_ms = 0;
  uint64_t standby_id = 0;  // The name of its file.
};

// A full backup and its increments stay if either rule says so.
struct Retention {
  size_t keep_last = 1;
  Duration keep_for{0};
};

// Results point into it.
struct Catalog {
  // Null unless it is complete.
  const Manifest* Find(const std::string& name) const;
  // Oldest first, and of two at one timestamp the increment first.
  std::vector<const Manifest*> ByTime() const;
  // Of the backups up to `ts` that have this part.
  const Manifest* LatestWith(const std::string& part, uint64_t ts) const;
  // Null if it has none, or that is missing.
  const Manifest* ParentOf(const Manifest& backup) const;
  // DataLoss if an ancestor is missing.
  absl::StatusOr<Chain> ChainOf(const Manifest& last) const;
  // By name, by time, or else the latest.  Never an older state than was asked for.
  absl::StatusOr<RestorePoint> Choose(const std::string& name, std::optional<uint64_t> ts) const;
  // Without a name, backups that were each made of one part are combined, and the log adds
  // what they lack.  `only`: a part, or "".
  absl::StatusOr<RestoreSource> ChooseSource(const std::string& name, std::optional<uint64_t> ts,
                                             const std::string& only) const;
  // Like ChooseSource by time, but passes over backups for which `check` returns DataLoss, and adds
  // them to `marked`.  If no others have that time, it returns the first loss.
  absl::StatusOr<RestoreSource> ChooseIntact(
      uint64_t ts, const std::string& only, absl::FunctionRef<absl::Status(const Manifest&)> check);
  // The last backup before `ts` from which the log leads there.  DataLoss if there is none.
  absl::StatusOr<RestoreSource> ChooseWithLog(uint64_t ts, const std::string& only) const;
  // The first sound increment of this generation with all versions from `ts` to its own; may be
  // null.
  const Manifest* IncrementFrom(uint64_t ts, uint64_t generation) const;
  // Forgets later backups, so that a restore that is resumed makes the same choice.
  void DropAfter(uint64_t txn_ts, uint64_t raw_ts);
  // Without the backups that are marked, or that build on one.
  std::vector<Window> Windows() const;
  bool IsMarked(const Manifest& backup) const;
  // The complete increments that need the backup `name`, each before its parent.
  std::vector<const Manifest*> Descendants(const std::string& name) const;
  // What may be removed, each before its parent.  A chain counts towards `keep_last` only if its
  // full backup was requested, and each of its backups `is_intact`.  One intact chain always stays,
  // and so do all from the last intact one that began before a standby's position.
  std::vector<const Manifest*> Expired(const Retention& retention, WallTime now,
                                       absl::FunctionRef<bool(const Manifest&)> is_intact) const;

  uint64_t cluster_id = 0;
  // All by name.
  std::map<std::string, Manifest> complete;
  std::map<std::string, Manifest> unfinished;
  std::map<std::string, absl::Status> damaged;  // Their manifests cannot be read.
  std::vector<BackupId> marked;                 // Their files have failed a check.
  std::vector<BackupId> announced;  // The latest is among these, unless 0.1.0 has made it.
  LogIndex log;
  Succession succession;
  std::map<std::string, Manifest> abandoned;  // Complete, but the succession does not include them.
  std::vector<StandbyPin> pins;
  // As RemovalNotices lists them, so also those of which nothing else is left.
  std::multimap<std::string, std::string> being_removed;

 private:
  absl::StatusOr<RestoreSource> ChooseBackups(const std::string& name, std::optional<uint64_t> ts,
                                              const std::string& only) const;
  bool IsAheadOfStandby(uint64_t ts, WallTime now) const;
  // The full backup of each complete one that has all its ancestors, by the name of the latter.
  std::map<std::string, const Manifest*> Bases(bool with_marked) const;
  absl::Status CheckNotDamaged(const std::string& name) const;
  absl::StatusOr<RestorePoint> ChooseByTime(uint64_t ts) const;
};

}  // namespace tikv::client
