#include "protocol/backup.h"
#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

class ReplicaReadTest : public TxnStorageTest {
 protected:
  ReplicaReadTest() : TxnStorageTest(/*has_safe_points=*/true) {}

  std::shared_ptr<std::optional<bool>> Fence(uint64_t ts, const std::string& key) {
    auto result = std::make_shared<std::optional<bool>>();
    storage_.Fence(region_, {ts, TxnKey(key).encoded, TxnKey(key).End()},
                   [result](bool fenced) { *result = fenced; });
    scheduler_.RunReady();
    return result;
  }
};

TEST_F(ReplicaReadTest, OnlyReadsOfASnapshotGoToFollowers) {
  engine_.lease = false;
  replica_read_ = true;
  Get(50, "a");
  EXPECT_EQ(engine_.last_fence, (ReadFence{50, TxnKey("a").encoded, TxnKey("a").End()}));
  ScanLockRequest locks;
  locks.set_max_version(50);
  Call<ScanLockResponse>(locks);
  EXPECT_FALSE(engine_.last_read.replica_read);
}

TEST_F(ReplicaReadTest, AFenceWaitsForCommitsOnItsKeysAndPushesLaterOnes) {
  engine_.hold_writes = true;
  const auto commit = Send<PrewriteResponse>(OnePc(Puts(10, {"a"})));
  EXPECT_EQ(*Fence(50, "b"), true);
  const auto waiting = Fence(50, "a");
  EXPECT_EQ(*waiting, std::nullopt);
  pd_time_ = 50;
  storage_.SyncMaxTs([](const absl::StatusOr<uint64_t>&) {});
  scheduler_.RunReady();
  const uint64_t closed = storage_.Close(50);
  engine_.hold_writes = false;
  engine_.ApplyHeld();
  EXPECT_EQ(*waiting, true);
  EXPECT_LT(closed, commit->value().one_pc_commit_ts());
  EXPECT_EQ(storage_.Close(50), 50U);
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(20, {"b"}))).one_pc_commit_ts(), 51U);
}

TEST_F(ReplicaReadTest, AFenceInTheFutureIsRefused) {
  EXPECT_EQ(*Fence(uint64_t{1} << 60, "a"), false);
  EXPECT_EQ(storage_.max_ts(), 0U);
}

TEST_F(ReplicaReadTest, AStaleReadNeedsPdOnlyAfterGarbageWasCollected) {
  engine_.NextTerm(machine_.clock()->Now());
  scheduler_.RunFor(milliseconds(1));
  Write(10, "a", "old");
  engine_.lease = false;
  stale_read_ = true;
  closed_ts_ = 20;
  pd_time_.reset();
  safe_points_ = SafePoints{.unified = 30};
  EXPECT_EQ(Get(20, "a"), "old");
  EXPECT_TRUE(engine_.last_read.closed);
  pd_time_ = 21;
  Get(21, "a");
  EXPECT_FALSE(engine_.last_read.closed);
  storage_.safe_points().OnCollecting(region_);
  EXPECT_THAT(Call<GetResponse>(GetAt(20, "a")).error().abort(), HasSubstr("BelowGcSafePoint"));
}

TEST_F(ReplicaReadTest, AStandbyServesOnlyReadsUpToItsPosition) {
  Call<PrewriteResponse>(Puts(10, {"a"}));
  Commit(10, 20, "a");
  engine_.lease = false;
  engine_.standby_fence = protocol::FenceToken(protocol::FenceKind::kStandby, 0);
  const auto refusal = [this](uint64_t ts) {
    return Call<GetResponse>(GetAt(ts, "a")).error().abort();
  };
  EXPECT_NE(refusal(40).find("has not reached"), std::string::npos);
  safe_points_->standby_position = 50;
  EXPECT_EQ(Call<GetResponse>(GetAt(50, "a")).value(), "v");
  for (const uint64_t ts : {uint64_t{51}, kMaxTimestamp})
    EXPECT_NE(refusal(ts).find("has not reached"), std::string::npos);
  safe_points_ = absl::UnavailableError("PD is not needed for a known position");
  pd_time_.reset();
  stale_read_ = true;
  EXPECT_EQ(Get(40, "a"), "v") << "nor to seal it";
  stale_read_ = false;
  EXPECT_EQ(Call<GetResponse>(GetAt(40, "a")).value(), "v");
  EXPECT_NE(Call<PrewriteResponse>(Puts(30, {"b"})).errors(0).abort().find("standby"),
            std::string::npos);
}

}  // namespace
}  // namespace tikv::server::txn_testing
