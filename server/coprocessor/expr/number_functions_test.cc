// Tests of arithmetic.cc, math.cc, logic.cc and cast_number.cc, and through them of convert.h.
#include <cfloat>
#include <cmath>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/expr/testing.h"

namespace tikv::copr {
namespace {

struct NumberCase {
  std::string_view name;
  std::vector<TestArg> args;
  std::string_view expected;
  FieldType type = {};
};

void ExpectNumberCases(const std::vector<NumberCase>& cases, const Session& session = {}) {
  for (size_t i = 0; i < cases.size(); ++i) {
    const NumberCase& test = cases[i];
    EXPECT_EQ(Evaluate(test.name, test.type, test.args, session), test.expected)
        << test.name << ", case " << i;
  }
}

FieldType DecimalTarget(int length, int scale) {
  return {.type = SqlType::kDecimal, .length = length, .scale = scale};
}

FieldType StringTarget(int length, SqlType sql_type = SqlType::kVarString, int collation = -46) {
  FieldType type = TextType(collation);
  type.type = sql_type;
  type.length = length;
  return type;
}

TEST(NumberFunctionsTest, Arithmetic) {
  const FieldType unsigned_type = UnsignedType();
  ExpectNumberCases({
      {"PlusInt", {Int(INT64_MAX), Int(1)}, "error 1690"},
      {"PlusInt", {Int(INT64_MAX), Uint(1)}, "9223372036854775808", unsigned_type},
      {"PlusInt", {Uint(1), Int(-2)}, "error 1690", unsigned_type},
      {"PlusInt", {Null(), Int(1)}, "NULL"},
      {"MinusInt", {Int(-2), Int(INT64_MAX)}, "error 1690"},
      {"MinusInt", {Uint(1), Uint(2)}, "error 1690", unsigned_type},
      {"MinusInt", {Uint(1), Uint(2)}, "-1"},
      {"MultiplyInt", {Int(-1), Int(INT64_MIN)}, "error 1690"},
      {"MultiplyIntUnsigned", {Uint(2), Int(-1)}, "error 1690", unsigned_type},
      {"IntDivideInt", {Int(INT64_MIN), Int(-1)}, "error 1690"},
      {"IntDivideInt", {Uint(3), Int(-4)}, "0", unsigned_type},
      {"IntDivideInt", {Uint(4), Int(-4)}, "error 1690", unsigned_type},
      {"IntDivideInt", {Int(4), Int(0)}, "NULL warning 1365"},
      {"ModIntSignedSigned", {Int(INT64_MIN), Int(-1)}, "0"},
      {"ModIntSignedUnsigned", {Int(-7), Uint(UINT64_MAX)}, "-7"},
      {"ModIntUnsignedSigned", {Uint(UINT64_MAX), Int(-10)}, "5", unsigned_type},
      {"PlusReal", {Real(DBL_MAX), Real(DBL_MAX)}, "error 1690"},
      {"DivideReal", {Real(1), Real(-0.0)}, "NULL warning 1365"},
      {"ModReal", {Real(-7.5), Real(2)}, "-1.5"},
      {"PlusDecimal", {Dec("1e64"), Dec("1e-30")}, "error 1265"},
      {"MinusDecimal", {Dec("1"), Dec("0.05")}, "0.95"},
      {"MultiplyDecimal", {Dec("1e64"), Dec("1e64")}, "error 1690"},
      {"DivideDecimal", {Dec("1"), Dec("8")}, "0.125000000", DecimalTarget(5, 4)},
      {"DivideDecimal", {Dec("0"), Dec("8")}, "0.000000", DecimalTarget(7, 6)},
      {"IntDivideDecimal", {Dec("-7.9"), Dec("2")}, "-3"},
      {"IntDivideDecimal", {Dec("1e19"), Dec("1")}, "error 1690"},
      {"ModDecimal", {Dec("1"), Dec("0.0")}, "NULL warning 1365"},
  });
}

TEST(NumberFunctionsTest, Math) {
  ExpectNumberCases({
      {"AbsInt", {Int(INT64_MIN)}, "error 1690"},
      {"AbsDecimal", {Dec("-1.50")}, "1.50"},
      {"CeilDecToInt", {Dec("-1.5")}, "-1"},
      {"FloorDecToDec", {Dec("-1.01")}, "-2"},
      {"CeilIntToDec", {Uint(UINT64_MAX)}, "18446744073709551615"},
      {"RoundDec", {Dec("2.5")}, "3"},
      {"RoundReal", {Real(2.5)}, "2"},
      {"Log2", {Real(0)}, "NULL warning 3020"},
      {"Log2Args", {Real(1), Real(8)}, "NULL warning 3020"},
      {"Log2Args", {Real(2), Real(4)}, "2"},
      {"Sqrt", {Real(-1)}, "NULL"},
      {"Acos", {Real(1.5)}, "NULL"},
      {"Cot", {Real(0)}, "error 1690"},
      {"Exp", {Real(710)}, "error 1690"},
      {"Pow", {Real(-8), Real(0.5)}, "error 1690"},
      {"Radians", {Real(180)}, "3.141592653589793"},
      {"RandWithSeedFirstGen", {Int(3)}, "0.9057697559760601"},
      {"CRC32", {Text("123456789")}, "3421780262"},
      {"Conv", {Text(" ffz"), Int(16), Int(36)}, "73"},
      {"Conv", {Text("-1"), Int(10), Int(16)}, "FFFFFFFFFFFFFFFF"},
      {"Conv", {Text("-255"), Int(10), Int(-16)}, "-FF"},
      {"Conv", {Text("9999999999999999999"), Int(-10), Int(10)}, "9223372036854775807"},
      {"Conv", {Text("99999999999999999999"), Int(10), Int(2)}, "error 1690"},
      {"Conv", {Text("1"), Int(INT64_MIN), Int(2)}, "NULL"},
  });
}

TEST(NumberFunctionsTest, ConvReadsAHexLiteralAsANumber) {
  FieldType type = TextType(-63);
  type.flags = FieldType::kUnsigned;
  const std::vector<TestArg> args = {Value(std::string_view("A"), type), Int(16), Int(10)};
  EXPECT_EQ(EvaluateOnce(*FindSignature("Conv"), TextType(), args, {}, /*as_literals=*/true), "65");
}

TEST(NumberFunctionsTest, Logic) {
  ExpectNumberCases({
      {"LogicalAnd", {Null(), Int(0)}, "0"},
      {"LogicalAnd", {Null(), Int(2)}, "NULL"},
      {"LogicalAnd", {Int(-1), Int(2)}, "1"},
      {"LogicalOr", {Null(), Int(2)}, "1"},
      {"LogicalOr", {Int(0), Null()}, "NULL"},
      {"LogicalOr", {Int(0), Int(0)}, "0"},
      {"LogicalXor", {Int(1), Int(2)}, "0"},
      {"UnaryNotDecimal", {Dec("0.00")}, "1"},
      {"RealIsFalse", {Null()}, "0"},
      {"RealIsFalseWithNull", {Null()}, "NULL"},
      {"StringIsNull", {Text("")}, "0"},
      {"TimeIsNull", {Null()}, "1"},
      {"LeftShift", {Int(1), Int(64)}, "0"},
      {"RightShift", {Int(-1), Int(60)}, "15"},
      {"RightShift", {Int(-1), Int(-1)}, "0"},
      {"UnaryMinusInt", {Uint(uint64_t{1} << 63)}, "-9223372036854775808"},
      {"UnaryMinusInt", {Int(INT64_MIN)}, "error 1690"},
      {"UnaryMinusDecimal", {Dec("0.0")}, "0.0"},
  });
}

TEST(NumberFunctionsTest, AndSkipsItsSecondArgumentAfterFalse) {
  for (const TestArg& first : {Int(0), Int(1)}) {
    sim::ManualClock clock;
    EvalContext context({}, &clock, 1, 1 << 20);
    const auto call = [&](std::string_view name, ExpressionPtr a, ExpressionPtr b) {
      std::vector<ExpressionPtr> args;
      args.push_back(std::move(a));
      args.push_back(std::move(b));
      return MakeCall(&context, *FindSignature(name), {}, std::move(args));
    };
    TestBatch batch({first, Int(0)});
    call("LogicalAnd", MakeColumnRef(0, {}),
         call("IntDivideInt", MakeColumnRef(0, {}), MakeColumnRef(1, {})))
        ->Eval(batch, batch.selected);
    EXPECT_EQ(std::to_string(context.warning_count()), first->Describe());
  }
}

TEST(NumberFunctionsTest, Casts) {
  using std::string_view_literals::operator""sv;
  const FieldType unsigned_type = UnsignedType();
  ExpectNumberCases({
      {"CastIntAsReal", {Uint(UINT64_MAX)}, "1.8446744073709552e+19"},
      {"CastIntAsDecimal", {Int(-100)}, "-99.9 warning 1690", DecimalTarget(3, 1)},
      {"CastIntAsString", {Value(int64_t{0}, {.type = SqlType::kYear})}, "0000", TextType()},
      {"CastIntAsString", {Int(7)}, "7\0\0"sv, StringTarget(3, SqlType::kChar, -63)},
      {"CastIntAsString",
       {Int(7)},
       "NULL warning 1301",
       StringTarget(1 << 30, SqlType::kChar, -63)},
      {"CastRealAsInt", {Real(-2.5)}, "-2"},
      {"CastRealAsInt", {Real(0x1p63)}, "9223372036854775807"},
      {"CastRealAsInt", {Real(-1)}, "18446744073709551615 warning 1690", unsigned_type},
      {"CastRealAsDecimal", {Real(1e100)}, "99 warning 1292 warning 1690", DecimalTarget(2, 0)},
      {"CastRealAsString", {Real(1e23)}, "100000000000000000000000", TextType()},
      {"CastRealAsString", {Real(-1.5e-5)}, "-0.000015", TextType()},
      {"CastRealAsString", {Value(double{0.1F}, {.type = SqlType::kFloat})}, "0.1", TextType()},
      {"CastDecimalAsInt", {Dec("-2.5")}, "-3"},
      {"CastDecimalAsInt", {Dec("-1")}, "0 warning 1292", unsigned_type},
      {"CastDecimalAsDecimal", {Dec("1.25")}, "1.3 warning 1292", DecimalTarget(2, 1)},
      {"CastDecimalAsDecimal", {Dec("1")}, "error 1427", DecimalTarget(1, 2)},
      {"CastStringAsInt", {Text("\u3000 12\n")}, "12"},
      {"CastStringAsInt", {Text("1.9")}, "1 warning 1292"},
      {"CastStringAsInt", {Text("")}, "0 warning 1292"},
      {"CastStringAsInt", {Text("18446744073709551615")}, "-1 warning 8030"},
      {"CastStringAsInt", {Text("18446744073709551616x")}, "-1 warning 1292 warning 1292"},
      {"CastStringAsInt", {Text("-1")}, "18446744073709551615 warning 8031", unsigned_type},
      {"CastStringAsReal", {Text("")}, "0"},
      {"CastStringAsReal", {Text("+.5e1")}, "5"},
      {"CastStringAsReal", {Text("2e")}, "2"},
      {"CastStringAsReal", {Text("2e+")}, "2 warning 1292"},
      {"CastStringAsReal", {Text("2e+\0x"sv)}, "2"},
      {"CastStringAsReal", {Text("1e-999")}, "0"},
      {"CastStringAsReal", {Text("-1e999")}, "-1.7976931348623157e+308 warning 1292"},
      {"CastStringAsReal", {Text("1e39")}, "error 1690", {.type = SqlType::kFloat}},
      {"CastStringAsDecimal", {Text("1.5x")}, "1.50 warning 1265", DecimalTarget(3, 2)},
      {"CastStringAsDecimal", {Text("x")}, "0.00 warning 1292", DecimalTarget(3, 2)},
      {"CastStringAsString", {Text("añb")}, "añ warning 1406", StringTarget(2)},
      {"CastStringAsString", {Text("añb")}, "a warning 1406", StringTarget(2, SqlType::kBlob)},
      {"CastStringAsString", {Text("a  ")}, "a", StringTarget(1, SqlType::kChar)},
      {"CastStringAsString", {Text("a  ")}, "a warning 1265", StringTarget(1, SqlType::kVarchar)},
  });
}

TEST(NumberFunctionsTest, CastToBinaryPadsWhateverTheCollation) {
  FieldType type = StringTarget(2, SqlType::kChar);
  type.charset = Charset::kBinary;
  EXPECT_EQ(Evaluate("CastStringAsString", type, {Text("a")}), std::string("a\0", 2));
  EXPECT_EQ(Evaluate("CastStringAsString", type, {Text("ab ")}), "ab warning 1406");
}

TEST(NumberFunctionsTest, CastOfInvalidBytesToTextWarns) {
  sim::ManualClock clock;
  EvalContext context({}, &clock, 1, 1 << 20);
  ExpressionPtr expression = MakeColumnRef(0, TextType(-63));
  for (const std::string_view name : {"FromBinary", "CastStringAsString"}) {
    std::vector<ExpressionPtr> args;
    args.push_back(std::move(expression));
    expression = MakeCall(&context, *FindSignature(name), TextType(), std::move(args));
  }
  TestBatch batch({Text("\xff", -63)});
  EXPECT_TRUE(expression->Eval(batch, batch.selected).null(0));
  EXPECT_FALSE(context.failed());
  EXPECT_EQ(context.warning_count(), 1U);
}

TEST(NumberFunctionsTest, StrictStatementsFailInsteadOfWarning) {
  ExpectNumberCases(
      {
          {"DivideDecimal", {Dec("1"), Dec("0")}, "error 1365"},
          {"CastStringAsInt", {Text("1x")}, "error 1292"},
          {"CastStringAsInt", {Text("18446744073709551616x")}, "error 1690"},
          {"CastDecimalAsInt", {Dec("1e19")}, "error 1690"},
          {"CastDecimalAsDecimal", {Dec("1.25")}, "1.3 warning 1292", DecimalTarget(2, 1)},
      },
      {.flags = Session::kInInsert});
}

// Meant mainly for the sanitizer builds, which also catch overflows and bad casts.
TEST(NumberFunctionsTest, SurviveExtremeValuesAndTypes) {
  const std::vector<TestArg> extremes[] = {
      {Int(INT64_MIN), Int(-1), Uint(UINT64_MAX), Int(0)},
      {Real(NAN), Real(-INFINITY), Real(DBL_MAX), Real(DBL_TRUE_MIN)},
      {Dec("-1e99"), Dec("1e-81"), Dec("0." + std::string(72, '9')), Dec("0")},
      {Text("-"), Text("\xff\xe2\x80"), Text("9e9999999999"), Text(std::string(500, '9'))},
  };
  const FieldType types[] = {
      {.flags = FieldType::kUnsigned, .length = INT32_MAX, .scale = INT32_MAX},
      {.type = SqlType::kChar, .length = 1, .scale = INT32_MIN}};
  for (const auto family :
       {ArithmeticSignatures, MathSignatures, LogicSignatures, NumberCastSignatures}) {
    for (const Signature& signature : family()) {
      if (signature.name == "UnaryNotJSON") continue;
      const size_t combinations = size_t{1} << 2 * signature.parameters.required.size();
      for (size_t choice = 0; choice < combinations; ++choice) {
        std::vector<TestArg> args;
        for (const EvalType type : signature.parameters.required) {
          args.push_back(extremes[static_cast<int>(type)][(choice >> 2 * args.size()) % 4]);
        }
        for (const FieldType& type : types) {
          EXPECT_NE(EvaluateOnce(signature, type, args, {}, false), "error 1105") << signature.name;
        }
      }
    }
  }
}

}  // namespace
}  // namespace tikv::copr
