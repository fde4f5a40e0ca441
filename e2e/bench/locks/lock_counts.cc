// Counts, for each pthread mutex of a process, how often it is locked, how often that has to wait,
// and by which threads.  That covers std::mutex and RocksDB's mutexes, but not spin locks or
// read-write locks.  The counts are kept in the file $TIKV_LOCK_COUNTS, which ../locks.go creates
// and reads.
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstdlib>

namespace {

using Word = std::atomic<uint64_t>;
constexpr uint64_t kThreads = 256, kLocks = 1 << 16;

// The layout is that of lockTable in ../locks.go.
struct Lock {
  Word address;  // 0: the entry is free.
  Word caller;   // Where it was first locked.
  Word acquisitions;
  Word waits;
  Word threads[kThreads / 64];  // A bit for each index into Table::thread_ids.
};
struct Table {
  Word counting;  // Set by the reader.
  Word missed;    // Acquisitions for which there was no room.
  Word thread_count;
  Word thread_ids[kThreads];
  Lock locks[kLocks];
};

Table* table = nullptr;

__attribute__((constructor)) void MapTable() {
  const char* path = getenv("TIKV_LOCK_COUNTS");
  if (path == nullptr) return;
  const int fd = open(path, O_RDWR | O_CLOEXEC);
  if (fd < 0 || lseek(fd, 0, SEEK_END) != static_cast<off_t>(sizeof(Table))) abort();
  void* memory = mmap(nullptr, sizeof(Table), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (memory == MAP_FAILED) abort();
  close(fd);
  table = static_cast<Table*>(memory);
}

uint64_t ThreadIndex() {
  static thread_local uint64_t index = UINT64_MAX;
  if (index == UINT64_MAX) {
    index = table->thread_count++;
    if (index < kThreads) table->thread_ids[index] = static_cast<uint64_t>(gettid());
  }
  return index;
}

Lock* FindOrAdd(uint64_t address, uint64_t caller) {
  const uint64_t home = (address * 0x9E3779B97F4A7C15u) >> 48;
  for (uint64_t step = 0; step < 64; ++step) {
    Lock* lock = &table->locks[(home + step) % kLocks];
    uint64_t found = lock->address;
    if (found == 0 && lock->address.compare_exchange_strong(found, address)) {
      lock->caller = caller;
      return lock;
    }
    if (found == address) return lock;
  }
  return nullptr;
}

void Count(const void* mutex, const void* caller, bool waits) {
  const uint64_t thread = ThreadIndex();
  Lock* lock = FindOrAdd(reinterpret_cast<uintptr_t>(mutex), reinterpret_cast<uintptr_t>(caller));
  if (lock == nullptr || thread >= kThreads) {
    ++table->missed;
    return;
  }
  ++lock->acquisitions;
  if (waits) ++lock->waits;
  const uint64_t bit = uint64_t{1} << (thread % 64);
  if ((lock->threads[thread / 64] & bit) == 0) lock->threads[thread / 64] |= bit;
}

}  // namespace

extern "C" int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  using Function = int (*)(pthread_mutex_t*);
  static const auto real = reinterpret_cast<Function>(dlsym(RTLD_NEXT, "pthread_mutex_lock"));
  if (table == nullptr || table->counting == 0) return real(mutex);
  const int result = pthread_mutex_trylock(mutex);
  Count(mutex, __builtin_return_address(0), result == EBUSY);
  return result == EBUSY ? real(mutex) : result;
}
