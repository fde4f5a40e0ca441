#include "operator/spec/pods.h"

#include <fmt/core.h>

#include "operator/spec/objects.h"
#include "operator/spec/overlay.h"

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
  bool stateless = false;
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

Json Container(const PodInput& input, const Program& program) {
  constexpr int kStartSeconds = 600;  // A store with much data reads its log first.
  const auto probe = [&](const std::string& path, int period_seconds, int failures) {
    return Probe(input.cluster.spec.tls.has_value(), path, program.probe_port, period_seconds,
                 failures);
  };
  Json out = {{"name", program.component},
              {"image", input.group.instance.image},
              {"args", program.args},
              {"ports", program.ports},
              {"startupProbe", probe(program.live_path, 1, kStartSeconds)},
              {"readinessProbe", probe(program.ready_path, 2, 2)},
              {"livenessProbe", probe(program.live_path, 10, 6)},
              {"volumeMounts", Json::array({{{"name", "data"}, {"mountPath", kDataDir}},
                                            {{"name", "config"}, {"mountPath", kConfigDir}},
                                            {{"name", "tmp"}, {"mountPath", "/tmp"}}})},
              {"securityContext",
               {{"allowPrivilegeEscalation", false},
                {"readOnlyRootFilesystem", true},
                {"capabilities", {{"drop", Json::array({"ALL"})}}}}}};
  if (const std::string& resources = input.group.instance.resources.text; !resources.empty()) {
    out["resources"] = Json::parse(resources, nullptr, false);
  }
  return out;
}

// Spread over zones and hosts as far as there are any.
Json Spread(const api::TikvCluster& cluster, std::string_view component) {
  Json out = Json::array();
  for (const api::TopologyLabel& label : cluster.spec.topology) {
    out.push_back({{"maxSkew", 1},
                   {"topologyKey", label.node_label},
                   {"whenUnsatisfiable", "ScheduleAnyway"},
                   {"labelSelector", {{"matchLabels", Selector(cluster, component)}}}});
  }
  return out;
}

// So that `kubectl exec` needs no more words for tikv-ctl than without certificates.
Json ConnectionOfCtl(const api::TikvCluster& cluster) {
  const std::string dir(kTlsDir);
  return Json::array({{{"name", "TIKV_CTL_PD"}, {"value", PdAddress(cluster)}},
                      {{"name", "TIKV_CTL_CACERT"}, {"value", dir + "/ca.crt"}},
                      {{"name", "TIKV_CTL_CERT"}, {"value", dir + "/tls.crt"}},
                      {{"name", "TIKV_CTL_KEY"}, {"value", dir + "/tls.key"}}});
}

Json Pod(const PodInput& input, const Program& program) {
  const std::string& name = input.instance.name;
  Json out = Frame(api::kPods, input.cluster.meta.ns, name,
                   InstanceLabels(input.cluster, program.component, input.group_name, name),
                   program.stateless ? OwnerOf(input.cluster) : input.instance);
  out["spec"] = {
      {"hostname", name},
      {"containers", Json::array({Container(input, program)})},
      {"volumes",
       Json::array({{{"name", "data"}, {"persistentVolumeClaim", {{"claimName", ClaimName(name)}}}},
                    {{"name", "config"}, {"configMap", {{"name", input.config_map}}}},
                    {{"name", "tmp"}, {"emptyDir", Json::object()}}})},
      {"securityContext",
       {{"runAsNonRoot", true},
        {"runAsUser", kUser},
        {"runAsGroup", kUser},
        {"fsGroup", kUser},
        {"fsGroupChangePolicy", "OnRootMismatch"},
        {"seccompProfile", {{"type", "RuntimeDefault"}}}}},
      {"topologySpreadConstraints", Spread(input.cluster, program.component)},
      {"terminationGracePeriodSeconds", program.grace_seconds},
      {"automountServiceAccountToken", false},
      {"enableServiceLinks", false}};
  if (program.stateless) {
    out["spec"]["volumes"].erase(0);
    out["spec"]["containers"][0]["volumeMounts"].erase(0);
  }
  if (input.cluster.spec.tls) {
    out["spec"]["volumes"].push_back(
        {{"name", "tls"}, {"secret", {{"secretName", input.cluster.spec.tls->secret_name}}}});
    out["spec"]["containers"][0]["volumeMounts"].push_back(
        {{"name", "tls"}, {"mountPath", kTlsDir}, {"readOnly", true}});
    if (program.component == kPd) {
      out["spec"]["containers"][0]["env"] = ConnectionOfCtl(input.cluster);
    }
  }
  if (!input.group.instance.pod.text.empty()) {
    out = Overlay(std::move(out), Json::parse(input.group.instance.pod.text, nullptr, false));
  }
  // Last: by these the operator knows its pods again.
  out["metadata"]["annotations"][kRevisionAnnotation] = input.revision;
  out["metadata"]["annotations"][kConfigAnnotation] = input.config_map;
  for (const auto& [label, value] :
       InstanceLabels(input.cluster, program.component, input.group_name, name)) {
    out["metadata"]["labels"][label] = value;
  }
  if (input.cluster.spec.tls) out["metadata"]["labels"][api::kTlsLabel] = "true";
  return out;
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
  program.args = Json::array({"--name=" + name, fmt::format("--data-dir={}/pd", kDataDir),
                              fmt::format("--config={}/config.toml", kConfigDir),
                              "--client-urls=" + url("0.0.0.0", kPdClientPort),
                              "--advertise-client-urls=" + url(host, kPdClientPort),
                              "--peer-urls=" + url("0.0.0.0", kPdPeerPort),
                              "--advertise-peer-urls=" + url(host, kPdPeerPort),
                              Origin(input.cluster, founders, members)});
  program.ports =
      Json::array({ContainerPort("client", kPdClientPort), ContainerPort("peer", kPdPeerPort)});
  program.ready_path = "/pd/api/v2/readyz";
  program.live_path = "/pd/api/v2/livez";
  program.probe_port = kPdClientPort;
  program.grace_seconds = 30;
  return Pod(input, program);
}

Json StorePod(const PodInput& input) {
  const std::string host = HostOf(input.cluster, input.instance.name);
  Program program;
  program.component = kTikv;
  program.args = Json::array({fmt::format("--addr=0.0.0.0:{}", kStorePort),
                              fmt::format("--advertise-addr={}:{}", host, kStorePort),
                              fmt::format("--status-addr=0.0.0.0:{}", kStoreStatusPort),
                              fmt::format("--advertise-status-addr={}:{}", host, kStoreStatusPort),
                              "--pd-endpoints=" + PdAddress(input.cluster),
                              fmt::format("--data-dir={}/store", kDataDir),
                              fmt::format("--config={}/config.toml", kConfigDir)});
  program.ports =
      Json::array({ContainerPort("tikv", kStorePort), ContainerPort("status", kStoreStatusPort)});
  program.ready_path = "/ready";
  program.live_path = "/status";
  program.probe_port = kStoreStatusPort;
  program.grace_seconds = 60;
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
  program.stateless = true;
  const api::GroupSpec group{.instance = cluster.spec.tidb->AsTemplate()};
  return Pod({cluster, group, TidbGroupName(cluster), {.name = name}, config_map, revision},
             program);
}

}  // namespace tikv_operator::spec
