#include "server/raftstore/pipeline/milestones.h"

#include <gtest/gtest.h>

#include "lib/engine/write_batch.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

TEST(Milestones, EachWriterHasItsOwnSequence) {
  TestCluster c(1, 0);
  engine::KvEngine& engine = c.at(1).engine();
  raftlog::RaftLog& log = c.at(1).log();
  engine::WriteBatch kept, lost;
  raftlog::LogBatch records;
  Milestones::Load(0, engine, log)->Add(&kept, &records);
  Milestones::Load(3, engine, log)->Add(&lost, &records);
  ASSERT_TRUE(engine.Write(&kept).ok());
  ASSERT_TRUE(log.Append(&records, /*sync=*/true).ok());
  EXPECT_TRUE(Milestones::Load(0, engine, log).ok());
  EXPECT_TRUE(absl::IsDataLoss(Milestones::Load(3, engine, log).status()));
  ASSERT_TRUE(engine.Write(&lost).ok());
  EXPECT_TRUE(Milestones::Load(3, engine, log).ok());
}

}  // namespace
}  // namespace tikv::server
