// tikv-ctl access: the mode of access control, and the grants.  Each command returns what to print.
#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "client/admin/access_api.h"

namespace tikv::client {

// What was typed.
struct AccessCommand : ChangeReport {
  std::string mode;
  std::string name;
  std::string role = "tenant";
  std::vector<std::string> prefixes, raw_prefixes, etcd_prefixes;  // Percent-encoded.
  std::vector<std::string> keyspaces;
  bool open_scans = false;
  bool read_only = false;
  std::string rate, quota;  // "": not given.
};

absl::StatusOr<std::string> ShowAccess(const PdApi& pd, const AccessCommand& command);
absl::StatusOr<std::string> ShowGrant(const PdApi& pd, const AccessCommand& command);
absl::StatusOr<std::string> SetAccessMode(const PdApi& pd, const AccessCommand& command);
absl::StatusOr<std::string> SetGrant(const PdApi& pd, const AccessCommand& command);
absl::StatusOr<std::string> SetGrantLimits(const PdApi& pd, const AccessCommand& command);
absl::StatusOr<std::string> RevokeGrant(const PdApi& pd, const AccessCommand& command);

// The grant as PD takes it.  InvalidArgument for a malformed prefix or limit.
absl::StatusOr<nlohmann::json> GrantOf(const AccessCommand& command);
// PD's answer as a table.
std::string FormatAccess(const nlohmann::json& access);

}  // namespace tikv::client
