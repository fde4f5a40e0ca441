#include "server/codec/key_shapes.h"

#include <algorithm>
#include <cstdint>

namespace tikv::server {
namespace {

constexpr size_t kGroupBytes = 8;

// How many bytes of the first group belong to the key, by its marker; negative without a valid one.
int MarkedBytes(std::string_view key) {
  return key.size() > kGroupBytes ? static_cast<uint8_t>(key[kGroupBytes]) - 0xF7 : -1;
}

bool StartsWithFullGroup(std::string_view key) { return MarkedBytes(key) == int{kGroupBytes}; }

// The length of the first group without the zeros at its end.
int UnpaddedBytes(std::string_view key) {
  return static_cast<int>(key.substr(0, kGroupBytes).find_last_not_of('\0') + 1);
}

}  // namespace

bool IsEncodedKey(std::string_view key, size_t suffix_bytes) {
  while (StartsWithFullGroup(key)) key.remove_prefix(kGroupBytes + 1);
  return key.size() == kGroupBytes + 1 + suffix_bytes && UnpaddedBytes(key) <= MarkedBytes(key);
}

size_t VersionPrefixSize(std::string_view data_key) {
  for (size_t marker = 1 + kGroupBytes; marker < data_key.size(); marker += kGroupBytes + 1) {
    if (data_key[marker] != '\xff') return marker + 1;
  }
  return 0;
}

std::string PlainBound(std::string_view bound) {
  std::string key;
  for (; StartsWithFullGroup(bound); bound.remove_prefix(kGroupBytes + 1))
    key.append(bound.substr(0, kGroupBytes));
  // If the bound goes on after its marker, an encoding with the same marker is less than it.
  const int marked = MarkedBytes(bound) + (bound.size() > kGroupBytes + 1 ? 1 : 0);
  return key.append(bound.substr(0, static_cast<size_t>(std::max(marked, UnpaddedBytes(bound)))));
}

}  // namespace tikv::server
