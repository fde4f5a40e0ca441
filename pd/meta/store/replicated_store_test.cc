// Three members: who may change what around a change of leadership.
#include "pd/meta/store/replicated_store.h"

#include <gtest/gtest.h>

#include "lib/engine/mem/mem_engine.h"
#include "pd/meta/mvcc/view.h"
#include "pd/meta/replica/log_storage.h"
#include "pd/meta/testing/members.h"

namespace tikv::pd::meta {
namespace {

using std::chrono::seconds;

class ReplicatedStoreTest : public MembersTest {};

// A process that was stopped for a while finds the next leader's messages waiting, and its own
// parts go on as if they led.
TEST_F(ReplicatedStoreTest, AGuardedChangeOfAFrozenLeaderNeverReachesTheNextOne) {
  Node* old = Elect();
  ASSERT_NE(old, nullptr);
  const uint64_t term = old->store->leader_term();
  old->machine.Pause();
  Node* next = Elect();
  ASSERT_NE(next, nullptr);
  ASSERT_EQ(old->store->leader_term(), term) << "it knows of nothing";

  Txn txn;
  txn.then.push_back(Op::Put("bound", "old"));
  txn.leader_term = term;
  absl::Status answer = absl::UnknownError("none");
  old->store->Commit(std::move(txn),
                     [&](absl::StatusOr<TxnResult> result) { answer = result.status(); });
  old->machine.Resume();
  sim_.RunReady();
  EXPECT_TRUE(absl::IsUnavailable(answer)) << answer;
  EXPECT_EQ(Value(next, "bound"), "");
}

TEST_F(ReplicatedStoreTest, TellsHowLongThingsTake) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  sim_.RunFor(seconds(2));  // Members tell of themselves, which are changes too.
  const RecordedTimings& told = leader->timings;
  const int before = told.committed;
  Txn txn;
  txn.then.push_back(Op::Put("k", "v"));
  absl::Status answer = absl::UnknownError("none");
  leader->store->Commit(std::move(txn),
                        [&](absl::StatusOr<TxnResult> result) { answer = result.status(); });
  sim_.RunFor(seconds(2));
  ASSERT_TRUE(answer.ok()) << answer;
  EXPECT_EQ(told.committed, before + 1);
  EXPECT_GT(told.applied, 0);
  EXPECT_GT(told.log_writes, 0);
  EXPECT_EQ(told.round_trips.size(), 2u) << "the other members";
  for (const auto& [member, took] : told.round_trips) EXPECT_LT(took, seconds(1)) << member;
  EXPECT_TRUE(Other(leader)->timings.round_trips.empty()) << "only a leader asks";
}

// Until then the quota would count what is compacted.
TEST_F(ReplicatedStoreTest, TellsWhenWhatWasCompactedIsGone) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  Replica& replica = leader->store->replica();
  constexpr int kVersions = 5'000;  // Of one key; more than are removed at a time.
  int answered = 0;
  for (int n = 0; n < kVersions; ++n) {
    etcdserverpb::PutRequest put;
    put.set_key("k");
    replica.Submit(CommandType::kPut, put, 0,
                   [&](const absl::StatusOr<Response>& response) { answered += response.ok(); });
  }
  ASSERT_TRUE(sim_.RunUntil([&] { return answered == kVersions; }, seconds(20)));
  const auto stored = [&] {
    return leader->storage->engine()->Estimate(engine::Cf::kDefault, {}, {})->keys;
  };
  ASSERT_GT(stored(), kVersions);
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(leader->store->revision());
  uint64_t left = 0;
  replica.Submit(CommandType::kCompaction, compaction, 0,
                 [&](const absl::StatusOr<Response>& response) {
                   ASSERT_TRUE(response.ok()) << response.status();
                   EXPECT_GT(stored(), kVersions) << "answered before it is carried out";
                   replica.AwaitCompaction([&](absl::Status status) {
                     EXPECT_TRUE(status.ok()) << status;
                     left = stored();
                   });
                 });
  ASSERT_TRUE(sim_.RunUntil([&] { return left != 0; }, seconds(20)));
  EXPECT_LT(left, 100);
}

class ShortRetentionTest : public MembersTest {
 protected:
  ShortRetentionTest() : MembersTest({.compaction_retention = seconds(10)}) {}
};

TEST_F(ShortRetentionTest, HistoryIsCompactedHoweverOftenTheLeaderChanges) {
  Node* leader = nullptr;
  for (int term = 0; term < 4; ++term) {
    leader = Elect();
    ASSERT_NE(leader, nullptr);
    sim_.RunFor(seconds(4));
    leader->store->Resign([](absl::Status status) { EXPECT_TRUE(status.ok()) << status; });
    sim_.RunFor(seconds(1));
    ASSERT_FALSE(leader->store->IsLeader());
  }
  EXPECT_GT(leader->storage->machine()->compact_revision(), 1);
}

TEST_F(ReplicatedStoreTest, OfManyChangesThoseAreRefusedThatWouldBeLate) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  sim_.RunFor(seconds(2));  // Members tell of themselves, which are changes too.
  const auto refused = [&](int changes, Duration time_left) {
    etcdserverpb::PutRequest put;
    put.set_key("k");
    int count = 0;
    for (int i = 0; i < changes; ++i) {
      leader->store->replica().Submit(
          CommandType::kPut, put, 0,
          [&](const absl::StatusOr<Response>& r) {
            count += absl::IsResourceExhausted(r.status());
          },
          [time_left] { return time_left; });
    }
    for (const auto& [id, node] : nodes_) {  // So that changes take time.
      if (node.get() != leader) node->machine.Pause();
    }
    sim_.RunFor(std::chrono::milliseconds(100));
    for (const auto& [id, node] : nodes_) {
      if (node.get() != leader) node->machine.Resume();
    }
    sim_.RunFor(seconds(2));
    return count;
  };
  EXPECT_EQ(refused(100, seconds(5)), 0);
  EXPECT_GT(refused(100, Duration(1)), 90);
  EXPECT_EQ(refused(1, Duration(1)), 0);
}

TEST_F(ReplicatedStoreTest, ChangesThatAreGivenUpWhileOthersAreWrittenAreNotMade) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  sim_.RunFor(seconds(2));  // Members tell of themselves, which are changes too.
  const RecordedTimings& told = leader->timings;
  const int writes = told.log_writes;
  etcdserverpb::PutRequest put;
  put.set_key("k");
  int made = 0;
  for (int i = 0; i < 800; ++i) {
    leader->store->replica().Submit(
        CommandType::kPut, put, 0,
        [&](const absl::StatusOr<Response>& response) { made += response.ok(); },
        [&] { return seconds(told.log_writes == writes ? 1 : 0); });
  }
  sim_.RunFor(seconds(2));
  EXPECT_GT(made, 0);
  EXPECT_LT(made, 100);
}

TEST_F(ReplicatedStoreTest, AChangeThatNobodyWaitsForIsNotMade) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  absl::StatusCode answers[2] = {};
  for (const bool wanted : {false, true}) {
    etcdserverpb::PutRequest put;
    put.set_key(wanted ? "wanted" : "unwanted");
    put.set_value("v");
    leader->store->replica().Submit(
        CommandType::kPut, put, 0,
        [&, wanted](const absl::StatusOr<Response>& response) {
          answers[wanted] = response.status().code();
        },
        [wanted] { return seconds(wanted ? 1 : 0); });
  }
  sim_.RunFor(seconds(1));
  EXPECT_EQ(answers[false], absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(answers[true], absl::StatusCode::kOk);
  EXPECT_EQ(Value(leader, "unwanted"), "");
  EXPECT_EQ(Value(leader, "wanted"), "v");
}

TEST_F(ReplicatedStoreTest, MembersTellTheirVersionsAtOnce) {
  const auto versions = [](const Node* node) {
    std::string all;
    for (const Member& member : node->store->Members()) all += member.binary_version + " ";
    return all;
  };
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  const std::string own = leader->store->Self().binary_version;
  EXPECT_NE(versions(leader).find(own), std::string::npos) << versions(leader);
  sim_.RunFor(std::chrono::milliseconds(500));
  for (const auto& [id, node] : nodes_) EXPECT_EQ(versions(node.get()), "v1 v2 v3 ") << id;
}

// It could not be installed: a snapshot comes with a file, on a stream of its own.
TEST_F(ReplicatedStoreTest, ASnapshotAmongTheMessagesIsIgnored) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  Node* follower = Other(leader);
  eraftpb::Message message;
  message.set_msg_type(eraftpb::MsgSnapshot);
  message.set_from(leader->store->replica().member_id());
  message.set_to(follower->store->replica().member_id());
  message.set_term(leader->store->leader_term());
  auto* metadata = message.mutable_snapshot()->mutable_metadata();
  metadata->set_index(1'000);
  metadata->set_term(message.term());
  for (uint64_t id : {1, 2, 3}) metadata->mutable_conf_state()->add_voters(id);
  follower->store->replica().OnFrame(message.from(), RaftFrame(message));
  sim_.RunReady();  // Fails the test if the member ends.
  EXPECT_EQ(Value(leader, "/pd/cluster_id"), Value(follower, "/pd/cluster_id"));
}

TEST_F(ReplicatedStoreTest, AReadWhoseEntryNeverArrivesTimesOut) {
  Node* leader = Elect();
  ASSERT_NE(leader, nullptr);
  sim_.RunFor(seconds(1));
  Node* follower = Other(leader);
  const uint64_t leader_id = leader->store->replica().member_id();
  const uint64_t follower_id = follower->store->replica().member_id();
  absl::Status answer = absl::UnknownError("none");
  // The leader's answer arrives, and nothing else any more.
  network_.receivers.erase(follower_id);
  network_.on_lost = [&](uint64_t to, const Frame& frame) {
    eraftpb::Message message;
    if (to != follower_id || frame.type != FrameType::kRaft) return;
    if (!message.ParseFromString(frame.payload)) return;
    if (message.msg_type() != eraftpb::MsgReadIndexResp) return;
    message.set_index(message.index() + 1);  // As if a change had been committed meanwhile.
    follower->store->replica().OnFrame(leader_id, RaftFrame(message));
  };
  follower->store->replica().Linearize([&](absl::Status status) { answer = status; });
  sim_.RunFor(seconds(9));
  EXPECT_TRUE(absl::IsUnavailable(answer)) << answer;
}

// The engine is not synced with every change: after a power cut it may be behind the log.
TEST(StorageTest, ForcingANewClusterKeepsWhatTheLogHoldsAsCommitted) {
  sim::SimFileSystem fs(Random(1, "fs"));
  auto storage = *Storage::Open(
      &fs, "/pd", [](const std::string&) { return engine::NewMemEngine(nullptr); }, 1);
  Identity identity{1, 7, {}};
  for (uint64_t member : {1, 2, 3}) identity.members.emplace_back().set_id(member);
  ASSERT_TRUE(storage->Initialize(identity, /*bootstrap=*/true).ok());
  raftlog::LogBatch batch;
  for (uint64_t index : {2, 3}) {
    etcdserverpb::PutRequest put;
    put.set_key("k");
    put.set_value(index == 2 ? "committed" : "perhaps not");
    eraftpb::Entry entry;
    entry.set_index(index);
    entry.set_term(1);
    entry.set_data(EncodeCommand(index, CommandType::kPut, put));
    batch.AppendEntry(kRaftGroup, index, 1, entry.SerializeAsString());
  }
  batch.SetHardState(kRaftGroup, {1, 0, 2});
  ASSERT_TRUE(storage->log()->Append(&batch, true).ok());

  const auto amend = [](const Storage::Records& records) {
    return Storage::Records{{"k", records.at("k") + " and amended"}};
  };
  ASSERT_TRUE(storage->ForceNewCluster("k", amend).ok());
  auto state = storage->machine()->TakeSnapshot();
  auto kv = View(*state.snapshot, state.revision).Get("k");
  ASSERT_TRUE(kv.ok() && kv->has_value());
  EXPECT_EQ((*kv)->value, "committed and amended");
  EXPECT_EQ(storage->log()->LastIndex(kRaftGroup), 2u);
  EXPECT_EQ(storage->machine()->conf_state().voters_size(), 1);
}

TEST(StorageTest, ASnapshotTakesTheEntriesOfAnotherHistoryAway) {
  sim::SimFileSystem fs(Random(1, "fs"));
  auto storage = *Storage::Open(
      &fs, "/pd", [](const std::string&) { return engine::NewMemEngine(nullptr); }, 1);
  ASSERT_TRUE(storage->Initialize({1, 7, {}}, /*bootstrap=*/true).ok());
  raftlog::LogBatch batch;
  for (uint64_t index = 2; index <= 9; ++index) batch.AppendEntry(kRaftGroup, index, 2, "old");
  ASSERT_TRUE(storage->log()->Append(&batch, true).ok());
  BeginLogAt(*storage->log(), 5, 3, &batch);
  ASSERT_TRUE(storage->log()->Append(&batch, true).ok());
  EXPECT_EQ(storage->log()->LastIndex(kRaftGroup), 5u);
  EXPECT_EQ(*storage->log()->Term(kRaftGroup, 5), 3u);
  EXPECT_EQ(storage->log()->TruncatedIndex(kRaftGroup), 5u);
}

}  // namespace
}  // namespace tikv::pd::meta
