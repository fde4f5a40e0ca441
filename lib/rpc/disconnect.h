// Ends the connections of certain clients.
#pragma once

#include <functional>
#include <string_view>

#include "lib/rpc/server.h"

namespace tikv::rpc {

// Judges the name in a client's certificate.  Runs on the server's loops.
using NameFilter = std::function<bool(std::string_view name)>;
// Ends the TLS connections whose names match.  They accept no more calls, and those under way have
// a second to finish.  Thread-safe, returns at once, and does nothing once the server is gone.
using Disconnector = std::function<void(const NameFilter& matches)>;

Disconnector DisconnectorOf(const Server& server);

}  // namespace tikv::rpc
