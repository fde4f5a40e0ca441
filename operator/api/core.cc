#include "operator/api/core.h"

#include <algorithm>

#include "operator/api/custom.h"

namespace tikv_operator::api {
namespace {

struct ContainerState {
  std::string reason, message;
  int64_t exit_code = 0;
  template <class F>
  void Fields(F& f) {
    f("reason", reason);
    f("message", message);
    f("exitCode", exit_code);
  }
};

struct ContainerStates {
  std::optional<ContainerState> waiting, running, terminated;
  template <class F>
  void Fields(F& f) {
    f("waiting", waiting);
    f("running", running);
    f("terminated", terminated);
  }
};

struct ContainerStatus {
  std::string name;
  bool ready = false;
  int64_t restarts = 0;
  ContainerStates state, last_state;
  template <class F>
  void Fields(F& f) {
    f("name", name);
    f("ready", ready);
    f("restartCount", restarts);
    f("state", state);
    f("lastState", last_state);
  }

  // Null while it runs, and before it has.
  const ContainerState* LastExit() const {
    if (state.terminated) return &*state.terminated;
    return !state.running && last_state.terminated ? &*last_state.terminated : nullptr;
  }
  // Runtimes differ in how they report a command that does not exist.
  bool HasImage() const {
    if (!state.waiting) return state.running || state.terminated;
    const std::string& reason = state.waiting->reason;
    return reason == "RunContainerError" || reason == "CreateContainerError";
  }
};

std::string Shown(const std::string& reason, const std::string& message) {
  return message.empty() ? reason : reason + ": " + message;
}

// The last lines of a container's output, on one line.
std::string LastWords(std::string_view output) {
  constexpr size_t kMaxBytes = 500;
  output = output.substr(0, output.find_last_not_of("\r\n ") + 1);
  while (output.size() > kMaxBytes && output.find('\n') != output.npos) {
    output.remove_prefix(output.find('\n') + 1);
  }
  // A single long line, such as one with a stack trace, says most at its start.
  size_t end = std::min(output.size(), kMaxBytes);
  while (end > 0 && end < output.size() && (output[end] & 0xc0) == 0x80) --end;  // UTF-8.
  output = output.substr(0, end);
  std::string out;
  for (const char c : output) out += c == '\n' ? std::string(" | ") : std::string(1, c);
  return out;
}

// Empty while it runs or is being created, and when it has ended well.
std::string TroubleOf(const ContainerStatus& container) {
  const std::string waiting = container.state.waiting ? container.state.waiting->reason : "";
  if (waiting == "ContainerCreating" || waiting == "PodInitializing") return "";
  const ContainerState* exit = container.LastExit();
  const bool crashed = exit != nullptr &&
                       (waiting == "CrashLoopBackOff" || (waiting.empty() && exit->exit_code != 0));
  if (!crashed) return waiting.empty() ? "" : Shown(waiting, container.state.waiting->message);
  return Shown(fmt::format("container {} exited with code {} ({})", container.name, exit->exit_code,
                           exit->reason),
               LastWords(exit->message));
}

// Why the first container that does not run fails to.
std::string TroubleOf(const Meta& pod, const std::vector<ContainerStatus>& init_containers,
                      const std::vector<ContainerStatus>& containers) {
  for (const ContainerStatus& c : init_containers) {
    if (const std::string trouble = TroubleOf(c); !trouble.empty()) return "Init:" + trouble;
  }
  const bool preflight = pod.Label(kComponentLabel) == kPreflight;
  for (const ContainerStatus& c : containers) {
    if (preflight && c.name != kPreflight && c.HasImage()) continue;  // It is not meant to run.
    if (pod.being_deleted() && c.state.terminated) continue;
    if (std::string trouble = TroubleOf(c); !trouble.empty()) return trouble;
  }
  return "";
}

void ReadPod(const Reader& pod, Pod& out) {
  const Reader status = pod["status"];
  pod["spec"]("nodeName", out.node);
  status("phase", out.phase);
  const auto conditions = status.Get<std::vector<Condition>>("conditions");
  const auto init_containers = status.Get<std::vector<ContainerStatus>>("initContainerStatuses");
  const auto containers = status.Get<std::vector<ContainerStatus>>("containerStatuses");
  const std::string reason = status.Get("reason"), message = status.Get("message");

  if (const Condition* ready = FindCondition(conditions, "Ready")) {
    out.ready = ready->status == "True";
    out.ready_since = ready->last_transition;
  }
  for (const ContainerStatus& c : containers) {
    if (c.name != out.meta.Label(kComponentLabel)) continue;
    out.runs = c.state.running.has_value();
    out.serves = c.ready;
    out.restarts = c.restarts;
    if (const ContainerState* exit = c.LastExit()) out.exit_code = exit->exit_code;
  }
  for (const Reader& volume : pod["spec"].Items("volumes")) {
    if (volume.Get("name") == kMasterKeyVolume)
      volume["secret"]("secretName", out.master_key_secret);
  }
  out.images_present =
      !containers.empty() && std::ranges::all_of(containers, &ContainerStatus::HasImage);
  const Condition* scheduled = FindCondition(conditions, "PodScheduled");
  out.unschedulable = scheduled != nullptr && scheduled->status == "False";
  if (out.unschedulable) {
    out.trouble = Shown(scheduled->reason, scheduled->message);
  } else if (out.phase == "Failed" && !reason.empty()) {
    out.trouble = Shown(reason, message);  // Its node evicted or rejected it.
  } else {
    out.trouble = TroubleOf(out.meta, init_containers, containers);
  }
}

}  // namespace

absl::StatusOr<Pod> Pod::Parse(const Json& object) { return ParseObject<Pod>(object, ReadPod); }

const std::map<std::string, std::string>& PruneGuards() {
  static const auto* const kGuards = new std::map<std::string, std::string>{
      {"argocd.argoproj.io/sync-options", "Prune=false,Delete=false"},
      {"argocd.argoproj.io/compare-options", "IgnoreExtraneous"},
      {"kustomize.toolkit.fluxcd.io/prune", "disabled"}};
  return *kGuards;
}

absl::StatusOr<Claim> Claim::Parse(const Json& object) {
  return ParseObject<Claim>(object, [](const Reader& claim, Claim& out) {
    out.prunable = out.meta.labels.contains(kAppInstanceLabel) ||
                   !std::ranges::all_of(PruneGuards(), [&](const auto& guard) {
                     return out.meta.annotations.contains(guard.first);
                   });
    const Reader spec = claim["spec"];
    claim["status"]("phase", out.phase);
    claim["status"]["capacity"]("storage", out.capacity);
    spec["resources"]["requests"]("storage", out.requested);
    spec("storageClassName", out.storage_class);
    spec("volumeName", out.volume);
    out.has_source = spec.Has("dataSource") || spec.Has("dataSourceRef") || spec.Has("selector");
  });
}

// A zone may have only one node too, but its volumes outlive that.  So the label's name decides.
absl::StatusOr<PersistentVolume> PersistentVolume::Parse(const Json& object) {
  const auto names_a_node = [](const std::string& key) {
    return key == "metadata.name" || key.ends_with("/hostname") || key.ends_with("/node") ||
           key.ends_with("/nodename") || key.ends_with("/nodeid");
  };
  const auto read = [&](const Reader& volume, PersistentVolume& out) {
    const auto terms = volume["spec"]["nodeAffinity"]["required"].Items("nodeSelectorTerms");
    if (terms.size() != 1) return;
    for (const char* list : {"matchExpressions", "matchFields"}) {
      for (const Reader& requirement : terms[0].Items(list)) {
        const auto values = requirement.Get<std::vector<std::string>>("values");
        const std::string key = requirement.Get("key");
        if (!names_a_node(key) || requirement.Get("operator") != "In" || values.size() != 1)
          continue;
        out.node_label = key;
        out.node = values[0];
      }
    }
  };
  return ParseObject<PersistentVolume>(object, read);
}

absl::StatusOr<ConfigMap> ConfigMap::Parse(const Json& object) {
  return ParseObject<ConfigMap>(
      object, [](const Reader& map, ConfigMap& out) { map("data", out.spec.data); });
}

absl::StatusOr<Service> Service::Parse(const Json& object) {
  return ParseObject<Service>(object, [](const Reader& service, Service& out) {
    const Reader spec = service["spec"];
    spec("selector", out.spec.selector);
    spec("publishNotReadyAddresses", out.spec.unready);
    for (const Reader& port : spec.Items("ports")) {
      const std::string name = port.Get("name");
      const auto number = port.Get<int64_t>("port");
      const auto target = port.Get<RawJson>("targetPort");
      out.spec.ports[name] = number;
      out.spec.target_ports[name] = target.text.empty() ? RawJson{std::to_string(number)} : target;
    }
    out.ipv6 = std::ranges::count(spec.Get<std::vector<std::string>>("ipFamilies"), "IPv6") > 0;
  });
}

absl::StatusOr<DisruptionBudget> DisruptionBudget::Parse(const Json& object) {
  return ParseObject<DisruptionBudget>(object, [](const Reader& budget, DisruptionBudget& out) {
    budget["spec"]("minAvailable", out.spec.min_available);
    budget["spec"]["selector"]("matchLabels", out.spec.selector);
  });
}

absl::StatusOr<Node> Node::Parse(const Json& object) {
  const auto read = [](const Reader& node, Node& out) {
    node["spec"]("unschedulable", out.cordoned);
    for (const Reader& taint : node["spec"].Items("taints")) {
      const std::string key = taint.Get("key");
      if (taint.Get("effect") != "PreferNoSchedule") out.taints.push_back(key);
      // Autoscalers announce a drain this way.
      out.cordoned |= key == "ToBeDeletedByClusterAutoscaler" || key == "karpenter.sh/disrupted";
    }
    std::ranges::sort(out.taints);
    const auto conditions = node["status"].Get<std::vector<Condition>>("conditions");
    const Condition* ready = FindCondition(conditions, "Ready");
    out.ready = ready != nullptr && ready->status == "True";
  };
  return ParseObject<Node>(object, read, /*trim=*/false);
}

}  // namespace tikv_operator::api
