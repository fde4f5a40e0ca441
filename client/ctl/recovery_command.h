// tikv-ctl recover-quorum and rebuild-pd.  Each returns what to print.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/ctl/command_line.h"

namespace tikv::client {

// The arguments of both.
struct RecoveryCommand {
  std::vector<uint64_t> lost_stores;
  std::vector<std::string> status_addresses;  // For rebuild-pd.
  bool confirmed = false;                     // Or else it is a dry run.
  int wait_seconds = 600;
};

absl::StatusOr<std::string> RecoverQuorum(const Common& common, const RecoveryCommand& command);
absl::StatusOr<std::string> RecoverPd(const Common& common, const RecoveryCommand& command);

}  // namespace tikv::client
