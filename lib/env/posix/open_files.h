// The process's limit of open files.
#pragma once

#include <sys/resource.h>

#include <cstdint>

namespace tikv {

// How many files and sockets the process may have open.
inline uint64_t OpenFilesLimit() {
  rlimit limit = {};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : RLIM_INFINITY;
}

// Raises the soft limit, often a mere 1024, to the hard one.  Returns the limit that holds then.
inline uint64_t RaiseOpenFilesLimit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);  // If it fails, the old limit holds.
  }
  return OpenFilesLimit();
}

}  // namespace tikv
