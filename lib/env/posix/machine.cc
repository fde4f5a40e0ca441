#include "lib/env/posix/machine.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <string_view>
#include <vector>

namespace tikv {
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

// The folders of the control groups of either version by which `controller` may bound this process.
std::vector<std::string> GroupFolders(FileSystem* files, const std::string& root,
                                      const std::string& controller) {
  std::vector<std::string> folders;
  // "4:cpu,cpuacct:/a/b" in version 1 of control groups, "0::/a/b" in version 2.
  const std::string groups = ReadShort(files, JoinPath(root, "proc/self/cgroup"));
  for (std::string_view rest = groups; !rest.empty();) {
    std::string_view group = Take(&rest, '\n');
    Take(&group, ':');
    std::string_view controllers = Take(&group, ':');
    const bool second = controllers.empty();
    bool bounds = second;
    while (!controllers.empty()) bounds |= Take(&controllers, ',') == controller;
    if (!bounds) continue;
    const std::string mount =
        JoinPath(root, second ? "sys/fs/cgroup" : "sys/fs/cgroup/" + controller);
    // Each group bounds those inside.  A container may know its group by the host's name for it,
    // and yet see nothing but that group, as the root: the way up ends there.
    while (true) {
      while (!group.empty() && group.back() == '/') group.remove_suffix(1);
      folders.push_back(mount + std::string(group));
      if (group.empty()) break;
      group = group.substr(0, std::min(group.size() - 1, group.rfind('/')));
    }
  }
  return folders;
}

}  // namespace

uint64_t MachineMemory(FileSystem* files, const std::string& root) {
  uint64_t bytes =
      static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  for (const std::string& group : GroupFolders(files, root, "memory")) {
    bytes = std::min({bytes, ReadLimit(files, group + "/memory.max"),
                      ReadLimit(files, group + "/memory.limit_in_bytes")});
  }
  return bytes;
}

double MachineCores(FileSystem* files, const std::string& root) {
  auto cores = static_cast<double>(sysconf(_SC_NPROCESSORS_ONLN));
  if (cpu_set_t own; sched_getaffinity(0, sizeof(own), &own) == 0) cores = CPU_COUNT(&own);
  const auto bound = [&](std::string_view quota, std::string_view period) {
    if (Number(quota) == 0 || Number(period) == 0) return;  // "max", "-1" or no such file.
    cores =
        std::min(cores, static_cast<double>(Number(quota)) / static_cast<double>(Number(period)));
  };
  for (const std::string& group : GroupFolders(files, root, "cpu")) {
    const std::string both = ReadShort(files, group + "/cpu.max");
    bound(both, both.substr(both.find(' ') + 1));
    bound(ReadShort(files, group + "/cpu.cfs_quota_us"),
          ReadShort(files, group + "/cpu.cfs_period_us"));
  }
  return cores;
}

}  // namespace tikv
