#include "server/process/large_pages.h"

#include <linux/mman.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

namespace tikv::server {
namespace {

constexpr size_t kLargePage = size_t{2} << 20;
constexpr int kPagesPerStep = 64;
constexpr int64_t kFaultsWorthIt = 512;

// Rounded down to a large page.
char* HeapEnd() {
  char* const end = static_cast<char*>(sbrk(0));
  return end - reinterpret_cast<uintptr_t>(end) % kLargePage;
}

int64_t PageFaults() {
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  return usage.ru_minflt;
}

bool AllResident(char* page) {
  std::vector<unsigned char> small(kLargePage / static_cast<size_t>(getpagesize()));
  return mincore(page, kLargePage, small.data()) == 0 &&
         std::ranges::all_of(small, [](unsigned char state) { return (state & 1) != 0; });
}

// The advice must not stay: the kernel would fill in again what the heap gives back.
void Join(char* page) {
  madvise(page, kLargePage, MADV_HUGEPAGE);
  madvise(page, kLargePage, MADV_COLLAPSE);
  madvise(page, kLargePage, MADV_NOHUGEPAGE);
}

}  // namespace

LargePageJoiner::LargePageJoiner() : begin_(HeapEnd() + kLargePage), next_(begin_) {}

void LargePageJoiner::Step() {
  char* const end = HeapEnd();
  if (next_ >= end) {
    const int64_t faults = PageFaults();
    if (faults - faults_ < kFaultsWorthIt) return;
    faults_ = faults;
    next_ = begin_;
  }
  for (int i = 0; i < kPagesPerStep && next_ < end; ++i, next_ += kLargePage) {
    if (AllResident(next_)) Join(next_);
  }
}

}  // namespace tikv::server
