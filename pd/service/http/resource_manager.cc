// Resource groups, and the settings that clients' resource controllers work with.
#include <google/protobuf/util/json_util.h>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "pd/core/json.h"
#include "pd/core/resource_controller.h"
#include "pd/meta/meta_store.h"
#include "pd/resource/groups.h"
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
  api.meta().Range(meta::KeySelector::Single(kControllerKey), {},
                   [call](absl::StatusOr<meta::RangeResult> found) {
                     found.ok() ? call->Reply(Stored(found)) : call->Error(found.status());
                   });
}

void SetControllerConfig(Api& api, const CallPtr& call, Json& body) {
  if (!body.is_object()) return call->Message("json: cannot unmarshal into map", 400);
  api.meta().Range(meta::KeySelector::Single(kControllerKey), {},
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

// Protobuf writes 64-bit integers as strings, and the original as numbers.
void UnquoteIntegers(const google::protobuf::Descriptor& type, Json* object) {
  using Field = google::protobuf::FieldDescriptor;
  for (int i = 0; i < type.field_count(); ++i) {
    const Field& field = *type.field(i);
    const auto it = object->find(field.name());
    if (it == object->end() || field.is_repeated()) continue;
    if (field.cpp_type() == Field::CPPTYPE_MESSAGE) {
      UnquoteIntegers(*field.message_type(), &*it);
    } else if (field.cpp_type() == Field::CPPTYPE_INT64 ||
               field.cpp_type() == Field::CPPTYPE_UINT64) {
      *it = ParseJson(it->get<std::string>()).value_or(Json());
    }
  }
}

absl::StatusOr<Json> ResourceGroupJson(const ResourceGroup& group) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  options.always_print_enums_as_ints = true;
  std::string text;
  if (!google::protobuf::util::MessageToJsonString(group, &text, options).ok()) {
    return Internal("cannot encode the resource group as JSON");
  }
  ASSIGN_OR_RETURN(Json json, ParseJson(text));
  UnquoteIntegers(*ResourceGroup::descriptor(), &json);
  json["mode"] = static_cast<int>(group.mode());
  json["priority"] = group.priority();
  return json;
}

absl::StatusOr<uint32_t> QueriedGroupKeyspace(Api& api, const HttpCall& call) {
  if (!call.Query("keyspace_id").empty()) {
    return InvalidArgument("name the keyspace with keyspace_name, not keyspace_id");
  }
  const std::string name = call.Query("keyspace_name");
  if (name.empty()) return kNullKeyspace;
  const auto keyspace =
      api.cluster().Read([&](const ClusterState& state) { return state.keyspaces.ByName(name); });
  if (!keyspace.ok()) return keyspace.status();
  return keyspace->id();
}

absl::StatusOr<KeyspaceGroups> QueriedGroups(Api& api, const HttpCall& call) {
  if (call.Query("with_stats") == "true") {
    return InvalidArgument("with_stats is not supported; consumption is in PD's metrics");
  }
  ASSIGN_OR_RETURN(const uint32_t keyspace, QueriedGroupKeyspace(api, call));
  return OpenResourceGroups(&api.cluster(), keyspace);
}

absl::Status ShowResourceGroup(Api& api, HttpCall& call) {
  ASSIGN_OR_RETURN(const KeyspaceGroups groups, QueriedGroups(api, call));
  ASSIGN_OR_RETURN(const ResourceGroup group, groups.records.Get(call.Param("name")));
  ASSIGN_OR_RETURN(Json json, ResourceGroupJson(group));
  call.Reply(std::move(json));
  return absl::OkStatus();
}

absl::Status ShowResourceGroups(Api& api, HttpCall& call) {
  ASSIGN_OR_RETURN(const KeyspaceGroups groups, QueriedGroups(api, call));
  ASSIGN_OR_RETURN(const std::vector<ResourceGroup> list, groups.records.List());
  Json all = Json::array();
  for (const ResourceGroup& group : list) {
    ASSIGN_OR_RETURN(Json json, ResourceGroupJson(group));
    all.push_back(std::move(json));
  }
  call.Reply(std::move(all));
  return absl::OkStatus();
}

absl::StatusOr<ResourceGroup> ParseResourceGroup(const std::string& text) {
  constexpr size_t kMaxTextBytes = 16 << 10;
  if (text.size() > kMaxTextBytes || !ParseJson(text).value_or(Json()).is_object()) {
    return InvalidArgument("the body must be a JSON object of at most {} bytes", kMaxTextBytes);
  }
  ResourceGroup group;
  const auto parsed = google::protobuf::util::JsonStringToMessage(text, &group);
  if (!parsed.ok()) return InvalidArgument("invalid resource group: {}", parsed.ToString());
  // Clients cannot use any other.
  if (group.mode() != resource_manager::RUMode || !group.r_u_settings().r_u().has_settings()) {
    return InvalidArgument("a resource group needs mode 1 and r_u_settings.r_u.settings");
  }
  return group;
}

absl::Status SetResourceGroup(Api& api, HttpCall& call) {
  ASSIGN_OR_RETURN(ResourceGroup group, ParseResourceGroup(call.request().body));
  ASSIGN_OR_RETURN(const uint32_t keyspace, QueriedGroupKeyspace(api, call));
  if (keyspace != kNullKeyspace) {
    if (group.has_keyspace_id() && GroupKeyspace(group) != keyspace) {
      return InvalidArgument("keyspace_name and the group's keyspace_id differ");
    }
    group.mutable_keyspace_id()->set_value(keyspace);
  }
  PutResourceGroup(&api.cluster(), group, call.Then("Success!"));
  return absl::OkStatus();
}

absl::Status RemoveResourceGroup(Api& api, HttpCall& call) {
  ASSIGN_OR_RETURN(const uint32_t keyspace, QueriedGroupKeyspace(api, call));
  DeleteResourceGroup(&api.cluster(), keyspace, call.Param("name"), call.Then("Success!"));
  return absl::OkStatus();
}

// Runs `handler` on the cluster's executor.  It either answers or returns an error.
Api::Handler ResourceGroupRoute(absl::Status (*handler)(Api&, HttpCall&)) {
  return [handler](Api& api, const CallPtr& call) {
    const bool posted = api.cluster().host().executor->TryPost([handler, &api, call] {
      if (const absl::Status s = handler(api, *call); !s.ok()) call->Error(s);
    });
    if (!posted) call->Error(Unavailable("PD is too busy"));
  };
}

void RefuseServiceLimit(Api&, const CallPtr& call) {
  call->Message("service limits are not supported; limit a tenant with tikv-ctl access limit", 501);
}

}  // namespace

void RegisterResourceManagerRoutes(Api& api) {
  const std::string path = "/resource-manager/api/v1/config/";
  api.Route("GET", path + "controller", Served::kLeader, ShowControllerConfig);
  api.Route("POST", path + "controller", Served::kLeader,
            WithBody(SetControllerConfig, /*typed=*/false));
  api.Route("GET", path + "groups", Served::kLeader, ResourceGroupRoute(ShowResourceGroups));
  api.Route("GET", path + "group/{name}", Served::kLeader, ResourceGroupRoute(ShowResourceGroup));
  api.Route("POST", path + "group", Served::kLeader, ResourceGroupRoute(SetResourceGroup));
  api.Route("PUT", path + "group", Served::kLeader, ResourceGroupRoute(SetResourceGroup));
  api.Route("DELETE", path + "group/{name}", Served::kLeader,
            ResourceGroupRoute(RemoveResourceGroup));
  for (const char* method : {"GET", "POST"}) {
    api.Route(method, path + "keyspace/service-limit", Served::kHere, RefuseServiceLimit);
    api.Route(method, path + "keyspace/service-limit/{name}", Served::kHere, RefuseServiceLimit);
  }
}

}  // namespace tikv::pd
