// Checkers and schedulers under placement rules.
#include "pd/schedule/rule_checker.h"

#include "pd/schedule/feasibility.h"
#include "pd/schedule/merge.h"
#include "pd/schedule/patrol.h"
#include "pd/schedule/scatter.h"
#include "pd/schedule/scheduler.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

// Zones a to d have the stores 11 and 12, 21 and 22, 31 and 32, and 41 and 42.
class RulesTest : public World {
 protected:
  using enum RuleRole;
  using Names = std::vector<std::string>;

  RulesTest() {
    stores_.Clear();
    for (const uint64_t id : {11, 12, 21, 22, 31, 32, 41, 42}) AddStore(id, {ZoneOf(id)});
  }

  static char ZoneOf(uint64_t store) { return static_cast<char>('a' + store / 10 - 1); }

  // `zones` has one letter for each.
  static PlacementRule Rule(RuleRole role, size_t count, const std::string& zones,
                            const std::string& level = "") {
    PlacementRule rule;
    rule.role = role;
    rule.count = count;
    rule.constraints.emplace_back().key = "zone";
    for (const char zone : zones) rule.constraints[0].values.emplace_back(1, zone);
    rule.location_labels = {"zone"};
    rule.isolation_level = level;
    return rule;
  }

  // They get the ids "0", "1" and so on, and override the default rule.
  void SetRules(std::vector<PlacementRule> rules) {
    RulePatch patch(&rules_.groups());
    patch.Edit("test") = {1, true, true, {}};
    for (size_t i = 0; i < rules.size(); ++i) {
      rules[i].group = "test";
      rules[i].id = std::to_string(i);
      patch.Set(SealRule(rules[i]));
    }
    ASSERT_EQ(rules_.Apply(std::move(patch)).status(), absl::OkStatus());
  }
  void PreferZoneA() {
    SetRules({Rule(kLeader, 1, "a"), Rule(kVoter, 1, "b"), Rule(kFollower, 1, "c"),
              Rule(kLearner, 1, "d")});
  }

  RegionPtr Get(uint64_t id = 1) { return regions_.ById(RegionId(id)); }

  // Runs the checker's operators until it has no more.
  Names Repair(uint64_t id = 1) {
    Names names;
    while (const auto op = checker_.Check(View(), Get(id))) {
      names.push_back(op->desc);
      if (names.size() > 40 || !controller_.Add(View(), *op).ok()) {
        ADD_FAILURE() << "no end: " << op->Text();
        break;
      }
      Run(id);
    }
    return names;
  }

  size_t RunScheduler(Scheduler* scheduler) {
    size_t moves = 0;
    for (int round = 0; round < 40; ++round) {
      for (const Operator& op : scheduler->Schedule(View(), controller_)) {
        moves += controller_.Add(View(), op).ok();
        Run(op.region.value);
      }
    }
    return moves;
  }

  // The zones of the leader, the other voters and the learners: "a bc d".
  std::string Zones(uint64_t id = 1) {
    const RegionPtr region = Get(id);
    std::string voters, learners;
    for (const uint64_t store : StoresOf(id)) {
      if (store == region->leader.store_id()) continue;
      (IsLearner(*region->PeerOn(StoreId(store))) ? learners : voters) += ZoneOf(store);
    }
    return fmt::format("{} {} {}", ZoneOf(region->leader.store_id()), voters, learners);
  }

  std::string Violation() {
    const ClusterView view = View();
    const RegionFit fit(view, *Get());
    return fit.Violation() ? fit.Explain(*fit.Violation()) : "";
  }

  std::string Unsatisfiable() {
    const auto found = FindUnsatisfiableRules(View(), 1);
    return found.empty() ? "" : found[0].rule->id + ": " + found[0].reason;
  }

  void CrowdTheFirstStores() {
    PreferZoneA();
    for (uint64_t id = 1; id <= 20; ++id) {
      auto region = Region(id, {11, 21, 31, 41}, 1);
      region->meta.mutable_peers(3)->set_role(metapb::Learner);
      Put(region);
    }
  }
  void ExpectSpreadWithinZones() {
    for (uint64_t id = 1; id <= 20; ++id) EXPECT_EQ(Zones(id), "a bc d") << id;
    EXPECT_GT(regions_.OfStore(StoreId(12)).leaders.size(), 0u);
  }
};

TEST_F(RulesTest, AddsVotersBeforeItDemotesOrRemovesAny) {
  PreferZoneA();
  Put(Region(1, {41, 42, 31}, 1));
  EXPECT_EQ(Violation(), "0 of 1 replicas are in place");
  const Names names = Repair();
  ASSERT_EQ(names.size(), 4u);
  EXPECT_EQ(Names(names.begin(), names.begin() + 2), Names(2, "make-up-replica"));
  EXPECT_EQ(Zones(), "a bc d");
  SetRules({Rule(kVoter, 3, "abd")});
  EXPECT_EQ(Repair(), (Names{"promote-learner", "remove-extra-replica"}));
}

TEST_F(RulesTest, KeepsItsVotersWhileARuleCannotBeMet) {
  SetRules({Rule(kVoter, 3, "a"), Rule(kLearner, 1, "b")});
  Put(Region(1, {11, 21, 31}, 1));
  Repair();
  EXPECT_EQ(Zones(), "a abc ");
  EXPECT_EQ(Unsatisfiable(), "0: the rule needs 3 matching stores and has 2");
  SetRules({Rule(kVoter, 3, "ab", "zone")});
  EXPECT_EQ(Unsatisfiable(), "0: the rule needs 3 stores that differ in zone and has 2");
  EXPECT_EQ(Violation(), "the replica on store 11 shares its zone with another");
  SetRules({Rule(kLearner, 1, "a"), Rule(kVoter, 2, "a")});
  EXPECT_EQ(Unsatisfiable(),
            "0: other rules for the same keys leave stores for 0 of its 1 replicas");
}

TEST_F(RulesTest, AVoterThatStandsInForAnUnmetRuleIsReplacedToo) {
  SetRules({Rule(kVoter, 3, "a")});
  Put(Region(1, {11, 12, 21}, 1));
  ASSERT_TRUE(stores_.Remove(StoreId(21), false, 1).ok());
  EXPECT_EQ(Repair(), Names{"replace-offline-replica"});
  EXPECT_EQ(StoresOf(1).size(), 3u);
}

TEST_F(RulesTest, AMissingVoterDoesNotWaitForASplit) {
  PlacementRule rule = Rule(kVoter, 3, "abc");
  rule.start = "00002m";
  SetRules({rule});
  Put(Region(2, {11, 21}));
  EXPECT_EQ(checker_.Check(View(), Get(2)).value().desc, "make-up-replica");
}

TEST_F(RulesTest, AnEvictedLeaderGoesToAVoterAndComesBack) {
  CrowdTheFirstStores();
  stores_.FindMutable(StoreId(11))->pause_leader_in = true;
  EvictLeader evict;
  evict.AddStore(StoreId(11));
  RunScheduler(&evict);
  EXPECT_EQ(regions_.OfStore(StoreId(21)).leaders.size(), 20u);
  EXPECT_EQ(Repair(), Names{});
  EXPECT_EQ(Violation(), "the leader is on store 21, which should not lead");
  stores_.FindMutable(StoreId(11))->pause_leader_in = false;
  EXPECT_EQ(Repair(), Names{"fix-leader-role"});
  EXPECT_EQ(Zones(), "a bc d");
}

TEST_F(RulesTest, FailedReplicasAreReplacedWithinTheirRule) {
  CrowdTheFirstStores();
  EXPECT_TRUE(CheckRulesWithout(View(), StoreId(11)).ok());
  ASSERT_TRUE(stores_.Remove(StoreId(11), false, 1).ok());
  EXPECT_FALSE(CheckRulesWithout(View(), StoreId(12)).ok());
  stores_.FindMutable(StoreId(41))->stats.add_damaged_regions_id(1);
  EXPECT_EQ(Repair(), (Names{"replace-damaged-replica", "replace-offline-replica"}));
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{12, 21, 31, 42}));
  EXPECT_EQ(Zones(), "a bc d");
}

TEST_F(RulesTest, VotersOfDifferentRulesAreSpreadToo) {
  SetRules({Rule(kLeader, 1, "a"), Rule(kVoter, 2, "abc")});
  Put(Region(1, {11, 12, 21}, 1));
  Repair();
  EXPECT_EQ(Zones(), "a bc ");
}

TEST_F(RulesTest, BalancingStaysWithinTheRules) {
  CrowdTheFirstStores();
  BalanceLeader leaders;
  ShuffleLeader shuffle;
  GrantLeader grant;
  grant.AddStore(StoreId(21));
  EXPECT_EQ(RunScheduler(&leaders) + RunScheduler(&shuffle) + RunScheduler(&grant), 0u);
  BalanceRegion regions;
  RunScheduler(&regions);
  ExpectSpreadWithinZones();
  EXPECT_GT(regions_.OfStore(StoreId(42)).learners.size(), 0u);
}

TEST_F(RulesTest, HotRegionsStayWithinTheRules) {
  CrowdTheFirstStores();
  for (uint64_t id = 1; id <= 6; ++id) SetTraffic(id, 5'000, 1'000);
  ReportTraffic(20);
  const auto hot = NewScheduler("balance-hot-region-scheduler");
  for (int i = 0; i < 3; ++i) {
    RunScheduler(hot.get());
    ReportTraffic(20);
  }
  ExpectSpreadWithinZones();
}

TEST_F(RulesTest, ScatteringStaysWithinTheRules) {
  CrowdTheFirstStores();
  Scatterer scatterer;
  for (uint64_t id = 1; id <= 20; ++id) {
    ASSERT_TRUE(scatterer.Scatter(View(), Get(id), {}, &controller_).ok());
    Run(id);
  }
  ExpectSpreadWithinZones();
}

TEST_F(RulesTest, BoundariesAreSplitAndNotMerged) {
  PlacementRule rule = Rule(kVoter, 1, "a");
  rule.start = "00002";
  rule.end = "00002m";
  SetRules({rule});
  for (const uint64_t id : {1, 2}) Put(Region(id, {11, 21, 31}));
  const auto op = checker_.Check(View(), Get(2));
  ASSERT_TRUE(op.has_value());
  EXPECT_EQ(std::get<SplitRegion>(op->steps.at(0)).keys, Names{"00002m"});
  checker_.Pause("split", now_ms_ + 1);
  EXPECT_EQ(Repair(2), Names{}) << "its other keys need three replicas";
  for (const auto& [id, s] : stores_.all())
    stores_.FindMutable(s.id())->meta.set_git_hash("format-4");
  EXPECT_FALSE(MergeInto(View(), Get(1), Get(2), "", kOpAdmin).ok());
  SetRules({});
  EXPECT_TRUE(MergeInto(View(), Get(1), Get(2), "", kOpAdmin).ok());
}

TEST_F(RulesTest, AReservedStoreKeepsItsReplicasUntilRulesAreUsed) {
  ASSERT_TRUE(stores_.SetLabels(StoreId(31), {{"$mode", "x"}}, false).ok());
  Put(Region(1, {11, 21, 31}, 1));
  EXPECT_EQ(Repair(), Names{});
  SetRules({Rule(kVoter, 3, "abc")});
  Repair();
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{11, 21, 32}));
}

TEST_F(RulesTest, ThePatrolKnowsTheViolationsOnceItHasSeenAllRegions) {
  for (uint64_t id = 1; id <= 2'000; ++id) Put(Region(id, {11, 21, 31}));
  Patrol patrol;
  const auto tick = [&] {
    now_ms_ += 100;
    patrol.Run(View(), checker_, 100, [](const RegionPtr&) { return false; });
  };
  tick();  // The rules change in the middle of a sweep.
  for (const bool met : {false, true}) {
    met ? SetRules({}) : PreferZoneA();
    patrol.Recheck();
    while (!patrol.checked_all()) tick();
    EXPECT_EQ(patrol.violating().size(), met ? 0u : 2'000u);
    EXPECT_EQ(patrol.missing_peers().size(), patrol.violating().size());
  }
}

TEST_F(RulesTest, TheLargestRulesFitTheLargestRegion) {
  std::vector<uint64_t> stores;
  for (uint64_t id = 100; id < 356; ++id)
    stores.push_back(AddStore(id, id % 2 ? "a" : "b")->meta.id());
  SetRules(std::vector(RuleIndex::kMaxInForce, Rule(kVoter, 2, "ab")));
  const ClusterView view = View();
  EXPECT_TRUE(RegionFit(view, *Region(1, stores)).Filled(true));
}

// Repairs always end. With isolation levels, rules may exclude each other in ways that are not
// reported as unsatisfiable; without them, whatever is satisfiable is met.
TEST_F(RulesTest, RandomRulesAreMetOrReported) {
  Put(Region(1, {11, 21, 31}, 1));
  for (int round = 0; round < 1'500 && !HasFailure(); ++round) {
    const bool levels = random_.OneIn(3);
    std::vector<PlacementRule> rules;
    for (uint64_t left = 1 + random_.Uniform(4); left > 0; --left) {
      const RuleRole role = left == 1 ? (random_.OneIn(2) ? kLeader : kVoter)
                                      : std::array{kVoter, kFollower, kLearner}[random_.Uniform(3)];
      const std::string zones =
          std::string("abcdabc").substr(random_.Uniform(4), 1 + random_.Uniform(4));
      rules.push_back(
          Rule(role, role == kLeader ? 1 : 1 + random_.Uniform(3), zones, levels ? "zone" : ""));
      if (!levels && random_.OneIn(4)) rules.back().location_labels.clear();
    }
    SetRules(rules);
    ASSERT_TRUE(config_.Update({{"enable-joint-consensus", random_.OneIn(2)}}).ok());
    const StoreId leaving(10 * (1 + random_.Uniform(4)) + 1);
    if (random_.OneIn(3)) stores_.Remove(leaving, false, 1).IgnoreError();
    SCOPED_TRACE(fmt::format("round {} from {}: {}", round, Zones(), *rules_.Record("test")));
    Repair();
    if (!levels) {
      EXPECT_EQ(Violation().empty(), Unsatisfiable().empty()) << Zones() << ": " << Violation();
    }
    ASSERT_TRUE(stores_.Restore(leaving).ok());
  }
}

// Three zones of two stores, with location-labels but no isolation-level.
class ZonesTest : public RulesTest {
 protected:
  static constexpr uint64_t kFullMib = 256;  // Empty regions cost no tokens.

  ZonesTest() {
    for (const uint64_t id : {41, 42}) Store(id).meta.set_state(metapb::Tombstone);
    EXPECT_TRUE(config_.Update({{"location-labels", "zone"}}).ok());
  }

  StoreInfo& Store(uint64_t id) { return *stores_.FindMutable(StoreId(id)); }
  void Pass(int64_t ms) {
    now_ms_ += ms;
    for (const uint64_t id : {11, 12, 21, 22, 31, 32}) Beat(id, now_ms_);
  }
  void Beat(uint64_t id, int64_t at_ms) { Store(id).meta.set_last_heartbeat(at_ms * 1'000'000); }
};

TEST_F(ZonesTest, EmptyingAStoreWaitsForTheTokensOfItsZone) {
  for (uint64_t id = 1; id <= 24; ++id) Put(Region(id, {21, 11, 31}, kFullMib));
  ASSERT_TRUE(stores_.Remove(StoreId(11), false, 3).ok());
  for (int second = 0; second < 120; ++second) {
    for (uint64_t id = 1; id <= 24; ++id) {
      Repair(id);
      ASSERT_EQ(Zones(id), "b ac ") << "region " << id << " after " << second << " s";
    }
    Pass(1'000);
  }
  EXPECT_EQ(regions_.OfStore(StoreId(12)).region_count(), 24u);
}

TEST_F(ZonesTest, RepairsWaitForAStoreThatIsNotReady) {
  ASSERT_TRUE(stores_.Remove(StoreId(11), false, 3).ok());
  const std::function<void()> conditions[] = {
      [&] { Store(12).stats.set_is_busy(true); },
      [&] { Store(12).stats.set_receiving_snap_count(1'000); },
      [&] { Beat(12, now_ms_ - 60'000); }};
  const pdpb::StoreStats idle = Store(12).stats;
  uint64_t id = 0;
  for (const auto& hinder : conditions) {
    for (const std::vector<uint64_t>& stores : {std::vector<uint64_t>{21, 11, 31}, {21, 31}}) {
      Put(Region(++id, stores, kFullMib));
      Pass(60'000);
      hinder();
      EXPECT_EQ(Repair(id), Names()) << id;
      Store(12).stats = idle;
      Pass(1);
      Repair(id);
      EXPECT_EQ(StoresOf(id), (std::set<uint64_t>{12, 21, 31})) << id;
    }
  }
}

TEST_F(ZonesTest, AReadyStoreOfTheRightZoneGoesFirst) {
  Put(Region(1, {21, 31}, kFullMib));
  Store(11).stats.set_is_busy(true);
  Repair();
  EXPECT_TRUE(StoresOf(1).contains(12));
}

TEST_F(ZonesTest, RepairsDoNotWaitForAFullStore) {
  Put(Region(1, {21, 11, 31}, kFullMib));
  ASSERT_TRUE(stores_.Remove(StoreId(11), false, 3).ok());
  Store(12).stats.set_available(1 << 20);
  EXPECT_EQ(Repair(), Names{"replace-offline-replica"});
  EXPECT_FALSE(StoresOf(1).contains(12));
}

TEST_F(ZonesTest, TheOnlyVoterOfAZoneIsNotShedBecauseItLags) {
  auto region = Region(1, {21, 22, 31, 11}, kFullMib);
  region->pending_peers.push_back(region->meta.peers(3));
  Put(region);
  EXPECT_EQ(Repair(), Names());
  Put(Region(1, {21, 22, 31, 11}, kFullMib));
  EXPECT_EQ(Repair(), Names{"remove-extra-replica"});
  EXPECT_TRUE(StoresOf(1).contains(11));
}

}  // namespace
}  // namespace tikv::pd
