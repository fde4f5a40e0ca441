// Timestamps behind encoded keys.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/timestamp.h"

namespace tikv::server {

// As the time of a read: the newest there is.
inline constexpr uint64_t kMaxTimestamp = UINT64_MAX;
inline constexpr size_t kTimestampBytes = 8;
using protocol::PhysicalMs;

// Timestamps follow a key inverted, big endian: newest first.
void AppendTimestamp(std::string* out, uint64_t ts);
// REQUIRES: at least 8 bytes.  Reads the last 8.
uint64_t DecodeTimestamp(std::string_view key);

}  // namespace tikv::server
