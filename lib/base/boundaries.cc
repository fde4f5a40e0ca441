#include "lib/base/boundaries.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>

#include "lib/base/memcomparable.h"

namespace tikv {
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

std::string PlainBound(std::string_view bound) {
  std::string key;
  for (; StartsWithFullGroup(bound); bound.remove_prefix(kGroupBytes + 1))
    key.append(bound.substr(0, kGroupBytes));
  // If the bound goes on after its marker, an encoding with the same marker is less than it.
  const int marked = MarkedBytes(bound) + (bound.size() > kGroupBytes + 1 ? 1 : 0);
  return key.append(bound.substr(0, static_cast<size_t>(std::max(marked, UnpaddedBytes(bound)))));
}

bool IsDecodable(std::string_view boundary) {
  return boundary.empty() || (IsEncodedKey(boundary, 0) && MarkedBytes(boundary) > 0);
}

std::string DecodableAfter(std::string_view key) {
  if (IsDecodable(key)) return std::string(key);
  return EncodeMemcomparable(std::max(PlainBound(key), std::string(1, '\0')));
}

std::string DecodableBefore(std::string_view key) {
  if (IsDecodable(key)) return std::string(key);
  std::string plain = PlainBound(key);
  if (plain.empty()) return "";
  // Only a key that ends with a zero has a nearest key before it.
  if (plain.back() == '\0') {
    plain.pop_back();
  } else {
    plain.back() = static_cast<char>(plain.back() - 1);
    plain.append(kGroupBytes, '\xff');
  }
  return plain.empty() ? "" : EncodeMemcomparable(plain);
}

std::string RoundBoundary(std::string_view key) {
  std::string before = DecodableBefore(key);
  return before.empty() ? DecodableAfter(key) : before;
}

std::vector<std::string> RoundSplitKeys(std::string_view start, std::string_view end,
                                        const std::vector<std::string>& keys) {
  const auto before_end = [end](std::string_view key) { return end.empty() || key < end; };
  // No transactional key leads to this region.  PD leaves such regions if they are many and large.
  if (!before_end(DecodableAfter(start))) return keys;
  std::set<std::string> rounded;
  for (const std::string& key : keys) {
    std::string near = DecodableBefore(key);
    if (near <= start) near = DecodableAfter(key);
    if (before_end(near)) rounded.insert(std::move(near));
  }
  return {rounded.begin(), rounded.end()};
}

}  // namespace tikv
