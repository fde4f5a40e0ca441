// Mathematical functions.  The transcendental ones come from the C library, as MySQL's do, so their
// last digits can differ from TiDB's.
#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <zlib.h>

#include <charconv>
#include <cmath>
#include <numbers>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/types/convert.h"
#include "server/coprocessor/types/number_text.h"

namespace tikv::copr {
namespace {

using RealFunction = double (*)(double);

template <RealFunction kFunction>
std::optional<double> TotalFunction(const Call&, double x) {
  return kFunction(x);
}

template <RealFunction kFunction>
std::optional<double> ArcFunction(const Call&, double x) {
  return std::abs(x) > 1 ? std::nullopt : std::optional(kFunction(x));
}

std::nullopt_t InvalidLogarithm(const Call& call) {
  return call.context().Warn(ErrorCode::kInvalidLogarithm, "Invalid argument for logarithm");
}

template <RealFunction kFunction>
std::optional<double> Logarithm(const Call& call, double x) {
  if (x <= 0) return InvalidLogarithm(call);
  return kFunction(x);
}

std::optional<double> LogarithmToBase(const Call& call, double base, double x) {
  if (base <= 0 || base == 1 || x <= 0) return InvalidLogarithm(call);
  return std::log(x) / std::log(base);
}

std::nullopt_t FailRealFunction(const Call& call, std::string_view name, std::string_view args) {
  return call.context().Fail(ErrorCode::kDataOutOfRange, "DOUBLE value is out of range in '{}({})'",
                             name, args);
}

std::optional<double> Exponential(const Call& call, double x) {
  const double result = std::exp(x);
  if (!std::isfinite(result)) return FailRealFunction(call, "exp", call.arg(0).Describe());
  return result;
}

std::optional<double> Power(const Call& call, double base, double exponent) {
  const double result = std::pow(base, exponent);
  if (std::isfinite(result)) return result;
  return FailRealFunction(call, "pow", RealToString(base) + ", " + RealToString(exponent));
}

std::optional<double> SquareRoot(const Call&, double x) {
  return x < 0 ? std::nullopt : std::optional(std::sqrt(x));
}

std::optional<double> Cotangent(const Call& call, double x) {
  const double tangent = std::tan(x);
  if (tangent == 0) return FailRealFunction(call, "cot", RealToString(x));
  return std::isfinite(1 / tangent) ? 1 / tangent : x;  // TiDB returns the argument on overflow.
}

std::optional<double> ArcTangent2(const Call&, double y, double x) { return std::atan2(y, x); }

std::optional<double> PiConstant(const Call&) { return std::numbers::pi; }

double RadiansToDegrees(double x) { return x * 180 / std::numbers::pi; }

double DegreesToRadians(double x) { return x * (std::numbers::pi / 180); }

std::optional<int64_t> SignOfReal(const Call&, double x) { return (x > 0) - (x < 0); }

std::optional<int64_t> SameInt(const Call&, int64_t value) { return value; }

std::optional<int64_t> AbsoluteInt(const Call& call, int64_t value) {
  if (value != INT64_MIN) return std::abs(value);
  return call.context().Fail(ErrorCode::kDataOutOfRange,
                             "BIGINT value is out of range in 'abs({})'", value);
}

std::optional<Decimal> AbsoluteDecimal(const Call&, const Decimal& value) {
  return value.is_negative() ? Decimal().Subtract(value).value : value;
}

std::optional<Decimal> WholeIntToDecimal(const Call& call, int64_t value) {
  return call.arg_type(0).is_unsigned() ? Decimal::FromUint(value) : Decimal::FromInt(value);
}

template <Rounding kRounding>
std::optional<Decimal> RoundToWholeDecimal(const Call& call, const Decimal& value) {
  const Checked<Decimal> result = value.Round(0, kRounding);
  if (result.loss != Loss::kNone) return FailWithLoss(call.context(), result.loss);
  return result.value;
}

template <Rounding kRounding>
std::optional<int64_t> RoundDecimalToInt(const Call& call, const Decimal& value) {
  const Checked<int64_t> result = value.Round(0, kRounding).value.ToInt();
  if (result.loss != Loss::kNone) return FailWithLoss(call.context(), result.loss);
  return result.value;
}

// The first number of MySQL's generator for that seed.
std::optional<double> FirstRandomNumber(const Call&, std::optional<int64_t> seed) {
  constexpr uint32_t kModulus = (1 << 30) - 1;
  const auto bits = static_cast<uint32_t>(seed.value_or(0));
  const uint32_t first = (bits * 0x10001 + 55555555) % kModulus;
  const uint32_t second = bits * 0x10000001 % kModulus;
  return static_cast<double>((3 * first + second) % kModulus) / kModulus;
}

std::optional<int64_t> Crc32OfString(const Call&, std::string_view bytes) {
  return crc32_z(0, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size());
}

// The 64 bits of the number at the start of `text`.  It is signed if `from` is negative.
uint64_t ReadInBase(const Call& call, std::string_view text, int64_t from) {
  text = TrimUnicodeSpace(text);
  const bool negative = TakeNumberSign(&text);
  uint64_t value = 0;
  const std::from_chars_result read = std::from_chars(text.data(), text.data() + text.size(), value,
                                                      static_cast<int>(std::abs(from)));
  if (read.ec == std::errc::result_out_of_range) {
    call.context().Fail(ErrorCode::kDataOutOfRange, "BIGINT UNSIGNED value is out of range in '{}'",
                        std::string_view(text.data(), read.ptr));
  }
  if (from < 0) value = std::min(value, uint64_t{INT64_MAX} + negative);
  return negative ? -value : value;
}

// CONV.  A negative base means that the number on that side is signed.
std::optional<std::string_view> ConvertBase(const Call& call, std::string_view text, int64_t from,
                                            int64_t to) {
  for (const int64_t base : {from, to}) {
    if (base < -36 || base > 36 || std::abs(base) < 2) return std::nullopt;
  }
  // A literal such as 0x41 is a number already.  In a plan it is an unsigned binary string.
  const bool is_hex_literal = call.arg(0).constant() != nullptr && call.arg_type(0).is_unsigned() &&
                              call.arg_type(0).is_binary_string();
  const uint64_t value = is_hex_literal
                             ? ReadInBase(call, absl::BytesToHexString(std::string(text)), 16)
                             : ReadInBase(call, text, from);
  char digits[65];
  const int base = static_cast<int>(std::abs(to));
  char* const end =
      to < 0 ? std::to_chars(digits, std::end(digits), static_cast<int64_t>(value), base).ptr
             : std::to_chars(digits, std::end(digits), value, base).ptr;
  for (char* digit = digits; digit != end; ++digit) *digit = absl::ascii_toupper(*digit);
  return call.context().Keep({digits, end});
}

}  // namespace

Signatures MathSignatures() {
  return {
      Scalar("AbsInt", AbsoluteInt),
      Scalar("AbsUInt", SameInt),
      Scalar("AbsReal", TotalFunction<::fabs>),
      Scalar("AbsDecimal", AbsoluteDecimal),
      Scalar("CeilIntToInt", SameInt),
      Scalar("CeilIntToDec", WholeIntToDecimal),
      Scalar("CeilDecToInt", RoundDecimalToInt<Rounding::kCeiling>),
      Scalar("CeilDecToDec", RoundToWholeDecimal<Rounding::kCeiling>),
      Scalar("CeilReal", TotalFunction<::ceil>),
      Scalar("FloorIntToInt", SameInt),
      Scalar("FloorIntToDec", WholeIntToDecimal),
      Scalar("FloorDecToInt", RoundDecimalToInt<Rounding::kFloor>),
      Scalar("FloorDecToDec", RoundToWholeDecimal<Rounding::kFloor>),
      Scalar("FloorReal", TotalFunction<::floor>),
      Scalar("RoundInt", SameInt),
      Scalar("RoundDec", RoundToWholeDecimal<Rounding::kHalfUp>),
      Scalar("RoundReal", TotalFunction<::nearbyint>),
      Scalar("Sign", SignOfReal),
      Scalar("Log1Arg", Logarithm<::log>),
      Scalar("Log2", Logarithm<::log2>),
      Scalar("Log10", Logarithm<::log10>),
      Scalar("Log2Args", LogarithmToBase),
      Scalar("Exp", Exponential),
      Scalar("Pow", Power),
      Scalar("Sqrt", SquareRoot),
      Scalar("Sin", TotalFunction<::sin>),
      Scalar("Cos", TotalFunction<::cos>),
      Scalar("Cot", Cotangent),
      Scalar("Asin", ArcFunction<::asin>),
      Scalar("Acos", ArcFunction<::acos>),
      Scalar("Atan1Arg", TotalFunction<::atan>),
      Scalar("Atan2Args", ArcTangent2),
      Scalar("PI", PiConstant),
      Scalar("Degrees", TotalFunction<RadiansToDegrees>),
      Scalar("Radians", TotalFunction<DegreesToRadians>),
      Scalar("RandWithSeedFirstGen", FirstRandomNumber),
      Scalar("CRC32", Crc32OfString),
      Scalar("Conv", ConvertBase),
  };
}

}  // namespace tikv::copr
