#include <set>

#include "lib/base/status.h"
#include "lib/base/version.h"
#include "operator/api/quantity.h"
#include "operator/reconcile/drafts.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/backup_storage.h"
#include "operator/spec/data_location.h"
#include "operator/spec/grants.h"
#include "operator/spec/objects.h"
#include "operator/spec/releases.h"
#include "operator/spec/rules.h"
#include "operator/spec/settings.h"
#include "operator/spec/tidb.h"
#include "operator/spec/user_metadata.h"

namespace tikv_operator::reconcile {
namespace {

// Pods are named <cluster>-<group>-<number>, which must fit a DNS label.
constexpr size_t kMaxGroupName = 52;

constexpr double kMinVolumeBytes = 32 << 20;  // A server's empty files take more.

absl::Status CheckSize(const std::string& group, const char* field, const std::string& size) {
  if (api::ParseQuantity(size).value_or(0) >= kMinVolumeBytes) return absl::OkStatus();
  return tikv::InvalidArgument("{}: {} {} is not a usable size, such as 10Gi", group, field, size);
}

std::vector<spec::DataLocation> DataLocationsOf(const api::TikvCluster& cluster,
                                                std::string_view component, const std::string& name,
                                                const api::Template& instance) {
  const std::optional<Draft> draft = DraftOf(cluster, component, name, {.instance = instance});
  if (!draft) return {};
  return spec::DataLocationsOf(draft->pod, api::TextAt(draft->config_map, {"data", "config.toml"}));
}

// The operator deletes a claim once the data has moved to others, so it must be on those.  A group
// that runs with its data elsewhere may go on so.
absl::Status CheckDataLocations(const Pass& pass, const api::TikvCluster& cluster,
                                std::string_view component, const std::string& name,
                                const api::Template& wanted) {
  const Group* group = FindByName(pass.groups, name);
  const bool has_data = group != nullptr && group->refusal.empty() &&
                        std::ranges::any_of(pass.Instances(), [&](const Instance* i) {
                          return i->group == group && !i->id.empty();
                        });
  const bool unchanged = has_data && group->spec.instance.pod == wanted.pod &&
                         group->spec.instance.config == wanted.config;
  if (unchanged) return absl::OkStatus();
  const auto before = has_data ? DataLocationsOf(cluster, component, name, group->spec.instance)
                               : std::vector<spec::DataLocation>();
  const auto after = DataLocationsOf(cluster, component, name, wanted);
  for (size_t i = 0; i < after.size(); ++i) {
    if (i < before.size() && !before[i].SameAs(after[i])) {
      return tikv::InvalidArgument(
          "{}: the edit would move {} away from the data that is there: take it back{}", name,
          after[i].path,
          component == spec::kPd
              ? ""
              : ", or also rename the group, which moves its data to new stores");
    }
    if (i >= before.size() && !after[i].on_own_claim) {
      return tikv::InvalidArgument(
          "{}: {} would not be on the instance's claim, so its data would end with the pod: choose "
          "the disk with storage.className or raftLogStorage",
          name, after[i].path);
    }
  }
  return absl::OkStatus();
}

absl::Status CheckGroup(const Pass& pass, const api::TikvCluster& cluster,
                        std::string_view component, const std::string& name,
                        const api::GroupTemplate& group) {
  if (name.size() > kMaxGroupName) {
    return tikv::InvalidArgument("{} is longer than {} characters", name, kMaxGroupName);
  }
  if (group.replicas < 0) return tikv::InvalidArgument("{}: replicas must not be negative", name);
  RETURN_IF_ERROR(CheckSize(name, "storage.size", group.instance.storage.size));
  api::GroupSpec spec;
  spec.instance = group.instance;
  RETURN_IF_ERROR(spec::ConfigMapObject(cluster, component, name, spec).status());
  RETURN_IF_ERROR(pass.CheckTemplate(name, group.instance));
  return CheckDataLocations(pass, cluster, component, name, group.instance);
}

// Programs understand the data and the messages of the minor version before theirs.  Until all
// instances have been upgraded that can be taken back.
absl::Status CheckUpgrade(const std::string& from, const std::string& to) {
  const auto old = tikv::Version::Parse(from), wanted = tikv::Version::Parse(to);
  if (!old.ok() || !wanted.ok()) return absl::OkStatus();
  if (!wanted->CompatibleWith(*old)) {
    return tikv::InvalidArgument(
        "cannot downgrade to version {}, which may not read the data written by {}: choose that "
        "version or a later one",
        to, from);
  }
  const uint64_t steps =
      wanted->major == old->major ? wanted->minor - old->minor : wanted->major - old->major;
  if (steps <= 1) return absl::OkStatus();
  return tikv::InvalidArgument(
      "cannot upgrade from version {} to {} in one step: upgrade to the versions in between first",
      from, to);
}

bool IsRelease(const std::string& version, uint64_t major, uint64_t minor) {
  const auto parsed = tikv::Version::Parse(version);
  return parsed.ok() && parsed->major == major && parsed->minor == minor;
}

// Whether the group's stores have them; nullopt if it has no data yet.
std::optional<bool> HasRaftLogVolumes(const Pass& pass, const std::string& name) {
  if (const Group* group = FindByName(pass.groups, name)) {
    const bool has_data = std::ranges::any_of(
        pass.stores, [&](const Store& store) { return store.group == group && !store.id.empty(); });
    return has_data ? std::optional(group->spec.instance.raft_log_storage.has_value())
                    : std::nullopt;
  }
  const std::vector<std::string> kept = pass.Leftover({.meta = {.name = name}});
  if (kept.empty()) return std::nullopt;
  return std::ranges::any_of(kept, [&](const std::string& store) {
    return FindByName(pass.seen.claims, spec::RaftLogClaimName(store)) != nullptr;
  });
}

absl::Status CheckRaftLogVolume(const Pass& pass, const std::string& version,
                                const std::string& name, const api::Template& wanted) {
  if (HasRaftLogVolumes(pass, name) == !wanted.raft_log_storage) {
    return tikv::InvalidArgument(
        "{}: stores cannot gain or lose raftLogStorage: also rename the group, which moves its "
        "data to new stores",
        name);
  }
  if (!wanted.raft_log_storage) return absl::OkStatus();
  if (IsRelease(version, 0, 1))
    return tikv::InvalidArgument("{}: raftLogStorage needs version 0.2.0", name);
  if (spec::ReadSettings(wanted.config).contains("raft-engine.dir"))
    return tikv::InvalidArgument("{}: raftLogStorage and raft-engine.dir are both set", name);
  return CheckSize(name, "raftLogStorage.size", wanted.raft_log_storage->size);
}

absl::Status CheckAutoscaling(const std::string& name, const api::StoreGroupTemplate& group) {
  if (!group.autoscaling) return absl::OkStatus();
  const std::string& size = group.autoscaling->max_volume_size;
  if (!size.empty() && api::ParseQuantity(size) < api::ParseQuantity(group.instance.storage.size))
    return tikv::InvalidArgument("{}: autoscaling.maxVolumeSize is below storage.size", name);
  if (group.autoscaling->max_stores.value_or(group.replicas) < group.replicas)
    return tikv::InvalidArgument("{}: autoscaling.maxStores is below replicas", name);
  return absl::OkStatus();
}

// Every member that starts with this key begins a cluster of its own.
absl::Status CheckNotForced(const std::string& pd_config) {
  const spec::Settings given = spec::ReadSettings(pd_config);
  const auto force = given.find("force-new-cluster");
  if (force == given.end() || force->second == false) return absl::OkStatus();
  return tikv::InvalidArgument(
      "spec.pd.config must not set force-new-cluster: run `kubectl tikv recover-pd MEMBER`, which "
      "acts once");
}

absl::Status CheckGc(const api::ClusterSpec& spec) {
  if (!spec.gc.lifetime) return absl::OkStatus();
  const spec::Settings settings = spec::ReadSettings(spec.pd.instance.config);
  if (settings.contains("gc.lifetime")) {
    return tikv::InvalidArgument("spec.gc.lifetime and gc.lifetime in spec.pd.config are both set");
  }
  // With another minimum than its default, PD does the check.
  if (*spec.gc.lifetime == absl::ZeroDuration() || *spec.gc.lifetime >= absl::Minutes(10) ||
      settings.contains("gc.min-lifetime")) {
    return absl::OkStatus();
  }
  return tikv::InvalidArgument("spec.gc.lifetime must be at least 10m, or 0s to turn GC off");
}

absl::Status CheckKeyIsKept(const Pass& pass, const std::optional<api::Encryption>& wanted) {
  const std::optional<api::Encryption>& current = pass.cluster.spec.encryption;
  if (!current || pass.cluster.status.cluster_id.empty() || wanted == current)
    return absl::OkStatus();
  std::vector<std::string> needed = {current->secret_name};
  const bool rolling = !pass.cluster.status.rollout.previous.empty() ||
                       std::ranges::any_of(pass.Instances(), [](const Instance* i) {
                         return i->outdated() || !i->ready();
                       });
  if (rolling && !current->previous_secret_name.empty())
    needed.push_back(current->previous_secret_name);
  for (const std::string& secret : needed) {
    if (wanted && (wanted->secret_name == secret || wanted->previous_secret_name == secret))
      continue;
    return tikv::InvalidArgument(
        "volumes may still need the key in secret {}: keep it as spec.encryption.secretName or "
        "previousSecretName",
        secret);
  }
  return absl::OkStatus();
}

absl::Status CheckProtection(const Pass& pass, const api::ClusterSpec& wanted) {
  if (pass.IsRestoring() && !wanted.bootstrap.restore) {
    return tikv::InvalidArgument(
        "spec.bootstrap.restore cannot be removed before it has finished: correct it, or create "
        "the cluster anew");
  }
  if (api::IsDemoted(pass.cluster) && pass.cluster.spec.backup && !wanted.backup)
    return tikv::InvalidArgument(
        "spec.backup cannot be removed while the cluster follows the log there");
  if (api::IsStandby(pass.cluster) && !api::IsDemoted(pass.cluster) && !wanted.bootstrap.standby)
    return tikv::InvalidArgument("spec.bootstrap.standby cannot be removed before the promotion");
  RETURN_IF_ERROR(spec::CheckStorages(wanted));
  for (const api::BackupStorage* storage : spec::StoragesOf(wanted)) {
    RETURN_IF_ERROR(pass.CheckTemplate("backup storage", {.pod = storage->pod}));
  }
  return CheckKeyIsKept(pass, wanted.encryption);
}

// The last store raises the format when it registers, which the operator would learn too late.
absl::Status CheckFormatStays(const Pass& pass, const std::string& to) {
  const bool may_rise = pass.cluster.spec.version != to && pass.seen.pd &&
                        pass.seen.pd->format_about_to_rise &&
                        !std::ranges::all_of(pass.stores, &Store::ready);
  if (!may_rise) return absl::OkStatus();
  return tikv::InvalidArgument(
      "cannot downgrade to version {} while the last store restarts, because it raises the cluster "
      "format: run `tikv-ctl format hold` first",
      to);
}

}  // namespace

int64_t ClusterFormatOf(const Pass& pass) {
  const bool reported = pass.seen.pd && pass.seen.pd->cluster_format != 0;
  return reported ? pass.seen.pd->cluster_format : pass.cluster.status.cluster_format;
}

// The way back to the previous release depends on the cluster format, which may rise before
// status.version does.
absl::Status CheckVersion(const Pass& pass, const std::string& to) {
  const std::string& from = pass.cluster.status.version;
  const int64_t format = ClusterFormatOf(pass);
  const auto target = tikv::Version::Parse(to);
  const std::optional<int> understood = target.ok() ? spec::FormatOfRelease(*target) : std::nullopt;
  const bool back = understood && (IsRelease(from, 0, target->minor + 1) ||
                                   IsRelease(pass.cluster.spec.version, 0, target->minor + 1));
  if (!back || format == 0) return CheckUpgrade(from, to);
  if (format <= *understood) return CheckFormatStays(pass, to);
  return tikv::InvalidArgument(
      "cannot downgrade to version {}: the cluster format has risen to {}, and that version "
      "understands at most format {}",
      to, format, *understood);
}

absl::Status CheckSpec(const Pass& pass, const api::TikvCluster& cluster) {
  const api::ClusterSpec& spec = cluster.spec;
  if (spec.version.empty()) return tikv::InvalidArgument("spec.version is missing");
  RETURN_IF_ERROR(CheckVersion(pass, spec.version));
  if (spec.pd.replicas < 1) return tikv::InvalidArgument("PD needs at least one member");
  RETURN_IF_ERROR(CheckPdReplicas(spec.pd.replicas));
  if (spec.max_replicas < 1) return tikv::InvalidArgument("spec.maxReplicas must be at least 1");
  RETURN_IF_ERROR(CheckGc(spec));
  if (spec.claims) RETURN_IF_ERROR(spec::CheckUserMetadata(*spec.claims, "spec.claims"));
  if (spec.services) RETURN_IF_ERROR(spec::CheckUserMetadata(*spec.services, "spec.services"));
  RETURN_IF_ERROR(CheckProtection(pass, spec));
  RETURN_IF_ERROR(spec::CheckPlacement(spec));
  RETURN_IF_ERROR(spec::CheckAccess(cluster));
  if (spec.tls) RETURN_IF_ERROR(spec.tls->CheckLifetimes());
  if (spec.tls.has_value() != pass.cluster.spec.tls.has_value())
    return tikv::InvalidArgument(
        "spec.tls can be added or removed only while the cluster is stopped");

  RETURN_IF_ERROR(CheckGroup(pass, cluster, spec::kPd, spec::PdGroupName(cluster), spec.pd));
  if (spec.pd.instance.raft_log_storage)
    return tikv::InvalidArgument("only stores have raftLogStorage");
  RETURN_IF_ERROR(CheckNotForced(spec.pd.instance.config));
  std::set<std::string> names;
  for (const api::StoreGroupTemplate& group : spec.tikv) {
    if (group.name == spec::kPd || !names.insert(group.name).second) {
      return tikv::InvalidArgument("spec.tikv: the name {} is taken", group.name);
    }
    const std::string name = spec::StoreGroupName(cluster, group.name);
    RETURN_IF_ERROR(CheckRaftLogVolume(pass, spec.version, name, group.instance));
    RETURN_IF_ERROR(CheckGroup(pass, cluster, spec::kTikv, name, group));
    RETURN_IF_ERROR(CheckAutoscaling(name, group));
  }
  RETURN_IF_ERROR(CheckTidb(pass, cluster));
  return spec::CheckTidbStatusPort(cluster);
}

}  // namespace tikv_operator::reconcile
