#include "operator/spec/rules.h"

#include <absl/strings/str_join.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/status.h"

namespace tikv_operator::spec {
namespace {

api::ClusterSpec SpecWithPlacement(const std::string& placement, int64_t replicas = 3) {
  api::ClusterSpec spec;
  spec.max_replicas = replicas;
  spec.placement = api::FromJson<api::Placement>(api::Json::parse(placement), "placement").value();
  return spec;
}

// "!" marks a rule that overrides.
std::string RulesText(const std::string& placement, int64_t replicas) {
  const api::ClusterSpec spec = SpecWithPlacement(placement, replicas);
  EXPECT_EQ(CheckPlacement(spec), absl::OkStatus());
  std::vector<std::string> texts;
  for (const pdapi::Rule& rule : RuleBundleOf(spec).rules) {
    texts.push_back(fmt::format("{}{} {} {}", rule.overrides ? "!" : "", rule.count, rule.role,
                                absl::StrJoin(rule.constraints.at(0).values, "|")));
  }
  return absl::StrJoin(texts, ", ");
}

TEST(Rules, SpreadVotersEvenlyFromTheLeaderZone) {
  const std::string led = R"({"zones": ["a", "b", "c"], "leaderZone": "c"})";
  EXPECT_EQ(RulesText(led, 1), "!1 leader c");
  EXPECT_EQ(RulesText(led, 2), "!1 leader c, 1 voter a|b");
  EXPECT_EQ(RulesText(led, 3), "!1 leader c, 1 voter a, 1 voter b");
  EXPECT_EQ(RulesText(led, 5), "!1 leader c, 1 voter c, 2 voter a, 1 voter b");
  EXPECT_EQ(RulesText(R"({"zones": ["a", "b"], "learners": [{"zone": "d"}],
      "ranges": [{"name": "r", "endKey": "61", "zones": ["d"]}]})",
                      3),
            "!2 voter a, 1 voter b, 1 learner d, !3 voter d");
}

TEST(Rules, AreInPdsFormat) {
  api::ClusterSpec spec = SpecWithPlacement(R"({"ranges": [
      {"name": "r", "startKey": "6A", "endKey": "6b", "replicas": 2, "zones": ["a", "b", "c"]}]})");
  spec.topology[0].name = "dc";
  EXPECT_EQ(CheckPlacement(spec), absl::OkStatus());
  EXPECT_EQ(api::ToJson(RuleBundleOf(spec)), api::Json::parse(R"({
      "group_id": "tikv-operator", "group_index": 1, "group_override": true, "rules": [{
        "group_id": "tikv-operator", "id": "r.voter", "index": 1, "override": true,
        "start_key": "6a", "end_key": "6b", "role": "voter", "count": 2,
        "label_constraints": [{"key": "dc", "op": "in", "values": ["a", "b", "c"]}],
        "location_labels": ["dc", "host"], "isolation_level": "dc"}]})"));
}

TEST(Rules, RefuseMistakes) {
  for (const auto& [placement, why] : std::vector<std::pair<const char*, const char*>>{
           {"{}", "zones must list"},
           {R"({"zones": ["a", "a"]})", "different zones"},
           {R"({"zones": ["a"], "leaderZone": "b"})", "not one of zones"},
           {R"({"zones": ["a"], "learners": [{"zone": "b", "replicas": 0}]})", "from 1 to 9"},
           {R"({"zones": ["a"], "learners": [{"zone": "b"}, {"zone": "b"}]})", "different zone"},
           {R"({"ranges": [{"name": "default"}]})", "a name other than"},
           {R"({"ranges": [{"name": "r"}]})", "ranges[r]: it needs a startKey"},
           {R"({"ranges": [{"name": "r", "startKey": "user"}]})", "in hex"},
           {R"({"ranges": [{"name": "r", "startKey": "6B", "endKey": "6a"}]})", "below endKey"},
           {R"({"ranges": [{"name": "r", "startKey": "61"}]})", "zones must list"},
           {R"({"ranges": [{"name": "r", "startKey": "61", "zones": ["a"]},
                           {"name": "s", "endKey": "62"}]})",
            "overlaps r"},
       }) {
    EXPECT_THAT(CheckPlacement(SpecWithPlacement(placement)).ToString(), testing::HasSubstr(why));
  }
}

}  // namespace
}  // namespace tikv_operator::spec
