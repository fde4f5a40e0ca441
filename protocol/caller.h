// What callers tell PD about themselves in RequestHeader.caller_component.
#pragma once

namespace tikv::protocol {

// A store with storage.api-version = 2.  The protocol has no field for a store's API version, and
// PD needs it: only then do keys carry a keyspace, at whose bounds regions are split.
inline constexpr char kApiV2Store[] = "tikv-server/api-v2";

}  // namespace tikv::protocol
