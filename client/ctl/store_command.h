// `tikv-ctl store`: shows stores and changes what PD does with them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/admin/pd_api.h"
#include "client/ctl/data_format.h"

namespace tikv::client {

// One store command as typed.
struct StoreCommand {
  std::string verb;
  uint64_t id = 0;                  // Of limit and reset-limit, 0 means every store.
  bool all = false;                 // Of list: with tombstones.
  std::vector<std::string> labels;  // "key=value".
  std::string label_key;            // Of unlabel.
  double leader_weight = 1, region_weight = 1;
  double rate = -1;        // Of limit; negative: show the limits.
  std::string holder;      // Of release.
  std::string limit_type;  // Empty: both.
  bool json = false;
};

// Returns what to print.  JSON output is PD's own, as pd-ctl prints it.
absl::StatusOr<std::string> RunStore(const PdApi& pd, const StoreCommand& command);

// `store ok-to-stop` as typed.
struct StopCommand {
  std::vector<std::string> stores;  // Ids or addresses.
  int wait_seconds = 0;
  bool ignore_unreplicated = false;
  int reserve_seconds = 0;  // 0: it reserves nothing.
  std::string holder;       // Of the reservation; empty: a name that nobody else has.
  bool json = false;
};

absl::StatusOr<RawOutput> RunOkToStop(const PdApi& pd, const StopCommand& command);

}  // namespace tikv::client
