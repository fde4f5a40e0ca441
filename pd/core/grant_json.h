// The JSON form of grants, which docs/reference/http-api.md describes.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "pd/core/grant_table.h"
#include "pd/core/keyspace.h"

namespace tikv::pd {

using KeyspaceByName = absl::FunctionRef<absl::StatusOr<Keyspace>(const std::string& name)>;

// InvalidArgument for an unknown key, a wrong type, a bad escape or an unknown keyspace name.  It
// does not check whether the grant makes sense.
absl::StatusOr<Grant> ParseGrant(const std::string& name, const nlohmann::ordered_json& json,
                                 KeyspaceByName find_keyspace);
// Has every key.  Keyspaces without a name appear as ids.
nlohmann::ordered_json GrantJson(const Grant& grant,
                                 const std::map<uint32_t, std::string>& keyspace_names);

// "off", "log" or "enforce".
std::string AccessModeName(AccessTable::Mode mode);

}  // namespace tikv::pd
