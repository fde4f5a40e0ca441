// How a call shows that it belongs to the restore that has fenced a region.
#pragma once

#include <absl/strings/numbers.h>

#include "lib/base/status.h"
#include "lib/rpc/server.h"
#include "protocol/backup.h"

namespace tikv::server {

// The token in the call's metadata, or 0 if there is none.  InvalidArgument if it is malformed.
inline absl::StatusOr<uint64_t> RestoreFenceOf(const rpc::CallContext& call) {
  const std::optional<std::string_view> text = call.Find(protocol::kRestoreFenceHeader);
  uint64_t token = 0;
  if (!text || (absl::SimpleAtoi(std::string(*text), &token) && protocol::IsFenceToken(token)))
    return token;
  return InvalidArgument("{} must be a decimal number of 64 bits with the top bit set",
                         protocol::kRestoreFenceHeader);
}

}  // namespace tikv::server
