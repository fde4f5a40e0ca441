// `tikv-ctl region`: shows regions and asks PD for operators.
#pragma once

#include <cstdint>
#include <string>

#include "client/admin/pd_api.h"
#include "client/raw_client.h"

namespace tikv::client {

// One region command as typed.
struct RegionCommand {
  std::string verb;
  uint64_t id = 0;  // Of the region.
  uint64_t store = 0;
  uint64_t to_store = 0;
  uint64_t target = 0;  // The region to merge into.
  std::string check;    // Of list.

  std::string key;  // Of key and split-at.
  bool hex = false;
  bool txn = false;
  bool raw = false;
  std::string keyspace;
  ApiVersion api = ApiVersion::kV1;

  bool json = false;
};

// Returns what to print.  JSON output is PD's own, as pd-ctl prints it.
absl::StatusOr<std::string> RunRegion(const PdApi& pd, const RegionCommand& command);

}  // namespace tikv::client
