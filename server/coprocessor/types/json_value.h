// JsonValue: a value inside a document in TiDB's binary JSON format.
//
// A value is a type code and a body.  Numbers are little endian; offsets count from the start of
// the body of the array or object that holds them.
//
//   literal            one byte: 0 null, 1 true, 2 false
//   number, date/time  eight bytes
//   duration           nanoseconds (8), fractional digits (4)
//   string             varint length, bytes
//   opaque             MySQL type code (1), varint length, bytes
//   array              count (4), size of the body (4), value entries, values
//   object             count (4), size of the body (4), key entries, value entries, keys, values
//   key entry          offset (4), length (2); sorted by the bytes of the keys
//   value entry        type code (1), then the offset of the body (4) or, for a literal, the body
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "server/coprocessor/types/date_time.h"

namespace tikv::copr {

// The type codes.
enum class JsonType : uint8_t {
  kObject = 1,
  kArray = 3,
  kLiteral = 4,
  kInt = 9,
  kUint = 10,
  kDouble = 11,
  kString = 12,
  kOpaque = 13,
  kDate = 14,
  kDateTime = 15,
  kTimestamp = 16,
  kDuration = 17,
};

// A view of a well-formed value.  Trivially copyable; the default is JSON's null.  Each accessor
// REQUIRES a value of the type that it reads.
class JsonValue {
 public:
  static constexpr size_t kHeaderBytes = 8;
  static constexpr size_t kKeyEntryBytes = 6;
  static constexpr size_t kValueEntryBytes = 5;
  // The deepest document that TiDB parses or edits; a scalar has depth 1.
  static constexpr int kMaxSqlDepth = 101;
  // The deepest that is well-formed, which bounds all recursion.  Merging and extracting can nest a
  // document deeper than kMaxSqlDepth, and TiDB stores the result.
  static constexpr int kMaxDepth = 256;

  JsonValue() = default;
  // REQUIRES: `body` is exactly one well-formed body of that type.
  JsonValue(JsonType type, std::string_view body) : type_(type), body_(body) {}
  static JsonValue Bool(bool value) { return {JsonType::kLiteral, value ? "\1" : "\2"}; }
  // Checks the body at the front of `bytes`, in time linear in its size.  nullopt if it is cut off,
  // too deep, or has parts that overlap or are out of order.
  static std::optional<JsonValue> Validate(JsonType type, std::string_view bytes);

  JsonType type() const { return type_; }
  std::string_view body() const { return body_; }
  // As JSON_TYPE reports it.
  std::string_view TypeName() const;
  bool is_null() const { return type_ == JsonType::kLiteral && body_[0] == 0; }
  bool is_array() const { return type_ == JsonType::kArray; }
  bool is_object() const { return type_ == JsonType::kObject; }
  bool is_container() const { return is_array() || is_object(); }

  bool AsBool() const { return body_[0] == 1; }
  int64_t AsInt() const { return Load<int64_t>(0); }
  uint64_t AsUint() const { return Load<uint64_t>(0); }
  // Of any of the three kinds of number.
  double AsDouble() const;
  // Of a string or an opaque value.
  std::string_view AsString() const;
  SqlType opaque_type() const { return static_cast<SqlType>(body_[0]); }
  // With six fractional digits, unless it is a date.
  DateTime AsDateTime() const;
  SqlDuration AsDuration() const { return {AsInt()}; }

  // The elements of an array or the members of an object.  REQUIRES: i < size().
  size_t size() const { return Load<uint32_t>(0); }
  JsonValue operator[](size_t i) const;
  std::string_view key(size_t i) const;
  std::optional<JsonValue> Find(std::string_view key) const;

  int Depth() const;
  // In MySQL's order of JSON values: negative, zero or positive.  An integer equals the doubles
  // within 1e-8 of it, so equality is not transitive.
  int Compare(JsonValue other) const;
  // Appends bytes that are equal exactly when GROUP BY takes the values as equal.
  void AppendHashKey(std::string* out) const;

 private:
  template <class T>
  T Load(size_t offset) const {
    T value;
    std::memcpy(&value, body_.data() + offset, sizeof value);
    return value;
  }
  size_t ValueEntryOffset(size_t i) const {
    return kHeaderBytes + (is_object() ? size() * kKeyEntryBytes : 0) + i * kValueEntryBytes;
  }
  // The value at the front of `bytes`, without a look at its children.
  static std::optional<JsonValue> Delimit(JsonType type, std::string_view bytes);
  bool HasValidChildren(int depth) const;

  JsonType type_ = JsonType::kLiteral;
  std::string_view body_{"\0", 1};
};

}  // namespace tikv::copr
