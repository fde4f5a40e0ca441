#include "server/raftstore/peer/proposal_queue.h"

#include <gtest/gtest.h>

#include "proto/errorpb.pb.h"

namespace tikv::server {
namespace {

class ProposalQueueTest : public testing::Test {
 protected:
  void Push(uint64_t term, uint64_t index, std::string name) {
    std::vector<ProposalDone> waiters;
    waiters.push_back([this, name](WriteResult result) {
      log_ += name + (result.error ? ":" + std::string(result.error.message()) : ":ok") + " ";
    });
    queue_.Push({.term = term, .index = index, .waiters = std::move(waiters)});
  }
  void Apply(uint64_t term, uint64_t index) {
    Proposal applied =
        queue_.TakeApplied(term, index, [] { return RegionError::FromMessage("superseded"); });
    for (ProposalDone& done : applied.waiters) std::move(done)(WriteResult{});
  }
  ProposalQueue queue_;
  std::string log_;
};

TEST_F(ProposalQueueTest, AnswersInOrder) {
  Push(6, 10, "a");
  Push(6, 12, "b");
  Apply(6, 10);
  Apply(6, 11);
  Apply(6, 12);
  EXPECT_EQ(log_, "a:ok b:ok ");
  EXPECT_TRUE(queue_.empty());
}

TEST_F(ProposalQueueTest, AnEntryOfALaterTermSupersedesAllThatAreLeft) {
  Push(6, 10, "a");
  Push(6, 11, "b");
  Push(6, 12, "c");
  Apply(6, 10);
  Apply(7, 11);
  EXPECT_EQ(log_, "a:ok b:superseded c:superseded ");
}

// Figure 8 of the Raft paper: the leader of term 9 still has the entry that term 8 overwrote here.
TEST_F(ProposalQueueTest, AnEntryThatWasOverwrittenLocallyMayStillCommit) {
  Push(6, 11, "a");
  Push(8, 11, "b");
  EXPECT_EQ(log_, "");
  Apply(6, 11);
  EXPECT_EQ(log_, "a:ok ");
  Apply(9, 12);
  EXPECT_EQ(log_, "a:ok b:superseded ");
}

TEST_F(ProposalQueueTest, AbandonedProposalsAreStale) {
  Push(6, 10, "a");
  queue_.AbandonAll();
  Apply(6, 10);
  EXPECT_EQ(log_, "a:stale command ");
}

}  // namespace
}  // namespace tikv::server
