// The run-time configuration.
#include <absl/strings/str_split.h>

#include <algorithm>

#include "lib/base/status.h"
#include "lib/config/units.h"
#include "pd/core/config_keys.h"
#include "pd/core/resource_controller.h"
#include "pd/meta/meta_store.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

constexpr char kUpdated[] = "The config is updated.";

// Sections of the original whose features are another's here or have no settings.
constexpr char kOtherSections[] = R"({
  "labels": {},
  "dashboard": {"tidb-cacert-path": "", "tidb-cert-path": "", "tidb-key-path": "",
                "public-path-prefix": "/dashboard", "internal-proxy": false,
                "enable-telemetry": false, "enable-experimental": false,
                "disable-custom-prom-addr": false},
  "micro-service": {"enable-scheduling-fallback": "true", "enable-tso-dynamic-switching": "false",
                    "enable-resource-manager-fallback": "true"}
})";

// The names under which the original shows some keys of its file.
void RenameAsShown(Json* config) {
  const std::pair<const char*, const char*> kShown[] = {
      {"auto-compaction-retention", "auto-compaction-retention-v2"},
      {"tick-interval", "TickInterval"},
      {"election-interval", "ElectionInterval"},
      {"enable-prevote", "PreVote"}};
  for (const auto& [name, shown] : kShown) {
    auto it = config->find(name);
    if (it == config->end()) continue;
    (*config)[shown] = Json(*it);
    config->erase(name);
  }
}

// What this member runs with, then the run-time sections.
Json WholeConfig(Api& api, const Json& sections) {
  Json out = Json::parse(api.cluster().host().process_config);
  RenameAsShown(&out);
  // A number of bytes, there.
  if (auto it = out.find("max-request-bytes"); it != out.end() && it->is_string()) {
    if (auto size = config::ParseSize(it->get<std::string>()); size.ok()) *it = size->bytes;
  }
  out["keyspace"]["meta-service-groups"] = nullptr;
  out["enable-grpc-gateway"] = true;
  out["enable-local-tso"] = false;
  for (const auto& [name, value] : sections.items()) out[name] = value;
  const Json others = Json::parse(kOtherSections);
  for (const auto& [name, value] : others.items()) out[name] = value;
  out["controller"] = Json::parse(kControllerDefaults);
  return out;
}

void GetAll(Api& api, const CallPtr& call) {
  const Json sections =
      api.cluster().Read([](const ClusterState& s) { return Json(s.config.document()); });
  call->Reply(WholeConfig(api, sections));
}

void GetDefault(Api& api, const CallPtr& call) {
  call->Reply(WholeConfig(api, Config::Defaults()));
}

// The file's spelling of the list would replace the schedulers that were added since.
bool RefuseSchedulerList(const CallPtr& call, const Json& body) {
  if (!body.contains("schedulers") && !body.contains("schedule.schedulers")) return false;
  call->Message("config item schedulers cannot be changed online: use /pd/api/v1/schedulers", 400);
  return true;
}

// Config notes only changed values.  This adds the other keys without effect that `body` names,
// unless it is a section that a tool has read and posts back.  `section` is empty for flat keys.
// Clients match on the plain answer to a request that merely restates settings, so then these
// notes only go to the log.
void NoteUnchangedKeys(Api& api, const std::string& section, const Json& body, bool changed,
                       Config::Notes* notes) {
  if (!section.empty() && body.size() * 2 > Config::Defaults().at(section).size()) return;
  std::vector<std::string> prefixes = {section + "."};
  if (section.empty()) prefixes = {"", "schedule.", "replication.", "pd-server."};
  Config::Notes named;
  for (const auto& [key, value] : body.items()) {
    for (const std::string& prefix : prefixes) {
      if (ConfigKeys().Find(prefix + key) == nullptr) continue;
      ReviewChanges(ConfigKeys(), prefix, Json(), Json::object({{key, value}}), &named)
          .IgnoreError();
      break;
    }
  }
  const bool restates = !changed && (!section.empty() || named.size() < body.size());
  std::erase_if(named, [&](const auto& note) { return std::ranges::count(*notes, note) > 0; });
  if (restates) return api.cluster().Warn(named);
  notes->insert(notes->end(), named.begin(), named.end());
}

// ?reset=KEY,KEY adds their defaults to the body.  False after a 400.
bool AddDefaults(const CallPtr& call, Json* body) {
  const std::vector<std::string> keys =
      absl::StrSplit(call->Query("reset"), ',', absl::SkipEmpty());
  for (const std::string& key : keys) {
    if (ConfigKeys().Find(key) == nullptr) {
      call->Message(fmt::format("cannot reset {}: there is no such key", key.substr(0, 128)), 400);
      return false;
    }
    const std::string stored = Config::StoredKey(key);
    const Json* value = &Config::Defaults();
    for (const absl::string_view name : absl::StrSplit(stored, '.')) {
      const auto member = value->find(std::string(name));
      if ((value = member == value->end() ? nullptr : &*member) == nullptr) break;
    }
    if (!body->is_object()) continue;
    if (stored == "label-property.reject-leader") body->emplace(stored, Json::array());
    if (stored == "gc.lifetime") body->emplace(stored, "0s");   // It cannot be unset again.
    if (value != nullptr) body->emplace(stored, Json(*value));  // Other keys are not stored.
  }
  return true;
}

void Set(Api& api, const CallPtr& call) {
  auto body = call->Body(false);
  if (!body || !AddDefaults(call, &*body) || RefuseSchedulerList(call, *body)) return;
  // No part of the stored configuration, but of the original's.
  std::string log_level;
  if (auto it = body->find("log.level"); body->is_object() && it != body->end()) {
    if (!it->is_string()) return call->Message("the log level is illegal", 400);
    log_level = it->get<std::string>();
    if (absl::Status s = CheckLogLevel(api, log_level); !s.ok()) return call->Error(s);
    body->erase(it);
  }
  // All or nothing: the level changes once the rest is accepted.
  const auto notes = std::make_shared<Config::Notes>();
  const auto changed = std::make_shared<bool>(true);
  const auto finish = [&api, call, log_level, notes, changed, items = *body](
                          const char* text, const absl::Status& s) {
    if (!s.ok()) return call->Error(s);
    NoteUnchangedKeys(api, "", items, *changed, notes.get());
    if (!log_level.empty()) ChangeLogLevel(api, log_level).IgnoreError();
    ReplyChanged(api, call, text, *notes);
  };
  if (!log_level.empty() && body->empty()) return finish(kUpdated, absl::OkStatus());
  const std::string ttl_text = call->Query("ttlSecond");
  if (ttl_text.empty()) {
    return api.cluster().settings().Change(
        [&](Config& c) {
          const Json before = c.document();
          RETURN_IF_ERROR(c.Update(*body, notes.get()));
          *changed = c.document() != before;
          return absl::OkStatus();
        },
        [finish](absl::Status s) { finish(kUpdated, s); });
  }
  const int64_t ttl = ParseDecimal<int64_t>(ttl_text).value_or(-1);  // 0 drops the value again.
  if (ttl < 0 || ttl >= 1'000'000'000) return call->Message(GoNumberError("Atoi", ttl_text), 400);
  const int64_t until = ttl == 0 ? 0 : api.cluster().NowMs() + ttl * 1000;
  finish("The ttl config is updated.",
         api.cluster().settings().SetTemporary(*body, until, notes.get()));
}

void GetSection(Api& api, const CallPtr& call, const std::string& section) {
  call->Reply(
      api.cluster().Read([&](const ClusterState& s) { return Json(s.config.Section(section)); }));
}

void SetSection(Api& api, const CallPtr& call, const std::string& section) {
  auto body = call->Body();
  if (!body || RefuseSchedulerList(call, *body)) return;
  const auto notes = std::make_shared<Config::Notes>();
  const auto changed = std::make_shared<bool>(true);
  api.cluster().settings().Change(
      [&](Config& c) {
        const Json before = c.document();
        RETURN_IF_ERROR(c.UpdateSection(section, *body, notes.get()));
        *changed = c.document() != before;
        return absl::OkStatus();
      },
      [&api, call, notes, changed, section, items = *body](absl::Status s) {
        if (s.ok()) {
          NoteUnchangedKeys(api, section, items, *changed, notes.get());
          return ReplyChanged(api, call, kUpdated, *notes);
        }
        absl::IsInvalidArgument(s) ? call->InputError(Message(s)) : call->Error(s);
      });
}

void SetVersion(Api& api, const CallPtr& call, Json& body) {
  auto it = body.find("cluster-version");
  if (it == body.end() || !it->is_string()) return call->Message("not set cluster-version", 400);
  const std::string version = it->get<std::string>();
  api.cluster().settings().Change(
      [&](Config& c) -> absl::Status {
        absl::Status s = c.SetClusterVersion(version);
        return s.ok() ? s
                      : FailedPrecondition("{} is not in dotted-tri format", version.substr(0, 64));
      },
      call->Then(kUpdated));
}

void SetLabelProperty(Api& api, const CallPtr& call, Json& body) {
  std::map<std::string, std::string> fields;
  for (const char* name : {"type", "action", "label-key", "label-value"}) {
    auto it = body.find(name);
    if (it == body.end()) continue;
    if (!it->is_string()) return call->InputError("json: cannot unmarshal into string");
    fields[name] = it->get<std::string>();
  }
  const auto notes = std::make_shared<Config::Notes>();
  api.cluster().settings().Change(
      [&](Config& c) {
        return c.SetLabelProperty(fields["type"], fields["action"], fields["label-key"],
                                  fields["label-value"], notes.get());
      },
      [&api, call, notes](absl::Status s) {
        s.ok() ? ReplyChanged(api, call, kUpdated, *notes) : call->Error(s);
      });
}

void ReplicationStatus(Api& api, const CallPtr& call) {
  call->Reply(api.cluster().ReadCounts([](const ClusterState& s, const ClusterView& view) -> Json {
    Json dr = {{"label_key", ""}, {"state", ""}, {"state_id", 0}, {"total_regions", 0}};
    if (s.config.dr().enabled) {
      dr = {{"label_key", s.config.dr().label_key},
            {"state", s.dr.state()},
            {"state_id", s.dr.state_id()},
            {"acid_consistent", s.dr.phase() == DrAutoSync::Phase::kSync},
            {"total_regions", s.regions.size()},
            {"synced_regions", s.dr.SyncedRegions(s.regions)},
            {"recover_progress", s.dr.Progress(s.regions)},
            {"waiting_for", s.dr.WaitingFor(s.DrView(view.now_ms))}};
    }
    return {{"mode", s.config.Section("replication-mode").at("replication-mode")},
            {"dr-auto-sync", dr}};
  }));
}

}  // namespace

void ReplyChanged(Api& api, const CallPtr& call, std::string text, const Config::Notes& notes) {
  api.cluster().Warn(notes);
  for (const std::string& note : notes) text += fmt::format(" Warning: {}.", note);
  call->Message(text);
}

void RegisterConfigRoutes(Api& api) {
  const Served l = Served::kLeader;
  api.Route("GET", "config", l, GetAll);
  api.Route("POST", "config", l, Set);
  api.Route("GET", "config/default", l, GetDefault);
  const std::pair<const char*, const char*> sections[] = {{"schedule", "schedule"},
                                                          {"replicate", "replication"},
                                                          {"replication-mode", "replication-mode"}};
  for (const auto& [path, section] : sections) {
    const std::string name = section;
    api.Route("GET", fmt::format("config/{}", path), l,
              [name](Api& a, const CallPtr& c) { GetSection(a, c, name); });
    api.Route("POST", fmt::format("config/{}", path), l,
              [name](Api& a, const CallPtr& c) { SetSection(a, c, name); });
  }
  for (const std::string name : {"pd-server", "cluster-version", "label-property"}) {
    api.Route("GET", "config/" + name, l,
              [name](Api& a, const CallPtr& c) { GetSection(a, c, name); });
  }
  api.Route("POST", "config/cluster-version", l, WithObject(SetVersion));
  api.Route("POST", "config/label-property", l, WithObject(SetLabelProperty));
  api.Route("GET", "replication_mode/status", l, ReplicationStatus);
}

}  // namespace tikv::pd
