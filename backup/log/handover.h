// The primary's side of a switchover (repository/handshake.h).
#pragma once

#include "backup/log/demotion.h"
#include "backup/snapshot/create.h"

namespace tikv::client {

// Looks for requests once a second, and acknowledges them while the cluster answers.  It has a
// thread of its own, so that a busy writer is not taken for a dead one.  Thread-safe.
class HandoverListener {
 public:
  // Both must outlive it.
  HandoverListener(ClusterLink* cluster, Handshake* handshake);
  ~HandoverListener() { stop_->Notify(); }

  // The last one that it has acknowledged, once.
  std::optional<HandoverRequest> Take();

 private:
  absl::Status Poll();
  bool ClusterAnswers();

  ClusterLink cluster_;
  Handshake& handshake_;
  std::string last_id_;  // Used by the thread only.
  Mutex mutex_;
  std::optional<HandoverRequest> waiting_ ABSL_GUARDED_BY(mutex_);
  const std::unique_ptr<Signal> stop_ = cluster_.threads().NewSignal();
  std::unique_ptr<Thread> thread_;
};

// One attempt.  Calls block.  Not thread-safe.
class Handover {
 public:
  // Writes the log until it has all commits up to the timestamp, or the check fails.  Returns its
  // end.
  using FinishLog =
      absl::FunctionRef<absl::StatusOr<uint64_t>(uint64_t, absl::FunctionRef<absl::Status()>)>;

  // The pointers must outlive it.
  Handover(ClusterLink* cluster, Repository* repository, const Tenure& tenure,
           HandoverRequest request, BackupOptions options, Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        tenure_(tenure),
        request_(std::move(request)),
        options_(std::move(options)),
        progress_(*progress) {}

  // Returns once the attempt has an outcome, or has failed.  Demotion::Settle must follow. `epoch`:
  // as for StopWrites.
  absl::Status Run(const std::string& epoch, FinishLog finish_log);

 private:
  absl::Status Prepare();
  absl::Status PauseAndOffer(const std::string& epoch, FinishLog finish_log);
  absl::StatusOr<BackupId> SaveUnloggedData();
  absl::StatusOr<bool> HasUnloggedData(const Manifest& latest);
  absl::Status GiveUp(std::string_view reason);

  ClusterLink cluster_;
  Repository& repository_;
  const Tenure tenure_;
  const HandoverRequest request_;
  BackupOptions options_;
  Progress& progress_;
  std::atomic<bool> given_up_ = false;
  std::atomic<const char*> step_ = "stopping its writes";  // For the message if the time is up.
  Handshake handshake_{&repository_, tenure_.folder, tenure_.generation};
};

}  // namespace tikv::client
