#include "server/process/start_memory.h"

#include <sys/mman.h>

#include <charconv>
#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/bytes.h"
#include "server/process/heap_profile.h"

namespace tikv::server {

void DropStartMemory(FileSystem* files) {
  ReleaseFreeMemory();
  const std::string maps = ReadKernelFile(files, "/proc/self/maps");
  std::string_view rest = maps;
  while (!rest.empty()) {
    const std::string_view line = TakeUntil(&rest, '\n');
    // "begin-end r-xp offset device inode  /path": code of a file, which nobody has written to.
    if (line.find(" r-xp ") == std::string_view::npos || line.find('/') == std::string_view::npos) {
      continue;
    }
    uintptr_t begin = 0, end = 0;
    const char* last = line.data() + line.size();
    const auto [dash, bad] = std::from_chars(line.data(), last, begin, 16);
    if (bad != std::errc() || dash == last) continue;
    if (std::from_chars(dash + 1, last, end, 16).ec != std::errc() || end <= begin) continue;
    madvise(reinterpret_cast<void*>(begin), end - begin, MADV_DONTNEED);
  }
}

}  // namespace tikv::server
