#include "server/coprocessor/types/time_text.h"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "server/coprocessor/types/date_time.h"

namespace tikv::copr {
namespace {

// In `shape`, '+' stands for either sign and '0' for any digit.
bool EndsWithShape(std::string_view text, std::string_view shape) {
  if (text.size() < shape.size()) return false;
  return std::equal(shape.begin(), shape.end(), text.end() - shape.size(), [](char kind, char c) {
    return kind == '0' ? c >= '0' && c <= '9' : c == kind || (kind == '+' && c == '-');
  });
}

}  // namespace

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
