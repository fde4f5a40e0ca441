// Catalog: one cluster's backups at a location, and what can be restored from them.  Pure.
#pragma once

#include <absl/functional/function_ref.h>

#include <optional>
#include <vector>

#include "client/backup/manifest.h"
#include "lib/env/clock.h"

namespace tikv::client {

// A full backup, and increments that each follow the one before.  Never empty.
using Chain = std::vector<const Manifest*>;

// What a restore applies.
struct RestorePoint {
  Chain chain;
  uint64_t ts = 0;  // Later commits of the last increment are left out.
};

// All moments from `from_ts` to `to_ts` can be restored.
struct Window {
  uint64_t from_ts = 0;
  uint64_t to_ts = 0;
  bool operator==(const Window&) const = default;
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
  // DataLoss if an ancestor is missing.
  absl::StatusOr<Chain> ChainOf(const Manifest& last) const;
  // By name, by time, or else the latest.  Never an older state than was asked for.
  absl::StatusOr<RestorePoint> Choose(const std::string& name, std::optional<uint64_t> ts) const;
  std::vector<Window> Windows() const;
  // What may be removed, each before its parent.  A chain counts towards `keep_last`, which
  // is at least 1, only if each of its backups `is_intact`.
  std::vector<const Manifest*> Expired(const Retention& retention, WallTime now,
                                       absl::FunctionRef<bool(const Manifest&)> is_intact) const;

  uint64_t cluster_id = 0;
  // All by name.
  std::map<std::string, Manifest> complete;
  std::map<std::string, Manifest> unfinished;
  std::map<std::string, absl::Status> damaged;

 private:
  const Manifest* ParentOf(const Manifest& backup) const;
  // The full backup of each complete one that has all its ancestors, by the name of the latter.
  std::map<std::string, const Manifest*> Bases() const;
  absl::StatusOr<RestorePoint> ChooseByTime(uint64_t ts) const;
};

}  // namespace tikv::client
