#include "protocol/backup.h"
#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

// Flashes [b, y) back.
class FlashbackTest : public TxnStorageTest {
 protected:
  FlashbackTest() : TxnStorageTest(/*has_safe_points=*/true) {}

  template <class Request>
  static Request To(uint64_t version, uint64_t start_ts = 100) {
    Request request;
    request.set_start_key("b");
    request.set_end_key("y");
    request.set_version(version);
    request.set_start_ts(start_ts);
    return request;
  }
  std::string Prepare(uint64_t version, uint64_t start_ts = 100) {
    const auto reply = Send<PrepareFlashbackToVersionResponse>(
        To<PrepareFlashbackToVersionRequest>(version, start_ts));
    EXPECT_NE(reply->has_value(), engine_.in_flashback)
        << "it succeeds only once PD is above max_ts";
    pd_time_ = storage_.max_ts() + 1;
    scheduler_.RunFor(milliseconds(100));
    return reply->value().error();
  }
  std::string Finish(uint64_t version, uint64_t commit_ts = 110) {
    auto request = To<FlashbackToVersionRequest>(version);
    request.set_commit_ts(commit_ts);
    return Call<FlashbackToVersionResponse>(request).error();
  }
};

TEST_F(FlashbackTest, RestoresItsRangeAndKeepsHistory) {
  for (const char* key : {"a", "changed", "deleted", "same", "z"}) Write(10, key, "old");
  for (const char* key : {"a", "changed", "inserted", "z"}) Write(30, key, "new");
  Write(30, "deleted", "");
  Call<PrewriteResponse>(Puts(40, {"locked"}));
  Call<PessimisticLockResponse>(LockOf(41, "in memory"));
  ASSERT_EQ(Prepare(20), "");
  EXPECT_TRUE(engine_.in_flashback);
  const int records = Entries(engine::Cf::kWrite);
  ASSERT_EQ(Finish(20), "");
  ASSERT_EQ(Finish(20), "");
  EXPECT_FALSE(engine_.in_flashback);
  EXPECT_EQ(Entries(engine::Cf::kWrite), records + 3);
  for (const char* key : {"changed", "deleted", "same"}) EXPECT_EQ(Get(110, key), "old") << key;
  for (const char* key : {"a", "z"}) EXPECT_EQ(Get(110, key), "new") << key;
  EXPECT_EQ(Get(110, "inserted"), "");
  EXPECT_EQ(Get(109, "changed"), "new");
  EXPECT_TRUE(Commit(40, 120, "locked").has_error());
  EXPECT_EQ(Call<PrewriteResponse>(Puts(130, {"in memory"})).errors_size(), 0);
}

TEST_F(FlashbackTest, LongValuesTakeSeveralEntries) {
  storage_.settings().max_write_bytes = 400'000;
  const std::string value(300'000, 'v');
  for (const char* key : {"c", "d", "e", "f", "g"}) {
    Write(10, key, value + key);
    Write(30, key, "new");
  }
  ASSERT_EQ(Prepare(20), "");
  ASSERT_EQ(Finish(20), "");
  for (const char* key : {"c", "d", "e", "f", "g"})
    EXPECT_TRUE(Get(110, key) == value + key) << key;
}

TEST_F(FlashbackTest, WhatCannotSucceedFreezesNothing) {
  safe_points_ = SafePoints{.unified = 15};
  EXPECT_THAT(Prepare(14), HasSubstr("BelowGcSafePoint"));
  EXPECT_THAT(Prepare(0), HasSubstr("InvalidTxnTso"));
  EXPECT_THAT(Prepare(100), HasSubstr("InvalidTxnTso"));
  EXPECT_NE(Prepare(20, uint64_t{1} << 60), "");
  cluster_format_ = kRestoreFenceFormat - 1;
  EXPECT_THAT(Prepare(0, protocol::FenceToken(protocol::FenceKind::kRestore, 100)),
              HasSubstr("UpgradeIncomplete"));
  cluster_format_ = kFlashbackFormat - 1;
  EXPECT_THAT(Prepare(20), HasSubstr("UpgradeIncomplete"));
  EXPECT_FALSE(engine_.in_flashback);
}

TEST_F(FlashbackTest, ACommitTimestampThatIsTooOldCanBeReplaced) {
  Write(115, "c", "new");
  ASSERT_EQ(Prepare(20), "");
  EXPECT_THAT(Finish(20), HasSubstr("InvalidTxnTso"));
  EXPECT_TRUE(engine_.in_flashback);
  EXPECT_EQ(Finish(20, 120), "");
  EXPECT_EQ(Get(120, "c"), "");
}

TEST_F(FlashbackTest, OneThatGcHasOvertakenCanBeAbandoned) {
  Write(30, "c", "new");
  ASSERT_EQ(Prepare(20), "");
  safe_points_ = SafePoints{.unified = 105};
  engine_.NextTerm();
  EXPECT_THAT(Finish(20), HasSubstr("BelowGcSafePoint"));
  EXPECT_EQ(Finish(100), "");
  EXPECT_FALSE(engine_.in_flashback);
  EXPECT_EQ(Get(120, "c"), "new");
}

TEST_F(FlashbackTest, DoesNotRestoreAPartOfATransaction) {
  Call<PrewriteResponse>(Puts(10, {"primary", "secondary"}));
  ASSERT_FALSE(Commit(10, 15, "primary").has_error());
  EXPECT_THAT(Prepare(20), HasSubstr("transaction 10 still has locks"));
  ASSERT_FALSE(Commit(10, 15, "secondary").has_error());
  Send<PrepareFlashbackToVersionResponse>(To<PrepareFlashbackToVersionRequest>(20));
  EXPECT_TRUE(engine_.in_flashback);
}

TEST_F(FlashbackTest, SaysWhenItCutsATransactionInTheHistoryThatItUndoes) {
  Call<PrewriteResponse>(Puts(25, {"never committed"}));
  Call<PrewriteResponse>(Puts(30, {"primary", "secondary"}));
  ASSERT_FALSE(Commit(30, 35, "primary").has_error());
  ASSERT_EQ(Prepare(20), "");
  EXPECT_THAT(server_log_, HasSubstr("start_ts=30"));
  ASSERT_EQ(Finish(20), "");
  for (const char* key : {"primary", "secondary"}) EXPECT_EQ(Get(110, key), "") << key;
}

}  // namespace
}  // namespace tikv::server::txn_testing
