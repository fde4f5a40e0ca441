#include "lib/env/posix/machine.h"

#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "lib/base/bytes.h"

namespace tikv {
namespace {

// "max" and a missing file are no limit.
uint64_t ReadLimit(FileSystem* files, const std::string& path) {
  const uint64_t bytes = LeadingNumber(ReadKernelFile(files, path));
  return bytes > 0 ? bytes : UINT64_MAX;
}

// The folders of the control groups of either version by which `controller` may bound this process.
std::vector<std::string> GroupFolders(FileSystem* files, const std::string& root,
                                      const std::string& controller) {
  std::vector<std::string> folders;
  // "4:cpu,cpuacct:/a/b" in version 1 of control groups, "0::/a/b" in version 2.
  const std::string groups = ReadKernelFile(files, JoinPath(root, "proc/self/cgroup"));
  for (std::string_view rest = groups; !rest.empty();) {
    std::string_view group = TakeUntil(&rest, '\n');
    TakeUntil(&group, ':');
    std::string_view controllers = TakeUntil(&group, ':');
    const bool second = controllers.empty();
    bool bounds = second;
    while (!controllers.empty()) bounds |= TakeUntil(&controllers, ',') == controller;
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
    if (LeadingNumber(quota) == 0 || LeadingNumber(period) == 0)
      return;  // "max", "-1" or no such file.
    cores = std::min(cores, static_cast<double>(LeadingNumber(quota)) /
                                static_cast<double>(LeadingNumber(period)));
  };
  for (const std::string& group : GroupFolders(files, root, "cpu")) {
    const std::string both = ReadKernelFile(files, group + "/cpu.max");
    bound(both, both.substr(both.find(' ') + 1));
    bound(ReadKernelFile(files, group + "/cpu.cfs_quota_us"),
          ReadKernelFile(files, group + "/cpu.cfs_period_us"));
  }
  return cores;
}

}  // namespace tikv
