// RestorePlan: which keys a restore takes from which backup, and how it checks them.  Pure.
#pragma once

#include <optional>

#include "backup/repository/catalog.h"
#include "backup/repository/log_piece.h"

namespace tikv::client {

// The keys of one kind to restore, and where they go.  By default: all, to where they were.
struct KeyMapping {
  // Of `range` with `old_prefix` before both of its ends.  An empty end is that of the prefix.
  // `min_end_bytes` pads such an end with zeros, so that it is the next keyspace's start.
  static KeyMapping Of(const std::string& old_prefix, const std::string& new_prefix,
                       const KeyRange& range, size_t min_end_bytes);

  // REQUIRES: the ranges lie within `from`.
  KeyRange Apply(const KeyRange& range) const;
  RangeSet Apply(const RangeSet& ranges) const;

  std::string old_prefix, new_prefix;
  KeyRange from, to;
};

// Loads one part of one backup.
struct RestoreStep {
  const Manifest* backup = nullptr;
  std::string part;
  RangeSet ranges;
  uint64_t until_ts = 0;  // Later commits are left out.
  // Afterwards, RestorePlan::compared must have this checksum.
  std::optional<Checksum> checksum;
};

// Of transactional data.  All keys are those of the backup.
struct RestorePlan {
  // `details` are those of the point's chain.  `log` has the notes from the point on, if the
  // restore goes further.  The plan points into the point and the log.
  static RestorePlan Of(const RestorePoint& point, const std::vector<BackupDetails>& details,
                        const KeyMapping& keys, const LogPiece& log = {});

  // For a cluster that has all data up to the start of `log`.
  static RestorePlan OfLog(const LogPiece& log);
  // Whether a checksum covers all that the step loads.
  bool Compares(const RestoreStep& step) const;

  std::vector<RestoreStep> steps;  // Oldest first.
  // Afterwards, the log's rows up to `log_ts`: for each set of keys, those after a timestamp.
  std::map<uint64_t, RangeSet> log_rows;
  uint64_t log_ts = 0;
  RangeSet compared;
  uint64_t compared_ts = 0;
  // Deleted after the point, before a backup had their last writes; or being restored at the time.
  RangeSet inexact;
  // Reads at earlier timestamps would find only a part of the data.
  uint64_t history_start_ts = 0;
};

// RestorePlan::inexact at the end of these notes.
RangeSet InexactAtEnd(const LogPiece& log);
// Covers `set` with so few ranges that a standby can keep them in PD.
RangeSet Coarsened(RangeSet set);

}  // namespace tikv::client
