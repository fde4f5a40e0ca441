// What anybody can do to a member who reaches its peer port, and what waits there.
#include <gtest/gtest.h>

#include "pd/meta/errors.h"
#include "pd/meta/testing/members.h"

namespace tikv::pd::meta {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr uint64_t kFarTerm = uint64_t{1} << 62;
constexpr uint64_t kStranger = 99;

class ReplicaPeersTest : public MembersTest {
 protected:
  using MembersTest::MembersTest;

  static void Heartbeat(Node* to, uint64_t from, uint64_t term) {
    eraftpb::Message message;
    message.set_msg_type(eraftpb::MsgHeartbeat);
    message.set_from(from);
    message.set_to(IdOf(to));
    message.set_term(term);
    to->store->replica().OnFrame(from, RaftFrame(message));
  }
  static uint64_t IdOf(const Node* node) { return node->store->replica().member_id(); }
  static uint64_t TermOf(const Node* node) { return node->store->replica().view().term; }
  static uint64_t LeaderOf(const Node* node) { return node->store->replica().view().leader; }

  // Some member leads, and changes reach all that are not paused.
  bool Works(const std::string& key) {
    for (int attempt = 0; attempt < 5; ++attempt) {
      Node* leader = Elect();
      if (leader == nullptr) return false;
      bool done = false;
      leader->store->replica().Submit(CommandType::kPut, Put(key, "v"), 0,
                                      [&](absl::StatusOr<Response> r) { done = r.ok(); });
      sim_.RunFor(seconds(2));
      if (done) break;
    }
    return std::all_of(nodes_.begin(), nodes_.end(), [&](const auto& entry) {
      return entry.second->machine.paused() || Value(entry.second.get(), key) == "v";
    });
  }
};

TEST(MixedTiming, ALeaseEndsBeforeFasterMembersElectAnotherLeader) {
  sim::Scheduler sim;
  Network network;
  Node slow(1, &sim, &network, {.election_ticks = 100}), a(2, &sim, &network), b(3, &sim, &network);
  const auto fast_one_leads = [&] { return a.store->IsLeader() || b.store->IsLeader(); };
  sim.RunFor(seconds(5));
  ASSERT_TRUE(fast_one_leads());
  Replica& first = (a.store->IsLeader() ? a : b).store->replica();
  eraftpb::Message transfer;
  transfer.set_msg_type(eraftpb::MsgTransferLeader);
  transfer.set_from(1);
  transfer.set_to(first.member_id());
  transfer.set_term(first.view().term);
  first.OnFrame(1, {.type = FrameType::kRaft, .payload = transfer.SerializeAsString()});
  sim.RunFor(seconds(2));
  EXPECT_FALSE(slow.store->IsLeader()) << "its clock is too young to be set back";
  sim.RunFor(seconds(10));
  ASSERT_TRUE(slow.store->IsLeader());
  slow.machine.Pause();
  sim.RunUntil(fast_one_leads, seconds(8));
  ASSERT_TRUE(fast_one_leads());
  EXPECT_FALSE(slow.store->IsLeader());
}

// In the log it would end every member that applies it, after each start again.
TEST_F(ReplicaPeersTest, WhatNobodyCanApplyIsNotProposed) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  const auto call = [&](CallMethod method, std::string payload) {
    const Frame frame{.type = FrameType::kCall,
                      .id = uint64_t{1} << 40,
                      .method = method,
                      .payload = std::move(payload)};
    leader->store->replica().OnFrame(IdOf(Other(leader)), frame);
    sim_.RunFor(milliseconds(100));  // Fails the test if a member ends.
  };
  const std::string good = EncodeCommand(1, CommandType::kPut, Put("k", "v"));
  call(CallMethod::kPropose, "x");
  call(CallMethod::kPropose, good + '\xff');
  call(CallMethod::kPropose, EncodeCommand(1, CommandType{99}, Put("k", "v")));
  EXPECT_EQ(Value(leader, "k"), "");
  etcdserverpb::Member nobody, somebody;
  somebody.set_id(4);
  call(CallMethod::kMembership, EncodeMembership({1, MembershipOp::kAdd, nobody}));
  call(CallMethod::kMembership, EncodeMembership({1, MembershipOp{9}, somebody}));
  EXPECT_EQ(leader->store->replica().directory().Members().size(), 3u);
  call(CallMethod::kPropose, good);
  EXPECT_EQ(Value(leader, "k"), "v");
}

TEST_F(ReplicaPeersTest, NobodyListensToStrangersWhileALeaderLives) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  const uint64_t term = TermOf(leader);
  for (const auto& [id, node] : nodes_) {
    Heartbeat(node.get(), kStranger, term + 1);
    Heartbeat(node.get(), kStranger, kFarTerm);
  }
  const std::string put = EncodeCommand(1, CommandType::kPut, Put("k", "v"));
  leader->store->replica().OnFrame(
      kStranger, {.type = FrameType::kCall, .method = CallMethod::kPropose, .payload = put});
  sim_.RunFor(seconds(5));
  EXPECT_EQ(Value(leader, "k"), "");
  EXPECT_EQ(network_.sent_bytes.count(kStranger), 0u) << "each answer would open a connection";
  EXPECT_TRUE(leader->store->IsLeader());
  EXPECT_EQ(TermOf(leader), term);
  // It may be a member that joined while this one was away, and lead.
  Node* alone = Other(leader);
  for (const auto& [id, node] : nodes_) {
    if (node.get() != alone) node->machine.Pause();
  }
  sim_.RunFor(seconds(3));
  int answers = 0;
  network_.on_lost = [&](uint64_t to, const Frame&) { answers += to == kStranger; };
  const uint64_t next = TermOf(alone) + 1;
  for (int i = 1; i <= 5; ++i) {
    Heartbeat(alone, kStranger, next);
    sim_.RunReady();
    EXPECT_EQ(LeaderOf(alone), kStranger);
    EXPECT_EQ(answers, i);
  }
}

TEST_F(ReplicaPeersTest, AForgedTermCostsAnElectionAtMost) {
  ASSERT_NE(Elect(), nullptr);
  // In the name of a member, for five seconds.
  for (int i = 0; i < 500; ++i) {
    for (const auto& [id, node] : nodes_) Heartbeat(node.get(), id % 3 + 1, kFarTerm);
    sim_.RunFor(milliseconds(10));
  }
  ASSERT_TRUE(Works("after"));
  EXPECT_LT(TermOf(nodes_[1].get()), uint64_t{1} << 28);
}

TEST_F(ReplicaPeersTest, WhoWasAwayWhileTermsWereForgedComesBack) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  Node* away = Other(leader);
  away->machine.Pause();
  for (int i = 0; i < 100; ++i) {
    for (const auto& [id, node] : nodes_) {
      if (node.get() != away) Heartbeat(node.get(), IdOf(away), kFarTerm);
    }
    sim_.RunFor(milliseconds(100));
  }
  ASSERT_GT(TermOf(leader), uint64_t{1} << 26);
  ASSERT_TRUE(Works("meanwhile"));
  away->machine.Resume();
  sim_.RunFor(seconds(20));
  EXPECT_EQ(Value(away, "meanwhile"), "v");
  EXPECT_TRUE(Works("after"));
}

constexpr size_t kPiece = 100'000;

class ReplicaBoundsTest : public ReplicaPeersTest {
 protected:
  ReplicaBoundsTest() : ReplicaPeersTest(Options()) {}
  static ReplicaOptions Options() {
    ReplicaOptions options;
    options.max_waiting_bytes = 10 * kPiece + kPiece / 2;
    return options;
  }
  // Nothing runs, as while the disk stands still.
  void Submit(Node* node, size_t bytes, uint64_t leader_term = 0) {
    node->store->replica().Submit(CommandType::kPut, Put("k", std::string(bytes, 'v')), leader_term,
                                  [this](absl::StatusOr<Response> response) {
                                    ++(response.ok() ? done_ : refused_);
                                    if (!response.ok()) why_ = response.status();
                                  });
  }
  int done_ = 0, refused_ = 0;
  absl::Status why_;
};

TEST_F(ReplicaBoundsTest, ClientsHaveSoManyBytesWaiting) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  sim_.RunFor(seconds(2));
  for (Node* node : {leader, Other(leader)}) {
    done_ = refused_ = 0;
    for (int i = 0; i < 15; ++i) Submit(node, kPiece);
    EXPECT_EQ(refused_, 5);
    EXPECT_EQ(why_, ErrTooManyRequests());
    sim_.RunFor(seconds(1));
    EXPECT_EQ(done_, 10);
    // One of any size, alone.
    Submit(node, 20 * kPiece);
    EXPECT_EQ(refused_, 5);
    Submit(node, 1);
    EXPECT_EQ(refused_, 6);
    sim_.RunFor(seconds(1));
    EXPECT_EQ(done_, 11);
  }
  // PD's own changes are not kept waiting by clients.
  for (int i = 0; i < 15; ++i) Submit(leader, kPiece);
  done_ = 0;
  Submit(leader, 1, TermOf(leader));
  sim_.RunFor(seconds(1));
  EXPECT_EQ(done_, 11);
}

TEST_F(ReplicaBoundsTest, OtherMembersHaveSoManyBytesWaiting) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  for (int i = 0; i < 15; ++i) {
    const std::string key = "k" + std::to_string(i);
    const Frame frame{
        .type = FrameType::kCall,
        .method = CallMethod::kPropose,
        .payload = EncodeCommand(1, CommandType::kPut, Put(key, std::string(kPiece, 'v')))};
    leader->store->replica().OnFrame(IdOf(Other(leader)), frame);
  }
  sim_.RunFor(seconds(1));
  EXPECT_EQ(Value(leader, "k9").size(), kPiece);
  EXPECT_EQ(Value(leader, "k10"), "") << "lost, as on any network";
}

TEST_F(ReplicaBoundsTest, AFollowerThatStandsStillIsSentSoMuch) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  Node* slow = Other(leader);
  slow->machine.Pause();
  size_t& sent = network_.sent_bytes[IdOf(slow)];
  sent = 0;
  for (int i = 0; i < 50; ++i) {
    Submit(leader, kPiece);
    sim_.RunFor(milliseconds(100));
  }
  EXPECT_EQ(done_, 50);
  EXPECT_LT(sent, 5 * kPiece);
  slow->machine.Resume();
  EXPECT_TRUE(Works("after")) << "it catches up";
}

}  // namespace
}  // namespace tikv::pd::meta
