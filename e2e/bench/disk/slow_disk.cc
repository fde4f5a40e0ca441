// A preloaded library that counts a process's waits for the disk, and makes each longer.  Any
// number of reads may be under way, and bandwidth is not limited.  $TIKV_SLOW_DISK names a file
// that holds a Counts.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <utility>

namespace {

struct Counts {
  std::atomic<uint64_t> latency_us, waits;
};

Counts& Shared() {
  static Counts* const counts = [] {
    const char* const path = secure_getenv("TIKV_SLOW_DISK");
    const int fd = path == nullptr ? -1 : open(path, O_RDWR | O_CLOEXEC);
    void* const mapped = mmap(nullptr, sizeof(Counts), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (mapped == MAP_FAILED) std::abort();
    return static_cast<Counts*>(mapped);
  }();
  return *counts;
}

// The thread has started reads that its next blocking one waits for.
thread_local bool in_flight = false;

int64_t BlocksRead() {
  rusage usage{};
  getrusage(RUSAGE_THREAD, &usage);
  return usage.ru_inblock;
}

template <class... Args>
ssize_t Start(int call, Args... args) {
  const int64_t before = BlocksRead();
  const ssize_t result = syscall(call, args...);
  in_flight |= BlocksRead() > before;
  return result;
}

ssize_t Wait(ssize_t result) {
  if (result < 0 || !std::exchange(in_flight, false)) return result;
  ++Shared().waits;
  if (const uint64_t latency = Shared().latency_us; latency > 0)
    usleep(static_cast<useconds_t>(latency));
  return result;
}

// False before Linux 6.5, where a read with RWF_NOWAIT may then go uncounted.
bool IsUncached(int fd, uint64_t offset, uint64_t bytes) {
  constexpr int kCachestat = 451;
  const auto page = static_cast<uint64_t>(getpagesize());
  const uint64_t range[] = {offset, bytes};
  uint64_t pages[5] = {};  // The cached ones come first.
  return syscall(kCachestat, fd, range, pages, 0) == 0 &&
         pages[0] < (offset + bytes + page - 1) / page - offset / page;
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): libc's names are reserved.
extern "C" {

ssize_t pread(int fd, void* into, size_t bytes, off_t offset) {
  return Wait(Start(SYS_pread64, fd, into, bytes, offset));
}

ssize_t readahead(int fd, off_t offset, size_t bytes) noexcept {
  return Wait(Start(SYS_readahead, fd, offset, bytes));
}

int posix_fadvise(int fd, off_t offset, off_t bytes, int advice) noexcept {
  return Start(SYS_fadvise64, fd, offset, bytes, advice) == 0 ? 0 : errno;
}

ssize_t preadv2(int fd, const iovec* into, int count, off_t offset, int flags) {
  if ((flags & RWF_NOWAIT) == 0 || !IsUncached(fd, offset, into->iov_len))
    return syscall(SYS_preadv2, fd, into, count, offset, 0L, flags);
  errno = EAGAIN;
  return -1;
}
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)
