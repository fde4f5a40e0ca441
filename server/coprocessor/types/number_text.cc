#include "server/coprocessor/types/number_text.h"

#include <absl/strings/charconv.h>

#include <cfloat>
#include <charconv>
#include <cmath>

namespace tikv::copr {
namespace {

bool IsSpaceCharacter(std::string_view bytes) {
  if (bytes.size() == 1) return bytes[0] == ' ' || ('\t' <= bytes[0] && bytes[0] <= '\r');
  if (bytes.size() == 2) return bytes == "\u0085" || bytes == "\u00a0";
  return (bytes >= "\u2000" && bytes <= "\u200a") || bytes == "\u1680" || bytes == "\u2028" ||
         bytes == "\u2029" || bytes == "\u202f" || bytes == "\u205f" || bytes == "\u3000";
}

// The length of the white space character at one end of `text`, or zero.
size_t SpaceLengthAtEnd(std::string_view text, bool front) {
  for (size_t length = 1; length <= 3 && length <= text.size(); ++length) {
    const std::string_view bytes = text.substr(front ? 0 : text.size() - length, length);
    if (IsSpaceCharacter(bytes)) return length;
    if (static_cast<uint8_t>(bytes[0]) < 0x80) break;
  }
  return 0;
}

}  // namespace

std::string_view TrimUnicodeSpace(std::string_view text) {
  while (const size_t length = SpaceLengthAtEnd(text, true)) text.remove_prefix(length);
  while (const size_t length = SpaceLengthAtEnd(text, false)) text.remove_suffix(length);
  return text;
}

bool TakeNumberSign(std::string_view* text) {
  const bool negative = text->starts_with('-');
  if (negative || text->starts_with('+')) text->remove_prefix(1);
  return negative;
}

std::string_view TakeDigitRun(std::string_view* text) {
  size_t count = 0;
  while (count < text->size() && '0' <= (*text)[count] && (*text)[count] <= '9') ++count;
  const std::string_view digits = text->substr(0, count);
  text->remove_prefix(count);
  return digits;
}

IntegerPrefix ReadIntegerPrefix(std::string_view text) {
  std::string_view rest = text;
  const bool negative = TakeNumberSign(&rest);
  const std::string_view digits = TakeDigitRun(&rest);
  if (digits.empty()) return {};
  IntegerPrefix prefix = {.text = text.substr(0, text.size() - rest.size()),
                          .magnitude = UINT64_MAX,
                          .negative = negative,
                          .complete = rest.empty()};
  const char* const end = digits.data() + digits.size();
  prefix.overflowed = std::from_chars(digits.data(), end, prefix.magnitude).ec != std::errc();
  return prefix;
}

std::string_view RealPrefix(std::string_view text) {
  std::string_view rest = text;
  TakeNumberSign(&rest);
  size_t digits = TakeDigitRun(&rest).size();
  if (rest.starts_with('.')) {
    rest.remove_prefix(1);
    digits += TakeDigitRun(&rest).size();
  }
  if (digits == 0) return {};
  if (rest.starts_with('e') || rest.starts_with('E')) {
    std::string_view exponent = rest.substr(1);
    TakeNumberSign(&exponent);
    if (!TakeDigitRun(&exponent).empty()) rest = exponent;
  }
  return text.substr(0, text.size() - rest.size());
}

Checked<double> ReadDouble(std::string_view text) {
  const double sign = TakeNumberSign(&text) ? -1 : 1;
  if (text.empty()) return {};
  double value = 0;
  const std::errc error = absl::from_chars(text.data(), text.data() + text.size(), value).ec;
  if (error != std::errc() && value > 1) return {sign * DBL_MAX, Loss::kOverflow};
  return {sign * value};
}

}  // namespace tikv::copr
