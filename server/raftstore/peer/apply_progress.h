// ApplyProgress: which of a replica's Readies are persisted, and which committed entries may be
// applied.
#pragma once

#include <cstdint>
#include <vector>

#include "proto/eraftpb.pb.h"

namespace tikv::server {

// A merge's target holds its committed CommitMerge entry back until the source has stopped.  If the
// source is lost, it never applies anything again, but still votes and keeps the log.
enum class MergeCommit : uint8_t { kNone, kWaiting, kAllowed, kImpossible };

// At most one apply task is in flight, which keeps the entries in order.  Pure.
class ApplyProgress {
 public:
  // Counts a Ready and takes its committed entries.  Returns whether it must be synced before they
  // are applied.  REQUIRES: there are none, or !applying().
  bool OnReady(std::vector<eraftpb::Entry>* committed);
  // The oldest Ready is persisted.
  void OnPersisted();
  // Forgets the last Ready, which neither writes nor promises anything.
  void SkipPersist();
  bool persisting() const { return persisted_ < readies_; }

  // Whether entries have left the log and are not applied yet.
  bool applying() const { return in_flight_ || !committed_.empty(); }
  // While true, the engine may be ahead of the replica's apply state.
  bool in_flight() const { return in_flight_; }
  // Whether committed() could be applied now, unless a merge holds it back.
  bool HasTask() const { return !in_flight_ && !committed_.empty() && persisted_ >= barrier_; }
  const std::vector<eraftpb::Entry>& committed() const { return committed_; }
  // REQUIRES: HasTask() && !held_by_merge().
  std::vector<eraftpb::Entry> BeginTask();
  // `rest`: the entries that it did not apply.
  void EndTask(std::vector<eraftpb::Entry> rest);

  MergeCommit merge_commit() const { return merge_commit_; }
  bool held_by_merge() const {
    return merge_commit_ == MergeCommit::kWaiting || merge_commit_ == MergeCommit::kImpossible;
  }
  void AwaitMergeSource();                      // REQUIRES: kNone.
  void DecideMergeCommit(MergeCommit outcome);  // REQUIRES: kWaiting.
  void EndMerge() { merge_commit_ = MergeCommit::kNone; }

 private:
  uint64_t readies_ = 0;
  uint64_t persisted_ = 0;
  std::vector<eraftpb::Entry> committed_;  // For the next task,
  uint64_t barrier_ = 0;                   // which waits until so many Readies are persisted.
  bool in_flight_ = false;
  MergeCommit merge_commit_ = MergeCommit::kNone;
};

}  // namespace tikv::server
