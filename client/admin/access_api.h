// Reads PD's access table and keyspaces, and waits until the stores enforce them.  Calls block.
#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "client/admin/pd_api.h"

namespace tikv::client {

inline constexpr char kAccessPath[] = "/pd/api/v1/access";
inline constexpr char kAccessSummaryPath[] = "/pd/api/v1/access?grants=false";
std::string GrantPath(const std::string& name);

inline constexpr char kKeyspacesPath[] = "/pd/api/v2/keyspaces";
std::string KeyspacePath(const std::string& name);
// `keyspace`: as PD shows it.
bool AwaitsDeletion(const nlohmann::json& keyspace);
// Whether it has its own safe points, which this config item decides at its creation.
bool HasOwnGc(const nlohmann::json& keyspace);
inline constexpr char kGcTypeItem[] = "gc_management_type", kOwnGcType[] = "keyspace_level";

// Unavailable while a rebuilt PD waits for a store's copy of the table.  `access` is PD's answer.
absl::Status CheckTableKnown(const nlohmann::json& access);

// Returns once PD has saved it.
absl::Status PutAccessMode(const PdApi& pd, const std::string& mode);

// Waits until all connected stores have confirmed the table and the keyspaces' states, and until
// the route `ready_path`, if any, says that regions are split.  Returns the ids of the stores that
// are unreachable.  After `limit`, Unavailable says what is missing.
absl::StatusOr<nlohmann::json> AwaitInForce(const PdApi& pd, std::chrono::milliseconds limit,
                                            const std::string& ready_path = "");
// REQUIRES: there is such a store.
std::string UnreachableStoresWarning(const nlohmann::json& ids);

// How a command ends once PD has saved its change.
struct ChangeReport {
  // Waits as AwaitInForce does, and returns `sentence` or the JSON object `details` to print.
  absl::StatusOr<std::string> WhenInForce(const PdApi& pd, const std::string& sentence,
                                          nlohmann::json details,
                                          const std::string& ready_path = "") const;

  int wait_seconds = 60;
  bool json = false;
};

}  // namespace tikv::client
