// The shapes of stored keys.  lib/base/boundaries.h tells encoded keys from raw ones.
#pragma once

#include <cstddef>
#include <string_view>

#include "lib/base/boundaries.h"

namespace tikv::server {

// The length of the data prefix and the memcomparable key after it, which all versions of a key
// share; 0 if `data_key` ends before that.  Table files store filters of these prefixes.
size_t VersionPrefixSize(std::string_view data_key);

}  // namespace tikv::server
