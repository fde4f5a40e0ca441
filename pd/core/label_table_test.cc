#include "pd/core/label_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/env/random.h"
#include "pd/core/json.h"

namespace tikv::pd {
namespace {

using Texts = std::vector<std::string>;

RegionLabelRule ScheduleRule(std::string id, std::string value, KeyRange range, int64_t index = 0) {
  return {std::move(id), index, {{"schedule", std::move(value)}}, {std::move(range)}};
}

RegionInfo RegionOver(const std::string& start, const std::string& end) {
  RegionInfo region;
  region.meta.set_start_key(start);
  region.meta.set_end_key(end);
  return region;
}

// A valid rule with the members of `changes` replaced.
absl::StatusOr<RegionLabelRule> ParseRuleWith(std::string_view changes, int64_t now_ms = 0) {
  auto rule = *ParseJson(R"({"id": "r", "labels": [{"key": "k", "value": "v"}],
      "rule_type": "key-range", "data": [{"start_key": "61", "end_key": "7A"}]})");
  rule.update(*ParseJson(changes));
  return ParseNewLabelRule(rule, now_ms);
}

TEST(LabelRuleTest, ExpirySurvivesSerialization) {
  constexpr int64_t kNowMs = 86'400'000 + 5'000;
  const auto rule = ParseRuleWith(R"({"labels": [{"key":"k", "value":"v", "ttl":"1m"}]})", kNowMs);
  ASSERT_TRUE(rule.ok()) << rule.status();
  const std::string record = SerializeLabelRule(*rule);
  EXPECT_EQ(record, R"({"id":"r","index":0,"labels":[{"key":"k","value":"v","ttl":"1m",)"
                    R"("start_at":"Fri Jan  2 00:00:05 UTC 1970"}],"rule_type":"key-range",)"
                    R"("data":[{"start_key":"61","end_key":"7a"}]})");
  const auto loaded = ParseLabelRule(*ParseJson(record), 10 * kNowMs);
  ASSERT_TRUE(loaded.ok()) << loaded.status();
  EXPECT_EQ(loaded->labels[0].expires_ms, kNowMs + 60'000);
}

TEST(LabelRuleTest, RejectsInvalidRules) {
  const std::pair<std::string, std::string> cases[] = {
      {R"({"id": 5})", "id must be a string"},
      {R"({"id": ")" + std::string(RegionLabelRule::kMaxIdBytes + 1, 'x') + "\"}", "longer than"},
      {R"({"index": "1"})", "index must be"},
      {R"({"labels": null})", "no region labels"},
      {R"({"labels": [7]})", "empty region label key"},
      {R"({"labels": [{"key": "k"}]})", "empty region label value"},
      {R"({"labels": [{"key": "k", "value": "v", "ttl": "soon"}]})", "invalid ttl"},
      {R"({"labels": [{"key": "k", "value": "v", "ttl": "0s"}]})", "expired ttl"},
      {R"({"labels": [{"key": "k", "value": "v", "ttl": "1s", "start_at": "x"}]})", "start_at"},
      {R"({"data": {}})", "no key ranges"},
      {R"({"data": [[]]})", "start_key"},
      {R"({"data": [{"start_key": "6", "end_key": ""}]})", "ErrHexDecodingString"},
      {R"({"data": [{"start_key": "61", "end_key": "61"}]})", "greater than"}};
  for (const auto& [changes, error] : cases) {
    EXPECT_THAT(Message(ParseRuleWith(changes).status()), testing::HasSubstr(error)) << changes;
  }
}

TEST(LabelTableTest, HigherIndexWinsAndOnlyCoveredRegionsAreLabelled) {
  LabelTable table;
  table.Load({ScheduleRule("table", "DENY", {"b", ""}), ScheduleRule("part", "on", {"d", "f"}, 1)});
  EXPECT_EQ(table.LabelsOf(RegionOver("d", "e")).at("schedule"), "on");
  EXPECT_FALSE(table.DeniesScheduling(RegionOver("d", "e")));
  EXPECT_TRUE(table.DeniesScheduling(RegionOver("b", "d")));
  EXPECT_TRUE(table.DeniesScheduling(RegionOver("f", "")));
  EXPECT_TRUE(table.LabelsOf(RegionOver("a", "c")).empty());
  EXPECT_FALSE(table.DeniesScheduling(RegionOver("a", "c")));
  EXPECT_EQ(table.BoundsInside(RegionOver("", ""), 9), (Texts{"b", "d", "f"}));
  EXPECT_EQ(table.BoundsInside(RegionOver("", ""), 1), Texts{"b"});
  EXPECT_EQ(table.BoundsInside(RegionOver("b", "f"), 9), Texts{"d"});
}

TEST(LabelTableTest, DenyIndexAgreesWithLinearSearch) {
  Random random(1, "labels");
  const auto key = [](uint64_t n) { return std::string(n > 0, static_cast<char>('a' + n)); };
  const auto id = [&] { return std::to_string(random.Uniform(6)); };
  LabelTable table;
  for (int round = 0; round < 200; ++round) {
    const uint64_t start = random.Uniform(8), length = random.Uniform(5);
    RegionLabelRule rule = ScheduleRule(id(), random.Uniform(2) == 0 ? "deny" : "allow",
                                        {key(start), length == 0 ? "" : key(start + length)});
    rule.index = static_cast<int64_t>(random.Uniform(3));
    ASSERT_TRUE(table.Patch({rule}, {id()}).ok());
    for (uint64_t n = 0; n < 13; ++n) {
      const RegionInfo region = RegionOver(key(n), key(n + 1));
      ASSERT_EQ(table.DeniesScheduling(region), table.LabelsOf(region)["schedule"] == "deny");
    }
  }
}

TEST(LabelTableTest, LabelsExpireOneByOne) {
  RegionLabelRule rule = ScheduleRule("r", "deny", {"a", "b"});
  rule.labels[0].expires_ms = 10;
  rule.labels.push_back({"k", "v", "", "", 20});
  LabelTable table;
  table.Load({rule});
  EXPECT_EQ(table.Expire(9), Texts{});
  EXPECT_EQ(table.Expire(10), Texts{"r"});
  EXPECT_FALSE(table.DeniesScheduling(RegionOver("a", "b")));
  EXPECT_EQ(table.Find("r")->labels.size(), 1u);
  EXPECT_EQ(table.Expire(20), Texts{"r"});
  EXPECT_EQ(table.Find("r"), nullptr);
  EXPECT_EQ(table.BoundsInside(RegionOver("", ""), 9), Texts{});
}

TEST(LabelTableTest, PatchBeyondALimitChangesNothing) {
  const auto large = [](int id, size_t bytes) {
    return ScheduleRule(std::to_string(id), std::string(bytes, 'v'), {"a", "b"});
  };
  constexpr size_t kFits = LabelTable::kMaxRuleBytes - 200;
  LabelTable table;
  EXPECT_FALSE(table.Patch({large(0, LabelTable::kMaxRuleBytes)}, {}).ok());
  for (int id = 0; id < 8; ++id) ASSERT_TRUE(table.Patch({large(id, kFits)}, {}).ok());
  EXPECT_FALSE(table.Patch({large(8, kFits), large(9, kFits)}, {"0"}).ok());
  EXPECT_NE(table.Find("0"), nullptr);
  EXPECT_EQ(*table.Patch({large(8, kFits)}, {"0", "0", "8", "unknown"}), (Texts{"8", "0"}));
}

}  // namespace
}  // namespace tikv::pd
