// The syntax of numbers in text, as TiDB reads it.
#pragma once

#include <cstdint>
#include <string_view>

#include "server/coprocessor/types/decimal.h"

namespace tikv::copr {

// Removes the characters with Unicode's White_Space property from both ends.
std::string_view TrimUnicodeSpace(std::string_view text);

// Removes a leading "+" or "-", and returns whether it was "-".
bool TakeNumberSign(std::string_view* text);
// Removes the leading decimal digits and returns them.
std::string_view TakeDigitRun(std::string_view* text);

// The sign and the digits at the start of a text.
struct IntegerPrefix {
  bool fits_signed() const { return magnitude <= uint64_t{INT64_MAX} + negative; }
  // The value, modulo 2^64.
  int64_t bits() const { return static_cast<int64_t>(negative ? -magnitude : magnitude); }

  std::string_view text;
  uint64_t magnitude = 0;  // Saturated if `overflowed`.
  bool negative = false;
  bool overflowed = false;
  bool complete = false;  // There are digits, and nothing follows them.
};
IntegerPrefix ReadIntegerPrefix(std::string_view text);

// The longest prefix that is a number with an optional sign, fraction and exponent.  May be empty.
std::string_view RealPrefix(std::string_view text);
// The nearest finite double; zero for an empty text.  REQUIRES: text == RealPrefix(text).
Checked<double> ReadDouble(std::string_view text);

}  // namespace tikv::copr
