// Keyspaces: /pd/api/v2/keyspaces.
#include <absl/strings/ascii.h>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "pd/service/http/api.h"
#include "pd/service/http/audit.h"

namespace tikv::pd {
namespace {

Json KeyspaceJson(const Cluster& cluster, const Keyspace& keyspace) {
  Json json = {{"id", keyspace.id()},
               {"name", keyspace.name()},
               {"state", keyspacepb::KeyspaceState_Name(keyspace.state())},
               {"created_at", keyspace.created_at()},
               {"state_changed_at", keyspace.state_changed_at()},
               {"config", std::map<std::string, std::string>(keyspace.config().begin(),
                                                             keyspace.config().end())}};
  if (keyspace.state() < keyspacepb::ARCHIVED) return json;
  cluster.Read([&](const ClusterState& s) {
    if (const KeyspaceDeletion* deletion = s.keyspaces.DeletionOf(keyspace.id())) {
      json["deletion"] = {{"after", deletion->after_s},
                          {"purging", deletion->purging},
                          {"waiting_for", deletion->waiting_for}};
    }
  });
  return json;
}

// The original answers every refusal of a well-formed request with 500.
void RefuseKeyspace(const CallPtr& call, const absl::Status& why, int status = 500) {
  call->Message(
      fmt::format("{}{}", absl::IsNotFound(why) ? "[PD:keyspace:ErrKeyspaceNotFound]" : "",
                  Message(why)),
      absl::IsUnavailable(why) ? 503 : status);
}

void AuditKeyspace(const Cluster& cluster, const CallPtr& call, std::string_view action,
                   const Keyspace& keyspace) {
  Json shown = KeyspaceJson(cluster, keyspace);
  shown.erase("config");  // It may hold secrets, and logs are not encrypted.
  AuditChange(cluster, *call, action, Dump(std::move(shown), false));
}

// Logs a change and answers with the keyspace, or with `refusal` if a precondition has failed.
KeyspaceRegistry::Done AfterKeyspaceChange(Api& api, const CallPtr& call, const char* action,
                                           int refusal = 500) {
  return [cluster = &api.cluster(), call, action, refusal](absl::StatusOr<Keyspace> changed) {
    const absl::Status& s = changed.status();
    if (!s.ok()) return RefuseKeyspace(call, s, absl::IsFailedPrecondition(s) ? refusal : 500);
    // The metadata store's thread must not wait for the cluster's lock.
    cluster->host().executor->Post([cluster, call, action, keyspace = *std::move(changed)] {
      AuditKeyspace(*cluster, call, action, keyspace);
      call->Reply(KeyspaceJson(*cluster, keyspace));
    });
  };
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
      [cluster, call, keyspace](bool split) {
        if (split) return call->Reply(KeyspaceJson(*cluster, keyspace));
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
  cluster->keyspaces().Create(*name, *config, id,
                              [cluster, call](absl::StatusOr<Keyspace> created) {
                                if (!created.ok()) return RefuseKeyspace(call, created.status());
                                AuditKeyspace(*cluster, call, "create keyspace", *created);
                                if (cluster->host().keyspace.wait_region_split)
                                  return ReplyOnceSplit(cluster, call, *created);
                                call->Reply(KeyspaceJson(*cluster, *created));
                              });
}

absl::StatusOr<Keyspace> NamedKeyspace(Api& api, const CallPtr& call) {
  absl::StatusOr<Keyspace> found = api.cluster().Read(
      [&](const ClusterState& s) { return s.keyspaces.ByName(call->Param("name")); });
  if (!found.ok()) call->DependOn(&api);
  return found;
}

void ConfigureKeyspace(Api& api, const CallPtr& call, Json& body) {
  const auto changes = KeyspaceConfig(call, body);
  if (!changes) return;
  const absl::StatusOr<Keyspace> keyspace = NamedKeyspace(api, call);
  if (!keyspace.ok()) return RefuseKeyspace(call, keyspace.status());
  api.cluster().keyspaces().Configure(keyspace->id(), *changes,
                                      AfterKeyspaceChange(api, call, "configure keyspace"));
}

void SetKeyspaceState(Api& api, const CallPtr& call, Json& body) {
  const auto text = KeyspaceText(call, body, "state");
  if (!text) return;
  keyspacepb::KeyspaceState state;
  if (!keyspacepb::KeyspaceState_Parse(absl::AsciiStrToUpper(*text), &state)) {
    return call->Message(fmt::format("unknown target state: {}", text->substr(0, 64)), 400);
  }
  const absl::StatusOr<Keyspace> keyspace = NamedKeyspace(api, call);
  if (!keyspace.ok()) return RefuseKeyspace(call, keyspace.status());
  api.cluster().keyspaces().SetState(keyspace->id(), state,
                                     AfterKeyspaceChange(api, call, "set keyspace state"));
}

// nullopt after a 400.  A misspelled parameter must not shorten the grace period to the default.
std::optional<uint32_t> GraceSeconds(const CallPtr& call) {
  std::optional<uint32_t> seconds = 86'400;
  for (const auto& [name, value] : call->request().query) {
    seconds = name == "grace_seconds" ? ParseDecimal<uint32_t>(value) : std::nullopt;
    if (!seconds) break;
  }
  const std::string& body = call->request().body;
  if (seconds && (body.empty() || ParseJson(body).value_or(Json(body)).empty())) return seconds;
  return call->Refuse(
      fmt::format("expected only the query parameter grace_seconds, from 0 to {}", UINT32_MAX));
}

void DeleteKeyspace(Api& api, const CallPtr& call) {
  const std::optional<uint32_t> grace_s = GraceSeconds(call);
  if (!grace_s) return;
  const absl::StatusOr<Keyspace> keyspace = NamedKeyspace(api, call);
  if (!keyspace.ok()) return RefuseKeyspace(call, keyspace.status(), 404);
  api.cluster().keyspaces().Delete(keyspace->id(), *grace_s,
                                   AfterKeyspaceChange(api, call, "delete keyspace", 409));
}

void UndeleteKeyspace(Api& api, const CallPtr& call) {
  const absl::StatusOr<Keyspace> keyspace = NamedKeyspace(api, call);
  if (!keyspace.ok()) return RefuseKeyspace(call, keyspace.status(), 404);
  api.cluster().keyspaces().Undelete(keyspace->id(),
                                     AfterKeyspaceChange(api, call, "undelete keyspace", 409));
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
  for (size_t i = 0; i < std::min(limit, found.size()); ++i)
    page.push_back(KeyspaceJson(api.cluster(), found[i]));
  Json out = {{"keyspaces", std::move(page)},
              {"next_page_token", found.size() > limit ? std::to_string(found.back().id()) : ""}};
  const auto purged =
      api.cluster().Read([](const ClusterState& s) { return s.keyspaces.purged_ids(); });
  if (!purged.empty()) out["purged_ids"] = purged;
  const auto closed =
      api.cluster().Read([](const ClusterState& s) { return s.keyspaces.ForgottenClosedIds(); });
  if (!closed.empty()) out["forgotten_closed_ids"] = closed;
  call->Reply(std::move(out));
}

void GetKeyspaceById(Api& api, const CallPtr& call, uint64_t id) {
  const auto keyspace =
      api.cluster().Read([&](const ClusterState& s) { return s.keyspaces.ById(id); });
  if (!keyspace.ok()) return RefuseKeyspace(call, keyspace.status());
  call->Reply(KeyspaceJson(api.cluster(), *keyspace));
}

void GetKeyspaceByName(Api& api, const CallPtr& call) {
  const absl::StatusOr<Keyspace> keyspace = NamedKeyspace(api, call);
  if (keyspace.ok()) return call->Reply(KeyspaceJson(api.cluster(), *keyspace));
  const bool purged = api.cluster().Read(
      [&](const ClusterState& s) { return s.keyspaces.WasPurged(call->Param("name")); });
  RefuseKeyspace(call, keyspace.status(), purged ? 404 : 500);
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
  api.Route("DELETE", path + "/{name}", c, DeleteKeyspace);
  api.Route("POST", path + "/{name}/undelete", c, UndeleteKeyspace);
  api.Route("PATCH", path + "/{name}/config", c, WithBody(ConfigureKeyspace, /*typed=*/false));
  api.Route("PUT", path + "/{name}/state", c, WithBody(SetKeyspaceState, /*typed=*/false));
}

}  // namespace tikv::pd
