// Jobs: pods that run one tikv-ctl command.  Each command may be repeated, so a pod that vanishes
// is simply created again.
#pragma once

#include "operator/reconcile/pass.h"

namespace tikv_operator::reconcile {

// A job as it is now.  Once it has finished, its message is its last line.
struct Job : api::JobStatus {
  std::string name;  // Of its pod.
  const api::Pod* pod = nullptr;
  bool cannot_start = false;  // The message says why.
  api::Json result;           // What `-o json` has printed; may be empty.

  // A string in `result`, or "".
  std::string Text(const char* member) const { return api::TextAt(result, {member}); }
};

// Keeps a pod for this command in this pass.  Another `identity`, command or storage gets another
// pod, which starts once the earlier pods of its `kind` have ended.  `storage` may be null.
Job RunJob(Pass& pass, const std::string& kind, const std::string& identity,
           const std::vector<std::string>& args, const api::BackupStorage* storage);

// What a backup or restore has to wait for; empty if nothing.
std::string WhyNotTransfer(const Pass& pass, const api::BackupStorage& storage);

}  // namespace tikv_operator::reconcile
