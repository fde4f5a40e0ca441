#include "lib/access/authorizer.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include "lib/sim/manual_clock.h"

namespace tikv::access {
namespace {

using ::testing::HasSubstr;

class AuthorizerTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const char* path : {"/metrics", "/unlisted"}) {
      router_.Handle("GET", path, [](const http::Request&, http::Responder r) { r.Send({}); });
    }
    authorizer_.Guard(&router_);
    protocol::AccessTable table;
    ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(
        "mode: ENFORCE grants [{name: 'app'}, {name: 'ops' role: ADMIN}, {name: 'mon' role: "
        "MONITOR}]",
        &table));
    authorizer_.SetTable(table);
  }
  int Get(const char* path, const char* name, const http::Headers& headers = {}) {
    int status = 0;
    router_.Route({.method = "GET", .target = path, .headers = headers, .certificate_name = name},
                  http::Responder([&](const http::Response& reply) { status = reply.status; }));
    return status;
  }

  sim::ManualClock clock_;
  std::vector<std::string> lines_;
  log::Logger log_{log::FunctionOutput([this](auto line) { lines_.emplace_back(line); }), &clock_};
  Authorizer authorizer_{{"member"}, &clock_, log_};
  http::Router router_;
};

TEST_F(AuthorizerTest, AnUnlistedRouteIsReportedAndLeftToAdministrators) {
  EXPECT_THAT(lines_, ::testing::ElementsAre(HasSubstr("no access rule")));
  EXPECT_EQ(Get("/metrics", "mon"), 200);
  EXPECT_EQ(Get("/unlisted", "mon"), 403);
  EXPECT_EQ(Get("/unlisted", "ops"), 200);
  EXPECT_THAT(lines_.back(), HasSubstr("name=ops"));
}

TEST_F(AuthorizerTest, RefusingANameWithoutAGrantEndsItsConnection) {
  for (const std::string name : {"app", "revoked"}) {
    http::Response reply;
    router_.Route({.method = "GET", .target = "/metrics", .certificate_name = name},
                  http::Responder([&](const http::Response& sent) { reply = sent; }));
    EXPECT_EQ(reply.status, 403);
    EXPECT_EQ(std::ranges::count(reply.headers, http::Headers::value_type("Connection", "close")),
              name == "app" ? 0 : 1);
  }
}

TEST_F(AuthorizerTest, OnlyMembersSpeakForOthers) {
  EXPECT_EQ(Get("/metrics", "app", {CallerHeader("ops")}), 403);
  EXPECT_EQ(Get("/metrics", "member", {CallerHeader("ops")}), 200);
  for (const char* name : {"app", "", "ops\r\n", "ops "}) {
    EXPECT_EQ(Get("/metrics", "member", {CallerHeader(name)}), 403) << name;
  }
}

TEST_F(AuthorizerTest, AFloodOfRefusalsHidesNobodyElses) {
  lines_.clear();
  for (int i = 0; i < 150; ++i) Get("/metrics", "app");
  Get("/metrics", "stranger");
  EXPECT_EQ(lines_.size(), 101U);
  clock_.Advance(std::chrono::seconds(1));
  Get("/metrics", "app");
  EXPECT_THAT(lines_.back(), HasSubstr("omitted=50"));
}

}  // namespace
}  // namespace tikv::access
