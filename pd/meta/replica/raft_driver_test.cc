#include "pd/meta/replica/raft_driver.h"

#include <gtest/gtest.h>

#include "pd/meta/replica/snapshot_file.h"
#include "pd/meta/testing/members.h"

namespace tikv::pd::meta {
namespace {

class RaftDriverTest : public MembersTest {
 protected:
  RaftDriverTest() : MembersTest({.keep_entries = 4}) {}
};

TEST_F(RaftDriverTest, AMemberBehindTheTruncatedLogInstallsASnapshot) {
  Node* leader = Elect();
  Node* behind = Other(leader);
  Replica& replica = behind->store->replica();
  network_.receivers.erase(replica.member_id());
  for (int i = 0; i < 20; ++i) {
    leader->store->replica().Submit(CommandType::kPut, Put("k", "v"), 0,
                                    [](absl::StatusOr<Response>) {});
  }
  sim_.RunFor(std::chrono::seconds(2));
  ASSERT_GT(leader->storage->log()->TruncatedIndex(kRaftGroup), replica.view().applied);
  network_.on_snapshot = [&](const eraftpb::Message& message, auto state) {
    std::string chunks;
    for (ChunkReader reader(std::move(state)); !reader.done();) chunks += *reader.Next();
    ASSERT_TRUE(WriteFileAtomic(&behind->fs, "/pd/received", chunks).ok());
    replica.OnSnapshot(message, "/pd/received");
  };
  network_.receivers[replica.member_id()] = &replica;
  sim_.RunFor(std::chrono::seconds(2));
  EXPECT_EQ(Value(behind, "k"), "v");
  EXPECT_FALSE(ReadFile(&behind->fs, "/pd/received").ok());
}

}  // namespace
}  // namespace tikv::pd::meta
