#include "operator/node/pd_look.h"

#include <gtest/gtest.h>

#include <future>

#include "lib/env/posix/thread_executor.h"

namespace tikv_operator::node {
namespace {

TEST(PdLookTest, AHangingPdHoldsNoCallerAndWakesItLater) {
  std::promise<void> answer, woken;
  tikv::ThreadPool pool({.name = "pd"});
  PdLook look(
      &pool,
      [&] {
        answer.get_future().wait();
        return absl::UnavailableError("timed out");
      },
      [&] { woken.set_value(); });
  EXPECT_FALSE(look.Await(std::chrono::milliseconds(1)).has_value());
  answer.set_value();
  woken.get_future().wait();
  EXPECT_TRUE(absl::IsUnavailable(look.Await({})->status()));
}

TEST(PdLookTest, AnAnswerInTimeWakesNobody) {
  tikv::ThreadPool pool({.name = "pd"});
  PdLook look(
      &pool, [] { return pdapi::Picture{.cluster_id = 7}; }, [] { ADD_FAILURE(); });
  EXPECT_EQ(look.Await(std::chrono::hours(1))->value().cluster_id, 7U);
}

}  // namespace
}  // namespace tikv_operator::node
