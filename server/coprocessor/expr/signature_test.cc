#include "server/coprocessor/expr/signature.h"

#include "server/coprocessor/expr/testing.h"

namespace tikv::copr {
namespace {

std::optional<int64_t> Difference(const Call&, int64_t a, std::optional<int64_t> b) {
  return a - b.value_or(0);
}
std::optional<std::string_view> Echo(const Call&, std::string_view text) { return text; }

std::string Outcome(const Signature& signature, const std::vector<TestArg>& args) {
  return EvaluateOnce(signature, {}, args, {}, false);
}

TEST(Signature, NullGivesNullUnlessTheFunctionTakesIt) {
  const Signature difference = Scalar("Difference", Difference);
  EXPECT_EQ(Outcome(difference, {Int(5), Int(3)}), "2");
  EXPECT_EQ(Outcome(difference, {Null(), Int(3)}), "NULL");
  EXPECT_EQ(Outcome(difference, {Int(5), Null()}), "5");
}

TEST(Signature, RejectsArgumentsThatDoNotFit) {
  const Signature difference = Scalar("Difference", Difference);
  EXPECT_EQ(Outcome(difference, {Int(5)}), "error 1105");
  EXPECT_EQ(Outcome(difference, {Int(5), Int(1), Int(1)}), "error 1105");
  EXPECT_EQ(Outcome(difference, {Int(5), Real(1)}), "error 1105");
}

TEST(Signature, ReadsHybridTypesAsStrings) {
  const Signature echo = Scalar("Echo", Echo);
  const auto hybrid = [&](int64_t value, SqlType type) {
    return Outcome(echo, {Value(value, {.type = type, .length = 9, .members = {"a", "b", "c"}})});
  };
  EXPECT_EQ(hybrid(2, SqlType::kEnum), "b");
  EXPECT_EQ(hybrid(0, SqlType::kEnum), "");
  EXPECT_EQ(hybrid(5, SqlType::kSet), "a,c");
  EXPECT_EQ(hybrid(0x141, SqlType::kBit), "\001A");
}

TEST(Parameters, RepeatAGroupAndEndWithOptionalOnes) {
  using enum EvalType;
  const Parameters case_when{.repeated = {kInt, kReal}, .min_repeats = 1, .optional = {kReal}};
  EXPECT_FALSE(case_when.Accepts(1));
  EXPECT_TRUE(case_when.Accepts(5));
  EXPECT_EQ(case_when.TypeAt(2, 4), kInt);
  EXPECT_EQ(case_when.TypeAt(2, 3), kReal);
}

}  // namespace
}  // namespace tikv::copr
