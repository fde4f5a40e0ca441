// What one client's timestamps and locks may do to the others: nothing.
#include "proto/extension_fields.h"
#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

constexpr uint64_t Ms(uint64_t ms) { return ms << 18; }

class CarelessClientTest : public TxnStorageTest {
 protected:
  // As a round of resolved timestamps does.
  void PdReaches(uint64_t ts) {
    pd_time_ = ts;
    storage_.SyncMaxTs([](const absl::StatusOr<uint64_t>&) {});
    scheduler_.RunReady();
  }
  // A two-phase prewrite of a client that retries its commit.
  void Prewrite(uint64_t start_ts, const std::string& key, const std::string& primary) {
    PrewriteRequest request = Puts(start_ts, {key});
    request.set_primary_lock(primary);
    request.set_min_commit_ts(start_ts + 1);
    request.set_lock_ttl(60'000);
    ASSERT_EQ(Call<PrewriteResponse>(request).errors_size(), 0);
  }
  static CheckTxnStatusRequest StatusOf(uint64_t start_ts, const std::string& primary) {
    CheckTxnStatusRequest request;
    request.set_lock_ts(start_ts);
    request.set_primary_key(primary);
    return request;
  }
  Action PushAsReader(uint64_t start_ts, const std::string& primary, uint64_t reader_ts) {
    CheckTxnStatusRequest request = StatusOf(start_ts, primary);
    request.set_caller_start_ts(reader_ts);
    return Call<CheckTxnStatusResponse>(request).action();
  }
  template <class Request>
  static Request Pushing(Request request, uint64_t ts, uint64_t cautious_ts = 0) {
    replicapb::PushFields push;
    push.set_push_ts(ts);
    push.set_cautious_push_ts(cautious_ts);
    Extend(&request, push);
    return request;
  }
  uint64_t PushAsPatrol(uint64_t start_ts, const std::string& primary, uint64_t ts,
                        uint64_t cautious_ts) {
    const auto response =
        Call<CheckTxnStatusResponse>(Pushing(StatusOf(start_ts, primary), ts, cautious_ts));
    return ExtensionOf<replicapb::PushFields>(response).push_ts();
  }
  static ResolveLockRequest SweepOf(uint64_t start_ts, uint64_t commit_ts) {
    ResolveLockRequest request;
    request.set_start_version(start_ts);
    request.set_commit_version(commit_ts);
    return request;
  }
  void PrewriteMany(uint64_t start_ts, const std::string& prefix) {
    std::vector<std::string> keys;
    for (int i = 0; i < 1000; ++i) keys.push_back(prefix + std::to_string(i));
    ASSERT_EQ(Call<PrewriteResponse>(Puts(start_ts, keys)).errors_size(), 0);
  }
};

TEST_F(CarelessClientTest, AReadAheadOfPdPutsNoCommitIntoTheFuture) {
  PdReaches(100);
  Call<PrewriteResponse>(OnePc(Puts(90, {"first"})));  // A new leader asks PD.
  Get(Ms(400), "a");
  ScanRequest scan;
  scan.set_version(Ms(400));
  scan.set_limit(1);
  pd_time_ = 120;
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(110, {"b"}))).one_pc_commit_ts(), 111u)
      << "another key needs no call to PD";
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(112, {"a"}))).one_pc_commit_ts(), 121u);
  Call<ScanResponse>(scan);
  pd_time_ = 140;
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(130, {"c"}))).one_pc_commit_ts(), 141u);
}

TEST_F(CarelessClientTest, ACommitLiesAboveARealReadThatAFalseOneHides) {
  PdReaches(100);
  Get(Ms(400), "a");
  Get(115, "a");
  pd_time_ = 120;
  EXPECT_EQ(Call<PrewriteResponse>(OnePc(Puts(110, {"a"}))).one_pc_commit_ts(), 121u);
}

TEST_F(CarelessClientTest, WithoutPdAnOvertakenCommitFallsBackIfItsClientCan) {
  Write(5, "z", "v");
  Get(115, "a");
  pd_time_.reset();
  PrewriteRequest request = OnePc(Puts(110, {"a"}));
  const auto refused = Send<PrewriteResponse>(request);
  scheduler_.RunFor(TimestampOracle::kPatience + seconds(1));
  EXPECT_TRUE(refused->value().region_error().has_max_timestamp_not_synced());
  request.set_max_commit_ts(Ms(2000));
  const auto locked = Send<PrewriteResponse>(request);
  scheduler_.RunFor(TimestampOracle::kPatience + seconds(1));
  EXPECT_EQ(locked->value().one_pc_commit_ts(), 0u);
  EXPECT_EQ(Entries(engine::Cf::kLock), 1);
}

TEST_F(CarelessClientTest, FairLockingDoesNotPassOnAFutureCommit) {
  PdReaches(100);
  Write(Ms(400), "a", "future");
  ASSERT_EQ(Call<PessimisticLockResponse>(LockOf(110, "a")).results(0).locked_with_conflict_ts(),
            Ms(400));
  PrewriteRequest request = OnePc(Puts(110, {"a"}));
  request.set_for_update_ts(Ms(400));
  request.set_min_commit_ts(Ms(400) + 1);
  request.add_pessimistic_actions(PrewriteRequest::DO_PESSIMISTIC_CHECK);
  request.add_for_update_ts_constraints()->set_expected_for_update_ts(Ms(400));
  EXPECT_TRUE(Call<PrewriteResponse>(request).region_error().has_max_timestamp_not_synced());
  pd_time_ = Ms(401);
  EXPECT_EQ(Call<PrewriteResponse>(request).one_pc_commit_ts(), Ms(401) + 1);
}

TEST_F(CarelessClientTest, AReaderAheadOfPdCannotKeepPushingACommit) {
  PdReaches(100);
  Prewrite(110, "a", "a");
  EXPECT_EQ(PushAsReader(110, "a", Ms(100)), MinCommitTSPushed);
  EXPECT_EQ(PushAsReader(110, "a", Ms(200)), NoAction);
  pd_time_ = Ms(150);
  EXPECT_EQ(PushAsReader(110, "a", Ms(150)), MinCommitTSPushed);
  EXPECT_FALSE(Commit(110, Ms(150) + 1, "a").has_error());
}

TEST_F(CarelessClientTest, NoCommitLandsBelowWhatWasClosedBeforeItsPrewrite) {
  PdReaches(100);
  ASSERT_EQ(Call<PrewriteResponse>(Puts(10, {"a"})).errors_size(), 0);
  EXPECT_EQ(Commit(10, 100, "a").error().commit_ts_expired().min_commit_ts(), 101u);
  EXPECT_EQ(Check(10, "a").lock_info().min_commit_ts(), 0u) << "readers still may not push it";
  EXPECT_FALSE(Commit(10, 101, "a").has_error());
}

TEST_F(CarelessClientTest, AFloorHidesALockOnlyFromStaleReadsAndClientsThatHaveAsked) {
  PdReaches(100);
  Prewrite(10, "a", "a");
  GetRequest read = GetAt(100, "a");
  EXPECT_TRUE(Call<GetResponse>(read).error().has_locked());
  read.mutable_context()->set_stale_read(true);
  EXPECT_TRUE(Call<GetResponse>(read).not_found());
  read.mutable_context()->set_stale_read(false);
  read.mutable_context()->add_committed_locks(10);
  EXPECT_TRUE(Call<GetResponse>(read).not_found());
}

TEST_F(CarelessClientTest, LocksHaveNoFloorBeforeTheClusterFormatDoes) {
  cluster_format_ = kLockCareFormat - 1;
  PdReaches(100);
  Write(20, "a", "v");
}

TEST_F(CarelessClientTest, ATimestampIsNotClosedOverAPrewriteInFlight) {
  PdReaches(5);
  engine_.hold_writes = true;
  const auto written = Send<PrewriteResponse>(Puts(10, {"a"}));
  PdReaches(100);
  EXPECT_EQ(storage_.Close(100), 10u);
  stale_read_ = true;
  const auto read = Send<GetResponse>(GetAt(100, "a"));
  EXPECT_FALSE(*read);
  engine_.ApplyHeld();
  scheduler_.RunReady();
  EXPECT_TRUE(read->value().error().has_locked());
  EXPECT_EQ(storage_.Close(100), 100u);
}

TEST_F(CarelessClientTest, AStaleReadAtTheLeaderSealsItsTimestamp) {
  Write(5, "z", "v");
  pd_time_ = 100;
  stale_read_ = true;
  Get(100, "a");
  Call<PrewriteResponse>(Puts(10, {"a"}));
  EXPECT_TRUE(Commit(10, 50, "a").error().has_commit_ts_expired());
}

TEST_F(CarelessClientTest, ASecondaryThatCameAfterTheCommitTimestampIsCommittedAboveItsFloor) {
  Prewrite(10, "a", "a");
  PdReaches(100);
  Prewrite(10, "b", "a");
  ASSERT_FALSE(Commit(10, 20, "a").has_error());
  EXPECT_TRUE(Commit(10, 20, "b").error().has_commit_ts_expired());
  EXPECT_FALSE(Call<ResolveLockResponse>(SweepOf(10, 20)).has_error());
  EXPECT_EQ(Get(100, "b"), "");
  EXPECT_EQ(Get(101, "b"), "v");
}

TEST_F(CarelessClientTest, ThePatrolPushesAClientThatMayNotRetryLessFar) {
  Prewrite(10, "retries", "retries");
  PrewriteRequest java = Puts(11, {"java"});
  java.set_min_commit_ts(11);
  java.set_lock_ttl(3'600'000);
  Call<PrewriteResponse>(java);
  Call<PrewriteResponse>(Puts(12, {"expired"}));
  pd_time_ = Ms(100);
  EXPECT_EQ(PushAsPatrol(10, "retries", Ms(90), Ms(50)), Ms(90));
  EXPECT_EQ(PushAsPatrol(11, "java", Ms(90), Ms(50)), Ms(50));
  EXPECT_EQ(PushAsPatrol(12, "expired", Ms(90), Ms(50)), Ms(90));
  EXPECT_EQ(PushAsReader(12, "expired", Ms(90)), MinCommitTSPushed);
  EXPECT_TRUE(Commit(10, Ms(90), "retries").error().has_commit_ts_expired());
  EXPECT_FALSE(Commit(11, Ms(60), "java").has_error());
}

TEST_F(CarelessClientTest, APushCoversAKeyThatIsLockedLater) {
  pd_time_ = 100;
  CheckSecondaryLocksRequest request;
  request.set_start_version(10);
  request.add_keys("a");
  EXPECT_TRUE(Call<CheckSecondaryLocksResponse>(Pushing(request, 90)).error().has_txn_not_found());
  Prewrite(10, "a", "a");
  EXPECT_TRUE(Commit(10, 90, "a").error().has_commit_ts_expired());
}

TEST_F(CarelessClientTest, APushHoldsForSecondariesBeforeItIsPassed) {
  Prewrite(10, "b", "a");
  const TxnId txn = TxnId::Of(10, "a");
  const std::vector<std::pair<TxnId, uint64_t>> pushes = {{txn, 90}};
  storage_.pushed().Update(pushes, machine_.clock()->Now());
  EXPECT_TRUE(Commit(10, 90, "b").error().has_commit_ts_expired());
  EXPECT_EQ(storage_.pushed().Limit(txn), 10u);
  storage_.pushed().Update({}, machine_.clock()->Now());
  EXPECT_EQ(storage_.pushed().Limit(txn), 90u);
  EXPECT_EQ(storage_.pushed().Limit(TxnId::Of(10, "other")), 10u);
  storage_.pushed().Update({}, machine_.clock()->Now() + 2 * PushedTransactions::kRetention);
  EXPECT_EQ(storage_.pushed().Limit(txn), 10u);
}

TEST_F(CarelessClientTest, AKeyIsNotPrewrittenAgainWithAnotherPrimary) {
  Prewrite(10, "b", "a");
  EXPECT_THAT(Call<PrewriteResponse>(Puts(10, {"b"})).errors(0).abort(),
              HasSubstr("PrimaryMismatch"));
  EXPECT_THAT(Call<PrewriteResponse>(Puts(0, {"c"})).errors(0).abort(), HasSubstr("InvalidTxnTso"));
}

TEST_F(CarelessClientTest, AReaderTellsTwoTransactionsWithOneStartApart) {
  Prewrite(10, "a2", "a1");
  Prewrite(10, "b2", "b1");
  const auto read = [&](const std::string& key) {
    GetRequest request = GetAt(20, key);
    request.mutable_context()->add_resolved_locks(10);
    replicapb::KnownLockFields known;
    known.add_resolved_primaries(TxnId::Of(10, "a1").primary_hash);
    Extend(request.mutable_context(), known);
    return Call<GetResponse>(request);
  };
  EXPECT_TRUE(read("a2").not_found());
  EXPECT_TRUE(read("b2").error().has_locked());
}

// client-go caches the outcome that it has learned for a start, and claims it for every such lock.
TEST_F(CarelessClientTest, AnOutcomeIsNotTakenForAnotherTransactionWithThatStart) {
  Prewrite(10, "b2", "b1");
  GetRequest ignoring = GetAt(20, "b2"), seeing = GetAt(20, "b2");
  ignoring.mutable_context()->add_resolved_locks(10);
  seeing.mutable_context()->add_committed_locks(10);
  EXPECT_TRUE(Call<GetResponse>(ignoring).not_found());
  EXPECT_EQ(Call<GetResponse>(seeing).value(), "v");

  ASSERT_EQ(Check(10, "a1").action(), LockNotExistRollback);
  for (const GetRequest& get : {ignoring, seeing}) {
    EXPECT_THAT(Call<GetResponse>(get).region_error().message(), HasSubstr("two transactions"));
  }
  for (const uint64_t commit_ts : {0, 15}) {
    ResolveLockRequest resolve = SweepOf(10, commit_ts);
    Send<ResolveLockResponse>(resolve);
    scheduler_.RunFor(seconds(1));
    resolve.add_keys("b2");
    EXPECT_TRUE(Call<ResolveLockResponse>(resolve).has_region_error());
  }
  EXPECT_EQ(Entries(engine::Cf::kLock), 1);

  ASSERT_FALSE(Commit(10, 15, "b2").has_error());
  ResolveLockRequest retried = SweepOf(10, 0);
  retried.add_keys("b2");
  EXPECT_EQ(Call<ResolveLockResponse>(retried).ByteSizeLong(), 0U);
  EXPECT_EQ(Call<GetResponse>(ignoring).value(), "v");
}

TEST_F(CarelessClientTest, ThePatrolShowsASharedStartAndLetsReadersPassIt) {
  Prewrite(10, "b2", "b1");
  GetRequest get = GetAt(20, "b2");
  get.mutable_context()->add_committed_locks(10);
  std::vector<std::pair<TxnId, uint64_t>> pushes = {{TxnId::Of(10, "elsewhere"), 30}};
  storage_.known().OnPatrol(pushes, {});
  EXPECT_TRUE(Call<GetResponse>(get).has_region_error());
  pushes.emplace_back(TxnId::Of(10, "b1"), 30);
  for (int round = 0; round < 2; ++round) storage_.known().OnPatrol(pushes, {});
  EXPECT_TRUE(Call<GetResponse>(get).not_found());
}

TEST_F(CarelessClientTest, ARefusedPrewriteCannotRollBackTheLockThatItMet) {
  Prewrite(10, "b2", "b1");
  ASSERT_EQ(Call<PrewriteResponse>(Puts(10, {"a", "b2"})).errors_size(), 1);
  BatchRollbackRequest rollback;
  rollback.set_start_version(10);
  rollback.add_keys("b2");
  EXPECT_THAT(Call<BatchRollbackResponse>(rollback).error().abort(), HasSubstr("PrimaryMismatch"));
  for (const char* primary : {"a", "b1"}) {
    EXPECT_EQ(Entries(engine::Cf::kLock), 1);
    BatchRollbackRequest named = rollback;
    AddPrimaryHash(&named, TxnId::Of(10, primary).primary_hash);
    EXPECT_FALSE(Call<BatchRollbackResponse>(named).has_error());
  }
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
}

TEST_F(CarelessClientTest, AnotherTransactionWithThatStartStopsNoRollback) {
  Prewrite(10, "b1", "b1");
  Check(10, "a1");
  Check(10, "b1");
  Prewrite(10, "b2", "b1");
  ASSERT_TRUE(storage_.known().shared_starts.Contains(10));
  for (const char* key : {"b1", "b2"}) Rollback(10, key);
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
}

TEST_F(CarelessClientTest, AnothersCommitIsNotTakenForAnEarlierAttempt) {
  for (const std::string& value : {std::string("v"), std::string(300, 'v')}) {
    const std::string key = "k" + std::to_string(value.size());
    Write(11, key, value);
    EXPECT_EQ(Call<PrewriteResponse>(Puts(10, {key}, value)).errors_size(), 0);
    for (const PrewriteRequest& other :
         {Puts(10, {key}, value + "2"), Puts(10, {key}, ""), Puts(10, {"b", key}, value)}) {
      const auto response = Call<PrewriteResponse>(OnePc(other));
      ASSERT_EQ(response.errors_size(), 1);
      EXPECT_TRUE(response.errors(0).has_conflict());
    }
    EXPECT_EQ(Get(20, key), value);
  }
}

TEST_F(CarelessClientTest, APessimisticTransactionMayChangeItsPrimary) {
  Call<PessimisticLockResponse>(LockOf(10, "old"));
  CheckTxnStatusRequest status = StatusOf(10, "old");
  status.set_resolving_pessimistic_lock(true);
  Call<CheckTxnStatusResponse>(status);
  Prewrite(10, "b2", "b1");
  EXPECT_FALSE(Call<ResolveLockResponse>(SweepOf(10, 0)).has_region_error());
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
}

TEST(SharedStartsTest, ForgetsOnlyWhatWasNotNotedForLong) {
  SharedStarts starts;
  starts.Enable();
  for (const uint64_t start_ts : {1, 2}) {
    EXPECT_FALSE(starts.Note({start_ts, 7}));
    EXPECT_TRUE(starts.Note({start_ts, 9}));
  }
  for (uint64_t start_ts = 3; start_ts < 3 * SharedStarts::kCapacity; ++start_ts) {
    ASSERT_FALSE(starts.Note({start_ts, 7}));
    if (start_ts % 1'000 == 0) starts.Note({1, 7});
  }
  EXPECT_TRUE(starts.Contains(1));
  EXPECT_FALSE(starts.Contains(2));
}

TEST_F(CarelessClientTest, ASweepTellsTwoTransactionsWithOneStartApart) {
  for (const bool large : {false, true}) {
    const uint64_t start_ts = large ? 20 : 10;
    const std::string careless = large ? "c" : "a", other = large ? "d" : "b";
    large ? PrewriteMany(start_ts, careless) : Prewrite(start_ts, careless + "0", careless + "0");
    Prewrite(start_ts, other + "2", other + "1");
    const int locks = Entries(engine::Cf::kLock);
    ResolveLockRequest sweep = SweepOf(start_ts, 0);
    const auto reply = Send<ResolveLockResponse>(sweep);
    EXPECT_FALSE(reply->has_value()) << "a client that meets the lock again must not spin";
    scheduler_.RunFor(seconds(1));
    EXPECT_EQ(reply->value().ByteSizeLong(), 0U);
    ResolveLockRequest for_gc;
    for_gc.add_txn_infos()->set_txn(start_ts);
    EXPECT_THAT(Call<ResolveLockResponse>(for_gc).region_error().message(),
                HasSubstr("two transactions"));
    EXPECT_EQ(Entries(engine::Cf::kLock), locks) << "the fate may be that of either";
    AddPrimaryHash(&sweep, TxnId::Of(start_ts, careless + "0").primary_hash);
    Call<ResolveLockResponse>(sweep);
    EXPECT_EQ(Entries(engine::Cf::kLock), 1);
    EXPECT_FALSE(Commit(start_ts, start_ts + 1, other + "2").has_error());
  }
}

TEST_F(CarelessClientTest, ASecondarysCommitDecidesNoOtherTransaction) {
  for (const char* key : {"a", "k"}) Prewrite(10, key, "a");
  for (const char* key : {"a", "k"}) ASSERT_FALSE(Commit(10, 11, key).has_error());
  EXPECT_EQ(Check(10, "a").commit_version(), 11u);
  EXPECT_TRUE(Check(10, "k").error().has_primary_mismatch());
  EXPECT_EQ(Check(10, "k").commit_version(), 0u);
  const auto as_primary = Call<PrewriteResponse>(Puts(10, {"k"}, Get(20, "k")));
  EXPECT_EQ(as_primary.errors_size(), 1) << "even with the same value";

  CheckTxnStatusRequest of_stale_lock;
  of_stale_lock.set_lock_ts(10);
  of_stale_lock.set_primary_key("k");
  of_stale_lock.set_verify_is_primary(true);
  of_stale_lock.set_resolving_pessimistic_lock(true);
  EXPECT_EQ(Call<CheckTxnStatusResponse>(of_stale_lock).commit_version(), 11u);
}

TEST_F(CarelessClientTest, LaterCallsJoinARunningSweep) {
  PrewriteMany(10, "a");
  engine_.hold_writes = true;
  std::vector<std::shared_ptr<std::optional<ResolveLockResponse>>> calls;
  for (int i = 0; i < 5; ++i) calls.push_back(Send<ResolveLockResponse>(SweepOf(10, 0)));
  while (!*calls[0]) {
    EXPECT_EQ(storage_.running(), 1u);
    engine_.ApplyHeld();
    scheduler_.RunReady();
  }
  for (const auto& call : calls) EXPECT_EQ(call->value().ByteSizeLong(), 0u);
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
}

TEST_F(CarelessClientTest, ASweepStopsWhenItsCallerLeavesAndTheNextOneTakesOver) {
  PrewriteMany(10, "a");
  for (const bool joined : {false, true}) {
    engine_.hold_writes = true;
    bool left = false;
    RequestTrace trace;
    trace.cancelled = [&] { return left; };
    std::optional<ResolveLockResponse> first;
    storage_.Run(
        {.region = region_, .trace = &trace},
        NewCommand(SweepOf(10, 0), Callback<ResolveLockResponse>([&](auto r) { first = r; })));
    scheduler_.RunReady();
    const auto second = joined ? Send<ResolveLockResponse>(SweepOf(10, 0)) : nullptr;
    left = true;
    engine_.hold_writes = false;
    engine_.ApplyHeld();
    scheduler_.RunReady();
    EXPECT_TRUE(first.value().region_error().has_server_is_busy());
    EXPECT_EQ(Entries(engine::Cf::kLock) == 0, joined);
    EXPECT_TRUE(!joined || second->has_value());
    EXPECT_EQ(storage_.running(), 0u);
  }
}

TEST_F(CarelessClientTest, AFlushedLockIsNotBornExpired) {
  PdReaches(Ms(60'000));
  FlushRequest flush = FlushOf(Ms(1'000), 1, Put, "a", "v");
  flush.set_lock_ttl(20'000);
  ASSERT_EQ(Call<FlushResponse>(flush).errors_size(), 0);
  EXPECT_EQ(Check(Ms(1'000), "a").lock_ttl(), 79'000u);
}

}  // namespace
}  // namespace tikv::server::txn_testing
