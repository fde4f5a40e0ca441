#include "server/raftstore/peer/apply_progress.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

bool Commit(ApplyProgress* progress, size_t count, eraftpb::EntryType type = eraftpb::EntryNormal) {
  std::vector<eraftpb::Entry> entries(count);
  for (eraftpb::Entry& entry : entries) entry.set_entry_type(type);
  return progress->OnReady(&entries);
}

TEST(ApplyProgressTest, OneTaskAtATimeAndItsRestComesNext) {
  ApplyProgress progress;
  EXPECT_FALSE(Commit(&progress, 3));
  std::vector<eraftpb::Entry> task = progress.BeginTask();  // Writes need not wait for the log.
  EXPECT_TRUE(progress.persisting() && progress.in_flight());
  EXPECT_FALSE(progress.HasTask());
  task.resize(1);
  progress.EndTask(std::move(task));
  EXPECT_EQ(progress.BeginTask().size(), 1U);
  progress.EndTask({});
  EXPECT_FALSE(progress.applying());
}

TEST(ApplyProgressTest, AMembershipChangeWaitsUntilItsOwnReadyIsSynced) {
  ApplyProgress progress;
  Commit(&progress, 0);
  EXPECT_TRUE(Commit(&progress, 1, eraftpb::EntryConfChangeV2));
  progress.OnPersisted();
  EXPECT_FALSE(progress.HasTask());
  progress.OnPersisted();
  EXPECT_TRUE(progress.HasTask());
}

TEST(ApplyProgressTest, AMergeHoldsEntriesUntilItIsAllowed) {
  for (const MergeCommit outcome : {MergeCommit::kAllowed, MergeCommit::kImpossible}) {
    ApplyProgress progress;
    progress.AwaitMergeSource();
    EXPECT_TRUE(progress.held_by_merge());
    progress.DecideMergeCommit(outcome);
    EXPECT_EQ(progress.held_by_merge(), outcome == MergeCommit::kImpossible);
  }
}

}  // namespace
}  // namespace tikv::server
