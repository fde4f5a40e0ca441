// The commands that have the operator run a job.  They wait for it, show its progress on standard
// error, and return what to print.  Interrupting one does not stop the job.
#pragma once

#include "operator/kubectl/commands.h"

namespace tikv_operator::kubectl {

// What the command line says.
struct JobOptions {
  bool incremental = false;
  bool no_wait = false;
  std::vector<std::string> lost_stores;
  bool dry_run = false;
  bool confirmed = false;
  bool detach = false;
  bool accept_loss = false;
};

absl::StatusOr<std::string> BackUp(Commands* commands, const std::string& cluster,
                                   const JobOptions& options, absl::Time now);
// Succeeds, and changes nothing, if the standby has been promoted already.
absl::StatusOr<std::string> Promote(Commands* commands, const std::string& cluster,
                                    const JobOptions& options);
// REQUIRES: a lost store is named.
absl::StatusOr<std::string> RecoverQuorum(Commands* commands, const JobOptions& options,
                                          absl::Time now);
absl::StatusOr<std::string> RebuildPd(Commands* commands, const std::string& cluster,
                                      const JobOptions& options, absl::Time now);

}  // namespace tikv_operator::kubectl
