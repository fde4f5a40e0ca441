#include "pd/service/http/api.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/metrics/metrics.h"
#include "lib/sim/scheduler.h"
#include "pd/cluster/testing/fake_meta_store.h"
#include "pd/tso/tso.h"
#include "proto/extensions.pb.h"

namespace tikv::pd {
namespace {

std::optional<Json> BodyOf(std::string text, http::Response* answer) {
  auto sink = std::make_shared<http::Response>(http::Response{.status = 0});
  http::Request request;
  request.body = std::move(text);
  std::optional<Json> body;
  {
    HttpCall call(std::move(request),
                  http::Responder([sink](http::Response r) { *sink = std::move(r); }));
    body = call.Body();
    if (body) call.Plain("", 200);
  }
  *answer = *sink;
  return body;
}

TEST(HttpCallTest, TakesJsonOfSaneDepthOnly) {
  http::Response answer;
  auto body = BodyOf(R"({"a":[{"b":1},[2]]})", &answer);
  ASSERT_TRUE(body.has_value());
  EXPECT_EQ(body->dump(), R"({"a":[{"b":1},[2]]})");

  EXPECT_FALSE(BodyOf("{\"a\":", &answer).has_value());
  EXPECT_EQ(answer.status, 400);

  // Whole, and cut off: neither may exhaust the stack.
  const std::string open(400'000, '['), close(400'000, ']');
  EXPECT_FALSE(BodyOf("{\"a\":" + open + close + "}", &answer).has_value());
  EXPECT_EQ(answer.status, 400);
  EXPECT_FALSE(BodyOf(open, &answer).has_value());
  EXPECT_EQ(answer.status, 400);
}

TEST(HttpCallTest, AnErrorDeclaresItsReason) {
  http::Response answer;
  HttpCall({}, http::Responder([&answer](http::Response r) { answer = std::move(r); }))
      .Error(protocol::WithReason(protocol::Reasons::TEMPORARY, absl::UnavailableError("not yet")));
  EXPECT_EQ(answer.status, 503);
  EXPECT_EQ(http::FindHeader(answer.headers, protocol::kReasonHeader), "TEMPORARY");
}

// The leader answers "Expect" with a 100 of its own, which the client would get as the reply.
TEST(ApiTest, AFollowerKeepsWhatIsOfItsOwnConnection) {
  const http::Headers received = {{"host", "pd-1:2379"},
                                  {"expect", "100-continue"},
                                  {"Content-Length", "9"},
                                  {"Connection", "close"},
                                  {"Accept", "*/*"}};
  EXPECT_EQ(HeadersToForward(received), (http::Headers{{"Accept", "*/*"}}));
}

struct FixedTso : tso::Tso {
  absl::StatusOr<tso::Timestamp> Allocate(uint32_t) override { return next; }
  void Reset(uint64_t, int64_t, Callback<absl::Status> done) override {
    std::move(done)(absl::UnimplementedError("not used"));
  }
  bool IsServing() const override { return true; }
  tso::Timestamp next;
};

// Every store leads region 2 and could spare a voter, but its first calls may fail.
struct FlakyStores : rpc::ChannelPool, rpc::Channel {
  FlakyStores() : Channel("") {}
  std::shared_ptr<Channel> Get(std::string_view) override {
    return {std::shared_ptr<void>(), this};
  }
  std::shared_ptr<rpc::ClientCall> Unary(std::string_view, std::string, rpc::CallOptions,
                                         Callback<absl::StatusOr<std::string>> done) override {
    replicapb::LeaderViewsResponse views;
    replicapb::LeaderView* view = views.add_regions();
    view->set_region_id(2);
    replicapb::VoterSet* voters = view->add_voter_sets();
    for (const uint64_t store : {1, 4, 5}) voters->add_stores(store);
    if (failures-- > 0) {
      std::move(done)(absl::UnavailableError("connection reset"));
    } else {
      std::move(done)(views.SerializeAsString());
    }
    return nullptr;
  }
  std::shared_ptr<rpc::ClientStream> OpenStream(std::string_view, rpc::CallOptions,
                                                std::unique_ptr<rpc::ClientStreamHandler>,
                                                rpc::StreamOptions) override {
    return nullptr;
  }
  int failures = 0;
};

// All routes of a member that leads.
class RoutesTest : public testing::Test {
 protected:
  RoutesTest() {
    host_.clock = machine_.clock();
    host_.meta = &meta_;
    host_.tso = &tso_;
    host_.executor = strand_.get();
    host_.pool = strand_.get();
    cluster_ = std::make_unique<Cluster>(host_, nullptr);
    meta_.AddLeaderListener(cluster_.get());
    sim_.RunReady();
    HttpContext context;
    context.cluster = cluster_.get();
    context.channels = &stores_;
    context.set_log_level = [this](const std::string& level) { log_level_ = level; };
    services_ = RegisterHttpRoutes(context, &router_);
  }

  http::Response Ask(const std::string& method, const std::string& target, std::string body = "") {
    auto sink = std::make_shared<http::Response>(http::Response{.status = 0});
    http::Request request;
    request.method = method;
    request.target = target;
    request.body = std::move(body);
    router_.Route(std::move(request),
                  http::Responder([sink](http::Response r) { *sink = std::move(r); }));
    sim_.RunReady();
    return *sink;
  }
  // As any client of etcd's may.
  void Store(const std::string& key, const std::string& value) {
    meta::Txn txn;
    txn.then = {meta::Op::Put(key, value)};
    meta_.Commit(std::move(txn), [](absl::StatusOr<meta::TxnResult>) {});
  }
  void Bootstrap() {
    metapb::Store store;
    store.set_id(1);
    store.set_address("s1:1");
    store.set_version("8.5.0");
    metapb::Region region;
    region.set_id(2);
    region.add_peers()->set_id(3);
    region.mutable_peers(0)->set_store_id(1);
    cluster_->bootstrapper().Run(store, region, [](absl::Status s) { EXPECT_TRUE(s.ok()) << s; });
    sim_.RunReady();
  }

  // Store 1 leads the only region.
  void ReportFirstRegion() {
    pdpb::RegionHeartbeatRequest report;
    report.mutable_region()->set_id(2);
    report.mutable_leader()->set_id(3);
    report.mutable_leader()->set_store_id(1);
    *report.mutable_region()->add_peers() = report.leader();
    ASSERT_EQ(cluster_->heartbeats().FromRegion(&report, nullptr).rejection, "");
  }
  Json Read(const std::string& path) { return Json::parse(Ask("GET", "/pd/api/v1/" + path).body); }

  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "pd"};
  FakeMetaStore meta_{42};
  FixedTso tso_;
  FlakyStores stores_;
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("pd");
  Host host_;
  std::unique_ptr<Cluster> cluster_;
  http::Router router_;
  std::unique_ptr<Api> services_;
  std::string log_level_;
};

TEST_F(RoutesTest, AReadThatOutlastsTheLeadershipIsAnsweredInTheNextTerm) {
  Bootstrap();
  meta_.Hold();
  Ask("POST", "/pd/api/v1/store/1/label", R"({"zone": "lost"})");
  http::Response answer{.status = 0};
  router_.Route({.method = "GET", .target = "/pd/api/v1/store/1"},
                http::Responder([&answer](http::Response r) { answer = std::move(r); }));
  meta_.Lead(false);
  meta_.Release(absl::UnavailableError("leader changed"));
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(answer.status, 0);
  meta_.Lead(true);
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(answer.status, 200) << answer.body;
  EXPECT_THAT(answer.body, testing::Not(testing::HasSubstr("lost")));
}

TEST_F(RoutesTest, AChangeThatFindsNoLeaderIsDeclaredSafeToRepeat) {
  meta_.Lead(false);
  http::Response answer{.status = 0};
  router_.Route({.method = "POST", .target = "/pd/api/v1/config"},
                http::Responder([&answer](http::Response r) { answer = std::move(r); }));
  sim_.RunFor(std::chrono::seconds(4));
  EXPECT_EQ(answer.status, 503);
  EXPECT_EQ(http::FindHeader(answer.headers, protocol::kReasonHeader), "TEMPORARY");
}

TEST_F(RoutesTest, AChangeThatWaitsForALeaderIsDroppedOnceItsClientHasLeft) {
  Bootstrap();
  for (const bool left : {true, false}) {
    meta_.Lead(false);
    sim_.RunReady();
    router_.Route({.method = "POST",
                   .target = "/pd/api/v1/store/1/label",
                   .body = R"({"zone": "late"})",
                   .client_left = [left] { return left; }},
                  http::Responder([](http::Response) {}));
    meta_.Lead(true);
    sim_.RunFor(std::chrono::seconds(1));
    EXPECT_EQ(Ask("GET", "/pd/api/v1/store/1").body.contains("late"), !left);
  }
}

TEST_F(RoutesTest, OneBrokenConnectionDoesNotKeepAStoreFromStopping) {
  Bootstrap();
  ReportFirstRegion();
  stores_.failures = 1;
  EXPECT_EQ(Read("stores/ok-to-stop?ids=1")["ok"], true);

  stores_.failures = 1000;
  const Json refusal = Read("stores/ok-to-stop?ids=1");
  EXPECT_EQ(refusal["ok"], false);
  EXPECT_EQ(refusal["regions"], Json::parse(R"([{"id": 2,
      "reason": "it has no leader that answers; PD cannot ask store 1: connection reset",
      "leaderless": true}])"));
}

TEST_F(RoutesTest, WhatTheStoreHoldsNeedNotBeWhatWasPutThere) {
  const std::string tasks = "/pd/api/v2/maintenance", key = meta::KeyRoot(42) + "maintenance/tikv";
  const std::string deep = std::string(100'000, '[') + std::string(100'000, ']');
  for (const std::string& value :
       {std::string(R"({"type": 5, "id": ["x"]})"), "{\"type\": " + deep + "}", std::string("x")}) {
    Store(key, value);
    EXPECT_NE(Ask("GET", tasks).status, 500) << value.substr(0, 40);
    EXPECT_EQ(Ask("GET", tasks + "/tikv").status, 404) << value.substr(0, 40);
    EXPECT_EQ(Ask("DELETE", tasks + "/tikv/x").status, 404) << value.substr(0, 40);
  }
  const std::string controller = "/resource-manager/api/v1/config/controller";
  const std::string defaults = Ask("GET", controller).body;
  Store("resource_group/controller", "{\"request-unit\": " + deep + "}");
  EXPECT_EQ(Ask("GET", controller).body, defaults);
}

TEST_F(RoutesTest, ARefusedChangeLeavesTheLogLevelToo) {
  const std::string config = "/pd/api/v1/config";
  EXPECT_EQ(Ask("POST", config, R"({"log.level": "debug", "max-replicas": "x"})").status, 400);
  EXPECT_EQ(Ask("POST", config + "?ttlSecond=5", R"({"log.level": "debug", "x": 1})").status, 400);
  EXPECT_EQ(Ask("POST", config, R"({"log.level": "loud", "max-replicas": 5})").status, 400);
  EXPECT_EQ(log_level_, "");
  EXPECT_EQ(
      cluster_->Read([](const ClusterState& s) { return s.config.replication().max_replicas; }),
      3u);
  EXPECT_EQ(Ask("POST", config, R"({"log.level": "debug", "max-replicas": 5})").status, 200);
  EXPECT_EQ(log_level_, "debug");
  EXPECT_EQ(Ask("POST", config, R"({"log.level": "warn"})").status, 200);
  EXPECT_EQ(log_level_, "warn");
}

TEST_F(RoutesTest, MetricsTellHotPeersAndAnAverageStore) {
  Bootstrap();
  pdpb::RegionHeartbeatRequest report;
  report.mutable_region()->set_id(2);
  report.mutable_region()->add_peers()->set_id(3);
  report.mutable_region()->mutable_peers(0)->set_store_id(1);
  *report.mutable_leader() = report.region().peers(0);
  EXPECT_EQ(cluster_->heartbeats().FromRegion(&report, nullptr).rejection, "");
  pdpb::StoreHeartbeatRequest heartbeat;
  heartbeat.mutable_stats()->set_store_id(1);
  heartbeat.mutable_stats()->mutable_interval()->set_end_timestamp(10);
  pdpb::PeerStat* load = heartbeat.mutable_stats()->add_peer_stats();
  load->set_region_id(2);
  load->set_written_bytes(40'960);
  load->set_read_bytes(100);
  pdpb::StoreHeartbeatResponse reply;
  ASSERT_TRUE(cluster_->heartbeats().FromStore(heartbeat, &reply).ok());

  const auto hot = [this](const std::string& traffic) {
    return Json::parse(Ask("GET", "/pd/api/v1/hotspot/regions/" + traffic).body)["as_leader"]["1"];
  };
  EXPECT_EQ(hot("read")["regions_count"], 0);
  EXPECT_EQ(hot("write?store_id=1")["total_flow_bytes"], 4096);
  EXPECT_EQ(hot("write")["statistics"][0]["region_id"], 2);

  metrics::Registry registry;
  RegisterMetrics(cluster_.get(), &registry);
  const std::string text = registry.Text();
  const std::string peers = R"(pd_hotcache_status{name="total_length",store="store-1",type=)";
  EXPECT_THAT(text, testing::HasSubstr(peers + "\"write\"} 1\n"));
  EXPECT_THAT(text, testing::HasSubstr(peers + "\"read\"} 0\n"));
  const std::string even = R"(pd_scheduler_hot_peers_summary{type="exp-byte-rate-)";
  EXPECT_THAT(text, testing::HasSubstr(even + "write-leader\",store=\"tikv\"} 4096\n"));
  EXPECT_THAT(text, testing::HasSubstr(even + "read-leader\",store=\"tikv\"} 10\n"));
}

TEST_F(RoutesTest, ChecksAndMetricsCountPeersOnASilentStoreAsDown) {
  Bootstrap();
  metrics::Registry registry;
  RegisterMetrics(cluster_.get(), &registry);
  const auto check = [this](const std::string& name) {
    return Json::parse(Ask("GET", "/pd/api/v1/regions/check/" + name).body);
  };
  EXPECT_EQ(check("miss-peer")["count"], 1);
  EXPECT_EQ(check("empty-region")["count"], 1);
  for (const char* name : {"down-peer", "extra-peer", "offline-peer", "oversized-region"}) {
    EXPECT_EQ(check(name)["count"], 0) << name;
  }
  const auto shorten = R"({"max-store-down-time": "30s"})";
  ASSERT_EQ(Ask("POST", "/pd/api/v1/config", shorten).status, 200);
  sim_.RunFor(std::chrono::seconds(31));
  EXPECT_EQ(check("down-peer")["regions"][0]["down_peers"][0]["down_seconds"], 31);
  for (const char* line : {R"(pd_regions_status{type="down-peer-region-count"} 1)",
                           R"(pd_regions_status{type="miss-peer-region-count"} 1)",
                           R"(pd_regions_label_level{type="none"} 1)"}) {
    EXPECT_THAT(registry.Text(), testing::HasSubstr(line));
  }
}

TEST_F(RoutesTest, ScattersSoManyRegionsAtOnce) {
  Bootstrap();
  const auto scatter = [this](size_t regions) {
    const Json body = {{"regions_id", std::vector<int>(regions, 7)}};
    return Ask("POST", "/pd/api/v1/regions/scatter", body.dump()).status;
  };
  EXPECT_EQ(scatter(kMaxScattered), 200);
  EXPECT_EQ(scatter(kMaxScattered + 1), 400);
}

TEST_F(RoutesTest, LabelRulesSurviveALeaderChangeAndThenExpire) {
  Bootstrap();
  const std::string base = "/pd/api/v1/config/region-label/";
  Json patch = {{"sets", Json::array()}, {"deletes", nullptr}};
  for (int i = 0; i < 200; ++i) {  // More than one transaction holds.
    Json rule = Json::parse(R"({"labels": [{"key": "k", "value": "v"}], "rule_type": "key-range",
                                "data": [{"start_key": "", "end_key": ""}]})");
    rule["id"] = "schema/db/t" + std::to_string(i);
    if (i > 0) rule["labels"][0]["ttl"] = "5s";
    patch["sets"].push_back(rule);
  }
  ASSERT_EQ(Ask("PATCH", base + "rules", patch.dump()).status, 200);
  Store(meta::KeyRoot(42) + "region_label/damaged", "{");
  meta_.Lead(false);
  sim_.RunFor(std::chrono::seconds(2));
  meta_.Lead(true);
  sim_.RunReady();
  EXPECT_EQ(Json::parse(Ask("GET", base + "rules").body).size(), 200u);

  sim_.RunFor(std::chrono::seconds(4));
  EXPECT_EQ(Json::parse(Ask("GET", base + "rules").body).size(), 1u);
  const auto records = meta::KeySelector::Prefix(meta::KeyRoot(42) + "region_label/schema");
  EXPECT_EQ(meta_.RangeLocal(records, {})->kvs.size(), 1u);
  EXPECT_EQ(Ask("GET", "/pd/api/v1/region/id/2/label/k").body, "\"v\"\n");
  EXPECT_EQ(Ask("DELETE", base + "rule/schema%2Fdb%2Ft0").status, 200);
  EXPECT_EQ(Ask("GET", base + "rules/ids", R"(["schema/db/t0"])").body, "[]\n");
}

TEST_F(RoutesTest, TheFormatCanBeHeldAndReleased) {
  Bootstrap();
  const std::string hold = "/pd/api/v1/cluster/format/hold";
  EXPECT_EQ(Ask("POST", hold).status, 200);
  EXPECT_EQ(Read("cluster/format")["held"], true);
  EXPECT_EQ(Ask("DELETE", hold).status, 200);
  EXPECT_EQ(Read("cluster/format")["held"], false);
  meta_.SetOtherMember({.name = "pd-2", .git_hash = MemberAnnouncement(true)});
  EXPECT_EQ(Ask("DELETE", hold).status, 409);
  EXPECT_EQ(Read("cluster/format")["held"], true);
}

TEST_F(RoutesTest, TypingMistakesInARuleAreNamed) {
  Bootstrap();
  const auto refusal = [&](const std::string& body) {
    const auto reply = Ask("POST", "/pd/api/v1/config/rule", body);
    EXPECT_EQ(reply.status, 400) << body;
    return reply.body;
  };
  for (const char* group : {" pd", "pd\t", "pd\u00A0"}) {
    const Json rule = {{"group_id", group}, {"id", "default"}, {"role", "voter"}, {"count", 3}};
    EXPECT_NE(refusal(rule.dump()).find("white space"), std::string::npos);
  }
  EXPECT_NE(refusal("{\n\"count\": 3,\n}").find("line 3, column 1"), std::string::npos);
}

TEST_F(RoutesTest, RulesWaitForOldMembersAndForTheSwitch) {
  Bootstrap();
  const auto set = [&](int count) {
    const Json rule = {{"group_id", "pd"}, {"id", "default"}, {"role", "voter"}, {"count", count}};
    return Ask("POST", "/pd/api/v1/config/rule", rule.dump());
  };
  meta_.SetOtherMember({.name = "pd-2", .binary_version = "v8.5.4"});
  EXPECT_NE(set(5).body.find("pd-2 is too old"), std::string::npos);
  meta_.SetOtherMember({.name = "pd-2", .binary_version = "v8.5.4", .git_hash = "pd-format-2"});
  EXPECT_EQ(set(5).status, 200);
  EXPECT_EQ(Read("config/replicate")["max-replicas"], 5);
  const Json more = {{"group_id", "pd"}, {"id", "more"}, {"role", "voter"}, {"count", 2}};
  EXPECT_EQ(Ask("POST", "/pd/api/v1/config/rule", more.dump()).status, 200);
  EXPECT_EQ(set(1).status, 200);
  EXPECT_EQ(Read("config/replicate")["max-replicas"], 5);
  Ask("POST", "/pd/api/v1/config", R"({"enable-placement-rules": "false"})");
  EXPECT_NE(set(3).body.find("disabled"), std::string::npos);
}

TEST_F(RoutesTest, PlacementIsSatisfiedOnlyAfterARecheck) {
  Bootstrap();
  ReportFirstRegion();
  sim_.RunFor(std::chrono::seconds(1));
  Json status = Read("config/placement-status");
  EXPECT_EQ(status["violating_regions"], 1);
  EXPECT_EQ(status["unsatisfiable_rules"][0]["id"], "default");
  EXPECT_EQ(status["regions"][0]["reason"], "1 of 3 replicas are in place");
  EXPECT_EQ(Read("config/placement-status?limit=0")["regions"], Json::array());
  EXPECT_EQ(Ask("GET", "/pd/api/v1/config/placement-status?limit=-1").status, 400);
  for (const char* role : {"voter", "leader"}) {
    const Json rule = {{"group_id", "pd"}, {"id", "default"}, {"role", role}, {"count", 1}};
    ASSERT_EQ(Ask("POST", "/pd/api/v1/config/rule", rule.dump()).status, 200);
    EXPECT_EQ(Read("config/placement-status")["satisfied"], false);
    sim_.RunFor(std::chrono::seconds(1));
    EXPECT_EQ(Read("config/placement-status")["satisfied"], true);
  }
}

TEST_F(RoutesTest, MinResolvedTsLeavesOutStoresWithoutLeaders) {
  Bootstrap();
  metapb::Store idle;
  idle.set_id(7);
  idle.set_address("idle:1");
  idle.set_version("8.5.0");
  cluster_->stores().Put(idle, [](const absl::Status& s) { EXPECT_TRUE(s.ok()) << s; });
  cluster_->stores().ReportMinResolvedTs(StoreId(1), 50);
  EXPECT_EQ(Read("min-resolved-ts")["min_resolved_ts"], 0) << "store 7 may lead the region";
  ReportFirstRegion();
  EXPECT_EQ(Read("min-resolved-ts")["min_resolved_ts"], 50);
  EXPECT_EQ(Read("min-resolved-ts/7")["min_resolved_ts"], MinResolvedTs::kNone);
  cluster_->stores().ReportMinResolvedTs(StoreId(1), 40);
  EXPECT_EQ(Read("min-resolved-ts?scope=1,7")["min_resolved_ts"], 40);
  EXPECT_EQ(Read("min-resolved-ts?scope=cluster")["min_resolved_ts"], 50);
}

TEST_F(RoutesTest, RulesAndGroupsOutliveTheLeader) {
  Bootstrap();
  const auto post = [&](const std::string& path, const std::string& body) {
    return Ask("POST", "/pd/api/v1/config/" + path, body).status;
  };
  EXPECT_EQ(post("placement-rule?partial=true", R"([{"group_id": "t1", "rules": null}])"), 200);
  EXPECT_EQ(post("placement-rule?partial=true", R"([{"group_id": "t1", "rules": [{}]}])"), 400);
  EXPECT_EQ(post("placement-rule?partial=true", R"([{"group_id": "pd"}])"), 500);
  EXPECT_EQ(post("placement-rule", R"([{"group_id": "t1"}])"), 500);
  EXPECT_EQ(post("rules/batch", R"([{"group_id": "tiflash", "id": "r", "action": "del"}])"), 200);
  EXPECT_EQ(post("rules/batch", R"([{"group_id": "tiflash", "id": "r", "action": "add"}])"), 400);
  EXPECT_EQ(Ask("DELETE", "/pd/api/v1/config/rule/pd/default").status, 500);
  EXPECT_EQ(Ask("DELETE", "/pd/api/v1/config/placement-rule/%28?regexp").status, 400);
  // As TiDB sends them, and more than one transaction holds.
  Json bundles;
  for (int table = 0; table < 100; ++table) {
    const auto key = [](int id) {
      return fmt::format("7480000000000000ff{:02x}00000000000000f8", id);
    };
    const Json rule = {{"id", "0"},
                       {"start_key", key(table)},
                       {"end_key", key(table + 1)},
                       {"role", "voter"},
                       {"count", 5}};
    bundles.push_back({{"group_id", fmt::format("TiDB_DDL_{}", table)},
                       {"group_index", 40},
                       {"group_override", true},
                       {"rules", Json::array({rule})}});
  }
  EXPECT_EQ(post("placement-rule?partial=true", bundles.dump()), 200);
  EXPECT_EQ(post("placement-rule?partial=true", R"([{"group_id": "TiDB_DDL_7"}])"), 200);

  EXPECT_EQ(post("rule_group", "{}"), 400);
  EXPECT_EQ(post("rule_group", R"({"id": "tiflash", "index": 120})"), 200);
  const Json before = Read("config/placement-rule");
  EXPECT_EQ(before.size(), 101u);
  EXPECT_EQ(post("placement-rule", before.dump()), 200);
  meta_.Lead(false);
  sim_.RunReady();
  meta_.Lead(true);
  sim_.RunReady();
  EXPECT_EQ(Read("config/placement-rule"), before);
  const std::string group = "/pd/api/v1/config/rule_group/tiflash";
  EXPECT_EQ(Json::parse(Ask("GET", group).body)["index"], 120);
  EXPECT_EQ(Ask("DELETE", group).status, 200);
  EXPECT_EQ(Ask("GET", group).status, 404);
}

TEST_F(RoutesTest, ShowsHowFarAStandbyIs) {
  const std::string item = "/global/config/tikv-backup/standby-position";
  EXPECT_EQ(Read("backup/status").dump(), "{}");
  for (const char* nothing_yet : {"0", "", "-1", "noon"}) {
    Store(item, nothing_yet);
    EXPECT_EQ(Read("backup/status").dump(), R"({"standby":{"timestamp":"0","readable":false}})");
  }
  tso_.next = {cluster_->NowMs() - 1500, 7};
  Store(item, std::to_string(tso_.next.Compose()));
  EXPECT_EQ(Read("backup/status")["standby"]["lag_seconds"], 1.5);
  EXPECT_EQ(Read("backup/status")["standby"]["readable"], true);
  ++tso_.next.logical;
  EXPECT_EQ(Read("backup/status")["standby"]["readable"], false);
  Store(item, std::to_string(UINT64_MAX));
  EXPECT_EQ(Read("backup/status")["standby"]["lag_seconds"], 0);
}

TEST_F(RoutesTest, EndsAContinuousBackup) {
  Bootstrap();
  const std::string items = "/global/config/tikv-backup/log-";
  Store(items + "writer", "me");
  Store(items + "position", std::to_string(tso::Timestamp{1250, 0}.Compose()));
  for (const char* barrier : {R"({"id": "backup-log", "at": "9"})", R"({"id": "other", "at": "9"})",
                              R"({"id": "backup-log", "at": "9", "global": "true"})"}) {
    ASSERT_EQ(Ask("POST", "/pd/api/v1/gc/barriers", barrier).status, 200);
  }
  EXPECT_EQ(Read("backup/status")["log"]["time"], "1970-01-01T00:00:01.250Z");
  for (int repeat = 0; repeat < 2; ++repeat) {
    EXPECT_THAT(Ask("DELETE", "/pd/api/v1/backup/log").body, testing::HasSubstr("is ended"));
    EXPECT_TRUE(meta_.RangeLocal(meta::KeySelector::Prefix(items), {})->kvs.empty());
    EXPECT_THAT(Read("gc/status").dump(),
                testing::AllOf(testing::HasSubstr("other"),
                               testing::Not(testing::HasSubstr("backup-log"))));
  }
}

TEST_F(RoutesTest, ListsAndSumsAllRegionsOfARange) {
  Bootstrap();
  for (uint64_t id = 100; id < 120; ++id) {
    pdpb::RegionHeartbeatRequest report;
    report.mutable_region()->set_id(id);
    report.mutable_region()->set_start_key(std::to_string(id));
    report.mutable_region()->set_end_key(std::to_string(id + 1));
    report.mutable_leader()->set_id(id + 100);
    report.mutable_leader()->set_store_id(1);
    *report.mutable_region()->add_peers() = report.leader();
    report.set_bytes_written(50);
    report.mutable_interval()->set_end_timestamp(10);
    ASSERT_EQ(cluster_->heartbeats().FromRegion(&report, nullptr).rejection, "");
  }
  const auto get = [&](const std::string& path) {
    return Json::parse(Ask("GET", "/pd/api/v1/" + path).body);
  };
  EXPECT_EQ(get("regions/key?key=1")["count"], 16);
  EXPECT_EQ(get("regions/key?key=1&limit=-1")["count"], 20);
  Json stats = get("stats/region?use_hot&start_key=110&end_key=&engine=");
  EXPECT_EQ(stats["store_leader_count"]["1"], 10);
  EXPECT_EQ(stats["store_write_bytes"]["1"], 50);
  EXPECT_EQ(stats["store_engine"]["1"], "tikv");
}

}  // namespace
}  // namespace tikv::pd
