// Whole groups: elections, replication, reads, transfers, snapshots, limits.
#include "lib/raft/raw_node.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>

#include "lib/raft/testing/cluster.h"

namespace tikv::raft {
namespace {

TEST(RawNode, ElectsAndReplicates) {
  Cluster c(3, 1);
  c.Elect(2);
  ASSERT_EQ(c.leader(), 2u);
  auto at = c.node(2).Propose("x");
  ASSERT_TRUE(at.ok());
  EXPECT_EQ(at->index, 3u);
  EXPECT_EQ(at->term, c.node(2).term());
  c.Settle();
  for (uint64_t id : {1, 2, 3}) {
    EXPECT_EQ(c.at(id).state, "x");
    EXPECT_EQ(c.node(id).leader(), 2u);
    EXPECT_EQ(c.node(id).commit(), 3u);
    EXPECT_FALSE(c.node(id).HasReady());
  }
}

TEST(RawNode, ElectsByItselfAfterTimeout) {
  Cluster c(3, 7);
  c.TickAll(9);
  EXPECT_EQ(c.leader(), 0u) << "not before election_tick";
  c.TickAll(51);
  EXPECT_NE(c.leader(), 0u);
}

TEST(RawNode, TwoThatAskAtOnceTryAgainSoon) {
  // Both have heard the same before either goes on.
  const auto exchange = [](Cluster* c) {
    for (int i = 0; i < 6; ++i) {
      for (uint64_t id : {1, 2}) {
        while (c->TakeReady(id) || c->Persist(id)) {
        }
      }
      for (size_t n = c->network().size(); n > 0; --n) c->Deliver(0);
    }
  };
  int ticks = 0;
  constexpr int kGroups = 50;
  for (uint64_t seed = 0; seed < kGroups; ++seed) {
    Cluster c(3, seed);
    c.isolated() = {3};
    for (uint64_t id : {1, 2}) c.node(id).Campaign();
    exchange(&c);
    ASSERT_EQ(c.node(1).role(), Role::kCandidate);
    ASSERT_EQ(c.node(2).role(), Role::kCandidate);
    const int before = ticks;
    for (; c.leader() == 0; ++ticks) {
      for (uint64_t id : {1, 2}) c.Tick(id);
      if (ticks == before) {
        EXPECT_EQ(c.node(1).role(), Role::kCandidate) << "votes may be on their way";
      }
      exchange(&c);
    }
  }
  EXPECT_LE(ticks, 5 * kGroups);  // Of a time-out of 10 to 20.
}

TEST(RawNode, SingleVoterCommitsAlone) {
  Cluster c(1, 1);
  c.Elect(1);
  ASSERT_TRUE(c.node(1).Propose("a").ok());
  c.Settle();
  EXPECT_EQ(c.at(1).state, "a");
}

TEST(RawNode, FollowerRefusesProposals) {
  Cluster c(3, 1);
  c.Elect(1);
  EXPECT_TRUE(absl::IsUnavailable(c.node(2).Propose("x").status()));
}

TEST(RawNode, ALeaderSendsBeforeItsOwnWriteButCountsItAfter) {
  Cluster c(3, 1);
  c.Elect(1);
  ASSERT_TRUE(c.node(1).Propose("x").ok());
  ASSERT_TRUE(c.TakeReady(1));
  EXPECT_EQ(c.network().size(), 2u) << "appends travel while it writes";
  c.isolated() = {3};
  while (!c.network().empty()) c.Deliver(0);
  while (c.TakeReady(2) || c.Persist(2)) {
  }
  while (!c.network().empty()) c.Deliver(0);
  EXPECT_EQ(c.node(1).commit(), 2u) << "one durable copy of three";
  ASSERT_TRUE(c.Persist(1));
  EXPECT_EQ(c.node(1).commit(), 3u);
}

// It was cut off, and all heartbeats of that time reach it in one piece.
TEST(RawNode, ManyAnswersAtOncePromptOneAppend) {
  Cluster c(3, 1);
  c.Elect(1);
  c.isolated() = {3};
  ASSERT_TRUE(c.node(1).Propose(std::string(10'000, 'x')).ok());
  c.Settle();
  c.node(1).ReportUnreachable(3);
  const auto appends_after_answers = [&] {
    for (int i = 0; i < 20; ++i) {
      EXPECT_TRUE(c.node(1).Step(From(3, 1, eraftpb::MsgHeartbeatResponse, c.node(1).term())).ok());
    }
    int appends = 0;
    c.filter = [&](const eraftpb::Message& m) {
      appends += m.to() == 3 && m.msg_type() == eraftpb::MsgAppend;
      return m.to() == 3;
    };
    c.isolated().clear();
    c.Settle();
    return appends;
  };
  EXPECT_EQ(appends_after_answers(), 1);
  EXPECT_EQ(appends_after_answers(), 0);
  for (int i = 0; i < c.at(1).config.heartbeat_tick; ++i) c.Tick(1);
  EXPECT_EQ(appends_after_answers(), 1) << "it may have been lost";
}

// Replica 3 acknowledges "a" and "b", and restarts from a copy of its disk that has only "a".
void RestoreOlderCopy(Cluster* c) {
  c->Elect(1);
  ASSERT_TRUE(c->node(1).Propose("a").ok());
  c->Settle();
  Replica& r = c->at(3);
  const ReplicaStorage copy = *r.storage;
  const uint64_t applied = r.applied_index;
  ASSERT_TRUE(c->node(1).Propose("b").ok());
  c->Settle();
  ASSERT_EQ(r.state, "ab");
  c->Crash(3);
  *r.storage = copy;
  r.applied_index = applied;
  r.state = "a";
  c->Restart(3);
}

uint64_t MatchOfThird(Cluster* c) { return c->node(1).GetStatus().peers.at(2).match; }

TEST(RawNode, AFollowerThatLostEntriesCatchesUpInAnIdleGroup) {
  for (const bool compacted : {false, true}) {
    SCOPED_TRACE(compacted);
    Cluster c(3, 1);
    RestoreOlderCopy(&c);
    const uint64_t term = c.node(1).term();
    if (compacted) c.Compact(1, c.at(1).applied_index);
    c.TickAll(6);
    EXPECT_EQ(c.at(3).state, "ab");
    c.isolated() = {2};
    ASSERT_TRUE(c.node(1).Propose("c").ok());
    c.Settle();
    EXPECT_EQ(c.at(3).state, "abc");
    EXPECT_EQ(c.node(1).term(), term);
  }
}

TEST(RawNode, StaleReportsOfLostEntriesAreIgnored) {
  Cluster c(3, 1);
  RestoreOlderCopy(&c);
  const uint64_t commit = c.node(1).commit();
  std::vector<eraftpb::Message> reports;
  c.filter = [&](const eraftpb::Message& m) {
    const bool report = m.msg_type() == eraftpb::MsgHeartbeatResponse && m.reject();
    if (report) reports.push_back(m);
    return report;
  };
  c.TickAll(6);
  ASSERT_GE(reports.size(), 2u);
  ASSERT_TRUE(c.node(1).Step(reports[0]).ok());
  EXPECT_EQ(MatchOfThird(&c), 0u);
  EXPECT_EQ(c.node(1).commit(), commit);
  c.TickAll(6);
  ASSERT_EQ(MatchOfThird(&c), commit);

  reports.push_back(reports[0]);
  reports.back().clear_context();
  for (const eraftpb::Message& report : reports) {
    ASSERT_TRUE(c.node(1).Step(report).ok());
    c.node(1).CheckInvariants();
    EXPECT_EQ(MatchOfThird(&c), commit);
  }
}

TEST(RawNode, AnAcknowledgementFromBeforeTheLossOnlyDelaysTheRepair) {
  Cluster c(3, 1);
  RestoreOlderCopy(&c);
  c.filter = [](const eraftpb::Message& m) { return m.msg_type() == eraftpb::MsgAppend; };
  c.TickAll(3);
  ASSERT_EQ(MatchOfThird(&c), 0u);
  eraftpb::Message late = From(3, 1, eraftpb::MsgAppendResponse, c.node(1).term());
  late.set_index(c.node(1).last_index());
  ASSERT_TRUE(c.node(1).Step(late).ok());
  c.filter = nullptr;
  c.TickAll(6);
  EXPECT_EQ(c.at(3).state, "ab");
}

// All of them have acknowledged entry 3, and then one cannot read what it has.
TEST(RawNode, WhoeverCannotReadItsLogGetsASnapshot) {
  for (const uint64_t who : {3, 1}) {
    SCOPED_TRACE(who);
    Cluster c(3, 1);
    c.Elect(1);
    ASSERT_TRUE(c.node(1).Propose("x").ok());
    c.at(who).storage->damaged = 3;
    c.Settle();
    EXPECT_EQ(c.at(who).state, "") << "nothing is applied that cannot be read";
    EXPECT_EQ(c.at(2).state, "x");
    c.TickAll(20);
    EXPECT_EQ(c.at(who).state, "x");
    ASSERT_NE(c.leader(), 0u);
    EXPECT_EQ(c.leader() == 1, who != 1) << "a leader that cannot apply hands over";
    c.node(c.leader()).ReportSnapshot(who, true);
    ASSERT_TRUE(c.node(c.leader()).Propose("y").ok());
    c.TickAll(6);
    EXPECT_EQ(c.at(who).state, "xy");
  }
}

// Its acknowledgement may be what an entry is committed by, so no snapshot of that replaces it.
TEST(RawNode, ADamagedLogIsReplacedByMoreThanItAcknowledged) {
  Cluster c(3, 1);
  c.Elect(1);
  c.at(3).storage->damaged = 3;
  ASSERT_TRUE(c.node(1).Propose("x").ok());
  c.Settle();
  c.isolated() = {2};
  ASSERT_TRUE(c.node(1).Propose("y").ok());
  c.TickAll(6);
  EXPECT_EQ(c.node(1).commit(), 4u) << "without 2 it takes entries as before";
  EXPECT_EQ(c.node(3).last_index(), 4u);
  EXPECT_EQ(c.at(3).applied_index, 2u);
  c.isolated().clear();
  uint64_t snapshot = 0;
  c.filter = [&](const eraftpb::Message& m) {
    if (m.msg_type() == eraftpb::MsgSnapshot) snapshot = m.snapshot().metadata().index();
    return false;
  };
  c.TickAll(20);
  EXPECT_GT(snapshot, 4u);
  EXPECT_EQ(c.at(3).state, "xy");
}

TEST(RawNode, AFollowerCommitsOnlyWhatAMessageVouchesFor) {
  Cluster c(3, 1);
  Replica& r = c.at(3);
  eraftpb::Message append = From(1, 3, eraftpb::MsgAppend, 2);
  append.set_index(1);
  append.set_log_term(1);
  for (uint64_t i : {2, 3}) {
    eraftpb::Entry* entry = append.add_entries();
    entry->set_index(i);
    entry->set_term(2);
  }
  ASSERT_TRUE(r.node->Step(append).ok());
  // Another leader, whose message does not speak of what follows entry 1.
  eraftpb::Message empty = From(2, 3, eraftpb::MsgAppend, 3);
  empty.set_index(1);
  empty.set_log_term(1);
  empty.set_commit(3);
  ASSERT_TRUE(r.node->Step(empty).ok());
  EXPECT_EQ(r.node->commit(), 1u);
}

TEST(RawNode, AnIsolatedReplicaDoesNotDisturbTheTerm) {
  Cluster c(3, 1);
  c.Elect(1);
  const uint64_t term = c.node(1).term();
  c.isolated() = {3};
  c.TickAll(100);
  c.isolated().clear();
  c.TickAll(30);
  EXPECT_EQ(c.leader(), 1u);
  EXPECT_EQ(c.node(3).term(), term);
}

TEST(RawNode, ALeaderWithoutQuorumStepsDown) {
  Cluster c(3, 1);
  c.Elect(1);
  c.isolated() = {1};
  c.TickAll(20);
  EXPECT_FALSE(c.node(1).IsLeader());
}

// PD asks this before it transfers its leadership or removes a member.
TEST(RawNode, AFollowerThatAnswersIsActiveAtEveryMoment) {
  Cluster c(3, 1);
  c.Elect(1);
  const auto active = [&c](size_t index) {
    return c.node(1).GetStatus().peers[index].recent_active;
  };
  const int election_tick = c.at(1).config.election_tick;
  c.isolated() = {3};
  for (int tick = 1; tick <= 3 * election_tick; ++tick) {
    c.Tick(1);
    EXPECT_TRUE(active(1)) << "before the answer to tick " << tick;
    c.Settle();
    EXPECT_FALSE(tick >= 2 * election_tick && active(2)) << "after tick " << tick;
  }
}

TEST(RawNode, ReadsNeedAQuorumAfterTheQuestion) {
  Cluster c(3, 1, [](Config* config) { config->check_quorum = config->pre_vote = false; });
  c.Elect(1);
  c.node(1).ReadIndex("a");
  c.node(1).ReadIndex("b");
  ASSERT_TRUE(c.node(1).HasReady());
  ASSERT_TRUE(c.TakeReady(1));
  EXPECT_EQ(c.network().size(), 2u) << "both share one round";
  c.Settle();
  ASSERT_EQ(c.at(1).reads.size(), 2u);
  EXPECT_EQ(c.at(1).reads[0].index, 2u);
  c.at(1).reads.clear();
  c.isolated() = {1};
  c.node(1).ReadIndex("c");
  c.Elect(2);
  ASSERT_TRUE(c.node(2).Propose("x").ok());
  c.Settle();
  EXPECT_TRUE(c.at(1).reads.empty()) << "a deposed leader must not answer";
}

TEST(RawNode, AnOldRoundConfirmsNoNewRead) {
  Cluster c(3, 1);
  c.Elect(1);
  c.node(1).Ping();
  c.TakeReady(1);  // heartbeats are on their way
  c.filter = [](const eraftpb::Message& m) { return m.msg_type() == eraftpb::MsgHeartbeat; };
  c.node(1).ReadIndex("late");
  c.Settle();
  EXPECT_TRUE(c.at(1).reads.empty());
  c.filter = {};
  c.node(1).Ping();
  c.Settle();
  EXPECT_EQ(c.at(1).reads.size(), 1u) << "any later round does";
}

TEST(RawNode, FollowersAskTheirLeader) {
  Cluster c(3, 1);
  c.Elect(1);
  c.node(3).ReadIndex("f");
  c.Settle();
  ASSERT_EQ(c.at(3).reads.size(), 1u);
  EXPECT_EQ(c.at(3).reads[0].context, "f");
  EXPECT_EQ(c.at(3).reads[0].index, 2u);
}

TEST(RawNode, AReadBeforeTheFirstCommitWaits) {
  Cluster c(3, 1);
  c.filter = [](const eraftpb::Message& m) { return m.msg_type() == eraftpb::MsgAppend; };
  c.Elect(1);
  ASSERT_TRUE(c.node(1).IsLeader());
  c.node(1).ReadIndex("r");
  EXPECT_FALSE(c.node(1).HasReady());
  c.filter = {};
  c.TickAll(3);
  ASSERT_EQ(c.at(1).reads.size(), 1u);
  EXPECT_EQ(c.at(1).reads[0].index, 2u);
}

TEST(RawNode, LeaseBasedReadsAnswerAtOnce) {
  Cluster c(3, 1, [](Config* config) { config->read_only = ReadOnlyOption::kLeaseBased; });
  c.Elect(1);
  c.isolated() = {2, 3};
  c.node(1).ReadIndex("r");
  c.Settle();
  EXPECT_EQ(c.at(1).reads.size(), 1u);
}

TEST(RawNode, HandsLeadershipOver) {
  Cluster c(3, 1);
  c.Elect(1);
  c.isolated() = {3};
  ASSERT_TRUE(c.node(1).Propose("x").ok());
  c.Settle();
  c.isolated().clear();
  c.node(1).TransferLeader(3);  // lags: it is brought up to date first
  EXPECT_TRUE(absl::IsUnavailable(c.node(1).Propose("y").status()));
  c.TickAll(3);
  EXPECT_EQ(c.leader(), 3u);
  c.node(1).TransferLeader(2);  // asked of a follower
  c.Settle();
  EXPECT_EQ(c.leader(), 2u);
}

TEST(RawNode, ATransferToTheDeadIsGivenUp) {
  Cluster c(3, 1);
  c.Elect(1);
  c.isolated() = {3};
  c.node(1).TransferLeader(3);
  c.TickAll(11);
  EXPECT_EQ(c.node(1).transferee(), 0u);
  EXPECT_TRUE(c.node(1).Propose("y").ok());
}

TEST(RawNode, AnOvertakenOrderToCampaignIsVoid) {
  Cluster c(3, 1);
  c.Elect(1);
  c.node(1).TransferLeader(2);
  c.TakeReady(1);
  ASSERT_EQ(c.network().size(), 1u);
  const eraftpb::Message order = c.network()[0];
  c.network().clear();
  c.node(1).Ping();
  c.Settle();
  ASSERT_TRUE(c.node(2).Step(order).ok());
  EXPECT_EQ(c.node(2).role(), Role::kFollower);
  EXPECT_EQ(c.node(2).term(), c.node(1).term());
}

TEST(RawNode, SnapshotsBringWhatTheLogHasForgotten) {
  Cluster c(3, 1);
  c.Elect(1);
  c.isolated() = {3};
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(c.node(1).Propose("x").ok());
  c.Settle();
  c.Compact(1, c.at(1).applied_index);
  c.isolated().clear();
  c.TickAll(5);
  EXPECT_EQ(c.at(3).state, "xxxxxxxxxx");
  EXPECT_EQ(c.at(3).storage->FirstIndex(), c.at(1).storage->FirstIndex());
  ASSERT_TRUE(c.node(1).Propose("y").ok());
  c.Settle();
  EXPECT_EQ(c.at(3).state, "xxxxxxxxxxy");
}

TEST(RawNode, RefusesASnapshotOfOthers) {
  Cluster c(3, 1);
  eraftpb::Message m = From(1, 3, eraftpb::MsgSnapshot, 5);
  m.mutable_snapshot()->mutable_metadata()->set_index(50);
  m.mutable_snapshot()->mutable_metadata()->set_term(5);
  m.mutable_snapshot()->mutable_metadata()->mutable_conf_state()->add_voters(1);
  ASSERT_TRUE(c.node(3).Step(m).ok());
  EXPECT_EQ(c.node(3).commit(), 1u);
}

TEST(RawNode, LimitsUncommittedProposals) {
  Cluster c(3, 1, [](Config* config) { config->max_uncommitted_size = 10; });
  c.Elect(1);
  ASSERT_TRUE(c.node(1).Propose(std::string(50, 'x')).ok()) << "one of any size";
  EXPECT_TRUE(absl::IsResourceExhausted(c.node(1).Propose("y").status()));
  EXPECT_TRUE(c.node(1).Propose("").ok()) << "nothing weighs nothing";
  c.Settle();
  EXPECT_TRUE(c.node(1).Propose("y").ok());
}

TEST(RawNode, RefusesWhatNoPeerSends) {
  Cluster c(3, 1, [](Config* config) { config->check_quorum = false; });
  for (uint64_t id : {1, 3, 1}) c.Elect(id);
  RawNode& node = c.node(2);
  ASSERT_EQ(node.commit(), 4u);
  const uint64_t term = node.term();
  const auto refused = [&](eraftpb::Message m) {
    EXPECT_FALSE(node.Step(m).ok()) << m.ShortDebugString();
    node.CheckInvariants();
    EXPECT_EQ(node.term(), term);
  };
  refused(From(1, 2, eraftpb::MsgHup, term + 1));
  refused(From(1, 2, static_cast<eraftpb::MessageType>(77), term + 1));
  refused(From(1, 3, eraftpb::MsgHeartbeat, term));
  refused(From(2, 2, eraftpb::MsgHeartbeat, term));
  refused(From(0, 2, eraftpb::MsgHeartbeat, term));
  refused(From(1, 2, eraftpb::MsgAppend, 0));
  refused(From(9, 2, eraftpb::MsgAppendResponse, term));
  refused(From(1, 2, eraftpb::MsgPropose, 0));
  refused(From(1, 2, eraftpb::MsgReadIndex, 0));
  eraftpb::Message gap = From(1, 2, eraftpb::MsgAppend, term);
  gap.set_index(4);
  gap.set_log_term(term);
  gap.add_entries()->set_index(9);
  refused(gap);
  eraftpb::Message replaced = From(1, 2, eraftpb::MsgAppend, term);
  replaced.set_index(4);
  replaced.set_log_term(term);
  refused([&] {  // below the commit index it is old news, at its edge a contradiction
    eraftpb::Message m = replaced;
    m.set_term(term);
    m.add_entries()->set_index(4);
    return m;
  }());
  refused([&] {
    eraftpb::Message m = replaced;
    m.add_entries()->set_index(5);
    m.mutable_entries(0)->set_term(term + 5);
    return m;
  }());
  eraftpb::Message forwarded = From(3, 1, eraftpb::MsgPropose, 0);
  forwarded.add_entries()->set_data("unchecked");
  EXPECT_FALSE(c.node(1).Step(forwarded).ok()) << "no replica here forwards";
  refused(From(1, 2, eraftpb::MsgHeartbeat, UINT64_MAX));
  refused([&] {
    eraftpb::Message m = From(1, 2, eraftpb::MsgSnapshot, term);
    eraftpb::SnapshotMetadata* meta = m.mutable_snapshot()->mutable_metadata();
    meta->set_index(UINT64_MAX);
    meta->set_term(term);
    for (uint64_t id : {1, 2, 3}) meta->mutable_conf_state()->add_voters(id);
    return m;
  }());
  eraftpb::Message ahead = From(3, 1, eraftpb::MsgAppendResponse, term);
  ahead.set_index(1000);
  EXPECT_FALSE(c.node(1).Step(ahead).ok());
  EXPECT_FALSE(c.node(1).Step(From(3, 1, eraftpb::MsgHeartbeat, term)).ok()) << "two leaders";
  eraftpb::Message lost = From(1, 2, eraftpb::MsgHeartbeat, term);
  lost.set_commit(1000);
  EXPECT_TRUE(node.Step(lost).ok());
  EXPECT_EQ(node.commit(), 4u);
}

TEST(RawNode, StartsAgainWhereItWas) {
  Cluster c(3, 1);
  c.Elect(1);
  ASSERT_TRUE(c.node(1).Propose("x").ok());
  c.Settle();
  const uint64_t term = c.node(1).term();
  for (uint64_t id : {1, 2, 3}) c.Crash(id);
  for (uint64_t id : {1, 2, 3}) c.Restart(id);
  EXPECT_EQ(c.node(1).term(), term);
  EXPECT_EQ(c.node(1).role(), Role::kFollower);
  EXPECT_EQ(c.node(1).applied(), 3u);
  c.Elect(2);
  EXPECT_EQ(c.leader(), 2u);
  EXPECT_EQ(c.at(1).state, "x") << "nothing is applied twice";
}

TEST(RawNode, RefusesAConfigurationThatCannotWork) {
  MemoryStorage storage;
  Random random(1);
  Config config;
  EXPECT_FALSE(RawNode::Create(config, &storage, &random).ok()) << "no id";
  config.id = 1;
  config.heartbeat_tick = config.election_tick;
  EXPECT_FALSE(RawNode::Create(config, &storage, &random).ok());
  config = Config();
  config.id = 1;
  config.applied = 7;
  EXPECT_TRUE(absl::IsDataLoss(RawNode::Create(config, &storage, &random).status()))
      << "applied what the log does not hold";
}

// A store holds tens of thousands of them, nearly all idle.
TEST(RawNode, AnIdleReplicaIsSmall) {
  constexpr size_t kNodes = 1000;
  eraftpb::Snapshot start;
  start.mutable_metadata()->set_index(5);
  start.mutable_metadata()->set_term(5);
  for (uint64_t id : {1, 2, 3}) start.mutable_metadata()->mutable_conf_state()->add_voters(id);
  MemoryStorage storage(start);
  Random random(1);
  Config config;
  config.id = 1;
  std::vector<std::unique_ptr<RawNode>> nodes(kNodes);
  const size_t before = mallinfo2().uordblks;
  for (auto& node : nodes) node = RawNode::Create(config, &storage, &random).value();
  const size_t each = (mallinfo2().uordblks - before) / kNodes;
  RecordProperty("bytes", static_cast<int>(each));
  EXPECT_LT(each, 1024u);
}

}  // namespace
}  // namespace tikv::raft
