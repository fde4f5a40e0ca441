// What a RegionObserver sees, and the reads that depend on it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "protocol/backup.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

class ObserverTest : public testing::Test, public RegionObserver, public ReadFencer {
 protected:
  ObserverTest() {
    c_.AllowHibernation();
    leader_ = c_.Leader();
    follower_ = leader_ % 3 + 1;
    c_.at(leader_).observers.Add(this);
    c_.at(leader_).observers.SetFencer(this);
    EXPECT_EQ(c_.Put("a", "1"), "");
    c_.Tick(40);  // All sleep, and the lease is over.
  }

  void BeforeApply(const CommittedCommands&) override { seen_ += c_.Stored(leader_, "a"); }
  void AfterApply(const CommittedCommands&) override { seen_ += c_.Stored(leader_, "a"); }
  void Fence(RegionId, ReadFence fence, Callback<bool> done) override {
    EXPECT_EQ(fence, fence_);
    fenced_ = std::move(done);
  }
  void OnStoreMessage(StoreId from, std::string_view message) override {
    seen_ = std::to_string(from.value).append(message);
  }

  void ReadOnFollower(bool closed = false) {
    RequestHeader header = c_.Header(follower_);
    header.replica_read = !closed;
    header.stale_read = header.closed = closed;
    header.fence = &fence_;
    answer_.reset();
    c_.at(follower_).store().Read(header, c_.now, [this](ReadResult read) {
      answer_ = read.error ? read.error.message() : "";
    });
    c_.Settle();
  }
  std::vector<ReplicaPosition> Positions() {
    std::vector<ReplicaPosition> positions;
    c_.at(leader_).store().CollectPositions(&positions);
    return positions;
  }
  std::string SetFlashback(uint64_t start_ts, bool frozen) {
    RequestHeader header = c_.Header(leader_);
    header.flashback_ts = start_ts;
    c_.at(leader_).store().SetFlashback(header, frozen, [this](WriteResult result) {
      answer_ = result.error ? result.error.message() : "";
    });
    c_.Settle();
    return std::exchange(answer_, std::nullopt).value();
  }

  const ReadFence fence_{50, "a", "b"};
  std::optional<std::string> answer_;
  std::string seen_;
  Callback<bool> fenced_;
  TestCluster c_{3, 3};
  uint64_t leader_;
  uint64_t follower_;
};

TEST_F(ObserverTest, SeesCommandsOnBothSidesOfTheWriteAndMessagesOfOtherStores) {
  EXPECT_EQ(seen_, "-1");
  c_.at(follower_).store().SendToStore({StoreId(leader_), "hello"});
  c_.Settle();
  EXPECT_EQ(seen_, std::to_string(follower_) + "hello");
}

TEST_F(ObserverTest, EachObserverOfEachReplicaLearnsTheKindOnceTheFormatAllowsIt) {
  struct Kinds : RegionObserver {
    void AfterApply(const CommittedCommands& commands) override {
      EXPECT_EQ(commands.region, RegionId(1));
      seen.push_back(commands.kind);
    }
    std::vector<CommandKind> seen;
  } second, remote;
  c_.at(leader_).observers.Add(&second);
  c_.at(follower_).observers.Add(&remote);
  using enum CommandKind;
  const auto write_in_one_round = [this] {
    for (const CommandKind kind : {kGc, kRaw, kRaw}) {
      WriteCommand command;
      command.kind = kind;
      command.Put(engine::Cf::kDefault, "a", "2");
      c_.at(leader_).store().Write(c_.Header(leader_), std::move(command), [](auto) {});
    }
    c_.Tick(2);
  };
  write_in_one_round();
  c_.at(leader_).store().AllowCommandKinds();
  write_in_one_round();
  EXPECT_THAT(second.seen, testing::ElementsAre(kUnknown, kGc, kRaw));
  EXPECT_EQ(remote.seen, second.seen);
  EXPECT_NE(seen_, "-1");  // The first observer saw them too.
}

TEST_F(ObserverTest, PositionsListOnlyWhatHasChanged) {
  const ReplicaPosition before = Positions().at(0);
  EXPECT_TRUE(before.leads);
  EXPECT_TRUE(Positions().empty());
  EXPECT_EQ(c_.at(leader_).store().awake_count(), 0U);
  ASSERT_EQ(c_.Put("a", "2"), "");
  EXPECT_EQ(Positions().at(0).applied, before.applied + 1);
}

TEST_F(ObserverTest, AFollowerReadWaitsForTheFenceButNotForHeartbeats) {
  c_.drop = [](const auto& m) { return m.message().msg_type() == eraftpb::MsgHeartbeat; };
  ReadOnFollower();
  EXPECT_EQ(answer_, std::nullopt);
  std::move(fenced_)(true);
  c_.Settle();
  EXPECT_EQ(answer_, "");
}

TEST_F(ObserverTest, ALeaderThatIgnoresFencesGetsTheReadItself) {
  c_.at(leader_).observers.SetFencer(nullptr);
  ReadOnFollower();
  EXPECT_THAT(answer_.value(), testing::HasSubstr("leader"));
}

TEST_F(ObserverTest, AClosedReadWakesNobody) {
  c_.Isolate(follower_);
  ReadOnFollower(/*closed=*/true);
  EXPECT_EQ(answer_, "");
  EXPECT_EQ(c_.at(follower_).store().awake_count(), 0U);
}

TEST_F(ObserverTest, AFlashbackFreezesTheRegionAcrossLeaders) {
  using testing::HasSubstr;
  EXPECT_THAT(SetFlashback(7, false), HasSubstr("not prepared"));
  EXPECT_EQ(SetFlashback(7, true), "");
  EXPECT_FALSE(Positions().at(0).leads);
  c_.at(leader_).Stop();
  c_.at(leader_).Start();
  c_.Tick(40);
  leader_ = c_.Leader();
  EXPECT_EQ(SetFlashback(7, true), "");
  EXPECT_THAT(SetFlashback(8, true), HasSubstr("start_ts 7"));
  EXPECT_THAT(c_.Put("a", "2"), HasSubstr("start_ts 7"));
  EXPECT_EQ(c_.at(leader_).delegates().Find(c_.Header(leader_), c_.now), nullptr);
  EXPECT_EQ(SetFlashback(7, false), "");
  EXPECT_EQ(c_.Put("a", "2"), "");
}

TEST_F(ObserverTest, ARestoreFenceVoidsTheWritesBehindItInTheLog) {
  RequestHeader client = c_.Header(leader_), restore = client;
  restore.flashback_ts = protocol::FenceToken(protocol::FenceKind::kRestore, 7);
  c_.at(leader_).store().SetFlashback(restore, true, [](const WriteResult&) {});
  WriteCommand command;
  command.Put(engine::Cf::kDefault, "late", "v");
  bool refused = false;
  c_.at(leader_).store().Write(client, std::move(command), [&](const WriteResult& result) {
    refused = static_cast<bool>(result.error);
  });
  c_.Settle();
  EXPECT_TRUE(refused);
  EXPECT_NE(c_.Stored(leader_, "late"), "v");
  EXPECT_TRUE(Positions().at(0).leads);
  for (const bool closed : {false, true}) {
    ReadOnFollower(closed);
    if (!closed) std::move(fenced_)(true);
    c_.Settle();
    EXPECT_THAT(answer_.value(), testing::HasSubstr("restore into this range is unfinished"));
  }
}

}  // namespace
}  // namespace tikv::server
