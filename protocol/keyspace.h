// The prefix of every key under API V2: a byte for the kind of data, and the keyspace's id in three
// bytes, most significant first.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tikv::protocol {

inline constexpr char kRawKeyMode = 'r', kTxnKeyMode = 'x';
inline constexpr size_t kKeyspacePrefixBytes = 4;

// The id after the last gives the end of the last keyspace.
inline std::string KeyspacePrefix(char mode, uint32_t id) {
  return {static_cast<char>(mode + static_cast<int>(id >> 24)), static_cast<char>(id >> 16),
          static_cast<char>(id >> 8), static_cast<char>(id)};
}

// nullopt for a key without such a prefix.
inline std::optional<uint32_t> KeyspaceOf(std::string_view key) {
  if (key.size() < kKeyspacePrefixBytes || (key[0] != kRawKeyMode && key[0] != kTxnKeyMode))
    return std::nullopt;
  uint32_t id = 0;
  for (const char byte : key.substr(1, kKeyspacePrefixBytes - 1))
    id = id << 8 | static_cast<uint8_t>(byte);
  return id;
}

}  // namespace tikv::protocol
