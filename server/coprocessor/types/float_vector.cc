#include "server/coprocessor/types/float_vector.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "server/coprocessor/types/convert.h"

namespace tikv::copr {

std::optional<FloatVector> FloatVector::Decode(std::string_view* in) {
  if (in->size() < sizeof(uint32_t)) return std::nullopt;
  const size_t bytes = sizeof(uint32_t) + sizeof(float) * GetLittle32(*in);
  if (in->size() < bytes) return std::nullopt;
  const FloatVector vector(in->substr(0, bytes));
  in->remove_prefix(bytes);
  return vector;
}

int FloatVector::Compare(FloatVector other) const {
  const size_t common = std::min(size(), other.size());
  for (size_t i = 0; i < common; ++i) {
    if ((*this)[i] < other[i]) return -1;
    if ((*this)[i] > other[i]) return 1;
  }
  return (size() > common) - (other.size() > common);
}

std::string FloatVector::ToString() const {
  std::string text = "[";
  for (size_t i = 0; i < size(); ++i) {
    if (i > 0) text += ',';
    text += FloatToString((*this)[i]);
  }
  text += ']';
  return text;
}

}  // namespace tikv::copr
