// `tikv-ctl check`: compares the replicas of regions, and replaces those that differ.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>

#include "client/admin/pd_api.h"
#include "client/ctl/data_format.h"
#include "lib/rpc/channel.h"

namespace tikv::client {

// The command as typed.
struct CheckCommand {
  uint64_t region = 0;  // 0: all.
  bool repair = false;
  int wait_seconds = 600;  // For each step of a repair.
  std::string checkpoint;  // A file; empty: none.  It is removed when all regions are done.
  bool json = false;
};

// Every store leads one check at a time, so `progress` is called on several threads.
// It has succeeded only if every replica was read and all are equal in the end.
absl::StatusOr<RawOutput> RunCheck(const PdApi& pd, rpc::ChannelPool* channels,
                                   const CheckCommand& command,
                                   absl::FunctionRef<void(std::string_view)> progress);

}  // namespace tikv::client
