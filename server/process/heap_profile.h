// Heap profiles, where the program runs on tcmalloc.
#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace tikv::server {

// From now on one allocation per half a MiB remembers its stack.
void StartHeapSampling();

// What is allocated and was sampled, for pprof.  Unimplemented without tcmalloc (sanitizers bring
// allocators of their own).
absl::StatusOr<std::string> HeapProfile();

// What the allocator has, by the names of TiKV's dashboards; nothing without tcmalloc.
std::vector<std::pair<const char*, size_t>> AllocatorStats();

// What the heap takes from the system once it is larger than that of an idle store comes in pages
// of 2 MiB, where the machine allows it; and it gives back only what it is asked for.  Call it
// once.
void UseLargePages();

// What the allocator keeps for later goes back to the system.
void ReleaseFreeMemory();
// The same for so much of it.
void ReleaseFreeMemory(size_t bytes);
// How much it keeps; 0 where it cannot tell.
size_t FreeHeapBytes();

}  // namespace tikv::server
