// Decimal: MySQL's exact fixed-point numbers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tikv::copr {

// What an operation on numbers had to give up.  The caller decides whether that is an error.
enum class Loss : uint8_t { kNone, kTruncated, kOverflow, kDivisionByZero, kBadNumber };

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
class Decimal {
 public:
  static constexpr int kMaxPrecision = 65;  // Of a column.
  static constexpr int kMaxScale = 30;
  static constexpr size_t kChunkBytes = 40;

  static Decimal FromInt(int64_t value);
  static Decimal FromUint(uint64_t value);
  // unscaled / 10^scale.  REQUIRES: 0 <= scale <= kMaxScale.
  static Decimal FromScaled(int64_t unscaled, int scale);
  static Checked<Decimal> FromDouble(double value);
  static Checked<Decimal> Parse(std::string_view text);

  // Reads the stored form (precision, scale, then MySQL's binary digits) from the front of `in`
  // and shortens it.  nullopt if it is malformed.
  static std::optional<Decimal> Decode(std::string_view* in);
  // Appends the stored form with the value's own precision and scale.
  void Encode(std::string* out) const;
  // The same with a column's; the value is rounded or saturated to fit.
  void Encode(int precision, int scale, std::string* out) const;
  // Writes the kChunkBytes that stand for it in a TypeChunk reply.
  void WriteChunk(char* out) const;
  // Appends bytes that are equal exactly when the values are, so 1.0 and 1.00 get the same.
  void AppendHashKey(std::string* out) const;

  bool is_zero() const;
  bool is_negative() const;
  int scale() const;
  // Negative, zero or positive.
  int Compare(const Decimal& other) const;

  Checked<Decimal> Add(const Decimal& other) const;
  Checked<Decimal> Subtract(const Decimal& other) const;
  Checked<Decimal> Multiply(const Decimal& other) const;
  // `scale` may be negative.
  Checked<Decimal> Round(int scale, Rounding rounding = Rounding::kHalfUp) const;

  // These two truncate.
  Checked<int64_t> ToInt() const;
  Checked<uint64_t> ToUint() const;
  double ToDouble() const;
  std::string ToString() const;

 private:
  uint64_t magnitude_[5] = {};  // Least significant first.
  uint8_t scale_ = 0;
  bool negative_ = false;
};

}  // namespace tikv::copr
