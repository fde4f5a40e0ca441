#include "pd/meta/replica/compactor.h"

#include <gtest/gtest.h>

#include "pd/meta/testing/members.h"

namespace tikv::pd::meta {
namespace {

class CompactorTest : public testing::Test {
 protected:
  void Apply(CommandType type, const google::protobuf::MessageLite& request) {
    const Command command{1, type, request.SerializeAsString()};
    ASSERT_TRUE(machine_->Apply(machine_->applied_index() + 1, command)->response.ok());
  }
  void WriteUntil(int64_t revision) {
    etcdserverpb::PutRequest put;
    put.set_key("k");
    while (machine_->revision() < revision) Apply(CommandType::kPut, put);
  }
  static MonotonicTime Minute(int n) { return MonotonicTime() + std::chrono::minutes(n); }

  std::unique_ptr<engine::KvEngine> engine_ = engine::NewMemEngine(nullptr);
  std::unique_ptr<StateMachine> machine_ = *StateMachine::Open(engine_.get());
  ReplicaOptions options_;
  Compactor compactor_{&options_, machine_.get()};
};

TEST_F(CompactorTest, KeepsTheRetentionAndStartsOverInANewTerm) {
  WriteUntil(5);
  EXPECT_EQ(compactor_.Target(1, Minute(0)), 0);
  WriteUntil(9);
  EXPECT_EQ(compactor_.Target(1, Minute(59)), 0);
  EXPECT_EQ(compactor_.Target(1, Minute(60)), 5);
  EXPECT_EQ(compactor_.Target(2, Minute(120)), 0);
  EXPECT_EQ(compactor_.Target(2, Minute(180)), 9);
}

TEST_F(CompactorTest, KeepsRevisionsInStepsOfATenth) {
  options_.compaction_revisions = 20;
  WriteUntil(22);
  EXPECT_EQ(compactor_.Target(1, Minute(0)), 0);
  WriteUntil(23);
  EXPECT_EQ(compactor_.Target(1, Minute(0)), 3);
}

TEST_F(CompactorTest, AnswersOnceAllIsRemoved) {
  WriteUntil(1'500);
  etcdserverpb::CompactionRequest request;
  request.set_revision(1'500);
  Apply(CommandType::kCompaction, request);
  bool done = false;
  compactor_.Await([&](absl::Status status) { done = status.ok(); });
  ASSERT_TRUE(compactor_.RemoveSome().ok());
  EXPECT_FALSE(done);
  while (compactor_.pending()) ASSERT_TRUE(compactor_.RemoveSome().ok());
  EXPECT_TRUE(done);
}

}  // namespace
}  // namespace tikv::pd::meta
