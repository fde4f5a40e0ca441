// Access control: /pd/api/v1/access.
#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "pd/core/grant_json.h"
#include "pd/core/json.h"
#include "pd/service/http/api.h"
#include "pd/service/http/audit.h"

namespace tikv::pd {
namespace {

Json GrantEntryJson(const AccessStatus& status, const GrantStatus& entry) {
  const TenantTraffic& traffic = entry.traffic;
  Json refused = {{"rights", traffic.refused_for_rights},
                  {"rate", traffic.refused_for_rate},
                  {"quota", traffic.refused_for_quota}};
  Json usage = {{"bytes", entry.storage.bytes},
                {"regions", entry.storage.regions},
                {"region_limit", RegionLimitOf(entry.storage.bytes, entry.grant->quota_bytes())},
                {"units_per_second", traffic.units_per_second},
                {"debt_ms", traffic.debt_ms},
                {"over_quota", entry.storage.level != QuotaLevel::kWithin},
                {"requests", traffic.requests},
                {"delayed", traffic.delayed},
                {"refused", std::move(refused)}};
  return {{"name", entry.grant->name()},
          {"grant", GrantJson(*entry.grant, status.keyspace_names)},
          {"ready", entry.ready},
          {"usage", std::move(usage)}};
}

void ShowAccess(Api& api, const CallPtr& call) {
  const std::string with_grants = call->Query("grants");
  if (!with_grants.empty() && with_grants != "true" && with_grants != "false") {
    return call->Message("grants must be true or false", 400);
  }
  Cluster& cluster = api.cluster();
  const AccessStatus status = cluster.tenants().Status();
  const std::string caller = CallerName(cluster, *call);
  const absl::Status enforceable = cluster.access().CheckEnforceable();
  Json out = {
      {"mode", AccessModeName(status.table->mode())},
      {"version", status.table->version()},
      {"ready", status.ready},
      {"stores_behind", status.lagging.connected},
      {"stores_unreachable", status.lagging.unreachable},
      {"caller", {{"name", caller}, {"member", cluster.access().IsMember(caller)}}},
      {"cannot_enforce", absl::IsFailedPrecondition(enforceable) ? Message(enforceable) : ""}};
  if (with_grants != "false") {
    Json& grants = out["grants"] = Json::array();
    for (const GrantStatus& entry : status.grants) grants.push_back(GrantEntryJson(status, entry));
  }
  call->Reply(std::move(out));
}

void ShowGrant(Api& api, const CallPtr& call) {
  const std::string& name = call->Param("name");
  const AccessStatus status = api.cluster().tenants().Status(name);
  if (status.grants.empty()) return call->Error(NotFound("{} has no grant", name));
  call->Reply(GrantEntryJson(status, status.grants.front()));
}

void ReplyAccessChanged(const Cluster& cluster, const CallPtr& call, const AccessChange& made) {
  if (made.mode) AuditChange(cluster, *call, "set access mode", AccessModeName(*made.mode));
  for (const auto& [name, grant] : made.grants) {
    AuditChange(cluster, *call, grant ? "set grant" : "revoke grant",
                grant ? fmt::format("{} {}", name, Dump(GrantJson(*grant, {}), false)) : name);
  }
  const bool changed = made.mode || !made.grants.empty();
  call->Message(changed ? "The access table is updated." : "The access table is unchanged.");
}

Callback<absl::StatusOr<AccessChange>> AccessReply(Cluster* cluster, const CallPtr& call) {
  return [cluster, call](absl::StatusOr<AccessChange> made) {
    if (!made.ok())
      return call->Error(made.status(), absl::IsFailedPrecondition(made.status()) ? 409 : 503);
    // Thousands of log lines must not hold up the metadata store's thread.
    cluster->host().executor->Post(
        [cluster, call, made = *std::move(made)] { ReplyAccessChanged(*cluster, call, made); });
  };
}

void ChangeAccess(Api& api, const CallPtr& call, const AccessChange& change) {
  Cluster& cluster = api.cluster();
  cluster.access().Change(change, CallerName(cluster, *call), AccessReply(&cluster, call));
}

void SetAccessMode(Api& api, const CallPtr& call, Json& body) {
  for (const auto mode : {AccessTable::OFF, AccessTable::LOG, AccessTable::ENFORCE}) {
    if (body == Json{{"mode", AccessModeName(mode)}})
      return ChangeAccess(api, call, {.mode = mode});
  }
  call->Message(R"(expected an object with only "mode": off, log or enforce)", 400);
}

void SetGrants(Api& api, const CallPtr& call, Json& body) {
  if (!body.is_object() || body.size() > size_t{protocol::kMaxGrants}) {
    return call->Error(
        InvalidArgument("expected an object of at most {} grants", protocol::kMaxGrants));
  }
  const auto find_keyspace = [&](const std::string& name) {
    return api.cluster().Read([&](const ClusterState& s) { return s.keyspaces.ByName(name); });
  };
  AccessChange change;
  size_t bytes = 0;
  for (const auto& [name, json] : body.items()) {
    absl::StatusOr<Grant> grant = ParseGrant(name, json, find_keyspace);
    if (!grant.ok()) return call->Error(grant.status());
    // Checked here too, to bound the work under the cluster's lock.
    if (bytes += grant->ByteSizeLong(); bytes > protocol::kMaxAccessTableBytes) {
      return call->Error(
          InvalidArgument("the grants exceed {}", HumanBytes(protocol::kMaxAccessTableBytes)));
    }
    change.grants[name] = *std::move(grant);
  }
  ChangeAccess(api, call, change);
}

void SetGrant(Api& api, const CallPtr& call, Json& body) {
  Json grants;
  grants[call->Param("name")] = std::move(body);
  SetGrants(api, call, grants);
}

void SetGrantLimits(Api& api, const CallPtr& call, Json& body) {
  constexpr char kExpected[] =
      R"(expected an object with "rate", "quota_bytes" or both, as whole numbers)";
  if (!body.is_object() || body.empty()) return call->Message(kExpected, 400);
  LimitChange limits{.name = call->Param("name")};
  for (const auto& [key, value] : body.items()) {
    const std::optional<uint64_t> limit = AsUint(value);
    if (!limit || (key != "rate" && key != "quota_bytes")) return call->Message(kExpected, 400);
    (key == "rate" ? limits.rate : limits.quota_bytes) = limit;
  }
  Cluster& cluster = api.cluster();
  cluster.access().SetLimits(limits, CallerName(cluster, *call), AccessReply(&cluster, call));
}

void RevokeGrant(Api& api, const CallPtr& call) {
  ChangeAccess(api, call, {.grants = {{call->Param("name"), std::nullopt}}});
}

}  // namespace

void RegisterAccessRoutes(Api& api) {
  const Served c = Served::kCluster;
  api.Route("GET", "access", c, ShowAccess);
  api.Route("PUT", "access/mode", c, WithBody(SetAccessMode, /*typed=*/false));
  api.Route("POST", "access/grants", c, WithBody(SetGrants, /*typed=*/false));
  api.Route("GET", "access/grants/{name}", c, ShowGrant);
  api.Route("PUT", "access/grants/{name}", c, WithBody(SetGrant, /*typed=*/false));
  api.Route("PATCH", "access/grants/{name}", c, WithBody(SetGrantLimits, /*typed=*/false));
  api.Route("DELETE", "access/grants/{name}", c, RevokeGrant);
}

}  // namespace tikv::pd
