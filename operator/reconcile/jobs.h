// Jobs: pods that run one tikv-ctl command.  Each command may be repeated, so a pod that vanishes
// is simply created again.
#pragma once

#include "operator/reconcile/pass.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {

// A job as it is now.  Once it has finished, its message is its last line.
struct Job : api::JobStatus {
  std::string name;  // Of its pod.
  const api::Pod* pod = nullptr;
  bool cannot_start = false;  // The message says why.
  api::Json result;           // What `-o json` has printed; may be empty.

  // A string in `result`, or "".
  std::string Text(const char* member) const { return api::TextAt(result, {member}); }
  // Why it has failed: a name of replicapb.ReasonFields.Reason, or "".
  std::string Reason() const;
};

// The command that a job is to run.
struct JobRequest {
  std::string kind;  // No kind may begin with another and a dash.
  std::string identity;
  std::vector<std::string> args;
  const api::BackupStorage* storage = nullptr;
  spec::CtlRole role = spec::CtlRole::kOrdinary;
  std::string awaited;   // If not empty, no pod starts, but one that is there stays.
  bool endless = false;  // It is not polled for progress while it runs.
};

// Keeps a pod for this command in this pass.  Another identity, command or storage gets another
// pod, which starts once the earlier pods of its kind have ended.
Job RunJob(Pass& pass, const JobRequest& request);
// A pod of that kind that has not ended, or null.
const api::Pod* LiveJobPod(const Pass& pass, const std::string& kind);

// What a backup or restore has to wait for; empty if nothing.
std::string WhyNotTransfer(const Pass& pass, const api::BackupStorage& storage);
// The same for filling a new cluster: with all stores there, the data is spread as it is loaded.
std::string WhyNotLoad(const Pass& pass, const api::BackupStorage& storage);
// What even a running backup has to stop and wait for.
std::string WhyNoBackups(const Pass& pass);

}  // namespace tikv_operator::reconcile
