// Whether a range touches the keys that belong to the cluster.
#pragma once

#include <string_view>

#include "pd/meta/kv.h"
#include "protocol/reserved_keys.h"

namespace tikv::pd::meta {

// Whether the range holds a key with the prefix, or starts with one.
inline bool TouchesPrefix(const KeySelector& range, std::string_view prefix) {
  return range.key.starts_with(prefix) || range.contains(prefix);
}

// A reserved prefix that the range touches, or "".
inline std::string_view ReservedPrefixIn(const KeySelector& range) {
  for (const std::string_view prefix : protocol::kReservedEtcdPrefixes) {
    if (TouchesPrefix(range, prefix)) return prefix;
  }
  return "";
}

}  // namespace tikv::pd::meta
