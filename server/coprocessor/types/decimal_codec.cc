// Decimal's binary forms.
//
// The stored form is a precision byte, a scale byte, and the digits in groups of nine, counted from
// the point in both directions.  A group is a big-endian number of four bytes; the partial group at
// either end takes only the bytes that it needs.  All bits of a negative number are inverted, and
// then the first bit of every number, so that the bytes sort as the values do.
#include <algorithm>
#include <cstring>
#include <utility>

#include "server/coprocessor/types/big_uint.h"
#include "server/coprocessor/types/decimal.h"

namespace tikv::copr {
namespace {

constexpr uint8_t kBytesForDigits[] = {0, 1, 1, 2, 2, 3, 3, 4, 4, 4};
constexpr uint32_t kDigitGroupBase = 1'000'000'000;

size_t StoredDigitBytes(unsigned digits) { return digits / 9 * 4 + kBytesForDigits[digits % 9]; }

uint32_t LoadBigEndianGroup(const uint8_t* bytes) {
  return uint32_t{bytes[0]} << 24 | bytes[1] << 16 | bytes[2] << 8 | bytes[3];
}

// Reads the groups of a stored decimal into an unsigned integer or a BigUint.
template <class Magnitude>
class StoredDigitReader {
 public:
  // `bytes` are the digits, which follow the precision and the scale in memory.
  explicit StoredDigitReader(const char* bytes)
      : next_(reinterpret_cast<const uint8_t*>(bytes)), negative_(*next_ < 0x80) {}

  // Returns false if a group is out of range.
  bool Read(unsigned integer_digits, unsigned scale) {
    for (unsigned left = integer_digits, digits = left % 9; left > 0; left -= digits, digits = 9) {
      if (digits > 0 && ReadGroup(digits) != 0) width_ = std::max(width_, left);
    }
    for (; scale > 9; scale -= 9) ReadGroup(9);
    if (scale > 0) ReadGroup(scale);
    return valid_;
  }

  const Magnitude& magnitude() const { return magnitude_; }
  bool negative() const { return negative_; }
  // The digits before the point, without the leading groups that are zero.
  unsigned width() const { return width_; }

 private:
  [[gnu::always_inline]] uint32_t ReadGroup(unsigned digits) {
    const unsigned bytes = kBytesForDigits[digits];
    next_ += bytes;
    // Four bytes that end with the group, so that the length needs no loop.
    uint32_t group = next_[-1];
    if (bytes > 1) group = LoadBigEndianGroup(next_ - 4);
    if (negative_) group = ~group;
    const unsigned unused_bits = 32 - 8 * bytes;
    group = ((group << unused_bits) ^ std::exchange(sign_bit_, 0)) >> unused_bits;
    const uint64_t base = kUint64PowersOfTen[digits];
    valid_ &= group < base;
    if constexpr (std::is_same_v<Magnitude, BigUint>) {
      magnitude_.MultiplyAdd(base, group);
    } else {
      magnitude_ = magnitude_ * base + group;
    }
    return group;
  }

  const uint8_t* next_;
  const bool negative_;
  uint32_t sign_bit_ = uint32_t{1} << 31;
  bool valid_ = true;
  unsigned width_ = 0;
  Magnitude magnitude_{};
};

// REQUIRES: `magnitude` has at most `precision` digits, and precision > 0.
void AppendStoredDecimal(BigUint magnitude, bool negative, int precision, int scale,
                         std::string* out) {
  out->push_back(static_cast<char>(precision));
  out->push_back(static_cast<char>(scale));
  const size_t begin = out->size();
  size_t end = begin + StoredDigitBytes(precision - scale) + StoredDigitBytes(scale);
  out->resize(end);
  for (int left = precision, digits = scale % 9; left > 0;
       left -= digits, digits = std::min(left, 9)) {
    uint64_t group = magnitude.DivideBy(kUint64PowersOfTen[digits]);
    if (negative) group = ~group;
    for (int i = 0; i < kBytesForDigits[digits]; ++i, group >>= 8) {
      (*out)[--end] = static_cast<char>(group);
    }
  }
  (*out)[begin] ^= '\x80';
}

// MyDecimal as it lies in memory.
struct ChunkDecimal {
  uint8_t integer_digits;
  uint8_t scale;
  uint8_t result_scale;
  bool negative;
  uint32_t groups[9];  // Most significant first.
};
static_assert(sizeof(ChunkDecimal) == Decimal::kChunkBytes);

}  // namespace

std::optional<Decimal> Decimal::Decode(std::string_view* in) {
  Decimal value;
  return DecodeInto(in, &value) ? std::optional(value) : std::nullopt;
}

bool Decimal::DecodeInto(std::string_view* in, Decimal* out) {
  if (in->size() < 3) return false;
  const int precision = static_cast<uint8_t>((*in)[0]);
  const int scale = static_cast<uint8_t>((*in)[1]);
  if (precision == 0 || scale > precision) return false;
  const int integer_digits = precision - scale;
  const size_t size = 2 + StoredDigitBytes(integer_digits) + StoredDigitBytes(scale);
  if (in->size() < size) return false;

  Decimal& value = *out = Decimal();
  const auto read_small = [&]<class T>(StoredDigitReader<T> reader) {
    if (!reader.Read(integer_digits, scale)) return false;
    value.limbs_[0] = static_cast<uint64_t>(reader.magnitude());
    value.limbs_[1] = static_cast<uint64_t>(Uint128{reader.magnitude()} >> 64);
    value.exponent_ = value.scale_ = value.result_scale_ = scale;
    value.negative_ = reader.negative();
    value.min_width_ = reader.width();
    return true;
  };
  if (precision <= kMaxUint64Exponent) {
    if (!read_small(StoredDigitReader<uint64_t>(in->data() + 2))) return false;
  } else if (precision <= 2 * kMaxUint64Exponent) {
    if (!read_small(StoredDigitReader<Uint128>(in->data() + 2))) return false;
  } else {
    if (Groups(integer_digits) + Groups(scale) > kMaxGroups) return false;
    StoredDigitReader<BigUint> reader(in->data() + 2);
    if (!reader.Read(integer_digits, scale)) return false;
    value = FromMagnitude(reader.magnitude(), scale, reader.negative());
    value.min_width_ = reader.width();
  }
  if (scale == 0 && value.min_width_ == 0) value.negative_ = false;
  in->remove_prefix(size);
  return true;
}

void Decimal::Encode(std::string* out) const {
  const int precision = std::max(IntegerDigits() + scale_, 1);
  AppendStoredDecimal(MagnitudeAt(scale_), negative_, precision, scale_, out);
}

void Decimal::Encode(int precision, int scale, std::string* out) const {
  precision = std::clamp(precision, 1, kMaxPrecision);
  scale = std::clamp(scale, 0, std::min(precision, kMaxScale));
  Decimal value = Round(scale).value;
  const bool negative = value.negative_;
  if (value.IntegerDigits() > precision - scale) value = Max(precision, scale);
  AppendStoredDecimal(value.MagnitudeAt(scale), negative, precision, scale, out);
}

void Decimal::WriteChunk(char* out) const {
  ChunkDecimal chunk = {0, scale_, result_scale_, negative_, {}};
  if (fits_64_bits() && exponent_ <= kGroupDigits && min_width_ <= 2 * kGroupDigits &&
      limbs_[0] < kUint64PowersOfTen[2 * kGroupDigits]) {
    const uint64_t integer = limbs_[0] / kUint64PowersOfTen[exponent_];
    const uint64_t fraction = limbs_[0] % kUint64PowersOfTen[exponent_];
    int width = min_width_;
    if (integer >= kUint64PowersOfTen[width]) width = integer < kDigitGroupBase ? 9 : 18;
    chunk.integer_digits = width;
    uint32_t* group = chunk.groups;
    if (width > kGroupDigits) *group++ = integer / kDigitGroupBase;
    if (width > 0) *group++ = integer % kDigitGroupBase;
    *group = fraction * kUint64PowersOfTen[kGroupDigits - exponent_];
  } else {
    chunk.integer_digits = Width(IntegerDigits());
    BigUint magnitude = MagnitudeAt(Groups(scale_) * kGroupDigits);
    for (int i = Groups(chunk.integer_digits) + Groups(scale_) - 1; i >= 0; --i) {
      chunk.groups[i] = magnitude.DivideBy(kDigitGroupBase);
    }
  }
  std::memcpy(out, &chunk, sizeof chunk);
}

void Decimal::AppendHashKey(std::string* out) const {
  uint64_t limbs[] = {limbs_[0], 0, 0, 0, 0};
  int exponent = exponent_;
  if (fits_64_bits()) {
    for (; exponent > 0 && limbs[0] % 10 == 0; --exponent) limbs[0] /= 10;
  } else {
    BigUint magnitude = MagnitudeAt(exponent);
    for (BigUint rest = magnitude; exponent > 0 && rest.DivideBy(10) == 0; --exponent) {
      magnitude = rest;
    }
    for (int i = 0; i < 5; ++i) limbs[i] = magnitude.limb(i);
  }
  const int count = (limbs[1] | limbs[2] | limbs[3] | limbs[4]) == 0 ? 1 : 5;
  out->push_back(static_cast<char>(count << 1 | negative_));
  out->push_back(static_cast<char>(exponent));
  out->append(reinterpret_cast<const char*>(limbs), count * sizeof limbs[0]);
}

}  // namespace tikv::copr
