#include "server/process/heap_profile.h"

#include <algorithm>
#include <cstdint>

#include "lib/base/status.h"

#ifdef TIKV_TCMALLOC
#include <dlfcn.h>
#include <gperftools/malloc_extension.h>
#include <sys/mman.h>
#endif

namespace tikv::server {

#ifdef TIKV_TCMALLOC

namespace {

// A put or a get looks at some dozen places in a memtable of many megabytes.  In small pages each
// is a miss of the CPU's table of addresses too, which costs a virtual machine more than the data.
class LargePages final : public SysAllocator {
 public:
  explicit LargePages(SysAllocator* system) : system_(system) {}

  // Under the heap's lock; must not allocate.
  void* Alloc(size_t size, size_t* actual_size, size_t alignment) override {
    const bool large = taken_ >= kSmall;
    if (large) {
      size = (size + kPage - 1) / kPage * kPage;
      alignment = std::max(alignment, kPage);
    }
    size_t actual = size;
    void* memory = system_->Alloc(size, &actual, alignment);
    if (memory == nullptr) return nullptr;
    if (actual_size != nullptr) *actual_size = actual;
    if (large && actual <= kMost) MakeLarge(static_cast<char*>(memory), actual);
    taken_ += actual;
    return memory;
  }

 private:
  // Touched here and now, and no longer advised afterwards: where the advice stays, the kernel
  // makes large pages anew out of what the heap has given back, and memory only ever grows.
  static void MakeLarge(char* memory, size_t size) {
    madvise(memory, size, MADV_HUGEPAGE);
    for (size_t at = 0; at < size; at += kPage) *static_cast<volatile char*>(memory + at) = 0;
    madvise(memory, size, MADV_NOHUGEPAGE);
  }

  static constexpr size_t kPage = size_t{2} << 20;
  static constexpr size_t kSmall = size_t{32} << 20;  // An idle store has less, in small pages.
  static constexpr size_t kMost = size_t{4} << 20;    // More at once may never be used.
  SysAllocator* const system_;
  size_t taken_ = 0;
};

// tcmalloc's setting, or null.  Its environment variable is read before main, too early for a
// program to set, and its symbol differs between gperftools 2.10 and 2.16.
int64_t* SampleParameter() {
  for (const char* symbol : {"_ZN61FLAG__namespace_do_not_use_directly_use_DECLARE_int64_instead"
                             "31FLAGS_tcmalloc_sample_parameterE",
                             "_ZN63FLAG__namespace_do_not_use_directly_use_DECLARE_int64_t_instead"
                             "31FLAGS_tcmalloc_sample_parameterE"}) {
    if (void* address = dlsym(RTLD_DEFAULT, symbol)) return static_cast<int64_t*>(address);
  }
  return nullptr;
}

}  // namespace

void UseLargePages() {
  MallocExtension* const heap = MallocExtension::instance();
  heap->SetSystemAllocator(new LargePages(heap->GetSystemAllocator()));  // For good.
  heap->SetMemoryReleaseRate(0);  // It would break up what the next memtable is about to take.
}

void StartHeapSampling() {
  // Without it, a profile says how to turn sampling on.
  if (int64_t* bytes = SampleParameter()) *bytes = 4 << 20;  // A stack costs microseconds.
}

absl::StatusOr<std::string> HeapProfile() {
  MallocExtensionWriter text;
  MallocExtension::instance()->GetHeapSample(&text);
  return text;
}

std::vector<std::pair<const char*, size_t>> AllocatorStats() {
  const auto get = [](const char* name) {
    size_t value = 0;
    MallocExtension::instance()->GetNumericProperty(name, &value);
    return value;
  };
  const size_t mapped = get("generic.heap_size");
  const size_t unmapped = get("tcmalloc.pageheap_unmapped_bytes");
  return {{"allocated", get("generic.current_allocated_bytes")},
          {"mapped", mapped},
          {"resident", mapped - std::min(mapped, unmapped)},
          {"retained", unmapped}};
}

void ReleaseFreeMemory() { MallocExtension::instance()->ReleaseFreeMemory(); }

size_t FreeHeapBytes() {
  size_t bytes = 0;
  MallocExtension::instance()->GetNumericProperty("tcmalloc.pageheap_free_bytes", &bytes);
  return bytes;
}

// The allocator gives back whole spans, and takes what was too much off later requests, however
// late: those may do nothing.  So it is asked until the memory is gone.
void ReleaseFreeMemory(size_t bytes) {
  constexpr int kMostRequests = 100;  // Other threads free memory meanwhile.
  size_t free = FreeHeapBytes();
  const size_t rest = free - std::min(free, bytes);
  for (int i = 0; i < kMostRequests && free > rest; ++i) {
    MallocExtension::instance()->ReleaseToSystem(free - rest);
    free = FreeHeapBytes();
  }
}

#else

void StartHeapSampling() {}

absl::StatusOr<std::string> HeapProfile() {
  return Unimplemented("this build's allocator does not support heap profiles");
}

std::vector<std::pair<const char*, size_t>> AllocatorStats() { return {}; }

void UseLargePages() {}

void ReleaseFreeMemory() {}

void ReleaseFreeMemory(size_t) {}

size_t FreeHeapBytes() { return 0; }

#endif

}  // namespace tikv::server
