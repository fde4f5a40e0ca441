#include "client/ctl/compact_command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/memcomparable.h"

namespace tikv::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Pair;

TEST(CompactCommand, KeysAreEncodedAsTheirApiStoresThem) {
  const auto encoded = [](std::string_view key) { return EncodeMemcomparable(key); };
  using namespace std::string_view_literals;
  EXPECT_THAT(*RegionKeysOf({.from = "a", .to = "b"}), Pair("a", "b"));
  EXPECT_THAT(*RegionKeysOf({.from = "61", .hex = true}), Pair("a", ""));
  EXPECT_THAT(*RegionKeysOf({.to = "b", .txn = true}), Pair("", encoded("b")));
  EXPECT_THAT(*RegionKeysOf({.api = ApiVersion::kV2}), Pair("", ""));
  EXPECT_THAT(*RegionKeysOf({.from = "a", .api = ApiVersion::kV2}),
              Pair(encoded("r\0\0\0a"sv), encoded("r\0\0\1"sv)));
  EXPECT_THAT(*RegionKeysOf({.to = "b", .txn = true, .api = ApiVersion::kV2}),
              Pair(encoded("x\0\0\0"sv), encoded("x\0\0\0b"sv)));
}

TEST(CompactCommand, BadRangesAreRefused) {
  EXPECT_TRUE(absl::IsInvalidArgument(RegionKeysOf({.from = "b", .to = "a"}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(RegionKeysOf({.from = "zz", .hex = true}).status()));
}

TEST(CompactCommand, SmallRegionsShareAStep) {
  EXPECT_THAT(StepBorders("b", "", {{"a", 100}, {"c", 1}, {"d", 70}, {"e", 1}}),
              ElementsAre("b", "c", "e", ""));
  EXPECT_THAT(StepBorders("", "", {}), ElementsAre("", ""));
}

TEST(CompactCommand, ThereAreAtMostAHundredSteps) {
  std::vector<RegionSize> regions;
  for (int i = 0; i < 5'000; ++i) regions.push_back({fmt::format("{:04}", i), 256});
  const size_t steps = StepBorders("", "", regions).size() - 1;
  EXPECT_LE(steps, 100u);
  EXPECT_GE(steps, 90u);
}

TEST(CompactCommand, AFailedStoreIsNamedBesideTheOthers) {
  const std::vector<CompactedStore> stores = {
      {.id = 1, .address = "a:1", .bytes_before = 2 << 20, .bytes_after = 1 << 10},
      {.id = 2, .address = "b:1", .status = absl::UnavailableError("refused")}};
  EXPECT_THAT(FormatCompacted(stores, false), HasSubstr("2MiB    1KiB"));
  EXPECT_THAT(FormatCompacted(stores, false), HasSubstr("failed: refused"));
  EXPECT_THAT(FormatCompacted(stores, true), HasSubstr("\"error\": \"refused\""));
}

}  // namespace
}  // namespace tikv::client
