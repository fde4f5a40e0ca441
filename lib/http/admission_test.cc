#include "lib/http/admission.h"

#include <gtest/gtest.h>

#include <string>

namespace tikv::http {
namespace {

constexpr size_t kMany = AdmissionQueue::kMany;

class AdmissionTest : public testing::Test {
 protected:
  void Add(std::string_view route, size_t requests) {
    for (size_t i = 0; i < requests; ++i) {
      queue_.Add(route, now_, [this, route](bool admitted) { told_ += admitted ? route : "-"; });
    }
  }
  // For each request its route, or "-" if it was refused.
  std::string Drain() {
    while (!queue_.empty()) queue_.AdmitOne(now_);
    return std::exchange(told_, "");
  }

  AdmissionQueue queue_;
  AdmissionQueue::Time now_;
  std::string told_;
};

TEST_F(AdmissionTest, ABurstIsServedWhileItIsInTime) {
  Add("a", 1000);
  now_ += AdmissionQueue::kLate;
  EXPECT_EQ(Drain(), std::string(1000, 'a'));
}

TEST_F(AdmissionTest, FewAreServedHoweverLate) {
  for (int round = 0; round < 2; ++round) {
    Add("a", kMany);
    now_ += std::chrono::minutes(1);
    EXPECT_EQ(Drain(), std::string(kMany, 'a'));
  }
}

TEST_F(AdmissionTest, AFloodLosesItsOldestAndNobodyElses) {
  Add("a", 2);
  Add("b", 1);
  Add("a", kMany + 1);
  now_ += 2 * AdmissionQueue::kLate;
  EXPECT_EQ(Drain(), "--b-" + std::string(kMany, 'a'));
}

}  // namespace
}  // namespace tikv::http
