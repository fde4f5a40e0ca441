// Several strands that share one thread for as long as none of them blocks.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "lib/env/executor.h"

namespace tikv {

// For the stages of a pipeline on a machine with few cores, where waking a thread for each stage
// costs more than the work.  The strands take turns on one thread, and a task that posts to another
// strand of the group wakes nobody.  Each strand keeps the whole Executor contract.
//
// When a strand has held the thread for 20 ms, a standby thread takes over the other strands.  The
// blocked thread finishes that strand's turn and then becomes a standby.  So different strands may
// run at the same time, and a strand may change threads between two tasks.  In a nearly idle group
// the standby checks only five times a second, and a takeover can take 220 ms.
//
// Thread-safe.
class StrandGroup {
 public:
  enum class Priority {
    kNormal,
    // Runs when no other strand has work, or once it has waited 1 ms.  For tasks that wait for a
    // disk: the other strands finish their work first, and more of it goes into one write.
    kLow,
  };

  // All threads get `thread_name`, of which the kernel keeps 15 characters.  `clock` must outlive
  // the group.
  StrandGroup(std::string thread_name, Clock* clock);
  // Stops; not from one of the strands.
  ~StrandGroup();
  StrandGroup(const StrandGroup&) = delete;
  StrandGroup& operator=(const StrandGroup&) = delete;

  // Adds a strand, which the group owns, and starts one more thread.  TryPost refuses beyond
  // `max_queued` tasks.  REQUIRES: not stopped.
  Executor* AddStrand(Priority priority, size_t max_queued = 1 << 20);

  // Finishes the running tasks, joins the threads, and destroys queued tasks and timers without
  // running them (on the caller's thread).  Idempotent; not from one of the strands.
  void Stop();

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace tikv
