// Keys and names in messages.
#pragma once

#include <string>
#include <string_view>

namespace tikv::client {

// Bytes for a terminal: printable text as it is, everything else as \xNN.
std::string Printable(std::string_view bytes);

}  // namespace tikv::client
