// Json: a value in TiDB's binary JSON format.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/coprocessor/types/json_value.h"

namespace tikv::copr {

// A view of a well-formed document: its type code, then its body.  Trivially copyable; the default
// is JSON's null.
class Json {
 public:
  Json() = default;
  // Validates the document at the front of `in`, including its depth, and shortens `in`.  nullopt
  // if it is malformed.
  static std::optional<Json> Decode(std::string_view* in);
  // REQUIRES: `bytes` are those of another Json, or were built to be well-formed.
  static Json FromValid(std::string_view bytes) { return Json(bytes); }

  // As stored in rows and sent in replies.
  std::string_view bytes() const { return bytes_; }
  JsonValue root() const { return {static_cast<JsonType>(bytes_[0]), bytes_.substr(1)}; }
  // In MySQL's order of JSON values: negative, zero or positive.  Equality is not transitive (see
  // JsonValue::Compare), so sort with a heap or std::stable_sort, not with std::sort.
  int Compare(Json other) const { return root().Compare(other.root()); }
  // Appends bytes that are equal exactly when GROUP BY takes the values as equal.
  void AppendHashKey(std::string* out) const { root().AppendHashKey(out); }
  std::string ToString() const;

 private:
  explicit Json(std::string_view bytes) : bytes_(bytes) {}

  std::string_view bytes_{"\x04\x00", 2};
};

}  // namespace tikv::copr
