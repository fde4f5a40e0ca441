// The settings that clients' resource controllers work with.
#include "lib/base/status.h"
#include "pd/core/json.h"
#include "pd/core/resource_controller.h"
#include "pd/meta/meta_store.h"
#include "pd/service/http/api.h"

namespace tikv::pd {

namespace {

Json Stored(const absl::StatusOr<meta::RangeResult>& found) {
  Json config = Json::parse(kControllerDefaults);
  if (!found.ok() || found->kvs.empty()) return config;
  const absl::StatusOr<Json> stored = ParseJson(found->kvs.front().value);
  if (stored.ok() && stored->is_object()) config.merge_patch(*stored);
  return config;
}

// A value under its name, at the top or in "request-unit".
absl::Status Put(const std::string& key, const Json& value, Json* config) {
  constexpr std::string_view kSection = "request-unit.";
  const bool in_section = key.starts_with(kSection);
  Json& place = in_section ? (*config)["request-unit"] : *config;
  auto it = place.find(in_section ? key.substr(kSection.size()) : key);
  if (it == place.end()) return InvalidArgument("config item {} not found", key);
  const bool fits = it->is_number()   ? value.is_number() && value.get<double>() >= 0
                    : it->is_string() ? value.is_string() || value.is_boolean()
                                      : value.is_object();
  if (!fits) return InvalidArgument("config item {}: wrong value type", key);
  if (it->is_object()) {
    for (const auto& [name, inner] : value.items()) {
      RETURN_IF_ERROR(Put(std::string(kSection) + name, inner, config));
    }
    return absl::OkStatus();
  }
  *it = value.is_boolean() ? Json(value.get<bool>() ? "true" : "false") : value;
  return absl::OkStatus();
}

void ShowControllerConfig(Api& api, const CallPtr& call) {
  api.meta().Range(meta::KeyRange::Single(kControllerKey), {},
                   [call](absl::StatusOr<meta::RangeResult> found) {
                     found.ok() ? call->Reply(Stored(found)) : call->Error(found.status());
                   });
}

void SetControllerConfig(Api& api, const CallPtr& call, Json& body) {
  if (!body.is_object()) return call->Message("json: cannot unmarshal into map", 400);
  api.meta().Range(meta::KeyRange::Single(kControllerKey), {},
                   [&api, call, items = std::move(body)](absl::StatusOr<meta::RangeResult> found) {
                     if (!found.ok()) return call->Error(found.status());
                     Json config = Stored(found);
                     for (const auto& [key, value] : items.items()) {
                       if (absl::Status s = Put(key, value, &config); !s.ok())
                         return call->Error(s);
                     }
                     meta::Txn txn;
                     txn.then = {meta::Op::Put(kControllerKey, Dump(config, false))};
                     api.meta().Commit(
                         std::move(txn), [call](absl::StatusOr<meta::TxnResult> result) {
                           result.ok() ? call->Message("Success!") : call->Error(result.status());
                         });
                   });
}

}  // namespace

void RegisterResourceManagerRoutes(Api& api) {
  const std::string path = "/resource-manager/api/v1/config/controller";
  api.Route("GET", path, Served::kLeader, ShowControllerConfig);
  api.Route("POST", path, Served::kLeader, WithBody(SetControllerConfig, /*typed=*/false));
}

}  // namespace tikv::pd
