#include "operator/node/testing/world.h"

#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <absl/time/time.h>
#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "operator/kube/controller.h"
#include "operator/kube/testing/apply.h"
#include "operator/spec/names.h"

namespace tikv_operator::node {
namespace {

using api::Json;
using kube::ObjectRef;
using kube::TextAt;

constexpr tikv::Duration kTick = std::chrono::milliseconds(500);
constexpr tikv::Duration kStart = std::chrono::seconds(1);
constexpr tikv::Duration kEnd = std::chrono::seconds(1);
constexpr tikv::Duration kNodeGrace = std::chrono::seconds(12);
constexpr tikv::Duration kRestart = std::chrono::seconds(2);

ObjectRef RefTo(const api::Resource& kind, const std::string& name) {
  return {&kind, kind.namespaced ? "default" : "", name};
}

absl::Time Now(tikv::Clock* clock) { return absl::FromUnixNanos(clock->Wall().nanos); }

bool IsTrue(const Json& object, const char* type) {
  const Json* conditions = kube::Find(object, {"status", "conditions"});
  return conditions != nullptr &&
         std::any_of(conditions->begin(), conditions->end(), [&](const Json& c) {
           return TextAt(c, {"type"}) == type && TextAt(c, {"status"}) == "True";
         });
}

void SetCondition(Json* object, const char* type, bool yes, tikv::Clock* clock) {
  if (IsTrue(*object, type) == yes && object->contains("status")) return;
  (*object)["status"]["conditions"] =
      Json::array({{{"type", type},
                    {"status", yes ? "True" : "False"},
                    {"lastTransitionTime", api::FormatTime(Now(clock))}}});
}

}  // namespace

struct World::PdDoor final : PdPort {
  explicit PdDoor(World* w) : world(w) {}
  absl::StatusOr<pdapi::Picture> Look(const std::string& address, pdapi::Extras extras) override {
    ++world->pd_looks_;
    const absl::Time now = Now(world->cluster_.clock());
    std::optional<pdapi::Picture> picture = world->pd_.Look(now, extras.rules);
    if (!picture || world->pd_looks_ <= world->last_failed_look_)
      return tikv::Unavailable("connection refused");
    if (!extras.keyspaces) picture->keyspaces.reset();
    if (world->still_) {
      // "basic-pd.NAMESPACE.svc:2379"
      const std::vector<std::string> parts = absl::StrSplit(address, '.');
      for (pdapi::Store& store : picture->stores) {
        absl::StrReplaceAll({{".default.", "." + parts[1] + "."}}, &store.address);
        store.last_heartbeat_s = absl::ToUnixSeconds(now);
      }
    }
    return *std::move(picture);
  }
  absl::Status Do(const std::string&, const pdapi::Call& call) override {
    if (!world->alive_) return tikv::Unavailable("the operator is dead");
    if (!world->pd_.Do(call)) return tikv::FailedPrecondition("PD refuses");
    return absl::OkStatus();
  }
  absl::StatusOr<pdapi::ConfigRefusal> Post(const std::string&, const std::string&) override {
    if (!world->alive_) return tikv::Unavailable("the operator is dead");
    return pdapi::ConfigRefusal();
  }
  absl::Status Probe(const std::string&, bool) override { return absl::OkStatus(); }
  World* const world;
};

// What `tikv-operator` consists of, but for the lease.
struct World::OperatorProcess {
  OperatorProcess(World* world, tikv::sim::Machine* machine)
      : strand(machine->NewStrand("kube")),
        events_strand(machine->NewStrand("events")),
        workers(machine->NewPool("pass", 4)),
        pd(world),
        token("", "", nullptr, machine->clock()),
        client(&world->server_, &token, "tikv-operator", "test", &metrics),
        events(&client, events_strand.get(), machine->clock(), "tikv-operator", {}),
        controller({strand.get(), workers.get(), machine->clock(), &metrics, {}}, "tikvcluster", 4,
                   [this](const std::string& cluster) { return clusters.Pass(cluster); }),
        cache(
            {&client, strand.get(), machine->clock(), &random, {}}, "",
            [this](const std::string& cluster, kube::Lane lane) { controller.Add(cluster, lane); }),
        clusters({&cache,
                  &client,
                  &events,
                  &pd,
                  [world](const Credentials&) { return std::make_unique<PdDoor>(world); },
                  machine->clock(),
                  [world] { return world->alive_; },
                  {}}) {
    strand->Post([this] {
      cache.Start();
      BeginWhenReady();
    });
  }

  void BeginWhenReady() {
    if (cache.synced()) return controller.Start();
    strand->PostAfter(kTick, [this] { BeginWhenReady(); });
  }

  std::unique_ptr<tikv::Executor> strand, events_strand;
  std::unique_ptr<tikv::TaskRunner> workers;
  tikv::metrics::Registry metrics;
  tikv::Random random{1};
  PdDoor pd;
  kube::Token token;
  kube::Client client;
  kube::EventRecorder events;
  kube::Controller controller;
  Cache cache;
  Clusters clusters;
};

World::World(uint64_t seed, int nodes) : scheduler_({.seed = seed}) {
  for (int i = 0; i < nodes; ++i) {
    const std::string name = fmt::format("n{}", i);
    Json node{{"metadata",
               {{"name", name},
                {"labels",
                 {{"topology.kubernetes.io/zone", fmt::format("z{}", i % 3)},
                  {"kubernetes.io/hostname", name}}}}}};
    SetCondition(&node, "Ready", true, cluster_.clock());
    server_.objects().Put(api::kNodes, node);
  }
  server_.behaviour().before = [this](const tikv::http::RestRequest& request)
      -> std::optional<absl::StatusOr<tikv::http::Response>> {
    Judge(request);
    if (alive_) return std::nullopt;
    return tikv::Unavailable("the operator is dead");
  };
  server_.behaviour().after_write = [this](int writes) {
    if (writes != kill_at_write_) return;
    alive_ = false;
    strand_->PostAfter(kRestart, [this] { StartOperator(); });
  };
  strand_->Post([this] { Tick(); });
}

World::~World() { KillOperator(); }

// --- The operator.

void World::StartOperator() {
  KillOperator();
  alive_ = true;
  process_ = std::make_unique<OperatorProcess>(this, &operator_);
}

void World::KillOperator() {
  alive_ = false;
  if (process_ == nullptr) return;
  operator_.Kill();
  process_.reset();
}

// --- People.

void World::Apply(const Json& object) {
  const api::Resource* kind = api::FindResource(object["kind"].get<std::string>());
  const ObjectRef ref = kube::RefOf(*kind, object);
  const Json* there = server_.objects().Find(ref);
  Json next = there == nullptr ? Json::object() : *there;
  kube::ApplyOwned(Json(), object, &next);
  server_.objects().Put(*kind, next);
}

void World::ApplyCluster(const Json& spec) {
  Json object{{"kind", "TikvCluster"},
              {"metadata", {{"name", "basic"}, {"namespace", "default"}}},
              {"spec",
               {{"version", "0.1.0"},
                {"pd", {{"replicas", 1}}},
                {"tikv", Json::array({{{"name", "tikv"}, {"replicas", 3}}})}}}};
  if (!spec.is_null()) object["spec"].merge_patch(spec);
  Apply(object);
}

void World::Delete(const api::Resource& kind, const std::string& name) {
  const ObjectRef ref = RefTo(kind, name);
  const Json* object = server_.objects().Find(ref);
  CHECK(object != nullptr) << ref.ToString();
  server_.objects().Delete(ref, TextAt(*object, {"spec", "nodeName"}).empty());
}

const Json* World::Get(const api::Resource& kind, const std::string& name) {
  return server_.objects().Find(RefTo(kind, name));
}

int World::Count(const api::Resource& kind) const {
  return static_cast<int>(server_.objects().List(kind, "").size());
}

void World::Multiply(int clusters) {
  still_ = true;
  kube::ObjectStore& objects = server_.objects();
  std::vector<std::pair<const api::Resource*, std::string>> all;
  for (const api::Resource* kind : {&api::kTikvClusters, &api::kPDGroups, &api::kTiKVGroups,
                                    &api::kPDMembers, &api::kTikvStores, &api::kPods, &api::kClaims,
                                    &api::kConfigMaps, &api::kServices, &api::kDisruptionBudgets}) {
    for (const Json* object : objects.List(*kind, "")) all.emplace_back(kind, object->dump());
  }
  for (int i = 0; i < clusters; ++i) {
    const std::string ns = fmt::format("n{}", i);
    std::vector<std::pair<std::string, std::string>> names = {
        {R"("namespace":"default")", fmt::format(R"("namespace":"{}")", ns)},
        {".default.", "." + ns + "."}};
    // Objects name each other by their uids, which the server gives out.
    for (const auto& [kind, text] : all) {
      const Json made = objects.Put(*kind, Json::parse(absl::StrReplaceAll(text, names)));
      names.emplace_back(fmt::format("\"{}\"", TextAt(Json::parse(text), {"metadata", "uid"})),
                         fmt::format("\"{}\"", TextAt(made, {"metadata", "uid"})));
    }
    for (const auto& [kind, text] : all) {
      objects.Put(*kind, Json::parse(absl::StrReplaceAll(text, names)));
    }
    objects.Compact();  // Gigabytes of history else.
  }
  for (const auto& [kind, text] : all) {
    Json object = Json::parse(text);
    object["metadata"].erase("finalizers");
    objects.Put(*kind, object);
    objects.Delete(kube::RefOf(*kind, object), /*at_once=*/true);
  }
  objects.Compact();
}

// --- Machines.

void World::PowerOff(const std::string& node) {
  faulty_ = true;
  off_[node] = scheduler_.Now();
}

void World::PowerOn(const std::string& node) { off_.erase(node); }

void World::Tick() {
  if (still_) return;
  kube::ObjectStore& objects = server_.objects();
  for (const Json* found : objects.List(api::kNodes, "")) {
    Json node = *found;
    const auto off = off_.find(TextAt(node, {"metadata", "name"}));
    const bool ready = off == off_.end() || scheduler_.Now() - off->second < kNodeGrace;
    SetCondition(&node, "Ready", ready, cluster_.clock());
    objects.Put(api::kNodes, node);
  }
  BindClaims();
  std::vector<Json> pods;
  for (const Json* pod : objects.List(api::kPods, "")) pods.push_back(*pod);
  for (const Json& pod : pods) RunPod(pod);
  pd_.Run(Running(spec::kPd), Running(spec::kTikv), Now(cluster_.clock()));
  std::vector<Json> shown;
  for (const Json* pod : objects.List(api::kPods, "")) shown.push_back(*pod);
  for (const Json& pod : shown) ShowReady(pod);
  server_.CollectGarbage();
  if (!faulty_ && pd_.StoresAway().size() > 1) Note("more than one store is down");
  strand_->PostAfter(kTick, [this] { Tick(); });
}

void World::BindClaims() {
  std::vector<Json> claims;
  for (const Json* claim : server_.objects().List(api::kClaims, "")) claims.push_back(*claim);
  for (Json& claim : claims) {
    if (TextAt(claim, {"spec", "storageClassName"}) == "none-such") continue;
    claim["status"]["phase"] = "Bound";
    claim["status"]["capacity"] = claim["spec"]["resources"]["requests"];
    server_.objects().Put(api::kClaims, claim);
  }
}

std::string World::DiskOf(const Json& pod) const {
  const std::string name = "data-" + TextAt(pod, {"metadata", "name"});
  const Json* claim = server_.objects().Find(RefTo(api::kClaims, name));
  return claim != nullptr && TextAt(*claim, {"status", "phase"}) == "Bound"
             ? TextAt(*claim, {"metadata", "uid"})
             : "";
}

// The scheduler spreads a component's pods over zones, and all pods by their number.
std::string World::PickNode(const Json& pod) const {
  const auto component = [](const Json& p) {
    return TextAt(p, {"metadata", "labels", api::kComponentLabel});
  };
  const auto zone = [this](const std::string& name) {
    const Json* node = server_.objects().Find(RefTo(api::kNodes, name));
    return node == nullptr ? ""
                           : TextAt(*node, {"metadata", "labels", "topology.kubernetes.io/zone"});
  };
  std::set<std::tuple<int, int, std::string>> ranked;
  for (const Json* node : server_.objects().List(api::kNodes, "")) {
    const Json* cordoned = kube::Find(*node, {"spec", "unschedulable"});
    if (!IsTrue(*node, "Ready") || (cordoned != nullptr && *cordoned == true)) continue;
    const std::string name = TextAt(*node, {"metadata", "name"});
    int peers = 0, pods = 0;
    for (const Json* other : server_.objects().List(api::kPods, "")) {
      const std::string at = TextAt(*other, {"spec", "nodeName"});
      pods += at == name ? 1 : 0;
      peers += component(*other) == component(pod) && zone(at) == zone(name) && !off_.contains(at)
                   ? 1
                   : 0;
    }
    ranked.emplace(peers, pods, name);
  }
  return ranked.empty() ? "" : std::get<2>(*ranked.begin());
}

void World::RunPod(const Json& pod) {
  const std::string uid = TextAt(pod, {"metadata", "uid"});
  const std::string node = TextAt(pod, {"spec", "nodeName"});
  const tikv::MonotonicTime now = scheduler_.Now();
  if (off_.contains(node)) return;  // Nobody there hears anything.
  if (!TextAt(pod, {"metadata", "deletionTimestamp"}).empty()) {
    const auto since = ending_.try_emplace(uid, now).first->second;
    if (now - since >= kEnd) {
      server_.objects().Delete(kube::RefOf(api::kPods, pod), /*at_once=*/true);
    }
    return;
  }
  Json next = pod;
  const bool preflight =
      TextAt(pod, {"metadata", "labels", api::kComponentLabel}) == api::kPreflight;
  if (node.empty()) {
    if (!preflight && DiskOf(pod).empty()) return;
    next["spec"]["nodeName"] = PickNode(pod);
    next["status"]["phase"] = "Pending";
    started_[uid] = now;
  } else if (now - started_[uid] >= kStart) {
    const std::string image = next["spec"]["containers"][0]["image"];
    if (image.find("none-such") != std::string::npos) {
      next["status"]["containerStatuses"] = Json::array(
          {{{"state", {{"waiting", {{"reason", "ImagePullBackOff"}}}}}, {"restartCount", 0}}});
    } else if (preflight) {
      next["status"]["phase"] = "Succeeded";
      next["status"]["containerStatuses"] = Json::array(
          {{{"name", api::kPreflight}, {"state", {{"terminated", {{"exitCode", 0}}}}}}});
    } else {
      next["status"]["phase"] = "Running";
    }
  }
  server_.objects().Put(api::kPods, next);
}

std::vector<reconcile::Process> World::Running(std::string_view component) const {
  std::vector<reconcile::Process> out;
  for (const Json* pod : server_.objects().List(api::kPods, "")) {
    const std::string uid = TextAt(*pod, {"metadata", "uid"});
    const auto ending = ending_.find(uid);
    const bool runs = TextAt(*pod, {"status", "phase"}) == "Running" &&
                      !off_.contains(TextAt(*pod, {"spec", "nodeName"})) &&
                      (ending == ending_.end() || scheduler_.Now() - ending->second < kEnd / 2) &&
                      TextAt(*pod, {"metadata", "labels", api::kComponentLabel}) == component;
    if (!runs) continue;
    out.push_back({TextAt(*pod, {"metadata", "name"}), DiskOf(*pod),
                   (*pod)["spec"]["containers"][0]["args"].get<std::vector<std::string>>()});
  }
  return out;
}

bool World::IsServing(const Json& pod) const {
  const std::string name = TextAt(pod, {"metadata", "name"});
  const auto picture = pd_.Look(absl::Time());
  if (!picture || !started_.contains(TextAt(pod, {"metadata", "uid"}))) return false;
  if (TextAt(pod, {"metadata", "labels", api::kComponentLabel}) == spec::kTikv) {
    return TextAt(pod, {"status", "phase"}) == "Running" && !pd_.StoresAway().contains(name);
  }
  return std::ranges::any_of(picture->members,
                             [&](const auto& m) { return m.name == name && m.healthy; });
}

void World::ShowReady(const Json& pod) {
  const std::string node = TextAt(pod, {"spec", "nodeName"});
  if (node.empty()) return;
  const auto off = off_.find(node);
  if (off != off_.end() && scheduler_.Now() - off->second < kNodeGrace) return;
  Json next = pod;
  SetCondition(&next, "Ready", off == off_.end() && IsServing(pod), cluster_.clock());
  server_.objects().Put(api::kPods, next);
}

// --- What tests ask.

bool World::RunUntil(const std::function<bool()>& done, tikv::Duration limit) {
  const tikv::MonotonicTime end = scheduler_.Now() + limit;
  while (!done()) {
    if (scheduler_.Now() >= end) return false;
    scheduler_.RunFor(kTick);
  }
  return true;
}

bool World::IsReady() {
  const Json* cluster = Get(api::kTikvClusters, "basic");
  if (cluster == nullptr || !IsTrue(*cluster, "Ready")) return false;
  const Json* seen = kube::Find(*cluster, {"status", "observedGeneration"});
  return seen != nullptr && *seen == (*cluster)["metadata"]["generation"];
}

std::string World::Describe() {
  std::string text;
  for (const api::Resource* kind :
       {&api::kTikvClusters, &api::kPDMembers, &api::kTikvStores, &api::kPods, &api::kClaims}) {
    for (const Json* object : server_.objects().List(*kind, "")) {
      text += fmt::format("{} {}: {}\n", kind->kind, TextAt(*object, {"metadata", "name"}),
                          object->value("status", Json()).dump());
    }
  }
  return text;
}

void World::Judge(const tikv::http::RestRequest& request) {
  const Json* cluster = Get(api::kTikvClusters, "basic");
  const bool ends = cluster == nullptr || cluster->at("metadata").contains("deletionTimestamp");
  if (!alive_ || ends) return;
  const bool evicts = request.target.ends_with("/eviction");
  if (request.method != "DELETE" && !evicts) return;
  const auto picture = pd_.Look(absl::Time());
  const auto others = !picture ? 0 : std::ranges::count_if(picture->stores, [](const auto& store) {
    return store.state == "Up" && store.leaders > 0;
  });
  for (const Json* pod : server_.objects().List(api::kPods, "")) {
    const std::string path = kube::ObjectPath(kube::RefOf(api::kPods, *pod));
    if (request.target != path + (evicts ? "/eviction" : "") || others < 2) continue;
    for (const pdapi::Store& store : picture->stores) {
      if (store.leaders == 0 ||
          !store.address.starts_with(TextAt(*pod, {"metadata", "name"}) + ".")) {
        continue;
      }
      Note(fmt::format("{} ends while it leads {} regions", path, store.leaders));
    }
  }
  for (const Json* claim : server_.objects().List(api::kClaims, "")) {
    if (request.target != kube::ObjectPath(kube::RefOf(api::kClaims, *claim))) continue;
    if (pd_.Needs(TextAt(*claim, {"metadata", "uid"}))) Note(request.target + " has data");
  }
}

void World::Note(std::string violation) {
  if (violations_.size() < 10) violations_.push_back(std::move(violation));
}

std::vector<std::string> World::violations() const {
  std::vector<std::string> all = violations_;
  all.insert(all.end(), pd_.complaints.begin(), pd_.complaints.end());
  return all;
}

}  // namespace tikv_operator::node
