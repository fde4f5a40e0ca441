#include "pd/resource/active_groups.h"

#include <gtest/gtest.h>

#include <cmath>

#include "lib/sim/scheduler.h"

namespace tikv::pd {
namespace {

// The write units by "keyspace/group".
struct WriteUnits : metrics::Samples {
  void AddCounter(const std::string& name, const std::string&, metrics::Labels labels,
                  double value) override {
    if (name != "resource_manager_resource_unit_write_request_unit_sum") return;
    by_group[labels[0].second + "/" + labels[1].second] = value;
  }
  void AddGauge(const std::string&, const std::string&, metrics::Labels, double) override {}

  std::map<std::string, double> by_group;
};

class ActiveGroupsTest : public testing::Test {
 protected:
  ActiveGroupsTest() { group_.set_name("app"); }

  void SetLimit(uint64_t rate, int64_t burst) {
    auto* settings = group_.mutable_r_u_settings()->mutable_r_u()->mutable_settings();
    settings->set_fill_rate(rate);
    settings->set_burst_limit(burst);
  }
  resource_manager::TokenBucket Ask(const ActiveGroups::Caller& caller, double amount = 1e6) {
    resource_manager::TokenBucketRequest request;
    request.mutable_ru_items()->add_request_r_u()->set_value(amount);
    request.mutable_consumption_since_last_request()->set_w_r_u(amount);
    return active_.Acquire(caller, group_, request).granted_r_u_tokens(0).granted_tokens();
  }
  std::map<std::string, double> Written() {
    WriteUnits units;
    active_.Collect(&units);
    return units.by_group;
  }

  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "pd"};
  ActiveGroups active_{machine_.clock()};
  resource_manager::ResourceGroup group_;
};

TEST_F(ActiveGroupsTest, ABucketBelongsToOneKeyspaceAndTerm) {
  SetLimit(100, 100);
  EXPECT_EQ(Ask({"a", 1}).tokens(), 100);
  EXPECT_EQ(Ask({"a", 2}).tokens(), 50);
  EXPECT_EQ(Ask({"b", 2}).tokens(), 100);
  EXPECT_EQ(Ask({.keyspace_name = "a", .client = 2, .term = 7}).tokens(), 100);
}

TEST_F(ActiveGroupsTest, FollowsChangedSettings) {
  EXPECT_EQ(Ask({}).settings().burst_limit(), -1);
  SetLimit(UINT64_MAX, INT64_MAX);
  EXPECT_GT(Ask({}).settings().burst_limit(), 0);
  SetLimit(10, 0);
  EXPECT_EQ(Ask({}).tokens(), 10);
  EXPECT_EQ(Ask({}).settings().burst_limit(), 600);
  SetLimit(0, 0);
  EXPECT_EQ(Ask({}).tokens(), 0);
  SetLimit(10, -2);
  EXPECT_EQ(Ask({}).settings().burst_limit(), -1);
}

TEST_F(ActiveGroupsTest, CountsConsumptionUntilAGroupIsIdle) {
  for (const double amount : {3.0, std::nan(""), -5.0, 4.0}) {
    EXPECT_GE(Ask({"a"}, amount).tokens(), 0);
  }
  EXPECT_EQ(Written()["a/app"], 7);
  sim_.RunFor(2 * ActiveGroups::kIdleTime);
  EXPECT_TRUE(Written().empty());
}

TEST_F(ActiveGroupsTest, AKeyspaceEvictsOnlyItsOwnGroups) {
  Ask({"a"});
  for (size_t i = 0; i < ActiveGroups::kMaxPerKeyspace + 10; ++i) {
    group_.set_name(std::to_string(i));
    Ask({"b"});
  }
  const auto written = Written();
  EXPECT_EQ(written.size(), ActiveGroups::kMaxPerKeyspace + 1);
  EXPECT_TRUE(written.contains("a/app"));
}

}  // namespace
}  // namespace tikv::pd
