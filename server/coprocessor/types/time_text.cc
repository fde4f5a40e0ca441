#include "server/coprocessor/types/time_text.h"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "server/coprocessor/types/date_time.h"

namespace tikv::copr {
namespace {

bool IsSpaceCharacter(std::string_view bytes) {
  if (bytes.size() == 1) return absl::ascii_isspace(static_cast<unsigned char>(bytes[0]));
  if (bytes.size() == 2) return bytes == "\u0085" || bytes == "\u00a0";
  return (bytes >= "\u2000" && bytes <= "\u200a") || bytes == "\u1680" || bytes == "\u2028" ||
         bytes == "\u2029" || bytes == "\u202f" || bytes == "\u205f" || bytes == "\u3000";
}

// The size of the space character at one end of the text, or zero.
size_t SpaceBytesAt(std::string_view text, bool front) {
  if (text.empty()) return 0;
  const bool ascii = static_cast<unsigned char>(front ? text.front() : text.back()) < 0x80;
  for (size_t size = 1; size <= std::min<size_t>(text.size(), ascii ? 1 : 3); ++size) {
    if (IsSpaceCharacter(text.substr(front ? 0 : text.size() - size, size))) return size;
  }
  return 0;
}

// In `shape`, '+' stands for either sign and '0' for any digit.
bool EndsWithShape(std::string_view text, std::string_view shape) {
  if (text.size() < shape.size()) return false;
  return std::equal(shape.begin(), shape.end(), text.end() - shape.size(), [](char kind, char c) {
    return kind == '0' ? c >= '0' && c <= '9' : c == kind || (kind == '+' && c == '-');
  });
}

}  // namespace

std::string_view TrimTimeText(std::string_view text) {
  while (const size_t size = SpaceBytesAt(text, true)) text.remove_prefix(size);
  while (const size_t size = SpaceBytesAt(text, false)) text.remove_suffix(size);
  return text;
}

std::string_view TakeDigitRun(std::string_view* text) {
  size_t size = 0;
  while (size < text->size() && (*text)[size] >= '0' && (*text)[size] <= '9') ++size;
  const std::string_view digits = text->substr(0, size);
  text->remove_prefix(size);
  return digits;
}

std::optional<int64_t> DigitRunValue(std::string_view digits) {
  if (digits.empty()) return std::nullopt;
  int64_t value = 0;
  for (const char c : digits) {
    if (c < '0' || c > '9' || __builtin_mul_overflow(value, 10, &value) ||
        __builtin_add_overflow(value, c - '0', &value)) {
      return std::nullopt;
    }
  }
  return value;
}

int64_t FractionToMicros(std::string_view digits, int fsp) {
  const auto digit = [&](size_t i) { return i < digits.size() ? digits[i] - '0' : 0; };
  int64_t kept = 0;
  for (int i = 0; i < fsp; ++i) kept = kept * 10 + digit(i);
  return (kept + (digit(fsp) >= 5 ? 1 : 0)) * MicrosPerDigit(fsp);
}

std::optional<ZoneSuffix> FindZoneSuffix(std::string_view text) {
  if (text.ends_with('Z')) return ZoneSuffix{text.size() - 1};
  for (const std::string_view shape : {"+00", "+0000", "+00:00"}) {
    if (!EndsWithShape(text, shape)) continue;
    const size_t sign = text.size() - shape.size();
    // TiDB ignores everything between an earlier Z and the offset.
    return ZoneSuffix{std::min(sign, text.rfind('Z')), text[sign], text.substr(sign + 1, 2),
                      shape.size() > 3 ? text.substr(text.size() - 2) : "", shape.size() == 6};
  }
  return std::nullopt;
}

size_t FindFractionPoint(std::string_view text) {
  const std::optional<ZoneSuffix> zone = FindZoneSuffix(text);
  for (size_t i = zone ? zone->start : text.size(); i-- > 0;) {
    const char c = text[i];
    if (c == '.') return i;
    if (c != '+' && c != '-' && absl::ascii_ispunct(static_cast<unsigned char>(c))) break;
  }
  return std::string_view::npos;
}

}  // namespace tikv::copr
