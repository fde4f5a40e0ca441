// Logical and bitwise operators, unary minus, and IS NULL, IS TRUE and IS FALSE.
#include "server/coprocessor/expr/families.h"

namespace tikv::copr {
namespace {

// AND, where false decides the result, and OR, where true does.  The second argument is evaluated
// only for the rows that the first leaves open.
template <bool kDeciding>
class ShortCircuit final : public Call {
 public:
  using Call::Call;

  const Column& Eval(Batch& batch, Rows rows) override {
    Column& result = ResultFor(batch);
    const Column& left = arg(0).Eval(batch, rows);
    undecided_.resize(rows.size());
    size_t count = 0;
    for (const uint16_t row : rows) {
      result.Set(row, int64_t{kDeciding});
      undecided_[count] = row;
      count += !Decides(left, row);
    }
    if (count == 0) return result;
    const Rows undecided(undecided_.data(), count);
    const Column& right = arg(1).Eval(batch, undecided);
    for (const uint16_t row : undecided) {
      const bool decided = Decides(right, row);
      result.Set(row, int64_t{decided == kDeciding});
      if ((left.null(row) || right.null(row)) && !decided) result.SetNull(row);
    }
    return result;
  }

 private:
  static bool Decides(const Column& column, size_t row) {
    return !column.null(row) && (column.get<int64_t>(row) != 0) == kDeciding;
  }

  std::vector<uint16_t> undecided_;
};

class NullTest final : public Call {
 public:
  using Call::Call;

  static Signature Named(std::string_view name) {
    return Custom<NullTest>(name, EvalType::kInt, {.required = {EvalType::kInt}, .any_type = true});
  }

  const Column& Eval(Batch& batch, Rows rows) override {
    const Column& input = arg(0).Eval(batch, rows);
    Column& result = ResultFor(batch);
    for (const uint16_t row : rows) result.Set(row, int64_t{input.null(row)});
    return result;
  }
};

bool TruthOf(int64_t value) { return value != 0; }
bool TruthOf(double value) { return value != 0; }
bool TruthOf(const Decimal& value) { return !value.is_zero(); }
bool TruthOf(Json value) {
  constexpr std::string_view kIntegerZero("\x09\0\0\0\0\0\0\0\0", 9);
  return value.Compare(Json::FromValid(kIntegerZero)) != 0;
}

// NULL for NULL.
template <class T, bool kExpected>
std::optional<int64_t> HasTruth(const Call&, const T& value) {
  return TruthOf(value) == kExpected;
}

// False for NULL.
template <class T, bool kExpected>
std::optional<int64_t> HasKnownTruth(const Call&, std::optional<T> value) {
  return value.has_value() && TruthOf(*value) == kExpected;
}

std::optional<int64_t> ExclusiveOr(const Call&, int64_t a, int64_t b) {
  return TruthOf(a) != TruthOf(b);
}

std::optional<int64_t> BitwiseAnd(const Call&, int64_t a, int64_t b) { return a & b; }
std::optional<int64_t> BitwiseOr(const Call&, int64_t a, int64_t b) { return a | b; }
std::optional<int64_t> BitwiseXor(const Call&, int64_t a, int64_t b) { return a ^ b; }
std::optional<int64_t> BitwiseNot(const Call&, int64_t value) { return ~value; }

std::optional<int64_t> ShiftBitsLeft(const Call&, int64_t value, int64_t bits) {
  return bits < 0 || bits >= 64 ? 0 : static_cast<uint64_t>(value) << bits;
}

std::optional<int64_t> ShiftBitsRight(const Call&, int64_t value, int64_t bits) {
  return bits < 0 || bits >= 64 ? 0 : static_cast<uint64_t>(value) >> bits;
}

std::optional<int64_t> NegateInt(const Call& call, int64_t value) {
  const auto bits = static_cast<uint64_t>(value);
  const bool is_unsigned = call.arg_type(0).is_unsigned();
  if (is_unsigned ? bits <= uint64_t{1} << 63 : value != INT64_MIN) {
    return static_cast<int64_t>(-bits);
  }
  return call.context().Fail(ErrorCode::kDataOutOfRange, "BIGINT value is out of range in '-{}{}'",
                             is_unsigned ? "" : "-", bits);
}

std::optional<double> NegateReal(const Call&, double value) { return -value; }

std::optional<Decimal> NegateDecimal(const Call&, const Decimal& value) { return value.Negate(); }

}  // namespace

Signatures LogicSignatures() {
  const Parameters two_ints = {{EvalType::kInt, EvalType::kInt}};
  return {
      Custom<ShortCircuit<false>>("LogicalAnd", EvalType::kInt, two_ints),
      Custom<ShortCircuit<true>>("LogicalOr", EvalType::kInt, two_ints),
      Scalar("LogicalXor", ExclusiveOr),
      Scalar("UnaryNotInt", HasTruth<int64_t, false>),
      Scalar("UnaryNotReal", HasTruth<double, false>),
      Scalar("UnaryNotDecimal", HasTruth<Decimal, false>),
      Scalar("UnaryNotJSON", HasTruth<Json, false>),
      Scalar("IntIsTrue", HasKnownTruth<int64_t, true>),
      Scalar("RealIsTrue", HasKnownTruth<double, true>),
      Scalar("DecimalIsTrue", HasKnownTruth<Decimal, true>),
      Scalar("IntIsFalse", HasKnownTruth<int64_t, false>),
      Scalar("RealIsFalse", HasKnownTruth<double, false>),
      Scalar("DecimalIsFalse", HasKnownTruth<Decimal, false>),
      Scalar("IntIsTrueWithNull", HasTruth<int64_t, true>),
      Scalar("RealIsTrueWithNull", HasTruth<double, true>),
      Scalar("DecimalIsTrueWithNull", HasTruth<Decimal, true>),
      Scalar("IntIsFalseWithNull", HasTruth<int64_t, false>),
      Scalar("RealIsFalseWithNull", HasTruth<double, false>),
      Scalar("DecimalIsFalseWithNull", HasTruth<Decimal, false>),
      NullTest::Named("IntIsNull"),
      NullTest::Named("RealIsNull"),
      NullTest::Named("DecimalIsNull"),
      NullTest::Named("StringIsNull"),
      NullTest::Named("TimeIsNull"),
      NullTest::Named("DurationIsNull"),
      NullTest::Named("VectorFloat32IsNull"),
      Scalar("BitAndSig", BitwiseAnd),
      Scalar("BitOrSig", BitwiseOr),
      Scalar("BitXorSig", BitwiseXor),
      Scalar("BitNegSig", BitwiseNot),
      Scalar("LeftShift", ShiftBitsLeft),
      Scalar("RightShift", ShiftBitsRight),
      Scalar("UnaryMinusInt", NegateInt),
      Scalar("UnaryMinusReal", NegateReal),
      Scalar("UnaryMinusDecimal", NegateDecimal),
  };
}

}  // namespace tikv::copr
