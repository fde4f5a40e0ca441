// Decimal from and to text and doubles.
#include <algorithm>
#include <charconv>
#include <cmath>

#include "server/coprocessor/types/big_uint.h"
#include "server/coprocessor/types/decimal.h"
#include "server/coprocessor/types/number_text.h"

namespace tikv::copr {
namespace {

void AppendToMagnitude(std::string_view digits, BigUint* magnitude) {
  while (!digits.empty()) {
    const std::string_view part = digits.substr(0, kMaxUint64Exponent);
    uint64_t value = 0;
    for (const char digit : part) value = value * 10 + (digit - '0');
    magnitude->MultiplyAdd(kUint64PowersOfTen[part.size()], value);
    digits.remove_prefix(part.size());
  }
}

// Reads what follows the "e".  A value that needs more than 64 bits reads as zero.
Checked<int64_t> ParseDecimalExponent(std::string_view text) {
  const IntegerPrefix prefix = ReadIntegerPrefix(TrimUnicodeSpace(text));
  if (prefix.overflowed) return {0, Loss::kBadExponent};
  if (!prefix.fits_signed()) return {prefix.negative ? INT64_MIN : INT64_MAX, Loss::kBadExponent};
  return {prefix.bits(), prefix.complete ? Loss::kNone : Loss::kTruncated};
}

}  // namespace

Checked<Decimal> Decimal::Parse(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  const bool negative = TakeNumberSign(&text);
  std::string_view integer = TakeDigitRun(&text);
  std::string_view fraction;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    fraction = TakeDigitRun(&text);
  }
  if (integer.empty() && fraction.empty()) return {{}, Loss::kBadNumber};

  Loss loss = Loss::kNone;
  if (integer.size() > kMaxDigits) {
    integer.remove_prefix(integer.size() - kMaxDigits);  // TiDB keeps the last digits.
    loss = Loss::kOverflow;
  }
  const size_t room = kMaxDigits - Groups(static_cast<int>(integer.size())) * kGroupDigits;
  if (fraction.size() > room && loss == Loss::kNone) loss = Loss::kTruncated;
  fraction = fraction.substr(0, room);
  BigUint magnitude;
  AppendToMagnitude(integer, &magnitude);
  AppendToMagnitude(fraction, &magnitude);
  Decimal value =
      FromMagnitude(magnitude, static_cast<int>(fraction.size()), negative && !magnitude.is_zero());
  value.min_width_ = integer.size();
  if (!text.starts_with('e') && !text.starts_with('E')) {
    return {value, TrimUnicodeSpace(text).empty() ? loss : Loss::kTruncated};
  }

  const Checked<int64_t> exponent = ParseDecimalExponent(text.substr(1));
  if (exponent.loss != Loss::kNone) loss = exponent.loss;
  if (loss == Loss::kBadExponent) value = {};
  const auto saturate = [&] {
    const Decimal max = Max(kMaxDigits, 0);
    return Checked<Decimal>{negative && loss != Loss::kBadExponent ? max.Negate() : max,
                            Loss::kOverflow};
  };
  if (exponent.value > INT32_MAX / 2) return saturate();
  if (loss == Loss::kOverflow) return {value, loss};
  if (exponent.value < INT32_MIN / 2) return {{}, Loss::kTruncated};
  const Checked<Decimal> shifted = value.Shift(static_cast<int>(exponent.value));
  if (shifted.loss == Loss::kOverflow) return saturate();
  return {shifted.value, shifted.loss != Loss::kNone ? shifted.loss : loss};
}

Checked<Decimal> Decimal::Shift(int exponent) const {
  if (exponent == 0) return {*this};
  if (is_zero()) return {};
  BigUint magnitude = MagnitudeAt(exponent_);
  int scale = exponent_ - exponent;
  for (BigUint shorter = magnitude; shorter.DivideBy(10) == 0; --scale) magnitude = shorter;
  const int integer_digits = std::max(magnitude.Digits() - scale, 0);
  if (integer_digits > kMaxDigits) return {*this, Loss::kOverflow};

  const int kept = std::clamp(scale, 0, kMaxDigits - Groups(integer_digits) * kGroupDigits);
  const Loss loss = kept < scale ? Loss::kTruncated : Loss::kNone;
  magnitude.Shift(kept + 1 - scale);
  const bool round_up = magnitude.DivideBy(10) >= 5;
  if (magnitude.is_zero()) return {{}, loss};
  // A carry is dropped if there is no room for it.
  BigUint rounded = magnitude;
  rounded.MultiplyAdd(1, round_up);
  Decimal result =
      FromMagnitude(rounded.Digits() > kMaxDigits ? magnitude : rounded, kept, negative_);
  result.min_width_ = integer_digits;
  return {result, loss};
}

Checked<Decimal> Decimal::FromDouble(double value) {
  char text[32];
  return Parse({text, std::to_chars(text, std::end(text), value, std::chars_format::general).ptr});
}

double Decimal::ToDouble() const {
  constexpr uint64_t kMaxExactDouble = uint64_t{1} << 53;
  if (fits_64_bits() && limbs_[0] <= kMaxExactDouble && exponent_ <= kMaxUint64Exponent) {
    const double sign = negative_ ? -1 : 1;
    const auto unit = [](int scale) { return static_cast<double>(kUint64PowersOfTen[scale]); };
    // Both operands are exact, so the quotient is correctly rounded.
    if (result_scale_ >= exponent_) return sign * static_cast<double>(limbs_[0]) / unit(exponent_);
    // TiDB rounds a quotient of up to 12 digits in floating point, which decides its ties.
    if (exponent_ == kGroupDigits && Width(IntegerDigits()) + exponent_ <= 12) {
      const uint64_t integer = limbs_[0] / kUint64PowersOfTen[kGroupDigits];
      const double fraction =
          static_cast<double>(limbs_[0] % kUint64PowersOfTen[kGroupDigits]) * 1e-9;
      const double value = static_cast<double>(integer) + fraction;
      return sign * std::round(value * unit(result_scale_)) / unit(result_scale_);
    }
  }
  return ReadDouble(ToResultString()).value;
}

std::string Decimal::ToString() const {
  // Filled from the end, in whole parts of 19 digits.
  std::array<char, 5 * kMaxUint64Exponent> buffer;
  buffer.fill('0');
  size_t first = buffer.size();
  BigUint magnitude = MagnitudeAt(scale_);
  for (size_t end = first; !magnitude.is_zero(); end -= kMaxUint64Exponent) {
    first = end;
    for (uint64_t part = magnitude.DivideBy(kUint64PowersOfTen.back()); part != 0; part /= 10) {
      buffer[--first] = static_cast<char>('0' + part % 10);
    }
  }
  const size_t point = buffer.size() - scale_;
  first = std::min(first, point - 1);
  std::string text(negative_ ? "-" : "");
  text.append(buffer.data() + first, point - first);
  if (scale_ > 0) text.append(".").append(buffer.data() + point, scale_);
  return text;
}

std::string Decimal::ToResultString() const {
  return result_scale_ == scale_ ? ToString() : Round(result_scale_).value.ToString();
}

}  // namespace tikv::copr
