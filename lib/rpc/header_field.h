// Header fields as nghttp2 takes and gives them, for the server and the client alike.
#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <string_view>

namespace tikv::rpc {

inline constexpr size_t kHeaderOverhead = 32;  // Per field, RFC 9113 section 6.5.2.

// Points into `name` and `value`.
inline nghttp2_nv HeaderField(std::string_view name, std::string_view value, uint8_t flags = 0) {
  auto bytes = [](std::string_view s) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(s.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), flags};
}

inline std::string_view View(const uint8_t* data, size_t size) {
  return {reinterpret_cast<const char*>(data), size};
}

}  // namespace tikv::rpc
