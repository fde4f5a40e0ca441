#include "server/admission/admission_controller.h"

#include <gtest/gtest.h>

#include "proto/errorpb.pb.h"

namespace tikv::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class AdmissionControllerTest : public testing::Test {
 protected:
  struct Memory : ProcessMemory {
    uint64_t Resident() override { return used; }
    void GiveBack(uint64_t) override {}
    uint64_t used = 0;
  };

  // What the client is told; "" if it is admitted.
  static std::string ReasonOf(const RegionError& error) {
    return error ? error.proto().server_is_busy().reason() : "";
  }
  std::string Offer(const StreamLoad& stream) {
    return ReasonOf(admission_.AdmitMessage(stream, now_));
  }
  MonotonicTime Later(Duration by) { return now_ = now_ + by; }

  Memory memory_;
  MemoryGuard guard_{&memory_, 8000};
  AdmissionController admission_{&guard_};
  MonotonicTime now_ = MonotonicTime() + seconds(100);
};

TEST_F(AdmissionControllerTest, AnIdleStoreAdmitsEverything) {
  EXPECT_EQ(Offer({.in_flight = 10'000}), "");
  EXPECT_FALSE(admission_.AdmitAllocation(now_));
  EXPECT_FALSE(admission_.AdmitPoolRead(milliseconds(1)));
  EXPECT_FALSE(admission_.has_quota());
}

TEST_F(AdmissionControllerTest, ASendBacklogIsMeasuredAgainstTheClientsTimeout) {
  EXPECT_EQ(Offer({.send_backlog = seconds(60)}), "") << "no timeout";
  EXPECT_EQ(Offer({.send_backlog = milliseconds(200), .timeout = milliseconds(1)}), "");
  EXPECT_EQ(Offer({.send_backlog = seconds(2), .timeout = seconds(10)}), "");
  EXPECT_EQ(Offer({.send_backlog = seconds(3), .timeout = seconds(10)}),
            "too many pending requests");
  EXPECT_EQ(admission_.rejected(Overload::kSendBacklog), 1u);
}

TEST_F(AdmissionControllerTest, StaleMessagesAreShedOnceTheyKeepComing) {
  for (int i = 0; i < 30; ++i, Later(milliseconds(10))) Offer({.socket_wait = seconds(1)});
  EXPECT_EQ(Offer({.socket_wait = seconds(1)}), "too many pending requests");
  EXPECT_EQ(Offer({.socket_wait = milliseconds(1)}), "");
  EXPECT_GT(admission_.rejected(Overload::kSocketWait), 0u);
  EXPECT_EQ(admission_.rejected(Overload::kConcurrency), 0u);
}

TEST_F(AdmissionControllerTest, LongWaitsLimitTheRequestsInFlight) {
  admission_.OnInFlight(0, 1000);
  for (int i = 0; i < 16; ++i) admission_.OnWaited(WaitStage::kWork, seconds(1), now_);
  EXPECT_EQ(Offer({.in_flight = 1000}), "too many pending requests");
  EXPECT_EQ(admission_.rejected(Overload::kConcurrency), 1u);
  EXPECT_EQ(Offer({.in_flight = 0}), "") << "another client has its share";
  admission_.OnInFlight(1000, 0);
  EXPECT_EQ(admission_.under_way(), 0u);
  EXPECT_EQ(Offer({.in_flight = 0}), "");
}

TEST_F(AdmissionControllerTest, MemoryRunsOutFirstForClientsThatDoNotRead) {
  memory_.used = 6000;
  EXPECT_FALSE(admission_.AdmitAllocation(now_));
  EXPECT_EQ(ReasonOf(admission_.AdmitAllocation(now_, 200)), "memory usage is near its limit");
  memory_.used = 7001;
  EXPECT_TRUE(admission_.AdmitAllocation(Later(milliseconds(1))));
  EXPECT_EQ(admission_.rejected(Overload::kMemory), 2u);
}

TEST_F(AdmissionControllerTest, TheWaitForTheReadPoolFollowsItsQueueAndThreads) {
  admission_.OnReadDone(milliseconds(80));  // An eighth of it enters the average.
  for (int i = 0; i < 20; ++i) admission_.OnReadQueued();
  EXPECT_FALSE(admission_.AdmitPoolRead(Duration(0))) << "the client would rather wait";
  const RegionError busy = admission_.AdmitPoolRead(milliseconds(95));
  ASSERT_EQ(ReasonOf(busy), "estimated wait time exceeds the threshold");
  EXPECT_EQ(busy.proto().server_is_busy().estimated_wait_ms(), 100u);
  admission_.OnReadDequeued();
  EXPECT_FALSE(admission_.AdmitPoolRead(milliseconds(95)));
  EXPECT_TRUE(admission_.AdmitPoolRead(milliseconds(20)));
  admission_.SetReadThreads(10);
  EXPECT_FALSE(admission_.AdmitPoolRead(milliseconds(20)));
}

TEST_F(AdmissionControllerTest, FullQueuesAreCountedApart) {
  EXPECT_EQ(ReasonOf(admission_.Reject(Overload::kLatchQueue)), "scheduler is busy");
  EXPECT_EQ(admission_.rejected(Overload::kLatchQueue), 1u);
  EXPECT_EQ(admission_.rejected(Overload::kReadQueue), 0u);
  EXPECT_EQ(OverloadLabel(Overload::kLatchQueue), "latch_queue");
}

TEST_F(AdmissionControllerTest, AQuotaSlowsButNeverRejects) {
  admission_.SetQuota({.write_bytes = 1000, .max_delay = milliseconds(500)});
  EXPECT_TRUE(admission_.has_quota());
  EXPECT_EQ(admission_.ChargeQuota({.write_bytes = 1 << 20}, now_), milliseconds(500));
  EXPECT_EQ(Offer({}), "");
}

TEST_F(AdmissionControllerTest, APausedStreamResumesAtHalfTheBound) {
  EXPECT_FALSE(AdmissionController::ShouldPause(20'000, 64 << 20));
  EXPECT_TRUE(AdmissionController::ShouldPause(20'001, 0));
  EXPECT_TRUE(AdmissionController::ShouldPause(0, (64 << 20) + 1));
  EXPECT_FALSE(AdmissionController::MayResume(10'001, 0));
  EXPECT_FALSE(AdmissionController::MayResume(0, (64 << 20) + 1));
  EXPECT_TRUE(AdmissionController::MayResume(10'000, 64 << 20));
}

}  // namespace
}  // namespace tikv::server
