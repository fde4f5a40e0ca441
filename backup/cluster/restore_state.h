// RestoreState: how far a restore, a migration or a standby has come.  The target's PD keeps it, so
// any machine can resume.  Pure.
//
//   kClearing -> kLoading ---------------------------------> kOpening -> kFinished
//                    `-> kFollowing <-> kPromoting ------------^
//   any phase before kOpening -> kAborting -> kAborted
#pragma once

#include <absl/status/statusor.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "lib/base/range_set.h"

namespace tikv::client {

// Clients are fenced out from the first phase until kOpening or kAborted.
enum class RestorePhase {
  kNone,
  kClearing,  // A standby deletes its data, to load it anew.
  kLoading,
  kFollowing,  // A standby serves reads, and applies the log.
  kPromoting,  // The same, but only a promotion applies it.
  kOpening,    // Nothing more may be written, since clients may be in.
  kFinished,
  kAborting,  // It cannot be resumed.
  kAborted,
};

// How a standby came to have its data.
enum class StandbyOrigin {
  kBackup,
  kDemoting,  // It was the primary, and has yet to treat its settings as its successor's.
  kDemoted,
};

// What only a standby has.
struct StandbyState {
  // Whether PD has keys of the applications that may have been deleted on the primary since.
  bool HasFormerEtcdKeys() const {
    return origin != StandbyOrigin::kBackup || reloads_former_primary;
  }

  uint64_t position = 0;    // It has all commits up to here: protocol::kStandbyPositionItem.
  uint64_t pending_ts = 0;  // It may have some of the versions up to here, and has no later ones.
  uint64_t raw_ts = 0;      // Its raw keys are as of this time.
  // The time of an increment that is partly applied, or 0.  That may have cleared ranges, which the
  // log would not bring back.
  uint64_t increment_ts = 0;
  std::string source_epoch = {};  // The primary's at the position; "" if that is unknown.
  StandbyOrigin origin = StandbyOrigin::kBackup;
  bool reloads_former_primary = false;  // A reload makes the origin kBackup.
  bool without_access = false;          // It ignores the primary's grants and mode.
  bool source_has_raw = false;          // The primary has raw keys.
  std::string pending_deletions = {};   // A warning for the promotion.
  // The last attempt at a promotion (Handshake), which may commit until it is cancelled.  "" once
  // the standby is promoted with --detach.
  std::string attempt = {};
  uint64_t attempt_generation = 0;
  bool detaching = false;  // A promotion with --detach has begun to load etcd keys: no way back.
  uint64_t etcd_ts = 0;    // Of the backup whose etcd keys a promotion has begun to load.
};

// A plain value.
struct RestoreState {
  // In the form that 0.1.0 and 0.2.0 read and write; "" stands for kNone.  DataLoss if the text is
  // malformed, or not IsValid.
  static absl::StatusOr<RestoreState> Decode(const std::string& text);
  std::string Encode() const;
  bool IsValid() const;

  // REQUIRES: the diagram has that step, or it is there already.
  void MoveTo(RestorePhase next);

  bool finished() const { return phase == RestorePhase::kFinished; }
  bool unfinished() const { return phase != RestorePhase::kNone && !finished(); }
  bool aborted() const {
    return phase == RestorePhase::kAborting || phase == RestorePhase::kAborted;
  }
  bool sealed() const {
    return phase == RestorePhase::kOpening || finished() || phase == RestorePhase::kAborted;
  }
  bool fenced() const { return token != 0 && !sealed(); }
  // Whether it is a standby with all data up to a position.
  bool follows() const {
    return phase == RestorePhase::kFollowing || phase == RestorePhase::kPromoting;
  }
  // Whether it has followed that folder up to `end_ts` at least, and was then opened without
  // succeeding the primary.
  bool WasDetachedFrom(uint64_t folder, uint64_t end_ts) const {
    return standby && source == folder && std::max(ts, standby->position) >= end_ts &&
           (aborted() || (sealed() && standby->attempt.empty()));
  }
  uint64_t Primary() const { return primary != 0 ? primary : source; }

  RestorePhase phase = RestorePhase::kNone;

  // ---- the job ----
  std::string job;          // Says what is being restored, in words.
  std::string request;      // The location and the choice of backup, as the user gave them.
  uint64_t source = 0;      // Manifest::cluster_id.
  uint64_t generation = 0;  // Of its newest data (Succession),
  uint64_t primary = 0;     // and the cluster of that generation.
  uint64_t ts = 0;          // Of a restore: its point in time.
  std::map<std::string, RangeSet> destinations;  // User keys, by part.
  uint64_t log_ts = 0;                           // If it uses the log: up to where,
  uint64_t backup_ts = 0;  // and the timestamp of the last backup that it loads.
  std::optional<StandbyState> standby;

  // ---- its progress ----
  std::string history;        // The target's, when the job began.
  bool had_versions = false;  // The destination had those of deleted keys.
  uint64_t token = 0;         // Of the latest run, and of its fence.
  uint64_t commit_ts = 0;     // Of a partial restore: the first of its new timestamps.
  bool raw_done = false;
  uint64_t txn_ts = 0;   // The transactional data is complete as of this timestamp.
  std::string part;      // The part that is being loaded ("": nothing was written yet),
  uint64_t loaded = 0;   // how many of its groups of files are there,
  uint64_t records = 0;  // and how many records those had.

  // ---- what a restore has reported, for runs that find it sealed ----
  std::string warnings;
  RangeSet inexact;  // As in RestorePlan; empty if that is too large to keep.
};

// For `-o json`.
nlohmann::json RestoredJson(const RestoreState& state);

}  // namespace tikv::client
