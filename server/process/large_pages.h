// Keeps the heap in large pages.
#pragma once

#include <cstdint>

namespace tikv::server {

// A large page falls apart when the heap gives back a piece of it, and that piece returns in small
// pages: after some flushes no memtable lies in a large one.  This has the kernel join them again
// where all are resident, so that memory does not grow by it.  Without effect before Linux 6.1.
// The kernel obeys even where large pages are switched off: see LargePagesAllowed.  Not
// thread-safe.
class LargePageJoiner {
 public:
  // For what the heap takes from now on.
  LargePageJoiner();
  // Goes on through the heap, for at most 128 MiB.  Begins anew only after page faults, so it costs
  // an idle store nothing.  Blocks while the kernel copies.
  void Step();

 private:
  char* const begin_;
  char* next_;
  int64_t faults_ = 0;  // When it last began.
};

}  // namespace tikv::server
