#include "lib/base/bytes.h"
#include "server/coprocessor/expr/testing.h"

namespace tikv::copr {
namespace {

TestArg VectorArg(std::initializer_list<float> elements) {
  std::string bytes;
  PutLittle32(&bytes, elements.size());
  for (const float element : elements) PutLittle32(&bytes, std::bit_cast<uint32_t>(element));
  return Value(FloatVector::FromValid(bytes), {.type = SqlType::kVector});
}

TEST(VectorFunctions, ComputeAsTiDBDoes) {
  const struct {
    std::string_view name;
    std::vector<TestArg> args;
    std::string_view expected;
  } cases[] = {
      {"VecDimsSig", {VectorArg({})}, "0"},
      {"VecAsTextSig", {VectorArg({0.1f, -2, 1e20f})}, "[0.1,-2,100000000000000000000]"},
      {"VecL1DistanceSig", {VectorArg({0.1f, 1}), VectorArg({0, 2})}, "1.100000023841858"},
      {"VecL2DistanceSig", {VectorArg({0, 0}), VectorArg({3, -4})}, "5"},
      {"VecL2DistanceSig", {VectorArg({0}), VectorArg({3, 4})}, "error 1105"},
      {"VecNegativeInnerProductSig", {VectorArg({1, 2}), VectorArg({3, 4})}, "-11"},
      {"VecCosineDistanceSig", {VectorArg({1, 2}), VectorArg({-2, -4})}, "2"},
      {"VecCosineDistanceSig", {VectorArg({0, 0}), VectorArg({1, 2})}, "NULL"},
      {"VecL2NormSig", {VectorArg({3, 4})}, "5"},
      {"LTVectorFloat32", {VectorArg({1, 9, 9}), VectorArg({2})}, "1"},
  };
  for (const auto& c : cases) EXPECT_EQ(Evaluate(c.name, {}, c.args), c.expected) << c.name;
}

TEST(VectorFunctions, CastsCheckTheLength) {
  const TestArg vector = VectorArg({1, 2});
  EXPECT_EQ(Evaluate("CastVectorFloat32AsVectorFloat32", {.length = 2}, {vector}), "[1,2]");
  EXPECT_EQ(Evaluate("CastVectorFloat32AsVectorFloat32", {.length = 3}, {vector}), "error 1105");
  EXPECT_EQ(Evaluate("CastVectorFloat32AsString", {.length = 3}, {vector}), "[1, warning 1406");
}

TEST(FloatVector, DecodesOnlyWholeVectors) {
  std::string_view in("\1\0\0\0\0\0\x80\x3f\xff\xff\xff\xff....", 16);
  EXPECT_EQ(FloatVector::Decode(&in)->ToString(), "[1]");
  EXPECT_EQ(in.size(), 8u);
  EXPECT_FALSE(FloatVector::Decode(&in));
}

}  // namespace
}  // namespace tikv::copr
