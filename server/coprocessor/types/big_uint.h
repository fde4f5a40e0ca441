// BigUint: the unsigned integers that Decimal computes with when 128 bits are not enough.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <span>

namespace tikv::copr {

using Uint128 = unsigned __int128;

// All the powers of ten that fit 64 bits.
inline constexpr int kMaxUint64Exponent = 19;
inline constexpr auto kUint64PowersOfTen = [] {
  std::array<uint64_t, kMaxUint64Exponent + 1> powers{1};
  for (size_t i = 1; i < powers.size(); ++i) powers[i] = powers[i - 1] * 10;
  return powers;
}();

// The number of decimal digits; zero has none.
inline int Uint64Digits(uint64_t value) {
  // 1233 / 4096 is just below log10(2).
  const int estimate = static_cast<int>(std::bit_width(value)) * 1233 >> 12;
  return estimate + (value >= kUint64PowersOfTen[estimate]);
}

// Holds at least 190 digits, without allocating.  A result that does not fit stops the process.
// Not Boost.Multiprecision 1.74, which divides by a power of ten in 30-44 ns; this takes 20-27 ns.
class BigUint {
 public:
  BigUint() = default;
  explicit BigUint(Uint128 value);
  // `limbs` has the least significant first.
  explicit BigUint(std::span<const uint64_t> limbs);

  bool is_zero() const { return size_ == 0; }
  uint64_t limb(int index) const { return limbs_[index]; }
  // Like Uint64Digits.
  int Digits() const;
  // Negative, zero or positive.
  int Compare(const BigUint& other) const;

  void Add(const BigUint& other);
  // REQUIRES: other <= *this.
  void Subtract(const BigUint& other);
  BigUint Times(const BigUint& other) const;
  // *this = *this * factor + addend.
  void MultiplyAdd(uint64_t factor, uint64_t addend);
  // These two leave the quotient and return the remainder.  REQUIRES: divisor != 0.
  uint64_t DivideBy(uint64_t divisor);
  BigUint DivideBy(const BigUint& divisor);
  // Multiplies by 10^digits, truncating if that is negative.  Returns whether the result is exact.
  bool Shift(int digits);

 private:
  static constexpr int kLimbs = 11;

  // Subtracts factor * other * 2^(64 * offset) unless the result would be negative.
  bool TrySubtract(const BigUint& other, uint64_t factor, int offset);
  // Sets size_, which is known to be at most `bound`.
  void Trim(int bound);

  uint64_t limbs_[kLimbs + 1] = {};  // Zero from size_ on.
  int size_ = 0;
};

}  // namespace tikv::copr
