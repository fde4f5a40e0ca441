// Whole flows in memory, each with an operator that is killed after every one of its actions, and
// again after some of them alone.
#include <absl/strings/str_split.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "lib/env/random.h"
#include "operator/reconcile/testing/world.h"

namespace tikv_operator::reconcile {
namespace {

using testing::IsEmpty;

// What people or machines do to a cluster, and what it comes to.
struct Flow {
  std::string name, spec;
  std::function<void(World&)> act;
  std::string members, stores;
};

void PrintTo(const Flow& flow, std::ostream* out) { *out << flow.name; }

// Every so many actions the operator dies once: all of them would take a minute, and those between
// are tried when it dies after each.
constexpr int kStride = 5;

constexpr char kThree[] = R"({"version": "1"})";
constexpr char kFourStores[] = R"({"version": "1", "tikv": [{"name": "tikv", "replicas": 4}]})";
constexpr char kOneMember[] = R"({"version": "1", "pd": {"replicas": 1}})";
constexpr char kFiveMembers[] = R"({"version": "1", "pd": {"replicas": 5}})";

constexpr char kMembers012[] = "basic-pd-0 basic-pd-1 basic-pd-2";
constexpr char kStores012[] = "basic-tikv-0 basic-tikv-1 basic-tikv-2";

std::vector<Flow> PlannedFlows() {
  return {
      {"ScaleOut", kThree, [](World& w) { w.EditSpec(R"({"tikv": [{"replicas": 4}]})"); },
       kMembers012, "basic-tikv-0 basic-tikv-1 basic-tikv-2 basic-tikv-3"},
      {"ScaleIn", kFourStores, [](World& w) { w.EditSpec(R"({"tikv": [{"replicas": 3}]})"); },
       kMembers012, kStores012},
      {"ScaleTheGroupItself", kFourStores,
       [](World& w) { w.Edit("TiKVGroup", "basic-tikv", R"({"spec": {"replicas": 3}})"); },
       kMembers012, kStores012},
      {"ScaleInTakenBack", kFourStores,
       [](World& w) {
         w.EditSpec(R"({"tikv": [{"replicas": 3}]})");
         w.Run(4);
         w.EditSpec(R"({"tikv": [{"replicas": 4}]})");
       },
       kMembers012, "basic-tikv-0 basic-tikv-1 basic-tikv-2 basic-tikv-3"},
      {"DeleteOneStore", kFourStores, [](World& w) { w.Delete("TikvStore", "basic-tikv-1"); },
       kMembers012, "basic-tikv-0 basic-tikv-2 basic-tikv-3 basic-tikv-4"},
      {"Upgrade", kThree, [](World& w) { w.EditSpec(R"({"version": "2"})"); }, kMembers012,
       kStores012},
      {"UpgradeOfOneMember", kOneMember, [](World& w) { w.EditSpec(R"({"version": "2"})"); },
       "basic-pd-0", kStores012},
      {"UpgradeMended", kThree,
       [](World& w) {
         w.EditSpec(R"({"version": "missing"})");
         w.Run(60);
         w.EditSpec(R"({"version": "2"})");
       },
       kMembers012, kStores012},
      {"ConfigThatNeedsARestart", kThree,
       [](World& w) {
         w.EditSpec(R"({"pd": {"config": "lease = 3"},
                        "tikv": [{"config": "log.level = 'debug'\nserver.addr = 'x'"}]})");
       },
       kMembers012, kStores012},
      {"ConfigChangedTwice", kThree,
       [](World& w) {
         w.EditSpec(R"({"tikv": [{"config": "log.level = 'debug'"}]})");
         w.Run(3);
         w.EditSpec(R"({"tikv": [{"config": "slow-log-threshold = '2s'"}]})");
       },
       kMembers012, kStores012},
      {"MembersFromOneToThree", kOneMember,
       [](World& w) { w.EditSpec(R"({"pd": {"replicas": 3}})"); }, kMembers012, kStores012},
      {"MembersFromFiveToThree", kFiveMembers,
       [](World& w) { w.EditSpec(R"({"pd": {"replicas": 3}})"); }, kMembers012, kStores012},
      {"MembersScaledAndUpgraded", kOneMember,
       [](World& w) { w.EditSpec(R"({"pd": {"replicas": 3}, "version": "2"})"); }, kMembers012,
       kStores012},
      {"PodOfAMemberDeleted", kThree, [](World& w) { w.KillPod("basic-pd-0"); }, kMembers012,
       kStores012},
      {"PodOfAStoreDeletedWhileUpgrading", kThree,
       [](World& w) {
         w.EditSpec(R"({"version": "2"})");
         w.Run(25);
         w.KillPod("basic-tikv-1");
       },
       kMembers012, kStores012},
      {"NodesDrained", kThree,
       [](World& w) {
         w.DrainNode("basic-tikv-0");
         w.DrainNode("basic-pd-0");
       },
       kMembers012, kStores012},
      {"NodeDrainedWhileUpgrading", kThree,
       [](World& w) {
         w.EditSpec(R"({"version": "2"})");
         w.Run(20);
         w.DrainNode("basic-tikv-1");
       },
       kMembers012, kStores012},
  };
}

std::vector<Flow> FlowsAfterMishaps() {
  return {
      {"DiskOfAMemberLost", kThree, [](World& w) { w.LoseDisk("basic-pd-1"); },
       "basic-pd-0 basic-pd-2 basic-pd-3", kStores012},
      {"MemberRemovedAtPd", kThree,
       [](World& w) {
         w.PowerOff("basic-pd-1");
         w.Run(2);
         const pdapi::Picture picture = *w.pd().Look(absl::Now());
         for (const pdapi::Member& member : picture.members) {
           if (member.name == "basic-pd-1") w.pd().Do(pdapi::RemoveMember{member.id});
         }
         w.Skip(absl::Minutes(2));
       },
       "basic-pd-0 basic-pd-2 basic-pd-3", kStores012},
      {"DiskOfAStoreLost", kThree, [](World& w) { w.LoseDisk("basic-tikv-1"); }, kMembers012,
       "basic-tikv-0 basic-tikv-2 basic-tikv-3"},
      {"DiskOfAStoreWiped", kThree, [](World& w) { w.WipeDisk("basic-tikv-1"); }, kMembers012,
       "basic-tikv-0 basic-tikv-2 basic-tikv-3"},
      {"ClaimOfTheOnlyMemberDeleted", kOneMember,
       [](World& w) { w.Delete("PersistentVolumeClaim", "data-basic-pd-0"); }, "basic-pd-1",
       kStores012},
      {"UpgradeRolledBackAndMended", kOneMember,
       [](World& w) {
         w.EditSpec(R"({"version": "crashing"})");
         w.Run(40);
         w.EditSpec(R"({"version": "2"})");
       },
       "basic-pd-0", kStores012},
      {"QuorumOfPdLostAndForced", kThree,
       [](World& w) {
         w.LoseDisk("basic-pd-0");
         w.LoseDisk("basic-pd-1");
         w.Run(4);
         w.Edit("PDMember", "basic-pd-2",
                R"({"metadata": {"annotations": {"tikv.org/force-new-cluster": "now"}}})");
       },
       "basic-pd-2 basic-pd-3 basic-pd-4", kStores012},
      {"MachineOfAMemberLost", kThree,
       [](World& w) {
         w.PowerOff("basic-pd-0");
         w.Run(3);
         w.Skip(absl::Minutes(36));
       },
       "basic-pd-1 basic-pd-2 basic-pd-3", kStores012},
      {"MachineOfAStoreLost", kThree,
       [](World& w) {
         w.PowerOff("basic-tikv-0");
         w.Run(3);
         w.Skip(absl::Minutes(36));
       },
       kMembers012, "basic-tikv-1 basic-tikv-2 basic-tikv-3"},
  };
}

std::vector<Flow> AllFlows() {
  std::vector<Flow> flows = PlannedFlows();
  for (Flow& flow : FlowsAfterMishaps()) flows.push_back(std::move(flow));
  return flows;
}

class FlowTest : public testing::TestWithParam<Flow> {
 protected:
  static World Begin() {
    World world(GetParam().spec);
    EXPECT_TRUE(world.Settle());
    EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
    return world;
  }
  static void Expect(World& world) {
    ASSERT_TRUE(world.Settle()) << world.Log();
    EXPECT_THAT(world.complaints(), IsEmpty()) << world.Log();
    EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
    EXPECT_EQ(world.Instances("PDMember"), GetParam().members);
    EXPECT_EQ(world.Instances("TikvStore"), GetParam().stores);
    EXPECT_EQ(world.ReadyPods(), GetParam().members + " " + GetParam().stores);
    EXPECT_THAT(world.pd().Look(absl::Now())->evicting, IsEmpty());
    EXPECT_FALSE(world.pd().Look(absl::Now())->maintenance.has_value());
  }
};

TEST_P(FlowTest, EndWell) {
  World world = Begin();
  GetParam().act(world);
  Expect(world);
}

TEST_P(FlowTest, EndWellWhenTheOperatorDiesAfterEachAction) {
  World world = Begin();
  world.CrashAlways();
  GetParam().act(world);
  Expect(world);
}

TEST_P(FlowTest, EndWellWhereverTheOperatorDies) {
  const World begin = Begin();
  World whole = begin;
  GetParam().act(whole);
  whole.Settle();
  for (int n = 1; n <= whole.actions() - begin.actions(); n += kStride) {
    SCOPED_TRACE(n);
    World world = begin;
    world.CrashAfter(n);
    GetParam().act(world);
    Expect(world);
    if (HasFailure()) return;
  }
}

TEST_P(FlowTest, EndWellWhileInstancesFailAtRandom) {
  const World begin = Begin();
  for (uint64_t seed = 1; seed <= 6 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    tikv::Random random(seed);
    World world = begin;
    GetParam().act(world);
    for (int accident = 0; accident < 4; ++accident) {
      world.Run(static_cast<int>(random.Uniform(10)));
      const std::vector<std::string> pods = absl::StrSplit(world.ReadyPods(), ' ');
      const std::string& victim = pods[random.Uniform(pods.size())];
      world.PowerOff(victim);
      world.Skip(absl::ZeroDuration());
      world.Run(static_cast<int>(1 + random.Uniform(10)));
      world.PowerOn(victim);
    }
    ASSERT_TRUE(world.Settle()) << world.Log();
    EXPECT_THAT(world.complaints(), IsEmpty()) << world.Log();
    EXPECT_EQ(world.Condition("Ready"), "True: AsWanted") << world.Log();
  }
}

// Either failover repairs it, or the cluster names a command.
TEST_P(FlowTest, EndReadyOrBlockedWhenInstancesFailAtRandomForGood) {
  const World begin = Begin();
  for (uint64_t seed = 1; seed <= 4 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    tikv::Random random(seed);
    World world = begin;
    GetParam().act(world);
    for (uint64_t accident = 0; accident <= seed % 2; ++accident) {
      world.Run(static_cast<int>(random.Uniform(15)));
      const std::vector<api::Pod> pods = world.Look().pods;
      if (!pods.empty()) world.PowerOff(pods[random.Uniform(pods.size())].meta.name);
      world.Skip(absl::ZeroDuration());
    }
    for (int hours = 0; hours < 4; ++hours) {
      world.Run(3);
      world.Skip(absl::Hours(1));
      ASSERT_TRUE(world.Settle()) << world.Log();
      if (world.Condition("Ready") == "True: AsWanted") break;
    }
    EXPECT_THAT(world.complaints(), IsEmpty()) << world.Log();
    if (world.Condition("Ready") == "True: AsWanted") continue;
    EXPECT_THAT(world.Message("Blocked"), testing::HasSubstr("`kubectl ")) << world.Log();
  }
}

INSTANTIATE_TEST_SUITE_P(All, FlowTest, testing::ValuesIn(AllFlows()),
                         [](const auto& info) { return info.param.name; });

TEST(Bootstrap, EndsWellWhereverTheOperatorDies) {
  World whole(kThree);
  ASSERT_TRUE(whole.Settle());
  for (int n = 1; n <= whole.actions(); n += kStride) {
    SCOPED_TRACE(n);
    World world(kThree);
    world.CrashAfter(n);
    ASSERT_TRUE(world.Settle());
    ASSERT_THAT(world.complaints(), IsEmpty());
    ASSERT_EQ(world.ReadyPods(), std::string(kMembers012) + " " + kStores012);
  }
}

TEST(Deletion, IsRefusedWhileThereIsData) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  world.Delete("TikvCluster", "basic");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Blocked"), "True: DeletionRefused");
  EXPECT_EQ(world.ReadyPods(), std::string(kMembers012) + " " + kStores012);

  world.EditSpec(R"({"deletionPolicy": "Delete"})");
  ASSERT_TRUE(world.Settle());
  for (const char* kind : {"TikvCluster", "PDMember", "TikvStore", "Pod", "Service", "ConfigMap"}) {
    EXPECT_EQ(world.Instances(kind), "") << kind;
  }
  EXPECT_EQ(world.Instances("PersistentVolumeClaim"),
            "data-basic-pd-0 data-basic-pd-1 data-basic-pd-2 data-basic-tikv-0 data-basic-tikv-1 "
            "data-basic-tikv-2");
}

TEST(Disks, GrowWhileTheyAreInUse) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  world.EditSpec(R"({"pd": {"storage": {"size": "20Gi"}}})");
  ASSERT_TRUE(world.Settle());
  const api::Json claim = *world.Find("PersistentVolumeClaim", "data-basic-pd-1");
  EXPECT_EQ(claim["spec"]["resources"]["requests"]["storage"], "20Gi");
  EXPECT_THAT(world.Log(), testing::Not(testing::HasSubstr("Evict")));
}

TEST(Upgrade, SkipsNoMinorVersionAndGoesNotBack) {
  World world(R"({"version": "1.4.2"})");
  ASSERT_TRUE(world.Settle());
  const auto blocked_by = [&](const char* version) {
    world.EditSpec(api::Json{{"version", version}}.dump());
    EXPECT_TRUE(world.Settle()) << version;
    return world.Condition("Blocked");
  };
  for (const char* version : {"1.3.9", "v0.9.0", "1.6.0", "3.0.0"}) {
    EXPECT_EQ(blocked_by(version), "True: ConfigurationInvalid") << version;
  }
  // An upgrade that fails may be taken back.
  for (const char* version : {"1.4.0", "1.5.0", "missing", "1.5.1", "2.0.0", "nightly"}) {
    EXPECT_EQ(blocked_by(version),
              version == std::string("missing") ? "True: ChangeRefused" : "False: NothingToSeeTo")
        << version;
  }
  world.EditSpec(R"({"version": "2.1.0"})");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
}

TEST(Upgrade, GoesBackOnlyUntilTheFormatRises) {
  World world(R"({"version": "0.1.0"})");
  ASSERT_TRUE(world.Settle());
  const auto version_after = [&](const char* spec) {
    world.EditSpec(spec);
    EXPECT_TRUE(world.Settle()) << spec;
    return world.Look().cluster.status.version;
  };
  world.pd().cluster_format = 7;
  EXPECT_EQ(
      version_after(R"({"version": "0.2.0", "pd": {"config": "hold-cluster-format = true"}})"),
      "0.2.0");
  world.pd().cluster_format = 0;  // As from the first old leader on.
  EXPECT_EQ(version_after(R"({"version": "0.1.0", "pd": {"config": null}})"), "0.1.0");
  EXPECT_EQ(version_after(R"({"version": "0.2.0"})"), "0.2.0");
  world.pd().cluster_format = 8;
  EXPECT_EQ(version_after(R"({"version": "0.1.0"})"), "0.2.0");
  EXPECT_EQ(world.Condition("Blocked"), "True: ConfigurationInvalid");
  EXPECT_THAT(api::ToJson(world.Look().cluster.status).dump(),
              testing::HasSubstr("the cluster format has risen to 8"));
}

TEST(Upgrade, GoesBackOneReleaseIfThatUnderstandsTheFormat) {
  for (const auto& [format, wanted, outcome] :
       {std::tuple(8, "0.2.0", "0.2.0"), {9, "0.2.0", "0.3.0"}, {7, "0.1.0", "0.3.0"}}) {
    World world(R"({"version": "0.3.0"})");
    world.pd().cluster_format = format;
    ASSERT_TRUE(world.Settle());
    world.EditSpec(std::string(R"({"version": ")") + wanted + "\"}");
    ASSERT_TRUE(world.Settle());
    EXPECT_EQ(world.Look().cluster.status.version, outcome) << format;
  }
}

TEST(Upgrade, GoingBackWhileTheLastStoreRestartsNeedsAHold) {
  World world(R"({"version": "0.2.0"})");
  world.pd().cluster_format = 7;
  world.pd().format_about_to_rise = true;
  ASSERT_TRUE(world.Settle());
  world.PowerOff("basic-tikv-0");
  world.Run(5);
  world.EditSpec(R"({"version": "0.1.0"})");
  world.Run(5);
  EXPECT_THAT(world.Message("Blocked"), testing::HasSubstr("format hold"));
  world.pd().format_about_to_rise = false;
  world.PowerOn("basic-tikv-0");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Look().cluster.status.version, "0.1.0");
}

TEST(Upgrade, AFailedOneIsRolledBackOnlyUntilTheFormatRises) {
  for (const auto& [format, outcome] :
       {std::pair(7, "True: ChangeRolledBack"), {8, "True: ChangeFailed"}}) {
    World world(R"({"version": "0.1.0", "pd": {"replicas": 1}})");
    ASSERT_TRUE(world.Settle());
    world.pd().cluster_format = format;
    world.EditSpec(R"({"version": "0.2.0", "tikv": [{"image": "crashing"}]})");
    world.Run(300);
    EXPECT_EQ(world.Condition("Blocked"), outcome) << world.Log();
  }
}

TEST(Upgrade, RestartsAndEvictionsWaitUntilPdLetsAStoreStop) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  const auto must_stay = [&] {
    return (*world.Find("PodDisruptionBudget", "basic-tikv"))["spec"]["minAvailable"];
  };
  const Observed seen = world.Look();
  for (const pdapi::Store& store : seen.pd->stores)
    world.pd().stop_obstacles[store.id] = "a replica is behind";
  world.EditSpec(R"({"version": "2"})");
  world.Run(200);
  EXPECT_EQ(must_stay(), 3);
  for (const char* pod : {"basic-tikv-0", "basic-tikv-1", "basic-tikv-2"}) {
    EXPECT_THAT(world.Find("Pod", pod)->dump(), testing::HasSubstr("tikv-server:1"));
  }
  EXPECT_THAT(api::ToJson(world.Look().cluster.status).dump(),
              testing::HasSubstr("a replica is behind"));
  world.pd().stop_obstacles.clear();
  for (int i = 0; i < 200 && must_stay() == 3; ++i) world.Run(1);
  for (int i = 0; i < 200 && must_stay() == 2; ++i) world.Run(1);
  EXPECT_EQ(must_stay(), 3) << "the budget stayed open while a store was away";
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(must_stay(), 2);
  EXPECT_EQ(world.Look().cluster.status.version, "2");
}

TEST(Upgrade, AnOldTagOnNewImagesIsNoDowngrade) {
  World world(R"({"version": "0.1.0"})");
  world.pd().cluster_format = 8;
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
}

TEST(Leaders, KeepOffAStoreForAsLongAsPeopleWant) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  const auto evicting = [&] { return world.pd().Look(absl::Now())->evicting.size(); };
  const std::string annotate = R"({"metadata": {"annotations": {"tikv.org/evict-leaders": )";
  world.Edit("TikvStore", "basic-tikv-1", annotate + "\"true\"}}}");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(evicting(), 1u);
  world.EditSpec(R"({"version": "2"})");
  ASSERT_TRUE(world.Settle()) << world.Log();
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
  EXPECT_EQ(evicting(), 1u);
  world.Edit("TikvStore", "basic-tikv-1", annotate + "null}}}");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(evicting(), 0u);
}

// A node may be cordoned for months without anybody emptying it.
TEST(Leaders, ComeBackWhenACordonedNodeIsNotEmptied) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  Observed seen = world.Look();
  const auto is_store = [](const api::Pod& pod) { return pod.meta.name == "basic-tikv-1"; };
  const std::string node = std::find_if(seen.pods.begin(), seen.pods.end(), is_store)->node;
  for (api::Node& n : seen.nodes) n.cordoned = n.meta.name == node;
  const auto calls = [&seen] {
    std::string out;
    for (const Action& action : ActionsOf(seen)) {
      if (std::holds_alternative<PdCall>(action)) out += Describe(action);
    }
    return out;
  };
  EXPECT_THAT(calls(), testing::HasSubstr("EvictLeaders"));
  seen.stores[1].status.drain = api::Drain{node, seen.now};
  seen.pd->evicting.insert(seen.pd->stores[1].id);
  EXPECT_EQ(calls(), "");
  seen.now += absl::Minutes(11);
  EXPECT_THAT(calls(), testing::HasSubstr("StopEvicting"));
  seen.pd->evicting.clear();
  EXPECT_EQ(calls(), "");
}

TEST(Config, ChangesWithoutARestartWhereItCan) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  const std::string before = world.PodUids();
  world.EditSpec(R"({"pd": {"config": "log.level = 'debug'\n[schedule]\nleader-schedule-limit = 8"},
                     "tikv": [{"config": "[log]\nlevel = 'debug'"}]})");
  ASSERT_TRUE(world.Settle()) << world.Log();
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
  EXPECT_EQ(world.PodUids(), before);
  const api::Json debug = {{"log.level", "debug"}};
  EXPECT_EQ(world.told(),
            (std::map<std::string, api::Json>{{"basic-pd", {{"schedule.leader-schedule-limit", 8}}},
                                              {"basic-pd-0", "debug"},
                                              {"basic-pd-1", "debug"},
                                              {"basic-pd-2", "debug"},
                                              {"basic-tikv-0", debug},
                                              {"basic-tikv-1", debug},
                                              {"basic-tikv-2", debug}}));

  // It has only its file then.
  world.CrashContainer("basic-tikv-1");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.told().at("basic-tikv-1"), debug);
  EXPECT_EQ(world.PodUids(), before);
}

TEST(Config, ThatWouldLockOutNewStoresIsWithheld) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  const std::string before = world.PodUids();
  world.EditSpec(
      R"({"pd": {"config": "replication.strictly-match-label = true\nschedule.leader-schedule-limit = 8"}})");
  ASSERT_TRUE(world.Settle()) << world.Log();
  EXPECT_EQ(world.told().at("basic-pd"), (api::Json{{"schedule.leader-schedule-limit", 8}}));
  EXPECT_NE(world.Log().find("SettingIgnored"), std::string::npos) << world.Log();
  EXPECT_EQ(world.PodUids(), before);

  Observed seen = world.Look();
  seen.pd->strictly_match_label = true;
  EXPECT_TRUE(std::ranges::any_of(ActionsOf(seen), [](const Action& action) {
    const auto* post = std::get_if<Configure>(&action);
    return post != nullptr && post->body == R"({"replication.strictly-match-label":"false"})";
  }));
}

TEST(Config, ThatIsFaultyRestartsNothing) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  const std::string before = world.PodUids();
  world.EditSpec(R"({"tikv": [{"config": "no-such-key = 1"}]})");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Blocked"), "True: ConfigRefused");
  world.EditSpec(R"({"tikv": [{"config": ""}]})");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Blocked"), "False: NothingToSeeTo");
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
  EXPECT_EQ(world.PodUids(), before);
}

// Of two members none can be spared.
TEST(Members, KeepTheirQuorumWhenANodeIsDrainedWhileTheyGrow) {
  World one(kOneMember);
  ASSERT_TRUE(one.Settle());
  one.EditSpec(R"({"pd": {"replicas": 3}})");
  for (int passes = 0; passes < 12; ++passes) {
    SCOPED_TRACE(passes);
    World world = one;
    world.DrainNode("basic-pd-0");
    world.Run(passes);
    ASSERT_TRUE(world.Settle()) << world.Log();
    EXPECT_THAT(world.complaints(), IsEmpty()) << world.Log();
    EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
  }
}

// What serves is not broken, whatever people have put beside it: it is restarted with care.
TEST(Sidecars, ThatCrashTakeNothingDown) {
  const auto with = [](const std::string& image) {
    const api::Json container = {{"name", "added"}, {"image", image}};
    const api::Json pod = {{"spec", {{"containers", api::Json::array({container})}}}};
    return api::Json{{"version", "1"},
                     {"pd", {{"podTemplate", pod}}},
                     {"tikv", api::Json::array({{{"podTemplate", pod}}})}}
        .dump();
  };
  World world(with("log:1"));
  ASSERT_TRUE(world.Settle());
  ASSERT_EQ(world.Condition("Ready"), "True: AsWanted");
  const std::string before = world.PodUids();
  world.FailSidecars("log:1");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Degraded"), "True: PodInTrouble");
  EXPECT_EQ(world.PodUids(), before);
  world.EditSpec(with("log:2"));
  ASSERT_TRUE(world.Settle()) << world.Log();
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
  EXPECT_THAT(world.complaints(), IsEmpty()) << world.Log();

  // A change that does harm stops at the first instance, and is rolled back.
  world.FailSidecars("log:3");
  world.EditSpec(with("log:3"));
  ASSERT_TRUE(world.Settle()) << world.Log();
  EXPECT_EQ(world.ReadyPods(), "basic-pd-0 basic-pd-1 " + std::string(kStores012));
  world.Skip(absl::Minutes(2));
  ASSERT_TRUE(world.Settle()) << world.Log();
  EXPECT_EQ(world.Condition("Blocked"), "True: ChangeRolledBack");
  EXPECT_EQ(world.ReadyPods(), std::string(kMembers012) + " " + kStores012);
  world.EditSpec(with("log:4"));
  ASSERT_TRUE(world.Settle()) << world.Log();
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
  EXPECT_THAT(world.complaints(), IsEmpty()) << world.Log();
}

// The same manifest brings the data back.
TEST(Deletion, KeepsWhatIsNeededToGoOn) {
  World world(R"({"version": "1", "deletionPolicy": "Delete"})");
  ASSERT_TRUE(world.Settle());
  world.EditSpec(R"({"pd": {"replicas": 1}})");
  ASSERT_TRUE(world.Settle());
  const std::string members = world.Instances("PDMember");
  world.Delete("TikvCluster", "basic");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Instances("TikvStore"), "");
  world.Create(R"({"version": "1", "pd": {"replicas": 1}})");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
  EXPECT_EQ(world.Instances("PDMember"), members);
  EXPECT_EQ(world.Instances("TikvStore"), kStores012);
  EXPECT_THAT(world.complaints(), IsEmpty());
}

TEST(Pause, OnlyBringsLostPodsBack) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  world.EditSpec(R"({"paused": true, "version": "2"})");
  world.KillPod("basic-tikv-1");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.ReadyPods(), std::string(kMembers012) + " " + kStores012);
  EXPECT_THAT(world.Find("Pod", "basic-tikv-1")->dump(), testing::HasSubstr("tikv-server:1"));
  world.EditSpec(R"({"paused": false})");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Ready"), "True: AsWanted");
  EXPECT_THAT(world.complaints(), IsEmpty());
}

// Three stores hold three replicas: none of them can go.
TEST(ScaleIn, SaysWhyItCannotBe) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  world.EditSpec(R"({"tikv": [{"replicas": 2}]})");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Blocked"), "True: CannotRemoveStore");
  EXPECT_EQ(world.Instances("TikvStore"), kStores012);
  world.EditSpec(R"({"maxReplicas": 1})");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Instances("TikvStore"), "basic-tikv-0 basic-tikv-1");
  // A single replica's leader has nowhere to go.
  EXPECT_THAT(world.Log(200), testing::Not(testing::HasSubstr("EvictLeaders")));
  EXPECT_EQ(world.Condition("Blocked"), "False: NothingToSeeTo");
}

TEST(GcLifetime, IsSetOnlineAndTurnedOffWithTheField) {
  World world(kThree);
  ASSERT_TRUE(world.Settle());
  world.EditSpec(R"({"gc": {"lifetime": "24h"}})");
  ASSERT_TRUE(world.Settle());
  EXPECT_THAT(world.Log(10), testing::HasSubstr("SetGcLifetime to 24h"));
  world.EditSpec(R"({"gc": null})");
  ASSERT_TRUE(world.Settle());
  EXPECT_THAT(world.Log(10), testing::HasSubstr("SetGcLifetime to 0"));
  EXPECT_THAT(world.Log(1000), testing::Not(testing::HasSubstr("Delete Pod")));
}

// Its data came from there, and a new one would be empty.
TEST(LoneMember, IsNotReplacedWhenItsDiskIsLost) {
  World world(kOneMember);
  ASSERT_TRUE(world.Settle());
  world.LoseDisk("basic-pd-0");
  ASSERT_TRUE(world.Settle());
  EXPECT_EQ(world.Condition("Blocked"), "True: PdDataLost");
  EXPECT_EQ(world.Instances("PDMember"), "basic-pd-0");
  EXPECT_EQ(world.Instances("PersistentVolumeClaim"),
            "data-basic-tikv-0 data-basic-tikv-1 data-basic-tikv-2");
  EXPECT_THAT(world.complaints(), IsEmpty());
}

}  // namespace
}  // namespace tikv_operator::reconcile
