#include "operator/api/core.h"

#include <algorithm>

#include "lib/base/status.h"

namespace tikv_operator::api {
namespace {

// Reads single values from an object whose other contents do not matter.
class Picker {
 public:
  explicit Picker(const Json& object) : object_(object) {}

  template <class T>
  Picker& Take(const char* parent, const char* name, T& value) {
    const Json::json_pointer at(std::string("/") + parent);
    if (!object_.contains(at)) return *this;
    Reader reader(object_[at], parent, &status_);
    reader(name, value);
    return *this;
  }
  const absl::Status& status() const { return status_; }

 private:
  const Json& object_;
  absl::Status status_;
};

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

struct Taint {
  std::string key, effect;
  template <class F>
  void Fields(F& f) {
    f("key", key);
    f("effect", effect);
  }
};

struct Port {
  std::string name;
  int64_t port = 0;
  RawJson target;
  template <class F>
  void Fields(F& f) {
    f("name", name);
    f("port", port);
    f("targetPort", target);
  }
};

}  // namespace

absl::StatusOr<Pod> Pod::Parse(const Json& object) {
  Pod out;
  ASSIGN_OR_RETURN(out.meta, Meta::Parse(object));
  out.meta.Trim();
  std::vector<Condition> conditions;
  std::vector<ContainerStatus> init_containers, containers;
  std::string reason, message;
  Picker pick(object);
  pick.Take("spec", "nodeName", out.node)
      .Take("status", "phase", out.phase)
      .Take("status", "conditions", conditions)
      .Take("status", "reason", reason)
      .Take("status", "message", message)
      .Take("status", "initContainerStatuses", init_containers)
      .Take("status", "containerStatuses", containers);
  RETURN_IF_ERROR(pick.status());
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
  for (const Json& volume : At(object, {"spec", "volumes"})) {
    const Json& secret = At(volume, {"secret", "secretName"});
    if (At(volume, {"name"}) == kMasterKeyVolume && secret.is_string())
      out.master_key_secret = secret;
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
  return out;
}

const std::map<std::string, std::string>& PruneGuards() {
  static const auto* const kGuards = new std::map<std::string, std::string>{
      {"argocd.argoproj.io/sync-options", "Prune=false,Delete=false"},
      {"argocd.argoproj.io/compare-options", "IgnoreExtraneous"},
      {"kustomize.toolkit.fluxcd.io/prune", "disabled"}};
  return *kGuards;
}

absl::StatusOr<Claim> Claim::Parse(const Json& object) {
  Claim out;
  ASSIGN_OR_RETURN(out.meta, Meta::Parse(object));
  out.prunable = out.meta.labels.contains(kAppInstanceLabel) ||
                 !std::ranges::all_of(PruneGuards(), [&](const auto& guard) {
                   return out.meta.annotations.contains(guard.first);
                 });
  out.meta.Trim();
  Picker pick(object);
  pick.Take("status", "phase", out.phase)
      .Take("spec/resources/requests", "storage", out.requested)
      .Take("status/capacity", "storage", out.capacity)
      .Take("spec", "storageClassName", out.storage_class)
      .Take("spec", "volumeName", out.volume);
  RETURN_IF_ERROR(pick.status());
  for (const char* source : {"dataSource", "dataSourceRef", "selector"}) {
    out.has_source |= !At(object, {"spec", source}).is_null();
  }
  return out;
}

absl::StatusOr<ConfigMap> ConfigMap::Parse(const Json& object) {
  ConfigMap out;
  ASSIGN_OR_RETURN(out.meta, Meta::Parse(object));
  out.meta.Trim();
  absl::Status status;
  Reader reader(object, "ConfigMap", &status);
  reader("data", out.spec.data);
  RETURN_IF_ERROR(status);
  return out;
}

absl::StatusOr<Service> Service::Parse(const Json& object) {
  Service out;
  ASSIGN_OR_RETURN(out.meta, Meta::Parse(object));
  out.meta.Trim();
  std::vector<Port> ports;
  std::vector<std::string> families;
  Picker pick(object);
  pick.Take("spec", "selector", out.spec.selector)
      .Take("spec", "ports", ports)
      .Take("spec", "ipFamilies", families)
      .Take("spec", "publishNotReadyAddresses", out.spec.unready);
  RETURN_IF_ERROR(pick.status());
  for (const Port& port : ports) {
    out.spec.ports[port.name] = port.port;
    out.spec.target_ports[port.name] =
        port.target.text.empty() ? RawJson{std::to_string(port.port)} : port.target;
  }
  out.ipv6 = std::ranges::count(families, "IPv6") > 0;
  return out;
}

absl::StatusOr<DisruptionBudget> DisruptionBudget::Parse(const Json& object) {
  DisruptionBudget out;
  ASSIGN_OR_RETURN(out.meta, Meta::Parse(object));
  out.meta.Trim();
  Picker pick(object);
  pick.Take("spec", "minAvailable", out.spec.min_available)
      .Take("spec/selector", "matchLabels", out.spec.selector);
  RETURN_IF_ERROR(pick.status());
  return out;
}

absl::StatusOr<Node> Node::Parse(const Json& object) {
  Node out;
  ASSIGN_OR_RETURN(out.meta, Meta::Parse(object));
  std::vector<Condition> conditions;
  std::vector<Taint> taints;
  Picker pick(object);
  pick.Take("spec", "unschedulable", out.cordoned)
      .Take("spec", "taints", taints)
      .Take("status", "conditions", conditions);
  RETURN_IF_ERROR(pick.status());
  for (const Taint& taint : taints) {
    if (taint.effect != "PreferNoSchedule") out.taints.push_back(taint.key);
    // Autoscalers announce a drain this way.
    out.cordoned |=
        taint.key == "ToBeDeletedByClusterAutoscaler" || taint.key == "karpenter.sh/disrupted";
  }
  std::ranges::sort(out.taints);
  const Condition* ready = FindCondition(conditions, "Ready");
  out.ready = ready != nullptr && ready->status == "True";
  return out;
}

}  // namespace tikv_operator::api
