#include "server/tenants/tenant_gate.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include "lib/base/memcomparable.h"
#include "lib/sim/manual_clock.h"
#include "proto/errorpb.pb.h"

namespace tikv::server {
namespace {

// Region N holds the transactional keys that begin with the letter N, at version 5.
class TenantGateTest : public ::testing::Test {
 protected:
  static constexpr RegionVersion kOwn{'a', 5}, kForeign{'b', 5};

  static std::shared_ptr<const metapb::Region> RegionOf(RegionId id) {
    auto region = std::make_shared<metapb::Region>();
    region->set_start_key(EncodeMemcomparable(std::string(1, static_cast<char>(id.value))));
    region->set_end_key(EncodeMemcomparable(std::string(1, static_cast<char>(id.value + 1))));
    region->mutable_region_epoch()->set_version(5);
    return region;
  }
  void Use(const std::string& text) {
    ASSERT_TRUE(google::protobuf::TextFormat::MergeFromString(text, &state_));
    table_.Set(state_.table(), state_.restrictions());
    authorizer_.SetTable(state_.table());
  }
  void SetUp() override { Use("table {mode: ENFORCE grants {name: 'app' prefixes: ['a', 'cc']}}"); }
  TenantVerdict Check(const RequestScope& scope, const std::string& name = "app") {
    const http::Request request{.certificate_name = name};
    return TenantGate(&deps_, authorizer_.Identify(request)).Check(scope);
  }

  sim::ManualClock clock_;
  replicapb::TenantSyncResponse state_;
  TenantTable table_{&clock_, nullptr};
  access::Authorizer authorizer_{{"member"}, &clock_, {}};
  TenantDependencies deps_{&authorizer_, &table_, true, RegionOf,
                           [](const metapb::Region& r, uint64_t) { return std::vector{r}; }};
};

TEST_F(TenantGateTest, RefusesWhatLeavesTheGrantUnlessItOnlyLogs) {
  EXPECT_TRUE(Check({.region = kOwn, .keys = {"a1", "cc"}}).allowed());
  EXPECT_FALSE(Check({.region = kOwn}, "stranger").allowed());
  const std::vector<RequestScope> scopes = {
      {.region = kForeign},
      {.region = {'c', 5}, .keys = {"cc"}},
      {.region = kOwn, .more_regions = {kOwn, kForeign}},
      {.region = kOwn, .raw = true},
      {.region = kOwn, .admin_only = true},
      {.region = kOwn, .keys = {"a", "b"}},
      {.region = kOwn, .lower_bound = "a", .deletes_up_to = ""},
      {.region = kForeign, .scans_from = "b"}};
  for (const RequestScope& scope : scopes) {
    EXPECT_TRUE(absl::IsPermissionDenied(Check(scope).refusal));
    EXPECT_TRUE(Check(scope, "member").allowed());
  }
  Use("table {mode: LOG}");
  for (const RequestScope& scope : scopes) EXPECT_TRUE(Check(scope).allowed());
}

TEST_F(TenantGateTest, NoOtherVersionOfARegionPasses) {
  EXPECT_TRUE(Check({.region = {'a', 4}}).stale.proto().has_epoch_not_match());
  EXPECT_TRUE(Check({.region = {'a', 6}}).stale.proto().has_region_not_found());
}

TEST_F(TenantGateTest, OpenScansFindNothingFromARegionsEdge) {
  Use("table {grants {name: 'open' prefixes: 'a' open_scans: true}}");
  EXPECT_TRUE(Check({.region = kForeign, .scans_from = "b"}, "open").empty);
  EXPECT_TRUE(Check({.region = kForeign, .scans_from = "c", .reverse = true}, "open").empty);
  EXPECT_FALSE(Check({.region = kForeign, .scans_from = "b1"}, "open").refusal.ok());
}

TEST_F(TenantGateTest, AReadOnlyGrantSkipsOnlyWhatItEnforces) {
  Use("table {grants {name: 'reader' prefixes: 'a' read_only: true}}");
  const RequestScope write{.region = kOwn, .when_read_only = WhenReadOnly::kRefuse};
  const RequestScope resolve{.region = kOwn, .when_read_only = WhenReadOnly::kSkip};
  EXPECT_TRUE(Check({.region = kOwn}, "reader").allowed());
  EXPECT_TRUE(absl::IsPermissionDenied(Check(write, "reader").refusal));
  EXPECT_TRUE(Check(resolve, "reader").empty);
  EXPECT_TRUE(Check(write).allowed() && Check(resolve).allowed());
  Use("table {mode: LOG}");
  EXPECT_TRUE(Check(write, "reader").allowed() && Check(resolve, "reader").allowed());
}

TEST_F(TenantGateTest, RawPrefixesInASharedRegionAreJudgedByKeys) {
  deps_.api_v2 = false;
  Use("table {grants {name: 'raw' raw_prefixes: ['b1', 'b3']}}");
  const auto check = [&](RequestScope scope) {
    scope.region = kForeign;
    scope.raw = true;
    return Check(scope, "raw");
  };
  EXPECT_TRUE(check({.keys = {"b1", "b3x"}}).allowed());
  EXPECT_FALSE(check({.keys = {"b1", "b2"}}).allowed());
  EXPECT_TRUE(check({.raw_ranges = {{"b1", "b2"}, {"b3a", "b3b"}}}).allowed());
  EXPECT_FALSE(check({.raw_ranges = {{"b1", "b4"}}}).allowed());
  EXPECT_FALSE(check({.raw_ranges = {{"b3", ""}}}).allowed());
  EXPECT_EQ(check({.scans_from = "b1x", .raw_ranges = {{"b1x", ""}}}).only,
            (PlainRanges{{"b1x", "b2"}, {"b3", "b4"}}));
  EXPECT_EQ(check({.scans_from = "b2", .raw_ranges = {{"", "b2"}}, .reverse = true}).only,
            (PlainRanges{{"b1", "b2"}}));
  EXPECT_FALSE(check({.scans_from = "b2", .raw_ranges = {{"b2", ""}}}).refusal.ok());
  EXPECT_FALSE(check({.scans_from = "b1", .raw_ranges = {{"b1", "b3"}}}).refusal.ok());
  EXPECT_FALSE(Check({.region = kForeign, .keys = {"b1"}}, "raw").allowed());
}

TEST_F(TenantGateTest, AQuotaLeavesRoomToDelete) {
  const RequestScope large_put{.region = kOwn, .adds = true, .put_bytes = 20'000};
  RequestScope mixed = large_put;
  mixed.deleted_keys = 1;
  Use("restrictions {over_quota: 'app'}");
  EXPECT_TRUE(absl::IsResourceExhausted(Check({.region = kOwn, .adds = true}).refusal));
  EXPECT_TRUE(absl::IsResourceExhausted(Check(large_put).refusal));
  EXPECT_TRUE(Check(mixed).allowed());
  Use("restrictions {far_over_quota: 'app'}");
  EXPECT_FALSE(Check(mixed).allowed());
  EXPECT_TRUE(Check({.region = kOwn, .deleted_keys = 1}).allowed());
}

TEST_F(TenantGateTest, DeletionsOnAnyStorePayForSmallPuts) {
  Use("restrictions {far_over_quota: 'app'}");
  const auto puts_that_pass = [&] {
    int count = 0;
    while (count < 1000 && Check({.region = kOwn, .adds = true, .put_bytes = 512}).allowed())
      ++count;
    return count;
  };
  EXPECT_EQ(puts_that_pass(), 32);
  Use("restrictions {closed_keyspaces: 1}");
  EXPECT_EQ(puts_that_pass(), 0) << "an unrelated change refills nothing";
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(
        Check({.region = kOwn, .adds = true, .put_bytes = 1024, .deleted_keys = 1}).allowed());
  }
  Use("shares {name: 'app' deleted_keys: 105}");
  table_.SetShares(state_);
  EXPECT_EQ(puts_that_pass(), 10) << "five were deleted on other stores";
  clock_.Advance(std::chrono::seconds(4));
  EXPECT_EQ(puts_that_pass(), 2);
}

TEST_F(TenantGateTest, SplitsArePacedAndLimited) {
  const RequestScope split{.region = kOwn, .adds = true, .split_keys = 2000};
  EXPECT_TRUE(Check(split).allowed());
  EXPECT_TRUE(Check(split).stale.proto().has_server_is_busy());
  clock_.Advance(std::chrono::seconds(8));
  EXPECT_TRUE(Check(split).allowed());
  Use("restrictions {out_of_regions: 'app'}");
  EXPECT_TRUE(absl::IsResourceExhausted(Check(split).refusal));
  EXPECT_TRUE(Check(split, "member").allowed());
  EXPECT_TRUE(Check({.region = kOwn, .adds = true}).allowed());
}

TEST_F(TenantGateTest, EveryChangeRaisesTheStamp) {
  for (const char* change : {"table {mode: OFF}", "table {mode: LOG}", "table {mode: OFF}"}) {
    const uint64_t before = deps_.stamp();
    Use(change);
    EXPECT_GT(deps_.stamp(), before);
  }
  EXPECT_FALSE(deps_.active());
}

TEST_F(TenantGateTest, AKeptGateHoldsNothingOfOtherTenants) {
  Use("table {grants {name: 'other' prefixes: 'b'}}");
  const http::Request app{.certificate_name = "app"}, other{.certificate_name = "other"};
  TenantGate gate(&deps_, authorizer_.Identify(app));
  const std::weak_ptr rights = authorizer_.Identify(other).rights;
  const std::weak_ptr limits = table_.Get();
  Use("restrictions {over_quota: 'other'}");
  EXPECT_TRUE(Check({.region = kOwn}).allowed());  // It renews this thread's caches.
  EXPECT_TRUE(rights.expired() && limits.expired());
  for (const RegionVersion region : {kOwn, kForeign, kForeign, kOwn, RegionVersion{'a', 6}}) {
    EXPECT_EQ(gate.Check({.region = region}).allowed(), region == kOwn);
  }
}

TEST_F(TenantGateTest, AClosedKeyspaceRefusesEverybody) {
  Use("table {mode: OFF} restrictions {closed_keyspaces: 0x010203}");
  EXPECT_TRUE(Check({.keys = {"x\1\2\4"}}).allowed());
  EXPECT_FALSE(Check({.keys = {"x\1\2\3"}}).allowed());
  EXPECT_TRUE(Check({.keys = {"x\1\2\3"}, .when_closed = WhenClosed::kServe}).allowed());
  const RequestScope purge{.lower_bound = "r\1\2\3", .when_closed = WhenClosed::kServePurge};
  EXPECT_FALSE(Check(purge).allowed());
  Use("restrictions {purged_keyspaces: 0x010203}");
  EXPECT_TRUE(Check(purge).allowed());
}

}  // namespace
}  // namespace tikv::server
