// Puts code in front of handlers that are already registered, as a proxy or a guard needs.
#pragma once

#include <string>
#include <string_view>

#include "lib/rpc/server.h"

namespace tikv::rpc {

// Lets `visit` replace the handler of each method registered so far.  One of the two pointers is
// null.  Call it before Server::Listen.
using HandlerVisitor = std::function<void(const std::string& path, UnaryHandler*, StreamFactory*)>;
void WrapHandlers(Server* server, const HandlerVisitor& visit);

// For the methods registered so far whose path begins with `prefix`: a call with a non-empty value
// for `key` goes to `unary` or `stream` instead of the method's handler.  The method's message
// limit and member check still apply.  Call it before Server::Listen.
void DivertCalls(Server* server, std::string_view prefix, const std::string& key,
                 const UnaryHandler& unary, const StreamFactory& stream);

}  // namespace tikv::rpc
