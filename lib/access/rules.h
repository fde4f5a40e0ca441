// The one table that says who may use each RPC and HTTP route of the stores and PD.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace tikv::access {

// Administrators may use everything.  security.member-cn restricts some methods further.
enum class Audience : uint8_t {
  // Every certificate that may connect.  Clients retry for minutes if they cannot find a store, so
  // this includes what they need in order to get its refusal.
  kAnyone,
  kGranted,  // Every name in the table.
  kOwner,    // Depends on what a request touches: the service checks each, whoever has sent it.
  kMonitor,
  kAdmin,
  kAdminChange,  // Also logged.
};

// `action` is a gRPC path, or an HTTP method, a space and the pattern of a route.  nullopt if it is
// not listed, which counts as kAdminChange.
std::optional<Audience> AudienceOf(std::string_view action);

}  // namespace tikv::access
