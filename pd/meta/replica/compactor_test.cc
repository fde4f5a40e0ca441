#include "pd/meta/replica/compactor.h"

#include <gtest/gtest.h>

#include "pd/meta/mvcc/layout.h"
#include "pd/meta/testing/members.h"

namespace tikv::pd::meta {
namespace {

// Time passes only as history is removed, as if the disk took so long for each revision.
class DiskClock final : public Clock {
 public:
  explicit DiskClock(const engine::Reader* engine) : engine_(*engine) {}

  MonotonicTime Now() override {
    const auto it = engine_.NewIterator(engine::Cf::kDefault, {.lower = HistoryKey(0, 0)});
    it->SeekToFirst();
    return MonotonicTime() + per_revision * ParseHistoryKey(it->key()).value();
  }
  MonotonicTime CoarseNow() override { return Now(); }
  WallTime Wall() override { return {}; }

  Duration per_revision{0};

 private:
  const engine::Reader& engine_;
};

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
  void CompactAll() {
    etcdserverpb::CompactionRequest request;
    request.set_revision(machine_->revision());
    Apply(CommandType::kCompaction, request);
    compactor_.OnCompactionApplied();
  }
  static MonotonicTime Minute(int n) { return MonotonicTime() + std::chrono::minutes(n); }

  std::unique_ptr<engine::KvEngine> engine_ = engine::NewMemEngine(nullptr);
  std::unique_ptr<StateMachine> machine_ = *StateMachine::Open(engine_.get());
  ReplicaOptions options_;
  DiskClock clock_{engine_.get()};
  Compactor compactor_{&options_, &clock_, machine_.get()};
};

TEST_F(CompactorTest, KeepsTheRetention) {
  WriteUntil(5);
  EXPECT_EQ(compactor_.Target(Minute(0)), 0);
  WriteUntil(9);
  EXPECT_EQ(compactor_.Target(Minute(59)), 0);
  EXPECT_EQ(compactor_.Target(Minute(60)), 5);
  EXPECT_EQ(compactor_.Target(Minute(61)), 5) << "until it is done";
  EXPECT_EQ(compactor_.Target(Minute(119)), 9);
  CompactAll();
  EXPECT_EQ(compactor_.Target(Minute(180)), 0);
}

TEST_F(CompactorTest, KeepsRevisionsInStepsOfATenth) {
  options_.compaction_revisions = 20;
  WriteUntil(22);
  EXPECT_EQ(compactor_.Target(Minute(0)), 0);
  WriteUntil(23);
  EXPECT_EQ(compactor_.Target(Minute(0)), 3);
}

TEST_F(CompactorTest, AnswersOnceAllIsRemoved) {
  WriteUntil(1'500);
  CompactAll();
  clock_.per_revision = std::chrono::microseconds(10);
  bool done = false;
  compactor_.Await([&](absl::Status status) { done = status.ok(); });
  ASSERT_TRUE(compactor_.RemoveSome().ok());
  EXPECT_FALSE(done);
  while (compactor_.pending()) ASSERT_TRUE(compactor_.RemoveSome().ok());
  EXPECT_TRUE(done);
}

TEST_F(CompactorTest, GivesWayToRequestsIfTheDiskIsSlow) {
  WriteUntil(1'500);
  CompactAll();
  clock_.per_revision = std::chrono::milliseconds(1);
  while (compactor_.pending()) {
    const MonotonicTime start = clock_.Now();
    ASSERT_TRUE(compactor_.RemoveSome().ok());
    ASSERT_LT(clock_.Now() - start, std::chrono::milliseconds(30));
  }
  EXPECT_EQ(clock_.Now(), MonotonicTime() + 1'500 * clock_.per_revision) << "all is removed";
}

}  // namespace
}  // namespace tikv::pd::meta
