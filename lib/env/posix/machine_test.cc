#include "lib/env/posix/machine.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include "lib/env/posix/file_system.h"

namespace tikv {
namespace {

class MachineTest : public testing::Test {
 protected:
  MachineTest() {
    std::string pattern = ::testing::TempDir() + "memory-XXXXXX";
    root_ = mkdtemp(pattern.data());
  }
  ~MachineTest() override { EXPECT_TRUE(RemoveAll(&files_, root_).ok()); }

  void Put(const std::string& path, std::string_view text) {
    const std::string whole = JoinPath(root_, path);
    ASSERT_TRUE(files_.CreateDirs(DirName(whole)).ok());
    ASSERT_TRUE(WriteFileAtomic(&files_, whole, text).ok());
  }

  PosixFileSystem files_;
  std::string root_;
};

TEST_F(MachineTest, MemoryWithoutGroupsIsTheMachines) {
  const uint64_t all = MachineMemory(&files_, root_);
  EXPECT_GT(all, 0u);
  Put("proc/self/cgroup", "0::/\n");
  Put("sys/fs/cgroup/memory.max", "max\n");
  EXPECT_EQ(MachineMemory(&files_, root_), all);
}

TEST_F(MachineTest, MemoryIsWhatTheNarrowestGroupLeaves) {
  Put("proc/self/cgroup", "0::/pod/store\n");
  Put("sys/fs/cgroup/pod/memory.max", "7000000\n");
  Put("sys/fs/cgroup/pod/store/memory.max", "9000000\n");
  EXPECT_EQ(MachineMemory(&files_, root_), 7'000'000u);
}

TEST_F(MachineTest, KnowsTheFirstVersionInsideAContainer) {
  Put("proc/self/cgroup", "5:cpu,cpuacct:/kube/a\n4:memory:/kube/a\n0::/\n");
  Put("sys/fs/cgroup/memory/memory.limit_in_bytes", "8000000\n");
  EXPECT_EQ(MachineMemory(&files_, root_), 8'000'000u);
}

TEST_F(MachineTest, CoresAreWhatQuotasOfEitherVersionLeave) {
  const double all = MachineCores(&files_, root_);
  Put("proc/self/cgroup", "5:cpuacct,cpu:/kube/a\n0::/pod/store\n");
  Put("sys/fs/cgroup/pod/store/cpu.max", "max 100000\n");
  Put("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  Put("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n");
  EXPECT_EQ(MachineCores(&files_, root_), all);
  Put("sys/fs/cgroup/pod/cpu.max", "50000 100000\n");
  EXPECT_EQ(MachineCores(&files_, root_), 0.5);
  Put("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "25000\n");
  EXPECT_EQ(MachineCores(&files_, root_), 0.25);
}

}  // namespace
}  // namespace tikv
