#include "server/process/own_memory.h"

#include <unistd.h>

#include <string_view>

#include "lib/base/bytes.h"
#include "server/process/heap_profile.h"

namespace tikv::server {

OwnMemory::OwnMemory(FileSystem* files)
    : page_bytes_(static_cast<uint64_t>(sysconf(_SC_PAGESIZE))) {
  auto file = files->Open("/proc/self/statm", OpenOptions::Read());
  if (file.ok()) statm_ = *std::move(file);
}

// "all resident shared ...", in pages.
uint64_t OwnMemory::Resident() {
  char text[128];
  const absl::StatusOr<size_t> n = statm_ == nullptr ? 0 : statm_->ReadAt(0, text, sizeof(text));
  if (!n.ok()) return 0;
  const size_t second = std::string_view(text, *n).find(' ') + 1;
  return LeadingNumber({text + second, text + *n}) * page_bytes_;
}

void OwnMemory::GiveBack(uint64_t bytes) { ReleaseFreeMemory(bytes); }

}  // namespace tikv::server
