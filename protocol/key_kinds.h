// The kinds of keys that a cluster with API V1 can hold in its one key space.  Stores report those
// that they see, and PD records them once the cluster has kKeyKindsFormat.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace tikv::protocol {

// Bits of a set.
enum KeyKind : uint32_t {
  kRawKeys = 1,
  kTxnKeys = 2,
  // Raw keys with the form under which transactions store long values: an encoded key and eight
  // more bytes.  Finding them takes a scan of those values.
  kLookalikeKeys = 4,
};

// What PD's routes call a kind.
struct KeyKindName {
  KeyKind kind;
  std::string_view name;
};

inline constexpr std::array<KeyKindName, 3> kKeyKindNames = {
    {{kRawKeys, "raw"}, {kTxnKeys, "txn"}, {kLookalikeKeys, "lookalike"}}};

// GET has a boolean for each name.  POST and DELETE on "/NAME" below it record and forget a kind.
inline constexpr char kKeyKindsPath[] = "/pd/api/v1/cluster/key-kinds";

}  // namespace tikv::protocol
