// Each guard alone: an action that is taken, and one more fact that must hold it back.  In whole
// flows, several guards usually overlap.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "operator/reconcile/pass.h"
#include "operator/reconcile/testing/world.h"
#include "operator/spec/objects.h"
#include "operator/spec/pods.h"

namespace tikv_operator::reconcile {
namespace {

// Five members and five stores at rest.  In `pods` and `claims`, the members come first.
class SingleGuard : public testing::Test {
 protected:
  static constexpr size_t kFirstStore = 5;
  using Fact = std::function<void(Observed&)>;

  void SetUp() override {
    World world(R"({"version": "1", "pd": {"replicas": 5}, "tikv": [{"replicas": 5}]})");
    ASSERT_TRUE(world.Settle());
    seen_ = world.Look();
  }

  static std::string Planned(const Observed& seen) {
    std::string all;
    for (const Action& action : ActionsOf(seen)) {
      all += Describe(action);
      const auto* apply = std::get_if<Apply>(&action);
      if (apply != nullptr) all += " " + api::At(apply->object, {"spec"}).dump();
      all += ";\n";
    }
    return all;
  }
  // `action` is a regular expression.
  void ExpectHeld(const std::string& action, const std::map<std::string, Fact>& facts) {
    ASSERT_THAT(Planned(seen_), testing::ContainsRegex(action));
    for (const auto& [name, fact] : facts) {
      Observed seen = seen_;
      fact(seen);
      EXPECT_THAT(Planned(seen), testing::Not(testing::ContainsRegex(action))) << name;
    }
  }
  template <class T>
  static void Leaves(T& instance, const char* reason = api::kScaled) {
    instance.spec.offline = true;
    instance.spec.offline_reason = reason;
  }
  static void Dies(Observed& seen, size_t store) {
    seen.pd->stores[store].state = "Down";
    seen.pd->stores[store].last_heartbeat_s -= 3600;
  }
  static void Freezes(Observed& seen) { seen.certificates_lost = "gone"; }

  Observed seen_;
};

TEST_F(SingleGuard, OfAStoreThatLeaves) {
  Leaves(seen_.stores[0]);
  seen_.kv_groups[0].spec.replicas = 4;
  for (size_t i = 0; i < 5; ++i) {
    seen_.nodes[kFirstStore + i].meta.labels["topology.kubernetes.io/zone"] =
        seen_.pd->stores[i].labels["zone"] = std::to_string(i % 3);
  }
  const auto three_leave = [](Observed& s) {
    Leaves(s.stores[1]);
    Leaves(s.stores[2]);
    s.kv_groups[0].spec.replicas = 2;
  };
  ExpectHeld("EvictLeaders",
             {{"its zone is full", [](Observed& s) { s.pd->stores[3].available_bytes = 0; }},
              {"an unlabeled one", [](Observed& s) { s.pd->stores[4].labels.clear(); }},
              {"too few stay", three_leave},
              {"a removal", [](Observed& s) { s.stores[1].status.removal.emplace(); }},
              {"a restart", [](Observed& s) { s.stores[1].status.eviction.emplace(); }}});
}

TEST_F(SingleGuard, OfAMemberThatLeaves) {
  Leaves(seen_.pd_members[4]);
  seen_.pd_groups[0].spec.replicas = 3;
  ExpectHeld("RemoveMember",
             {{"a sick one", [](Observed& s) { s.pd->members[1].healthy = false; }},
              {"one just back", [](Observed& s) { s.pods[1].ready_since = s.now; }}});
}

TEST_F(SingleGuard, OfScalingPd) {
  const Fact sick = [](Observed& s) { s.pd->members[1].healthy = false; };
  seen_.pd_groups[0].spec.replicas = 7;
  ExpectHeld("Apply PDMember default/basic-pd-5", {{"a sick one", sick}});
  seen_.pd_groups[0].spec.replicas = 3;
  ExpectHeld("basic-pd-4 [^;]*Scaled", {{"a sick one goes first", sick}});
}

TEST_F(SingleGuard, OfFailover) {
  for (api::Pod& pod : seen_.pods) pod.meta.created -= absl::Hours(2);
  Dies(seen_, 1);
  const auto second = [](Observed& s) {
    Dies(s, 0);
    Leaves(s.stores[0], api::kDead);
  };
  ExpectHeld(
      "StoreDead",
      {{"another failover", second},
       {"down for 31 minutes", [](Observed& s) { s.pd->stores[1].last_heartbeat_s += 1740; }},
       {"PD has just started", [](Observed& s) { s.pods[0].meta.created = s.now; }}});
}

TEST_F(SingleGuard, OfAClaim) {
  Leaves(seen_.stores[4]);
  seen_.pd->stores[4].state = "Tombstone";
  seen_.pods.pop_back();
  const Fact forced = [](Observed& s) { s.pd->health->without_quorum = 1; };
  ExpectHeld("Delete TikvStore", {{"regions wait for its recovery", forced}});
  ExpectHeld(
      "Delete PersistentVolumeClaim",
      {{"removed by force", forced},
       {"another cluster's PD", [](Observed& s) { ++s.pd->cluster_id; }},
       {"retained", [](Observed& s) { s.cluster.spec.claim_retention.when_scaled = "Retain"; }}});
}

TEST_F(SingleGuard, OfALeftoverClaim) {
  seen_.stores.pop_back();
  seen_.pods.pop_back();
  const auto retired = [](Observed& s) {
    s.claims.back().meta.annotations[kRetiredAnnotation] = "true";
  };
  ExpectHeld("Apply TikvStore default/basic-tikv-4", {{"retired", retired}});
}

TEST_F(SingleGuard, OfAnEmptyVolume) {
  seen_.pods.back().ready = false;
  seen_.pods.back().exit_code = spec::kExitNoData;
  const auto edit = [](Observed& s) {
    s.cluster.status.rollout.previous = s.cluster.status.rollout.accepted;
  };
  ExpectHeld("DataLost", {{"an edit may be to blame", edit}});
}

TEST_F(SingleGuard, OfADeletedNode) {
  seen_.pods.back().ready = false;
  api::PersistentVolume& volume = seen_.volumes[seen_.claims.back().volume = "local"];
  volume.node_label = spec::kHostnameLabel;
  volume.node = "deleted";
  ExpectHeld("DataLost", {{"no node can be seen", [](Observed& s) { s.nodes.clear(); }}});
}

TEST_F(SingleGuard, OfARestart) {
  seen_.stores[0].meta.annotations[kRestartAnnotation] = "now";
  seen_.pd->stores[0].leaders = 0;
  ExpectHeld(
      "ReserveStop[^;]*;.Evict Pod default/basic-tikv-0",
      {{"one just back", [](Observed& s) { s.pods.back().ready_since = s.now; }},
       {"a drain", [](Observed& s) { s.nodes.back().cordoned = true; }},
       {"a deleted claim", [](Observed& s) { s.claims[kFirstStore].meta.deleted = s.now; }},
       {"PD objects", [](Observed& s) { s.pd->stop_obstacles[s.pd->stores[0].id] = "no"; }}});
}

TEST_F(SingleGuard, OfTheBudgets) {
  seen_.budgets.clear();
  ExpectHeld("Budget default/basic-tikv [^;]*minAvailable.:4",
             {{"frozen", Freezes},
              {"a deleted claim", [](Observed& s) { s.claims.back().meta.deleted = s.now; }}});
  const auto moves_on_drain = [](Observed& s) {
    s.cluster.spec.failover.move_on_drain = true;
    api::PersistentVolume& volume = s.volumes[s.claims[0].volume = "local"];
    volume.node_label = spec::kHostnameLabel;
    volume.node = s.pods[0].node;
  };
  ExpectHeld("Budget default/basic-pd [^;]*minAvailable.:4",
             {{"moveOnDrain", moves_on_drain},
              {"frozen", Freezes},
              {"a deleted claim", [](Observed& s) { s.claims[0].meta.deleted = s.now; }}});
  seen_.pd_members.resize(2);
  EXPECT_THAT(Planned(seen_), testing::ContainsRegex("default/basic-pd [^;]*minAvailable.:2"));
}

TEST_F(SingleGuard, OfForcingPd) {
  const std::optional<pdapi::Picture> serving = std::exchange(seen_.pd, std::nullopt);
  seen_.pd_members[0].meta.annotations[spec::kForceAnnotation] = "now";
  for (size_t i = 0; i < 3; ++i) seen_.pods[i].ready = false;
  ExpectHeld(api::kSuperseded,
             {{"it has a quorum", [&](Observed& s) { s.pd = serving; }},
              {"most are ready", [](Observed& s) { s.pods[1].ready = true; }},
              {"no data", [](Observed& s) { s.pods[0].exit_code = spec::kExitNoData; }}});
  const auto members = seen_.pd_members;
  seen_.pd_members.resize(1);
  ExpectHeld("Delete Pod default/basic-pd-0",
             {{"the others are there", [&](Observed& s) { s.pd_members = members; }}});
}

TEST_F(SingleGuard, OfFounding) {
  seen_.pods.erase(seen_.pods.begin());
  seen_.pd->members[0].healthy = false;
  const std::string id = std::exchange(seen_.pd_members[0].status.id, "");
  ExpectHeld("--initial-cluster",
             {{"it has served", [&](Observed& s) { s.pd_members[0].status.id = id; }}});
}

TEST_F(SingleGuard, OfTheMasterKey) {
  World world(R"({"version": "1", "encryption": {"secretName": "old"}})");
  ASSERT_TRUE(world.Settle());
  world.EditSpec(R"({"encryption": {"secretName": "new", "previousSecretName": "old"}})");
  seen_ = world.Look();
  const auto dropped = [](Observed& s) { s.cluster.spec.encryption->previous_secret_name = ""; };
  ExpectHeld("preflight", {{"the old key is dropped", dropped}});
}

}  // namespace
}  // namespace tikv_operator::reconcile
