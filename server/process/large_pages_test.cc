#include "server/process/large_pages.h"

#include <gtest/gtest.h>
#include <linux/mman.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cstring>
#include <fstream>
#include <string>

namespace tikv::server {
namespace {

constexpr size_t kLargePage = size_t{2} << 20;

size_t BytesInLargePages() {
  std::ifstream sums("/proc/self/smaps_rollup");
  size_t kib = 0;
  for (std::string word; sums >> word;) {
    if (word == "AnonHugePages:") sums >> kib;
  }
  return kib << 10;
}

// The room of so many large pages at the heap's end, resident in small ones.
char* GrowHeap(size_t pages) {
  char* memory = static_cast<char*>(sbrk(static_cast<intptr_t>((pages + 1) * kLargePage)));
  memory += kLargePage - reinterpret_cast<uintptr_t>(memory) % kLargePage;
  madvise(memory, pages * kLargePage, MADV_NOHUGEPAGE);
  std::memset(memory, 1, pages * kLargePage);
  return memory;
}

TEST(LargePageJoiner, JoinsWhatIsResidentAndLeavesHoles) {
  char* const trial = GrowHeap(1);
  madvise(trial, kLargePage, MADV_HUGEPAGE);
  const bool possible = madvise(trial, kLargePage, MADV_COLLAPSE) == 0;
  madvise(trial, kLargePage, MADV_NOHUGEPAGE);
  if (!possible) GTEST_SKIP() << "this kernel joins no pages";

  LargePageJoiner joiner;
  char* const hole = GrowHeap(8);
  madvise(hole, 1, MADV_DONTNEED);
  const size_t before = BytesInLargePages();
  joiner.Step();
  EXPECT_GT(BytesInLargePages(), before);
  unsigned char state = 0;
  ASSERT_EQ(mincore(hole, 1, &state), 0);
  EXPECT_EQ(state & 1, 0);
}

}  // namespace
}  // namespace tikv::server
