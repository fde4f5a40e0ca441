#include "pd/cluster/key_kind_registry.h"

#include "lib/base/boundaries.h"
#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "pd/cluster/testing/tenants_fixture.h"
#include "proto/extension_fields.h"
#include "protocol/key_kinds.h"

namespace tikv::pd::cluster_testing {
namespace {

void ReportKeyKinds(Cluster* cluster, uint32_t kinds) {
  pdpb::StoreHeartbeatRequest request;
  request.mutable_stats()->set_store_id(1);
  AddKeyKinds(&request, kinds);
  pdpb::StoreHeartbeatResponse reply;
  ASSERT_TRUE(cluster->heartbeats().FromStore(request, &reply).ok());
}

uint32_t RecordedKeyKinds(Cluster* cluster) {
  return cluster->Read([](const ClusterState& s) { return s.key_kinds(); });
}

class KeyKindsTest : public TenantsTest {
 protected:
  void Report(uint32_t kinds) {
    ReportKeyKinds(cluster_.get(), kinds);
    sim_.RunReady();
  }
  bool Waits(const std::string& key) {
    const RegionPtr region =
        cluster_->regions().Lookup([&](const auto& t) { return t.ByKey(key); });
    return cluster_->lookups().MustWait(key, {&region, 1});
  }
};

TEST_F(ClusterTest, NoKindOfKeysIsRecordedWhileAStoreIsOld) {
  Bootstrap();
  ReportKeyKinds(cluster_.get(), protocol::kTxnKeys);
  EXPECT_EQ(RecordedKeyKinds(cluster_.get()), 0U);
}

TEST_F(KeyKindsTest, KindsOutliveTheLeaderAndComeWithSplitIds) {
  Report(protocol::kRawKeys);
  Report(protocol::kTxnKeys);
  Report(0);
  const auto ids = AskFor<std::vector<pdpb::SplitID>>(
      [&](auto done) { cluster_->regions().AllocateSplitIds(region_, 1, std::move(done)); });
  ASSERT_TRUE(ids.ok()) << ids.status();
  EXPECT_EQ(KeyKindsIn(ids->front()), protocol::kRawKeys | protocol::kTxnKeys);
  Reelect();
  EXPECT_EQ(RecordedKeyKinds(cluster_.get()), protocol::kRawKeys | protocol::kTxnKeys);
}

TEST_F(KeyKindsTest, BoundsOfGrantsAndLabelsAreRoundedWithTransactions) {
  SyncFor(1);
  ASSERT_TRUE(Change({.grants = {{"cache/", Tenant("cache/")},
                                 {"tenants/a", Tenant("tenants/a", 1 << 30)}}})
                  .ok());
  Config::Json json = {{"id", "rule"}, {"rule_type", "key-range"}};
  json["labels"][0] = {{"key", "merge_option"}, {"value", "deny"}};
  json["data"][0] = {{"start_key", Hex("cache/")}, {"end_key", ""}};
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->labels().Patch({ParseLabelRule(json, 0).value()}, {}, std::move(done));
              }).ok());
  const auto bounds_at = [&](const std::string& key) {
    return cluster_->ReadView([&](const ClusterState&, const ClusterView& view) {
      return int{view.granted->Contains(key)} + int{view.labels->IsBound(key)};
    });
  };
  EXPECT_EQ(bounds_at("cache/"), 2);
  Report(protocol::kTxnKeys);
  for (int term = 0; term < 2; ++term, Reelect()) {
    EXPECT_EQ(bounds_at("cache/"), 0);
    EXPECT_EQ(bounds_at(RoundBoundary("cache/")), 2);
    EXPECT_THAT(cluster_->Read(KeyKindWarnings),
                testing::ElementsAre(testing::HasSubstr("the storage quota of tenants/a")));
  }
  ASSERT_TRUE(Ask([&](auto done) {
                cluster_->key_kinds().Set(protocol::kTxnKeys, false, std::move(done));
              }).ok());
  EXPECT_EQ(bounds_at("cache/"), 2);
}

TEST_F(KeyKindsTest, OnlyATransactionalClientMakesLookupsWaitAndNotForEver) {
  const std::string boundary = EncodeMemcomparable("t");
  ReportRange(1, "", "m");
  ReportRange(2, "m", boundary);
  ReportRange(3, boundary, "x");
  ReportRange(4, "x", "");
  for (const std::string& key : {std::string(), std::string("alice"), boundary}) {
    EXPECT_FALSE(Waits(key));
  }
  EXPECT_TRUE(Waits(EncodeMemcomparable("alice")));
  EXPECT_TRUE(Waits(""));
  EXPECT_TRUE(Waits(EncodeMemcomparable("")));
  EXPECT_FALSE(Waits("alice"));
  EXPECT_EQ(RecordedKeyKinds(cluster_.get()), 0U);
  sim_.RunFor(seconds(21));
  EXPECT_FALSE(Waits(""));
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
