// The process's open files.
#pragma once

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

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

// Puts /dev/null in the place of a standard stream that is closed.  A data file would otherwise get
// its number, and with it the messages.
inline void FillStandardStreams() {
  int lowest = 0;
  do {
    lowest = open("/dev/null", O_RDWR);
  } while (lowest >= 0 && lowest <= STDERR_FILENO);
  if (lowest >= 0) close(lowest);
}

}  // namespace tikv

// For a program's main file.  Shared libraries open files before `main`, so this runs before them.
#define TIKV_FILL_STANDARD_STREAMS_FIRST()                                            \
  [[gnu::section(".preinit_array"), gnu::used]] static void (*const kFillStreams)() = \
      tikv::FillStandardStreams
