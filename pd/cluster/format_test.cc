#include "pd/cluster/format.h"

#include <gtest/gtest.h>

#include "lib/base/cluster_format.h"

namespace tikv::pd {
namespace {

class FormatTest : public ::testing::Test {
 protected:
  FormatTest() { stores_.Load(StoreOf(1, StoreAnnouncement())); }

  static metapb::Store StoreOf(uint64_t id, const std::string& git_hash) {
    metapb::Store store;
    store.set_id(id);
    store.set_git_hash(git_hash);
    store.set_deploy_path("/data");
    return store;
  }
  int Next() const { return view_.Next(); }

  StoreTable stores_;
  FormatView view_{.stores = stores_,
                   .members = {{.binary_version = "v8", .git_hash = MemberAnnouncement(false)},
                               {.name = "never started"}}};
};

TEST_F(FormatTest, WaitsForEveryServerAndNeverFalls) {
  EXPECT_EQ(Next(), kCurrentFormat);
  view_.members[0].git_hash = "pd-format-2";
  stores_.Load(StoreOf(2, ""));
  EXPECT_EQ(Next(), 1);
  EXPECT_EQ(view_.Blockers().size(), 2U);
  EXPECT_EQ(view_.Next({2}), kLegacyFormat);
  view_.format = 5;
  EXPECT_EQ(Next(), 5);
  EXPECT_EQ(stores_.UsableFormat(view_.format), 1);
  stores_.FindMutable(StoreId(2))->meta.set_state(metapb::Tombstone);
  EXPECT_EQ(Next(), kLegacyFormat);
}

TEST_F(FormatTest, AHoldKeepsWhatIsInUse) {
  view_.members[0].git_hash = MemberAnnouncement(true);
  EXPECT_EQ(Next(), kCurrentFormat - 1);
  stores_.Load(StoreOf(2, "format-7"));
  EXPECT_EQ(Next(), kLegacyFormat);
  view_.format = kAccessControlFormat;
  EXPECT_EQ(Next(), kAccessControlFormat);
  view_.members.clear();
  view_.hold_marker = true;
  view_.format = 1;
  EXPECT_EQ(Next(), 1);
}

TEST_F(FormatTest, RefusesOurOlderStores) {
  EXPECT_TRUE(IsServerTooOld(CheckStoreFormat(stores_, kCurrentFormat, StoreOf(2, ""))));
  EXPECT_TRUE(absl::IsFailedPrecondition(
      CheckStoreFormat(stores_, kCurrentFormat, StoreOf(2, "format-7"))));
  EXPECT_TRUE(
      absl::IsOutOfRange(CheckStoreFormat(stores_, kCurrentFormat, StoreOf(1, "format-7"))));
  EXPECT_TRUE(CheckStoreFormat(stores_, kCurrentFormat, StoreOf(2, "format-99")).ok());
  EXPECT_TRUE(CheckStoreFormat(stores_, kCurrentFormat, StoreOf(2, "0123abc")).ok());
}

}  // namespace
}  // namespace tikv::pd
