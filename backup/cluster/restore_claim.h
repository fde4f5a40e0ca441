// RestoreClaim: one run's exclusive right to fill a cluster, or a part of it.
#pragma once

#include <absl/functional/function_ref.h>

#include "backup/cluster/cluster_link.h"
#include "backup/cluster/regions.h"
#include "backup/cluster/restore_state.h"

namespace tikv::client {

// Holds the target's GC while a run computes a checksum.  The end of a job releases it too, since
// that run may have been killed.
inline constexpr char kRestoreGcHolder[] = "restore";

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
  StandbyState& standby() { return state_.standby.value(); }  // REQUIRES: it is one.
  bool partial() const { return scope_ == Scope::kPartial; }
  // For FenceHeaders.
  uint64_t fence() const { return cluster_->is_current() ? state_.token : 0; }
  // For changing PD's settings; see ClusterLink::WithClaim.  REQUIRES: !partial().
  ClusterLink Link() const;
  bool CanResume(const RestoreState& job) const;

  // Resumes the job, or begins it if `check_empty` succeeds both before and behind the fence.
  // A job of the whole cluster brings its new `history`.  One in kClearing replaces all that is
  // there. If state().sealed() afterwards, only Finish is left to do.
  absl::Status Acquire(const RestoreState& job, absl::FunctionRef<absl::Status()> check_empty);
  // These give Aborted if another run has taken over.
  absl::Status Check() const;
  absl::Status Save(std::map<std::string_view, std::string> also = {});
  absl::Status CommitEtcd(const etcdserverpb::TxnRequest& txn) const;
  // FailedPrecondition if there was a recovery since the job began.
  absl::Status CheckHistory();
  // Takes the job over, and keeps clients out even if PD has missed that they were let in.
  absl::Status FenceAgain() { return TakeOver(); }
  // Lets clients in, and begins that epoch unless it is "".
  absl::Status Finish(const std::string& new_epoch = "");
  // Gives up an unfinished job, and lets clients in.  `clear` first deletes the destination with
  // all of its versions.
  absl::Status Abort(bool clear);

 private:
  RestoreClaim(ClusterLink* cluster, Scope scope) : cluster_(cluster), scope_(scope) {}

  std::string_view Item() const;
  Fence OwnFence() const;
  absl::Status TakeOver(std::map<std::string_view, std::string> also = {});
  absl::Status Clear();
  absl::Status Lift();
  absl::Status ForEachRange(
      absl::FunctionRef<absl::Status(const std::string& part, const KeyRange&)> action);

  ClusterLink* cluster_;
  Scope scope_;
  RestoreState state_;
  std::string stored_;  // PD's item, as this run last saw it.
};

// Whether PD has been through a recovery since the job began, and may have missed its end.
absl::StatusOr<bool> WasRecoveredSince(ClusterLink* cluster, const RestoreState& job);

// Makes all stores refuse reads below `ts`.  REQUIRES: a restore is unfinished.
absl::Status RaiseSafePoints(ClusterLink* cluster, uint64_t ts);

}  // namespace tikv::client
