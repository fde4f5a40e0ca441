#include <fmt/core.h>

#include "lib/base/cluster_format.h"
#include "lib/base/version.h"
#include "operator/reconcile/drafts.h"
#include "operator/reconcile/health.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/backup_storage.h"
#include "operator/spec/pods.h"
#include "operator/spec/releases.h"
#include "operator/spec/revision.h"

namespace tikv_operator::reconcile {
namespace {

// Only the location and the service account reach the stores, so nothing else can be to blame.
template <class Storage>
void KeepJobSettings(const std::optional<Storage>& accepted, std::optional<Storage>* rolled_back) {
  if (!accepted || !*rolled_back) return;
  Storage& out = **rolled_back;
  if (spec::UrlOf(out) == spec::UrlOf(*accepted)) {
    const std::string account = out.service_account_name;
    out = *accepted;
    out.service_account_name = account;
  } else if (out.encryption_secret_name.empty()) {
    out.encryption_secret_name = accepted->encryption_secret_name;
  }
}

// `previous`, but with the sizes of `accepted`: going back on those would move data for nothing.
api::ClusterSpec RolledBack(const api::ClusterSpec& accepted, const api::ClusterSpec& previous) {
  // The previous images may be unable to read encrypted volumes.
  const bool keeps_images = accepted.encryption && !previous.encryption;
  const auto resized = [&](api::GroupTemplate group, const api::GroupTemplate& sizes) {
    if (keeps_images) group.instance.image = sizes.instance.image;
    group.replicas = sizes.replicas;
    group.instance.storage = sizes.instance.storage;
    group.instance.raft_log_storage = sizes.instance.raft_log_storage;
    return group;
  };
  api::ClusterSpec out = previous;
  out.max_replicas = accepted.max_replicas;
  out.placement = accepted.placement;
  if (out.placement) out.topology = accepted.topology;  // It defines the zones.
  out.gc = accepted.gc;                                 // A shorter lifetime must not come back.
  out.encryption = accepted.encryption;                 // Some volumes need the new key already.
  if (keeps_images) {
    out.version = accepted.version;
    out.registry = accepted.registry;
  }
  KeepJobSettings(accepted.backup, &out.backup);
  KeepJobSettings(accepted.bootstrap.restore, &out.bootstrap.restore);
  KeepJobSettings(accepted.bootstrap.standby, &out.bootstrap.standby);
  out.pd = resized(previous.pd, accepted.pd);
  out.tikv = accepted.tikv;
  for (api::StoreGroupTemplate& group : out.tikv) {
    const auto old = std::ranges::find(previous.tikv, group.name, &api::StoreGroupTemplate::name);
    if (old != previous.tikv.end()) group.instance = resized(*old, group).instance;
  }
  if (!out.tidb || !accepted.tidb) out.tidb = accepted.tidb;
  if (out.tidb) {
    out.tidb->replicas = accepted.tidb->replicas;
    // Neither an old password nor a way in that was closed may come back.
    out.tidb->root_password_secret_name = accepted.tidb->root_password_secret_name;
    out.tidb->external_service = accepted.tidb->external_service;
  }
  if (out.tls && accepted.tls) out.tls->clients = accepted.tls->clients;
  return out;
}

bool HasNewPod(const Instance& instance) {
  return instance.pod != nullptr && !instance.pod->meta.being_deleted() && !instance.outdated() &&
         instance.pod->meta.Annotation(spec::kConfigAnnotation) == instance.group->config_map;
}

// Why the change must be blamed for the instance's being down; empty if it may yet come up.
std::string WhyFailed(const Pass& pass, const Instance& instance) {
  if (instance.pod == nullptr) {
    const auto failure =
        std::ranges::find(pass.seen.failures, instance.meta.name, &Failure::subject);
    const bool rejected = failure != pass.seen.failures.end() && failure->reason == kPodRejected;
    return rejected ? failure->message : "";
  }
  const api::Pod& pod = *instance.pod;
  if (!HasNewPod(instance) || pod.ready || instance.volume_empty() || instance.volume_foreign()) {
    return "";
  }
  const absl::Duration age = pass.now - pod.meta.created;
  if (instance.in_trouble()) return pod.restarts >= 2 || age >= absl::Minutes(2) ? pod.trouble : "";
  // A store with much data reads its log first.
  const bool loading = pod.runs && instance.component == spec::kTikv;
  if (loading && static_cast<const Store&>(instance).up())
    return age >= absl::Hours(6) ? "it has not caught up" : "";
  return age >= absl::Minutes(loading ? 15 : 5) ? "it has not become ready" : "";
}

// How a change has fared in one group.
struct Trial {
  bool proven = false;  // A new pod serves the data of an old one.
  bool pending = false;
  std::string failure;
};

Trial TrialIn(const Pass& pass, const Group& group) {
  Trial trial;
  for (const Instance* instance : pass.Instances()) {
    if (instance->group != &group || instance->id.empty() || instance->leaving()) continue;
    const bool is_new = HasNewPod(*instance);
    const bool serves = is_new && pass.Settled(*instance);
    // An empty store starts with too little memory, or on another folder.
    trial.proven |= serves && !instance->pod->meta.Annotation(spec::kHasDataAnnotation).empty();
    trial.pending |= (is_new && !serves) || instance->outdated() || instance->to_take_over ||
                     instance->pod == nullptr || instance->pod->meta.being_deleted();
    if (const std::string why = WhyFailed(pass, *instance); !why.empty()) {
      trial.failure = fmt::format("{} failed with the change: {}", instance->meta.name, why);
    }
  }
  return trial;
}

Trial TrialOfTidb(const Pass& pass, const Draft& draft) {
  const api::ClusterSpec& wanted = pass.cluster.spec;
  const std::string revision = spec::RevisionOf(wanted, spec::kTidb, wanted.tidb->AsTemplate(),
                                                pass.cluster.meta.Annotation(kRestartAnnotation));
  Trial trial{.pending = wanted.tidb->replicas > 0};
  for (const api::Pod* pod : TidbPods(pass)) {
    const bool is_new =
        pod->meta.Annotation(spec::kRevisionAnnotation) == revision &&
        draft.config_map["metadata"]["name"] == pod->meta.Annotation(spec::kConfigAnnotation);
    trial.proven |= is_new && pod->ready;
    if (is_new && pod->exit_code && pod->restarts >= 2) {
      trial.failure = fmt::format("{} failed with the change: {}", pod->meta.name, pod->trouble);
    }
  }
  return trial.proven ? Trial() : trial;
}

// The annotations name all that makes the operator replace a pod.
bool IsAffected(const std::string& group, const Drafts& before, const Drafts& after) {
  return before.contains(group) && after.contains(group) &&
         before.at(group).pod["metadata"]["annotations"] !=
             after.at(group).pod["metadata"]["annotations"];
}

const api::Json& ImageOf(const Draft& draft) { return draft.pod["spec"]["containers"][0]["image"]; }

}  // namespace

void WatchRollout(Pass& pass) {
  api::Rollout& rollout = pass.cluster.status.rollout;
  if (rollout.previous.empty() || pass.groups_stale) return;
  const std::optional<api::ClusterSpec> previous = api::ParseSpec(rollout.previous);
  if (!previous) return rollout.previous.clear();
  const Drafts before = DraftsOf(pass.cluster, *previous);
  const Drafts after = DraftsOf(pass.cluster, pass.cluster.spec);
  bool pending = false;
  std::string failure;
  for (const Group& group : pass.groups) {
    const std::string& name = group.meta.name;
    if (!IsAffected(name, before, after)) continue;
    const Trial trial = TrialIn(pass, group);
    if (!trial.proven) {
      pending |= trial.pending;
      if (failure.empty()) failure = trial.failure;
    } else if (group.component == spec::kTikv &&
               ImageOf(before.at(name)) != ImageOf(after.at(name))) {
      return rollout.previous.clear();  // Stores that have served are not downgraded.
    }
  }
  api::ClusterSpec rolled_back = RolledBack(pass.cluster.spec, *previous);
  const std::string tidb = spec::TidbGroupName(pass.cluster);
  if (failure.empty() && pass.cluster.spec.tidb && IsAffected(tidb, before, after)) {
    const Trial trial = TrialOfTidb(pass, after.at(tidb));
    pending |= trial.pending;
    failure = trial.failure;
    // PD and the stores keep their part of the change.
    std::optional<api::TidbSpec> old = std::move(rolled_back.tidb);
    rolled_back = pass.cluster.spec;
    rolled_back.tidb = std::move(old);
    if (rolled_back == pass.cluster.spec) failure.clear();
  }
  // The only store may have registered, and so raised the format, before it failed.
  const auto old_version = tikv::Version::Parse(rolled_back.version);
  const std::optional<int> understood =
      old_version.ok() ? spec::FormatOfRelease(*old_version) : std::nullopt;
  const bool locked_out = !CheckVersion(pass, rolled_back.version).ok() &&
                          ClusterFormatOf(pass) > understood.value_or(tikv::kLegacyFormat);
  if (!failure.empty() && (rolled_back == pass.cluster.spec || locked_out)) {
    return pass.Block("ChangeFailed", failure + ". It cannot be rolled back: correct the spec");
  }
  if (!failure.empty()) {
    rollout.failed = FingerprintOf(pass.cluster, after);
    rollout.why = failure + ". Correct the spec, or run `kubectl tikv restart` to try it again";
    rollout.accepted = api::SerializeSpec(rolled_back);
    pass.groups_stale = true;
  }
  if (!failure.empty() || !pending) rollout.previous.clear();
}

}  // namespace tikv_operator::reconcile
