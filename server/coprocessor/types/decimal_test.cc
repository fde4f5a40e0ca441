#include "server/coprocessor/types/decimal.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include <array>
#include <cstring>
#include <utility>

#include "lib/env/random.h"
#include "server/coprocessor/types/big_uint.h"

namespace tikv::copr {
namespace {

Decimal DecimalOf(std::string_view text) { return Decimal::Parse(text).value; }

std::string DecimalOutcome(const Checked<Decimal>& result) {
  constexpr const char* kLosses[] = {"",         " truncated",  " overflow",
                                     " by zero", " bad number", " bad exponent"};
  return result.value.ToString() + kLosses[static_cast<int>(result.loss)];
}

std::string NineDigits(size_t count) { return std::string(count, '9'); }
std::string ZeroDigits(size_t count) { return std::string(count, '0'); }

// Limbs near the extremes make long division correct its estimates.
BigUint RandomBigUint(Random& random, size_t max_limbs) {
  std::vector<uint64_t> limbs(1 + random.Next() % max_limbs);
  for (uint64_t& limb : limbs) {
    const uint64_t choices[] = {0, 1, UINT64_MAX, UINT64_MAX - 1, uint64_t{1} << 63, random.Next()};
    limb = choices[random.Next() % std::size(choices)];
  }
  return BigUint(limbs);
}

Decimal RandomDecimal(Random& random, size_t max_integer_digits, size_t max_scale) {
  std::string text = random.Next() % 2 == 0 ? "0" : "-0";
  for (const size_t limit : {max_integer_digits, max_scale}) {
    for (size_t n = random.Next() % (limit + 1); n > 0; --n)
      text += "01234567899"[random.Next() % 11];
    text += '.';
  }
  return DecimalOf(text);
}

TEST(BigUintTest, DivisionInvertsMultiplication) {
  Random random(1);
  for (int i = 0; i < 5000; ++i) {
    const BigUint dividend = RandomBigUint(random, 9);
    const BigUint divisor = RandomBigUint(random, 5);
    if (divisor.is_zero()) continue;
    BigUint quotient = dividend;
    const BigUint remainder = quotient.DivideBy(divisor);
    BigUint restored = quotient.Times(divisor);
    restored.Add(remainder);
    ASSERT_TRUE(remainder.Compare(divisor) < 0 && restored.Compare(dividend) == 0) << i;
  }
}

TEST(BigUintTest, CountsDigits) {
  for (int digits = 0; digits < 180; ++digits) {
    BigUint power(1);
    power.Shift(digits);
    ASSERT_EQ(power.Digits(), digits + 1);
    power.Subtract(BigUint(1));
    ASSERT_EQ(power.Digits(), digits);
  }
}

TEST(DecimalTest, Parses) {
  const std::pair<std::string, std::string> cases[] = {
      {" \t-007.250 ", "-7.250"},
      {"-0.00", "0.00"},
      {"+.5", "0.5"},
      {"3.", "3"},
      {"1.500e2", "150"},
      {"25e-4", "0.0025"},
      {"0.00e5", "0"},
      {"4.2kg", "4.2 truncated"},
      {"4e", "4 truncated"},
      {"-", "0 bad number"},
      {"\n1", "0 bad number"},
      {"1e80", "1" + ZeroDigits(80)},
      {"-1e81", "-" + NineDigits(81) + " overflow"},
      {"16e-82", "0." + ZeroDigits(80) + "2 truncated"},
      {"9e-82", "0 truncated"},
      {"1e-2000000000", "0 truncated"},
      {"1e2000000000", NineDigits(81) + " overflow"},
      {"1e" + NineDigits(30), "0 bad exponent"},
      {"7" + ZeroDigits(80) + "3", "3 overflow"},
      {"1." + NineDigits(100), "1." + NineDigits(72) + " truncated"},
      {"1" + ZeroDigits(19) + "5", "1" + ZeroDigits(19) + "5"},
  };
  for (const auto& [text, expected] : cases) {
    EXPECT_EQ(DecimalOutcome(Decimal::Parse(text)), expected) << text;
  }
}

TEST(DecimalTest, Computes) {
  const std::array<std::string, 4> cases[] = {
      {"1.5", "+", "-2.25", "-0.75"},
      {"1.50", "-", "1.5", "0.00"},
      {"18446744073709551615", "+", "0.1", "18446744073709551615.1"},
      {"340282366920938463463374607431768211455", "+", "1",
       "340282366920938463463374607431768211456"},
      {NineDigits(81), "+", "0", NineDigits(81) + " overflow"},
      {"1" + ZeroDigits(64), "+", "0." + NineDigits(30),
       "1" + ZeroDigits(64) + "." + NineDigits(9) + " truncated"},
      {"-1.5", "*", "0.00", "0.000"},
      {"-12.5", "*", "0.04", "-0.500"},
      {"1e50", "*", "1e40", "0 overflow"},
      {"0." + NineDigits(20), "*", "0." + NineDigits(20),
       "0." + NineDigits(19) + "8" + ZeroDigits(11)},
      {"2", "/", "3", "0.666666666"},
      {"-1.0", "/", "0.3", "-3.333333333333333333"},
      {"0.0", "/", "7", "0.00000"},
      {"1", "/", "0.0", "0 by zero"},
      {"1e75", "/", "4", "25" + ZeroDigits(73) + " truncated"},
      {"1e70", "/", "1e-20", NineDigits(81) + " overflow"},
      {"-7.5", "%", "2", "-1.5"},
      {"-6", "%", "0.02", "0.00"},
      {"1e60", "%", NineDigits(30), "1"},
  };
  for (const auto& [left, op, right, expected] : cases) {
    const Decimal a = DecimalOf(left);
    const Decimal b = DecimalOf(right);
    const Checked<Decimal> result = op == "+"   ? a.Add(b)
                                    : op == "-" ? a.Subtract(b)
                                    : op == "*" ? a.Multiply(b)
                                    : op == "/" ? a.Divide(b, 4)
                                                : a.Remainder(b);
    EXPECT_EQ(DecimalOutcome(result), expected) << left << op << right;
  }
}

TEST(DecimalTest, QuotientKeepsMoreDigitsThanItShows) {
  const Decimal third = DecimalOf("1").Divide(DecimalOf("3"), 4).value;
  EXPECT_EQ(third.ToResultString(), "0.3333");
  EXPECT_EQ(third.ToDouble(), 0.3333);
  EXPECT_EQ(third.Multiply(DecimalOf("3")).value.ToResultString(), "1.0000");
  const Decimal literal = DecimalOf(third.ToString());
  EXPECT_EQ(literal.WithDeclaredScale(4).ToResultString(), "0.3333");
  EXPECT_EQ(literal.WithDeclaredScale(4).Compare(third), 0);
  EXPECT_EQ(literal.WithDeclaredScale(-1).ToResultString(), "0.333333333");
  EXPECT_EQ(literal.WithDeclaredScale(10).ToString(), "0.3333333330");
}

TEST(DecimalTest, ProductKeepsItsFractionIfTheDigitsOfItsFactorsLeaveRoom) {
  const Decimal product = Decimal::FromScaled(-262162901, 2).Multiply(Decimal::Max(65, 0)).value;
  EXPECT_TRUE(product.ToString().ends_with("7378370.99")) << product.ToString();
}

TEST(DecimalTest, TinyProductIsNegativeZero) {
  const Decimal product = DecimalOf("-1e-25").Multiply(DecimalOf("1e-25")).value;
  EXPECT_EQ(product.ToString(), "-0." + ZeroDigits(31));
  EXPECT_TRUE(product.Compare(Decimal()) < 0 && !product.is_zero());
}

TEST(DecimalTest, Rounds) {
  const struct {
    std::string value;
    int scale;
    Rounding rounding;
    std::string expected;
  } cases[] = {
      {"-2.5", 0, Rounding::kHalfUp, "-3"},
      {"-0.004", 2, Rounding::kHalfUp, "0.00"},
      {"999999999.96", 1, Rounding::kHalfUp, "1000000000.0"},
      {"1.5", 3, Rounding::kHalfUp, "1.500"},
      {"550", -2, Rounding::kHalfUp, "600"},
      {"550", INT32_MIN, Rounding::kHalfUp, "0"},
      {"5", INT32_MAX, Rounding::kHalfUp, "5." + ZeroDigits(72) + " truncated"},
      {NineDigits(81), -1, Rounding::kHalfUp, NineDigits(81) + " overflow"},
      {"-2.99", 1, Rounding::kTruncate, "-2.9"},
      {"2.0001", 0, Rounding::kCeiling, "3"},
      {"-0.5", 0, Rounding::kCeiling, "0"},
      {"-2.0001", 0, Rounding::kFloor, "-3"},
  };
  for (const auto& test : cases) {
    EXPECT_EQ(DecimalOutcome(DecimalOf(test.value).Round(test.scale, test.rounding)),
              test.expected);
  }
}

TEST(DecimalTest, ConvertsToMachineNumbers) {
  EXPECT_EQ(DecimalOf("-9223372036854775808.9").ToInt().loss, Loss::kTruncated);
  EXPECT_EQ(DecimalOf("9223372036854775808").ToInt().loss, Loss::kOverflow);
  EXPECT_EQ(DecimalOf("18446744073709551615.0").ToUint().value, UINT64_MAX);
  EXPECT_EQ(DecimalOf("-0.1").ToUint().loss, Loss::kOverflow);
  EXPECT_EQ(Decimal::FromScaled(INT64_MIN, 3).ToString(), "-9223372036854775.808");
  for (const double value : {0.1, -1e-30, 1e23, 123456789.125, 9007199254740994.0}) {
    EXPECT_EQ(Decimal::FromDouble(value).value.ToDouble(), value);
  }
}

TEST(DecimalTest, StoredForm) {
  const auto stored = [](std::string_view text, int precision, int scale) {
    std::string bytes;
    DecimalOf(text).Encode(precision, scale, &bytes);
    return absl::BytesToHexString(bytes);
  };
  EXPECT_EQ(stored("258.035", 12, 2), "0c02800000010204");
  EXPECT_EQ(stored("-258.04", 12, 2), "0c027ffffffefdfb");
  EXPECT_EQ(stored("1000", 3, 1), "0301e309");
  for (const char* hex :
       {"", "0c02", "0c028000000102", "000080", "010280", "0200e4", "0900ffffffff", "ff0080"}) {
    const std::string bytes = absl::HexStringToBytes(hex);
    std::string_view in = bytes;
    EXPECT_FALSE(Decimal::Decode(&in).has_value()) << hex;
  }
}

TEST(DecimalTest, ChunkForm) {
  const std::pair<Decimal, std::array<uint32_t, 10>> cases[] = {
      {DecimalOf("-1234567890.05"), {0x0102020a, 1, 234567890, 50000000}},
      {DecimalOf("2").Divide(DecimalOf("3"), 4).value, {0x00040900, 666666666}},
      {DecimalOf("7.0000000001"), {0x000a0a01, 7, 0, 100000000}},
      {DecimalOf("999999999").Add(DecimalOf("1")).value, {0x00000012, 1, 0}},
  };
  for (const auto& [value, expected] : cases) {
    std::array<uint32_t, 10> words;
    value.WriteChunk(reinterpret_cast<char*>(words.data()));
    EXPECT_EQ(words, expected) << value.ToString();
  }
}

TEST(DecimalTest, OperationsAndFormsAgreeOnRandomValues) {
  Random random(2);
  for (int i = 0; i < 2000; ++i) {
    const size_t digits = i % 2 == 0 ? 10 : 24;
    const Decimal a = RandomDecimal(random, digits, digits / 2);
    const Decimal b = RandomDecimal(random, digits, digits / 2);
    SCOPED_TRACE(a.ToString() + " " + b.ToString());
    Decimal same = a.Subtract(b).value;
    ASSERT_EQ(same.Accumulate(b), Loss::kNone);
    std::string key, same_key, bytes, other_bytes;
    a.AppendHashKey(&key);
    same.AppendHashKey(&same_key);
    ASSERT_TRUE(same.Compare(a) == 0 && key == same_key);
    ASSERT_TRUE(b.is_zero() || a.Multiply(b).value.Divide(b, 0).value.Compare(a) == 0);

    a.Encode(40, 15, &bytes);
    b.Encode(40, 15, &other_bytes);
    ASSERT_EQ(bytes < other_bytes, a.Compare(b) < 0);
    bytes.clear();
    a.Encode(&bytes);
    std::string_view in = bytes;
    const std::optional<Decimal> decoded = Decimal::Decode(&in);
    ASSERT_TRUE(decoded && in.empty() && decoded->ToString() == a.ToString());
  }
}

}  // namespace
}  // namespace tikv::copr
