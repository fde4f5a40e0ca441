#include "server/admission/send_backlog.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

using std::chrono::milliseconds;

constexpr size_t kMiB = size_t{1} << 20;
const MonotonicTime kStart{1'000'000'000};

TEST(SendBacklogTest, KnowsHowLongTheNextAnswerWillWait) {
  SendBacklog backlog;
  for (int i = 0; i < 10; ++i) backlog.OnSent(1, kMiB, kStart);
  EXPECT_EQ(backlog.Expected(0), Duration(0)) << "nobody knows yet";
  // The client took half of it within 100 ms.
  backlog.OnLeft(5 * kMiB, kStart + milliseconds(100));
  EXPECT_EQ(backlog.Expected(0), milliseconds(100));
  EXPECT_EQ(backlog.Expected(5), milliseconds(200)) << "those to be answered count as well";
  backlog.OnLeft(0, kStart + milliseconds(200));
  EXPECT_EQ(backlog.Expected(0), Duration(0));
}

TEST(SendBacklogTest, AClientThatStoodStillForOnceIsNoSlowOne) {
  SendBacklog backlog;
  backlog.OnSent(10, 10 * kMiB, kStart);
  backlog.OnLeft(0, kStart + std::chrono::minutes(1));
  backlog.OnSent(10, 10 * kMiB, kStart + std::chrono::minutes(1));
  EXPECT_EQ(backlog.Expected(0), Duration(0));
}

TEST(SendBacklogTest, FewBytesDoNotTellHowFastAClientIs) {
  SendBacklog backlog;
  backlog.OnSent(100, 1000, kStart);
  backlog.OnLeft(0, kStart + milliseconds(100));
  for (int i = 0; i < 10; ++i) backlog.OnSent(1, kMiB, kStart);
  EXPECT_EQ(backlog.Expected(100'000), Duration(0));
}

TEST(SendBacklogTest, RefusalsStandInLineButAreNoAnswers) {
  SendBacklog backlog;
  backlog.OnSent(1, 4 * kMiB, kStart);
  backlog.OnSent(0, 100, kStart);
  backlog.OnLeft(100, kStart + milliseconds(100));
  EXPECT_EQ(backlog.Expected(0), Duration(0)) << "next to nothing is left";
  EXPECT_EQ(backlog.Expected(1) / milliseconds(1), 100) << "as large as the last answer";
}

}  // namespace
}  // namespace tikv::server
