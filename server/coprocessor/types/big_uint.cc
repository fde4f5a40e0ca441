#include "server/coprocessor/types/big_uint.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "lib/base/check.h"

namespace tikv::copr {

BigUint::BigUint(Uint128 value)
    : limbs_{static_cast<uint64_t>(value), static_cast<uint64_t>(value >> 64)} {
  Trim(2);
}

BigUint::BigUint(std::span<const uint64_t> limbs) {
  CHECK(limbs.size() <= kLimbs);
  std::ranges::copy(limbs, limbs_);
  Trim(static_cast<int>(limbs.size()));
}

void BigUint::Trim(int bound) {
  size_ = bound;
  while (size_ > 0 && limbs_[size_ - 1] == 0) --size_;
  CHECK(size_ <= kLimbs);
}

int BigUint::Digits() const {
  if (size_ <= 1) return Uint64Digits(limbs_[0]);
  BigUint rest = *this;
  rest.DivideBy(kUint64PowersOfTen.back());
  return kMaxUint64Exponent + rest.Digits();
}

int BigUint::Compare(const BigUint& other) const {
  for (int i = std::max(size_, other.size_) - 1; i >= 0; --i) {
    if (limbs_[i] != other.limbs_[i]) return limbs_[i] < other.limbs_[i] ? -1 : 1;
  }
  return 0;
}

void BigUint::Add(const BigUint& other) {
  const int bound = std::max(size_, other.size_) + 1;
  Uint128 carry = 0;
  for (int i = 0; i < bound; ++i, carry >>= 64) {
    carry += Uint128{limbs_[i]} + other.limbs_[i];
    limbs_[i] = static_cast<uint64_t>(carry);
  }
  Trim(bound);
}

void BigUint::Subtract(const BigUint& other) { CHECK(TrySubtract(other, 1, 0)); }

bool BigUint::TrySubtract(const BigUint& other, uint64_t factor, int offset) {
  BigUint result = *this;
  const int bound = std::max(size_, offset + other.size_);
  Uint128 owed = 0;
  for (int i = offset; i < bound; ++i) {
    owed += Uint128{other.limbs_[i - offset]} * factor;
    const auto low = static_cast<uint64_t>(owed);
    result.limbs_[i] -= low;
    owed = (owed >> 64) + (limbs_[i] < low);
  }
  if (owed != 0) return false;
  result.Trim(bound);
  *this = result;
  return true;
}

BigUint BigUint::Times(const BigUint& other) const {
  CHECK(size_ + other.size_ <= kLimbs);
  BigUint product;
  for (int i = 0; i < size_; ++i) {
    Uint128 carry = 0;
    for (int j = 0; j <= other.size_; ++j, carry >>= 64) {
      carry += Uint128{limbs_[i]} * other.limbs_[j] + product.limbs_[i + j];
      product.limbs_[i + j] = static_cast<uint64_t>(carry);
    }
  }
  product.Trim(size_ + other.size_);
  return product;
}

void BigUint::MultiplyAdd(uint64_t factor, uint64_t addend) {
  Uint128 carry = addend;
  for (int i = 0; i <= size_; ++i, carry >>= 64) {
    carry += Uint128{limbs_[i]} * factor;
    limbs_[i] = static_cast<uint64_t>(carry);
  }
  Trim(size_ + 1);
}

uint64_t BigUint::DivideBy(uint64_t divisor) {
  uint64_t remainder = 0;
  for (int i = size_ - 1; i >= 0; --i) {
    const uint64_t limb = limbs_[i];
    limbs_[i] = remainder == 0 ? limb / divisor
                               : static_cast<uint64_t>((Uint128{remainder} << 64 | limb) / divisor);
    remainder = limb - limbs_[i] * divisor;
  }
  Trim(size_);
  return remainder;
}

// Long division (Knuth, The Art of Computer Programming, 4.3.1).  Once the divisor's top bit is
// set, a limb of the quotient that is estimated from the top limbs is at most two too large.
BigUint BigUint::DivideBy(const BigUint& divisor) {
  CHECK(!divisor.is_zero());
  if (divisor.size_ == 1) return BigUint(DivideBy(divisor.limbs_[0]));
  const int top = divisor.size_ - 1;
  const uint64_t normalizer = uint64_t{1} << std::countl_zero(divisor.limbs_[top]);
  BigUint normalized = divisor;
  normalized.MultiplyAdd(normalizer, 0);
  BigUint rest = std::exchange(*this, BigUint());
  rest.MultiplyAdd(normalizer, 0);
  for (int i = rest.size_ - divisor.size_; i >= 0; --i) {
    const Uint128 head = Uint128{rest.limbs_[i + top + 1]} << 64 | rest.limbs_[i + top];
    limbs_[i] = static_cast<uint64_t>(std::min<Uint128>(head / normalized.limbs_[top], UINT64_MAX));
    while (!rest.TrySubtract(normalized, limbs_[i], i)) --limbs_[i];
  }
  Trim(kLimbs);
  rest.DivideBy(normalizer);
  return rest;
}

bool BigUint::Shift(int digits) {
  bool exact = true;
  while (digits != 0 && !is_zero()) {
    const int step = std::clamp(digits, -kMaxUint64Exponent, kMaxUint64Exponent);
    if (step > 0) {
      MultiplyAdd(kUint64PowersOfTen[step], 0);
    } else if (DivideBy(kUint64PowersOfTen[-step]) != 0) {
      exact = false;
    }
    digits -= step;
  }
  return exact;
}

}  // namespace tikv::copr
