// Keyspaces: /pd/api/v2/keyspaces.
#include <absl/strings/ascii.h>

#include "lib/base/status.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

Json KeyspaceJson(const Keyspace& keyspace) {
  return {{"id", keyspace.id()},
          {"name", keyspace.name()},
          {"state", keyspacepb::KeyspaceState_Name(keyspace.state())},
          {"created_at", keyspace.created_at()},
          {"state_changed_at", keyspace.state_changed_at()},
          {"config",
           std::map<std::string, std::string>(keyspace.config().begin(), keyspace.config().end())}};
}

// The original answers every refusal of a well-formed request with 500.
void ReplyKeyspace(const CallPtr& call, const absl::StatusOr<Keyspace>& keyspace) {
  if (keyspace.ok()) return call->Reply(KeyspaceJson(*keyspace));
  const bool unknown = absl::IsNotFound(keyspace.status());
  call->Message(fmt::format("{}{}", unknown ? "[PD:keyspace:ErrKeyspaceNotFound]" : "",
                            Message(keyspace.status())),
                absl::IsUnavailable(keyspace.status()) ? 503 : 500);
}

// A string member of the body; nullopt after a 400.
std::optional<std::string> KeyspaceText(const CallPtr& call, const Json& body, const char* name) {
  const auto it = body.find(name);
  if (it != body.end() && it->is_string()) return it->get<std::string>();
  return call->Refuse(fmt::format("expected an object with the string \"{}\"", name));
}

// The body's "config"; nullopt after a 400.
std::optional<KeyspaceTable::ConfigChanges> KeyspaceConfig(const CallPtr& call, const Json& body) {
  KeyspaceTable::ConfigChanges changes;
  const auto config = body.find("config");
  if (body.is_object() && (config == body.end() || config->is_null())) return changes;
  const auto fits = [](const Json& value) { return value.is_string() || value.is_null(); };
  if (!body.is_object() || !config->is_object() ||
      !std::all_of(config->begin(), config->end(), fits)) {
    return call->Refuse("expected \"config\" to be an object of strings");
  }
  for (const auto& [key, value] : config->items()) {
    changes[key] = value.is_null() ? std::nullopt : std::optional(value.get<std::string>());
  }
  return changes;
}

void ReplyOnceSplit(Cluster* cluster, const CallPtr& call, const Keyspace& keyspace) {
  cluster->keyspaces().AwaitRegions(
      keyspace.id(), cluster->host().keyspace.wait_region_split_timeout,
      [call, keyspace](bool split) {
        if (split) return ReplyKeyspace(call, keyspace);
        call->Message(
            "region split timeout: the keyspace was created, but has no regions of its own yet",
            500);
      });
}

void CreateKeyspace(Api& api, const CallPtr& call, Json& body) {
  const auto name = KeyspaceText(call, body, "name");
  const auto config = name ? KeyspaceConfig(call, body) : std::nullopt;
  if (!config) return;
  std::optional<uint64_t> id;
  if (call->request().path.ends_with("/id")) {
    if (body.contains("id")) id = AsUint(body.at("id"));
    if (!id) return call->Message("expected an object with the number \"id\"", 400);
  }
  Cluster* cluster = &api.cluster();
  cluster->keyspaces().Create(
      *name, *config, id, [cluster, call](absl::StatusOr<Keyspace> created) {
        const bool wait = created.ok() && cluster->host().keyspace.wait_region_split;
        wait ? ReplyOnceSplit(cluster, call, *created) : ReplyKeyspace(call, created);
      });
}

absl::StatusOr<Keyspace> NamedKeyspace(Api& api, const CallPtr& call) {
  absl::StatusOr<Keyspace> found = api.cluster().Read(
      [&](const ClusterState& s) { return s.keyspaces.ByName(call->Param("name")); });
  if (!found.ok()) call->DependOn(&api.cluster());
  return found;
}

void ConfigureKeyspace(Api& api, const CallPtr& call, Json& body) {
  const auto changes = KeyspaceConfig(call, body);
  if (!changes) return;
  const absl::StatusOr<Keyspace> keyspace = NamedKeyspace(api, call);
  if (!keyspace.ok()) return ReplyKeyspace(call, keyspace);
  api.cluster().keyspaces().Configure(
      keyspace->id(), *changes,
      [call](absl::StatusOr<Keyspace> changed) { ReplyKeyspace(call, changed); });
}

void SetKeyspaceState(Api& api, const CallPtr& call, Json& body) {
  const auto text = KeyspaceText(call, body, "state");
  if (!text) return;
  keyspacepb::KeyspaceState state;
  if (!keyspacepb::KeyspaceState_Parse(absl::AsciiStrToUpper(*text), &state)) {
    return call->Message(fmt::format("unknown target state: {}", text->substr(0, 64)), 400);
  }
  const absl::StatusOr<Keyspace> keyspace = NamedKeyspace(api, call);
  if (!keyspace.ok()) return ReplyKeyspace(call, keyspace);
  api.cluster().keyspaces().SetState(
      keyspace->id(), state,
      [call](absl::StatusOr<Keyspace> changed) { ReplyKeyspace(call, changed); });
}

void ListKeyspaces(Api& api, const CallPtr& call) {
  const auto number = [&](const char* name) -> std::optional<uint64_t> {
    return call->Query(name).empty() ? 0 : call->Id(call->Query(name));
  };
  const auto first = number("page_token");
  const auto asked = first ? number("limit") : std::nullopt;
  if (!asked) return;
  constexpr uint64_t kAll = KeyspaceTable::kMaxKeyspaces;
  const size_t limit = *asked == 0 ? kAll : std::min(*asked, kAll);
  const std::vector<Keyspace> found = api.cluster().Read([&](const ClusterState& s) {
    return s.keyspaces.From(static_cast<uint32_t>(std::min<uint64_t>(*first, UINT32_MAX)),
                            limit + 1);
  });
  Json page = Json::array();
  for (size_t i = 0; i < std::min(limit, found.size()); ++i) page.push_back(KeyspaceJson(found[i]));
  call->Reply({{"keyspaces", std::move(page)},
               {"next_page_token", found.size() > limit ? std::to_string(found.back().id()) : ""}});
}

void GetKeyspaceById(Api& api, const CallPtr& call, uint64_t id) {
  ReplyKeyspace(call,
                api.cluster().Read([&](const ClusterState& s) { return s.keyspaces.ById(id); }));
}

void GetKeyspaceByName(Api& api, const CallPtr& call) {
  ReplyKeyspace(call, NamedKeyspace(api, call));
}

}  // namespace

void RegisterKeyspaceRoutes(Api& api) {
  const Served c = Served::kCluster;
  const std::string path = "/pd/api/v2/keyspaces";
  api.Route("GET", path, c, ListKeyspaces);
  api.Route("POST", path, c, WithBody(CreateKeyspace, /*typed=*/false));
  api.Route("POST", path + "/id", c, WithBody(CreateKeyspace, /*typed=*/false));
  api.Route("GET", path + "/id/{id}", c, WithId(GetKeyspaceById));
  api.Route("GET", path + "/{name}", c, GetKeyspaceByName);
  api.Route("PATCH", path + "/{name}/config", c, WithBody(ConfigureKeyspace, /*typed=*/false));
  api.Route("PUT", path + "/{name}/state", c, WithBody(SetKeyspaceState, /*typed=*/false));
}

}  // namespace tikv::pd
