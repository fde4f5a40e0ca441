// tikv-ctl keyspace: the life cycle of keyspaces.  Each command returns what to print.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>

#include "client/admin/access_api.h"

namespace tikv::client {

// Of a keyspace in any state.
absl::StatusOr<uint32_t> FindKeyspaceId(const PdApi& pd, const std::string& name);

// What was typed.
struct KeyspaceCommand : ChangeReport {
  std::string name;
  bool shared_gc = false;     // create
  std::string grace = "24h";  // delete
};

absl::StatusOr<std::string> ListKeyspaces(const PdApi& pd, const KeyspaceCommand& command);
absl::StatusOr<std::string> ShowKeyspace(const PdApi& pd, const KeyspaceCommand& command);
absl::StatusOr<std::string> CreateKeyspace(const PdApi& pd, const KeyspaceCommand& command);
absl::StatusOr<std::string> EnableKeyspace(const PdApi& pd, const KeyspaceCommand& command);
absl::StatusOr<std::string> DisableKeyspace(const PdApi& pd, const KeyspaceCommand& command);
absl::StatusOr<std::string> DeleteKeyspace(const PdApi& pd, const KeyspaceCommand& command);
absl::StatusOr<std::string> UndeleteKeyspace(const PdApi& pd, const KeyspaceCommand& command);

}  // namespace tikv::client
