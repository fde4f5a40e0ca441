#include "server/disk/disk_monitor.h"

#include <gtest/gtest.h>

#include "lib/sim/file_system.h"
#include "lib/sim/scheduler.h"

namespace tikv::server {
namespace {

constexpr uint64_t kGiB = uint64_t{1} << 30;

TEST(WatchedDisk, TheReserveFitsTheDisk) {
  EXPECT_EQ(ReserveOf(5 * kGiB, 100 * kGiB), 5 * kGiB);
  EXPECT_EQ(ReserveOf(5 * kGiB, 10 * kGiB), 2 * kGiB);
  EXPECT_EQ(ReserveOf(0, 100 * kGiB), 0u);
}

TEST(WatchedDisk, AlmostFullBelowTheReserveAlreadyFullBelowHalf) {
  EXPECT_EQ(DiskUsageOf(6 * kGiB, 5 * kGiB), disk_usage::Normal);
  EXPECT_EQ(DiskUsageOf(5 * kGiB, 5 * kGiB), disk_usage::AlmostFull);
  EXPECT_EQ(DiskUsageOf(5 * kGiB / 2, 5 * kGiB), disk_usage::AlreadyFull);
  EXPECT_EQ(DiskUsageOf(0, 5 * kGiB), disk_usage::AlreadyFull);
  EXPECT_EQ(DiskUsageOf(0, 0), disk_usage::Normal);  // Not watched.
}

TEST(WatchedDisk, CapacityBoundsWhatIsAvailable) {
  EXPECT_EQ(AvailableOf(10, 4, 100), 6u);
  EXPECT_EQ(AvailableOf(10, 40, 100), 0u);
  EXPECT_EQ(AvailableOf(1000, 4, 100), 100u);
}

class DiskMonitorTest : public testing::Test {
 protected:
  // The store is granted 1,000 bytes of a large disk.
  void Start(uint64_t reserve) {
    ASSERT_TRUE(files_.CreateDirs("/data").ok());
    files_.SetCapacity(kGiB);
    monitor_.emplace(DiskMonitor::Options{.files = &files_,
                                          .timers = strand_.get(),
                                          .background = strand_.get(),
                                          .data_dir = "/data",
                                          .capacity = 1000,
                                          .reserve = reserve,
                                          .used_bytes = [this] { return used_; }});
    monitor_->Start([this](bool changed) {
      ++checks_;
      if (changed) changes_.push_back(monitor_->usage());
    });
  }
  void Use(uint64_t bytes) {
    used_ = bytes;
    sim_.RunFor(std::chrono::milliseconds(1050));
  }

  sim::Scheduler sim_;
  sim::Machine machine_{&sim_, "store"};
  sim::SimFileSystem files_{Random(1)};
  std::optional<DiskMonitor> monitor_;
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("disk");
  uint64_t used_ = 0;
  int checks_ = 0;
  std::vector<disk_usage::DiskUsage> changes_;
};

TEST_F(DiskMonitorTest, ReportsEachChangeOnceAndReclaimsDownToAQuarterOfTheReserve) {
  Start(100);
  Use(920);
  Use(960);
  EXPECT_TRUE(monitor_->full());
  EXPECT_TRUE(monitor_->has_room_to_reclaim());
  Use(980);
  EXPECT_FALSE(monitor_->has_room_to_reclaim());
  Use(0);
  EXPECT_EQ(changes_, (std::vector{disk_usage::AlmostFull, disk_usage::AlreadyFull,
                                   disk_usage::AlreadyFull, disk_usage::Normal}));
}

TEST_F(DiskMonitorTest, ChecksAtOnceAndOftenNearTheReserve) {
  used_ = 920;
  Start(100);
  EXPECT_TRUE(monitor_->full());
  Use(920);
  EXPECT_EQ(checks_, 11);
}

TEST_F(DiskMonitorTest, WithoutAReserveNoDiskIsFull) {
  Start(0);
  Use(1000);
  EXPECT_FALSE(monitor_->full());
  EXPECT_EQ(monitor_->Measure().at(0).available, 0u);
}

}  // namespace
}  // namespace tikv::server
