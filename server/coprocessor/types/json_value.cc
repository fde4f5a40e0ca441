#include "server/coprocessor/types/json_value.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include "lib/base/bytes.h"

namespace tikv::copr {
namespace {

// Values of different kinds are ordered by kind.
enum class JsonKind : uint8_t {
  kNull,
  kNumber,
  kString,
  kObject,
  kArray,
  kBoolean,
  kDate,
  kTime,
  kDateTime,
  kOpaque,
  kBit,
  kBlob,
};

JsonKind KindOfOpaque(SqlType type) {
  if (type == SqlType::kBit) return JsonKind::kBit;
  const bool is_string =
      type == SqlType::kVarchar || (type >= SqlType::kTinyBlob && type <= SqlType::kChar);
  return is_string ? JsonKind::kBlob : JsonKind::kOpaque;
}

JsonKind KindOfJson(JsonValue value) {
  switch (value.type()) {
    case JsonType::kObject:
      return JsonKind::kObject;
    case JsonType::kArray:
      return JsonKind::kArray;
    case JsonType::kLiteral:
      return value.is_null() ? JsonKind::kNull : JsonKind::kBoolean;
    case JsonType::kString:
      return JsonKind::kString;
    case JsonType::kOpaque:
      return KindOfOpaque(value.opaque_type());
    case JsonType::kDate:
      return JsonKind::kDate;
    case JsonType::kDateTime:
    case JsonType::kTimestamp:
      return JsonKind::kDateTime;
    case JsonType::kDuration:
      return JsonKind::kTime;
    default:
      return JsonKind::kNumber;
  }
}

template <class T>
int JsonOrder(T a, T b) {
  return (a > b) - (a < b);
}

int CompareJsonNumbers(JsonValue a, JsonValue b) {
  const int doubles = (a.type() == JsonType::kDouble) + (b.type() == JsonType::kDouble);
  if (doubles == 0) {
    const auto is_negative = [](JsonValue v) {
      return v.type() == JsonType::kInt && v.AsInt() < 0;
    };
    const int by_sign = is_negative(b) - is_negative(a);
    return by_sign != 0 ? by_sign : JsonOrder(a.AsUint(), b.AsUint());
  }
  const double x = a.AsDouble(), y = b.AsDouble();
  if (doubles == 1 && std::abs(x - y) < 1e-8) return 0;
  return JsonOrder(x, y) + std::isnan(y) - std::isnan(x);
}

// Arrays compare element by element.  Objects compare by size first.
int CompareJsonContainers(JsonValue a, JsonValue b) {
  const int by_size = JsonOrder(a.size(), b.size());
  if (a.is_object() && by_size != 0) return by_size;
  for (size_t i = 0; i < std::min(a.size(), b.size()); ++i) {
    int order = a.is_object() ? a.key(i).compare(b.key(i)) : 0;
    if (order == 0) order = a[i].Compare(b[i]);
    if (order != 0) return order;
  }
  return by_size;
}

bool IsExactAsDouble(JsonValue integer) {
  const bool negative = integer.type() == JsonType::kInt && integer.AsInt() < 0;
  const uint64_t magnitude = negative ? 0 - integer.AsUint() : integer.AsUint();
  return std::countl_zero(magnitude) + std::countr_zero(magnitude) >= 64 - 53;
}

}  // namespace

std::optional<JsonValue> JsonValue::Delimit(JsonType type, std::string_view bytes) {
  size_t size = 8;
  switch (type) {
    case JsonType::kObject:
    case JsonType::kArray:
      if (bytes.size() < kHeaderBytes) return std::nullopt;
      size = JsonValue(type, bytes).Load<uint32_t>(4);
      if (size < kHeaderBytes) return std::nullopt;
      break;
    case JsonType::kLiteral:
      if (bytes.empty() || static_cast<uint8_t>(bytes[0]) > 2) return std::nullopt;
      size = 1;
      break;
    case JsonType::kString:
    case JsonType::kOpaque: {
      if (bytes.empty()) return std::nullopt;
      std::string_view rest = bytes.substr(type == JsonType::kOpaque ? 1 : 0);
      const std::optional<uint64_t> length = GetVarint(&rest);
      if (!length || *length > rest.size()) return std::nullopt;
      size = bytes.size() - rest.size() + *length;
      break;
    }
    case JsonType::kDuration:
      size = 12;
      break;
    case JsonType::kInt:
    case JsonType::kUint:
    case JsonType::kDouble:
    case JsonType::kDate:
    case JsonType::kDateTime:
    case JsonType::kTimestamp:
      break;
    default:
      return std::nullopt;
  }
  if (size > bytes.size()) return std::nullopt;
  return JsonValue(type, bytes.substr(0, size));
}

std::optional<JsonValue> JsonValue::Validate(JsonType type, std::string_view bytes) {
  const std::optional<JsonValue> value = Delimit(type, bytes);
  if (value && value->is_container() && !value->HasValidChildren(1)) return std::nullopt;
  return value;
}

bool JsonValue::HasValidChildren(int depth) const {
  const size_t count = size();
  // Each part must start after the previous one ends, so no byte is visited twice.
  size_t used = ValueEntryOffset(count);
  if (used > body_.size() || (count > 0 && depth == kMaxDepth)) return false;
  for (size_t i = 0; i < count && is_object(); ++i) {
    const size_t entry = kHeaderBytes + i * kKeyEntryBytes;
    const size_t offset = Load<uint32_t>(entry);
    if (offset < used) return false;
    used = offset + Load<uint16_t>(entry + 4);
    if (used > body_.size()) return false;
  }
  for (size_t i = 0; i < count; ++i) {
    const size_t entry = ValueEntryOffset(i);
    const auto type = static_cast<JsonType>(body_[entry]);
    if (type == JsonType::kLiteral) {
      if (!Delimit(type, body_.substr(entry + 1))) return false;
      continue;
    }
    const size_t offset = Load<uint32_t>(entry + 1);
    if (offset < used || offset > body_.size()) return false;
    const std::optional<JsonValue> child = Delimit(type, body_.substr(offset));
    if (!child || (child->is_container() && !child->HasValidChildren(depth + 1))) return false;
    used = offset + child->body_.size();
  }
  return true;
}

std::string_view JsonValue::TypeName() const {
  if (type_ == JsonType::kUint) return "UNSIGNED INTEGER";
  if (type_ == JsonType::kDouble) return "DOUBLE";
  static constexpr std::string_view kNames[] = {"NULL",     "INTEGER", "STRING", "OBJECT",
                                                "ARRAY",    "BOOLEAN", "DATE",   "TIME",
                                                "DATETIME", "OPAQUE",  "BIT",    "BLOB"};
  return kNames[static_cast<size_t>(KindOfJson(*this))];
}

double JsonValue::AsDouble() const {
  if (type_ == JsonType::kInt) return static_cast<double>(AsInt());
  return type_ == JsonType::kUint ? static_cast<double>(AsUint()) : Load<double>(0);
}

std::string_view JsonValue::AsString() const {
  size_t last_of_length = type_ == JsonType::kOpaque ? 1 : 0;
  while ((body_[last_of_length] & 0x80) != 0) ++last_of_length;
  return body_.substr(last_of_length + 1);
}

DateTime JsonValue::AsDateTime() const {
  const SqlType type = type_ == JsonType::kDate       ? SqlType::kDate
                       : type_ == JsonType::kDateTime ? SqlType::kDateTime
                                                      : SqlType::kTimestamp;
  return DateTime::FromChunkBits(AsUint()).As(type, kMaxFsp);
}

JsonValue JsonValue::operator[](size_t i) const {
  const size_t entry = ValueEntryOffset(i);
  const auto type = static_cast<JsonType>(body_[entry]);
  const size_t offset = type == JsonType::kLiteral ? entry + 1 : Load<uint32_t>(entry + 1);
  return *Delimit(type, body_.substr(offset));
}

std::string_view JsonValue::key(size_t i) const {
  const size_t entry = kHeaderBytes + i * kKeyEntryBytes;
  return {body_.data() + Load<uint32_t>(entry), Load<uint16_t>(entry + 4)};
}

std::optional<JsonValue> JsonValue::Find(std::string_view wanted) const {
  for (size_t low = 0, high = size(); low < high;) {
    const size_t middle = (low + high) / 2;
    const int order = key(middle).compare(wanted);
    if (order == 0) return (*this)[middle];
    if (order < 0) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return std::nullopt;
}

int JsonValue::Depth() const {
  int deepest = 0;
  for (size_t i = 0; is_container() && i < size(); ++i) {
    deepest = std::max(deepest, (*this)[i].Depth());
  }
  return deepest + 1;
}

int JsonValue::Compare(JsonValue other) const {
  const JsonKind kind = KindOfJson(*this);
  if (const int by_kind = JsonOrder(kind, KindOfJson(other)); by_kind != 0) return by_kind;
  switch (kind) {
    case JsonKind::kNull:
    case JsonKind::kBoolean:
      return AsBool() - other.AsBool();
    case JsonKind::kNumber:
      return CompareJsonNumbers(*this, other);
    case JsonKind::kObject:
    case JsonKind::kArray:
      return CompareJsonContainers(*this, other);
    case JsonKind::kDate:
    case JsonKind::kDateTime:
      return JsonOrder(AsDateTime().order(), other.AsDateTime().order());
    case JsonKind::kTime:
      return JsonOrder(AsInt(), other.AsInt());
    default:
      return AsString().compare(other.AsString());
  }
}

void JsonValue::AppendHashKey(std::string* out) const {
  if ((type_ == JsonType::kInt || type_ == JsonType::kUint) && IsExactAsDouble(*this)) {
    out->push_back(static_cast<char>(JsonType::kDouble));
    PutLittle64(out, std::bit_cast<uint64_t>(AsDouble()));
    return;
  }
  out->push_back(static_cast<char>(type_));
  if (!is_container()) {
    out->append(body_);
    return;
  }
  PutVarint(out, size());
  for (size_t i = 0; i < size(); ++i) {
    if (is_object()) {
      PutVarint(out, key(i).size());
      out->append(key(i));
    }
    (*this)[i].AppendHashKey(out);
  }
}

}  // namespace tikv::copr
