#include "client/admin/pd_api.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <nlohmann/json.hpp>

#include "client/admin/access_api.h"
#include "lib/env/posix/threads.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

using testing::ElementsAre;

// Members a and b, which succeed unless told otherwise.
class PdApiTest : public testing::Test {
 protected:
  absl::StatusOr<http::Response> Answer(const http::ClientRequest& request) {
    if (request.url.starts_with(hanging_ + "/")) {
      requests_.push_back("hanging " + request.method);
      return absl::DeadlineExceededError("no answer");
    }
    if (!request.url.ends_with("/ping")) requests_.push_back(request.url);
    const auto failure = failures_.find(request.url);
    return failure == failures_.end() ? http::Response::Json(200, "{}") : failure->second;
  }
  absl::Status Change() { return pd_.Call("POST", "/x", nullptr).status(); }

  std::string hanging_ = "nobody";
  std::map<std::string, absl::StatusOr<http::Response>> failures_;
  std::vector<std::string> requests_;
  PdApi pd_{
      std::bind_front(&PdApiTest::Answer, this), nullptr, {"a", "b"}, std::chrono::seconds(1)};
};

const std::vector<absl::StatusOr<http::Response>> kUnknownOutcomes = {
    absl::DeadlineExceededError("no answer"), absl::UnavailableError("connection reset"),
    http::Response::Text(502, "the leader did not answer"),
    http::Response::Text(503, "etcdserver: request timed out")};

TEST_F(PdApiTest, DoesNotRepeatAChangeThatMayHaveBeenMade) {
  for (const auto& failure : kUnknownOutcomes) {
    failures_ = {{"a/x", failure}};
    const absl::Status status = Change();
    EXPECT_TRUE(absl::IsUnknown(status)) << status;
    EXPECT_EQ(protocol::DeclaredReason(status), protocol::Reasons::OUTCOME_UNKNOWN);
    EXPECT_THAT(std::exchange(requests_, {}), ElementsAre("a/x"));
  }
}

TEST_F(PdApiTest, RepeatsReadsAndIdempotentChanges) {
  pd_.changes_are_idempotent = true;
  for (const auto& failure : kUnknownOutcomes) {
    failures_ = {{"a/x", failure}};
    *pd_.preferred = 0;
    EXPECT_TRUE(pd_.Read("/x").ok());
    *pd_.preferred = 0;
    EXPECT_TRUE(Change().ok());
    EXPECT_THAT(std::exchange(requests_, {}), ElementsAre("a/x", "b/x", "a/x", "b/x"));
  }
}

TEST_F(PdApiTest, RepeatsAChangeThatWasNotBegun) {
  const http::Response refusals[] = {
      {.status = 503, .headers = {{protocol::kReasonHeader, "TEMPORARY"}}},
      {.status = 503, .headers = {{"Retry-After", "1"}}},
      {.status = 503, .body = "no leader"},
      {.status = 503, .body = R"("PD was rebuilt, and waits for a store's copy")"},
      {.status = 502, .body = "http://leader/x: connect: Connection refused"}};
  for (const http::Response& refusal : refusals) {
    failures_ = {{"a/x", refusal}};
    *pd_.preferred = 0;
    EXPECT_TRUE(Change().ok());
    EXPECT_THAT(std::exchange(requests_, {}), ElementsAre("a/x", "b/x"));
  }
}

TEST_F(PdApiTest, AsksNoOtherMemberIfTheLeaderSaysToTryAgain) {
  failures_ = {{"a/x", http::Response::Json(503, R"("store 1 has not reported yet: try again")")}};
  const absl::Status status = Change();
  EXPECT_TRUE(absl::IsUnavailable(status)) << status;
  EXPECT_THAT(requests_, ElementsAre("a/x"));
}

TEST_F(PdApiTest, SaysThatAPdWithoutTheMethodIsTooOld) {
  failures_ = {{"a/x", http::Response::Text(405, "method not allowed")}};
  EXPECT_THAT(Change().message(), testing::HasSubstr("upgrade"));
}

TEST_F(PdApiTest, SendsNoChangeToAMemberThatHangsAndWaitsForItOnlyOnce) {
  hanging_ = "a";
  EXPECT_TRUE(Change().ok());
  EXPECT_TRUE(pd_.Read("/y").ok());
  EXPECT_THAT(requests_, ElementsAre("hanging GET", "b/x", "b/y"));
}

TEST_F(PdApiTest, KnowsThatAChangeWasNotMadeIfTheOnlyMemberRefusesConnections) {
  pd_.urls = {"a"};
  failures_ = {{"a/pd/api/v1/ping", absl::UnavailableError("receive: certificate required")}};
  EXPECT_EQ(protocol::DeclaredReason(Change()), protocol::Reasons::UNDECLARED);
  EXPECT_THAT(requests_, ElementsAre());
}

TEST_F(PdApiTest, SettingTheAccessModeRetriesNoUnknownOutcome) {
  const std::string url = fmt::format("a{}/mode", kAccessPath);
  pd_.threads = &PosixThreads();
  failures_ = {{url, absl::UnavailableError("connection reset")}};
  EXPECT_EQ(protocol::DeclaredReason(PutAccessMode(pd_, "off")),
            protocol::Reasons::OUTCOME_UNKNOWN);
  EXPECT_THAT(requests_, ElementsAre(url));
}

}  // namespace
}  // namespace tikv::client
