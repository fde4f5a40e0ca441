#include "server/raftstore/apply/merge.h"

#include <gtest/gtest.h>

#include "lib/engine/write_batch.h"
#include "server/raftstore/apply/applier.h"
#include "server/raftstore/apply/entry_data.h"
#include "server/raftstore/apply/snapshot_header.h"

namespace tikv::server {
namespace {

metapb::Region Neighbour(uint64_t id, const char* start, const char* end, uint64_t version) {
  metapb::Region region;
  region.set_id(id);
  region.set_start_key(start);
  region.set_end_key(end);
  region.mutable_region_epoch()->set_version(version);
  region.mutable_region_epoch()->set_conf_ver(5);
  for (uint64_t store = 1; store <= 3; ++store) {
    metapb::Peer* peer = region.add_peers();
    peer->set_id(10 * id + store);
    peer->set_store_id(store);
  }
  return region;
}

class MergeEntries : public testing::Test {
 protected:
  MergeEntries() {
    Apply(&source, PrepareMergeRequest(source.region(), target.region()));
    Apply(&target, PrepareMergeRequest(source.region(), target.region()));
  }

  ApplyVerdict ApplyData(Applier* applier, const std::string& data) {
    eraftpb::Entry entry;
    entry.set_term(6);
    entry.set_index(applier->state().applied + 1);
    entry.set_data(data);
    return applier->Apply(entry, &batch)->verdict;
  }
  ApplyVerdict Apply(Applier* applier, const raft_cmdpb::AdminRequest& request) {
    const metapb::RegionEpoch& epoch = applier->region().region_epoch();
    return ApplyData(applier, EncodeAdminEntry(epoch.version(), epoch.conf_ver(), request));
  }
  ApplyVerdict Apply(Applier* applier, raft_cmdpb::AdminCmdType type) {
    raft_cmdpb::AdminRequest request;
    request.set_cmd_type(type);
    return Apply(applier, request);
  }

  engine::WriteBatch batch;
  Applier source{Neighbour(1, "", "m", 7), {5, 5, 5}};
  Applier target{Neighbour(2, "m", "", 3), {5, 5, 5}};
};

TEST(Mergeable, NeedsNeighboursOnTheSameStores) {
  const metapb::Region left = Neighbour(1, "", "m", 1);
  metapb::Region right = Neighbour(2, "m", "", 1);
  EXPECT_TRUE(CheckMergeable(left, right).ok());
  EXPECT_TRUE(CheckMergeable(right, left).ok());
  EXPECT_FALSE(CheckMergeable(left, Neighbour(2, "n", "", 1)).ok());  // "" ends one, begins one.
  EXPECT_FALSE(CheckMergeable(left, Neighbour(2, "m", "a", 1)).ok());
  right.mutable_peers(2)->set_role(metapb::IncomingVoter);
  EXPECT_FALSE(CheckMergeable(left, right).ok());
  right.mutable_peers()->RemoveLast();
  EXPECT_FALSE(CheckMergeable(left, right).ok());
  EXPECT_FALSE(CheckMergeable(right, left).ok());
}

TEST_F(MergeEntries, OnlyTheTargetTakesWrites) {
  EXPECT_EQ(ApplyData(&source, WriteEntryHead(7)), ApplyVerdict::kEpochNotMatch);
  EXPECT_EQ(ApplyData(&source, WriteEntryHead(8)), ApplyVerdict::kRefused);
  EXPECT_EQ(ApplyData(&target, WriteEntryHead(3)), ApplyVerdict::kDone);
}

TEST_F(MergeEntries, TheTargetKeepsItsMembers) {
  raft_cmdpb::AdminRequest remove;
  remove.set_cmd_type(raft_cmdpb::ChangePeer);
  remove.mutable_change_peer()->set_change_type(eraftpb::RemoveNode);
  *remove.mutable_change_peer()->mutable_peer() = target.region().peers(0);
  EXPECT_EQ(Apply(&target, remove), ApplyVerdict::kRefused);
  Apply(&target, raft_cmdpb::RollbackMerge);
  EXPECT_EQ(Apply(&target, remove), ApplyVerdict::kDone);
}

TEST_F(MergeEntries, TheFirstDecisionStands) {
  Applier rolled_back = source;
  Apply(&rolled_back, raft_cmdpb::RollbackMerge);
  Apply(&rolled_back, raft_cmdpb::CommitMerge);
  Apply(&rolled_back, raft_cmdpb::RollbackMerge);
  EXPECT_FALSE(rolled_back.frozen());
  EXPECT_EQ(rolled_back.region().region_epoch().version(), 9);
  Apply(&source, raft_cmdpb::CommitMerge);
  Apply(&source, raft_cmdpb::RollbackMerge);
  EXPECT_TRUE(source.frozen());
}

TEST_F(MergeEntries, TheTargetGetsBothRangesAndANewerVersion) {
  Apply(&target, raft_cmdpb::CommitMerge);
  EXPECT_EQ(target.merge(), nullptr);
  EXPECT_EQ(target.region().SerializeAsString(), Neighbour(2, "", "", 9).SerializeAsString());
}

TEST_F(MergeEntries, SnapshotsCarryTheMerge) {
  for (const Applier* applier : {&source, &target}) {
    const absl::StatusOr<Applier> copy = DecodeSnapshotHeader(EncodeSnapshotHeader(*applier, 0));
    ASSERT_TRUE(copy.ok() && copy->merge() != nullptr);
    EXPECT_EQ(copy->merge()->stage, applier->merge()->stage);
    EXPECT_TRUE(copy->merge()->IsSameMerge(*source.merge()));
  }
  raft_serverpb::MergeState record = EncodeMerge(*source.merge());
  EXPECT_FALSE(DecodeMerge(Neighbour(1, "", "c", 8), record).ok());
  record.set_commit(257);
  EXPECT_FALSE(DecodeMerge(source.region(), record).ok());
}

}  // namespace
}  // namespace tikv::server
