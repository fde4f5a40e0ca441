#include "server/coprocessor/types/field_type.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/check.h"

namespace tikv::copr {

bool FieldType::is_binary_string() const {
  return storage_type() == EvalType::kString && type != SqlType::kNull &&
         charset == Charset::kBinary;
}

EvalType FieldType::storage_type() const {
  switch (type) {
    case SqlType::kTinyInt:
    case SqlType::kSmallInt:
    case SqlType::kMediumInt:
    case SqlType::kInt:
    case SqlType::kBigInt:
    case SqlType::kYear:
    case SqlType::kBit:
    case SqlType::kEnum:
    case SqlType::kSet:
      return EvalType::kInt;
    case SqlType::kFloat:
    case SqlType::kDouble:
      return EvalType::kReal;
    case SqlType::kDecimal:
      return EvalType::kDecimal;
    case SqlType::kDate:
    case SqlType::kNewDate:
    case SqlType::kDateTime:
    case SqlType::kTimestamp:
      return EvalType::kDateTime;
    case SqlType::kDuration:
      return EvalType::kDuration;
    case SqlType::kJson:
      return EvalType::kJson;
    case SqlType::kVector:
      return EvalType::kVector;
    default:
      return EvalType::kString;
  }
}

std::string FieldType::HybridText(uint64_t value) const {
  CHECK(is_hybrid());
  std::string text;
  if (type == SqlType::kBit) {
    PutBig64(&text, value);
    return text.substr(8 - (length < 1 ? 8 : (std::min(length, 64) + 7) / 8));
  }
  if (type == SqlType::kEnum) return value - 1 < members.size() ? members[value - 1] : "";
  const char* separator = "";
  for (size_t bit = 0; bit < std::min<size_t>(members.size(), 64); ++bit) {
    if ((value >> bit & 1) != 0) text.append(std::exchange(separator, ",")).append(members[bit]);
  }
  return text;
}

uint64_t FieldType::HybridValue(std::string_view text) const {
  CHECK(is_hybrid());
  const auto number_of = [&](std::string_view name) -> size_t {
    const auto found = std::ranges::find(members, name);
    return found == members.end() ? 0 : found - members.begin() + 1;
  };
  if (type == SqlType::kEnum) return number_of(text);
  uint64_t value = 0;
  if (type == SqlType::kBit) {
    for (const char byte : text) value = value << 8 | static_cast<uint8_t>(byte);
    return value;
  }
  for (size_t names = 0; !text.empty() && names < 64; ++names) {
    const std::string_view name = text.substr(0, text.find(','));
    if (const size_t bit = number_of(name) - 1; bit < 64) value |= uint64_t{1} << bit;
    text.remove_prefix(std::min(text.size(), name.size() + 1));
  }
  return value;
}

}  // namespace tikv::copr
