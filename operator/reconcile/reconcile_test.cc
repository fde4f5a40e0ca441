// What is observed goes in, what is done about it comes out.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

// A cluster of three members and three stores on which all is as wanted.
const Observed& Settled() {
  static const Observed* const kSettled = [] {
    World world(R"({"version": "1"})");
    EXPECT_TRUE(world.Settle());
    return new Observed(world.Look());
  }();
  return *kSettled;
}

// What is done, but for reports and dry runs.
std::vector<std::string> Done(const Observed& seen) {
  std::vector<std::string> out;
  for (const Action& action : ActionsOf(seen)) {
    const auto* patch = std::get_if<Patch>(&action);
    if (patch != nullptr && patch->patch.dump().find("spec-fields") != std::string::npos) continue;
    const bool report = std::holds_alternative<Event>(action) ||
                        std::holds_alternative<PutStatus>(action) ||
                        std::holds_alternative<DryRun>(action);
    if (!report) out.push_back(Describe(action));
  }
  return out;
}

struct Case {
  const char* name;
  std::function<void(Observed&)> change;
  std::vector<std::string> done;
};

void OutdateAll(Observed& seen) {
  // As if asked for on the cluster, which changes no other object.
  seen.cluster.meta.annotations["tikv.org/restarted-at"] = "now";
}

const std::vector<Case>& Repairs() {
  static const auto* const kCases = new std::vector<Case>{
      {"nothing is amiss", [](Observed&) {}, {}},
      {"a service was changed by hand",
       [](Observed& seen) { seen.services[0].spec.selector.clear(); },
       {"Apply Service default/basic-pd"}},
      {"a disruption budget is gone",
       [](Observed& seen) { seen.budgets.clear(); },
       {"Apply PodDisruptionBudget default/basic-pd",
        "Apply PodDisruptionBudget default/basic-tikv"}},
      {"a pod is gone",
       [](Observed& seen) { seen.pods.pop_back(); },
       {"Apply PodDisruptionBudget default/basic-tikv", "Apply Pod default/basic-tikv-2"}},
      {"a pod was ended by its machine",
       [](Observed& seen) {
         seen.pods[0].phase = "Failed";
         seen.pods[0].ready = false;
       },
       {"Delete Pod default/basic-pd-0"}},
      {"a store's machine has moved to another zone",
       [](Observed& seen) { seen.pd->stores[1].labels["zone"] = "elsewhere"; },
       {"PD: SetLabels 5"}},
      {"PD has other settings",
       [](Observed& seen) { seen.pd->max_replicas = 5; },
       {"PD: SetReplication to 3"}},
      {"somebody has set a GC lifetime that the spec does not name",
       [](Observed& seen) { seen.pd->gc_lifetime = absl::Hours(1); },
       {}},
      {"the cluster is gone",
       [](Observed& seen) {
         seen.cluster = {};
         seen.pd_members.resize(1);
         seen.stores.resize(1);
       },
       {"SetFinalizers PDMember default/basic-pd-0",
        "SetFinalizers TikvStore default/basic-tikv-0"}},
      // All of its stores would seem to be removed.
      {"another cluster's PD answers",
       [](Observed& seen) {
         seen.pd->cluster_id = 8;
         seen.pd->stores.clear();
         seen.kv_groups[0].spec.replicas = 0;
       },
       {"Apply TiKVGroup default/basic-tikv"}},
      {"a group was scaled to an even number of members",
       [](Observed& seen) { seen.pd_groups[0].spec.replicas = 4; },
       {"Apply PDGroup default/basic-pd"}},
      // Not even in the pass that puts the group right.
      {"a group was given a privilege that its cluster would not get",
       [](Observed& seen) {
         seen.kv_groups[0].spec.instance.pod.text =
             R"({"spec": {"volumes": [{"name": "all", "hostPath": {"path": "/"}}]}})";
         seen.pods.pop_back();
       },
       {"Apply TiKVGroup default/basic-tikv", "Apply PodDisruptionBudget default/basic-tikv"}},
      {"a pod that ends is given its time where no machines can be seen",
       [](Observed& seen) {
         seen.stores[2].spec.offline = true;
         seen.pd->stores[2].state = "Tombstone";
         seen.pods.back().meta.deleted = seen.now;
         seen.nodes.clear();
         for (size_t i = 0; i < 3; ++i) seen.pd->stores[i].labels["host"] = seen.pods[3 + i].node;
       },
       {"Apply TikvStore default/basic-tikv-2", "Apply PodDisruptionBudget default/basic-tikv",
        "Apply TikvStore default/basic-tikv-3"}},
      {"PD does not know a store that leaves, though nobody removed it",
       [](Observed& seen) {
         seen.stores[2].meta.deleted = seen.now;
         seen.pd->stores.pop_back();
       },
       {"Apply TikvStore default/basic-tikv-3"}},
  };
  return *kCases;
}

const std::vector<Case>& Restarts() {
  static const auto* const kCases = new std::vector<Case>{
      {"a restart begins with PD's followers", OutdateAll, {"Evict Pod default/basic-pd-2"}},
      {"the leader makes way for a member that will not soon be evicted",
       [](Observed& seen) {
         seen.pd_members[0].meta.annotations["tikv.org/restarted-at"] = "now";
         seen.nodes[1].cordoned = true;
       },
       {"PD: TransferLeader to basic-pd-2"}},
      {"it does not wait for what hangs until it is restarted",
       [](Observed& seen) {
         OutdateAll(seen);
         seen.pods[1].ready = seen.pods[1].serves = false;
         seen.pd->members[1].healthy = false;
       },
       {"Evict Pod default/basic-pd-1"}},
      {"of two members none can be spared",
       [](Observed& seen) {
         seen.pd_members[1].meta.annotations["tikv.org/restarted-at"] = "now";
         seen.pd->members.pop_back();
       },
       {}},
      {"it waits for PD",
       [](Observed& seen) {
         OutdateAll(seen);
         seen.pd.reset();
       },
       {}},
      {"it waits for a member",
       [](Observed& seen) {
         OutdateAll(seen);
         seen.pd->members[0].healthy = false;
       },
       {}},
      {"it waits for what is known to be fresh",
       [](Observed& seen) {
         OutdateAll(seen);
         seen.pods[0].ready_since = seen.now - absl::Seconds(2);
       },
       {}},
      {"it waits for a store that is away",
       [](Observed& seen) {
         OutdateAll(seen);
         seen.pd->stores[0].state = "Disconnected";
       },
       {}},
      {"it waits for a store that refuses requests",
       [](Observed& seen) {
         OutdateAll(seen);
         seen.pd->stores[0].busy = true;
       },
       {}},
      {"it waits for regions that miss a replica",
       [](Observed& seen) {
         OutdateAll(seen);
         seen.pd->down_peers[seen.pd->stores[2].id] = 1;
       },
       {}},
      {"it does not wait for what is broken already",
       [](Observed& seen) {
         OutdateAll(seen);
         seen.pd.reset();
         seen.pods[1].ready = seen.pods[1].runs = seen.pods[1].serves = false;
         seen.pods[1].trouble = "CrashLoopBackOff";
       },
       {"Delete Pod default/basic-pd-1"}},

      {"a store's restart is announced, and begins with its leaders",
       [](Observed& seen) { seen.stores[0].meta.annotations["tikv.org/restarted-at"] = "now"; },
       {"PD: BeginMaintenance basic-tikv-0", "PD: EvictLeaders 4"}},
      {"it waits for regions that lack a replica",
       [](Observed& seen) {
         seen.stores[0].meta.annotations["tikv.org/restarted-at"] = "now";
         seen.pd->health->fewest_voters = 2;
       },
       {"Apply PodDisruptionBudget default/basic-tikv"}},
      {"it waits for other maintenance",
       [](Observed& seen) {
         seen.stores[0].meta.annotations["tikv.org/restarted-at"] = "now";
         seen.pd->maintenance = pdapi::Maintenance{"tikv-rolling", "another-tikv-0"};
       },
       {}},
      {"what was announced for a store that is gone is ended",
       [](Observed& seen) {
         seen.pd->maintenance = pdapi::Maintenance{"tikv-rolling", "basic-tikv-9"};
       },
       {"PD: EndMaintenance basic-tikv-9"}},
      {"it waits for the maintenance window",
       [](Observed& seen) {
         OutdateAll(seen);
         const absl::Time tomorrow = seen.now + absl::Hours(24) - absl::Minutes(1);
         seen.cluster.spec.maintenance_windows = {
             {.start = absl::FormatTime("%H:%M", tomorrow, absl::UTCTimeZone()),
              .length = absl::Minutes(1)}};
         seen.now += absl::Minutes(1);
         seen.pd->taken = seen.now;
       },
       {}},
      {"what is broken does not wait for it",
       [](Observed& seen) {
         OutdateAll(seen);
         seen.cluster.spec.maintenance_windows = {{.days = {"never"}, .start = "12:00"}};
         seen.pods[1].ready = seen.pods[1].runs = seen.pods[1].serves = false;
         seen.pods[1].trouble = "CrashLoopBackOff";
       },
       {"Delete Pod default/basic-pd-1"}},
  };
  return *kCases;
}

// What is under way, as people and alerts see it.
std::string StepOf(const Observed& seen) {
  for (const Action& action : ActionsOf(seen)) {
    const auto* put = std::get_if<PutStatus>(&action);
    if (put == nullptr || put->ref.kind != "TikvCluster") continue;
    return put->status.value("/currentStep/name"_json_pointer, "");
  }
  return "";
}

void Check(const std::vector<Case>& cases) {
  for (const Case& c : cases) {
    SCOPED_TRACE(c.name);
    Observed seen = Settled();
    c.change(seen);
    EXPECT_EQ(Done(seen), c.done);
  }
}

TEST(Reconcile, RepairsWhatIsAmiss) { Check(Repairs()); }
TEST(Reconcile, RestartsOneAtATime) { Check(Restarts()); }

// It may take days: no alert is to take it for a restart that does not come to its end.
TEST(Reconcile, TellsWaitingForAWindowFromWork) {
  Observed seen = Settled();
  OutdateAll(seen);
  EXPECT_EQ(StepOf(seen), "RestartMember");
  seen.cluster.spec.maintenance_windows = {{.days = {"never"}, .start = "12:00"}};
  EXPECT_EQ(StepOf(seen), "AwaitWindow");
  seen.stores[0].status.eviction = api::Eviction{.since = seen.now, .leaders = 4};
  EXPECT_EQ(StepOf(seen), "RestartStore");
}

// The first warning that people get.
std::string Warning(const Observed& seen) {
  for (const Action& action : ActionsOf(seen)) {
    const auto* event = std::get_if<Event>(&action);
    if (event != nullptr && event->warning) return event->reason + ": " + event->message;
  }
  return "";
}

std::string Blocked(const std::string& spec) {
  Observed seen = Settled();
  api::Json cluster = {{"metadata", {{"name", "basic"}}}, {"spec", api::Json::parse(spec)}};
  seen.cluster.spec = api::TikvCluster::Parse(cluster)->spec;
  EXPECT_THAT(Done(seen), IsEmpty());
  return Warning(seen);
}

TEST(Reconcile, TakesNoFaultySpec) {
  for (const auto& [spec, why] : std::vector<std::pair<std::string, std::string>>{
           {R"({})", "spec.version is missing"},
           {R"({"version": "1", "tls": {}})", "only while the cluster is stopped"},
           {R"({"version": "1", "pd": {"replicas": 0}})", "PD needs at least one member"},
           {R"({"version": "1", "pd": {"replicas": 4}})", "PD cannot have 4 members"},
           {R"({"version": "1", "pd": {"replicas": 9}})", "PD cannot have more than 7 members"},
           {R"({"version": "1", "pd": {"config": "force-new-cluster = true"}})", "recover-pd"},
           {R"({"version": "1", "pd": {"storage": {"size": "500m"}}})", "not a usable size"},
           {R"({"version": "1", "pd": {"podTemplate": {"nodeSelector": {}}}})", "under spec"},
           {R"({"version": "1", "tls": {"lifetime": "1m"}})", "at least 6h"},
           {R"({"version": "1", "pd": {"config": "[a"}})", "basic-pd config:1"},
           {R"({"version": "1", "tikv": [{"name": "a"}, {"name": "a"}]})", "the name a is taken"},
           {R"({"version": "1", "tikv": [{"name": "pd"}]})", "the name pd is taken"},
           {R"({"version": "1", "pd": {"podTemplate": {"spec": {"hostNetwork": true}}}})",
            "basic-pd: podTemplate asks for hostNetwork"},
       }) {
    EXPECT_THAT(Blocked(spec), testing::AllOf(HasSubstr("ConfigurationInvalid"), HasSubstr(why)));
  }
}

// Each shows as an event and as a condition of the same name.
TEST(Reconcile, NamesTheCauseOfATrouble) {
  const auto breaks = [](Observed& seen, const char* trouble) {
    seen.pods[4].ready = false;
    seen.pods[4].trouble = trouble;
  };
  struct Trouble {
    const char* name;
    std::function<void(Observed&)> change;
    const char *reason, *message;
  };
  for (const Trouble& t : std::vector<Trouble>{
           {"an image that does not exist",
            [&](Observed& seen) { breaks(seen, "ImagePullBackOff: no such image"); },
            "PodInTrouble", "basic-tikv-1: ImagePullBackOff: no such image"},
           {"a storage class that does not exist",
            [&](Observed& seen) {
              breaks(seen, "Unschedulable: unbound claims");
              seen.claims[4].phase = "Pending";
              seen.claims[4].storage_class = "none-such";
            },
            "PodInTrouble", "storage class none-such is not bound yet"},
           {"PD answers garbage",
            [](Observed& seen) {
              seen.pd.reset();
              seen.pd_error = "PD answers GET members with 200: <html>";
            },
            "PdUnreachable", "<html>"},
           {"a member that does not come back",
            [](Observed& seen) {
              seen.pd->members[1].healthy = false;
              seen.pd_members[1].status.conditions[0].status = "False";
              seen.pd_members[1].status.conditions[0].last_transition = seen.now - absl::Minutes(6);
            },
            "MemberDown", "basic-pd-1 is down"},
           {"a group with a privilege",
            [](Observed& seen) {
              seen.pd_groups[0].spec.instance.pod.text = R"({"spec": {"hostPID": true}})";
            },
            "ConfigurationInvalid", "basic-pd: podTemplate asks for hostPID"},
           {"a group of an even number of members",
            [](Observed& seen) { seen.pd_groups[0].spec.replicas = 2; }, "ConfigurationInvalid",
            "PD cannot have 2 members"},
           {"an exceeded quota, a right that was withdrawn",
            [](Observed& seen) {
              seen.failures = {{"", kActionFailed, "Apply Pod default/x: exceeded quota"}};
            },
            "ActionFailed", "exceeded quota"},
           {"regions without a quorum", [](Observed& seen) { seen.pd->health->without_quorum = 5; },
            "QuorumLost", "5 of 12 regions"},
           {"the operator's clock is behind", [](Observed& seen) { seen.now -= absl::Hours(1); },
            "ClockSkew", "by more than a minute"},
           {"the operator's clock is ahead",
            [](Observed& seen) { seen.pd->taken = seen.now += absl::Hours(1); }, "ClockSkew",
            "by more than a minute"},
       }) {
    SCOPED_TRACE(t.name);
    Observed seen = Settled();
    EXPECT_EQ(Warning(seen), "");
    t.change(seen);
    EXPECT_THAT(Warning(seen), testing::AllOf(testing::StartsWith(t.reason), HasSubstr(t.message)));
    EXPECT_TRUE(std::holds_alternative<Event>(ActionsOf(seen).front()))
        << "what fails before it would have it never be said";
  }
}

std::string ConditionOf(const Observed& seen, const std::string& type) {
  api::ClusterStatus status = seen.cluster.status;
  for (const Action& action : ActionsOf(seen)) {
    const auto* put = std::get_if<PutStatus>(&action);
    if (put == nullptr || put->ref.kind != "TikvCluster") continue;
    status = *api::FromJson<api::ClusterStatus>(put->status, "status");
  }
  const api::Condition* condition = api::FindCondition(status.conditions, type);
  return condition->status + ": " + condition->reason;
}

TEST(Reconcile, BecomesAvailableOnlyOnceRegionsHaveLeaders) {
  Observed seen = Settled();
  seen.pd->leader_trouble = "region 2: it has no leader that answers";
  seen.pd->health->incomplete = true;
  EXPECT_EQ(ConditionOf(seen, "Available"), "True: Serving");  // It was available before.

  for (api::Condition& condition : seen.cluster.status.conditions) condition.status = "False";
  seen.pd->health->incomplete = false;
  EXPECT_EQ(ConditionOf(seen, "Available"), "False: WaitingForLeaders");
  EXPECT_EQ(ConditionOf(seen, "Ready"), "False: WaitingForLeaders");

  seen.cluster.status.conditions.clear();  // Created again, on the volumes of a deleted cluster.
  EXPECT_EQ(ConditionOf(seen, "Ready"), "False: WaitingForLeaders");
  seen.pd->leader_trouble.clear();
  seen.pd->health->incomplete = true;
  EXPECT_EQ(ConditionOf(seen, "Ready"), "False: WaitingForLeaders");
  seen.pd->health->incomplete = false;
  EXPECT_EQ(ConditionOf(seen, "Ready"), "True: AsWanted");
}

TEST(Reconcile, AsksAboutRegionsRatherThanStores) {
  Observed seen = Settled();
  seen.pd->stores[0].state = seen.pd->stores[1].state = "Disconnected";
  EXPECT_EQ(ConditionOf(seen, "Available"), "True: Serving");
  seen.pd->health->without_quorum = 1;
  EXPECT_EQ(ConditionOf(seen, "Available"), "False: QuorumLost");
  seen.pd->stores[0].state = seen.pd->stores[1].state = "Up";
  EXPECT_EQ(ConditionOf(seen, "Ready"), "False: QuorumLost");
  seen.pd->stores[0].state = seen.pd->stores[1].state = "Disconnected";
  seen.pd->health = {.regions = 1, .incomplete = true};  // A new leader.
  EXPECT_EQ(ConditionOf(seen, "Available"), "False: StoresAway");
  seen.pd->health.reset();  // An older PD.
  EXPECT_EQ(ConditionOf(seen, "Available"), "False: StoresAway");
  EXPECT_EQ(ConditionOf(seen, "Degraded"), "True: StoresAway");

  seen = Settled();
  seen.pd->health->fewest_voters = 2;
  EXPECT_EQ(ConditionOf(seen, "Ready"), "False: Replicate");
  EXPECT_EQ(ConditionOf(seen, "ReplicasColocated"), "False: NoneFound");
  seen.pd->health->colocated = {{"zone", "z1", 7}};
  EXPECT_EQ(ConditionOf(seen, "ReplicasColocated"), "True: Regions");
}

// The first release had no accepted spec, and gave this cluster's pods these revisions.
TEST(Reconcile, TakesOverTheClustersOfTheFirstRelease) {
  Observed seen = Settled();
  seen.cluster.status.rollout = {};
  for (api::Pod& pod : seen.pods) {
    const bool pd = pod.meta.Label(api::kComponentLabel) == "pd";
    pod.meta.annotations["tikv.org/revision"] = pd ? "c5864131bc2fc0e1" : "839e4f39b36aaaff";
  }
  seen.claims[0].prunable = true;
  EXPECT_THAT(Done(seen),
              testing::ElementsAre("Patch PersistentVolumeClaim default/data-basic-pd-0"));
}

// The data of a store must fit on the others.
TEST(Reconcile, RemovesNoStoreWhoseDataHasNoPlace) {
  World world(R"({"version": "1", "tikv": [{"name": "tikv", "replicas": 4}]})");
  ASSERT_TRUE(world.Settle());
  Observed seen = world.Look();
  seen.stores[3].spec.offline = true;
  seen.stores[3].spec.offline_reason = "Scaled";
  seen.kv_groups[0].spec.replicas = 3;
  EXPECT_THAT(Done(seen), testing::Contains(HasSubstr("PD: EvictLeaders")));
  for (pdapi::Store& store : seen.pd->stores) store.available_bytes = 0;
  EXPECT_THAT(Done(seen), testing::Not(testing::Contains(HasSubstr("PD:"))));
}

}  // namespace
}  // namespace tikv_operator::reconcile
