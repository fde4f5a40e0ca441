#include "pd/gc/keyspace_purger.h"

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/rpc/channel.h"
#include "pd/cluster/forced_records.h"
#include "pd/cluster/testing/tenants_fixture.h"
#include "proto/kvrpcpb_txn.pb.h"
#include "protocol/backup.h"
#include "protocol/pd_recovery.h"

namespace tikv::pd::cluster_testing {
namespace {

// Records the ranges that it deletes, in hex.
class DeletingStore : public rpc::Channel {
 public:
  DeletingStore() : Channel("s1:1") {}

  std::shared_ptr<rpc::ClientCall> Unary(std::string_view, std::string bytes, rpc::CallOptions,
                                         Callback<absl::StatusOr<std::string>> done) override {
    kvrpcpb::DeleteRangeRequest request;  // The raw one has the same fields.
    EXPECT_TRUE(request.ParseFromString(bytes));
    kvrpcpb::DeleteRangeResponse response;
    if (request.context().region_id() == busy_region) {
      response.mutable_region_error()->set_message("busy");
    } else {
      deleted.push_back(Hex(request.start_key()) + "-" + Hex(request.end_key()));
    }
    std::move(done)(response.SerializeAsString());
    return nullptr;
  }
  std::shared_ptr<rpc::ClientStream> OpenStream(std::string_view, rpc::CallOptions,
                                                std::unique_ptr<rpc::ClientStreamHandler>,
                                                rpc::StreamOptions) override {
    return nullptr;
  }

  uint64_t busy_region = 0;
  std::vector<std::string> deleted;
};

// Keyspace 1 is "a".  The second of two regions starts among its transactional keys.
class PurgerTest : public TenantsTest, public rpc::ChannelPool {
 protected:
  PurgerTest() {
    meta_.AddLeaderListener(&purger_);
    EXPECT_TRUE(Create("a").ok());
    const std::string middle = EncodeMemcomparable(*Unhex("7800000155"));
    ReportRange(1, "", middle);
    ReportRange(2, middle, "");
  }

  std::shared_ptr<rpc::Channel> Get(std::string_view) override { return store_; }

  absl::StatusOr<Keyspace> Create(const std::string& name, std::optional<uint64_t> id = {}) {
    const KeyspaceTable::ConfigChanges config = {{"gc_management_type", "keyspace_level"},
                                                 {"delete_after", "0"}};
    return AskFor<Keyspace>(
        [&](auto done) { cluster_->keyspaces().Create(name, config, id, std::move(done)); });
  }
  void Delete(uint32_t id, int64_t grace_s = 0) {
    cluster_->keyspaces().Delete(id, grace_s, [](const auto& k) { EXPECT_TRUE(k.ok()); });
    sim_.RunReady();
  }
  bool Undelete() {
    return AskFor<Keyspace>([&](auto done) { cluster_->keyspaces().Undelete(1, std::move(done)); })
        .ok();
  }
  KeyspaceTable Table() {
    return cluster_->Read([](const ClusterState& s) { return s.keyspaces; });
  }

  std::shared_ptr<DeletingStore> store_ = std::make_shared<DeletingStore>();
  KeyspacePurger purger_{cluster_.get(), this};
};

TEST_F(PurgerTest, WaitsForTheGracePeriodAndTheStores) {
  cluster_->keyspaces().NoteApiV2();
  Delete(1);
  sim_.RunFor(seconds(5));
  EXPECT_EQ(Table().DeletionOf(1)->waiting_for, "a confirmation from store 1");
  ASSERT_TRUE(Undelete());
  Delete(1, 30);
  Delete(1, 3'000);
  SyncFor(28);
  EXPECT_THAT(store_->deleted, testing::IsEmpty());
  SyncFor(10);
  EXPECT_THAT(store_->deleted, testing::ElementsAre("72000001-72000002", "78000001-7800000155",
                                                    "7800000155-78000002"));

  Reelect();
  SyncFor(1);
  EXPECT_THAT(restrictions_.closed_keyspaces(), testing::ElementsAre(1));
  EXPECT_FALSE(Create("b", 1).ok());
  EXPECT_EQ(Create("a")->id(), 2U);
}

TEST_F(PurgerTest, AQuickUndoNeedsItsOwnConfirmation) {
  cluster_->keyspaces().NoteApiV2();
  SyncFor(2);
  Delete(1, 30);
  SyncFor(1);
  ASSERT_TRUE(Undelete());
  EXPECT_FALSE(Access().ready);
  SyncFor(2);
  EXPECT_TRUE(Access().ready);
}

TEST_F(PurgerTest, AStuckPurgeHoldsUpNoOtherAndSurvivesAFailover) {
  cluster_->keyspaces().NoteApiV2();
  ASSERT_TRUE(Create("b").ok());
  ReportRange(2, EncodeMemcomparable(*Unhex("7800000155")), KeyspaceBounds(2)[2]);
  ReportRange(3, KeyspaceBounds(2)[2], "");
  store_->busy_region = 100'003;
  Delete(1);
  Delete(2);
  SyncFor(10);
  EXPECT_THAT(Table().purged_ids(), testing::ElementsAre(1));
  EXPECT_THAT(Table().DeletionOf(2)->waiting_for, testing::HasSubstr("busy"));
  Reelect();
  EXPECT_FALSE(Table().Undelete(2, 0).ok());
  store_->busy_region = 0;
  ReportRange(1, "", "");
  SyncFor(5);
  EXPECT_THAT(Table().purged_ids(), testing::ElementsAre(1, 2));
}

TEST_F(PurgerTest, NeitherAStateNorAConfigurationItemDeletesData) {
  cluster_->keyspaces().NoteApiV2();
  for (const auto state : {keyspacepb::DISABLED, keyspacepb::ARCHIVED, keyspacepb::TOMBSTONE}) {
    cluster_->keyspaces().SetState(1, state, [](const auto& k) { EXPECT_TRUE(k.ok()); });
    SyncFor(10);
    Reelect();
    EXPECT_THAT(restrictions_.closed_keyspaces(), testing::ElementsAre(1));
    EXPECT_TRUE(Table().deletions().empty() && store_->deleted.empty());
  }
}

TEST_F(PurgerTest, AForcedRecoveryCancelsADeletionThatMayHaveBeenUndone) {
  Delete(1, 5);
  const std::string order = cluster_->keys().KeyspaceDeletions() + "1";
  std::map<std::string, std::string> records = {{order, meta_.Value(order)}};
  PutBig64(&records[protocol::kClusterIdRecord], cluster_->cluster_id());
  for (const auto& [key, value] : ForcedRecords(records, 0, 1)) Commit(meta::Op::Put(key, value));
  Reelect();
  EXPECT_TRUE(absl::IsUnavailable(Put(Tenant("a")))) << "the store may have newer grants";
  SyncFor(20);
  EXPECT_TRUE(Undelete());
}

TEST_F(PurgerTest, UnderApiV1AKeyspaceOwnsNoKeys) {
  Delete(1);
  SyncFor(10);
  EXPECT_TRUE(Table().WasPurged("a"));
  EXPECT_TRUE(store_->deleted.empty() && restrictions_.closed_keyspaces().empty());
}

TEST_F(PurgerTest, NothingChangesWhileThePrimaryHandsOver) {
  cluster_->keyspaces().NoteApiV2();
  const auto item = [](std::string_view name) {
    return std::string(protocol::kBackupConfigPath).append(name);
  };
  Delete(1, 5);
  Commit(meta::Op::Put(item(protocol::kDemotionItem), R"({"phase":2})"));
  SyncFor(15);
  EXPECT_FALSE(Table().DeletionOf(1)->purging);
  EXPECT_FALSE(Undelete());
  EXPECT_FALSE(Create("b", 7).ok());
  EXPECT_THAT(Put(Tenant("app")).ToString(), testing::HasSubstr("a switchover is under way"));

  Commit(meta::Op::Put(item(protocol::kStandbyPositionItem), "0"));
  EXPECT_TRUE(Create("b", 7).ok());
  Commit(meta::Op::Delete(item(protocol::kStandbyPositionItem)));
  Commit(meta::Op::Put(item(protocol::kDemotionItem), R"({"phase":5})"));
  SyncFor(15);
  EXPECT_THAT(store_->deleted, testing::Not(testing::IsEmpty()));
}

TEST_F(PurgerTest, AStandbyOnlyGivesUpTheName) {
  cluster_->keyspaces().NoteApiV2();
  const auto key = std::string(protocol::kBackupConfigPath).append(protocol::kStandbyPositionItem);
  Commit(meta::Op::Put(key, "0"));
  Delete(1, 5);
  EXPECT_FALSE(Create("a", 7).ok());
  SyncFor(15);
  EXPECT_THAT(store_->deleted, testing::IsEmpty());
  EXPECT_TRUE(absl::IsAlreadyExists(Table().Create("a", {}, INT32_MAX).status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(Create("b").status()));
  ASSERT_TRUE(Create("a", 7).ok());
  Reelect();
  EXPECT_EQ(Table().ById(1)->name(), "a.1");

  Commit(meta::Op::Delete(key));
  ReportRange(1, "", "");
  SyncFor(10);
  EXPECT_THAT(Table().purged_ids(), testing::ElementsAre(1));
  EXPECT_EQ(Table().ByName("a")->id(), 7U);
}

}  // namespace
}  // namespace tikv::pd::cluster_testing
