#include "server/coprocessor/types/json_edit.h"

#include <algorithm>
#include <vector>

#include "lib/base/check.h"

namespace tikv::copr {
namespace {

// Anything but an array counts as an array of one element.
void CollectJsonElements(JsonValue value, std::vector<JsonValue>* elements) {
  if (!value.is_array()) return elements->push_back(value);
  for (size_t i = 0; i < value.size(); ++i) elements->push_back(value[i]);
}

void CollectJsonMembers(JsonValue object, std::vector<JsonMember>* members) {
  for (size_t i = 0; i < object.size(); ++i) members->push_back({object.key(i), object[i]});
}

JsonValue WithJsonMember(JsonBuilder& builder, JsonValue object, JsonMember member) {
  std::vector<JsonMember> members;
  CollectJsonMembers(object, &members);
  members.push_back(member);
  return builder.Object(members);
}

// Whether `inner` is `outer` or a part of it.  REQUIRES: both are parts of the same value.
bool JsonEncloses(JsonValue outer, JsonValue inner) {
  const char* const start = inner.body().data();
  return start >= outer.body().data() && start < outer.body().data() + outer.body().size();
}

// Rebuilds `root` with `target`, which is a part of it, replaced or (for nullopt) left out.
JsonValue SubstituteJson(JsonBuilder& builder, JsonValue root, JsonValue target,
                         std::optional<JsonValue> replacement) {
  if (root.body().data() == target.body().data()) return *replacement;
  std::vector<JsonValue> elements;
  std::vector<JsonMember> members;
  for (size_t i = 0; i < root.size(); ++i) {
    JsonValue child = root[i];
    if (!replacement && child.body().data() == target.body().data()) continue;
    if (JsonEncloses(child, target)) child = SubstituteJson(builder, child, target, replacement);
    root.is_array() ? elements.push_back(child) : members.push_back({root.key(i), child});
  }
  return root.is_array() ? builder.Array(elements) : builder.Object(members);
}

// REQUIRES: nothing is at `path`.
JsonValue InsertIntoJson(JsonBuilder& builder, JsonValue root, const JsonPath& path,
                         JsonValue value) {
  const std::optional<JsonValue> parent = path.FindParent(builder.context(), root);
  if (!parent) return root;
  const std::optional<std::string_view> key = path.last_key();
  if (key && !parent->is_object()) return root;
  return SubstituteJson(builder, root, *parent,
                        key ? WithJsonMember(builder, *parent, {*key, value})
                            : AppendToJson(builder, *parent, value));
}

JsonValue MergeJsonObjects(JsonBuilder& builder, std::span<const JsonValue> objects) {
  std::vector<JsonMember> members;
  for (const JsonValue object : objects) {
    if (!builder.Fits((members.size() + object.size()) * sizeof(JsonMember))) return {};
    CollectJsonMembers(object, &members);
  }
  std::stable_sort(members.begin(), members.end(),
                   [](const JsonMember& a, const JsonMember& b) { return a.key < b.key; });
  // Of equal keys, the last one ends up with all the values, and Object keeps the last.
  for (size_t i = 1; i < members.size(); ++i) {
    if (members[i].key != members[i - 1].key) continue;
    const JsonValue both[] = {members[i - 1].value, members[i].value};
    members[i].value = MergeJson(builder, both);
  }
  return builder.Object(members);
}

}  // namespace

JsonValue EditJson(JsonBuilder& builder, JsonValue root, const JsonPath& path, JsonEdit edit,
                   JsonValue value) {
  CHECK(!path.selects_many());
  const std::optional<JsonValue> target = path.Find(builder.context(), root);
  if (target)
    return edit == JsonEdit::kInsert ? root : SubstituteJson(builder, root, *target, value);
  if (edit == JsonEdit::kReplace) return root;
  return InsertIntoJson(builder, root, path, value);
}

JsonValue RemoveFromJson(JsonBuilder& builder, JsonValue root, const JsonPath& path) {
  CHECK(!path.selects_many() && !path.is_root());
  const std::optional<JsonValue> parent = path.FindParent(builder.context(), root);
  const std::optional<std::string_view> key = path.last_key();
  if (!parent || (key ? !parent->is_object() : !parent->is_array())) return root;
  const std::optional<JsonValue> target =
      key ? parent->Find(*key) : path.Find(builder.context(), root);
  return target ? SubstituteJson(builder, root, *target, std::nullopt) : root;
}

JsonValue AppendToJson(JsonBuilder& builder, JsonValue array, JsonValue element) {
  std::vector<JsonValue> elements;
  CollectJsonElements(array, &elements);
  elements.push_back(element);
  return builder.Array(elements);
}

JsonValue MergeJson(JsonBuilder& builder, std::span<const JsonValue> values) {
  CHECK(!values.empty());
  // Each run of objects becomes one object.  Then everything is concatenated as arrays.
  std::vector<JsonValue> elements;
  for (size_t start = 0, end = 0; start < values.size(); start = end) {
    while (end < values.size() && values[end].is_object()) ++end;
    const JsonValue piece = end == start
                                ? values[end++]
                                : MergeJsonObjects(builder, values.subspan(start, end - start));
    if (start == 0 && end == values.size()) return piece;
    if (!builder.Fits(elements.size() * sizeof(JsonValue))) return {};
    CollectJsonElements(piece, &elements);
  }
  return builder.Array(elements);
}

JsonValue MergePatchJson(JsonBuilder& builder, JsonValue target, JsonValue patch) {
  if (!patch.is_object()) return patch;
  std::vector<JsonMember> members;
  for (size_t i = 0; target.is_object() && i < target.size(); ++i) {
    if (!patch.Find(target.key(i))) members.push_back({target.key(i), target[i]});
  }
  for (size_t i = 0; i < patch.size(); ++i) {
    if (patch[i].is_null()) continue;
    const std::optional<JsonValue> old =
        target.is_object() ? target.Find(patch.key(i)) : std::nullopt;
    members.push_back({patch.key(i), MergePatchJson(builder, old.value_or(JsonValue()), patch[i])});
  }
  return builder.Object(members);
}

}  // namespace tikv::copr
