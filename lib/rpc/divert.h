// Gives calls that carry a metadata key to other handlers, as a proxy needs.
#pragma once

#include <string>
#include <string_view>

#include "lib/rpc/server.h"

namespace tikv::rpc {

// For the methods registered so far whose path begins with `prefix`: a call with a non-empty value
// for `key` goes to `unary` or `stream` instead of the method's handler.  The method's message
// limit and member check still apply.  Call it before Server::Listen.
void DivertCalls(Server* server, std::string_view prefix, const std::string& key,
                 const UnaryHandler& unary, const StreamFactory& stream);

}  // namespace tikv::rpc
