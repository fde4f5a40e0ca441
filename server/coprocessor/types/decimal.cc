// Decimal's arithmetic.  Its text and binary forms are in decimal_text.cc and decimal_codec.cc.
#include "server/coprocessor/types/decimal.h"

#include <algorithm>

#include "lib/base/check.h"
#include "server/coprocessor/types/big_uint.h"

namespace tikv::copr {
namespace {

constexpr int kMaxProductScale = 31;
constexpr int kMaxProductExponent = 36;

// Whether two 64-bit magnitudes can be brought to the same exponent within 128 bits.
bool CanAlignExponents(int a, int b) { return std::max(a, b) < kMaxUint64Exponent; }

Uint128 AlignExponent(uint64_t magnitude, int from, int to) {
  return Uint128{magnitude} * kUint64PowersOfTen[to - from];
}

}  // namespace

static_assert(sizeof(Decimal) == 40);

Decimal Decimal::FromInt(int64_t value) {
  const auto bits = static_cast<uint64_t>(value);
  Decimal result = FromUint(value < 0 ? -bits : bits);
  result.negative_ = value < 0;
  return result;
}

Decimal Decimal::FromUint(uint64_t value) {
  Decimal result;
  result.limbs_[0] = value;
  result.min_width_ = kGroupDigits;
  return result;
}

Decimal Decimal::FromScaled(int64_t unscaled, int scale, int width) {
  CHECK(0 <= scale && scale <= kMaxScale);
  Decimal result = FromInt(unscaled);
  result.exponent_ = result.scale_ = result.result_scale_ = scale;
  result.min_width_ = std::max(width, result.IntegerDigits());
  return result;
}

Decimal Decimal::FromMagnitude(const BigUint& magnitude, int scale, bool negative) {
  CHECK(magnitude.limb(4) <= UINT16_MAX && magnitude.limb(5) == 0);
  CHECK(0 <= scale && scale <= kMaxDigits);
  Decimal result;
  for (int i = 0; i < 4; ++i) result.limbs_[i] = magnitude.limb(i);
  result.top_limb_ = magnitude.limb(4);
  result.exponent_ = result.scale_ = result.result_scale_ = scale;
  result.negative_ = negative;
  return result;
}

Decimal Decimal::Max(int precision, int scale) {
  scale = std::max(scale, 0);
  const int integer_digits = std::min(std::max(precision, scale) - scale, kMaxDigits);
  scale = std::min(scale, kMaxDigits - Groups(integer_digits) * kGroupDigits);
  BigUint nines(1);
  nines.Shift(integer_digits + scale);
  nines.Subtract(BigUint(1));
  Decimal result = FromMagnitude(nines, scale, false);
  result.min_width_ = integer_digits;
  return result;
}

BigUint Decimal::MagnitudeAt(int scale) const {
  const uint64_t limbs[] = {limbs_[0], limbs_[1], limbs_[2], limbs_[3], top_limb_};
  BigUint magnitude(limbs);
  magnitude.Shift(scale - exponent_);
  return magnitude;
}

int Decimal::IntegerDigits() const {
  const int digits = fits_64_bits() ? Uint64Digits(limbs_[0]) : MagnitudeAt(exponent_).Digits();
  return std::max(digits - exponent_, 0);
}

int Decimal::Width(int integer_digits) const {
  if (integer_digits > min_width_) return Groups(integer_digits) * kGroupDigits;
  return std::min<int>(min_width_, kMaxDigits - Groups(exponent_) * kGroupDigits);
}

int Decimal::Compare(const Decimal& other) const {
  if (negative_ != other.negative_) return negative_ ? -1 : 1;
  const int exponent = std::max(exponent_, other.exponent_);
  int order;
  if (fits_64_bits() && other.fits_64_bits() && CanAlignExponents(exponent_, other.exponent_)) {
    const Uint128 a = AlignExponent(limbs_[0], exponent_, exponent);
    const Uint128 b = AlignExponent(other.limbs_[0], other.exponent_, exponent);
    order = (a > b) - (a < b);
  } else {
    order = MagnitudeAt(exponent).Compare(other.MagnitudeAt(exponent));
  }
  return negative_ ? -order : order;
}

Decimal Decimal::Negate() const {
  Decimal result = *this;
  if (!is_zero()) result.negative_ = !negative_;
  return result;
}

Checked<Decimal> Decimal::Add(const Decimal& other) const {
  return AddSigned(other, other.negative_);
}

Checked<Decimal> Decimal::Subtract(const Decimal& other) const {
  return AddSigned(other, !other.negative_);
}

Loss Decimal::Accumulate(const Decimal& other) {
  if (AddSmall(other, other.negative_, this)) return Loss::kNone;
  const Checked<Decimal> sum = AddLarge(other, other.negative_);
  *this = sum.value;
  return sum.loss;
}

Checked<Decimal> Decimal::AddSigned(const Decimal& other, bool other_negative) const {
  Checked<Decimal> sum;
  if (!AddSmall(other, other_negative, &sum.value)) sum = AddLarge(other, other_negative);
  return sum;
}

bool Decimal::AddSmall(const Decimal& other, bool other_negative, Decimal* sum) const {
  if (!fits_128_bits() || !other.fits_128_bits()) return false;
  const uint8_t exponent = std::max(exponent_, other.exponent_);
  const uint64_t high_bits = limbs_[1] | other.limbs_[1];
  Uint128 a = Uint128{limbs_[1]} << 64 | limbs_[0];
  Uint128 b = Uint128{other.limbs_[1]} << 64 | other.limbs_[0];
  if (exponent_ == other.exponent_) {
    if (high_bits >> 63 != 0) return false;
  } else {
    if (high_bits != 0 || !CanAlignExponents(exponent_, other.exponent_)) return false;
    a = AlignExponent(limbs_[0], exponent_, exponent);
    b = AlignExponent(other.limbs_[0], other.exponent_, exponent);
  }
  const bool same_sign = negative_ == other_negative;
  if (!same_sign && a == b) return false;
  const Uint128 magnitude = same_sign ? a + b : a > b ? a - b : b - a;
  sum->limbs_[0] = static_cast<uint64_t>(magnitude);
  sum->limbs_[1] = static_cast<uint64_t>(magnitude >> 64);
  sum->exponent_ = exponent;
  sum->scale_ = std::max(scale_, other.scale_);
  sum->result_scale_ = std::max(result_scale_, other.result_scale_);
  sum->min_width_ = Groups(std::max(min_width_, other.min_width_)) * kGroupDigits;
  sum->negative_ = a > b ? negative_ : other_negative;
  sum->underflowed_ = false;
  return true;
}

Checked<Decimal> Decimal::AddLarge(const Decimal& other, bool other_negative) const {
  const int exponent = std::max(exponent_, other.exponent_);
  const int result_scale = std::max(result_scale_, other.result_scale_);
  const int order = MagnitudeAt(exponent).Compare(other.MagnitudeAt(exponent));
  const Decimal& larger = order > 0 ? *this : other;
  const Decimal& smaller = order > 0 ? other : *this;
  const bool same_sign = negative_ == other_negative;
  if (!same_sign && order == 0) return {FromMagnitude({}, result_scale, false)};

  int groups = Groups(larger.IntegerDigits());
  if (same_sign) {
    groups = Groups(std::max(Width(IntegerDigits()), other.Width(other.IntegerDigits())));
    // Room is left for a carry whenever the leading groups make one possible.
    const int leading = (1 - groups) * kGroupDigits;
    const uint64_t top = MagnitudeAt(leading).limb(0) + other.MagnitudeAt(leading).limb(0);
    if (top + 1 >= kUint64PowersOfTen[kGroupDigits]) ++groups;
    if (groups > kMaxGroups) return {Max(kMaxDigits, 0), Loss::kOverflow};
  }
  const int kept = std::min(exponent, (kMaxGroups - groups) * kGroupDigits);
  BigUint magnitude = larger.MagnitudeAt(kept);
  if (same_sign) {
    magnitude.Add(smaller.MagnitudeAt(kept));
  } else {
    magnitude.Subtract(smaller.MagnitudeAt(kept));
  }
  Decimal sum = FromMagnitude(magnitude, kept, order > 0 ? negative_ : other_negative);
  sum.scale_ = std::min<int>(std::max(scale_, other.scale_), kept);
  sum.result_scale_ = result_scale;
  sum.min_width_ = groups * kGroupDigits;
  return {sum, kept < exponent ? Loss::kTruncated : Loss::kNone};
}

Checked<Decimal> Decimal::Multiply(const Decimal& other) const {
  const int scale = exponent_ + other.exponent_;
  const Uint128 magnitude = Uint128{limbs_[0]} * other.limbs_[0];
  const bool negative = negative_ != other.negative_;
  if (!fits_64_bits() || !other.fits_64_bits() || scale > kMaxScale ||
      (negative && magnitude == 0)) {
    return MultiplyLarge(other);
  }
  Checked<Decimal> result;
  Decimal& product = result.value;
  product.limbs_[0] = static_cast<uint64_t>(magnitude);
  product.limbs_[1] = static_cast<uint64_t>(magnitude >> 64);
  product.exponent_ = product.scale_ = scale;
  product.result_scale_ = std::min(result_scale_ + other.result_scale_, kMaxScale);
  product.min_width_ = (min_width_ | other.min_width_) != 0 ? kGroupDigits : 0;
  product.negative_ = negative;
  return result;
}

Checked<Decimal> Decimal::MultiplyLarge(const Decimal& other) const {
  const int groups = Groups(Width(IntegerDigits()) + other.Width(other.IntegerDigits()));
  if (groups > kMaxGroups) return {{}, Loss::kOverflow};
  // Groups that do not fit are cut from the factors; the longer fraction loses the larger half.
  const bool other_is_longer = Groups(exponent_) <= Groups(other.exponent_);
  const Decimal& shorter = other_is_longer ? *this : other;
  const Decimal& longer = other_is_longer ? other : *this;
  const int excess = std::max(groups + Groups(exponent_) + Groups(other.exponent_) - kMaxGroups, 0);
  const int shorter_scale = (Groups(shorter.exponent_) - excess / 2) * kGroupDigits;
  const int longer_scale = (Groups(longer.exponent_) - (excess + 1) / 2) * kGroupDigits;
  BigUint magnitude = shorter.MagnitudeAt(shorter_scale).Times(longer.MagnitudeAt(longer_scale));

  const Loss loss = excess > 0 ? Loss::kTruncated : Loss::kNone;
  const int result_scale = std::min(result_scale_ + other.result_scale_, kMaxScale);
  const bool negative = negative_ != other.negative_;
  if (negative && magnitude.is_zero()) return {FromMagnitude({}, result_scale, false), loss};
  const int full_scale = shorter_scale + longer_scale;
  const int exponent = std::min({exponent_ + other.exponent_, kMaxProductExponent, full_scale});
  const bool exact = magnitude.Shift(exponent - full_scale);
  Decimal product = FromMagnitude(magnitude, exponent, negative);
  product.scale_ = std::min(exponent, kMaxProductScale);
  product.result_scale_ = result_scale;
  product.min_width_ = groups > 0 ? kGroupDigits : 0;
  product.underflowed_ = !exact && magnitude.is_zero();
  return {product, loss};
}

Checked<Decimal> Decimal::Divide(const Decimal& divisor, int scale_increment) const {
  CHECK(0 <= scale_increment && scale_increment <= kMaxScale);
  const BigUint denominator = divisor.MagnitudeAt(divisor.exponent_);
  if (denominator.is_zero()) return {{}, Loss::kDivisionByZero};
  const int result_scale = std::min(result_scale_ + scale_increment, kMaxScale);
  const int digits = MagnitudeAt(exponent_).Digits();
  if (digits == 0) return {FromMagnitude({}, result_scale, false)};

  const int wanted_groups = std::max(Groups(scale_) + Groups(divisor.scale_),
                                     Groups(scale_ + divisor.scale_ + scale_increment));
  // The room for the integer part depends only on the leading group of each operand.
  const int leading = Groups(digits - exponent_) - 1;
  const int divisor_leading = Groups(denominator.Digits() - divisor.exponent_) - 1;
  int groups = leading - divisor_leading + 1;
  if (groups + wanted_groups > kMaxGroups &&
      MagnitudeAt(-leading * kGroupDigits).limb(0) <
          divisor.MagnitudeAt(-divisor_leading * kGroupDigits).limb(0)) {
    --groups;
  }
  if (groups > kMaxGroups) return {Max(kMaxDigits, 0), Loss::kOverflow};
  const int kept_groups = std::min(wanted_groups, kMaxGroups - std::max(groups, 0));
  const int scale = kept_groups * kGroupDigits;

  BigUint magnitude = MagnitudeAt(scale + divisor.exponent_);
  magnitude.DivideBy(denominator);
  Decimal quotient =
      FromMagnitude(magnitude, scale, negative_ != divisor.negative_ && !magnitude.is_zero());
  quotient.result_scale_ = result_scale;
  quotient.min_width_ = std::max(magnitude.Digits() - scale, 0);
  return {quotient, kept_groups < wanted_groups ? Loss::kTruncated : Loss::kNone};
}

Checked<Decimal> Decimal::Remainder(const Decimal& divisor) const {
  const int exponent = std::max(exponent_, divisor.exponent_);
  const BigUint denominator = divisor.MagnitudeAt(exponent);
  if (denominator.is_zero()) return {{}, Loss::kDivisionByZero};
  const int result_scale = std::max(result_scale_, divisor.result_scale_);
  BigUint numerator = MagnitudeAt(exponent);
  if (numerator.is_zero()) return {FromMagnitude({}, result_scale, false)};
  const BigUint magnitude = numerator.DivideBy(denominator);
  Decimal remainder = FromMagnitude(magnitude, exponent, negative_ && !magnitude.is_zero());
  remainder.scale_ = std::max(scale_, divisor.scale_);
  remainder.result_scale_ = result_scale;
  remainder.min_width_ = std::max(magnitude.Digits() - exponent, 0);
  return {remainder};
}

Checked<Decimal> Decimal::Round(int scale, Rounding rounding) const {
  const int width = Width(IntegerDigits());
  const int room = (kMaxGroups - Groups(width)) * kGroupDigits;
  Loss loss = scale > room ? Loss::kTruncated : Loss::kNone;
  scale = std::clamp(scale, -kMaxDigits - 1, room);

  BigUint magnitude = MagnitudeAt(exponent_);
  bool negative = negative_;
  if (scale >= scale_) {
    magnitude.Shift(scale - exponent_);
  } else {
    const bool rest_is_zero = magnitude.Shift(scale + 1 - exponent_);
    const uint64_t first_dropped = magnitude.DivideBy(10);
    const bool away_if_inexact = rounding == (negative_ ? Rounding::kFloor : Rounding::kCeiling);
    const bool away = rounding == Rounding::kHalfUp
                          ? first_dropped >= 5
                          : away_if_inexact && (first_dropped != 0 || !rest_is_zero);
    magnitude.MultiplyAdd(1, away);
    negative = negative && !magnitude.is_zero();
    // A carry may need one more group before the point.
    const int groups = magnitude.is_zero() ? 0 : Groups(magnitude.Digits() - scale);
    if (groups > kMaxGroups) {
      return {negative ? Max(kMaxDigits, 0).Negate() : Max(kMaxDigits, 0), Loss::kOverflow};
    }
    const int kept = std::clamp(scale, 0, (kMaxGroups - std::max(groups, 0)) * kGroupDigits);
    if (kept < scale) loss = Loss::kTruncated;
    magnitude.Shift(kept - scale);
    scale = kept;
  }
  Decimal result = FromMagnitude(magnitude, scale, negative);
  result.min_width_ = width;
  return {result, loss};
}

Decimal Decimal::WithDeclaredScale(int scale) const {
  if (scale > scale_) return Round(scale).value;
  Decimal result = *this;
  if (scale >= 0) result.result_scale_ = scale;
  return result;
}

Checked<uint64_t> Decimal::IntegerMagnitude() const {
  BigUint magnitude = MagnitudeAt(exponent_);
  const bool exact = magnitude.Shift(-exponent_);
  if (magnitude.Compare(BigUint(UINT64_MAX)) > 0) return {UINT64_MAX, Loss::kOverflow};
  return {magnitude.limb(0), exact ? Loss::kNone : Loss::kTruncated};
}

Checked<int64_t> Decimal::ToInt() const {
  const auto [magnitude, loss] = IntegerMagnitude();
  if (magnitude > uint64_t{INT64_MAX} + negative_) {
    return {negative_ ? INT64_MIN : INT64_MAX, Loss::kOverflow};
  }
  return {static_cast<int64_t>(negative_ ? -magnitude : magnitude), loss};
}

Checked<uint64_t> Decimal::ToUint() const {
  return negative_ ? Checked<uint64_t>{0, Loss::kOverflow} : IntegerMagnitude();
}

}  // namespace tikv::copr
