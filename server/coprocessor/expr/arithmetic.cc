// +, -, *, /, DIV and MOD.
#include <cmath>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/types/convert.h"

namespace tikv::copr {
namespace {

// An operator whose loop is compiled for it.  `Operate` sets the result and returns true, or
// returns false for NULL.
template <class T, bool (*Operate)(const Call&, const T&, const T&, T*)>
class InlineOperator final : public Call {
 public:
  using Call::Call;

  static Signature Named(std::string_view name) {
    constexpr EvalType kType = EvalTypeOf<T>();
    return Custom<InlineOperator>(name, kType, {{kType, kType}});
  }

  const Column& Eval(Batch& batch, Rows rows) override {
    const Column& left = arg(0).Eval(batch, rows);
    const Column& right = arg(1).Eval(batch, rows);
    Column& result = ResultFor(batch);
    for (const uint16_t row : rows) {
      T value;
      if (!left.null(row) && !right.null(row) &&
          Operate(*this, left.get<T>(row), right.get<T>(row), &value)) {
        result.Set(row, value);
      } else {
        result.SetNull(row);
      }
    }
    return result;
  }
};

[[gnu::cold]] bool FailOperator(const Call& call, std::string_view type, char symbol) {
  if (!call.context().failed()) {
    call.context().Fail(ErrorCode::kDataOutOfRange, "{} value is out of range in '({} {} {})'",
                        type, call.arg(0).Describe(), symbol, call.arg(1).Describe());
  }
  return false;
}

std::string_view BigIntName(bool is_unsigned) { return is_unsigned ? "BIGINT UNSIGNED" : "BIGINT"; }

bool HasUnsignedOperand(const Call& call) {
  return call.arg_type(0).is_unsigned() || call.arg_type(1).is_unsigned();
}

__int128 WideOperand(int64_t bits, bool is_unsigned) {
  return is_unsigned ? __int128{static_cast<uint64_t>(bits)} : __int128{bits};
}

__int128 WideOperand(const Call& call, size_t i, int64_t bits) {
  return WideOperand(bits, bits < 0 && call.arg_type(i).is_unsigned());
}

uint64_t OperandMagnitude(__int128 value) {
  return static_cast<uint64_t>(value < 0 ? -value : value);
}

bool FitsBigInt(__int128 value, bool is_unsigned) {
  return value == WideOperand(static_cast<int64_t>(value), is_unsigned);
}

bool AddInts(const Call& call, const int64_t& a, const int64_t& b, int64_t* result) {
  if (!__builtin_add_overflow(a, b, result) && (a | b) >= 0) return true;
  const bool is_unsigned = HasUnsignedOperand(call);
  return FitsBigInt(WideOperand(call, 0, a) + WideOperand(call, 1, b), is_unsigned) ||
         FailOperator(call, BigIntName(is_unsigned), '+');
}

bool SubtractInts(const Call& call, const int64_t& a, const int64_t& b, int64_t* result) {
  if (!__builtin_sub_overflow(a, b, result) && (a | b | *result) >= 0) return true;
  // TiDB does not notice this overflow.
  if (a == 0 && b == INT64_MIN && !HasUnsignedOperand(call)) return true;
  // The plan does not carry NO_UNSIGNED_SUBTRACTION, but the result's type shows it.
  const bool is_unsigned = HasUnsignedOperand(call) && call.type().is_unsigned() &&
                           !call.context().session().has_mode(Session::kNoUnsignedSubtraction);
  return FitsBigInt(WideOperand(call, 0, a) - WideOperand(call, 1, b), is_unsigned) ||
         FailOperator(call, BigIntName(is_unsigned), '-');
}

bool MultiplyInts(const Call& call, const int64_t& a, const int64_t& b, int64_t* result) {
  return !__builtin_mul_overflow(a, b, result) || FailOperator(call, BigIntName(false), '*');
}

// As in TiDB, a signed operand is read as unsigned too.
std::optional<int64_t> MultiplyUints(const Call& call, int64_t a, int64_t b) {
  uint64_t product;
  if (__builtin_mul_overflow(static_cast<uint64_t>(a), static_cast<uint64_t>(b), &product)) {
    FailOperator(call, BigIntName(true), '*');
  }
  return static_cast<int64_t>(product);
}

std::optional<int64_t> DivideInts(const Call& call, int64_t a, int64_t b) {
  if (b == 0) return call.context().DivisionByZero();
  const __int128 dividend = WideOperand(call, 0, a);
  const __int128 divisor = WideOperand(call, 1, b);
  const __int128 magnitude = OperandMagnitude(dividend) / OperandMagnitude(divisor);
  const __int128 quotient = (dividend < 0) != (divisor < 0) ? -magnitude : magnitude;
  const bool is_unsigned = HasUnsignedOperand(call);
  if (FitsBigInt(quotient, is_unsigned)) return static_cast<int64_t>(quotient);
  return call.context().Fail(ErrorCode::kDataOutOfRange, "{} value is out of range in '({}, {})'",
                             BigIntName(is_unsigned), dividend, divisor);
}

template <bool kUnsignedDividend, bool kUnsignedDivisor>
std::optional<int64_t> IntRemainder(const Call& call, int64_t a, int64_t b) {
  if (b == 0) return call.context().DivisionByZero();
  const __int128 dividend = WideOperand(a, kUnsignedDividend);
  const uint64_t magnitude =
      OperandMagnitude(dividend) % OperandMagnitude(WideOperand(b, kUnsignedDivisor));
  return static_cast<int64_t>(dividend < 0 ? -magnitude : magnitude);
}

bool AddReals(const Call& call, const double& a, const double& b, double* result) {
  *result = a + b;
  return std::isfinite(*result) || FailOperator(call, "DOUBLE", '+');
}

bool SubtractReals(const Call& call, const double& a, const double& b, double* result) {
  *result = a - b;
  return std::isfinite(*result) || FailOperator(call, "DOUBLE", '-');
}

bool MultiplyReals(const Call& call, const double& a, const double& b, double* result) {
  *result = a * b;
  return !std::isinf(*result) || FailOperator(call, "DOUBLE", '*');
}

std::optional<double> DivideReals(const Call& call, double a, double b) {
  if (b == 0) return call.context().DivisionByZero();
  if (std::isinf(a / b)) FailOperator(call, "DOUBLE", '/');
  return a / b;
}

std::optional<double> RealRemainder(const Call& call, double a, double b) {
  if (b == 0) return call.context().DivisionByZero();
  return std::fmod(a, b);
}

// A loss is an error here, whatever the statement.
bool TakeExactDecimal(const Call& call, const Checked<Decimal>& checked, char symbol,
                      Decimal* result) {
  *result = checked.value;
  if (checked.loss == Loss::kNone) return true;
  if (checked.loss == Loss::kOverflow) return FailOperator(call, "DECIMAL", symbol);
  FailWithLoss(call.context(), checked.loss);
  return false;
}

bool AddDecimals(const Call& call, const Decimal& a, const Decimal& b, Decimal* result) {
  return TakeExactDecimal(call, a.Add(b), '+', result);
}

bool SubtractDecimals(const Call& call, const Decimal& a, const Decimal& b, Decimal* result) {
  return TakeExactDecimal(call, a.Subtract(b), '-', result);
}

bool MultiplyDecimals(const Call& call, const Decimal& a, const Decimal& b, Decimal* result) {
  const Checked<Decimal> product = a.Multiply(b);
  *result = product.value;
  return product.loss != Loss::kOverflow || FailOperator(call, "DECIMAL", '*');
}

std::optional<Decimal> DivideDecimals(const Call& call, const Decimal& a, const Decimal& b) {
  EvalContext& context = call.context();
  Checked<Decimal> quotient = a.Divide(b, context.session().div_precision_increment);
  if (quotient.loss == Loss::kDivisionByZero) return context.DivisionByZero();
  if (quotient.loss == Loss::kTruncated) {
    ReportTruncatedValue(context, "DECIMAL", quotient.value.ToResultString());
    return quotient.value;
  }
  if (quotient.loss == Loss::kNone && quotient.value.scale() < call.type().scale) {
    quotient = quotient.value.Round(call.type().scale);
  }
  Decimal result;
  TakeExactDecimal(call, quotient, '/', &result);
  return result;
}

std::optional<int64_t> DivideDecimalsToInt(const Call& call, const Decimal& a, const Decimal& b) {
  EvalContext& context = call.context();
  const Checked<Decimal> quotient = a.Divide(b, context.session().div_precision_increment);
  if (quotient.loss == Loss::kDivisionByZero) return context.DivisionByZero();
  if (quotient.loss != Loss::kNone) {
    ReportTruncatedValue(context, "DECIMAL", quotient.value.ToResultString());
  }
  const bool is_unsigned = HasUnsignedOperand(call);
  if (is_unsigned && !quotient.value.is_negative()) {
    const Checked<uint64_t> result = quotient.value.ToUint();
    if (result.loss != Loss::kOverflow) return static_cast<int64_t>(result.value);
  } else {
    const Checked<int64_t> result = quotient.value.ToInt();
    if (is_unsigned ? result.value == 0 : result.loss != Loss::kOverflow) return result.value;
  }
  return context.Fail(ErrorCode::kDataOutOfRange, "{} value is out of range in '({} DIV {})'",
                      BigIntName(is_unsigned), a.ToResultString(), b.ToResultString());
}

std::optional<Decimal> DecimalRemainder(const Call& call, const Decimal& a, const Decimal& b) {
  const Checked<Decimal> remainder = a.Remainder(b);
  if (remainder.loss == Loss::kDivisionByZero) return call.context().DivisionByZero();
  return remainder.value;
}

}  // namespace

Signatures ArithmeticSignatures() {
  return {
      InlineOperator<int64_t, AddInts>::Named("PlusInt"),
      InlineOperator<double, AddReals>::Named("PlusReal"),
      InlineOperator<Decimal, AddDecimals>::Named("PlusDecimal"),
      InlineOperator<int64_t, SubtractInts>::Named("MinusInt"),
      InlineOperator<double, SubtractReals>::Named("MinusReal"),
      InlineOperator<Decimal, SubtractDecimals>::Named("MinusDecimal"),
      InlineOperator<int64_t, MultiplyInts>::Named("MultiplyInt"),
      InlineOperator<double, MultiplyReals>::Named("MultiplyReal"),
      InlineOperator<Decimal, MultiplyDecimals>::Named("MultiplyDecimal"),
      Scalar("MultiplyIntUnsigned", MultiplyUints),
      Scalar("DivideReal", DivideReals),
      Scalar("DivideDecimal", DivideDecimals),
      Scalar("IntDivideInt", DivideInts),
      Scalar("IntDivideDecimal", DivideDecimalsToInt),
      Scalar("ModIntSignedSigned", IntRemainder<false, false>),
      Scalar("ModIntSignedUnsigned", IntRemainder<false, true>),
      Scalar("ModIntUnsignedSigned", IntRemainder<true, false>),
      Scalar("ModIntUnsignedUnsigned", IntRemainder<true, true>),
      Scalar("ModReal", RealRemainder),
      Scalar("ModDecimal", DecimalRemainder),
  };
}

}  // namespace tikv::copr
