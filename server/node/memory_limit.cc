#include "server/node/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <string_view>

#include "server/node/heap_profile.h"

namespace tikv::server {
namespace {

// Files of the kernel's have no size; these are short.
std::string ReadShort(FileSystem* files, const std::string& path) {
  std::string text(8 << 10, '\0');
  const auto file = files->Open(path, OpenOptions::Read());
  const absl::StatusOr<size_t> n = file.ok() ? (*file)->ReadAt(0, text.data(), text.size()) : 0;
  text.resize(n.ok() ? *n : 0);
  return text;
}

// What comes before `end`, which goes with it.
std::string_view Take(std::string_view* text, char end) {
  const std::string_view taken = text->substr(0, text->find(end));
  text->remove_prefix(std::min(text->size(), taken.size() + 1));
  return taken;
}

// 0 for what does not begin with a number.
uint64_t Number(std::string_view text) {
  uint64_t n = 0;
  std::from_chars(text.data(), text.data() + text.size(), n);
  return n;
}

// "max" and a missing file are no limit.
uint64_t ReadLimit(FileSystem* files, const std::string& path) {
  const uint64_t bytes = Number(ReadShort(files, path));
  return bytes > 0 ? bytes : UINT64_MAX;
}

}  // namespace

uint64_t MachineMemory(FileSystem* files, const std::string& root) {
  uint64_t bytes =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  // "4:memory:/a/b" in version 1 of control groups, "0::/a/b" in version 2.
  const std::string groups = ReadShort(files, JoinPath(root, "proc/self/cgroup"));
  for (std::string_view rest = groups; !rest.empty();) {
    std::string_view group = Take(&rest, '\n');
    Take(&group, ':');
    const std::string_view controllers = Take(&group, ':');
    const bool second = controllers.empty();
    if (!second && controllers != "memory") continue;
    const std::string mount = JoinPath(root, second ? "sys/fs/cgroup" : "sys/fs/cgroup/memory");
    const char* const name = second ? "/memory.max" : "/memory.limit_in_bytes";
    // Each group bounds those inside.  A container may know its group by the host's name for it,
    // and yet see nothing but that group, as the root: the way up ends there.
    while (true) {
      while (!group.empty() && group.back() == '/') group.remove_suffix(1);
      bytes = std::min(bytes, ReadLimit(files, mount + std::string(group) + name));
      if (group.empty()) break;
      group = group.substr(0, std::min(group.size() - 1, group.rfind('/')));
    }
  }
  return bytes;
}

uint64_t MemoryLimitOf(const NodeConfig& config, FileSystem* files) {
  const uint64_t machine = MachineMemory(files);
  const uint64_t wanted = config.memory_usage_limit.bytes;
  return wanted == 0 ? machine / 4 * 3 : std::min(wanted, machine);
}

bool LargePagesAllowed(FileSystem* files, const std::string& root) {
  const std::string choice =
      ReadShort(files, JoinPath(root, "sys/kernel/mm/transparent_hugepage/enabled"));
  return !choice.empty() && choice.find("[never]") == std::string::npos;
}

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
  std::string_view figures(text, *n);
  Take(&figures, ' ');
  return Number(figures) * page_bytes_;
}

void OwnMemory::GiveBack(uint64_t bytes) { ReleaseFreeMemory(bytes); }

}  // namespace tikv::server
