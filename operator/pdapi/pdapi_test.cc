#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <mutex>

#include "lib/base/status.h"
#include "lib/http/router.h"
#include "lib/http/server.h"
#include "operator/pdapi/client.h"
#include "operator/pdapi/read.h"

namespace tikv_operator::pdapi {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using tikv::http::Request;
using tikv::http::Responder;
using tikv::http::Response;

// Answers as PD does, from a table; what is not in it does not exist.
class FakePd {
 public:
  FakePd() {
    router_.HandleRest([this](Request request, Responder responder) {
      std::lock_guard lock(mutex_);
      const std::string key = request.method + " " + request.target;
      asked_.push_back(request.body.empty() ? key : key + " " + request.body);
      const auto it = answers_.find(key);
      responder.Send(it == answers_.end() ? Response::Json(404, "\"not found\"") : it->second);
    });
    server_ = std::make_unique<tikv::http::Server>(tikv::http::ServerOptions(), &router_);
    url_ = "http://127.0.0.1:" + std::to_string(*server_->Listen("127.0.0.1:0"));
  }

  void Answer(const std::string& request, const std::string& body, int status = 200) {
    std::lock_guard lock(mutex_);
    answers_[Target(request)] = Response::Json(status, body);
  }
  // "GET members" and "GET v2/maintenance" with their whole paths.
  static std::string Target(const std::string& request) {
    const size_t space = request.find(' ');
    const std::string path = request.substr(space + 1);
    return request.substr(0, space) + (path.starts_with("v2/") ? " /pd/api/" : " /pd/api/v1/") +
           path;
  }
  std::vector<std::string> TakeAsked() {
    std::lock_guard lock(mutex_);
    return std::exchange(asked_, {});
  }
  const std::string& url() const { return url_; }

 private:
  std::mutex mutex_;
  std::map<std::string, Response> answers_;
  std::vector<std::string> asked_;
  tikv::http::Router router_;
  std::unique_ptr<tikv::http::Server> server_;
  std::string url_;
};

class PdApi : public testing::Test {
 protected:
  PdApi() {
    pd_.Answer("GET members", R"({"header": {"cluster_id": 18446744073709551615},
        "members": [{"name": "a", "member_id": 1, "peer_urls": ["http://a:2380"]},
                    {"member_id": 2, "peer_urls": ["http://b:2380"]}],
        "leader": {"name": "a", "member_id": 1}})");
    pd_.Answer("GET health", R"([{"name": "a", "member_id": 1, "health": true}])");
    pd_.Answer("GET config", R"({"replication": {"max-replicas": 3, "location-labels": "zone,host"},
                                 "schedule": {"max-store-down-time": "1h0m0s"}})");
  }

  FakePd pd_;
  tikv::http::Client http_;
};

TEST_F(PdApi, SeesMembersBeforeAnyStoreHasCome) {
  pd_.Answer("GET stores?state=0&state=1&state=2",
             "\"[PD:cluster:ErrNotBootstrapped]TiKV cluster not bootstrapped\"", 500);
  const auto picture = Look(&http_, pd_.url(), absl::FromUnixSeconds(7));
  ASSERT_TRUE(picture.ok()) << picture.status();
  EXPECT_EQ(picture->cluster_id, 18446744073709551615u);
  ASSERT_EQ(picture->members.size(), 2u);
  EXPECT_TRUE(picture->members[0].leader && picture->members[0].healthy);
  EXPECT_FALSE(picture->members[1].leader || picture->members[1].healthy);
  EXPECT_EQ(picture->members[1].peer_url, "http://b:2380");
  EXPECT_THAT(picture->location_labels, ElementsAre("zone", "host"));
  EXPECT_EQ(picture->max_store_down, absl::Hours(1));
}

TEST_F(PdApi, SeesGrantsAndGoesOnWithoutThem) {
  const auto look = [&] {
    return Look(&http_, pd_.url(), absl::Now(), {.keyspaces = true}).value();
  };
  pd_.Answer("GET stores?state=0&state=1&state=2", "{}");
  pd_.Answer("GET regions/check/down-peer", "{}");
  pd_.Answer("GET v2/keyspaces", R"({"keyspaces": [
      {"id": 3, "name": "k", "state": "ARCHIVED", "deletion": {"after": 1}}]})");
  EXPECT_FALSE(look().access.has_value());
  pd_.Answer("GET access", R"({"mode": "enforce", "version": 1})");
  EXPECT_THAT(look().access_error, HasSubstr("rebuilt"));
  pd_.Answer("GET access", R"({"mode": "log", "version": 9, "stores_behind": [4], "grants": [
      {"name": "a", "grant": {"keyspaces": ["k", 7]}, "usage": {"bytes": 5}}]})");
  const Picture picture = look();
  ASSERT_TRUE(picture.access && picture.keyspaces) << picture.access_error;
  EXPECT_TRUE(picture.access->stores_behind);
  EXPECT_THAT(picture.access->grants.at("a").grant.keyspaces, ElementsAre("k", "#7"));
  EXPECT_EQ(picture.access->grants.at("a").bytes, 5);
  EXPECT_TRUE(picture.keyspaces->at("k").deleted);
}

TEST_F(PdApi, SeesStores) {
  pd_.Answer("GET stores?state=0&state=1&state=2", R"({"count": 2, "stores": [
      {"store": {"id": 4, "address": "s4:20160", "state_name": "Up", "last_heartbeat": 5000000000,
                 "labels": [{"key": "zone", "value": "z1"}]},
       "status": {"capacity": "10GiB", "available": "1.5GiB", "leader_count": 3, "region_count": 9}},
      {"store": {"id": 5, "address": "s5:20160", "state_name": "Offline"}, "status": {}}]})");
  pd_.Answer("GET scheduler-config/evict-leader-scheduler/list",
             R"({"store-id-ranges": {"5": [{"start-key": "", "end-key": ""}]}, "batch": 3})");
  pd_.Answer("GET stores/progress?id=5", R"({"progress": 0.25, "left_seconds": 90})");
  pd_.Answer("GET v2/maintenance", R"([{"type": "tikv-rolling", "id": "s4"}])");
  const auto picture = Look(&http_, pd_.url(), absl::FromUnixSeconds(7));
  ASSERT_TRUE(picture.ok()) << picture.status();
  ASSERT_TRUE(picture->maintenance.has_value());
  EXPECT_EQ(picture->maintenance->id, "s4");
  ASSERT_EQ(picture->stores.size(), 2u);
  const Store& store = picture->stores[0];
  EXPECT_EQ(store.labels.at("zone"), "z1");
  EXPECT_EQ(store.last_heartbeat_s, 5);
  EXPECT_EQ(store.available_bytes, 3 << 29);
  EXPECT_EQ(store.leaders, 3);
  EXPECT_THAT(picture->evicting, ElementsAre(5));
  EXPECT_EQ(picture->progress.at(5).left_seconds, 90);
}

TEST_F(PdApi, SeesTheHealthOfRegionsIfPdReportsIt) {
  pd_.Answer("GET stores?state=0&state=1&state=2", R"({"stores": []})");
  pd_.Answer("GET regions/check/down-peer", "{}");
  EXPECT_FALSE(Look(&http_, pd_.url(), absl::Now())->health.has_value());
  pd_.Answer("GET v2/regions/health", R"({"regions": 9, "without_quorum": 2,
      "colocated": [{"label": "host", "value": "a", "regions": 4}]})");
  const RegionHealth health = Look(&http_, pd_.url(), absl::Now())->health.value_or(RegionHealth());
  EXPECT_EQ(health.without_quorum, 2);
  ASSERT_EQ(health.colocated.size(), 1u);
  EXPECT_EQ(health.colocated[0].value, "a");
}

TEST_F(PdApi, SeesLogPositions) {
  pd_.Answer("GET stores?state=0&state=1&state=2", R"({"stores": []})");
  pd_.Answer("GET regions/check/down-peer", "{}");
  EXPECT_FALSE(Look(&http_, pd_.url(), absl::Now())->standby.has_value());
  pd_.Answer("GET backup/status", R"({"standby": {"timestamp": "0", "readable": false},
      "log": {"timestamp": "524288000", "time": "1970-01-01T00:00:02.000Z", "lag_seconds": 1.5}})");
  const Picture picture = Look(&http_, pd_.url(), absl::Now()).value();
  EXPECT_EQ(picture.standby.value().time, absl::InfinitePast());
  EXPECT_EQ(picture.backup_log.value().time, absl::FromUnixSeconds(2));
  EXPECT_EQ(picture.backup_log.value().lag_seconds, 1.5);
}

TEST_F(PdApi, SeesWhatKeepsStoresFromStopping) {
  pd_.Answer("GET stores?state=0&state=1&state=2",
             R"({"stores": [{"store": {"id": 4, "state_name": "Up"},
      "status": {"is_busy": true, "used_size": "1KiB", "disks": {"raft": {"capacity_bytes": 9}}}}]})");
  pd_.Answer("GET config", R"({"gc": {"lifetime": "10m"}})");
  pd_.Answer("GET v2/maintenance", "null");
  pd_.Answer("GET cluster/format", R"({"format": 2, "held": false, "blockers": ["a"]})");
  pd_.Answer("GET regions/check/down-peer",
             R"({"regions": [{"down_peers": [{"peer": {"store_id": 4}}]}, {}]})");
  pd_.Answer("GET stores/ok-to-stop?ignore-unreplicated=true", R"({"stores": [{"id": 5},
      {"id": 4, "count": 2, "regions": [{"id": 7, "reason": "no quorum"}]}]})");
  const Picture picture = Look(&http_, pd_.url(), absl::Now()).value();
  EXPECT_TRUE(picture.stores.at(0).busy);
  EXPECT_EQ(picture.stores.at(0).used_bytes, 1024);
  EXPECT_EQ(picture.stores.at(0).disks.at(kRaftLogDisk).capacity_bytes, 9);
  EXPECT_EQ(picture.gc_lifetime, absl::Minutes(10));
  EXPECT_FALSE(picture.maintenance.has_value());
  EXPECT_TRUE(picture.format_about_to_rise);
  EXPECT_EQ(picture.down_peers.at(4), 1);
  EXPECT_THAT(picture.stop_obstacles,
              ElementsAre(testing::Pair(4, "2 regions need this store; in region 7, no quorum")));
}

TEST_F(PdApi, ConfirmsNoLeadersIfTheStopCheckFails) {
  pd_.Answer("GET stores?state=0&state=1&state=2", R"({"stores": []})");
  pd_.Answer("GET regions/check/down-peer", "{}");
  EXPECT_EQ(Look(&http_, pd_.url(), absl::Now()).value().leader_trouble, "")
      << "an older PD, which lacks the route";
  pd_.Answer("GET stores/ok-to-stop?ignore-unreplicated=true", R"("too many requests")", 503);
  EXPECT_THAT(Look(&http_, pd_.url(), absl::Now()).value().leader_trouble,
              HasSubstr("too many requests"));
}

TEST_F(PdApi, SeesARegionOfTwoVotersWithoutALeader) {
  pd_.Answer("GET config", R"({"replication": {"max-replicas": 2}})");
  pd_.Answer("GET stores?state=0&state=1&state=2", R"({"stores": []})");
  pd_.Answer("GET regions/check/down-peer", "{}");
  pd_.Answer("GET stores/ok-to-stop?ignore-unreplicated=true", R"({"stores": [{"id": 4}]})");
  pd_.Answer("GET stores/ok-to-stop", R"({"stores": [{"id": 4, "count": 1, "regions": [
      {"id": 7, "reason": "it has no leader that answers"}]}]})");
  const Picture picture = Look(&http_, pd_.url(), absl::Now()).value();
  EXPECT_EQ(picture.leader_trouble, "region 7: it has no leader that answers");
  EXPECT_THAT(picture.stop_obstacles, testing::IsEmpty());
}

TEST_F(PdApi, RefusesAnAnswerOfAnotherForm) {
  pd_.Answer("GET regions/check/down-peer", "{}");
  for (const char* answer : {"null", "[]", R"({"stores": {}})", R"({"stores": [null]})",
                             R"({"stores": [{"store": {"id": "4"}}]})"}) {
    pd_.Answer("GET stores?state=0&state=1&state=2", answer);
    EXPECT_TRUE(absl::IsInvalidArgument(Look(&http_, pd_.url(), absl::Now()).status())) << answer;
  }
}

TEST_F(PdApi, SeesPlacementRulesOnRequest) {
  pd_.Answer("GET stores?state=0&state=1&state=2", R"({"stores": []})");
  pd_.Answer("GET regions/check/down-peer", "{}");
  EXPECT_FALSE(Look(&http_, pd_.url(), absl::Now(), {.rules = true}).value().placement.has_value());

  pd_.Answer("GET config/placement-status?limit=1", R"({"satisfied": false, "violating_regions": 2,
      "unsatisfiable_rules": [{"group_id": "g", "id": "a", "reason": "no store"}],
      "regions": [{"region_id": 7, "group_id": "g", "rule_id": "a", "reason": "no voter"}]})");
  pd_.Answer("GET config/placement-rule", R"([{"group_id": "g", "rules": [
      {"id": "a", "index": 2}, {"id": "b", "index": 1, "start_key": "7A", "version": 3}]}])");
  EXPECT_FALSE(Look(&http_, pd_.url(), absl::Now()).value().rules.has_value());
  const Picture picture = Look(&http_, pd_.url(), absl::Now(), {.rules = true}).value();
  EXPECT_EQ(picture.placement.value().unsatisfiable.at(0).reason, "no store");
  EXPECT_EQ(picture.placement.value().examples.at(0).region, 7u);
  EXPECT_EQ(picture.rules.value().at(0).rules.at(0).start_key, "7a");

  pd_.Answer("GET config", R"({"replication": {"enable-placement-rules": "false"}})");
  EXPECT_FALSE(Look(&http_, pd_.url(), absl::Now(), {.rules = true}).value().rules.has_value());
}

TEST_F(PdApi, ProbesTellANameThatResolvesFromAPortThatListens) {
  EXPECT_EQ(Probe(&http_, pd_.url().substr(7), true), absl::OkStatus());
  EXPECT_EQ(Probe(&http_, "127.0.0.1:1", false), absl::OkStatus());
  EXPECT_FALSE(Probe(&http_, "127.0.0.1:1", true).ok());
  EXPECT_FALSE(Probe(&http_, "empty..label:1", false).ok());  // Refused without a DNS query.
}

TEST_F(PdApi, SaysWhyThereIsNoPicture) {
  pd_.Answer("GET members", R"({"header": {"cluster_id": 1}, "members": []})");
  EXPECT_TRUE(absl::IsUnavailable(Look(&http_, pd_.url(), absl::Now()).status()));
  pd_.Answer("GET members", "<html>");
  EXPECT_THAT(std::string(tikv::Message(Look(&http_, pd_.url(), absl::Now()).status())),
              HasSubstr("GET members with 200: <html>"));
}

TEST_F(PdApi, AsksAndMayRepeatItself) {
  struct Case {
    Call call;
    std::string request, body;
    int again;  // How PD answers the second time.
  };
  for (const Case& c : {
           Case{EvictLeaders{4}, "POST schedulers",
                R"({"name":"evict-leader-scheduler","store_id":4})", 200},
           Case{StopEvicting{4}, "DELETE schedulers/evict-leader-scheduler-4", "", 404},
           Case{RemoveStore{4}, "DELETE store/4", "", 410},
           Case{KeepStore{4}, "POST store/4/state?state=Up", "", 200},
           Case{SetLabels{4, {{"zone", "a"}}}, "POST store/4/label", R"({"zone":"a"})", 200},
           Case{RemoveMember{9}, "DELETE members/id/9", "", 200},
           Case{TransferLeader{"b"}, "POST leader/transfer/b", "", 200},
           Case{ReserveStop{4},
                "POST stores/ok-to-stop?ids=4&ignore-unreplicated=true&ttl=300&holder=operator-4",
                "", 405},
           Case{BeginMaintenance{{"a", "b"}}, "PUT v2/maintenance/a/b", "", 404},
           Case{EndMaintenance{{"a", "b"}}, "DELETE v2/maintenance/a/b", "", 404},
           Case{SetRules{{"g", 1, true}}, "POST config/placement-rule/g",
                R"({"group_id":"g","group_index":1,"group_override":true})", 200},
           Case{SetAccessMode{"log"}, "PUT access/mode", R"({"mode":"log"})", 200},
           Case{RevokeGrant{"a/b c"}, "DELETE access/grants/a%2Fb%20c", "", 404},
           Case{DeleteKeyspace{"k"}, "DELETE v2/keyspaces/k", "", 404},
           Case{EndBackupLog{}, "DELETE backup/log", "", 404},
           Case{DeleteRules{"g"}, "DELETE config/placement-rule/g", "", 200},
           Case{SetGcLifetime{absl::Hours(24)}, "POST gc/lifetime", R"({"lifetime":"24h"})", 200},
           Case{SetReplication{5, {"zone", "host"}}, "POST config/replicate",
                R"({"location-labels":"zone,host","max-replicas":5})", 200},
       }) {
    pd_.TakeAsked();
    pd_.Answer(c.request, "\"ok\"");
    EXPECT_TRUE(Do(&http_, pd_.url(), c.call).ok()) << c.request;
    std::string wanted = FakePd::Target(c.request);
    if (!c.body.empty()) wanted += " " + c.body;
    EXPECT_THAT(pd_.TakeAsked(), ElementsAre(wanted));
    pd_.Answer(c.request, "\"so it is\"", c.again);
    EXPECT_TRUE(Do(&http_, pd_.url(), c.call).ok()) << c.request;
  }
  pd_.Answer("DELETE store/4", "\"not enough stores\"", 400);
  EXPECT_THAT(std::string(tikv::Message(Do(&http_, pd_.url(), RemoveStore{4}))),
              HasSubstr("not enough stores"));
}

TEST(StopObstacles, NameWhoeverElseHoldsAReservation) {
  const api::Json answer = api::Json::parse(R"({
      "stores": [{"id": 4, "count": 2, "regions": [{"id": 7, "reason": "no quorum"}]}],
      "reservations": [{"store": 5, "holder": "patching"}, {"store": 6, "holder": "operator-6"}]})");
  Picture picture;
  absl::Status error;
  ReadStopObstacles(api::Reader(answer, "", &error), &picture);
  EXPECT_TRUE(picture.stop_obstacles.at(4).ends_with("; " + picture.stop_obstacles.at(5)));
  EXPECT_EQ(picture.stop_obstacles.at(5), "patching has reserved store 5 with ok-to-stop");
  EXPECT_FALSE(picture.stop_obstacles.contains(6));
  EXPECT_EQ(picture.leader_trouble, "");
}

TEST(StopObstacles, ShowARegionThatIsDeclaredLeaderless) {
  const api::Json answer = api::Json::parse(R"({"stores": [{"id": 4, "count": 2, "regions": [
      {"id": 7, "reason": "in some words", "leaderless": false},
      {"id": 8, "reason": "in other words", "leaderless": true}]}]})");
  Picture picture;
  absl::Status error;
  ReadStopObstacles(api::Reader(answer, "", &error), &picture);
  EXPECT_EQ(picture.leader_trouble, "region 8: in other words");
}

TEST(StopObstacles, ShowARegionWithoutALeaderInTheWordsOfAnOldPd) {
  const api::Json answer = api::Json::parse(R"({"stores": [{"id": 4, "count": 2, "regions": [
      {"id": 7, "reason": "1 of 3 voters would be left; store 5 is behind"},
      {"id": 8, "reason": "it has no leader that answers; PD cannot ask store 5: refused"}]}]})");
  Picture picture;
  absl::Status error;
  ReadStopObstacles(api::Reader(answer, "", &error), &picture);
  EXPECT_EQ(picture.leader_trouble,
            "region 8: it has no leader that answers; PD cannot ask store 5: refused");
}

}  // namespace
}  // namespace tikv_operator::pdapi
