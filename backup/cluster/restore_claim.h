// RestoreClaim: one run's exclusive right to fill a cluster, or a part of it.
#pragma once

#include <absl/functional/function_ref.h>

#include "backup/cluster/cluster_link.h"

namespace tikv::client {

// Holds the target's GC while a run computes a checksum.  The end of a job releases it too, since
// that run may have been killed.
inline constexpr char kRestoreGcHolder[] = "restore";

// How far a restore or migration has come.  The target's PD keeps it, so any machine can resume.
struct RestoreState {
  bool unfinished() const { return !job.empty() && !finished; }
  bool loading() const { return token != 0 && !sealed; }

  // ---- the job ----
  std::string job;      // Says what is being restored, in words.
  std::string request;  // The location and the choice of backup, as the user gave them.
  uint64_t source = 0;  // The id of the cluster that was backed up.
  uint64_t ts = 0;      // Of a restore: its point in time.
  std::map<std::string, RangeSet> destinations;  // User keys, by part.
  uint64_t log_ts = 0;                           // If it uses the log: up to where,
  uint64_t backup_ts = 0;  // and the timestamp of the last backup that it loads.
  bool standby = false;    // It stays behind its fence, and follows the log.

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
  bool aborted = false;  // It cannot be resumed.
  bool sealed = false;   // Nothing more may be written, since clients may be in.
  bool finished = false;

  // ---- of a standby ----
  uint64_t position = 0;          // As protocol::kStandbyPositionItem, which is saved with it.
  uint64_t pending_ts = 0;        // It may have some of the versions up to here.
  bool promoting = false;         // Or promoted.
  bool without_access = false;    // It ignores the primary's grants and mode.
  std::string pending_deletions;  // A warning for the promotion.

  // ---- what a restore has reported, for runs that find it sealed ----
  std::string warnings;
  RangeSet inexact;  // As in RestorePlan; empty if that is too large to keep.
};

// For `-o json`.
nlohmann::json RestoredJson(const RestoreState& state);

// The latest run wins.  An earlier one can then change neither the state, which is replaced by
// compare-and-swap, nor the data, which is behind a fence that also keeps clients out.  Clusters of
// 0.1.0 have no fences.  Calls block.  Not thread-safe, except for Check.
class RestoreClaim {
 public:
  // A cluster has a state for each.
  enum class Scope { kWhole, kPartial };

  // Claims nothing yet.  `cluster` must outlive it.
  static absl::StatusOr<RestoreClaim> Read(ClusterLink* cluster, Scope scope);

  RestoreState& state() { return state_; }
  bool partial() const { return scope_ == Scope::kPartial; }
  // For FenceHeaders.
  uint64_t fence() const { return cluster_->is_current() ? state_.token : 0; }
  bool CanResume(const RestoreState& job) const;

  // Resumes the job, or begins it if `check_empty` succeeds both before and behind the fence.
  // If state().sealed afterwards, only Finish is left to do.
  absl::Status Acquire(const RestoreState& job, absl::FunctionRef<absl::Status()> check_empty);
  // Both give Aborted if another run has taken over.
  absl::Status Check() const;
  absl::Status Save();
  // FailedPrecondition if there was a recovery since the job began.
  absl::Status CheckHistory();
  // Lets clients in.
  absl::Status Finish();
  // Gives up an unfinished job, and lets clients in.  `clear` first deletes the destination with
  // all of its versions.
  absl::Status Abort(bool clear);

 private:
  RestoreClaim(ClusterLink* cluster, Scope scope) : cluster_(cluster), scope_(scope) {}

  std::string_view Item() const;
  absl::Status Begin(const RestoreState& job);
  absl::Status TakeOver();
  absl::Status Lift();
  absl::Status ForEachRange(
      absl::FunctionRef<absl::Status(const std::string& part, const RangeSet::Range&)> action);

  ClusterLink* cluster_;
  Scope scope_;
  RestoreState state_;
  std::string stored_;  // PD's item, as this run last saw it.
};

}  // namespace tikv::client
