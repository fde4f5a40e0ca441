#include "operator/reconcile/testing/world.h"

#include <fmt/core.h>

#include <algorithm>

#include "lib/base/status.h"
#include "operator/reconcile/rules.h"
#include "operator/spec/objects.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {
namespace {

using api::Json;

constexpr absl::Duration kTick = absl::Seconds(5);
constexpr char kElsewhere[] = "elsewhere";
constexpr int kQuietPasses = 8, kMostPasses = 3000;

// The others come before a write in every pass, until that has been done.
bool Writes(const Action& action) {
  if (const auto* call = std::get_if<PdCall>(&action))
    return !std::holds_alternative<pdapi::ReserveStop>(call->call);
  return !std::holds_alternative<Event>(action) && !std::holds_alternative<DryRun>(action) &&
         !std::holds_alternative<Probe>(action) && !std::holds_alternative<SetRootPassword>(action);
}

std::string NameOf(const Json& object) { return object["metadata"]["name"]; }
std::string MachineOf(const std::string& instance) { return "machine-of-" + instance; }

std::string ComponentOf(const Json& pod) { return pod["metadata"]["labels"][api::kComponentLabel]; }
bool Has(const Json& json, const char* word) { return json.dump().find(word) != std::string::npos; }
Json Exit(int64_t code, const char* message) {
  return {{"exitCode", code}, {"reason", code == 0 ? "Completed" : "Error"}, {"message", message}};
}

void SetCondition(Json* object, const std::string& type, bool yes, absl::Time now) {
  Json& conditions = (*object)["status"]["conditions"];
  const std::string status = yes ? "True" : "False";
  for (Json& condition : conditions) {
    if (condition["type"] != type) continue;
    if (condition["status"] != status) condition["lastTransitionTime"] = api::FormatTime(now);
    condition["status"] = status;
    return;
  }
  conditions.push_back(
      {{"type", type}, {"status", status}, {"lastTransitionTime", api::FormatTime(now)}});
}

}  // namespace

std::vector<Action> ActionsOf(const Observed& seen) {
  std::vector<Action> all;
  for (const Task& task : Reconcile(seen).tasks) {
    all.insert(all.end(), task.actions.begin(), task.actions.end());
  }
  return all;
}

World::World(const std::string& spec) {
  kube_.now = now_;
  Create(spec);
}

void World::Create(const std::string& spec) {
  kube_.Create({{"apiVersion", api::kGroupVersion},
                {"kind", "TikvCluster"},
                {"metadata", {{"name", "basic"}, {"namespace", "default"}}},
                {"spec", Json::parse(spec)}});
}

void World::Edit(const std::string& kind, const std::string& name, const std::string& patch) {
  kube_.Edit({kind, "default", name}, Json::parse(patch));
}

void World::Delete(const std::string& kind, const std::string& name) {
  kube_.DeleteByHand({kind, "default", name});
}

void World::KillPod(const std::string& name) {
  excused_.insert(name);
  Delete("Pod", name);
}

void World::LoseDisk(const std::string& name) {
  Delete("PersistentVolumeClaim", "data-" + name);
  KillPod(name);
}

void World::CrashContainer(const std::string& instance) {
  Json& restarts = (*Find("Pod", instance))["status"]["containerStatuses"][0]["restartCount"];
  restarts = restarts.get<int>() + 1;
  told_.erase(instance);
}

// Empty without a claim that is bound.
std::string World::DiskOf(const std::string& instance) {
  const Json* claim = Find("PersistentVolumeClaim", "data-" + instance);
  if (claim == nullptr || claim->value("/status/phase"_json_pointer, "") != "Bound") return "";
  return claim->value("disk", (*claim)["metadata"]["uid"].get<std::string>());
}

void World::RestoreDisk(const std::string& instance, const std::string& copy) {
  const std::string group = instance.substr(0, instance.rfind('-'));
  Json claim =
      spec::ClaimObject(Look().cluster, group == "basic-pd" ? "pd" : "tikv", group, {}, instance);
  claim["metadata"].erase("annotations");
  if (!copy.empty()) claim["disk"] = copy;
  kube_.Create(std::move(claim));
}

void World::WipeDisk(const std::string& instance) {
  excused_.insert(instance);
  (*Find("PersistentVolumeClaim", "data-" + instance))["disk"] = "blank-" + instance;
}

void World::DrainNode(const std::string& instance) {
  cordoned_[(*Find("Pod", instance))["spec"]["nodeName"]] = now_;
}

void World::Drain(const std::string& node) {
  scheduler_.nodes.at(node).cordoned = true;
  cordoned_[node] = api::kNever;
  EvictFrom(node);
}

void World::DeleteNode(const std::string& node) {
  for (const api::Pod& pod : kube_.Parse<api::Pod>()) {
    if (pod.node != node) continue;
    excused_.insert(pod.meta.name);
    kube_.Remove(api::RefTo(pod));
  }
  scheduler_.nodes.erase(node);
  cordoned_.erase(node);
}

void World::EvictFrom(const std::string& node) {
  for (const api::Pod& pod : kube_.Parse<api::Pod>()) {
    if (pod.node != node || pod.meta.being_deleted()) continue;
    if (!kube_.Do(reconcile::Delete{api::RefTo(pod), pod.meta.uid, std::nullopt, true})) continue;
    for (const pdapi::Store& store : pd_.Look(now_).value_or(pdapi::Picture()).stores) {
      const bool leads = store.address.starts_with(pod.meta.name + ".") && store.leaders > 0;
      if (leads && !crash_always_) Complain(pod.meta.name + " was evicted while it led regions");
    }
  }
}

void World::PowerOff(const std::string& instance) {
  excused_.insert(instance);
  off_.insert(instance);
}

void World::PowerOn(const std::string& instance) { off_.erase(instance); }

std::string World::Instances(const std::string& kind) {
  std::string out;
  for (const Json* object : kube_.List(kind)) out += (out.empty() ? "" : " ") + NameOf(*object);
  return out;
}

std::string World::ReadyPods() {
  std::string out;
  for (const api::Pod& pod : kube_.Parse<api::Pod>()) {
    if (pod.ready) out += (out.empty() ? "" : " ") + pod.meta.name;
  }
  return out;
}

std::string World::Condition(const std::string& type) {
  for (const api::TikvCluster& cluster : kube_.Parse<api::TikvCluster>()) {
    const api::Condition* condition = api::FindCondition(cluster.status.conditions, type);
    if (condition != nullptr) return condition->status + ": " + condition->reason;
  }
  return "";
}

std::string World::Message(const std::string& type) {
  const api::TikvCluster cluster = kube_.Parse<api::TikvCluster>().at(0);
  const api::Condition* condition = api::FindCondition(cluster.status.conditions, type);
  return condition == nullptr ? "" : condition->message;
}

std::string World::PodUids() {
  std::string out;
  for (const Json* pod : kube_.List("Pod")) {
    if (ComponentOf(*pod) != api::kPreflight) out += (*pod)["metadata"]["uid"].dump();
  }
  return out;
}

Observed World::Look() {
  Observed out;
  out.now = now_;
  for (api::TikvCluster& cluster : kube_.Parse<api::TikvCluster>()) out.cluster = cluster;
  out.pd_groups = kube_.Parse<api::PDGroup>();
  out.kv_groups = kube_.Parse<api::TiKVGroup>();
  out.pd_members = kube_.Parse<api::PDMember>();
  out.stores = kube_.Parse<api::TikvStore>();
  out.pods = kube_.Parse<api::Pod>();
  out.claims = kube_.Parse<api::Claim>();
  for (api::Claim& claim : out.claims) {
    if (!shows_volumes) break;
    api::PersistentVolume& volume = out.volumes[claim.volume = claim.meta.uid];
    volume.node_label = spec::kHostnameLabel;
    volume.node = scheduler_.NodeOfDisk(DiskOf(claim.meta.Label(api::kInstanceLabel)));
  }
  out.config_maps = kube_.Parse<api::ConfigMap>();
  out.services = kube_.Parse<api::Service>();
  out.budgets = kube_.Parse<api::DisruptionBudget>();
  out.nodes = scheduler_.Nodes();
  for (const api::Pod& pod : out.pods) {
    if (scheduler_.in_use()) break;
    api::Node node;
    node.meta.name = pod.node.empty() ? MachineOf(pod.meta.name) : pod.node;
    node.cordoned = cordoned_.contains(node.meta.name);
    node.meta.labels = {
        {"topology.kubernetes.io/zone", "z" + pod.meta.name.substr(pod.meta.name.size() - 1)}};
    node.ready = !off_.contains(pod.meta.name);
    out.nodes.push_back(std::move(node));
  }
  if (reaches_pd) out.pd = pd_.Look(now_, NeedsToSeeRules(out.cluster));
  if (!out.pd) out.pd_error = "no quorum";
  out.ca = ca;
  out.dependencies[{"Secret", "root", "password"}].version = password_version;
  out.dependencies[{"Secret", "typo", "password"}].problem = "does not exist";
  out.failures = failures_;
  out.configured = configured_;
  return out;
}

// As programs do: the address of a server is fixed, and no text is a number.
void World::Carry(const Configure& action) {
  const Json body = Json::parse(action.body);
  const bool fixed = body.contains("server.addr"), faulty = body.contains("no-such-key");
  // The words mislead.  Only the API version is refused as 0.2.0 does, without a declared reason.
  const bool legacy = body.contains("storage.api-version");
  std::string refusal = faulty ? "unknown key no-such-key: it cannot be changed" : "";
  if (fixed && !faulty) refusal = legacy ? "server.addr cannot be changed" : "server.addr is fixed";
  if (refusal.empty() && body.is_object()) told_[action.who].update(body);
  if (const size_t query = action.url.find("?reset="); query != std::string::npos)
    told_[action.who].erase(action.url.substr(query + 7));
  if (refusal.empty() && !body.is_object()) told_[action.who] = body;
  configured_.push_back({action.who, action.config, refusal});
  if (!refusal.empty() && !legacy) configured_.back().needs_restart = !faulty;
}

absl::Status World::Carry(const Action& action) {
  const auto unless = [](bool done) { return done ? absl::OkStatus() : tikv::Aborted("refused"); };
  if (const auto* a = std::get_if<Configure>(&action)) Carry(*a);
  if (const auto* a = std::get_if<SetRootPassword>(&action))
    configured_.push_back({SetRootPassword::kWho, a->version, password_refusal});
  if (const auto* a = std::get_if<Apply>(&action)) return kube_.Do(*a);
  if (const auto* a = std::get_if<DryRun>(&action)) return kube_.Do(*a);
  if (const auto* a = std::get_if<Patch>(&action)) return kube_.Do(*a);
  if (const auto* a = std::get_if<PutStatus>(&action)) return unless(kube_.Do(*a));
  if (const auto* a = std::get_if<SetFinalizers>(&action)) return unless(kube_.Do(*a));
  if (const auto* a = std::get_if<PdCall>(&action)) return unless(pd_.Do(a->call));
  if (const auto* a = std::get_if<Probe>(&action); a != nullptr && Has(a->address, "typo")) {
    return tikv::Unavailable("host not found");
  }
  const auto* a = std::get_if<reconcile::Delete>(&action);
  if (a == nullptr) return absl::OkStatus();
  // Deleting a pod finishes off its claim, if that is being deleted.
  const std::string instance =
      a->ref.kind == "Pod" ? a->ref.name : a->ref.name.substr(a->ref.name.find('-') + 1);
  const Json* claim = Find("PersistentVolumeClaim", "data-" + instance);
  const bool ends = claim != nullptr &&
                    (a->ref.kind == "PersistentVolumeClaim" ||
                     (a->ref.kind == "Pod" && (*claim)["metadata"].contains("deletionTimestamp")));
  const std::string disk = DiskOf(instance);
  const bool needed = !disk.empty() && (pd_.Needs(disk) || pd_.Needs(disk + kElsewhere));
  if (ends && needed && !tearing_down_ && (a->ref.kind != "Pod" || !excused_.contains(instance))) {
    Complain("deleted a disk with data, " + a->ref.name);
  }
  return unless(kube_.Do(*a));
}

bool World::Pass() {
  const Plan plan = Reconcile(Look());
  bool changed = false;
  failures_.clear();
  configured_.clear();
  for (const Task& task : plan.tasks) {
    for (const Action& action : task.actions) {
      const absl::Status status = Carry(action);
      log_.push_back(Describe(action) + (status.ok() ? "" : " (refused)"));
      changed |= absl::IsAborted(status);  // It will work soon.
      if (!status.ok() && !absl::IsAborted(status)) {
        failures_.push_back({task.subject, FailureReason(action, status),
                             fmt::format("{}: {}", Describe(action), tikv::Message(status))});
      }
      if (!status.ok() && task.required) return changed;
      if (!status.ok()) break;
      if (!Writes(action)) continue;
      changed = true;
      if (++actions_ != crash_at_ && !crash_always_) continue;
      // Answers are lost with it; but who dies before every single one never learns anything.
      if (!crash_always_) configured_.clear();
      return true;
    }
  }
  return changed;
}

bool World::Runs(const Json& pod) {
  return pod.contains("/status/containerStatuses/0/state/running"_json_pointer) &&
         !pod["metadata"].contains("deletionTimestamp") && !off_.contains(NameOf(pod));
}

std::string World::FolderOf(const Json& pod) {
  const bool elsewhere = Has(pod["spec"]["containers"][0]["volumeMounts"], kElsewhere);
  return DiskOf(NameOf(pod)) + (elsewhere ? kElsewhere : "");
}

// How the pod's own container ends; null if it runs.
Json World::ExitOf(const Json& pod) {
  const Json& container = pod["spec"]["containers"][0];
  const Json* config = Find("ConfigMap", pod["metadata"]["annotations"][spec::kConfigAnnotation]);
  if (config == nullptr) return Exit(1, "no configuration");
  if (ComponentOf(pod) == api::kPreflight) {
    return Has((*config)["data"], "capacty") ? Exit(1, "unknown key capacty") : Exit(0, "valid");
  }
  if (Has(container["image"], "crashing") || Has((*config)["data"], "api-version = 2"))
    return Exit(1, "boom");
  const std::string expected = pod["metadata"]["annotations"].value(spec::kIdAnnotation, "");
  const bool has_data = pod["metadata"]["annotations"].contains(spec::kHasDataAnnotation);
  if (has_data && Has(container.value("resources", Json()), "\"1Mi"))
    return Exit(137, "boom, out of memory");
  const std::string found = expected.empty() ? "" : pd_.IdOn(FolderOf(pod));
  if (found == expected) return nullptr;
  return found.empty() ? Exit(spec::kExitNoData, "boom, no data")
                       : Exit(spec::kExitForeignData, "the data of another");
}

void World::StartContainers(Json* pod) {
  const bool preflight = ComponentOf(*pod) == api::kPreflight;
  Json& status = (*pod)["status"];
  const int restarts = status.value("/containerStatuses/0/restartCount"_json_pointer, 0);
  Json all = Json::array();
  for (const Json& container : (*pod)["spec"]["containers"]) {
    Json one = {{"name", container["name"]}, {"restartCount", all.empty() ? restarts : 0}};
    Json exit = all.empty() ? ExitOf(*pod) : Json();
    if (!all.empty() && (preflight || container["image"] == failing_sidecar_)) exit = Exit(128, "");
    if (Has(container["image"], "missing")) {
      one["state"]["waiting"]["reason"] = "ImagePullBackOff";
    } else if (exit.is_null()) {
      one["state"]["running"] = Json::object();
    } else if (preflight) {
      one["state"]["terminated"] = exit;
    } else {
      one["state"]["waiting"]["reason"] = "CrashLoopBackOff";
      one["lastState"]["terminated"] = exit;
      one["restartCount"] = std::min(restarts + 1, 3);
    }
    all.push_back(std::move(one));
  }
  status["phase"] = all[0]["state"].value("/waiting/reason"_json_pointer, "") == "ImagePullBackOff"
                        ? "Pending"
                        : "Running";
  status["containerStatuses"] = std::move(all);
}

// What a machine does with its pod.
void World::RunPod(Json* pod) {
  const std::string name = NameOf(*pod);
  const api::Ref ref = api::RefTo(*pod);
  Json& meta = (*pod)["metadata"];
  if (off_.contains(name)) return;
  if (meta.contains("deletionTimestamp")) {
    // It takes a while to end.
    if (meta["annotations"].contains("ending")) return kube_.Remove(ref);
    meta["annotations"]["ending"] = "true";
    return;
  }
  if ((*pod)["spec"].contains("nodeName")) return StartContainers(pod);
  const std::string disk = DiskOf(name), machine = MachineOf(name);
  absl::StatusOr<std::string> node = cordoned_.contains(machine) ? "another-" + machine : machine;
  if (scheduler_.in_use()) node = scheduler_.Pick(*pod, disk, kube_.List("Pod"));
  if (disk.empty() && Has((*pod)["spec"]["volumes"], R"("name":"data")"))
    node = tikv::NotFound("unbound claim");
  if (!FitsAnyNode(*pod)) node = tikv::NotFound("no node fits");
  Json& status = (*pod)["status"];
  status = {{"phase", "Pending"}};
  if (node.ok()) {
    (*pod)["spec"]["nodeName"] = *node;
    return;
  }
  status["conditions"] = Json::array({{{"type", "PodScheduled"},
                                       {"status", "False"},
                                       {"reason", "Unschedulable"},
                                       {"message", tikv::Message(node.status())}}});
}

void World::ReportPod(Json* pod) {
  if (!(*pod)["spec"].contains("nodeName")) return;  // No kubelet has seen it.
  const std::set<std::string> away = pd_.StoresAway();
  bool ready = Runs(*pod) && pd_.HasQuorum() && !away.contains(NameOf(*pod));
  if (ComponentOf(*pod) == "pd" && ready) {
    const auto picture = pd_.Look(now_);
    ready = std::any_of(picture->members.begin(), picture->members.end(),
                        [&](const auto& m) { return m.name == NameOf(*pod) && m.healthy; });
  }
  if (ready) excused_.erase(NameOf(*pod));
  if (Json& status = (*pod)["status"]; status.contains("containerStatuses")) {
    status["containerStatuses"][0]["ready"] = ready;
    for (const Json& one : status["containerStatuses"]) ready &= one["state"].contains("running");
  }
  SetCondition(pod, "Ready", ready, now_);
}

void World::Tick() {
  now_ += kTick;
  kube_.now = now_;
  for (Json* claim : kube_.List("PersistentVolumeClaim")) {
    const Json& spec = (*claim)["spec"];
    (*claim)["status"] =
        spec.value("storageClassName", "") == "standrad"
            ? Json{{"phase", "Pending"}}
            : Json{{"phase", "Bound"}, {"capacity", spec["resources"]["requests"]}};
  }
  for (Json* pod : kube_.List("Pod")) RunPod(pod);
  // An operator that is there prepares for it meanwhile; without one stores do what they can.
  for (const auto& [node, since] : cordoned_) {
    if (now_ - since > absl::Seconds(30)) EvictFrom(node);
  }
  std::vector<Process> members, stores;
  for (const Json* pod : kube_.List("Pod")) {
    if (!Runs(*pod)) continue;
    const std::string name = NameOf(*pod);
    if (DiskOf(name).empty()) continue;
    Process process{name, FolderOf(*pod), (*pod)["spec"]["containers"][0]["args"]};
    const bool pd = (*pod)["metadata"]["labels"][api::kComponentLabel] == "pd";
    (pd ? members : stores).push_back(std::move(process));
  }
  pd_.Run(members, stores, now_);
  for (Json* pod : kube_.List("Pod")) ReportPod(pod);
  Watch();
}

std::string World::Log(size_t lines) const {
  std::string out;
  for (size_t i = log_.size() - std::min(log_.size(), lines); i < log_.size(); ++i) {
    out += log_[i] + "\n";
  }
  return out;
}

void World::Complain(const std::string& text) {
  pd_.complaints.push_back(fmt::format("after {} actions: {}", actions_, text));
}

void World::WatchConditions(const Json& cluster) {
  std::set<std::string> hold;
  for (const Json& condition : api::At(cluster, {"status", "conditions"})) {
    if (condition["status"] == "True") hold.insert(condition["type"].get<std::string>());
  }
  if (hold.contains("Ready") && !hold.contains("Available"))
    Complain("it is Ready, but not Available");
}

// No store is taken down while another one is away, and PD keeps its quorum.
void World::Watch() {
  const Json* cluster = Find("TikvCluster", "basic");
  tearing_down_ = cluster == nullptr || (*cluster)["metadata"].contains("deletionTimestamp");
  if (cluster != nullptr) WatchConditions(*cluster);
  const std::set<std::string> away = pd_.StoresAway();
  if (tearing_down_ || (*cluster)["spec"].value("stopped", false)) {
    away_ = away;
    founded_ = false;
    return;
  }
  for (const std::string& store : away) {
    const bool taken_now = !away_.contains(store) && !excused_.contains(store);
    if (taken_now && away.size() > 1) Complain(store + " was taken down while another is away");
  }
  away_ = away;
  const size_t members = kube_.List("PDMember").size();
  const bool lost = founded_ && members > 1 && !pd_.HasQuorum();
  if (lost && excused_.empty()) Complain("PD's quorum is lost");
  founded_ |= pd_.HasQuorum();
}

void World::Run(int passes) {
  for (int i = 0; i < passes; ++i) {
    Pass();
    Tick();
  }
}

void World::Skip(absl::Duration time) {
  now_ += time;
  Tick();
}

bool World::Settle() {
  if (!ComeToRest()) return false;
  // Time alone has to end a wait that nobody is told of.
  World later = *this;
  for (int hours = 0; hours < 8 && later.WaitsInSilence(); ++hours) {
    later.Skip(absl::Hours(1));
    later.ComeToRest();
  }
  if (later.WaitsInSilence())
    Complain("it is neither Ready nor Blocked: " + later.Message("Ready"));
  return true;
}

bool World::WaitsInSilence() {
  const Json* cluster = Find("TikvCluster", "basic");
  if (cluster == nullptr || (*cluster)["spec"].value("paused", false)) return false;
  const std::string ready = Condition("Ready");
  return ready.starts_with("False") && !ready.ends_with("Stopped") &&
         !ready.ends_with("AwaitWindow") && Condition("Blocked").starts_with("False");
}

bool World::ComeToRest() {
  int quiet = 0;
  for (int i = 0; i < kMostPasses && quiet < kQuietPasses; ++i) {
    quiet = Pass() ? 0 : quiet + 1;
    Tick();
  }
  return quiet == kQuietPasses;
}

}  // namespace tikv_operator::reconcile
