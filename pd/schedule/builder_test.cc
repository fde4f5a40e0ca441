// What an operator may consist of.
#include "pd/schedule/builder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/boundaries.h"
#include "lib/base/memcomparable.h"
#include "pd/schedule/testing/world.h"

namespace tikv::pd {
namespace {

TEST_F(World, MovingALeaderExchangesVotersInOneJointConfiguration) {
  AddStore(4);
  RegionPtr r = Put(Region(1, {1, 2, 3}));
  auto op = MovePeer(View(), r, StoreId(1), StoreId(4), "test", 0);
  ASSERT_TRUE(op.ok()) << Message(op.status());
  ASSERT_TRUE(controller_.Add(View(), *op).ok());
  auto steps = Run(1);
  ASSERT_EQ(steps.size(), 5u) << "learner, transfer, enter, leave, remove";
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{2, 3, 4}));
  EXPECT_NE(regions_.ById(RegionId(1))->leader.store_id(), 1u);
  EXPECT_FALSE(regions_.ById(RegionId(1))->InJointState());
  EXPECT_EQ(controller_.Latest(RegionId(1))->status, OperatorStatus::kSuccess);
  EXPECT_EQ(controller_.Of(StoreId(4)).region_size_mib, 0) << "its influence is over";
}

TEST_F(World, WithoutJointConsensusVotersChangeOneByOne) {
  ASSERT_TRUE(config_.Update({{"enable-joint-consensus", false}}).ok());
  AddStore(4);
  RegionPtr r = Put(Region(1, {1, 2, 3}));
  auto op = MovePeer(View(), r, StoreId(1), StoreId(4), "test", 0);
  ASSERT_TRUE(controller_.Add(View(), *op).ok());
  Run(1);
  EXPECT_EQ(StoresOf(1), (std::set<uint64_t>{2, 3, 4}));
}

TEST_F(World, ABuilderRefusesWhatCannotBe) {
  RegionPtr r = Put(Region(1, {1, 2}));
  auto build = [&](auto edit) {
    const ClusterView view = View();  // The builder refers to it.
    OperatorBuilder b(view, r, "test");
    edit(b);
    return b.Build(0, "").ok();
  };
  EXPECT_FALSE(build([](auto& b) { b.AddPeer(StoreId(1)); })) << "a peer is there";
  EXPECT_FALSE(build([](auto& b) { b.RemovePeerOn(StoreId(3)); })) << "no peer is there";
  EXPECT_FALSE(build([](auto& b) { b.RemovePeerOn(StoreId(1)).RemovePeerOn(StoreId(2)); }));
  EXPECT_FALSE(build([](auto&) {})) << "nothing to do";
  EXPECT_FALSE(build([](auto& b) { b.Promote(StoreId(2)); })) << "a voter already";
  stores_.FindMutable(StoreId(2))->pause_leader_in = true;
  EXPECT_FALSE(build([](auto& b) { b.RemovePeerOn(StoreId(1)); })) << "nobody takes the lead";
}

TEST_F(World, NoPeerGoesToAStoreThatIsNotThereOrLeaves) {
  const ClusterView view = View();
  RegionPtr r = Put(Region(1, {1, 2}));
  EXPECT_FALSE(MovePeer(view, r, StoreId(1), StoreId(99), "test", kOpAdmin).ok());
  EXPECT_TRUE(MovePeer(view, r, StoreId(1), StoreId(3), "test", kOpAdmin).ok());
  ASSERT_TRUE(stores_.Remove(StoreId(3), /*destroyed=*/false, /*needed=*/0).ok());
  EXPECT_FALSE(MovePeer(view, r, StoreId(1), StoreId(3), "test", kOpAdmin).ok());
}

TEST_F(World, EverySplitKeyMustBeInTheRegion) {
  const auto key = [](std::string_view plain) { return EncodeMemcomparable(plain); };
  const auto region = Region(1, {1, 2, 3});
  region->meta.set_start_key(key("b"));
  region->meta.set_end_key(key("d"));
  const auto refusal = [&](const std::vector<std::string>& keys) {
    return std::string(CheckSplitKeys(View(), *region, keys).message());
  };
  EXPECT_EQ(refusal({key("c2"), key("b"), key("c1"), key("c1") + "version1"}), "");
  for (const char* outside : {"a", "d", "e"}) {
    EXPECT_THAT(refusal({key("c"), key(outside)}), testing::HasSubstr("is outside region 1"));
  }
  EXPECT_EQ(refusal({key("b"), key("b") + "version1"}),
            R"(none of the split keys is inside region 1 )"
            R"((from "6200000000000000F8" to "6400000000000000F8"))");
}

TEST_F(World, ARawSplitKeyNeedsADecodableOneNearbyOnceThereAreTransactions) {
  const auto region = Region(1, {1, 2, 3});
  region->meta.set_start_key(DecodableBefore("tenants/a"));
  region->meta.set_end_key(DecodableAfter("tenants/a"));
  ClusterView view = View();
  EXPECT_TRUE(CheckSplitKeys(view, *region, {"tenants/b"}).ok());
  view.decodable = true;
  EXPECT_THAT(std::string(CheckSplitKeys(view, *region, {"tenants/b"}).message()),
              testing::HasSubstr("the same first 8 bytes"));
  region->meta.clear_end_key();
  EXPECT_TRUE(CheckSplitKeys(view, *region, {"tenants/b"}).ok());
}

}  // namespace
}  // namespace tikv::pd
