#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>

#include "lib/http/message.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/pods.h"
#include "operator/spec/revision.h"
#include "operator/spec/settings.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kChangeConfigStep[] = "ChangeConfig";
constexpr int64_t kFormatThatResets = 9;   // From this one on, every PD member knows ?reset=.
constexpr char kLogLevel[] = "log.level";  // The only key that a member of PD changes for itself.

// Whether the program would take it when it starts.  What it never takes would only break it.
bool WantsRestart(const api::LiveConfig& config) {
  // Releases up to 0.2.0 declare no reason.
  return config.needs_restart.value_or(config.why.find("not be changed") != std::string::npos);
}

// Notes what became of what `who` was asked.  True when there is news.
bool Hear(const Pass& pass, const std::string& who, api::LiveConfig* config) {
  for (const Configured& answer : pass.seen.configured) {
    if (answer.who != who || answer.config != config->asked) continue;
    (answer.refusal.empty() ? config->taken : config->refused) = config->asked;
    config->why = answer.refusal;
    config->needs_restart = answer.needs_restart;
    config->asked.clear();
    return true;
  }
  return false;
}

// What was refused is not wanted any more.
void Forgive(api::LiveConfig* config) {
  config->refused.clear();
  config->why.clear();
  config->needs_restart.reset();
}

// Of a config map; nullopt when it is gone.
std::optional<spec::Settings> SettingsIn(const Pass& pass, const std::string& name) {
  for (const Group& group : pass.groups) {
    if (group.config_map == name) return spec::ReadSettings(group.config);
  }
  for (const api::ConfigMap& map : pass.seen.config_maps) {
    const auto file = map.spec.data.find("config.toml");
    if (map.meta.name == name && file != map.spec.data.end()) {
      return spec::ReadSettings(file->second);
    }
  }
  return std::nullopt;
}

Configure ToStore(const Pass& pass, const Instance& store, std::string config,
                  const spec::Settings& changed) {
  // Not kept by the store: its file belongs to the config map.
  return {store.meta.name, std::move(config),
          fmt::format("{}://{}:{}/config?persist=false", spec::SchemeOf(pass.cluster),
                      spec::HostOf(pass.cluster, store.meta.name), spec::kStoreStatusPort),
          api::Json(changed).dump()};
}

Configure ToMember(const Pass& pass, const Instance& member, std::string config,
                   const spec::Settings& changed) {
  return {member.meta.name, std::move(config),
          fmt::format("{}://{}:{}/pd/api/v1/admin/log", spec::SchemeOf(pass.cluster),
                      spec::HostOf(pass.cluster, member.meta.name), spec::kPdClientPort),
          changed.at(kLogLevel).dump()};
}

void Compare(Pass& pass, Instance* instance) {
  const bool pd = instance->component == spec::kPd;
  api::LiveConfig& config = instance->config;
  const std::string& running =
      config.taken.empty() ? instance->pod->meta.Annotation(spec::kConfigAnnotation) : config.taken;
  // What was begun is brought to its end first: what is half known cannot be compared.
  const std::string& wanted = config.asked.empty() ? instance->group->config_map : config.asked;
  if (running == wanted) return Forgive(&config);
  if (config.refused == wanted) {
    if (!WantsRestart(config)) {
      return pass.Block("ConfigRefused", fmt::format("{}: {}", instance->meta.name, config.why));
    }
    instance->needs_restart = config.why;
    return;
  }
  std::optional<spec::Settings> from = SettingsIn(pass, running), to = SettingsIn(pass, wanted);
  if (!from || !to) {
    instance->needs_restart = "its running configuration is no longer known";
    return;
  }
  if (pd) {
    spec::TakeSharedByPd(&*from);
    spec::TakeSharedByPd(&*to);
  }
  const spec::SettingsChange change = spec::Compare(*from, *to);
  const bool only_log_level = change.changed.size() == 1 && change.changed.contains(kLogLevel);
  if (!change.dropped.empty()) {
    instance->needs_restart = change.dropped + " goes back to its default";
  } else if (pd && !change.changed.empty() && !only_log_level) {
    instance->needs_restart = "PD reads " + spec::KeysOf(change.changed) + " when it starts";
  } else if (!change.changed.empty() && instance->broken()) {
    instance->needs_restart =
        "it cannot take " + spec::KeysOf(change.changed) + " while it is down";
  } else if (!change.changed.empty()) {
    instance->to_take_over = (pd ? ToMember : ToStore)(pass, *instance, wanted, change.changed);
  }
}

// Takes out of `shared` what PD must not be sent, and returns what the user should know about it.
std::string Withhold(const Pass& pass, const spec::Settings& given, spec::Settings* shared) {
  // An older PD refuses this key, and a refused request is not repeated.
  if (std::ranges::any_of(pass.members, [](const Member& m) { return m.outdated(); })) {
    shared->erase("label-property.reject-leader");
  }
  std::string warning;
  const auto strict = shared->find("replication.strictly-match-label");
  if (strict != shared->end() && strict->second != false && !pass.cluster.spec.topology.empty()) {
    shared->erase(strict);
    warning =
        "replication.strictly-match-label is ignored: the operator labels stores from "
        "spec.topology after they have registered. ";
  }
  if (given.contains("schedule.schedulers")) {
    warning += "schedule.schedulers only applies to a new cluster: use /pd/api/v1/schedulers. ";
  }
  if (!warning.empty()) warning.pop_back();
  return warning;
}

// The keys that the operator has set, and that have left the spec.  Earlier releases of PD cannot
// reset them, so they wait for the upgrade.
std::vector<std::string> KeysToReset(const Pass& pass, const Group& group,
                                     const spec::Settings& shared) {
  std::vector<std::string> keys;
  if (pass.cluster.status.cluster_format < kFormatThatResets) return keys;
  for (const std::string& key : group.status.shared_keys) {
    if (!shared.contains(key)) keys.push_back(key);
  }
  return keys;
}

void RecordKeys(const spec::Settings& set, const std::vector<std::string>& reset,
                std::vector<std::string>* keys) {
  std::erase_if(*keys, [&](const auto& key) { return std::ranges::count(reset, key) > 0; });
  for (const auto& [key, value] : set) {
    if (std::ranges::count(*keys, key) == 0) keys->push_back(key);
  }
}

// Settings that PD keeps for all of its members: it is told once.
void ChangeShared(Pass& pass, Group* group) {
  const spec::Settings given = spec::ReadSettings(group->spec.instance.config);
  spec::Settings own = given;
  spec::Settings shared = spec::TakeSharedByPd(&own);
  const std::vector<std::string> removed = KeysToReset(pass, *group, shared);
  const std::string reset = absl::StrJoin(removed, ",");
  const std::string warning = Withhold(pass, given, &shared);
  api::LiveConfig& config = group->status.config;
  Hear(pass, group->meta.name, &config);
  if (shared.empty() && warning.empty() && reset.empty()) {
    config = {};
    return;
  }
  const std::string body = api::Json(shared).dump();
  const std::string wanted = spec::HashOf(body + warning + reset);
  if (config.taken == wanted) {
    RecordKeys(shared, removed, &group->status.shared_keys);
    config.taken = spec::HashOf(body + warning);
    return Forgive(&config);
  }
  if (config.refused == wanted) return pass.Block("ConfigRefused", config.why);
  if (config.asked != wanted && !warning.empty()) {
    pass.Do(Event{api::RefTo(pass.cluster), true, "SettingIgnored", warning});
  }
  config.asked = wanted;
  pass.Do(Configure{group->meta.name, wanted,
                    fmt::format("{}://{}/pd/api/v1/config{}", spec::SchemeOf(pass.cluster),
                                spec::PdAddress(pass.cluster),
                                reset.empty() ? "" : "?reset=" + tikv::http::PercentEncode(reset)),
                    body});
  pass.Wait(absl::Seconds(1));
  pass.Step(kChangeConfigStep, group->meta.name, "PD to apply its settings");
}

}  // namespace

void CompareConfigs(Pass& pass) {
  for (Instance* instance : pass.Instances()) {
    const api::Pod* pod = instance->pod;
    if (pod == nullptr || instance->group == nullptr || instance->group->config_map.empty()) {
      continue;
    }
    const std::string process = fmt::format("{}/{}", pod->meta.uid, pod->restarts);
    if (instance->config.process != process) instance->config = {};
    const bool news = Hear(pass, instance->meta.name, &instance->config);
    if (news && instance->config.why.empty()) {
      pass.Tell(*instance, "ConfigChanged", "applied the new configuration without a restart");
    }
    Compare(pass, instance);
    const std::string& secret = pod->meta.Annotation(spec::kTlsSecretAnnotation);
    if (!secret.empty() && pass.cluster.spec.tls && !pass.spec_refused &&
        secret != spec::TlsSecretName(pass.cluster, instance->component)) {
      instance->needs_restart = "its certificate is in another secret";
    }
  }
}

void ChangeConfigs(Pass& pass) {
  Group* pd = pass.FindGroup(spec::PdGroupName(pass.cluster));
  if (pd != nullptr && pass.seen.pd) ChangeShared(pass, pd);
  for (Instance* instance : pass.Instances()) {
    const bool may = instance->to_take_over && instance->ready() && !instance->outdated() &&
                     !instance->leaving();
    if (!may) continue;
    // One at a time: what harms one does not harm the others.
    instance->config.process =
        fmt::format("{}/{}", instance->pod->meta.uid, instance->pod->restarts);
    instance->config.asked = instance->to_take_over->config;
    pass.BeginTask();
    pass.Do(*instance->to_take_over);
    pass.Wait(absl::Seconds(1));
    return pass.Step(kChangeConfigStep, instance->meta.name, "the changes to be applied");
  }
}

}  // namespace tikv_operator::reconcile
