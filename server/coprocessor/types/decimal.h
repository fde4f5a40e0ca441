// Decimal: MySQL's exact fixed-point numbers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tikv::copr {

class BigUint;

// What an operation on numbers had to give up.  The caller decides whether that is an error.
enum class Loss : uint8_t {
  kNone,
  kTruncated,
  kOverflow,
  kDivisionByZero,
  kBadNumber,    // The text does not start with a number.
  kBadExponent,  // The text's exponent does not fit 64 bits.
};

// A result, saturated or truncated if `loss` says so.
template <class T>
struct Checked {
  T value{};
  Loss loss = Loss::kNone;
};

// kHalfUp rounds ties away from zero.
enum class Rounding : uint8_t { kHalfUp, kTruncate, kCeiling, kFloor };

// Up to 81 digits, with the results and the limits of TiDB's MyDecimal.  Trivially copyable; the
// default is zero.
//
// The value is a binary magnitude divided by a power of ten.  MyDecimal instead stores nine groups
// of nine digits, with the point between two groups, and that shows in its results: the integer
// and fraction parts together are limited to nine groups, and a quotient has whole groups of
// fraction digits.  Like MyDecimal, a Decimal can be negative zero, which is less than zero.
class Decimal {
 public:
  static constexpr int kMaxPrecision = 65;  // Of a column.
  static constexpr int kMaxScale = 30;
  static constexpr int kMaxDigits = 81;
  static constexpr size_t kChunkBytes = 40;

  static Decimal FromInt(int64_t value);
  static Decimal FromUint(uint64_t value);
  // unscaled / 10^scale, as if parsed from a text with at least `width` digits before the point.
  // REQUIRES: 0 <= scale <= kMaxScale.
  static Decimal FromScaled(int64_t unscaled, int scale, int width = 0);
  static Checked<Decimal> FromDouble(double value);
  // Reads the longest prefix that is a number, with an optional exponent.
  static Checked<Decimal> Parse(std::string_view text);
  // The largest DECIMAL(precision, scale).  Both are clamped to what a Decimal can hold.
  static Decimal Max(int precision, int scale);

  // Reads the stored form (precision, scale, then MySQL's binary digits) from the front of `in`
  // and shortens it.  nullopt if it is malformed.
  static std::optional<Decimal> Decode(std::string_view* in);
  // The same without a copy.  After a failure, *out is meaningless.
  static bool DecodeInto(std::string_view* in, Decimal* out);
  // Appends the stored form with the value's own precision and scale.
  void Encode(std::string* out) const;
  // The same with a column's; the value is rounded or saturated to fit.
  void Encode(int precision, int scale, std::string* out) const;
  // Writes the kChunkBytes that stand for it in a TypeChunk reply.
  void WriteChunk(char* out) const;
  // Appends bytes that are equal exactly when the values are, so 1.0 and 1.00 get the same.
  void AppendHashKey(std::string* out) const;

  bool is_zero() const { return fits_64_bits() && limbs_[0] == 0 && !underflowed_; }
  bool is_negative() const { return negative_; }
  // The digits after the point (MyDecimal's digitsFrac).
  int scale() const { return scale_; }
  // The digits after the point that a client is shown (resultFrac).  A quotient keeps more than
  // these for further arithmetic.
  int result_scale() const { return result_scale_; }
  // The digits before the point, without leading zeros.
  int IntegerDigits() const;
  // Negative, zero or positive.
  int Compare(const Decimal& other) const;

  Checked<Decimal> Add(const Decimal& other) const;
  // Add without the copy, for running sums.
  Loss Accumulate(const Decimal& other);
  Checked<Decimal> Subtract(const Decimal& other) const;
  Checked<Decimal> Multiply(const Decimal& other) const;
  // The result's result_scale() is `scale_increment` more than this one's.
  // REQUIRES: 0 <= scale_increment <= kMaxScale.
  Checked<Decimal> Divide(const Decimal& divisor, int scale_increment) const;
  // Has the sign of the dividend.
  Checked<Decimal> Remainder(const Decimal& divisor) const;
  // Zero stays as it is.
  Decimal Negate() const;
  // `scale` may be any int.
  Checked<Decimal> Round(int scale, Rounding rounding = Rounding::kHalfUp) const;

  // This value as a literal whose type declares `scale`.  The stored form lacks result_scale(),
  // which is below scale() if TiDB has folded a division into the literal.
  Decimal WithDeclaredScale(int scale) const;

  // These two truncate.
  Checked<int64_t> ToInt() const;
  Checked<uint64_t> ToUint() const;
  // Rounds to result_scale() first.
  double ToDouble() const;
  // With scale() digits after the point, like MyDecimal's ToString.
  std::string ToString() const;
  // Rounded to result_scale(), like MyDecimal's String.
  std::string ToResultString() const;

 private:
  static constexpr int kGroupDigits = 9;
  static constexpr int kMaxGroups = kMaxDigits / kGroupDigits;

  // digits / kGroupDigits, rounded up; `digits` may be negative.
  static constexpr int Groups(int digits) {
    return digits > 0 ? (digits + kGroupDigits - 1) / kGroupDigits : digits / kGroupDigits;
  }
  // magnitude / 10^scale.  REQUIRES: it fits kMaxGroups.
  static Decimal FromMagnitude(const BigUint& magnitude, int scale, bool negative);

  bool fits_128_bits() const { return (limbs_[2] | limbs_[3] | top_limb_) == 0; }
  bool fits_64_bits() const { return fits_128_bits() && limbs_[1] == 0; }
  // The absolute value times 10^scale, truncated.
  BigUint MagnitudeAt(int scale) const;
  // The digits before the point that MyDecimal would have set aside (digitsInt).
  int Width(int integer_digits) const;
  // The integer part, rounded toward zero, without its sign.
  Checked<uint64_t> IntegerMagnitude() const;
  // Times 10^exponent, without trailing zeros.
  Checked<Decimal> Shift(int exponent) const;

  // These add `other` as if its sign were `other_negative`.
  Checked<Decimal> AddSigned(const Decimal& other, bool other_negative) const;
  // False if that takes more than 128 bits, or the operands cancel.  `sum` is zero or this object.
  bool AddSmall(const Decimal& other, bool other_negative, Decimal* sum) const;
  Checked<Decimal> AddLarge(const Decimal& other, bool other_negative) const;
  Checked<Decimal> MultiplyLarge(const Decimal& other) const;

  // The magnitude, least significant first.
  uint64_t limbs_[4] = {};
  uint16_t top_limb_ = 0;
  // The value is the magnitude / 10^exponent_.  This exceeds scale_ only after a multiplication:
  // MyDecimal cuts a product's scale to 31, but still computes with the rest of that group.
  uint8_t exponent_ = 0;
  uint8_t scale_ = 0;
  uint8_t result_scale_ = 0;
  // A lower bound of Width().  Leading zeros count against the limit of nine groups.
  uint8_t min_width_ = 0;
  bool negative_ = false;
  // A product too small for its scale, which compares as zero but is true as a condition.
  bool underflowed_ = false;
};

}  // namespace tikv::copr
