// Where follower and stale reads go, and when they fall back to the leader.
#include "client/txn/stale_timestamps.h"
#include "client/txn/testing/scripted_cluster.h"

namespace tikv::client {
namespace {

class ReplicaReadTest : public ScriptedCluster {
 protected:
  ReplicaReadTest() { Configure({.labels = {{"zone", "z2"}}}); }

  void Configure(const ReplicaOptions& options) {
    PdAccess* const pd = this;
    driver_.replicas = &replicas_.emplace(options, pd, machine_.clock(), Random(1));
  }

  // The stores that the requests went to, each with its flag: "2 stale, 1".
  std::string Route(const std::string& description) const {
    std::string route;
    for (const StoreRequest& r : Sent(description)) {
      const kvrpcpb::Context& c = r.has_get() ? r.get().context() : r.scan().context();
      route += fmt::format("{}{}{}{}", route.empty() ? "" : ", ", c.peer().store_id(),
                           c.replica_read() ? " follower" : "", c.stale_read() ? " stale" : "");
    }
    return route;
  }

  std::string RouteOfGet(ReadMode mode) {
    ClearLog();
    AsyncSnapshot snapshot(&context_, NewTimestamp(), mode);
    EXPECT_TRUE(Wait<absl::StatusOr<std::optional<std::string>>>([&](auto done) {
                  snapshot.Get("a", done);
                }).ok());
    return Route("get a");
  }

  void Pass(Duration time) {
    Wait<bool>([&](auto done) { strand_->PostAfter(time, [done] { done(true); }); });
  }

  std::optional<ReplicaSelector> replicas_;
};

TEST_F(ReplicaReadTest, LabelsChooseTheReplica) {
  EXPECT_EQ(RouteOfGet(ReadMode::kLeader), "1");
  EXPECT_EQ(RouteOfGet(ReadMode::kFollower), "2 follower");
  EXPECT_EQ(RouteOfGet(ReadMode::kStale), "2 stale");
  Configure({.labels = {{"zone", "z1"}}});
  EXPECT_EQ(RouteOfGet(ReadMode::kFollower), "1");
  EXPECT_EQ(RouteOfGet(ReadMode::kStale), "1 stale");
  Configure({.labels = {{"zone", "elsewhere"}}});
  EXPECT_EQ(RouteOfGet(ReadMode::kFollower), "1");
}

TEST_F(ReplicaReadTest, WithoutLabelsReadsAreSpread) {
  Configure({});
  std::set<std::string> routes;
  for (int i = 0; i < 50; ++i) routes.insert(RouteOfGet(ReadMode::kFollower));
  EXPECT_THAT(routes, testing::ElementsAre("1", "2 follower", "3 follower"));
}

TEST_F(ReplicaReadTest, RegionErrorsFallBackForOneRead) {
  for (const std::string error :
       {"data_is_not_ready", "not_leader", "region_not_found", "epoch_not_match"}) {
    Once("get a", Reply("Get { region_error { " + error + " {} } }"));
    EXPECT_EQ(RouteOfGet(ReadMode::kStale), "2 stale, 1") << error;
  }
}

TEST_F(ReplicaReadTest, AFailedStoreIsAvoidedForAWhile) {
  for (const Answer& failure : {Lost(), Reply("Get { region_error { server_is_busy {} } }")}) {
    Once("get a", failure);
    EXPECT_EQ(RouteOfGet(ReadMode::kFollower), "2 follower, 1");
    EXPECT_EQ(RouteOfGet(ReadMode::kFollower), "1");
    Pass(ReplicaOptions().retry_after);
  }
}

TEST_F(ReplicaReadTest, TheReplicaIsTriedAgainIfTheLeaderIsDown) {
  Once("get a", Reply("Get { region_error { data_is_not_ready {} } }"));
  Once("get a", Lost());
  EXPECT_EQ(RouteOfGet(ReadMode::kStale), "2 stale, 1, 2 stale");
}

TEST_F(ReplicaReadTest, ALockSendsTheRetryToTheLeader) {
  const std::string locked = "{ error { locked { key: 'a' primary_lock: 'p' lock_version: 5 } } }";
  Always("status p", Reply("CheckTxnStatus { commit_version: 6 }"));
  Once("get a", Reply("Get " + locked));
  EXPECT_EQ(RouteOfGet(ReadMode::kStale), "2 stale, 1");

  Once("scan a..m", Reply("Scan " + locked));
  AsyncSnapshot snapshot(&context_, NewTimestamp(), ReadMode::kStale);
  EXPECT_TRUE(Wait<absl::StatusOr<std::vector<KeyValue>>>([&](auto done) {
                snapshot.Scan({"a", "z"}, 10, done);
              }).ok());
  EXPECT_EQ(Route("scan a..m"), "2 stale, 1");
  EXPECT_EQ(Route("scan m..z"), "2 stale");
  Settle();
}

TEST_F(ReplicaReadTest, TransactionsFollowTheClientUnlessTheyOverrideIt) {
  driver_.follower_reads = true;
  for (const TxnOptions& options : {TxnOptions{}, TxnOptions{.follower_reads = false}}) {
    const auto txn = Begin(options, {"b"});
    EXPECT_TRUE(Wait<absl::StatusOr<std::optional<std::string>>>([&](auto done) {
                  txn->Get("a", done);
                }).ok());
    EXPECT_TRUE(Commit(txn).ok());
  }
  EXPECT_EQ(Route("get a"), "2 follower, 1");
  EXPECT_EQ(Sent("prewrite b").at(0).prewrite().context().peer().store_id(), 1u);
}

TEST_F(ReplicaReadTest, StaleTimestampsRarelyAskPd) {
  StaleTimestamps stale(context_.timestamps, machine_.clock());
  const auto ago = [&](int64_t ms) {
    return Wait<absl::StatusOr<uint64_t>>(
        [&](auto done) { stale.Ago(std::chrono::milliseconds(ms), done); });
  };
  for (int i = 0; i < 10; ++i) {
    const uint64_t then = PhysicalMs(*ago(6'000));
    EXPECT_NEAR(static_cast<double>(PhysicalMs(NewTimestamp()) - then), 6'000, 2);
    Pass(std::chrono::seconds(1));
  }
  EXPECT_EQ(timestamps_fetched_, 4u);
  const uint64_t before = NewTimestamp();
  EXPECT_GT(*ago(0), before);
  EXPECT_TRUE(absl::IsInvalidArgument(ago(-1).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(ago(INT64_MAX).status()));
  for (const uint64_t ts : {uint64_t{0}, before, UINT64_MAX}) {
    EXPECT_EQ(Wait<absl::StatusOr<uint64_t>>([&](auto done) { stale.Check(ts, done); }).ok(),
              ts == before);
  }
}

TEST_F(ReplicaReadTest, BadOptionsAreRefused) {
  EXPECT_TRUE(CheckReplicaOptions({}).ok());
  EXPECT_FALSE(CheckReplicaOptions({.labels = {{"zone", ""}}}).ok());
  EXPECT_FALSE(CheckReplicaOptions({.timeout = std::chrono::milliseconds(0)}).ok());
  EXPECT_FALSE(CheckReplicaOptions({.retry_after = std::chrono::milliseconds::max()}).ok());
}

}  // namespace
}  // namespace tikv::client
