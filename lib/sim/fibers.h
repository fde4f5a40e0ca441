// Threads for blocking code on a simulated machine.  Each is a stack of its own, which runs as a
// task of the machine until it waits.
#pragma once

#include <memory>

#include "lib/env/threads.h"
#include "lib/sim/scheduler.h"

namespace tikv::sim {

// Belongs to the machine's present process.  When that is killed, its threads stop where they are,
// and no destructor on their stacks runs.  Only its own threads may wait for its signals.
class Fibers final : public Threads, public TaskRunner {
 public:
  explicit Fibers(Machine* machine);

  Clock& clock() override { return clock_; }
  std::unique_ptr<Signal> NewSignal() override;
  std::unique_ptr<Thread> Start(const std::string& name, Task task) override;

  // Each task gets a thread that nobody waits for.
  void Post(Task task) override;
  bool TryPost(Task&& task) override;

 private:
  struct State;
  class FiberSignal;

  Clock& clock_;
  const std::shared_ptr<State> state_;
};

}  // namespace tikv::sim
