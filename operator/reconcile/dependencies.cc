#include <fmt/core.h>

#include "operator/reconcile/steps.h"
#include "operator/spec/backup_storage.h"
#include "operator/spec/pods.h"
#include "operator/spec/tidb.h"

namespace tikv_operator::reconcile {
namespace {

// On a TikvCluster, with a key's fingerprint: the volumes need this key and no other.
constexpr char kAcceptKeyAnnotation[] = "tikv.org/accept-master-key";

spec::Reference KeyIn(const std::string& secret) { return {"Secret", secret, "key"}; }

// Null if it could not be read.
const DependencyState* StateOf(const Pass& pass, const spec::Reference& reference) {
  const auto it = pass.seen.dependencies.find(reference);
  return it == pass.seen.dependencies.end() ? nullptr : &it->second;
}

// A new cluster has nothing to lose, and its pods may as well wait.
void ReportMissing(Pass& pass, const char* reason, const std::string& message) {
  pass.cluster.status.cluster_id.empty() ? pass.Block(reason, message)
                                         : pass.Freeze(reason, message);
}

void CheckPresence(Pass& pass) {
  const auto& encryption = pass.cluster.spec.encryption;
  for (const auto& [reference, needed_to_start] : DependenciesOf(pass.cluster)) {
    const DependencyState* state = StateOf(pass, reference);
    if (state == nullptr || state->problem.empty()) continue;
    const std::string message =
        fmt::format("{} {} {}", reference.kind, reference.name, state->problem);
    if (needed_to_start) {
      ReportMissing(pass, "DependencyMissing",
                    message + ", and pods cannot start without it: restore it");
    } else if (!encryption || reference != KeyIn(encryption->previous_secret_name)) {
      pass.missing_dependency = message;
    }
  }
}

// A server re-encrypts its data keys with the current master key when it starts.
bool AllStartedWith(const Pass& pass, const std::string& fingerprint) {
  return std::ranges::all_of(pass.Instances(), [&](const Instance* instance) {
    return instance->ready() &&
           instance->pod->meta.Annotation(spec::kMasterKeyAnnotation) == fingerprint;
  });
}

// Keeps status.masterKeys, and freezes the cluster if the secrets lack one of them.
void CheckMasterKeys(Pass& pass, const api::Encryption& encryption) {
  const DependencyState none;
  const DependencyState* current = StateOf(pass, KeyIn(encryption.secret_name));
  const DependencyState* previous = encryption.previous_secret_name.empty()
                                        ? &none
                                        : StateOf(pass, KeyIn(encryption.previous_secret_name));
  if (current == nullptr || previous == nullptr) return;
  const std::string& key = current->fingerprint;
  if (key.empty()) {
    ReportMissing(
        pass, "DependencyMissing",
        fmt::format("Secret {} holds no key of 64 hex digits: restore it", encryption.secret_name));
    return;
  }
  if (pass.cluster.status.cluster_id.empty()) return;  // No server has accepted it yet.
  std::vector<std::string>& needed = pass.cluster.status.master_keys;
  // An operator of 0.1.0 may have begun a rotation.
  const bool rotating = !previous->fingerprint.empty() &&
                        std::ranges::count(pass.seen.pods, encryption.previous_secret_name,
                                           &api::Pod::master_key_secret) > 0;
  if (needed.empty() && rotating) needed.push_back(previous->fingerprint);
  if (pass.cluster.meta.Annotation(kAcceptKeyAnnotation) == key || AllStartedWith(pass, key))
    needed.clear();
  for (const std::string& fingerprint : needed) {
    if (fingerprint == key || fingerprint == previous->fingerprint) continue;
    const std::string other = previous == &none ? ""
                                                : fmt::format(", and Secret {} lacks it too",
                                                              encryption.previous_secret_name);
    pass.Freeze(
        "MasterKeyChanged",
        fmt::format(
            "volumes need the master key with fingerprint {}, but Secret {} holds {}{}: put the "
            "old key back or, if it is lost, copy the data out while the pods still run",
            fingerprint, encryption.secret_name, key, other));
    return;
  }
  std::erase(needed, key);
  needed.push_back(key);
}

// A key that is wrong is not guarded, so that it can be corrected.
std::vector<std::string> GuardedSecrets(const Pass& pass) {
  const api::TikvCluster& cluster = pass.cluster;
  if (cluster.status.cluster_id.empty()) return {};
  std::vector<std::string> names;
  const api::Encryption encryption = cluster.spec.encryption.value_or(api::Encryption());
  for (const std::string& secret : {encryption.secret_name, encryption.previous_secret_name}) {
    const DependencyState* state = StateOf(pass, KeyIn(secret));
    const bool needed =
        state == nullptr || std::ranges::count(cluster.status.master_keys, state->fingerprint) > 0;
    if (needed && !secret.empty()) names.push_back(secret);
  }
  if (const auto& backup = cluster.spec.backup) {
    for (const std::string& secret :
         {backup->encryption_secret_name, backup->previous_encryption_secret_name}) {
      const DependencyState* state = StateOf(pass, KeyIn(secret));
      if (!secret.empty() && (state == nullptr || !state->fingerprint.empty()))
        names.push_back(secret);
    }
  }
  if (cluster.spec.tls) names.push_back(spec::TlsSecretName(cluster, spec::kPd));
  if (spec::OperatorIssuesCertificates(cluster)) names.push_back(cluster.meta.name + "-ca");
  return names;
}

}  // namespace

std::map<spec::Reference, bool> DependenciesOf(const api::TikvCluster& cluster) {
  const api::ClusterSpec wanted = api::WithAcceptedSpec(cluster).spec;
  std::map<spec::Reference, bool> out;
  const auto add = [&](const spec::Reference& reference, bool needed_to_start) {
    if (!reference.name.empty()) out[reference] |= needed_to_start;
  };
  const auto add_template = [&](const api::RawJson& pod, bool needed_to_start) {
    for (const auto& reference : spec::RequiredBy(api::Json::parse(pod.text, nullptr, false)))
      add(reference, needed_to_start);
  };
  add_template(wanted.pd.instance.pod, true);
  for (const auto& group : wanted.tikv) add_template(group.instance.pod, group.replicas > 0);
  add({"ServiceAccount", spec::StoreServiceAccount(wanted)}, true);
  if (wanted.encryption) {
    add(KeyIn(wanted.encryption->secret_name), true);
    add(KeyIn(wanted.encryption->previous_secret_name), false);
  }
  // A node may have the image, or credentials of its own.
  for (const auto& secret : wanted.image_pull_secrets) add({"Secret", secret.name}, false);
  if (wanted.tidb) {
    add_template(wanted.tidb->pod, false);
    add({"Secret", wanted.tidb->root_password_secret_name, spec::kPasswordEntry}, false);
  }
  const auto add_storage = [&](const api::BackupStorage& storage) {
    add({"Secret", storage.secret_name}, false);
    add(KeyIn(storage.encryption_secret_name), false);
    add(KeyIn(storage.previous_encryption_secret_name), false);
    add_template(storage.pod, false);
  };
  if (wanted.backup) add_storage(*wanted.backup);
  if (wanted.bootstrap.standby && api::IsStandby(cluster)) add_storage(*wanted.bootstrap.standby);
  return out;
}

void CheckDependencies(Pass& pass) {
  CheckPresence(pass);
  const auto& encryption = pass.cluster.spec.encryption;
  if (encryption) CheckMasterKeys(pass, *encryption);
  if (!pass.seen.certificates_lost.empty())
    ReportMissing(pass, "CertificatesMissing", pass.seen.certificates_lost + ": restore it");
  pass.cluster.status.guarded_secrets = GuardedSecrets(pass);
}

}  // namespace tikv_operator::reconcile
