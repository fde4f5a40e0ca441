// The lexical pieces that the parsers of dates, times and intervals share.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace tikv::copr {

// nullopt unless `digits` is one or more digits whose value fits.
std::optional<int64_t> DigitRunValue(std::string_view digits);
// The digits after a point as microseconds, rounded half up to `fsp` digits.  Can be a whole
// second.
int64_t FractionToMicros(std::string_view digits, int fsp);

// A trailing "Z", "+hh", "+hhmm" or "+hh:mm".
struct ZoneSuffix {
  size_t start = 0;
  char sign = 0;  // Zero for "Z".
  std::string_view hours = {};
  std::string_view minutes = {};
  bool has_colon = false;
};
std::optional<ZoneSuffix> FindZoneSuffix(std::string_view text);

// The position of the point that starts the fractional seconds of a DATETIME, or npos.
size_t FindFractionPoint(std::string_view text);

}  // namespace tikv::copr
