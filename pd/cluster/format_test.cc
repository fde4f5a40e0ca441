#include "pd/cluster/format.h"

#include <gtest/gtest.h>

#include "lib/base/cluster_format.h"

namespace tikv::pd {
namespace {

class FormatTest : public ::testing::Test {
 protected:
  FormatTest() { state_.stores.Load(StoreOf(1, StoreAnnouncement())); }

  static metapb::Store StoreOf(uint64_t id, const std::string& git_hash) {
    metapb::Store store;
    store.set_id(id);
    store.set_git_hash(git_hash);
    store.set_deploy_path("/data");
    return store;
  }
  int Next() const { return NextFormat(state_, members_); }

  ClusterState state_;
  std::vector<meta::Member> members_ = {
      {.binary_version = "v8", .git_hash = MemberAnnouncement(false)}, {.name = "never started"}};
};

TEST_F(FormatTest, WaitsForEveryServerAndNeverFalls) {
  EXPECT_EQ(Next(), kCurrentFormat);
  members_[0].git_hash = "pd-format-2";
  state_.stores.Load(StoreOf(2, ""));
  EXPECT_EQ(Next(), 1);
  EXPECT_EQ(FormatBlockers(state_, members_).size(), 2U);
  EXPECT_EQ(NextFormat(state_, members_, {2}), kLegacyFormat);
  state_.format = 5;
  EXPECT_EQ(Next(), 5);
  EXPECT_EQ(state_.usable_format(), 1);
  state_.stores.FindMutable(StoreId(2))->meta.set_state(metapb::Tombstone);
  EXPECT_EQ(Next(), kLegacyFormat);
}

TEST_F(FormatTest, AHoldKeepsWhatIsInUse) {
  members_[0].git_hash = MemberAnnouncement(true);
  EXPECT_EQ(Next(), kLegacyFormat);
  members_.clear();
  state_.markers.insert(kFormatHoldMarker);
  state_.format = 1;
  EXPECT_EQ(Next(), 1);
}

TEST_F(FormatTest, RefusesOurOlderStores) {
  state_.format = kCurrentFormat;
  EXPECT_TRUE(IsServerTooOld(CheckStoreFormat(state_, StoreOf(2, ""))));
  EXPECT_TRUE(absl::IsFailedPrecondition(CheckStoreFormat(state_, StoreOf(2, "format-7"))));
  EXPECT_TRUE(absl::IsOutOfRange(CheckStoreFormat(state_, StoreOf(1, "format-7"))));
  EXPECT_TRUE(CheckStoreFormat(state_, StoreOf(2, "format-99")).ok());
  EXPECT_TRUE(CheckStoreFormat(state_, StoreOf(2, "0123abc")).ok());
}

}  // namespace
}  // namespace tikv::pd
