#include "pd/recovery/unsafe_recovery.h"

#include <gtest/gtest.h>

namespace tikv::pd {
namespace {

// Store 1 survives with one replica, of the keys from "m" on.
class UnsafeRecoveryTest : public testing::Test {
 protected:
  UnsafeRecoveryTest() {
    region_.set_id(10);
    region_.set_start_key("m");
    region_.add_peers()->set_store_id(1);
  }

  void Heartbeat() {
    recovery_.Tick(now_ms_ += 1000);
    pdpb::StoreHeartbeatRequest request;
    request.mutable_stats()->set_store_id(1);
    pdpb::StoreReport& report = *request.mutable_store_report();
    report.set_step(reply_.recovery_plan().step());
    *report.add_peer_reports() = replica_;
    report.add_peer_reports();
    reply_.Clear();
    recovery_.OnStoreHeartbeat(
        request, now_ms_, {[] { return 100; }, [](const DamagedRange&) { return 1; }}, &reply_);
  }
  UnsafeRecovery::State RunToEnd(const RecoveryRequest& request) {
    recovery_.Start(request, {1}, now_ms_);
    while (recovery_.state() == UnsafeRecovery::State::kRunning) Heartbeat();
    return recovery_.state();
  }

  UnsafeRecovery recovery_;
  pdpb::PeerReport replica_;
  metapb::Region& region_ = *replica_.mutable_region_state()->mutable_region();
  pdpb::StoreHeartbeatResponse reply_;
  int64_t now_ms_ = 0;
};

TEST_F(UnsafeRecoveryTest, AShortDryRunAnswersDespiteAnElection) {
  EXPECT_EQ(RunToEnd({.timeout_ms = 10'000, .dry_run = true}), UnsafeRecovery::State::kFinished);
  EXPECT_EQ(recovery_.damaged().size(), 1u);
  EXPECT_TRUE(recovery_.Detail().ends_with("such as region 10"));
}

TEST_F(UnsafeRecoveryTest, ASecondAttemptListsWhatTheFirstRecovered) {
  replica_.set_is_force_leader(true);
  ASSERT_EQ(RunToEnd({}), UnsafeRecovery::State::kFailed);
  region_.clear_start_key();
  ASSERT_EQ(RunToEnd({}), UnsafeRecovery::State::kFinished);
  EXPECT_EQ(recovery_.damaged().size(), 1u);
  RunToEnd({});
  EXPECT_TRUE(recovery_.damaged().empty());
}

}  // namespace
}  // namespace tikv::pd
