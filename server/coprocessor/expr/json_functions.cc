// The JSON_... functions and MEMBER OF.
#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/types/json_edit.h"
#include "server/coprocessor/types/json_text.h"

namespace tikv::copr {
namespace {

// SQL's NULL becomes JSON's null.
JsonValue JsonArgument(ArgValues args, size_t i) {
  return args.null(i) ? JsonValue() : args.get<Json>(i).root();
}

// A function of a document, which is its first argument, and of paths.
class JsonPathCall : public RowCall {
 public:
  explicit JsonPathCall(CallSpec spec) : RowCall(std::move(spec)), paths_(arg_count()) {}

 protected:
  // Parses argument `i` for path(i).  False if it is NULL or invalid.  A literal is parsed once,
  // but not before a row needs it, because until then an invalid one is no error.
  bool ParsePath(ArgValues args, size_t i) {
    if (args.null(i)) return false;
    ParsedPath& slot = paths_[i];
    if (slot.path && arg(i).constant() != nullptr) return true;
    const std::string_view text = args.get<std::string_view>(i);
    context().Release(std::exchange(slot.charged, text.size() * JsonPath::kMemoryPerByte));
    slot.path = context().Charge(slot.charged) ? JsonPath::Parse(context(), text) : std::nullopt;
    return slot.path.has_value();
  }
  // The same for arguments 1, 1 + stride, and so on.  False too if the document is NULL.
  bool ParsePaths(ArgValues args, size_t stride) {
    bool parsed = !args.null(0);
    for (size_t i = 1; i < args.size() && parsed; i += stride) parsed = ParsePath(args, i);
    return parsed;
  }
  const JsonPath& path(size_t i) const { return *paths_[i].path; }

  // Fails the context if path(i) has a wildcard or a range.
  bool RequireSingle(size_t i) const {
    if (!path(i).selects_many()) return true;
    context().Fail(ErrorCode::kJsonPathSelectsMany,
                   "In this situation, path expressions may not contain the * and ** tokens or an "
                   "array range.");
    return false;
  }

  // What JSON_EXTRACT returns for the paths in arguments [first, end).
  std::optional<JsonValue> Extract(JsonBuilder& builder, JsonValue root, size_t first,
                                   size_t end) const {
    const bool one_path = first + 1 == end;
    if (one_path && path(first).is_direct()) return path(first).Find(context(), root);
    std::vector<JsonValue> found;
    for (size_t i = first; i < end; ++i) path(i).Select(context(), root, &found);
    if (found.empty()) return std::nullopt;
    if (one_path && found.size() == 1 && !path(first).selects_many()) return found[0];
    return builder.LimitDepth(builder.Array(found), JsonValue::kMaxDepth);
  }

  // The document, or the part of it that the optional last argument `i` selects.  nullopt if there
  // is none or any argument is NULL.
  std::optional<JsonValue> Subject(JsonBuilder& builder, ArgValues args, size_t i) {
    if (args.any_null()) return std::nullopt;
    if (i == args.size()) return JsonArgument(args, 0);
    if (!ParsePath(args, i) || !RequireSingle(i)) return std::nullopt;
    return Extract(builder, JsonArgument(args, 0), i, i + 1);
  }

 private:
  struct ParsedPath {
    std::optional<JsonPath> path;
    size_t charged = 0;
  };

  std::vector<ParsedPath> paths_;  // By argument.
};

// One whose result is a document too.
class JsonRewrite : public JsonPathCall {
 public:
  using JsonPathCall::JsonPathCall;

 protected:
  virtual std::optional<JsonValue> Rewrite(JsonBuilder& builder, ArgValues args) = 0;

 private:
  void Compute(ArgValues args, Column& result, size_t row) final {
    JsonBuilder builder(context());
    const std::optional<JsonValue> root = Rewrite(builder, args);
    result.Set(row, root ? builder.Finish(*root) : std::nullopt);
  }
};

class JsonExtract final : public JsonRewrite {
 public:
  using JsonRewrite::JsonRewrite;

 private:
  std::optional<JsonValue> Rewrite(JsonBuilder& builder, ArgValues args) override {
    if (!ParsePaths(args, 1)) return std::nullopt;
    return Extract(builder, JsonArgument(args, 0), 1, args.size());
  }
};

// JSON_SET, JSON_INSERT and JSON_REPLACE.
template <JsonEdit kEdit>
class JsonModify final : public JsonRewrite {
 public:
  using JsonRewrite::JsonRewrite;

 private:
  std::optional<JsonValue> Rewrite(JsonBuilder& builder, ArgValues args) override {
    if (!ParsePaths(args, 2)) return std::nullopt;
    JsonValue root = JsonArgument(args, 0);
    for (size_t i = 1; i < args.size() && RequireSingle(i); i += 2) {
      const JsonValue edited = EditJson(builder, root, path(i), kEdit, JsonArgument(args, i + 1));
      // Only the result has to be within TiDB's limit, but the next edit needs some bound.
      const bool check = i + 2 < args.size() && edited.body().data() != root.body().data();
      root = check ? builder.LimitDepth(edited, JsonValue::kMaxDepth) : edited;
    }
    return builder.LimitDepth(root, JsonValue::kMaxSqlDepth);
  }
};

class JsonArrayAppend final : public JsonRewrite {
 public:
  using JsonRewrite::JsonRewrite;

 private:
  std::optional<JsonValue> Rewrite(JsonBuilder& builder, ArgValues args) override {
    if (args.null(0)) return std::nullopt;
    JsonValue root = JsonArgument(args, 0);
    for (size_t i = 1; i < args.size(); i += 2) {
      if (!ParsePath(args, i) || !RequireSingle(i)) return std::nullopt;
      const std::optional<JsonValue> old = Extract(builder, root, i, i + 1);
      if (!old) continue;
      const JsonValue longer = AppendToJson(builder, *old, JsonArgument(args, i + 1));
      root = builder.LimitDepth(EditJson(builder, root, path(i), JsonEdit::kReplace, longer),
                                JsonValue::kMaxSqlDepth);
    }
    return root;
  }
};

class JsonRemove final : public JsonRewrite {
 public:
  using JsonRewrite::JsonRewrite;

 private:
  std::optional<JsonValue> Rewrite(JsonBuilder& builder, ArgValues args) override {
    if (!ParsePaths(args, 1)) return std::nullopt;
    JsonValue root = JsonArgument(args, 0);
    for (size_t i = 1; i < args.size() && RequireSingle(i); ++i) {
      if (path(i).is_root()) {
        return context().Fail(ErrorCode::kJsonVacuousPath,
                              "The path expression '$' is not allowed in this context.");
      }
      root = RemoveFromJson(builder, root, path(i));
    }
    return root;
  }
};

class JsonLength final : public JsonPathCall {
 public:
  using JsonPathCall::JsonPathCall;

 private:
  void Compute(ArgValues args, Column& result, size_t row) override {
    JsonBuilder builder(context());
    const std::optional<JsonValue> value = Subject(builder, args, 1);
    if (!value) return result.SetNull(row);
    result.Set(row, static_cast<int64_t>(value->is_container() ? value->size() : 1));
  }
};

class JsonContains final : public JsonPathCall {
 public:
  using JsonPathCall::JsonPathCall;

 private:
  void Compute(ArgValues args, Column& result, size_t row) override {
    JsonBuilder builder(context());
    const std::optional<JsonValue> value = Subject(builder, args, 2);
    if (!value) return result.SetNull(row);
    steps_ = 0;
    result.Set(row, int64_t{Contains(*value, JsonArgument(args, 1))});
    if (steps_ > kMaxJsonSearchSteps) FailJsonSearchTooLong(context());
  }

  bool Contains(JsonValue whole, JsonValue part) {
    context().CountWork(1);
    if (++steps_ > kMaxJsonSearchSteps || context().failed()) return false;
    if (!whole.is_container()) return whole.Compare(part) == 0;
    if (whole.type() == part.type()) {
      for (size_t i = 0; i < part.size(); ++i) {
        const std::optional<JsonValue> holder = whole.is_array() ? whole : whole.Find(part.key(i));
        if (!holder || !Contains(*holder, part[i])) return false;
      }
      return true;
    }
    for (size_t i = 0; whole.is_array() && i < whole.size() && !context().failed(); ++i) {
      if (Contains(whole[i], part)) return true;
    }
    return false;
  }

  size_t steps_ = 0;
};

std::optional<int64_t> JsonMemberOf(const Call&, Json value, Json array) {
  const JsonValue root = array.root();
  if (!root.is_array()) return array.Compare(value) == 0;
  for (size_t i = 0; i < root.size(); ++i) {
    if (root[i].Compare(value.root()) == 0) return 1;
  }
  return 0;
}

std::optional<Json> JsonArray(const Call& call, ArgValues args) {
  std::vector<JsonValue> elements(args.size());
  for (size_t i = 0; i < args.size(); ++i) elements[i] = JsonArgument(args, i);
  JsonBuilder builder(call.context());
  return builder.Finish(builder.LimitDepth(builder.Array(elements), JsonValue::kMaxSqlDepth));
}

std::optional<Json> JsonObject(const Call& call, ArgValues args) {
  std::vector<JsonMember> members;
  members.reserve(args.size() / 2);
  for (size_t i = 0; i < args.size(); i += 2) {
    if (args.null(i)) {
      return call.context().Fail(ErrorCode::kJsonNullKey,
                                 "JSON documents may not contain NULL member names.");
    }
    members.push_back({args.get<std::string_view>(i), JsonArgument(args, i + 1)});
  }
  JsonBuilder builder(call.context());
  return builder.Finish(builder.LimitDepth(builder.Object(members), JsonValue::kMaxSqlDepth));
}

std::optional<Json> JsonMerge(const Call& call, ArgValues args) {
  if (args.any_null()) return std::nullopt;
  std::vector<JsonValue> values(args.size());
  for (size_t i = 0; i < args.size(); ++i) values[i] = JsonArgument(args, i);
  call.context().Warn(ErrorCode::kDeprecatedSyntax,
                      "JSON_MERGE is deprecated and will be removed in a future release.");
  JsonBuilder builder(call.context());
  return builder.Finish(builder.LimitDepth(MergeJson(builder, values), JsonValue::kMaxDepth));
}

std::optional<Json> JsonMergePatch(const Call& call, ArgValues args) {
  // A patch that is not an object replaces everything before it, even a NULL.
  size_t start = args.size() - 1;
  while (start > 0 && JsonArgument(args, start).is_object()) --start;
  if (args.null(start)) return std::nullopt;
  JsonBuilder builder(call.context());
  JsonValue root = JsonArgument(args, start);
  for (size_t i = start + 1; i < args.size() && !call.context().failed(); ++i) {
    root = MergePatchJson(builder, root, JsonArgument(args, i));
  }
  return builder.Finish(root);
}

std::optional<std::string_view> JsonTypeName(const Call&, Json value) {
  return value.root().TypeName();
}

std::optional<std::string_view> JsonUnquote(const Call& call, std::string_view text) {
  const bool quoted = text.size() >= 2 && text.front() == '"' && text.back() == '"';
  if (quoted && !IsValidJsonText(text)) return FailInvalidJsonText(call.context());
  return UnquoteJson(call.context(), text);
}

std::optional<int64_t> JsonValidJson(const Call&, Json) { return 1; }

std::optional<int64_t> JsonValidString(const Call&, std::string_view text) {
  return IsValidJsonText(text);
}

std::optional<int64_t> JsonValidOthers(const Call&, ArgValues args) {
  return args.null(0) ? std::nullopt : std::optional<int64_t>(0);
}

}  // namespace

Signatures JsonSignatures() {
  using enum EvalType;
  const Parameters paths{{kJson}, {kString}, 1};
  const Parameters paths_and_values{{kJson}, {kString, kJson}, 1};
  const Parameters documents{{}, {kJson}, 2};
  return {
      Custom<JsonArrayAppend>("JsonArrayAppendSig", kJson, paths_and_values),
      Variadic("JsonArraySig", {.repeated = {kJson}}, JsonArray),
      Custom<JsonContains>("JsonContainsSig", kInt,
                           {.required = {kJson, kJson}, .optional = {kString}}),
      Custom<JsonExtract>("JsonExtractSig", kJson, paths),
      Custom<JsonModify<JsonEdit::kInsert>>("JsonInsertSig", kJson, paths_and_values),
      Custom<JsonLength>("JsonLengthSig", kInt, {.required = {kJson}, .optional = {kString}}),
      Scalar("JsonMemberOfSig", JsonMemberOf),
      Variadic("JsonMergePatchSig", documents, JsonMergePatch),
      Variadic("JsonMergeSig", documents, JsonMerge),
      Variadic("JsonObjectSig", {.repeated = {kString, kJson}}, JsonObject),
      Custom<JsonRemove>("JsonRemoveSig", kJson, paths),
      Custom<JsonModify<JsonEdit::kReplace>>("JsonReplaceSig", kJson, paths_and_values),
      Custom<JsonModify<JsonEdit::kSet>>("JsonSetSig", kJson, paths_and_values),
      Scalar("JsonTypeSig", JsonTypeName),
      Scalar("JsonUnquoteSig", JsonUnquote),
      Scalar("JsonValidJsonSig", JsonValidJson),
      Variadic("JsonValidOthersSig", {.required = {kInt}, .any_type = true}, JsonValidOthers),
      Scalar("JsonValidStringSig", JsonValidString),
  };
}

}  // namespace tikv::copr
