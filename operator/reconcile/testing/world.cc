#include "operator/reconcile/testing/world.h"

#include <fmt/core.h>

#include <algorithm>

namespace tikv_operator::reconcile {
namespace {

using api::Json;

constexpr absl::Duration kTick = absl::Seconds(5);
constexpr int kQuietPasses = 8, kMostPasses = 3000;

std::string NameOf(const Json& object) { return object["metadata"]["name"]; }
std::string MachineOf(const std::string& instance) { return "machine-of-" + instance; }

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
  Json& status = (*Find("Pod", instance))["status"]["containerStatuses"];
  const int restarts = status.is_null() ? 0 : status[0]["restartCount"].get<int>();
  const Json component = (*Find("Pod", instance))["metadata"]["labels"][api::kComponentLabel];
  status = Json::array({{{"name", component}, {"restartCount", restarts + 1}}});
  told_.erase(instance);
}

void World::DrainNode(const std::string& instance) {
  cordoned_[(*Find("Pod", instance))["spec"]["nodeName"]] = now_;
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
  out.config_maps = kube_.Parse<api::ConfigMap>();
  out.services = kube_.Parse<api::Service>();
  out.budgets = kube_.Parse<api::DisruptionBudget>();
  for (const api::Pod& pod : out.pods) {
    api::Node node;
    node.meta.name = pod.node.empty() ? MachineOf(pod.meta.name) : pod.node;
    node.cordoned = cordoned_.contains(node.meta.name);
    node.meta.labels = {
        {"topology.kubernetes.io/zone", "z" + pod.meta.name.substr(pod.meta.name.size() - 1)}};
    node.ready = !off_.contains(pod.meta.name);
    out.nodes.push_back(std::move(node));
  }
  out.pd = pd_.Look(now_);
  if (!out.pd) out.pd_error = "no quorum";
  out.failure = failure_;
  out.configured = configured_;
  return out;
}

// As programs do: the address of a server is fixed, and no text is a number.
bool World::Carry(const Configure& action) {
  const Json body = Json::parse(action.body);
  const bool fixed = body.contains("server.addr"), faulty = body.contains("no-such-key");
  const std::string refusal =
      faulty ? "unknown key no-such-key" : (fixed ? "server.addr cannot be changed" : "");
  if (refusal.empty() && body.is_object()) told_[action.who].update(body);
  if (refusal.empty() && !body.is_object()) told_[action.who] = body;
  configured_.push_back({action.who, action.config, refusal});
  return true;
}

bool World::Carry(const Action& action) {
  if (const auto* a = std::get_if<Configure>(&action)) return Carry(*a);
  if (const auto* a = std::get_if<Apply>(&action)) return kube_.Do(*a);
  if (const auto* a = std::get_if<PutStatus>(&action)) return kube_.Do(*a);
  if (const auto* a = std::get_if<SetFinalizers>(&action)) return kube_.Do(*a);
  if (const auto* a = std::get_if<PdCall>(&action)) return pd_.Do(a->call);
  const auto* a = std::get_if<reconcile::Delete>(&action);
  if (a == nullptr) return true;  // An event.
  const Json* object = kube_.Find(a->ref);
  const bool needed = object != nullptr && pd_.Needs((*object)["metadata"]["uid"]);
  if (needed && !tearing_down_) Complain("deleted a disk with data, " + a->ref.name);
  return kube_.Do(*a);
}

bool World::Pass() {
  const Plan plan = Reconcile(Look());
  bool changed = false;
  failure_.clear();
  configured_.clear();
  for (const Action& action : plan.actions) {
    const bool done = Carry(action);
    log_.push_back(Describe(action) + (done ? "" : " (refused)"));
    if (std::holds_alternative<Event>(action)) continue;
    changed = true;
    if (!done) {
      if (std::holds_alternative<Apply>(action)) failure_ = Describe(action);
      break;
    }
    ++actions_;
    if (crash_always_ || actions_ == crash_at_) {
      // Answers are lost with it; but who dies before every single one never learns anything.
      if (!crash_always_) configured_.clear();
      break;
    }
  }
  return changed;
}

bool World::Runs(const Json& pod) {
  return pod.contains("status") && pod["status"].value("phase", "") == "Running" &&
         !pod["metadata"].contains("deletionTimestamp") && !off_.contains(NameOf(pod));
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
  const bool needs_disk = meta["labels"][api::kComponentLabel] != "tidb";
  if (needs_disk && Find("PersistentVolumeClaim", "data-" + name) == nullptr) return;
  Json& status = (*pod)["status"];
  const std::string image = (*pod)["spec"]["containers"][0]["image"];
  if (image.find("missing") != std::string::npos) {
    const Json waiting = {{"waiting", {{"reason", "ImagePullBackOff"}}}};
    status["containerStatuses"] = Json::array({{{"state", waiting}}});
  } else {
    status["phase"] = (*pod)["spec"].contains("nodeName") ? "Running" : "Pending";
  }
  if ((*pod)["spec"].contains("nodeName")) return;
  const std::string machine = MachineOf(name);
  (*pod)["spec"]["nodeName"] = cordoned_.contains(machine) ? "another-" + machine : machine;
}

void World::ReportPod(Json* pod) {
  const std::set<std::string> away = pd_.StoresAway();
  bool ready = Runs(*pod) && pd_.HasQuorum() && !away.contains(NameOf(*pod));
  if ((*pod)["metadata"]["labels"][api::kComponentLabel] == "pd" && ready) {
    const auto picture = pd_.Look(now_);
    ready = std::any_of(picture->members.begin(), picture->members.end(),
                        [&](const auto& m) { return m.name == NameOf(*pod) && m.healthy; });
  }
  if (ready) excused_.erase(NameOf(*pod));
  const Json& containers = (*pod)["spec"]["containers"];
  if (containers.size() > 1) {
    const bool fails = containers[1]["image"] == failing_sidecar_;
    const Json own = {{"name", containers[0]["name"]},
                      {"ready", ready},
                      {"state", {{"running", Json::object()}}}};
    const Json added = {{"name", "added"}, {"state", {{"waiting", {{"reason", "Crashes"}}}}}};
    (*pod)["status"]["containerStatuses"] = fails ? Json::array({own, added}) : Json::array({own});
    ready = ready && !fails;
  }
  SetCondition(pod, "Ready", ready, now_);
}

void World::Tick() {
  now_ += kTick;
  kube_.now = now_;
  for (Json* claim : kube_.List("PersistentVolumeClaim")) (*claim)["status"]["phase"] = "Bound";
  for (Json* pod : kube_.List("Pod")) RunPod(pod);
  // An operator that is there prepares for it meanwhile; without one stores do what they can.
  for (const auto& [node, since] : cordoned_) {
    if (now_ - since > absl::Seconds(30)) EvictFrom(node);
  }
  std::vector<Process> members, stores;
  for (const Json* pod : kube_.List("Pod")) {
    if (!Runs(*pod)) continue;
    const std::string name = NameOf(*pod);
    const Json* claim = Find("PersistentVolumeClaim", "data-" + name);
    if (claim == nullptr) continue;
    Process process{name, (*claim)["metadata"]["uid"], (*pod)["spec"]["containers"][0]["args"]};
    const bool pd = (*pod)["metadata"]["labels"][api::kComponentLabel] == "pd";
    (pd ? members : stores).push_back(std::move(process));
  }
  pd_.Run(members, stores, now_);
  for (Json* pod : kube_.List("Pod")) ReportPod(pod);
  Watch();
}

std::string World::Log() const {
  constexpr size_t kShown = 60;
  std::string out;
  for (size_t i = log_.size() - std::min(log_.size(), kShown); i < log_.size(); ++i) {
    out += log_[i] + "\n";
  }
  return out;
}

void World::Complain(const std::string& text) {
  pd_.complaints.push_back(fmt::format("after {} actions: {}", actions_, text));
}

// No store is taken down while another one is away, and PD keeps its quorum.
void World::Watch() {
  const Json* cluster = Find("TikvCluster", "basic");
  tearing_down_ = cluster == nullptr || (*cluster)["metadata"].contains("deletionTimestamp");
  const std::set<std::string> away = pd_.StoresAway();
  if (tearing_down_) {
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
  int quiet = 0;
  for (int i = 0; i < kMostPasses && quiet < kQuietPasses; ++i) {
    quiet = Pass() ? 0 : quiet + 1;
    Tick();
  }
  return quiet == kQuietPasses;
}

}  // namespace tikv_operator::reconcile
