// Casts between integers, reals, decimals and strings.
#include <cfloat>
#include <charconv>
#include <cmath>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/expr/from_binary.h"
#include "server/coprocessor/types/convert.h"
#include "server/coprocessor/types/number_text.h"

namespace tikv::copr {
namespace {

// Whether negative values become zero.
bool ClampsNegatives(const Call& call) { return call.in_union() && call.type().is_unsigned(); }

// An integer argument as the 64 bits of a signed or unsigned number.
struct CastOperand {
  int64_t bits;
  bool is_unsigned;
};

// A negative integer wraps around if the target is unsigned.
CastOperand IntCastOperand(const Call& call, int64_t value) {
  if (call.arg_type(0).is_unsigned()) return {value, true};
  return {value < 0 && ClampsNegatives(call) ? 0 : value, call.type().is_unsigned()};
}

// For a number that does not fit; the error and the warning have different codes.
void ReportDecimalCastOverflow(EvalContext& context, std::string_view text) {
  if (TruncationIsError(context)) {
    FailWithLoss(context, Loss::kOverflow);
  } else {
    ReportTruncatedValue(context, "DECIMAL", text);
  }
}

std::optional<int64_t> CastIntAsInt(const Call& call, int64_t value) {
  return value < 0 && ClampsNegatives(call) ? 0 : value;
}

std::optional<double> CastIntAsReal(const Call& call, int64_t value) {
  const auto [bits, is_unsigned] = IntCastOperand(call, value);
  return is_unsigned ? static_cast<double>(static_cast<uint64_t>(bits)) : static_cast<double>(bits);
}

std::optional<Decimal> CastIntAsDecimal(const Call& call, int64_t value) {
  const auto [bits, is_unsigned] = IntCastOperand(call, value);
  return FitDecimal(call.context(), is_unsigned ? Decimal::FromUint(bits) : Decimal::FromInt(bits),
                    call.type());
}

std::optional<std::string_view> CastTextAsString(const Call& call, std::string_view temporary) {
  return FitString(call.context(), call.context().Keep(temporary), call.type());
}

std::optional<std::string_view> CastIntAsString(const Call& call, int64_t value) {
  const FieldType& from = call.arg_type(0);
  if (value == 0 && from.type == SqlType::kYear) return CastTextAsString(call, "0000");
  char text[20];
  char* const end = from.is_unsigned()
                        ? std::to_chars(text, std::end(text), static_cast<uint64_t>(value)).ptr
                        : std::to_chars(text, std::end(text), value).ptr;
  return CastTextAsString(call, {text, end});
}

std::optional<int64_t> CastRealAsInt(const Call& call, double value) {
  if (!call.type().is_unsigned()) return RealToInt(call.context(), value);
  return value < 0 && call.in_union() ? 0 : RealToUint(call.context(), value);
}

std::optional<double> CastRealAsReal(const Call& call, double value) {
  return value < 0 && ClampsNegatives(call) ? 0 : value;
}

std::optional<Decimal> CastRealAsDecimal(const Call& call, double value) {
  EvalContext& context = call.context();
  // In a UNION, TiDB clamps this cast even if the target is signed.
  const Checked<Decimal> result = Decimal::FromDouble(call.in_union() && !(value >= 0) ? 0 : value);
  if (result.loss == Loss::kBadNumber) {
    return context.Fail(ErrorCode::kTruncatedWrongValue, "Truncated incorrect DECIMAL value: '{}'",
                        RealToString(std::abs(value)).substr(std::isinf(value)));
  }
  if (result.loss == Loss::kOverflow) ReportDecimalCastOverflow(context, call.arg(0).Describe());
  return FitDecimal(context, result.value, call.type());
}

std::optional<std::string_view> CastRealAsString(const Call& call, double value) {
  return CastTextAsString(call, call.arg_type(0).type == SqlType::kFloat
                                    ? FloatToString(static_cast<float>(value))
                                    : RealToString(value));
}

std::optional<int64_t> CastDecimalAsInt(const Call& call, const Decimal& value) {
  const Checked<Decimal> whole = value.Round(0);
  if (whole.loss != Loss::kNone) return FailWithLoss(call.context(), whole.loss);
  if (whole.value.is_negative() && ClampsNegatives(call)) return 0;
  const auto take = [&](auto result) {
    if (result.loss == Loss::kOverflow) {
      ReportDecimalCastOverflow(call.context(), value.ToResultString());
    }
    return static_cast<int64_t>(result.value);
  };
  return call.type().is_unsigned() ? take(whole.value.ToUint()) : take(whole.value.ToInt());
}

std::optional<double> CastDecimalAsReal(const Call& call, const Decimal& value) {
  return value.is_negative() && ClampsNegatives(call) ? 0 : value.ToDouble();
}

std::optional<Decimal> CastDecimalAsDecimal(const Call& call, const Decimal& value) {
  const bool clamp = value.is_negative() && ClampsNegatives(call);
  return FitDecimal(call.context(), clamp ? Decimal() : value, call.type());
}

std::optional<std::string_view> CastDecimalAsString(const Call& call, const Decimal& value) {
  return CastTextAsString(call, value.ToString());
}

// The sign of the text, not of the target, decides how it is read.  The result may wrap around.
std::optional<int64_t> CastStringAsInt(const Call& call, std::string_view text) {
  EvalContext& context = call.context();
  text = TrimUnicodeSpace(text);
  const bool negative = text.size() > 1 && text[0] == '-';
  if (negative && ClampsNegatives(call)) return 0;
  const int64_t result =
      negative ? StringToInt(context, text) : static_cast<int64_t>(StringToUint(context, text));
  if (negative && call.type().is_unsigned() && ReadIntegerPrefix(text).fits_signed()) {
    context.Warn(ErrorCode::kCastNegativeAsUnsigned,
                 "Cast to unsigned converted negative integer to it's positive complement");
  } else if (!negative && result < 0 && !call.type().is_unsigned() &&
             !ReadIntegerPrefix(text).overflowed) {
    context.Warn(
        ErrorCode::kCastAsSignedOverflow,
        "Cast to signed converted positive out-of-range integer to its negative complement");
  }
  return result;
}

// Only the cast from a string applies the target's limits, and exceeding them is always an error.
std::optional<double> CastStringAsReal(const Call& call, std::string_view text) {
  const FieldType& type = call.type();
  double value = StringToReal(call.context(), text);
  if (value < 0 && ClampsNegatives(call)) value = 0;
  bool too_long = false;
  if (type.length >= 0 && type.scale >= 0) {
    const double unit = std::pow(10.0, type.scale);
    if (std::isfinite(value * unit)) value = std::nearbyint(value * unit) / unit;
    const double max = std::pow(10.0, type.length - type.scale) - std::pow(10.0, -type.scale);
    too_long = std::abs(value) > max;
    if (too_long) value = std::copysign(max, value);
  }
  const bool is_float = type.type == SqlType::kFloat;
  if ((type.is_unsigned() && value < 0) || (!too_long && is_float && std::abs(value) > FLT_MAX)) {
    return call.context().Fail(ErrorCode::kDataOutOfRange, "constant {} overflows {}",
                               RealToMessageText(value), is_float ? "float" : "double");
  }
  if (!too_long) return value;
  return call.context().Fail(ErrorCode::kDataOutOfRange, "DOUBLE value is out of range in ''");
}

std::optional<Decimal> CastStringAsDecimal(const Call& call, std::string_view text) {
  if (ClampsNegatives(call) && TrimUnicodeSpace(text).starts_with('-')) return Decimal();
  return FitDecimal(call.context(), StringToDecimal(call.context(), text), call.type());
}

class CastStringAsString final : public RowCall {
 public:
  explicit CastStringAsString(CallSpec spec) : RowCall(std::move(spec)) {
    MarkAsCastOperand(arg(0));
  }

 private:
  void Compute(ArgValues args, Column& result, size_t row) override {
    if (args.null(0)) return result.SetNull(row);
    result.Set(row, FitString(context(), args.get<std::string_view>(0), type()));
  }
};

}  // namespace

Signatures NumberCastSignatures() {
  return {
      Scalar("CastIntAsInt", CastIntAsInt),
      Scalar("CastIntAsReal", CastIntAsReal),
      Scalar("CastIntAsDecimal", CastIntAsDecimal),
      Scalar("CastIntAsString", CastIntAsString),
      Scalar("CastRealAsInt", CastRealAsInt),
      Scalar("CastRealAsReal", CastRealAsReal),
      Scalar("CastRealAsDecimal", CastRealAsDecimal),
      Scalar("CastRealAsString", CastRealAsString),
      Scalar("CastDecimalAsInt", CastDecimalAsInt),
      Scalar("CastDecimalAsReal", CastDecimalAsReal),
      Scalar("CastDecimalAsDecimal", CastDecimalAsDecimal),
      Scalar("CastDecimalAsString", CastDecimalAsString),
      Scalar("CastStringAsInt", CastStringAsInt),
      Scalar("CastStringAsReal", CastStringAsReal),
      Scalar("CastStringAsDecimal", CastStringAsDecimal),
      Custom<CastStringAsString>("CastStringAsString", EvalType::kString, {{EvalType::kString}}),
  };
}

}  // namespace tikv::copr
