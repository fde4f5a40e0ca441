#include "e2e/sim/plan/plan.h"

#include <gtest/gtest.h>

#include <set>

#include "e2e/sim/plan/draw.h"
#include "e2e/sim/plan/names.h"
#include "e2e/sim/plan/shrink.h"
#include "e2e/sim/plan/text.h"
#include "e2e/sim/plan/validate.h"

namespace tikv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(PlanText, ReadsBackWhatItPrints) {
  for (uint64_t seed = 0; seed < 500; ++seed) {
    const std::string text = ToText(DrawPlan(seed * 0x9e3779b97f4a7c15ull, seed % 4 == 0));
    const auto parsed = ParsePlan(text, "plan");
    ASSERT_TRUE(parsed.ok()) << parsed.status() << "\n" << text;
    ASSERT_EQ(ToText(*parsed), text);
  }
}

TEST(PlanText, ASpecIsShort) {
  const auto plan = ParsePlan(R"(
name: a killed leader loses nothing
mutant: "raft: votes twice in a term"
options: {stores: 3, storm: 10s}
workloads:
  - {what: set, clients: 8}
faults:
  - {what: kill, at: 5s, lasts: 2s, whom: [leader]}
  - {what: cut, at: 6s, lasts: 1s500ms, whom: [store-1], others: [store-2, pd-leader]}
at-least: {ops: 100}
)",
                              "spec.yaml");
  ASSERT_TRUE(plan.ok()) << plan.status();
  EXPECT_EQ(plan->name, "a killed leader loses nothing");
  EXPECT_EQ(plan->mutant, "raft: votes twice in a term");
  EXPECT_EQ(plan->options.storm, seconds(10));
  EXPECT_EQ(plan->workloads.at(0).what, Load::kSet);
  EXPECT_EQ(plan->faults.at(0).what, Fault::kKill);
  EXPECT_EQ(plan->faults.at(0).whom, (std::vector<Node>{{Role::kLeader, 0}}));
  EXPECT_EQ(plan->faults.at(1).others,
            (std::vector<Node>{{Role::kStore, 2}, {Role::kPdLeader, 0}}));
  EXPECT_EQ(plan->at_least.at("ops"), 100u);
  EXPECT_EQ(Summary(plan->faults[1]), "cut at 6s for 1s500ms: store-1 against store-2, pd-leader");
}

TEST(PlanText, ErrorsSayWhereAndWhat) {
  const std::pair<const char*, const char*> cases[] = {
      {"[1, 2]", "expected a table"},
      {"seed: 1\nsede: 2", "p:2: unknown key sede"},
      {"options:\n  stores: many", "p:2: stores = \"many\": expected an integer"},
      {"options:\n  stroes: 3", "p:2: unknown key stroes"},
      {"faults:\n  - {what: murder}", "p:2: what = \"murder\": expected one of"},
      {"faults:\n  - {what: kill, whom: [store-9]}", "no machine store-9"},
      {"faults:\n  - {what: kill, whom: [stores]}", "no machine"},
      {"faults:\n  - {what: kill}", "whom does it befall"},
      {"options: {replicas: 5}", "5 replicas need more than 3 stores"},
      {"at-least: {ops: many}", "ops: expected a number"},
      {"workloads: [{what: bank}, {what: set}]", "raw workloads cannot run beside transactions"},
      {"a: [", "p:"},
  };
  for (const auto& [text, expected] : cases) {
    const auto plan = ParsePlan(text, "p");
    ASSERT_FALSE(plan.ok()) << text;
    EXPECT_NE(plan.status().ToString().find(expected), std::string::npos) << plan.status();
  }
}

TEST(Names, AreOnePerMachine) {
  for (const char* name : {"store-1", "pd-12", "client-3", "leader", "pd-leader"}) {
    const auto node = ParseNode(name);
    ASSERT_TRUE(node.has_value()) << name;
    EXPECT_EQ(NameOf(*node), name);
  }
  for (const char* name : {"", "store", "store-", "store-0", "store-x", "leader-1", "disk-1"}) {
    EXPECT_FALSE(ParseNode(name).has_value()) << name;
  }
}

TEST(Tolerance, NoLastCopyIsDestroyed) {
  Plan plan;
  const auto rot = [](Role role, uint32_t n) {
    return Episode{.what = Fault::kBitRot, .whom = {{role, n}}};
  };
  plan.faults = {rot(Role::kStore, 1), rot(Role::kStore, 1)};
  EXPECT_TRUE(Validate(plan).ok());
  plan.faults.push_back(rot(Role::kStore, 2));
  EXPECT_FALSE(Validate(plan).ok()) << "two of three replicas";
  plan.options.beyond_tolerance = true;
  EXPECT_TRUE(Validate(plan).ok());

  plan = {};
  plan.options.pd_members = 1;
  plan.faults = {rot(Role::kPd, 1)};
  EXPECT_FALSE(Validate(plan).ok()) << "the only PD member";
  plan.options.pd_members = 3;
  EXPECT_TRUE(Validate(plan).ok());
  plan.faults.push_back({.what = Fault::kRemovePd, .whom = {{Role::kPd, 2}}});
  EXPECT_FALSE(Validate(plan).ok()) << "of the two that remain one is damaged";

  plan = {};
  plan.faults = {{.what = Fault::kRemoveStore, .whom = {{Role::kStore, 3}}}};
  EXPECT_FALSE(Validate(plan).ok()) << "two stores for three replicas";
  plan.options.stores = 4;
  EXPECT_TRUE(Validate(plan).ok());
}

TEST(DrawPlan, SeedsDifferAndSwarm) {
  std::map<Fault, int> with;
  std::map<Load, int> loads;
  std::set<std::string> texts;
  constexpr int kPlans = 2'000;
  for (uint64_t seed = 0; seed < kPlans; ++seed) {
    const Plan plan = DrawPlan(seed);
    ASSERT_TRUE(Validate(plan).ok()) << seed;
    texts.insert(ToText(plan));
    std::set<Fault> families;
    for (const Episode& e : plan.faults) families.insert(e.what);
    for (const Fault what : families) ++with[what];
    for (const Workload& w : plan.workloads) ++loads[w.what];
  }
  EXPECT_EQ(texts.size(), kPlans);
  EXPECT_EQ(with.size(), static_cast<size_t>(Fault::kMerge) + 1) << "a fault that never happens";
  for (const auto& [what, plans] : with) {
    EXPECT_GT(plans, kPlans / 100) << NameOf(what);
    EXPECT_LT(plans, kPlans * 8 / 10) << NameOf(what);
  }
  EXPECT_EQ(loads.size(), 13u);
}

// What is minimal, and that only failing plans are kept.
TEST(Shrink, FindsTheCause) {
  const auto has = [](const Plan& plan, Fault what, Node node) {
    return std::any_of(plan.faults.begin(), plan.faults.end(), [&](const Episode& e) {
      return e.what == what && std::count(e.whom.begin(), e.whom.end(), node) > 0;
    });
  };
  int tried = 0;
  size_t runs = 0;
  for (uint64_t seed = 0; tried < 100; ++seed) {
    const auto fails = [&](const Plan& plan) {
      ++runs;
      uint32_t clients = 0;
      for (const Workload& w : plan.workloads) clients += w.clients;
      return has(plan, Fault::kKill, {Role::kStore, 2}) &&
             has(plan, Fault::kCut, {Role::kStore, 1}) && plan.options.stores >= 2 &&
             clients >= 3 && plan.options.network_jitter > Duration::zero();
    };
    const Plan plan = DrawPlan(seed);
    if (!fails(plan)) continue;
    ++tried;
    const Plan small = Shrink(plan, fails);
    SCOPED_TRACE(ToText(small));
    ASSERT_TRUE(fails(small));
    ASSERT_TRUE(Validate(small).ok());
    EXPECT_EQ(small.faults.size(), 2u);
    EXPECT_EQ(small.faults[0].whom.size() + small.faults[1].whom.size(), 2u);
    EXPECT_EQ(small.options.stores, std::max(2u, small.options.replicas));
    EXPECT_EQ(small.options.pd_members, 1u);
    EXPECT_EQ(small.options.policy, SchedulePolicy::kFifo);
    EXPECT_FALSE(small.options.buggify);
    EXPECT_EQ(MachineCount(small, Role::kClient), 3u);
  }
  EXPECT_LT(runs / 100, 300u) << "runs per plan";
}

TEST(Shrink, KeepsToItsBudget) {
  size_t runs = 0;
  const auto fails = [&](const Plan&) {
    ++runs;
    return true;
  };
  Shrink(DrawPlan(1), fails, 10);
  EXPECT_LE(runs, 10u);
}

}  // namespace
}  // namespace tikv::sim
