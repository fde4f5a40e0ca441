// What the conformance suite cannot bring about from outside: races, lost leadership, a PD that is
// away, garbage.
#include "server/storage/txn/txn_storage.h"

#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

TEST_F(TxnStorageTest, ReadersWaitOnlyForACommitUnderWayThatTheyMustSee) {
  engine_.hold_writes = true;
  const auto written = Send<PrewriteResponse>(OnePc(Puts(10, {"a"})));
  ScanRequest scan;
  scan.set_version(20);
  scan.set_limit(9);
  const auto scanned = Send<ScanResponse>(scan);
  const auto got = Send<GetResponse>(GetAt(20, "a"));
  EXPECT_EQ(Get(10, "a"), "");
  EXPECT_EQ(Get(20, "b"), "");
  region_ = RegionId(8);
  EXPECT_TRUE(*Send<ScanResponse>(scan)) << "not for another region";
  engine_.ApplyHeld();
  scheduler_.RunReady();
  EXPECT_EQ(written->value().one_pc_commit_ts(), 11);
  EXPECT_EQ(got->value().value(), "v");
  EXPECT_EQ(scanned->value().pairs_size(), 1);
  EXPECT_EQ(storage_.running(), 0);
}

TEST_F(TxnStorageTest, ANewLeaderCommitsAboveWhatOthersMayHaveRead) {
  Get(5, "a");
  pd_time_.reset();
  const auto early = Send<PrewriteResponse>(OnePc(Puts(10, {"a"})));
  scheduler_.RunFor(TimestampOracle::kPatience + seconds(1));
  EXPECT_TRUE(early->value().region_error().has_max_timestamp_not_synced());
  pd_time_ = 500;
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(10, {"a"}))).one_pc_commit_ts(), 501);
}

TEST_F(TxnStorageTest, NothingIsWrittenInAnotherTermThanItWasCheckedIn) {
  engine_.write_term = 7;
  EXPECT_TRUE(Call<PrewriteResponse>(Puts(10, {"a"})).region_error().has_not_leader());
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
}

TEST_F(TxnStorageTest, ATimestampFromTheFutureCountsOnlyOncePdHasReachedIt) {
  const uint64_t far = uint64_t{60'000} << 18;
  EXPECT_THAT(Call<GetResponse>(GetAt(far, "a")).error().abort(), HasSubstr("ahead of PD"));
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(10, {"a"}))).one_pc_commit_ts(), 11);
  pd_time_ = far;
  EXPECT_EQ(Get(far, "a"), "v");
}

TEST_F(TxnStorageTest, ARepeatOfWhatCommittedSucceedsWhateverCameSince) {
  PrewriteRequest request = OnePc(Puts(10, {"a", "b"}));
  request.mutable_mutations(0)->set_op(CheckNotExists);
  EXPECT_EQ(Call<PrewriteResponse>(request).one_pc_commit_ts(), 11);
  Write(20, "a", "other");
  Write(20, "b", "other");
  EXPECT_EQ(Call<PrewriteResponse>(request).one_pc_commit_ts(), 11);
}

TEST_F(TxnStorageTest, SoDoesARepeatOfAnAsyncCommitThatHasAllItsLocks) {
  PrewriteRequest request = Puts(10, {"a", "b"});
  request.set_use_async_commit(true);
  request.mutable_mutations(1)->set_op(CheckNotExists);
  EXPECT_EQ(Call<PrewriteResponse>(request).min_commit_ts(), 11);
  Call<PrewriteResponse>(Puts(20, {"b"}));
  EXPECT_EQ(Call<PrewriteResponse>(request).min_commit_ts(), 11);
}

TEST_F(TxnStorageTest, OnlyWritesThatMayCommitATransactionAreMarkedUndetermined) {
  Call<PrewriteResponse>(Puts(10, {"a"}));
  engine_.loses_writes = true;
  EXPECT_TRUE(Commit(10, 11, "a").region_error().has_undetermined_result());
  EXPECT_TRUE(
      Call<PrewriteResponse>(OnePc(Puts(20, {"b"}))).region_error().has_undetermined_result());
  EXPECT_FALSE(Call<PrewriteResponse>(Puts(20, {"b"})).region_error().has_undetermined_result());
}

TEST_F(TxnStorageTest, SurplusPessimisticActionsAreIgnoredAndMissingOnesRefused) {
  PrewriteRequest request = Puts(10, {"a", "b"});
  request.set_for_update_ts(10);
  request.add_pessimistic_actions(PrewriteRequest::SKIP_PESSIMISTIC_CHECK);
  EXPECT_THAT(Call<PrewriteResponse>(request).errors(0).abort(), HasSubstr("one action"));
  request.add_pessimistic_actions(PrewriteRequest::SKIP_PESSIMISTIC_CHECK);
  request.add_pessimistic_actions(PrewriteRequest::DO_PESSIMISTIC_CHECK);
  EXPECT_EQ(Call<PrewriteResponse>(request).errors_size(), 0);
  EXPECT_EQ(Entries(engine::Cf::kLock), 2);
}

TEST_F(TxnStorageTest, UncheckedWritesOfOneKeyDoNotCountPastPd) {
  pd_time_ = 30;
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(10, {"a"}))).one_pc_commit_ts(), 31);
  PrewriteRequest blind = OnePc(Puts(20, {"a"}));
  blind.set_for_update_ts(20);
  blind.add_pessimistic_actions(PrewriteRequest::SKIP_PESSIMISTIC_CHECK);
  EXPECT_TRUE(Call<PrewriteResponse>(blind).region_error().has_max_timestamp_not_synced());
  pd_time_ = 31;
  EXPECT_EQ(Call<PrewriteResponse>(blind).one_pc_commit_ts(), 32);
}

TEST_F(TxnStorageTest, ALeftOverLockOnThePrimaryDoesNotStopItsResolver) {
  PessimisticLockRequest left = LockOf(10, "a");
  left.set_primary_lock("earlier");
  Call<PessimisticLockResponse>(left);
  EXPECT_EQ(Check(10, "a").action(), LockNotExistRollback);
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
}

// Only a commit_ts that a store has picked can be another transaction's start_ts.
TEST_F(TxnStorageTest, ACommitInThePlaceOfARollbackKeepsThat) {
  PrewriteRequest prewrite = Puts(10, {"a"});
  prewrite.set_use_async_commit(true);
  ASSERT_EQ(Call<PrewriteResponse>(prewrite).min_commit_ts(), 11);
  EXPECT_EQ(Check(11, "a").action(), LockNotExistRollback);
  Commit(10, 11, "a");
  EXPECT_EQ(Get(11, "a"), "v");
  EXPECT_EQ(Call<PrewriteResponse>(Puts(11, {"a"})).errors_size(), 1);
}

TEST_F(TxnStorageTest, AOnePhaseCommitLeavesALaterRollbackInForce) {
  pd_time_ = 15;
  for (const bool locked : {false, true}) {
    const std::string key = locked ? "locked" : "free";
    const uint64_t start_ts = locked ? 20 : 10;
    PrewriteRequest prewrite = OnePc(Puts(start_ts, {key}));
    prewrite.set_skip_constraint_check(true);
    if (locked) {
      Call<PessimisticLockResponse>(LockOf(start_ts, key));
      prewrite.set_for_update_ts(start_ts);
      prewrite.add_pessimistic_actions(PrewriteRequest::DO_PESSIMISTIC_CHECK);
    }
    EXPECT_EQ(Check(start_ts + 1, key).action(), LockNotExistRollback);
    const uint64_t commit_ts = Call<PrewriteResponse>(prewrite).one_pc_commit_ts();
    ASSERT_GT(commit_ts, start_ts);
    EXPECT_EQ(Get(commit_ts, key), "v");
    const auto late = Call<PrewriteResponse>(Puts(start_ts + 1, {key}));
    ASSERT_EQ(late.errors_size(), 1) << key;
    EXPECT_EQ(late.errors(0).conflict().reason(), kvrpcpb::WriteConflict::SelfRolledBack) << key;
  }
}

TEST_F(TxnStorageTest, ALiveLockWithoutTtlIsNotToldAsRolledBack) {
  Call<PrewriteResponse>(Puts(10, {"a"}));
  EXPECT_GT(Check(10, "a").lock_ttl(), 0);
}

TEST_F(TxnStorageTest, TheOldestWaiterGetsTheLockAndTheOtherWaitsOn) {
  Call<PessimisticLockResponse>(LockOf(10, "a"));
  const auto young = Send<PessimisticLockResponse>(LockOf(30, "a"));
  const auto old = Send<PessimisticLockResponse>(LockOf(20, "a"));
  Rollback(10, "a");
  EXPECT_EQ(old->value().errors_size(), 0);
  scheduler_.RunFor(milliseconds(990));
  EXPECT_FALSE(*young);
  scheduler_.RunFor(milliseconds(20));
  EXPECT_EQ(young->value().errors(0).locked().lock_version(), 20);
}

TEST_F(TxnStorageTest, SmallRequestsMakeNoHugeWritesOrReplies) {
  storage_.settings().max_write_bytes = 20'000;
  PrewriteRequest request = Puts(10, {"a", "b", "c"});
  request.set_primary_lock(std::string(8'000, 'p'));
  EXPECT_TRUE(Call<PrewriteResponse>(request).region_error().has_raft_entry_too_large());
  request.set_primary_lock(std::string(9'000, 'p'));
  EXPECT_THAT(Call<PrewriteResponse>(request).errors(0).abort(), HasSubstr("KeyTooLarge"));
  request = Puts(10, {"a"});
  request.set_use_async_commit(true);
  for (int i = 0; i < 140'000; ++i) request.add_secondaries();
  EXPECT_THAT(Call<PrewriteResponse>(request).errors(0).abort(), HasSubstr("async commit of more"));
  storage_.settings().max_write_bytes = 1 << 20;
  Write(20, "a", std::string(400'000, 'v'));
  BatchGetRequest many;
  many.set_version(20);
  for (int i = 0; i < 3; ++i) many.add_keys("a");
  EXPECT_THAT(Call<BatchGetResponse>(many).error().abort(), HasSubstr("ResultTooLarge"));
}

TEST_F(TxnStorageTest, RollbacksOfAnOptimisticPrimaryDoNotPileUp) {
  Write(5, "a", "kept");
  Check(9, "a");  // A resolver's decision stays.
  for (uint64_t ts = 10; ts < 110; ++ts) {
    ASSERT_EQ(Call<PrewriteResponse>(Puts(ts, {"a"})).errors_size(), 0);
    Rollback(ts, "a");
  }
  EXPECT_EQ(Entries(engine::Cf::kWrite), 2 + 16);
  EXPECT_TRUE(Call<PrewriteResponse>(Puts(10, {"a"})).errors(0).has_conflict());
  EXPECT_TRUE(Commit(10, 120, "a").has_error());
  EXPECT_EQ(Get(130, "a"), "kept");
}

TEST_F(TxnStorageTest, ARetriedPrewriteOfAnUnlockedKeyYieldsToCommitsButNotToRollbacks) {
  Write(20, "a", "other");
  for (const char* key : {"a", "b"}) Rollback(30, key);
  const auto retry = [&](const std::string& key) {
    PrewriteRequest request = Puts(10, {key});
    request.mutable_context()->set_is_retry_request(true);
    request.set_for_update_ts(10);
    request.add_pessimistic_actions(PrewriteRequest::SKIP_PESSIMISTIC_CHECK);
    return Call<PrewriteResponse>(request);
  };
  EXPECT_THAT(retry("a").errors(0).abort(), HasSubstr("PessimisticLockNotFound"));
  EXPECT_EQ(retry("b").errors_size(), 0);
}

TEST_F(TxnStorageTest, ReadsSkipLockRecords) {
  Write(10, "a", "v");
  for (const char* key : {"a", "never written"}) {
    // Written by a store that leaves no hints.
    PlantRecord(20, key, WriteRecord{.type = RecordType::kLock, .start_ts = 19}.Encode());
    Rollback(25, key);
    for (const uint64_t ts : {30, 40, 50}) WriteLockRecord(ts, key);
    for (const uint64_t ts : {20, 40}) PlantRecord(ts, key, "unreadable");
  }
  for (const uint64_t ts : {30, 50}) {
    EXPECT_EQ(Get(ts, "a"), "v");
    EXPECT_TRUE(Call<GetResponse>(GetAt(ts, "never written")).not_found());
  }
  EXPECT_TRUE(Call<GetResponse>(GetAt(40, "a")).has_error()) << "a read that visits it fails";
}

TEST_F(TxnStorageTest, ALockRecordMayPointAtADeleteThatWasCollected) {
  Write(10, "a", "v");
  Write(20, "a", "");
  WriteLockRecord(40, "a");
  GCRequest request;
  request.set_safe_point(30);
  Call<GCResponse>(request);
  EXPECT_TRUE(Call<GetResponse>(GetAt(40, "a")).not_found());
  Write(50, "a", "again");
  WriteLockRecord(60, "a");
  EXPECT_EQ(Get(60, "a"), "again");
}

TEST_F(TxnStorageTest, DeleteRangeWithoutAnEndDeletesToTheLastKey) {
  for (const std::string& key : {std::string("a"), std::string("m"), std::string(7000, '\xff')}) {
    Write(10, key, std::string(300, 'v'));
  }
  DeleteRangeRequest request;
  request.set_start_key("m");
  EXPECT_FALSE(Call<DeleteRangeResponse>(request).has_region_error());
  EXPECT_EQ(Entries(engine::Cf::kWrite), 1);
  EXPECT_EQ(Entries(engine::Cf::kDefault), 1);
}

TEST_F(TxnStorageTest, DeleteRangeWaitsForAnAsyncCommit) {
  PrewriteRequest prewrite = Puts(10, {"a", "c"});
  prewrite.set_use_async_commit(true);
  prewrite.add_secondaries("c");
  const uint64_t commit_ts = Call<PrewriteResponse>(prewrite).min_commit_ts();
  DeleteRangeRequest request;
  request.set_start_key("b");
  EXPECT_TRUE(Call<DeleteRangeResponse>(request).region_error().has_server_is_busy());
  for (const char* key : {"a", "c"}) EXPECT_FALSE(Commit(10, commit_ts, key).has_error());
  EXPECT_FALSE(Call<DeleteRangeResponse>(request).has_region_error());
}

TEST_F(TxnStorageTest, DeleteRangeKeepsThePrimaryOfAnUnfinishedCommit) {
  engine_.NextTerm(scheduler_.Now());
  Callback<absl::StatusOr<std::set<uint64_t>>> census;
  storage_.deletions().SetCensus([&](auto done) { census = std::move(done); });
  Call<PrewriteResponse>(Puts(10, {"a", "z"}));
  ASSERT_FALSE(Commit(10, 15, "a").has_error());
  DeleteRangeRequest request;
  request.set_end_key("m");
  for (const uint64_t locking : {10, 20}) {
    const auto reply = Send<DeleteRangeResponse>(request);
    EXPECT_TRUE(Call<PrewriteResponse>(Puts(20, {"b"})).region_error().has_server_is_busy());
    EXPECT_FALSE(Call<PrewriteResponse>(Puts(20, {"m"})).has_region_error());
    std::exchange(census, nullptr)(std::set{locking});
    scheduler_.RunReady();
    EXPECT_EQ(reply->value().has_region_error(), locking == 10);
    EXPECT_EQ(Entries(engine::Cf::kWrite), locking == 10 ? 1 : 0);
  }
  EXPECT_FALSE(Call<PrewriteResponse>(Puts(30, {"b"})).has_region_error());
}

TEST_F(TxnStorageTest, NoCommitFollowsTheClearingOfAFencedRange) {
  engine_.NextTerm(scheduler_.Now());
  storage_.deletions().SetCensus([](auto) { FAIL() << "a restore needs no census"; });
  Call<PrewriteResponse>(Puts(10, {"a"}));
  engine_.hold_writes = true;
  storage_.Run({.region = region_, .flashback_ts = 1},
               NewCommand(DeleteRangeRequest(), Callback<DeleteRangeResponse>([](const auto&) {})));
  scheduler_.RunReady();
  ResolveLockRequest resolve;
  resolve.set_start_version(10);
  resolve.set_commit_version(15);
  Send<ResolveLockResponse>(resolve);
  engine_.ApplyHeld();
  scheduler_.RunReady();
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
  EXPECT_EQ(Entries(engine::Cf::kWrite), 0);
}

TEST_F(TxnStorageTest, DeleteRangeSparesRawKeys) {
  for (const char* key : {"b", "d1", "d2", "f"}) Write(10, key, std::string(300, 'v'));
  engine::WriteBatch raw;
  Call<PrewriteResponse>(Puts(20, {"d3"}));
  const auto families = {engine::Cf::kDefault, engine::Cf::kLock, engine::Cf::kWrite};
  for (const engine::Cf cf : families) {
    for (const char* key : {"c", "cc", "e", "g"}) raw.Put(cf, DataKey(key), "raw");
  }
  ASSERT_TRUE(engine_.kv().Write(&raw).ok());
  DeleteRangeRequest request;
  request.set_start_key("a");
  request.set_end_key("z");
  EXPECT_FALSE(Call<DeleteRangeResponse>(request).has_region_error());
  for (const engine::Cf cf : families) {
    EXPECT_EQ(Entries(cf), 4);
    engine::PinnedValue value;
    EXPECT_TRUE(engine_.kv().Get(cf, DataKey("e"), &value).value_or(false));
  }
}

TEST_F(TxnStorageTest, ALongValueWaitsForARawRangeDeletion) {
  DeletionGate& gate = reads_.deletion_gate();
  DeletionGate::Pass deleting = gate.Enter(region_, DeletionGate::kDeletion);
  Write(10, "short", "v");
  const auto reply = Send<PrewriteResponse>(Puts(20, {"long"}, std::string(300, 'v')));
  scheduler_.RunFor(milliseconds(10));
  EXPECT_FALSE(reply->has_value());
  EXPECT_TRUE(gate.Has(region_, DeletionGate::kValues));
  deleting.reset();
  scheduler_.RunFor(milliseconds(10));
  EXPECT_EQ(reply->value().errors_size(), 0);
  EXPECT_EQ(Entries(engine::Cf::kDefault), 1);
  EXPECT_FALSE(gate.Has(region_, DeletionGate::kValues));
}

TEST_F(TxnStorageTest, AWaitChainCarriesTheTagsOfItsRequests) {
  Call<PessimisticLockResponse>(LockOf(10, "a"));
  Call<PessimisticLockResponse>(LockOf(20, "b"));
  const auto wait = [&](uint64_t start_ts, const std::string& key) {
    PessimisticLockRequest request = LockOf(start_ts, key);
    request.mutable_context()->set_resource_group_tag("wants " + key);
    return Send<PessimisticLockResponse>(request);
  };
  wait(10, "b");
  const auto chain = wait(20, "a")->value().errors(0).deadlock().wait_chain();
  ASSERT_EQ(chain.size(), 2);
  EXPECT_EQ(chain[0].resource_group_tag(), "wants b");
  EXPECT_EQ(chain[1].resource_group_tag(), "wants a");
  scheduler_.RunFor(seconds(2));  // The other wait ends.
}

TEST_F(TxnStorageTest, TheSecondariesOfATwoPhaseCommitAreNotCounted) {
  PrewriteRequest request = Puts(10, {"a"});
  for (int i = 0; i < 140'000; ++i) request.add_secondaries();
  EXPECT_EQ(Call<PrewriteResponse>(request).errors_size(), 0);
}

TEST_F(TxnStorageTest, ABatchGetTakesMoreKeysThanALock) {
  BatchGetRequest get;
  PessimisticLockRequest lock;
  for (size_t i = 0; i <= TxnStorage::kMaxLockedKeys; ++i) {
    get.add_keys("a");
    lock.add_mutations();
  }
  EXPECT_FALSE(Call<BatchGetResponse>(get).has_error());
  EXPECT_THAT(Call<PessimisticLockResponse>(lock).errors(0).abort(), HasSubstr("TooManyKeys"));
}

// Its secondaries could never be resolved otherwise.
TEST_F(TxnStorageTest, APrimaryThatIsTooLongToLockCanBeRolledBack) {
  const std::string primary(8'000, 'p');
  PrewriteRequest secondary = Puts(10, {"a"});
  secondary.set_primary_lock(primary);
  ASSERT_EQ(Call<PrewriteResponse>(secondary).errors_size(), 0);
  ASSERT_EQ(Call<PrewriteResponse>(Puts(10, {primary})).errors_size(), 1);
  EXPECT_EQ(Check(10, primary).action(), LockNotExistRollback);
  Rollback(10, primary);
}

TEST_F(TxnStorageTest, TheLargestSignedTimestampExpiresALock) {
  Call<PrewriteResponse>(Puts(10, {"a"}));
  CheckTxnStatusRequest request;
  request.set_lock_ts(10);
  request.set_primary_key("a");
  request.set_current_ts(INT64_MAX);
  EXPECT_EQ(Call<CheckTxnStatusResponse>(request).action(), TTLExpireRollback);
}

TEST_F(TxnStorageTest, ScansPassOverManyVersionsAndOverRawKeys) {
  for (uint64_t ts = 10; ts <= 300; ts += 10) {
    for (const char* key : {"a", "b", "c"}) Write(ts, key, key + std::to_string(ts));
  }
  engine::WriteBatch raw;
  for (const engine::Cf cf : engine::kDataCfs) raw.Put(cf, "zbb", "raw");
  ASSERT_TRUE(engine_.kv().Write(&raw).ok());
  for (const bool reverse : {false, true}) {
    ScanRequest scan;
    scan.set_version(155);
    scan.set_limit(9);
    scan.set_reverse(reverse);
    const auto reply = Call<ScanResponse>(scan);
    std::string values;
    for (const KvPair& pair : reply.pairs()) values += pair.value();
    EXPECT_EQ(values, reverse ? "c150b150a150" : "a150b150c150");
  }
}

TEST_F(TxnStorageTest, GarbageGoesAndWhatTheSafePointSeesStays) {
  const std::string large(300, 'x');
  for (const uint64_t ts : {10, 20, 40}) Write(ts, "a", large + std::to_string(ts));
  Rollback(25, "a");
  Write(10, "b", large);
  Write(20, "b", "");
  GCRequest request;
  request.set_safe_point(30);
  Call<GCResponse>(request);
  EXPECT_EQ(Get(30, "a"), large + "20");
  EXPECT_EQ(Get(40, "a"), large + "40");
  EXPECT_EQ(Entries(engine::Cf::kWrite), 2);
  EXPECT_EQ(Entries(engine::Cf::kDefault), 2);
}

TEST_F(TxnStorageTest, ADeletedKeyIsNotBackBetweenTwoBatchesOfGarbage) {
  const std::string key(7000, 'k');
  for (uint64_t ts = 10; ts <= 300; ts += 10) Write(ts, key, ts < 300 ? "v" : "");
  engine_.hold_writes = true;
  GCRequest request;
  request.set_safe_point(300);
  int batches = 0;
  for (const auto done = Send<GCResponse>(request); !*done; ++batches) {
    engine_.ApplyHeld();
    EXPECT_EQ(Get(300, key), "");
  }
  EXPECT_GT(batches, 2);
  EXPECT_EQ(Entries(engine::Cf::kWrite), 0);
}

}  // namespace

TEST_F(TxnStorageTest, WithoutALeaseOnlyAReplicatedWriteSkipsTheReadIndex) {
  engine_.lease = false;
  EXPECT_EQ(Call<PrewriteResponse>(Puts(10, {"a"})).errors_size(), 0);
  EXPECT_TRUE(engine_.last_read.for_write);

  EXPECT_TRUE(Call<PrewriteResponse>(Puts(20, {"a"})).errors(0).has_locked());
  EXPECT_FALSE(engine_.last_read.for_write);
  EXPECT_EQ(Call<PrewriteResponse>(Puts(10, {"a"})).errors_size(), 0);  // Writes nothing.
  EXPECT_FALSE(engine_.last_read.for_write);

  Call<PessimisticLockResponse>(LockOf(30, "b"));
  EXPECT_EQ(Entries(engine::Cf::kLock), 2);
}

TEST_F(TxnStorageTest, OneTimestampServesAllLeadershipsThatBeganBeforeIt) {
  const MonotonicTime elected = machine_.clock()->Now();
  scheduler_.RunFor(milliseconds(1));
  pd_time_ = 100;
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(10, {"a"}))).one_pc_commit_ts(), 101U);
  pd_time_ = 200;
  engine_.NextTerm(elected);
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(11, {"b"}))).one_pc_commit_ts(), 101U);
  engine_.NextTerm(machine_.clock()->Now());
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(12, {"c"}))).one_pc_commit_ts(), 201U);
}

}  // namespace tikv::server::txn_testing
