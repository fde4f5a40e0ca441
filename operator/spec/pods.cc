#include "operator/spec/pods.h"

#include <absl/strings/str_join.h>
#include <fmt/core.h>

#include <algorithm>

#include "lib/base/cluster_format.h"
#include "operator/api/core.h"
#include "operator/api/quantity.h"
#include "operator/spec/backup_storage.h"
#include "operator/spec/objects.h"
#include "operator/spec/pod_template.h"
#include "operator/spec/releases.h"

namespace tikv_operator::spec {
namespace {

using api::Json;

constexpr char kDataDir[] = "/var/lib/tikv";
constexpr char kConfigDir[] = "/etc/tikv";
constexpr int kUser = 65532;  // Of the images, too.

// What differs between the components.
struct Program {
  std::string_view component;
  Json args;
  Json ports;
  std::string ready_path, live_path;
  int probe_port;
  int grace_seconds;  // To move leaders away and to close the files.
  const char* default_cpu;
  const char* default_memory;
  Json env = Json::array();
  bool stateless = false;
  std::string service_account;
};

Json ContainerPort(const char* name, int port) {
  return {{"name", name}, {"containerPort", port}, {"protocol", "TCP"}};
}

// Kubelets have no certificates to show: with those they only see whether somebody listens.
Json Probe(bool tls, const std::string& path, int port, int period_seconds, int failures) {
  Json out = {
      {"periodSeconds", period_seconds}, {"timeoutSeconds", 3}, {"failureThreshold", failures}};
  tls ? out["tcpSocket"] = {{"port", port}} : out["httpGet"] = {{"path", path}, {"port", port}};
  return out;
}

Json ContainerSecurity(bool read_only) {
  return {{"allowPrivilegeEscalation", false},
          {"readOnlyRootFilesystem", read_only},
          {"capabilities", {{"drop", Json::array({"ALL"})}}}};
}

Json Container(const PodInput& input, const Program& program) {
  constexpr int kStartSeconds = 600;  // A store with much data reads its log first.
  const auto probe = [&](const std::string& path, int period_seconds, int failures) {
    const bool tls = input.cluster.spec.tls && program.probe_port != kProbePort;
    return Probe(tls, path, program.probe_port, period_seconds, failures);
  };
  Json out = {{"name", program.component},
              {"image", input.group.instance.image},
              {"args", program.args},
              {"ports", program.ports},
              {"startupProbe", probe(program.live_path, 1, kStartSeconds)},
              {"readinessProbe", probe(program.ready_path, 2, 2)},
              {"livenessProbe", probe(program.live_path, 10, 6)},
              {"terminationMessagePolicy", "FallbackToLogsOnError"},
              {"securityContext", ContainerSecurity(!program.stateless)}};
  if (const std::string& resources = input.group.instance.resources.text; !resources.empty()) {
    out["resources"] = Json::parse(resources, nullptr, false);
  }
  if (!program.env.empty()) out["env"] = program.env;
  return out;
}

void Mount(Json volume, Json mount, Json* spec) {
  mount["name"] = volume["name"];
  (*spec)["volumes"].push_back(std::move(volume));
  (*spec)["containers"][0]["volumeMounts"].push_back(std::move(mount));
}

// Nothing if `secret` is empty.
void MountSecret(const char* volume, const std::string& secret, const char* dir, Json* spec) {
  if (secret.empty()) return;
  Mount({{"name", volume}, {"secret", {{"secretName", secret}}}},
        {{"mountPath", dir}, {"readOnly", true}}, spec);
}

void AddVolumes(const PodInput& input, const Program& program, Json* spec) {
  if (!program.stateless) {
    Mount({{"name", "data"},
           {"persistentVolumeClaim", {{"claimName", ClaimName(input.instance.name)}}}},
          {{"mountPath", kDataDir}}, spec);
  }
  if (input.group.instance.raft_log_storage) {
    Mount({{"name", "raft-log"},
           {"persistentVolumeClaim", {{"claimName", RaftLogClaimName(input.instance.name)}}}},
          {{"mountPath", kRaftLogDir}}, spec);
  }
  Mount({{"name", "config"}, {"configMap", {{"name", input.config_map}}}},
        {{"mountPath", kConfigDir}}, spec);
  // An emptyDir stops `kubectl drain`, so only pod templates that use it still get one.
  if (input.group.instance.pod.text.find(R"("name":"tmp")") != std::string::npos) {
    Mount({{"name", "tmp"}, {"emptyDir", Json::object()}}, {{"mountPath", "/tmp"}}, spec);
  } else if (!program.stateless) {
    (*spec)["containers"][0]["volumeMounts"].push_back(
        {{"name", "data"}, {"mountPath", "/tmp"}, {"subPath", "tmp"}});
  }
  if (input.cluster.spec.tls) {
    MountSecret("tls", TlsSecretName(input.cluster, program.component), kTlsDir, spec);
  }
}

void AddEncryptionKeys(const api::Encryption& encryption, Json* spec) {
  MountSecret(api::kMasterKeyVolume, encryption.secret_name, kKeyDir, spec);
  if (!encryption.previous_secret_name.empty()) {
    MountSecret(kPreviousKeyVolume, encryption.previous_secret_name, kPreviousKeyDir, spec);
    (*spec)["volumes"].back()["secret"]["optional"] = true;  // It may go once it has been replaced.
  }
  // Older images refuse the flag, whereas they would ignore the configuration and write plaintext.
  if (encryption.method != "plaintext")
    (*spec)["containers"][0]["args"].push_back("--require-encryption");
}

// Spread constraints bind only the new pod.  Required anti-affinity would also keep later pods
// away, even where there is no other room.
void AddPlacement(const PodInput& input, std::string_view component, Json* spec) {
  Json peers = {{"matchLabels", Selector(input.cluster, component)}};
  if (!input.leaving.empty()) {
    peers["matchExpressions"] = Json::array(
        {{{"key", api::kInstanceLabel}, {"operator", "NotIn"}, {"values", input.leaving}}});
  }
  for (const Spread& spread : input.spread) {
    Json constraint = {{"maxSkew", 1},
                       {"topologyKey", spread.node_label},
                       {"whenUnsatisfiable", spread.required ? "DoNotSchedule" : "ScheduleAnyway"},
                       {"nodeTaintsPolicy", "Honor"},
                       {"labelSelector", peers}};
    if (spread.required && spread.min_domains > 0) constraint["minDomains"] = spread.min_domains;
    (*spec)["topologySpreadConstraints"].push_back(std::move(constraint));
  }
  // The scheduler ignores all soft constraints on a node that lacks the label of any one.
  const Json term = {{"topologyKey", kHostnameLabel}, {"labelSelector", peers}};
  (*spec)["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"] =
      Json::array({{{"weight", 100}, {"podAffinityTerm", term}}});
}

// After the user's overlay: terms are alternatives, so each of theirs needs the requirement.
void RequireZones(const PodInput& input, Json* pod) {
  const Json requirement = {{"key", input.zone_label}, {"operator", "In"}, {"values", input.zones}};
  Json* terms = &(*pod)["spec"];
  for (const char* name : {"affinity", "nodeAffinity",
                           "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms"}) {
    if (!terms->is_object()) *terms = Json::object();
    terms = &(*terms)[name];
  }
  if (!terms->is_array() || terms->empty()) *terms = Json::array({Json::object()});
  for (Json& term : *terms) {
    if (!term.is_object()) continue;
    if (!term["matchExpressions"].is_array()) term["matchExpressions"] = Json::array();
    term["matchExpressions"].push_back(requirement);
  }
  (*pod)["metadata"]["annotations"][kZonesAnnotation] = absl::StrJoin(input.zones, ",");
}

Json SecurityContext(const api::ClusterSpec& cluster) {
  Json out = {{"runAsNonRoot", true},
              {"fsGroupChangePolicy", "OnRootMismatch"},
              {"seccompProfile", {{"type", "RuntimeDefault"}}}};
  if (!cluster.arbitrary_uid) out["runAsUser"] = out["runAsGroup"] = out["fsGroup"] = kUser;
  return out;
}

// Without requests a pod is the first to be evicted.  A limit alone is its own request.
void AddDefaultRequests(const Program& program, Json* pod) {
  Json& resources = (*pod)["spec"]["containers"][0]["resources"];
  std::string added;
  for (const auto& [name, value] :
       {std::pair("cpu", program.default_cpu), std::pair("memory", program.default_memory)}) {
    const bool limited = resources.contains("limits") && resources["limits"].contains(name);
    if (limited || resources["requests"].contains(name)) continue;
    resources["requests"][name] = value;
    added += fmt::format("{},", name);
  }
  if (!added.empty()) (*pod)["metadata"]["annotations"][kDefaultRequestsAnnotation] = added;
}

// After the user's overlay: by these the operator knows its pods again.
void AddIdentity(const PodInput& input, const Program& program, Json* metadata) {
  const api::TikvCluster& cluster = input.cluster;
  const std::string& name = input.instance.name;
  Json& annotations = (*metadata)["annotations"];
  annotations[kRevisionAnnotation] = input.revision;
  annotations[kConfigAnnotation] = input.config_map;
  if (!input.id.empty()) {
    annotations[kClusterIdAnnotation] = cluster.status.cluster_id;
    annotations[kIdAnnotation] = input.id;
    annotations[kHasDataAnnotation] = "true";
  }
  if (cluster.spec.external_access && !program.stateless) {
    annotations[kExternalHostAnnotation] = AdvertisedHost(cluster, name);
  }
  std::vector<std::string> required;
  for (const Spread& spread : input.spread) {
    if (spread.required) required.push_back(spread.node_label);
  }
  if (!required.empty()) annotations[kRequiredSpreadAnnotation] = absl::StrJoin(required, ",");
  if (!input.force_new_cluster.empty()) annotations[kForceAnnotation] = input.force_new_cluster;
  for (const auto& [label, value] :
       InstanceLabels(cluster, program.component, input.group_name, name)) {
    (*metadata)["labels"][label] = value;
  }
  if (!cluster.spec.tls) return;
  annotations[kTlsSecretAnnotation] = TlsSecretName(cluster, program.component);
  (*metadata)["labels"][api::kTlsLabel] = "true";
}

Json PodSpec(const api::ClusterSpec& cluster, const Program& program, Json container) {
  Json spec = {{"containers", Json::array({std::move(container)})},
               {"securityContext", SecurityContext(cluster)},
               {"terminationGracePeriodSeconds", program.grace_seconds},
               {"automountServiceAccountToken", false},
               {"enableServiceLinks", false}};
  if (!program.service_account.empty()) spec["serviceAccountName"] = program.service_account;
  for (const api::SecretReference& secret : cluster.image_pull_secrets) {
    spec["imagePullSecrets"].push_back({{"name", secret.name}});
  }
  return spec;
}

Json Pod(const PodInput& input, const Program& program) {
  const std::string& name = input.instance.name;
  Json out = Frame(api::kPods, input.cluster.meta.ns, name,
                   InstanceLabels(input.cluster, program.component, input.group_name, name),
                   program.stateless ? OwnerOf(input.cluster) : input.instance);
  // The autoscaler leaves pods of unknown controllers alone.  Disruption budgets still apply.
  out["metadata"]["annotations"]["cluster-autoscaler.kubernetes.io/safe-to-evict"] = "true";
  Json& spec = out["spec"];
  spec = PodSpec(input.cluster.spec, program, Container(input, program));
  spec["hostname"] = name;
  AddVolumes(input, program, &spec);
  if (const auto& encryption = input.cluster.spec.encryption; encryption && !program.stateless)
    AddEncryptionKeys(*encryption, &spec);
  AddPlacement(input, program.component, &spec);
  if (!input.group.instance.pod.text.empty()) {
    out = Overlay(std::move(out), Json::parse(input.group.instance.pod.text, nullptr, false));
  }
  if (!input.zones.empty()) RequireZones(input, &out);
  if (input.default_requests) AddDefaultRequests(program, &out);
  AddIdentity(input, program, &out["metadata"]);
  return out;
}

void SetEnv(const char* name, const std::string& value, Program* program) {
  program->env.push_back({{"name", name}, {"value", value}});
}

// Variables rather than flags, which older images would refuse.  They come from annotations because
// the IDs are known only after the first pod has been created.
void ExpectIds(const char* of_cluster, const char* own, Program* program) {
  const auto from = [&](const char* name, const char* annotation) {
    const std::string path = fmt::format("metadata.annotations['{}']", annotation);
    program->env.push_back({{"name", name}, {"valueFrom", {{"fieldRef", {{"fieldPath", path}}}}}});
  };
  from(of_cluster, kClusterIdAnnotation);
  from(own, kIdAnnotation);
}

// So that `kubectl exec` needs no more words for tikv-ctl than without certificates.
void ConnectCtl(const api::TikvCluster& cluster, Program* program) {
  const std::string dir(kTlsDir);
  SetEnv("TIKV_CTL_PD", PdAddress(cluster), program);
  SetEnv("TIKV_CTL_CACERT", dir + "/ca.crt", program);
  SetEnv("TIKV_CTL_CERT", dir + "/tls.crt", program);
  SetEnv("TIKV_CTL_KEY", dir + "/tls.key", program);
}

// "[::]" covers both families, but older images and kernels without IPv6 may refuse it.
std::string AnyAddress(const PodInput& input) {
  const bool dual = input.cluster.spec.ip_family_policy.ends_with("DualStack");
  return input.ipv6 || dual ? "[::]" : "0.0.0.0";
}

absl::StatusOr<tikv::Version> VersionOfImage(const std::string& image) {
  const std::string tagged = image.substr(0, image.find('@'));
  return tikv::Version::Parse(tagged.substr(tagged.rfind(':') + 1));
}

// A template's own arguments replace ours, a probe takes only one handler, and on the host's
// network the port may be taken.
bool ConflictsWithProbePort(const api::RawJson& pod_template, std::string_view component) {
  const Json overlay = Json::parse(pod_template.text, nullptr, false);
  if (overlay.contains("/spec/hostNetwork"_json_pointer)) return true;
  const auto at = "/spec/containers"_json_pointer;
  return overlay.contains(at) &&
         std::any_of(overlay[at].begin(), overlay[at].end(), [&](const Json& container) {
           return container.contains("name") && container["name"] == component &&
                  (container.contains("args") ||
                   container.dump().find("tcpSocket") != std::string::npos);
         });
}

// Servers of 0.1.0 refuse the flag.  Users may tag them as they like, so any tag but our own
// waits for the cluster format to show that none is left.
void ServeProbesWithoutTls(const PodInput& input, Program* program) {
  const auto tag = VersionOfImage(input.group.instance.image);
  const bool supported = (tag.ok() && FormatOfRelease(*tag) > tikv::kLegacyFormat) ||
                         input.cluster.status.cluster_format > tikv::kLegacyFormat;
  if (!input.cluster.spec.tls || !supported ||
      ConflictsWithProbePort(input.group.instance.pod, program->component))
    return;
  program->args.push_back(fmt::format("--probe-addr={}:{}", AnyAddress(input), kProbePort));
  program->probe_port = kProbePort;
}

std::string Url(const api::TikvCluster& cluster, const std::string& host, int port) {
  return fmt::format("{}://{}:{}", SchemeOf(cluster), host, port);
}

// How a member becomes part of its cluster.
std::string Origin(const api::TikvCluster& cluster, const std::vector<std::string>& founders,
                   const std::vector<std::string>& members) {
  std::string list;
  for (const std::string& name : founders.empty() ? members : founders) {
    const std::string host = HostOf(cluster, name);
    if (!list.empty()) list += ",";
    list += founders.empty() ? Url(cluster, host, kPdClientPort)
                             : name + "=" + Url(cluster, host, kPdPeerPort);
  }
  return (founders.empty() ? "--join=" : "--initial-cluster=") + list;
}

void UseStorage(const api::BackupStorage& storage, Json* pod) {
  MountSecret("backup-key", storage.encryption_secret_name, kKeyDir, &(*pod)["spec"]);
  MountSecret("previous-backup-key", storage.previous_encryption_secret_name, kPreviousKeyDir,
              &(*pod)["spec"]);
  Json& container = (*pod)["spec"]["containers"][0];
  if (!storage.secret_name.empty())
    container["envFrom"][0]["secretRef"]["name"] = storage.secret_name;
  Json& args = container["args"];
  args.push_back(UrlOf(storage));
  if (!storage.rate_limit.empty()) args.push_back("--rate-limit=" + storage.rate_limit);
  if (!storage.encryption_secret_name.empty())
    args.push_back(fmt::format("--encryption-key-file={}/key", kKeyDir));
  if (!storage.previous_encryption_secret_name.empty())
    args.push_back(fmt::format("--previous-encryption-key-file={}/key", kPreviousKeyDir));
  if (storage.allow_plain.value_or(false)) args.push_back("--allow-plain");
  if (storage.pod.text.empty()) return;
  const Json labels = (*pod)["metadata"]["labels"];
  *pod = Overlay(std::move(*pod), Json::parse(storage.pod.text, nullptr, false));
  (*pod)["metadata"]["labels"].update(labels);
}

void EnsureTmp(Json* pod) {
  Json& spec = (*pod)["spec"];
  for (const Json& mount : api::At(spec["containers"][0], {"volumeMounts"})) {
    if (api::TextAt(mount, {"mountPath"}) == "/tmp") return;
  }
  Mount({{"name", "spill"}, {"emptyDir", Json::object()}}, {{"mountPath", "/tmp"}}, &spec);
  (*pod)["metadata"]["annotations"]
        ["cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"] = "spill";
}

// A quota on limits refuses pods without them.  The requests stay small, and `pod`'s own limits
// win.
void InheritLimits(const api::RawJson& from, Json* pod) {
  const auto amount = [](const Json& value) {
    return api::ParseQuantity(value.is_string() ? value.get<std::string>() : value.dump());
  };
  const Json inherited = Json::parse(from.text, nullptr, false);
  if (!inherited.contains("limits")) return;
  Json& own = (*pod)["spec"]["containers"][0]["resources"];
  for (const char* name : {"cpu", "memory"}) {
    if (!inherited["limits"].contains(name) || own["limits"].contains(name)) continue;
    const Json &limit = inherited["limits"][name], &request = own["requests"][name];
    own["limits"][name] = amount(request) > amount(limit) ? request : limit;
  }
}

}  // namespace

Json PdPod(const PodInput& input, const std::vector<std::string>& founders,
           const std::vector<std::string>& members) {
  const std::string& name = input.instance.name;
  const auto url = [&](const std::string& host, int port) {
    return Url(input.cluster, host, port);
  };
  const std::string host = HostOf(input.cluster, name);
  Program program;
  program.component = kPd;
  program.args = Json::array(
      {"--name=" + name, fmt::format("--data-dir={}/pd", kDataDir),
       fmt::format("--config={}/config.toml", kConfigDir),
       "--client-urls=" + url(AnyAddress(input), kPdClientPort),
       "--advertise-client-urls=" + url(AdvertisedHost(input.cluster, name), kPdClientPort),
       "--peer-urls=" + url(AnyAddress(input), kPdPeerPort),
       "--advertise-peer-urls=" + url(host, kPdPeerPort),
       Origin(input.cluster, founders, members)});
  if (!input.force_new_cluster.empty()) program.args.push_back("--force-new-cluster");
  if (input.await_recovery) program.args.push_back("--await-recovery");
  program.ports =
      Json::array({ContainerPort("client", kPdClientPort), ContainerPort("peer", kPdPeerPort)});
  program.ready_path = "/pd/api/v2/readyz";
  program.live_path = "/pd/api/v2/livez";
  program.probe_port = kPdClientPort;
  program.grace_seconds = 30;
  program.default_cpu = "50m";
  program.default_memory = "128Mi";
  if (input.cluster.spec.tls) ConnectCtl(input.cluster, &program);
  ServeProbesWithoutTls(input, &program);
  ExpectIds("PD_EXPECTED_CLUSTER_ID", "PD_EXPECTED_MEMBER_ID", &program);
  return Pod(input, program);
}

Json StorePod(const PodInput& input) {
  const std::string host = HostOf(input.cluster, input.instance.name);
  Program program;
  program.component = kTikv;
  program.args = Json::array(
      {fmt::format("--addr={}:{}", AnyAddress(input), kStorePort),
       "--advertise-addr=" + StoreAddress(input.cluster, input.instance.name),
       fmt::format("--status-addr={}:{}", AnyAddress(input), kStoreStatusPort),
       fmt::format("--advertise-status-addr={}:{}", host, kStoreStatusPort),
       "--pd-endpoints=" + PdAddress(input.cluster), fmt::format("--data-dir={}/store", kDataDir),
       fmt::format("--config={}/config.toml", kConfigDir)});
  if (input.cluster.spec.external_access) {
    program.args.push_back(fmt::format("--advertise-peer-addr={}:{}", host, kStorePort));
  }
  program.ports =
      Json::array({ContainerPort("tikv", kStorePort), ContainerPort("status", kStoreStatusPort)});
  program.ready_path = "/ready";
  program.live_path = "/status";
  program.probe_port = kStoreStatusPort;
  program.grace_seconds = 60;
  program.default_cpu = "100m";
  program.default_memory = "512Mi";
  program.service_account = StoreServiceAccount(input.cluster.spec);
  ServeProbesWithoutTls(input, &program);
  ExpectIds("TIKV_EXPECTED_CLUSTER_ID", "TIKV_EXPECTED_STORE_ID", &program);
  return Pod(input, program);
}

Json TidbPod(const api::TikvCluster& cluster, const std::string& name,
             const std::string& config_map, const std::string& revision) {
  Program program;
  program.component = kTidb;
  program.args = Json::array(
      {"--store=tikv", "--path=" + PdAddress(cluster), "--host=0.0.0.0",
       fmt::format("-P={}", kTidbPort), "--status-host=0.0.0.0",
       fmt::format("--status={}", kTidbStatusPort), "--advertise-address=" + HostOf(cluster, name),
       fmt::format("--config={}/config.toml", kConfigDir), "--config-strict"});
  // Not "status", which the charts' PodMonitors scrape as a store's.
  program.ports = Json::array(
      {ContainerPort("mysql", kTidbPort), ContainerPort("tidb-status", kTidbStatusPort)});
  program.ready_path = program.live_path = "/status";
  program.probe_port = cluster.spec.tls ? kTidbPort : kTidbStatusPort;
  program.grace_seconds = 60;
  program.default_cpu = "100m";
  program.default_memory = "512Mi";
  program.stateless = true;
  const api::GroupSpec group{.instance = cluster.spec.tidb->AsTemplate()};
  PodInput input{cluster, group, TidbGroupName(cluster), {.name = name}, config_map, revision};
  for (const api::TopologyLabel& label : cluster.spec.topology) {
    input.spread.push_back({label.node_label});
  }
  return Pod(input, program);
}

Json CtlPod(const api::TikvCluster& cluster, const std::string& name, std::vector<std::string> args,
            const api::BackupStorage* storage, CtlRole role) {
  Program program{.grace_seconds = 1, .default_cpu = "50m", .default_memory = "128Mi"};
  if (role != CtlRole::kOrdinary) {
    program.default_memory = "512Mi";
    SetEnv("TIKV_CTL_MEMORY_LIMIT", "512MiB", &program);
  }
  if (storage != nullptr) program.service_account = storage->service_account_name;
  cluster.spec.tls ? ConnectCtl(cluster, &program)
                   : SetEnv("TIKV_CTL_PD", PdAddress(cluster), &program);
  // A repeated pod may find its backup complete.  0.1.0 accepts that, and would refuse a flag.
  if (storage != nullptr) SetEnv("TIKV_CTL_BACKUP_ONCE", "true", &program);
  // A new pod's network, sidecar or DNS may be late.
  if (storage != nullptr) SetEnv("TIKV_CTL_CONNECT_TIMEOUT", "120", &program);
  const api::Template pd = TemplateOf(cluster, kPd, cluster.spec.pd);
  Json pod = Frame(api::kPods, cluster.meta.ns, name, GroupLabels(cluster, api::kCtl, ""),
                   OwnerOf(cluster));
  pod["spec"] = PodSpec(cluster.spec, program,
                        {{"name", api::kCtl},
                         {"image", pd.image},
                         {"command", Json::array({"/usr/bin/tikv-ctl"})},
                         {"args", std::move(args)},
                         {"env", program.env},
                         {"terminationMessagePolicy", "FallbackToLogsOnError"},
                         {"securityContext", ContainerSecurity(true)}});
  pod["spec"]["restartPolicy"] = "Never";
  const Json overlay = Json::parse(pd.pod.text, nullptr, false);
  for (const char* path : {"/spec/nodeSelector", "/spec/tolerations", "/spec/affinity/nodeAffinity",
                           "/spec/imagePullSecrets"}) {
    if (const Json::json_pointer at(path); overlay.contains(at)) pod[at] = overlay[at];
  }
  if (const auto at = "/metadata/labels"_json_pointer;
      overlay.contains(at) && overlay[at].is_object()) {
    pod[at].insert(overlay[at].begin(), overlay[at].end());  // Admission policies may ask for them.
  }
  if (cluster.spec.tls) MountSecret("tls", TlsSecretName(cluster, kPd), kTlsDir, &pod["spec"]);
  if (storage != nullptr) UseStorage(*storage, &pod);
  if (role == CtlRole::kWritesLog) EnsureTmp(&pod);
  AddDefaultRequests(program, &pod);
  InheritLimits(pd.resources, &pod);
  return pod;
}

Json WithoutDefaultRequests(Json pod) {
  Json& annotations = pod["metadata"]["annotations"];
  if (!annotations.contains(kDefaultRequestsAnnotation)) return nullptr;
  const std::string added = annotations[kDefaultRequestsAnnotation].dump();
  annotations.erase(kDefaultRequestsAnnotation);
  Json& requests = pod["spec"]["containers"][0]["resources"]["requests"];
  for (const char* name : {"cpu", "memory"}) {
    if (added.find(name) != std::string::npos && requests.is_object()) requests.erase(name);
  }
  return pod;
}

bool CtlIsAtLeast(const api::TikvCluster& cluster, const tikv::Version& version) {
  const auto tag = VersionOfImage(TemplateOf(cluster, kPd, cluster.spec.pd).image);
  return tag.ok() && !(*tag < version);
}

}  // namespace tikv_operator::spec
