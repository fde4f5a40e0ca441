// UTF-8 as TiDB reads it: each byte that is not part of a valid sequence is one character, U+FFFD.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace tikv::copr::utf8 {

inline constexpr char32_t kReplacement = 0xFFFD;

// A decoded character and the number of bytes that it took.
struct Character {
  bool valid() const { return code != kReplacement || size != 1; }

  char32_t code;
  uint32_t size;
};

// The first character.  REQUIRES: !text.empty().
Character DecodeMultibyte(std::string_view text);
inline Character Decode(std::string_view text) {
  const auto lead = static_cast<uint8_t>(text[0]);
  return lead < 0x80 ? Character{lead, 1} : DecodeMultibyte(text);
}
// The same, and removes it from `text`.
inline Character Take(std::string_view* text) {
  const Character character = Decode(*text);
  text->remove_prefix(character.size);
  return character;
}
// Removes as many bytes as the first one announces, whether or not they are valid, and returns
// them.  REQUIRES: !text->empty().
inline std::string_view TakeUnchecked(std::string_view* text) {
  const auto lead = static_cast<uint8_t>(text->front());
  const std::string_view bytes =
      text->substr(0, 1 + (lead >= 0x80) + (lead >= 0xE0) + (lead >= 0xF0));
  text->remove_prefix(bytes.size());
  return bytes;
}
// REQUIRES: code <= 0x10FFFF.
void Append(char32_t code, std::string* out);

bool IsAscii(std::string_view text);
bool IsValid(std::string_view text);
size_t CountCharacters(std::string_view text);
// The first `count` characters, or all if there are fewer.
std::string_view Prefix(std::string_view text, size_t count);
// Replaces each invalid byte with U+FFFD, which may triple the size.
std::string Repair(std::string_view text);

inline std::string_view TrimTrailingSpaces(std::string_view text) {
  while (!text.empty() && text.back() == ' ') text.remove_suffix(1);
  return text;
}

// Like text.find(needle), but in linear time.
size_t FindBytes(std::string_view text, std::string_view needle);

}  // namespace tikv::copr::utf8
