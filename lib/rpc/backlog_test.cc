#include "lib/rpc/backlog.h"

#include <gtest/gtest.h>

namespace tikv::rpc {
namespace {

TEST(Backlog, TellsHowLongBytesHadWaited) {
  Backlog backlog;
  backlog.OnRead(10, 0, 5);
  EXPECT_EQ(backlog.LongestNs(1000), 0) << "an empty socket keeps nobody waiting";
  backlog.OnRead(1024, 100, 1000);
  EXPECT_EQ(backlog.LongestNs(1000), 0);
  backlog.OnRead(60, 300, 1500);
  EXPECT_EQ(backlog.LongestNs(1500), 500);
  backlog.OnRead(40, 300, 1800);  // The last of what was there at 1000.
  EXPECT_EQ(backlog.LongestNs(1800), 800);
  backlog.OnRead(300, 50, 1810);
  EXPECT_EQ(backlog.LongestNs(1810), 800) << "the peer may have had more to send all the time";
  backlog.OnRead(50, 0, 1820);
  EXPECT_EQ(backlog.LongestNs(1820), 0);
}

TEST(Backlog, IgnoresAFewSmallTlsRecords) {
  Backlog backlog;
  backlog.OnRead(24, 200, 5);
  backlog.OnRead(9, 170, 1000);
  EXPECT_EQ(backlog.LongestNs(1000), 0);
}

}  // namespace
}  // namespace tikv::rpc
