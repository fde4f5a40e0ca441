// The worker and the safe point guard on one region in memory.
#include "server/storage/gc/gc_worker.h"

#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

constexpr char kBelow[] = "BelowGcSafePoint";

// A store that leads region 7, which has all keys.
class OneRegion : public RegionAdmin {
 public:
  void SplitRegion(const RequestHeader&, std::vector<std::string>,
                   Callback<SplitResult> done) override {
    std::move(done)({RegionError::FromMessage("not used")});
  }
  void ListRegions(Callback<std::vector<RegionId>> done) override {
    std::move(done)(std::vector<RegionId>{RegionId(7)});
  }
  void DescribeRegion(RegionId id, Callback<absl::StatusOr<RegionDetails>> done) override {
    RegionDetails details{.leader = metapb::Peer(), .is_leader = leads};
    details.region_local_state.mutable_region()->set_id(id.value);
    std::move(done)(std::move(details));
  }
  void RaftEntry(RegionId, uint64_t, Callback<absl::StatusOr<eraftpb::Entry>> done) override {
    std::move(done)(absl::NotFoundError("not used"));
  }

  bool leads = true;
  std::atomic<uint64_t> leaders_gained{0};
};

class GcWorkerTest : public TxnStorageTest {
 protected:
  GcWorkerTest() : TxnStorageTest(/*has_safe_points=*/true) { worker_.Start(); }

  void Collect(uint64_t safe_point) {
    safe_points_->unified = safe_point;
    scheduler_.RunFor(seconds(11));
  }
  static std::string InKeyspace(char id) { return {'x', 0, 0, id, 'k'}; }

  OneRegion regions_;
  GcWorker worker_{{&storage_,
                    &regions_,
                    &engine_,
                    machine_.clock(),
                    strand_.get(),
                    nullptr,
                    {},
                    &regions_.leaders_gained},
                   &metrics_};
};

TEST_F(GcWorkerTest, KeepsWhatTheSafePointSees) {
  const std::string large(300, 'v');
  for (const uint64_t ts : {10, 20, 40}) Write(ts, "replaced", large + std::to_string(ts));
  Write(10, "deleted", large);
  Write(20, "deleted", "");
  WriteLockRecord(40, "deleted");  // Its hint names the delete.
  Write(10, "locked", "v");
  WriteLockRecord(20, "locked");
  WriteLockRecord(40, "locked");
  Rollback(25, "rolled back");
  Rollback(30, "at the safe point");
  Collect(30);
  EXPECT_EQ(Entries(engine::Cf::kWrite), 6);
  EXPECT_EQ(Entries(engine::Cf::kDefault), 2);
  EXPECT_EQ(Get(30, "replaced"), large + "20");
  EXPECT_EQ(Get(50, "locked"), "v");
  EXPECT_TRUE(Call<GetResponse>(GetAt(50, "deleted")).not_found());
  EXPECT_TRUE(Call<PrewriteResponse>(Puts(30, {"at the safe point"})).errors(0).has_conflict());
  Collect(50);
  EXPECT_EQ(Entries(engine::Cf::kWrite), 2);
}

TEST_F(GcWorkerTest, LeavesRawKeysInTheWriteFamilyAlone) {
  engine::WriteBatch batch;
  for (const std::string& key :
       {std::string("raw"), std::string(9, 'r') + std::string(8, '\xff')}) {
    batch.Put(engine::Cf::kWrite, DataKey(key), "Delete me not");
  }
  ASSERT_TRUE(engine_.kv().Write(&batch).ok());
  Collect(50);
  EXPECT_EQ(Entries(engine::Cf::kWrite), 2);
}

TEST_F(GcWorkerTest, IsThrottledWithinOneKey) {
  const std::string key(7000, 'k');
  for (uint64_t ts = 10; ts <= 1000; ts += 10) Write(ts, key, "v");
  worker_.settings().max_write_bytes_per_sec = 7000;
  Collect(2000);
  scheduler_.RunFor(seconds(45));
  EXPECT_NEAR(Entries(engine::Cf::kWrite), 50, 10);
  scheduler_.RunFor(seconds(60));
  EXPECT_EQ(Entries(engine::Cf::kWrite), 1);
}

TEST_F(GcWorkerTest, TakesLargerBatchesWhenAPassDragsOn) {
  for (int i = 1000; i < 1600; ++i) Rollback(10, std::to_string(i) + std::string(900, 'k'));
  worker_.settings().batch_keys = 1;
  worker_.settings().max_write_bytes_per_sec = 1000;  // About one key.
  const int writes = engine_.writes;
  Collect(30);
  scheduler_.RunFor(seconds(30));
  EXPECT_EQ(engine_.writes - writes, 600 - Entries(engine::Cf::kWrite));
  scheduler_.RunFor(seconds(700));
  EXPECT_EQ(Entries(engine::Cf::kWrite), 0);
  EXPECT_LT(engine_.writes - writes, 200);
}

TEST_F(GcWorkerTest, FinishesARegionWhoseLeadItGainsAfterThePass) {
  Rollback(10, "a");
  regions_.leads = false;
  Collect(30);
  scheduler_.RunFor(seconds(60));
  EXPECT_EQ(Entries(engine::Cf::kWrite), 1);
  regions_.leads = true;
  ++regions_.leaders_gained;
  scheduler_.RunFor(seconds(11));
  EXPECT_EQ(Entries(engine::Cf::kWrite), 0);
}

TEST_F(GcWorkerTest, RepeatsAPassThatFailed) {
  worker_.settings().batch_keys = 1;
  for (const char* key : {"a", "b", "c"}) Rollback(10, key);
  engine_.loses_writes = true;
  Collect(30);
  engine_.loses_writes = false;
  const int writes = engine_.writes;
  scheduler_.RunFor(seconds(11));
  EXPECT_EQ(Entries(engine::Cf::kWrite), 0);
  EXPECT_EQ(engine_.writes, writes + 3);
}

TEST_F(GcWorkerTest, CollectsRecordsThatArriveBelowAnEarlierSafePoint) {
  Collect(30);
  Rollback(10, "rolled back late");
  for (const uint64_t ts : {12, 14}) {
    PlantRecord(ts, "ingested", WriteRecord{RecordType::kPut, ts - 1, "v"}.Encode());
  }
  ASSERT_EQ(Entries(engine::Cf::kWrite), 3);
  scheduler_.RunFor(GcWorker::kStartOverInterval + seconds(11));
  EXPECT_EQ(Entries(engine::Cf::kWrite), 1);
}

TEST_F(GcWorkerTest, EachKeyspaceFollowsItsSafePoint) {
  for (const char id : {0, 1, 2, 3}) {
    for (const uint64_t ts : {10, 20, 30}) Write(ts, InKeyspace(id), std::to_string(ts));
  }
  safe_points_->by_keyspace = {{1, 0}, {2, 35}};
  Collect(25);
  EXPECT_EQ(Entries(engine::Cf::kWrite), 2 + 3 + 1 + 2);
  EXPECT_EQ(Get(10, InKeyspace(1)), "10");
  EXPECT_EQ(Get(25, InKeyspace(3)), "20");
  EXPECT_THAT(Call<GetResponse>(GetAt(25, InKeyspace(2))).error().abort(), HasSubstr(kBelow));
  ScanRequest scan;
  scan.set_version(10);
  scan.set_limit(10);
  scan.set_start_key(InKeyspace(1).substr(0, 4));
  scan.set_end_key(InKeyspace(2).substr(0, 4));
  EXPECT_EQ(Call<ScanResponse>(scan).pairs(0).value(), "10");
  scan.set_end_key(InKeyspace(2));
  EXPECT_THAT(Call<ScanResponse>(scan).pairs(0).error().abort(), HasSubstr(kBelow));
}

TEST_F(GcWorkerTest, RefusesOldTransactions) {
  Write(10, "k", "v");
  Write(20, "k", "");
  Collect(30);
  BatchGetRequest batch;
  batch.set_version(29);
  batch.add_keys("k");
  EXPECT_THAT(Call<BatchGetResponse>(batch).error().abort(), HasSubstr(kBelow));
  EXPECT_TRUE(Call<GetResponse>(GetAt(30, "k")).not_found());
  // These would miss their conflict with the delete.
  EXPECT_THAT(Call<PrewriteResponse>(Puts(15, {"k"})).errors(0).abort(), HasSubstr(kBelow));
  EXPECT_THAT(Call<PessimisticLockResponse>(LockOf(15, "k")).errors(0).abort(), HasSubstr(kBelow));
  EXPECT_THAT(Call<FlushResponse>(FlushOf(15, 1, Put, "k", "v")).errors(0).abort(),
              HasSubstr(kBelow));
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
}

TEST_F(GcWorkerTest, NeverReportsACollectedCommitAsFailed) {
  Write(10, "kept", "v");
  Write(12, "replaced", "v");
  Write(20, "replaced", "w");
  Collect(30);
  PrewriteRequest kept = OnePc(Puts(9, {"kept"}));
  kept.mutable_context()->set_is_retry_request(true);
  EXPECT_EQ(Call<PrewriteResponse>(kept).one_pc_commit_ts(), 10u);
  PrewriteRequest prewrite = OnePc(Puts(11, {"replaced"}));
  prewrite.mutable_context()->set_is_retry_request(true);
  EXPECT_TRUE(Call<PrewriteResponse>(prewrite).region_error().has_undetermined_result());
  CommitRequest commit;
  commit.mutable_context()->set_is_retry_request(true);
  commit.set_start_version(11);
  commit.set_commit_version(12);
  commit.add_keys("replaced");
  EXPECT_TRUE(Call<CommitResponse>(commit).region_error().has_undetermined_result());
}

// The region is new to this store, which has not polled PD yet.
TEST_F(GcWorkerTest, ANewLeaderAsksPdBeforeItsFirstRead) {
  safe_points_ = absl::UnavailableError("no leader");
  EXPECT_TRUE(Call<GetResponse>(GetAt(20, "k")).region_error().has_max_timestamp_not_synced());
  EXPECT_TRUE(Call<GetResponse>(GetAt(kMaxTimestamp, "k")).not_found());
  safe_points_ = SafePoints{.unified = 30};
  EXPECT_THAT(Call<GetResponse>(GetAt(20, "k")).error().abort(), HasSubstr(kBelow));
  safe_points_ = absl::UnavailableError("no leader");
  EXPECT_TRUE(Call<GetResponse>(GetAt(30, "k")).not_found()) << "once is enough";
}

TEST(SafePointGuardTest, ARefreshDoesNotJoinACallThatIsUnderWay) {
  sim::Scheduler scheduler;
  sim::Machine machine(&scheduler, "store");
  const std::unique_ptr<Executor> strand = machine.NewStrand("all");
  std::vector<Callback<absl::StatusOr<SafePoints>>> calls;
  SafePointGuard guard([&](auto done) { calls.push_back(std::move(done)); }, machine.clock(),
                       strand.get());
  int refreshed = 0;
  for (int i = 0; i < 3; ++i) guard.Refresh([&](absl::Status) { ++refreshed; });
  scheduler.RunReady();
  std::move(calls.at(0))(SafePoints{.unified = 20, .by_keyspace = {{1, 5}}});
  scheduler.RunReady();
  EXPECT_EQ(refreshed, 1);
  std::move(calls.at(1))(SafePoints{.unified = 10});
  scheduler.RunReady();
  EXPECT_EQ(refreshed, 3);
  EXPECT_EQ(*guard.current(), (SafePoints{.unified = 20, .by_keyspace = {{1, 5}}}));
}

}  // namespace
}  // namespace tikv::server::txn_testing
