// Functions that make a new JSON value from others.  A result is valid while the builder and the
// arguments are.  It may be deeper than the arguments, so callers limit its depth.
#pragma once

#include <cstdint>
#include <span>

#include "server/coprocessor/types/json_builder.h"
#include "server/coprocessor/types/json_path.h"

namespace tikv::copr {

// What an edit does at its path.
enum class JsonEdit : uint8_t {
  kInsert,   // Adds the value if there is none.
  kReplace,  // Changes the value if there is one.
  kSet,      // Does either.
};

// These two return `root` itself if there is nothing to change.
// REQUIRES: !path.selects_many().
JsonValue EditJson(JsonBuilder& builder, JsonValue root, const JsonPath& path, JsonEdit edit,
                   JsonValue value);
// REQUIRES: the same, and the path is not "$".
JsonValue RemoveFromJson(JsonBuilder& builder, JsonValue root, const JsonPath& path);

// If `array` is any other kind of value, it is wrapped in an array first.
JsonValue AppendToJson(JsonBuilder& builder, JsonValue array, JsonValue element);
// As JSON_MERGE_PRESERVE.  REQUIRES: !values.empty().
JsonValue MergeJson(JsonBuilder& builder, std::span<const JsonValue> values);
// As RFC 7396.
JsonValue MergePatchJson(JsonBuilder& builder, JsonValue target, JsonValue patch);

}  // namespace tikv::copr
