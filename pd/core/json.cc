#include "pd/core/json.h"

#include "lib/base/status.h"

namespace tikv::pd {

absl::StatusOr<nlohmann::ordered_json> ParseJson(std::string_view text) {
  using Json = nlohmann::ordered_json;
  constexpr int kMaxDepth = 64;
  bool deep = false;
  auto shallow = [&deep](int depth, Json::parse_event_t, Json&) {
    deep = deep || depth > kMaxDepth;
    return !deep;
  };
  Json json = Json::parse(text, shallow, false);
  if (deep) return OutOfRange("exceeded max depth");
  if (json.is_discarded()) return InvalidArgument("invalid JSON");
  return json;
}

}  // namespace tikv::pd
