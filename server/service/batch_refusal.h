// How a BatchCommands message is refused for less than it costs to parse it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace tikv::server {

// A BatchCommandsResponse that answers each request of the BatchCommandsRequest `message` with
// ServerIsBusy.  nullopt: it holds other commands than raw ones and those by which transactions
// read or lock, more than `most`, or is damaged.
std::optional<std::string> RefuseBatch(std::string_view message, size_t most);

}  // namespace tikv::server
