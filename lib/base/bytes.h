// Bytes as text and numbers as bytes.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tikv {

// Upper-case hex, as TiKV and PD print keys: "7A00FF".
std::string Hex(std::string_view bytes);
// The inverse, either case; nullopt for an odd length or another character.
std::optional<std::string> Unhex(std::string_view text);

// Empties the string and gives its memory back; `s = {}` keeps that (it assigns an empty list).
inline void Free(std::string* s) { std::string().swap(*s); }

// Big-endian and little-endian fixed 64-bit integers, appended.
void PutBig64(std::string* out, uint64_t v);
void PutLittle64(std::string* out, uint64_t v);
void PutLittle32(std::string* out, uint32_t v);
// REQUIRES: the view holds at least 8 (4) bytes.
uint64_t GetBig64(std::string_view bytes);
uint64_t GetLittle64(std::string_view bytes);
uint32_t GetLittle32(std::string_view bytes);

// LEB128, at most 10 bytes, as protobuf's varints.
void PutVarint(std::string* out, uint64_t v);
// Reads one from the front and shortens *bytes; nullopt when it ends early or overflows 64 bits.
std::optional<uint64_t> GetVarint(std::string_view* bytes);

// `bytes` after their length as a varint.
inline void PutLengthPrefixed(std::string* out, std::string_view bytes) {
  PutVarint(out, bytes.size());
  out->append(bytes);
}
// Reads such bytes from the front and shortens *in; nullopt when they end early.
inline std::optional<std::string_view> GetLengthPrefixed(std::string_view* in) {
  const std::optional<uint64_t> size = GetVarint(in);
  if (!size || *size > in->size()) return std::nullopt;
  const std::string_view bytes = in->substr(0, *size);
  in->remove_prefix(*size);
  return bytes;
}

// The decimal number that is all of `text`, without "+" or spaces; nullopt if it does not fit T.
template <class T = uint64_t>
std::optional<T> ParseDecimal(std::string_view text) {
  T value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}
// The decimal number that `text` starts with, or 0.
template <class T = uint64_t>
T LeadingNumber(std::string_view text) {
  T value = 0;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}
// Takes the text before the next `delimiter`, or all of it, and drops the delimiter.
inline std::string_view TakeUntil(std::string_view* text, char delimiter) {
  const std::string_view taken = text->substr(0, text->find(delimiter));
  text->remove_prefix(taken.size() + (taken.size() < text->size()));
  return taken;
}

// "1.5GiB", "96MiB": at most two decimals, binary units, as TiKV and PD print sizes.
std::string HumanBytes(uint64_t bytes);

// The smallest string greater than every string that begins with `prefix`; "" means no bound.
std::string PrefixEnd(std::string_view prefix);

}  // namespace tikv
