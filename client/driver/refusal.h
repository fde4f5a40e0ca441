// The stores' refusals because of rights, quotas and keyspace states, which only their text tells
// from other errors.
#pragma once

#include <absl/status/status.h>

#include <optional>
#include <string_view>

#include "lib/base/status.h"

namespace tikv::client {

// The status for a store's error text; nullopt if it is about something else.
inline std::optional<absl::Status> RefusalIn(std::string_view text) {
  if (text.starts_with("permission denied for ")) return PermissionDenied("{}", text);
  if (text.starts_with("storage quota exceeded")) return ResourceExhausted("{}", text);
  if (text.starts_with("keyspace ") && text.find(" is not enabled") != std::string_view::npos) {
    return FailedPrecondition("{}", text);
  }
  return std::nullopt;
}

// Whether a store or PD has refused the caller, so that trying again cannot help.
inline bool IsRefusal(const absl::Status& status) {
  return absl::IsPermissionDenied(status) || RefusalIn(Message(status)).has_value();
}

}  // namespace tikv::client
