#include "server/process/heap_profile.h"

#include <gtest/gtest.h>

#include <fstream>
#include <memory>
#include <string>
#include <vector>

namespace tikv::server {
namespace {

// Lines of this process's smaps that name `flag`.
int MappingsWith(const std::string& flag) {
  std::ifstream maps("/proc/self/smaps");
  int count = 0;
  for (std::string line; std::getline(maps, line);) {
    if (line.rfind("VmFlags:", 0) == 0 &&
        (line + " ").find(" " + flag + " ") != std::string::npos) {
      ++count;
    }
  }
  return count;
}

size_t Resident() {
  for (const auto& [name, bytes] : AllocatorStats()) {
    if (std::string_view(name) == "resident") return bytes;
  }
  return 0;
}

// The kernel fills a mapping that is advised to have large pages (flag hg) whenever it comes by,
// also where the heap has given pages back: a burst would leave its footprint for good.
TEST(LargePages, WhatIsGivenBackStaysAway) {
  if (AllocatorStats().empty()) GTEST_SKIP() << "this build's allocator keeps no large pages";
  UseLargePages();
  constexpr size_t kBlock = 1 << 20;
  std::vector<std::unique_ptr<char[]>> burst;
  for (int i = 0; i < 200; ++i) burst.push_back(std::make_unique<char[]>(kBlock));
  const size_t most = Resident();
  EXPECT_GE(most, 200 * kBlock);
  burst.clear();
  ReleaseFreeMemory();
  EXPECT_LT(Resident(), most / 2);
  EXPECT_EQ(MappingsWith("hg"), 0);
}

// The allocator credits a later request with what an earlier one got too much.
TEST(Heap, GivesBackWhatIsAskedForThoughItGaveTooMuchBefore) {
  if (AllocatorStats().empty()) GTEST_SKIP() << "this build's allocator gives nothing back";
  constexpr size_t kMiB = 1 << 20;
  const auto use = [](size_t bytes) { EXPECT_EQ(std::string(bytes, 'x').back(), 'x'); };
  use(64 * kMiB);
  ReleaseFreeMemory(kMiB);  // One piece: all of it goes.
  use(32 * kMiB);
  const size_t free = FreeHeapBytes();
  ASSERT_GE(free, 32 * kMiB);
  ReleaseFreeMemory(32 * kMiB);
  EXPECT_LE(FreeHeapBytes(), free - 32 * kMiB);
}

}  // namespace
}  // namespace tikv::server
