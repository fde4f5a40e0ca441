#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

class FlushTest : public TxnStorageTest {
 protected:
  // The first error; empty if the flush succeeded.
  KeyError Flush(const FlushRequest& request) {
    const auto response = Call<FlushResponse>(request);
    EXPECT_FALSE(response.has_region_error());
    return response.errors().empty() ? KeyError() : response.errors(0);
  }
  void MustFlush(const FlushRequest& request) { EXPECT_EQ(Flush(request).ShortDebugString(), ""); }
  std::optional<std::string> Buffered(uint64_t start_ts, const std::string& key) {
    BufferBatchGetRequest request;
    request.set_version(start_ts);
    request.add_keys(key);
    const auto response = Call<BufferBatchGetResponse>(request);
    if (response.pairs().empty()) return std::nullopt;
    return response.pairs(0).value();
  }
  void HeartBeat(uint64_t start_ts, const std::string& key, uint64_t ttl, uint64_t min_commit_ts) {
    TxnHeartBeatRequest request;
    request.set_start_version(start_ts);
    request.set_primary_lock(key);
    request.set_advise_lock_ttl(ttl);
    request.set_min_commit_ts(min_commit_ts);
    EXPECT_EQ(Call<TxnHeartBeatResponse>(request).lock_ttl(), ttl);
  }

  const std::string long_value_ = std::string(kMaxShortValue + 1, 'x');
};

TEST_F(FlushTest, OverwritingALongValueLeavesNothingBehind) {
  MustFlush(FlushOf(10, 1, Put, "a", long_value_));
  MustFlush(FlushOf(10, 2, Put, "a", long_value_ + "y"));
  EXPECT_EQ(Buffered(10, "a"), long_value_ + "y");
  MustFlush(FlushOf(10, 3, Put, "a", "short"));
  EXPECT_EQ(Entries(engine::Cf::kDefault), 0);
  MustFlush(FlushOf(10, 4, Put, "a", long_value_));
  MustFlush(FlushOf(10, 5, Del, "a"));
  EXPECT_EQ(Entries(engine::Cf::kDefault), 0);
  EXPECT_EQ(Buffered(10, "a"), "");
}

TEST_F(FlushTest, ARepeatedOrDelayedFlushChangesNothing) {
  MustFlush(FlushOf(10, 2, Insert, "a", "new"));
  MustFlush(FlushOf(10, 2, Insert, "a", "new"));
  MustFlush(FlushOf(10, 1, Del, "a"));
  ASSERT_FALSE(Commit(10, 20, "a").has_error());
  MustFlush(FlushOf(10, 1, Del, "a"));
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
  EXPECT_EQ(Get(20, "a"), "new");
}

TEST_F(FlushTest, AnInsertSeesTheTransactionsOwnWrites) {
  Write(5, "a", "old");
  EXPECT_TRUE(Flush(FlushOf(10, 1, Insert, "a", "v")).has_already_exist());
  MustFlush(FlushOf(10, 1, kvrpcpb::Lock, "a"));
  EXPECT_EQ(Buffered(10, "a"), std::nullopt);
  EXPECT_TRUE(Flush(FlushOf(10, 2, CheckNotExists, "a")).has_already_exist());
  MustFlush(FlushOf(10, 2, Del, "a"));
  MustFlush(FlushOf(10, 3, Insert, "a", "v"));
  MustFlush(FlushOf(10, 4, kvrpcpb::Lock, "a"));
  EXPECT_EQ(Buffered(10, "a"), "v");
}

TEST_F(FlushTest, OnlyTheFirstAssertionOnAKeyIsChecked) {
  FlushRequest request = FlushOf(10, 1, Put, "a", "v");
  request.set_assertion_level(Fast);
  request.mutable_mutations(0)->set_assertion(Exist);
  EXPECT_TRUE(Flush(request).has_assertion_failed());
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
  MustFlush(FlushOf(10, 1, Put, "a", "v"));
  request.set_generation(2);
  MustFlush(request);
}

TEST_F(FlushTest, AllLocksInTheWayAreReportedAndNothingIsWritten) {
  Call<PrewriteResponse>(Puts(5, {"b"}));
  Call<PessimisticLockResponse>(SharedLockOf(6, "c"));
  Call<PessimisticLockResponse>(SharedLockOf(7, "c"));
  FlushRequest request = FlushOf(10, 1, Put, "a", "v");
  request.add_mutations()->set_key("b");
  request.add_mutations()->set_key("c");
  const auto response = Call<FlushResponse>(request);
  ASSERT_EQ(response.errors_size(), 3);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(response.errors(i).locked().lock_version(), 5 + i);
  EXPECT_EQ(Buffered(10, "a"), std::nullopt);
}

TEST_F(FlushTest, HeartbeatsAndReadersPushTheCommitAndALaterFlushKeepsThat) {
  MustFlush(FlushOf(10, 1, Put, "a", "v"));
  HeartBeat(10, "a", 900, 30);
  EXPECT_TRUE(Call<GetResponse>(GetAt(29, "a")).not_found());
  CheckTxnStatusRequest check;
  check.set_primary_key("a");
  check.set_lock_ts(10);
  check.set_caller_start_ts(40);
  pd_time_ = 40;
  EXPECT_EQ(Call<CheckTxnStatusResponse>(check).action(), MinCommitTSPushed);
  MustFlush(FlushOf(10, 2, Put, "a", "w"));
  EXPECT_EQ(Check(10, "a").lock_ttl(), 900);
  EXPECT_EQ(Commit(10, 40, "a").error().commit_ts_expired().min_commit_ts(), 41);
  EXPECT_FALSE(Commit(10, 41, "a").has_error());
}

TEST_F(FlushTest, AHeartbeatDoesNotPushAnOrdinaryTransaction) {
  Call<PrewriteResponse>(Puts(10, {"a"}));
  HeartBeat(10, "a", 900, 30);
  EXPECT_FALSE(Commit(10, 11, "a").has_error());
}

TEST_F(FlushTest, ARolledBackKeyCannotBeFlushedAgain) {
  Write(10, "b", "commits where the rollback belongs");
  MustFlush(FlushOf(10, 1, Put, "b", "v"));
  Rollback(10, "b");
  EXPECT_EQ(Flush(FlushOf(10, 2, Put, "b", "v")).conflict().reason(),
            kvrpcpb::WriteConflict::SelfRolledBack);
}

TEST_F(FlushTest, ReadingARolledBackWriteIsAnError) {
  Write(10, "b", "commits where the rollback belongs");
  for (const std::string key : {"a", "b"}) {
    MustFlush(FlushOf(10, 1, Put, key, "v"));
    Rollback(10, key);
    BufferBatchGetRequest request;
    request.set_version(10);
    request.add_keys(key);
    EXPECT_EQ(Call<BufferBatchGetResponse>(request).error().conflict().reason(),
              kvrpcpb::WriteConflict::SelfRolledBack);
  }
}

TEST_F(FlushTest, MalformedFlushesAreRefused) {
  FlushRequest twice = FlushOf(10, 1, Put, "a");
  twice.add_mutations()->set_key("a");
  EXPECT_THAT(Flush(twice).abort(), HasSubstr("twice"));
  EXPECT_THAT(Flush(FlushOf(10, 1, SharedLock, "a")).abort(), HasSubstr("op 7"));
  EXPECT_THAT(Flush(FlushOf(UINT64_MAX, 1, Put, "a")).abort(), HasSubstr("ahead of PD"));
  Call<PrewriteResponse>(Puts(10, {"a"}));
  EXPECT_THAT(Flush(FlushOf(10, 1, Put, "a")).abort(), HasSubstr("LockTypeNotMatch"));
}

TEST_F(TxnStorageTest, NewLocksWaitForTheClusterFormatButTransactionsCanEnd) {
  EXPECT_TRUE(Call<PessimisticLockResponse>(SharedLockOf(11, "k")).errors().empty());
  cluster_format_ = 0;
  EXPECT_TRUE(Call<FlushResponse>(FlushOf(5, 1, Put, "a")).region_error().has_server_is_busy());
  cluster_format_ = kNewLocksFormat - 1;
  EXPECT_THAT(Call<FlushResponse>(FlushOf(5, 1, Put, "a")).errors(0).abort(),
              HasSubstr("UpgradeIncomplete"));
  EXPECT_THAT(Call<PessimisticLockResponse>(SharedLockOf(12, "k")).errors(0).abort(),
              HasSubstr("UpgradeIncomplete"));
  Rollback(11, "k");
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
  EXPECT_TRUE(Call<PessimisticLockResponse>(LockOf(6, "b")).errors().empty());
}

}  // namespace
}  // namespace tikv::server::txn_testing
