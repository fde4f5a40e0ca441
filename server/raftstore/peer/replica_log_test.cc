#include "server/raftstore/peer/replica_log.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::server {
namespace {

struct StoppedClock : Clock {
  MonotonicTime Now() override { return now; }
  MonotonicTime CoarseNow() override { return now; }
  WallTime Wall() override { return {}; }
  MonotonicTime now;
};

TEST(ReplicaLog, AFloodIsCountedAndHidesNoError) {
  StoppedClock clock;
  std::vector<std::string> lines;
  ReplicaLog events(
      log::Logger(log::FunctionOutput([&](std::string_view line) { lines.emplace_back(line); }),
                  &clock, log::Level::kInfo),
      &clock);
  for (uint64_t i = 0; i < ReplicaLog::kLinesPerWindow + 7; ++i)
    events.Write(log::Level::kInfo, RegionId(1), PeerId(2), "routine");
  events.Write(log::Level::kError, RegionId(30), PeerId(31), "trouble");
  ASSERT_EQ(lines.size(), ReplicaLog::kLinesPerWindow + 1);
  EXPECT_THAT(lines.back(), testing::HasSubstr("[region_id=30] [peer_id=31]"));
  clock.now = clock.now + ReplicaLog::kWindow;
  events.Tick();
  EXPECT_THAT(lines.back(), testing::HasSubstr("[count=7]"));
}

}  // namespace
}  // namespace tikv::server
