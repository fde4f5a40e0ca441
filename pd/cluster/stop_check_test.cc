#include "pd/cluster/stop_check.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

namespace tikv::pd {
namespace {

// PD knows region 7 on stores 1 to 3, led by store 1 and pending on store 3.
std::string StopReason(const std::string& view, const std::set<uint64_t>& stopping,
                       StopCheck check = {}, bool ignore_unreplicated = false) {
  replicapb::LeaderViewsResponse views;
  if (!view.empty()) {
    EXPECT_TRUE(
        google::protobuf::TextFormat::ParseFromString("region_id: 7 " + view, views.add_regions()));
  }
  auto region = std::make_shared<RegionInfo>();
  region->meta.set_id(7);
  for (uint64_t store = 1; store <= 3; ++store) region->meta.add_peers()->set_store_id(store);
  region->leader = region->meta.peers(0);
  region->pending_peers = {region->meta.peers(2)};
  region->reported = true;
  check.AddViews(views);
  check.Complete({region});
  StopVerdict verdict = check.Judge(stopping, ignore_unreplicated);
  EXPECT_EQ(verdict.blocking, verdict.reasons.size());
  return verdict.reasons[7].text;
}

TEST(StopCheck, FollowsTheLeadersView) {
  const std::string three = "voter_sets {stores: [1, 2, 3]}";
  EXPECT_EQ(StopReason(three, {2}), "");
  EXPECT_EQ(StopReason(three, {2, 3}), "1 of 3 voters would be left");
  EXPECT_EQ(StopReason(three + "lagging: 2", {1}),
            "1 of 3 voters would be left; store 2 is behind");
  EXPECT_EQ(StopReason(three + "lagging: 2", {2, 9}), "");
  EXPECT_EQ(StopReason(three + "voter_sets {stores: [1, 2, 4]} unavailable: 4", {2}),
            "1 of 3 voters would be left; store 4 is unavailable");
  EXPECT_NE(StopReason("voter_sets {stores: [1]}", {1}), "");
  EXPECT_EQ(StopReason("voter_sets {stores: [1]}", {1}, {}, /*ignore_unreplicated=*/true), "");
}

TEST(StopCheck, TrustsHeartbeatsOnlyOfAnOldStoreThatRuns) {
  EXPECT_EQ(StopReason("", {3}), "it has no leader that answers");
  StopCheck check;
  check.AddLegacyStore(1);
  EXPECT_EQ(StopReason("", {3}, check), "");
  EXPECT_EQ(StopReason("", {2}, check), "1 of 3 voters would be left; store 3 is behind");
  check.AddUnreachableStore(2, "refused");
  EXPECT_NE(StopReason("", {3}, check), "");
  check = StopCheck();
  check.AddUnreachableStore(1, "refused");
  EXPECT_EQ(StopReason("", {3}, check),
            "it has no leader that answers; PD cannot ask store 1: refused");
}

TEST(StopCheck, ListsARegionWithoutALeaderAmongManyOthers) {
  constexpr uint64_t kLeaderless = 1000;
  replicapb::LeaderViewsResponse views;
  for (uint64_t id = 1; id <= 2 * StopVerdict::kMaxListed; ++id) {
    replicapb::LeaderView* view = views.add_regions();
    view->set_region_id(id);
    view->add_voter_sets()->add_stores(1);
  }
  auto region = std::make_shared<RegionInfo>();
  region->meta.set_id(kLeaderless);
  region->meta.add_peers()->set_store_id(1);
  StopCheck check;
  check.AddViews(views);
  check.Complete({region});
  const StopVerdict verdict = check.Judge({1}, /*ignore_unreplicated=*/false);
  EXPECT_EQ(verdict.blocking, 2 * StopVerdict::kMaxListed + 1);
  EXPECT_EQ(verdict.reasons.size(), StopVerdict::kMaxListed);
  EXPECT_TRUE(verdict.reasons.contains(kLeaderless));
  for (const auto& [id, reason] : verdict.reasons) EXPECT_EQ(reason.leaderless, id == kLeaderless);
}

}  // namespace
}  // namespace tikv::pd
