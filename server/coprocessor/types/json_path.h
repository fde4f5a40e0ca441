// JsonPath: an expression such as $.a[last].* that selects values of a document.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/coprocessor/types/eval_context.h"
#include "server/coprocessor/types/json_value.h"

namespace tikv::copr {

// The most values that one search of one document may visit.  Both ** and JSON_CONTAINS can take
// the product of the sizes of their two inputs.
inline constexpr size_t kMaxJsonSearchSteps = size_t{1} << 26;
// Reports that a search went over that limit.
std::nullopt_t FailJsonSearchTooLong(EvalContext& context);

// One step of a path.
struct JsonPathLeg {
  enum class Kind : uint8_t {
    kMember,       // .key
    kAllMembers,   // .*
    kElement,      // [first]
    kRange,        // [first to last]
    kAllElements,  // [*]
    kDescendants,  // **
  };

  Kind kind = Kind::kMember;
  std::string key;
  // Negative positions count from the end of the array: -1 is "last".
  int64_t first = 0;
  int64_t last = -1;
};

// The values that it finds are views of `root`.  A search fails the context if it takes too many
// steps or too much memory.  Immutable.
class JsonPath {
 public:
  // Parsing and keeping a path takes at most this much memory per byte of its text.
  static constexpr size_t kMemoryPerByte = 64;

  // Fails the context if the text is invalid.
  static std::optional<JsonPath> Parse(EvalContext& context, std::string_view text);

  bool is_root() const { return legs_.empty(); }
  // Whether it has a wildcard or a range.  TiDB reads ."*" as a wildcard but does not count it.
  bool selects_many() const { return selects_many_; }
  // Whether it can never select more than one value.
  bool is_direct() const { return is_direct_; }
  // nullopt if the last leg selects from an array.  REQUIRES: !is_root().
  std::optional<std::string_view> last_key() const;

  // Appends the values that it selects, each once.
  void Select(EvalContext& context, JsonValue root, std::vector<JsonValue>* found) const;
  // The first of those.
  std::optional<JsonValue> Find(EvalContext& context, JsonValue root) const;
  // The same without the last leg.  REQUIRES: !is_root().
  std::optional<JsonValue> FindParent(EvalContext& context, JsonValue root) const;

 private:
  JsonPath(std::vector<JsonPathLeg> legs, bool selects_many);
  std::optional<JsonValue> FindPrefix(EvalContext& context, JsonValue root, size_t legs) const;

  std::vector<JsonPathLeg> legs_;
  bool selects_many_;
  bool is_direct_;
};

}  // namespace tikv::copr
