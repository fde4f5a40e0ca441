#include "server/coprocessor/types/utf8.h"

#include <algorithm>
#include <bit>
#include <cstring>

#ifdef __SSE2__
#include <emmintrin.h>
#endif

namespace tikv::copr::utf8 {

Character DecodeMultibyte(std::string_view text) {
  constexpr Character kInvalid = {kReplacement, 1};
  constexpr char32_t kSmallest[] = {0, 0, 0x80, 0x800, 0x10000};
  const auto lead = static_cast<uint8_t>(text[0]);
  const uint32_t size = std::countl_one(lead);
  if (size < 2 || size > 4 || size > text.size()) return kInvalid;
  char32_t code = lead & (0x7F >> size);
  for (uint32_t i = 1; i < size; ++i) {
    if ((text[i] & 0xC0) != 0x80) return kInvalid;
    code = code << 6 | (text[i] & 0x3F);
  }
  const bool surrogate = code >= 0xD800 && code <= 0xDFFF;
  return code < kSmallest[size] || code > 0x10FFFF || surrogate ? kInvalid : Character{code, size};
}

void Append(char32_t code, std::string* out) {
  if (code < 0x80) return out->push_back(static_cast<char>(code));
  int trailing = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out->push_back(static_cast<char>(0xFF80 >> trailing | code >> 6 * trailing));
  while (trailing-- > 0) out->push_back(static_cast<char>(0x80 | (code >> 6 * trailing & 0x3F)));
}

bool IsAscii(std::string_view text) {
  uint64_t bits = 0;
  for (; text.size() >= 8; text.remove_prefix(8)) {
    uint64_t word;
    std::memcpy(&word, text.data(), 8);
    bits |= word;
  }
  for (const char byte : text) bits |= static_cast<uint8_t>(byte);
  return (bits & 0x8080808080808080) == 0;
}

bool IsValid(std::string_view text) {
  if (IsAscii(text)) return true;
  while (!text.empty()) {
    if (!Take(&text).valid()) return false;
  }
  return true;
}

size_t CountCharacters(std::string_view text) {
  if (IsAscii(text)) return text.size();
  size_t count = 0;
  for (; !text.empty(); Take(&text)) ++count;
  return count;
}

std::string_view Prefix(std::string_view text, size_t count) {
  std::string_view rest = text;
  for (; count > 0 && !rest.empty(); --count) Take(&rest);
  return text.substr(0, text.size() - rest.size());
}

std::string Repair(std::string_view text) {
  std::string repaired;
  while (!text.empty()) Append(Take(&text).code, &repaired);
  return repaired;
}

size_t FindBytes(std::string_view text, std::string_view needle) {
  constexpr size_t kBlock = 16;
  if (needle.size() < 2 || text.size() < needle.size() + kBlock) return text.find(needle);
#ifdef __SSE2__
  // memmem builds a table on every call, which costs more than searching a typical column value.
  // This tests a block of positions at once for the needle's first and last bytes.
  constexpr size_t kShortNeedle = 32;
  if (needle.size() <= kShortNeedle) {
    const auto equal = [&](size_t at, char byte) {
      const __m128i block = _mm_loadu_si128(reinterpret_cast<const __m128i*>(text.data() + at));
      return static_cast<uint32_t>(_mm_movemask_epi8(_mm_cmpeq_epi8(block, _mm_set1_epi8(byte))));
    };
    const size_t last_block = text.size() - needle.size() + 1 - kBlock;
    for (size_t at = 0;; at = std::min(at + kBlock, last_block)) {
      uint32_t hits = equal(at, needle.front()) & equal(at + needle.size() - 1, needle.back());
      for (; hits != 0; hits &= hits - 1) {
        const size_t start = at + std::countr_zero(hits);
        if (std::memcmp(text.data() + start, needle.data(), needle.size()) == 0) return start;
      }
      if (at == last_block) return std::string_view::npos;
    }
  }
#endif
  const void* found = memmem(text.data(), text.size(), needle.data(), needle.size());
  return found == nullptr ? std::string_view::npos : static_cast<const char*>(found) - text.data();
}

}  // namespace tikv::copr::utf8
