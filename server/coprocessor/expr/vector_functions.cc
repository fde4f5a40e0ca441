// The functions and casts of the VECTOR type.  Sums are taken in element order and in the precision
// that TiDB uses, because any other way rounds differently.
#include <algorithm>
#include <cmath>

#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/types/convert.h"

namespace tikv::copr {
namespace {

double L1Distance(FloatVector a, FloatVector b) {
  float sum = 0;
  for (size_t i = 0; i < a.size(); ++i) sum += std::abs(a[i] - b[i]);
  return sum;
}

double L2Distance(FloatVector a, FloatVector b) {
  float sum = 0;
  for (size_t i = 0; i < a.size(); ++i) sum += (a[i] - b[i]) * (a[i] - b[i]);
  return std::sqrt(double{sum});
}

double NegativeInnerProduct(FloatVector a, FloatVector b) {
  float sum = 0;
  for (size_t i = 0; i < a.size(); ++i) sum += a[i] * b[i];
  return -sum;
}

double CosineDistance(FloatVector a, FloatVector b) {
  float ab = 0, aa = 0, bb = 0;
  for (size_t i = 0; i < a.size(); ++i) {
    ab += a[i] * b[i];
    aa += a[i] * a[i];
    bb += b[i] * b[i];
  }
  return 1 - std::clamp(ab / std::sqrt(double{aa} * bb), -1.0, 1.0);
}

std::optional<double> NullIfNaN(double value) {
  return std::isnan(value) ? std::nullopt : std::optional(value);
}

template <double (*kDistance)(FloatVector, FloatVector)>
std::optional<double> VecDistance(const Call& call, FloatVector a, FloatVector b) {
  if (a.size() != b.size()) {
    return call.context().Fail(ErrorCode::kUnknown, "vectors have different dimensions: {} and {}",
                               a.size(), b.size());
  }
  return NullIfNaN(kDistance(a, b));
}

std::optional<double> VecL2Norm(const Call&, FloatVector vector) {
  double sum = 0;
  for (size_t i = 0; i < vector.size(); ++i) sum += double{vector[i]} * vector[i];
  return NullIfNaN(std::sqrt(sum));
}

std::optional<int64_t> VecDims(const Call&, FloatVector vector) { return vector.size(); }

std::optional<std::string_view> VecAsText(const Call& call, FloatVector vector) {
  constexpr size_t kLongestElement = 50;
  if (!call.context().Fits(vector.size() * kLongestElement)) return std::nullopt;
  return call.context().Keep(vector.ToString());
}

std::optional<std::string_view> CastVectorAsString(const Call& call, FloatVector vector) {
  const std::optional<std::string_view> text = VecAsText(call, vector);
  if (!text) return std::nullopt;
  return TruncateString(call.context(), *text, call.type());
}

std::optional<FloatVector> CastVectorAsVector(const Call& call, FloatVector vector) {
  const int dimensions = call.type().length;
  if (dimensions == FieldType::kUnspecified || std::cmp_equal(dimensions, vector.size())) {
    return vector;
  }
  return call.context().Fail(ErrorCode::kUnknown,
                             "vector has {} dimensions, does not fit VECTOR({})", vector.size(),
                             dimensions);
}

}  // namespace

Signatures VectorSignatures() {
  return {
      Scalar("CastVectorFloat32AsString", CastVectorAsString),
      Scalar("CastVectorFloat32AsVectorFloat32", CastVectorAsVector),
      Scalar("VecAsTextSig", VecAsText),
      Scalar("VecCosineDistanceSig", VecDistance<CosineDistance>),
      Scalar("VecDimsSig", VecDims),
      Scalar("VecL1DistanceSig", VecDistance<L1Distance>),
      Scalar("VecL2DistanceSig", VecDistance<L2Distance>),
      Scalar("VecL2NormSig", VecL2Norm),
      Scalar("VecNegativeInnerProductSig", VecDistance<NegativeInnerProduct>),
  };
}

}  // namespace tikv::copr
