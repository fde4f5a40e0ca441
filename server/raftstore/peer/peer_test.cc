// The parts of one Peer, with the test in the place of its shard and of the other two members.
#include "server/raftstore/peer/peer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "lib/base/check.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/engine/write_batch.h"
#include "lib/env/posix/file_system.h"
#include "lib/sim/manual_clock.h"

namespace tikv::server {
namespace {

using ::testing::HasSubstr;

class PeerTest : public testing::Test {
 protected:
  PeerTest() {
    CHECK(mkdtemp(dir_.data()) != nullptr);
    log_ = *raftlog::RaftLog::Open(&files_, {.dir = dir_}, Random(1, "log"));
    raftlog::LogBatch start;
    start.CompactTo(1, 5, 5);
    start.SetHardState(1, {.term = 5, .commit = 5});
    CHECK_OK(log_->Append(&start, false));
    context_.log = log_.get();
    metapb::Region region;
    region.set_id(1);
    for (const uint64_t id : {1, 2, 3}) *region.add_peers() = Member(id);
    peer_ = *Peer::Create(&context_, PeerId(1), Applier(region, {5, 5, 5}), false, now_);
    peer_->Campaign();
    Settle();
    Tick();
    CHECK(peer_->IsEstablishedLeader());
  }
  ~PeerTest() override {
    peer_.reset();
    log_.reset();
    RemoveAll(&files_, dir_).IgnoreError();
  }

  static metapb::Peer Member(uint64_t id) {
    metapb::Peer member;
    member.set_id(id);
    member.set_store_id(id);
    return member;
  }
  void Tick(int ticks = 2) {
    for (int i = 0; i < ticks; ++i) {
      now_ = now_ + config_.tick_interval;
      peer_->Tick(now_);
      Settle();
    }
  }
  void Settle() {
    for (peer_->Flush(now_); peer_->HasReady(true);) {
      raft::Ready ready = peer_->TakeReady();
      raftlog::LogBatch batch;
      PeerStorage::AddTo(1, ready, &batch);
      CHECK_OK(log_->Append(&batch, false));
      for (auto& m : peer_->OnPersisted(std::move(ready.after_persist), 0, now_, now_)) Reply(m);
      for (const eraftpb::Message& message : ready.messages) Reply(message);
      if (std::optional<ApplyTask> task = peer_->TakeApplyTask()) Apply(&*task);
    }
    peer_->RefreshLease();
  }
  void Apply(ApplyTask* task) {
    engine::WriteBatch batch;
    for (const eraftpb::Entry& entry : std::exchange(task->entries, {})) {
      CHECK_OK(task->applier.Apply(entry, &batch));
      task->applied.push_back({entry.term(), entry.index()});
    }
    CHECK_OK(peer_->FinishApply(task));
    peer_->AnswerApplied(task->applied, now_, now_);
  }
  // Member 2 agrees to everything while `answers_`; member 3 is down.
  void Reply(eraftpb::Message message) {
    sent_.push_back(message.msg_type());
    if (message.to() != 2 || !answers_) return;
    switch (message.msg_type()) {
      case eraftpb::MsgRequestPreVote:
      case eraftpb::MsgRequestVote:
      case eraftpb::MsgAppend:
      case eraftpb::MsgHeartbeat:
        message.set_msg_type(static_cast<eraftpb::MessageType>(message.msg_type() + 1));
        break;
      default:
        return;
    }
    message.set_index(message.index() + static_cast<uint64_t>(message.entries_size()));
    message.clear_entries();
    message.set_commit(peer_->apply_state().applied);
    message.set_log_term(static_cast<uint64_t>(config_.vote_delay().count()));
    message.set_from(2);
    message.set_to(1);
    peer_->Step(Member(2), std::move(message), now_);
  }
  void Write(const RequestHeader& header) {
    WriteCommand command;
    command.Put(engine::Cf::kDefault, "k", "v");
    peer_->proposer().Write(header, std::move(command), [this](const WriteResult& result) {
      results_.push_back(result.error ? std::string(result.error.message())
                                      : std::to_string(result.index));
    });
  }
  void Read() {
    peer_->reads().Read(peer_->OwnHeader(), now_, [this](const ReadResult& result) {
      results_.push_back(result.error ? std::string(result.error.message()) : "read");
    });
  }
  bool ServesLocalReads() { return delegates_.Find(peer_->OwnHeader(), now_) != nullptr; }

  std::string dir_ = testing::TempDir() + "peer-XXXXXX";
  PosixFileSystem files_;
  MonotonicTime now_{1'000'000'000'000};
  sim::ManualClock clock_;
  RaftStoreConfig config_;
  std::unique_ptr<engine::KvEngine> engine_ = engine::NewMemEngine(&files_);
  std::unique_ptr<raftlog::RaftLog> log_;
  Random random_{1, "peer"};
  ReadDelegates delegates_{StoreId(1)};
  RegionMap regions_;
  DiskTable disks_;
  CommitRule rule_;
  ReplicaLog events_{{}, &clock_};
  metrics::Registry registry_;
  StoreMetrics metrics_{&registry_, &clock_};
  AdmissionController admission_;
  NullObserver observer_;
  HandoverCheck handover_;
  PeerContext context_{&config_,    StoreId(1),  engine_.get(), nullptr,   &random_,
                       &delegates_, &regions_,   &disks_,       &rule_,    &events_,
                       &metrics_,   &admission_, &observer_,    &handover_};
  bool answers_ = true;
  std::vector<eraftpb::MessageType> sent_;
  std::vector<std::string> results_;
  std::unique_ptr<Peer> peer_;
};

TEST_F(PeerTest, TheWritesOfARoundShareAnEntryAndBadOnesAreRefusedAtOnce) {
  RequestHeader stale = peer_->OwnHeader();
  ++stale.version;
  Write(peer_->OwnHeader());
  Write(stale);
  Write(peer_->OwnHeader());
  EXPECT_FALSE(peer_->IsIdle());
  Settle();
  EXPECT_THAT(results_, testing::ElementsAre(HasSubstr("version"), "7", "7"));
  EXPECT_TRUE(peer_->IsIdle());
}

TEST_F(PeerTest, ALeaderThatIsCutOffStopsReadingAndGivesItsWritersUp) {
  EXPECT_TRUE(ServesLocalReads());
  answers_ = false;
  Write(peer_->OwnHeader());
  Tick(config_.election_ticks - 1);
  EXPECT_FALSE(peer_->lease().IsValid(now_) || ServesLocalReads());
  EXPECT_TRUE(results_.empty());
  Tick(4 * config_.election_ticks);
  EXPECT_THAT(results_, testing::ElementsAre(HasSubstr("stale")));
}

TEST_F(PeerTest, AReadWithoutALeaseWaitsForAQuorum) {
  Read();
  EXPECT_EQ(results_.size(), 1U);
  now_ = now_ + config_.lease;
  Read();
  EXPECT_EQ(results_.size(), 1U);
  Settle();
  EXPECT_THAT(results_, testing::ElementsAre("read", "read"));
}

TEST_F(PeerTest, ATransferWaitsForTheHandoverCheckAndThenEndsTheLease) {
  handover_ = [](const RegionRange&) { return false; };
  ASSERT_TRUE(peer_->transfer().Start(PeerId(2)).ok());
  Tick(config_.election_ticks / 2 - 1);
  EXPECT_TRUE(ServesLocalReads());
  EXPECT_THAT(sent_, testing::Not(testing::Contains(eraftpb::MsgTimeoutNow)));
  Tick(1);
  EXPECT_FALSE(ServesLocalReads());
  EXPECT_THAT(sent_, testing::Contains(eraftpb::MsgTimeoutNow));
}

TEST_F(PeerTest, ASilentMemberLagsAndCannotLeadOrMakeAQuorum) {
  Tick(25);
  EXPECT_TRUE(peer_->members().HeardOfLately(2) && !peer_->members().Lags(2));
  EXPECT_TRUE(!peer_->members().HeardOfLately(3) && peer_->members().Lags(3));
  EXPECT_THAT(std::string(peer_->transfer().Start(PeerId(3)).message()), HasSubstr("behind"));
  metapb::Region next = peer_->region();
  next.mutable_peers()->DeleteSubrange(1, 1);
  EXPECT_THAT(std::string(peer_->members().CheckKeepsQuorum(next, {}).message()),
              HasSubstr("only 1 of the 2"));
}

}  // namespace
}  // namespace tikv::server
