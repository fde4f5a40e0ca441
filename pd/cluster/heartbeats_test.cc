#include "pd/cluster/heartbeats.h"

#include "pd/cluster/testing/cluster_fixture.h"
#include "proto/extension_fields.h"

namespace tikv::pd::cluster_testing {
namespace {

TEST_F(ClusterTest, RefusesStaleAndSenselessHeartbeats) {
  Bootstrap();
  Settle();
  auto beat = [&](auto edit) {
    pdpb::RegionHeartbeatRequest r;
    *r.mutable_region() = region_;
    *r.mutable_leader() = region_.peers(0);
    edit(r);
    return cluster_->heartbeats().FromRegion(&r, sink_);
  };
  auto rejected = [&](auto edit, const char* text) {
    auto out = beat(edit);
    EXPECT_TRUE(out.end.ok());
    EXPECT_NE(out.rejection.find(text), std::string::npos) << out.rejection;
  };
  region_.mutable_region_epoch()->set_version(3);
  beat([](auto&) {});
  rejected([](auto& r) { r.mutable_region()->mutable_region_epoch()->set_version(2); },
           "region is stale");
  rejected([](auto& r) { r.mutable_region()->set_id(0); }, "invalid request region");
  rejected([](auto& r) { r.clear_region(); }, "invalid request region");
  rejected(
      [](auto& r) {
        r.mutable_region()->set_start_key("z");
        r.mutable_region()->set_end_key("a");
      },
      "invalid request region");
  EXPECT_FALSE(beat([](auto& r) { r.clear_leader(); }).end.ok());
}

TEST_F(ClusterTest, LearnsALostRaiseFromTheStores) {
  Bootstrap();
  const auto format_after = [&](uint64_t store_id, int reported) {
    pdpb::StoreHeartbeatRequest beat;
    beat.mutable_stats()->set_store_id(store_id);
    AddClusterFormat(&beat, reported);
    pdpb::StoreHeartbeatResponse reply;
    EXPECT_TRUE(cluster_->heartbeats().FromStore(beat, &reply).ok());
    sim_.RunReady();
    return meta_.Value(cluster_->keys().Format());
  };
  metapb::Store store = StoreMeta(2);
  store.set_git_hash(StoreAnnouncement());
  ASSERT_TRUE(Ask([&](auto done) { cluster_->stores().Put(store, std::move(done)); }).ok());
  EXPECT_EQ(format_after(1, kCurrentFormat), "1") << "store 1 does not understand that format";
  for (const int reported : {kCurrentFormat, kCurrentFormat + 1, 1}) {
    EXPECT_EQ(format_after(2, reported), std::to_string(kCurrentFormat));
  }
}

TEST_F(ClusterTest, CountsWhatReportsChangeAndWhatIsNotScattered) {
  Bootstrap();
  Settle();
  EXPECT_TRUE(cluster_->operators().Scatter(RegionId(2), {}).ok())
      << "known, though it has but one replica";
  EXPECT_TRUE(absl::IsNotFound(cluster_->operators().Scatter(RegionId(99), {})));
  const std::string text = metrics_.Text();
  using testing::HasSubstr;
  EXPECT_THAT(text, HasSubstr(R"(pd_cluster_region_event{event="update_cache"} 30)"));
  EXPECT_THAT(text, HasSubstr(R"(pd_cluster_region_event{event="update_kv"} 1)"));
  const std::string scatters = "pd_schedule_scatter_operators_count";
  EXPECT_THAT(text, HasSubstr(scatters + R"({type="unnecessary",event=""} 1)"));
  EXPECT_THAT(text, HasSubstr(scatters + R"({type="skip",event="no-region"} 1)"));
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
