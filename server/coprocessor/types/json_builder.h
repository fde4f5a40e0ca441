// JsonBuilder: makes JSON values within a request's memory limit.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "server/coprocessor/types/arena.h"
#include "server/coprocessor/types/eval_context.h"
#include "server/coprocessor/types/json.h"

namespace tikv::copr {

// A key of an object with its value.
struct JsonMember {
  std::string_view key;
  JsonValue value;
};

// The values that it returns copy their inputs and live as long as the builder.  A call that fails
// reports to the context and returns JSON's null.  Intermediate values count against the memory
// limit too, which also bounds the time that a long series of edits can take.  Not thread-safe.
class JsonBuilder {
 public:
  explicit JsonBuilder(EvalContext& context) : context_(context) {}

  EvalContext& context() const { return context_; }
  // Whether so much more memory is available.  False once the context has failed.
  bool Fits(size_t bytes) const;

  JsonValue Int(int64_t value);
  JsonValue Uint(uint64_t value);
  JsonValue Double(double value);
  JsonValue String(std::string_view text);
  // Cuts `bytes` or pads them with zeros to `length`.
  JsonValue Opaque(SqlType type, std::string_view bytes, size_t length);
  JsonValue Time(DateTime time);
  JsonValue Duration(SqlDuration duration);
  JsonValue Array(std::span<const JsonValue> elements);
  // Reorders `members`.  Of those with the same key, the last one is kept.
  JsonValue Object(std::span<JsonMember> members);

  // Fails the context if `root` is deeper than `max_depth`.  Pass a new array or object through
  // this before it becomes a document, unless its depth is known.
  JsonValue LimitDepth(JsonValue root, int max_depth);
  // Copies `root` into the context's memory.  nullopt if the context has failed.
  std::optional<Json> Finish(JsonValue root);

 private:
  // Null on failure.
  char* Allocate(size_t bytes);
  JsonValue Copy(JsonType type, const void* body, size_t size);
  JsonValue WithLength(JsonType type, std::string prefix, std::string_view bytes, size_t length);

  EvalContext& context_;
  char inline_[256];  // Keeps small values off the heap.
  size_t inline_used_ = 0;
  Arena arena_;
};

// Reports error 3157.
std::nullopt_t FailJsonTooDeep(EvalContext& context);

}  // namespace tikv::copr
