#include "pd/core/json.h"

#include <cmath>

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

std::optional<uint64_t> AsUint(const nlohmann::ordered_json& value) {
  if (value.is_number_unsigned()) return value.get<uint64_t>();
  if (!value.is_number_float()) return std::nullopt;
  const double d = value.get<double>();
  if (!(d >= 0 && d < 9e15) || d != std::floor(d)) return std::nullopt;
  return static_cast<uint64_t>(d);
}

}  // namespace tikv::pd
