#include "server/coprocessor/types/json.h"

#include "server/coprocessor/types/json_text.h"

namespace tikv::copr {

std::optional<Json> Json::Decode(std::string_view* in) {
  if (in->empty()) return std::nullopt;
  const auto root = JsonValue::Validate(static_cast<JsonType>(in->front()), in->substr(1));
  if (!root) return std::nullopt;
  const Json document(in->substr(0, 1 + root->body().size()));
  in->remove_prefix(document.bytes_.size());
  return document;
}

std::string Json::ToString() const { return JsonToText(root()); }

}  // namespace tikv::copr
