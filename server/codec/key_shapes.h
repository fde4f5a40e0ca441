// Under API V1, raw keys and the encoded keys of transactions share one key space.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace tikv::server {

// Whether `key` is a memcomparable key followed by exactly `suffix_bytes`.  Does not allocate.
bool IsEncodedKey(std::string_view key, size_t suffix_bytes);

// The length of the data prefix and the memcomparable key after it, which all versions of a key
// share; 0 if `data_key` ends before that.  Table files store filters of these prefixes.
size_t VersionPrefixSize(std::string_view data_key);

// The smallest plain key whose encoding is not less than `bound`, which may be any bytes.  It
// divides the keys of transactions as `bound` divides their encodings.
std::string PlainBound(std::string_view bound);

}  // namespace tikv::server
