#include "server/control/store_load.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

class StoreLoadTest : public testing::Test, public ProcessMemory {
 public:
  uint64_t Resident() override { return 0; }
  void GiveBack(uint64_t) override {}

 protected:
  pdpb::StoreStats Report() {
    pdpb::StoreStats stats;
    load_.Report(regions_, reads_, calls_, admission_, &stats);
    return stats;
  }

  RaftStoreStats regions_;
  ReadFlow reads_;
  metrics::Registry metrics_;
  ServiceMetrics calls_{&metrics_};
  MemoryGuard memory_{this, 1 << 30};
  AdmissionController admission_{&memory_};
  StoreLoad load_;
};

TEST_F(StoreLoadTest, ReportsWhatWasAddedSinceTheLastTime) {
  regions_.bytes_written = 100;
  regions_.refused = 1;
  regions_.sending_snapshots = 2;
  for (const Method method : {Method::kRawGet, Method::kGet, Method::kCommit}) {
    calls_.OnCall(method, Duration(), RequestTrace());
  }
  pdpb::StoreStats stats = Report();
  EXPECT_EQ(stats.bytes_written(), 100u);
  EXPECT_TRUE(stats.is_busy());
  EXPECT_EQ(stats.query_stats().get(), 2u);
  EXPECT_EQ(stats.query_stats().commit(), 1u);

  regions_.bytes_written = 130;
  stats = Report();
  EXPECT_EQ(stats.bytes_written(), 30u);
  EXPECT_FALSE(stats.is_busy());
  EXPECT_EQ(stats.query_stats().get(), 0u);
  EXPECT_EQ(stats.sending_snap_count(), 2u);  // A level, not a total.
}

}  // namespace
}  // namespace tikv::server
