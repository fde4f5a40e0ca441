#include "operator/node/root_password.h"

#include <absl/strings/escaping.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "operator/node/testing/world.h"

namespace tikv_operator::node {
namespace {

class RootPassword : public testing::Test {
 protected:
  RootPassword() {
    world_.StartOperator();  // Or its API server refuses all requests.
    cluster_.meta = {.name = "basic", .ns = "default", .uid = "u1"};
  }

  absl::Status Sql(const std::string& password, const std::string& statement) {
    if (password != current_) return absl::UnauthenticatedError("wrong password");
    // What MySQL's PASSWORD() returns.
    if (statement.ends_with("'*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19'")) current_ = "password";
    if (statement.ends_with("'*81F5E21E35407D884A6CD4A731AEBFB6AF209E1B'")) current_ = "root";
    return absl::OkStatus();
  }
  std::string Set(const std::string& password) {
    world_.Apply({{"kind", "Secret"},
                  {"metadata", {{"name", "root"}, {"namespace", "default"}}},
                  {"data", {{"password", absl::Base64Escape(password)}}}});
    const auto sql = [this](auto&, auto& given, auto& statement) { return Sql(given, statement); };
    return ApplyRootPassword(&client_, sql, cluster_, {"host", "root", "1"}).value();
  }

  World world_;
  tikv::sim::Scheduler scheduler_{{.seed = 1}};
  tikv::sim::Machine machine_{&scheduler_, "test"};
  tikv::metrics::Registry metrics_;
  kube::Token token_{"", "", nullptr, machine_.clock()};
  kube::Client client_{&world_.server(), &token_, "tikv-operator", "test", &metrics_};
  api::TikvCluster cluster_;
  std::string current_;
};

TEST_F(RootPassword, IsSetAndChanged) {
  EXPECT_EQ(Set("password\r\n"), "");
  EXPECT_EQ(current_, "password");
  EXPECT_EQ(Set("root"), "");
  EXPECT_EQ(current_, "root");
}

TEST_F(RootPassword, CountsOnlyOnceItLogsIn) { EXPECT_NE(Set("one that this TiDB ignores"), ""); }

TEST_F(RootPassword, IsNeverEmptied) {
  EXPECT_EQ(Set("root"), "");
  EXPECT_THAT(Set("\n"), testing::HasSubstr("empty"));
  EXPECT_EQ(current_, "root");
}

TEST_F(RootPassword, ThatSomebodyElseSetIsTakenOverOnceItIsKnown) {
  current_ = "by hand";
  EXPECT_THAT(Set("root"), testing::HasSubstr("ALTER USER"));
  EXPECT_EQ(Set("by hand"), "");
  EXPECT_EQ(Set("root"), "");
  EXPECT_EQ(current_, "root");
}

}  // namespace
}  // namespace tikv_operator::node
