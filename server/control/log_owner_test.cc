#include "server/control/log_owner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/env/posix/file_system.h"
#include "server/codec/keys.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

// Store 1, whose peer 11 of region 7 has applied entries, as a release before 0.2.0 leaves it.
void WriteStoreOfOldRelease(engine::KvEngine* engine) {
  raft_serverpb::StoreIdent ident;
  ident.set_store_id(1);
  raft_serverpb::RegionLocalState state;
  state.mutable_region()->set_id(7);
  for (const uint64_t store : {1, 2}) {
    metapb::Peer* peer = state.mutable_region()->add_peers();
    peer->set_store_id(store);
    peer->set_id(10 + store);
  }
  raft_serverpb::RaftApplyState apply;
  apply.set_applied_index(20);
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kRaft, kStoreIdentKey, ident.SerializeAsString());
  batch.Put(engine::Cf::kRaft, RegionStateKey(RegionId(7)), state.SerializeAsString());
  batch.Put(engine::Cf::kRaft, ApplyStateKey(RegionId(7)), apply.SerializeAsString());
  ASSERT_TRUE(engine->Write(&batch).ok());
}

TEST(LogOwner, ALogWithoutOwnerIsKnownByItsReplicas) {
  PosixFileSystem fs;
  const auto engine = engine::NewMemEngine(&fs);
  WriteStoreOfOldRelease(engine.get());
  std::string dir = testing::TempDir() + "log-owner-XXXXXX";
  ASSERT_NE(mkdtemp(dir.data()), nullptr);
  EXPECT_TRUE(absl::IsFailedPrecondition(CheckLogExists(*engine, &fs, dir)));
  const auto log =
      raftlog::RaftLog::Open(&fs, {.dir = dir, .segment_bytes = 16 << 10}, Random(1)).value();
  EXPECT_TRUE(CheckLogExists(*engine, &fs, dir).ok());
  const auto check_with = [&](uint64_t region, uint64_t peer) {
    raftlog::LogBatch batch;
    PutPeer(RegionId(region), PeerId(peer), &batch);
    EXPECT_TRUE(log->Append(&batch, /*sync=*/false).ok());
    return std::string(Message(CheckLogOwner(*engine, *log, dir)));
  };
  EXPECT_THAT(check_with(8, 30), testing::HasSubstr("none of this store's regions"));
  EXPECT_THAT(check_with(7, 12), testing::HasSubstr("belongs to store 2"));
  EXPECT_EQ(check_with(7, 11), "");

  const StoreIdentity identity = ReadIdentity(*engine)->value();
  const auto old_copy = engine::NewMemEngine(&fs);
  for (engine::KvEngine* data : {engine.get(), engine.get(), old_copy.get()})
    EXPECT_TRUE(ClaimLog(identity, data, log.get()).ok());
  EXPECT_EQ(check_with(7, 11), "") << "after a start on an old copy of the data";
  EXPECT_TRUE(RemoveAll(&fs, dir).ok());
}

}  // namespace
}  // namespace tikv::server
