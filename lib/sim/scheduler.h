// Many machines on the calling thread: one queue of events, their order drawn from a seed.
//
//   Scheduler scheduler({.seed = 7});
//   Machine store(&scheduler, "store-1");
//   std::unique_ptr<Executor> raft = store.NewStrand("raftstore_0");
//   ...                                    // Build the process on store.clock() and its strands.
//   scheduler.RunFor(std::chrono::seconds(10));
//   store.Kill();                          // Then destroy its objects and build new ones.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/random.h"
#include "lib/sim/machine_clock.h"

namespace tikv::sim {

class Machine;
struct SchedulerState;  // Internal, as Strand.
class Strand;

// Which of the strands that could run does.
enum class TaskOrder {
  kUniform,     // Any, with the same chance.
  kFifo,        // The one that has waited longest.
  kPriorities,  // The one of the highest priority; few changes of priority, at drawn steps.  Finds
                // bugs that need one strand to be very late.
};

// What a simulation is drawn from.
struct SchedulerOptions {
  uint64_t seed = 0;
  TaskOrder order = TaskOrder::kUniform;
  // An idle strand that gets a task begins it after up to so long, as a thread that is woken does.
  // Zero: at once.
  Duration max_wake_delay{0};
  // One task in four keeps its thread busy for up to so long, so that queues build up behind it.
  Duration max_task_time{0};
};

// True time and everything that is to happen.  Time stands still while anything can run and then
// jumps to the next event.  Not thread-safe.
class Scheduler {
 public:
  explicit Scheduler(SchedulerOptions options = {});
  ~Scheduler();  // After its machines.
  Scheduler(const Scheduler&) = delete;
  Scheduler& operator=(const Scheduler&) = delete;

  // True time, as no machine knows it; within a task that was blocked, later than at its start.
  MonotonicTime Now() const;

  // Runs one task, moving time if need be; false when nothing is left.
  bool Step();
  // Runs all that can run without moving time.
  void RunReady();
  // Runs everything due within `d`; time ends `d` later, or when a preemption that began by then
  // does.
  void RunFor(Duration d);
  // RunFor and RunReady return after the present task, now and from here on.
  void Stop();
  // Runs until `done` holds (asked after each task); false when `limit` passed or nothing was left.
  bool RunUntil(const std::function<bool()>& done, Duration limit);

  // The running task waits for so long, as for a disk: what it does from here on happens later,
  // and its strand takes nothing else until then.
  void Block(Duration d);
  // Gives `strand`, made by some machine's NewStrand, a task at true time `at`.  What the network
  // is made of.
  void PostAt(Executor* strand, MonotonicTime at, Task task);

  // Tasks of this machine never run during a preemption, so they may destroy the objects of any
  // process.  It must outlive all runs.
  void SetSupervisor(Machine* machine);

  // Told before each task; for finding out where two runs part.
  using Watcher = std::function<void(const std::string& machine, const std::string& strand)>;
  void Watch(Watcher watcher);

  uint64_t steps() const;
  // A hash of all that happened: times, strands, choices, and what others mix in.  Equal seeds of
  // one program give equal digests; anything else is a bug of the simulation.
  uint64_t digest() const;
  void Mix(uint64_t value);

 private:
  friend class Machine;
  std::unique_ptr<SchedulerState> state_;
};

// A computer with one process on it.  Must outlive its strands, and the scheduler it.
class Machine {
 public:
  Machine(Scheduler* scheduler, std::string name, ClockError error = {});
  ~Machine();
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  const std::string& name() const { return name_; }
  size_t number() const { return number_; }  // From 0, in order of creation.
  Scheduler* scheduler() const { return scheduler_; }
  // What the machine thinks the time is; keeps going while the process is paused or dead.
  MachineClock* clock() { return &clock_; }

  // Delays are of this machine's clock.  A strand belongs to the process that runs now.
  std::unique_ptr<Executor> NewStrand(std::string name, size_t max_queued = 1 << 20);
  // Tasks begin in their order but overtake one another, as on `threads` threads.
  std::unique_ptr<TaskRunner> NewPool(std::string name, size_t threads,
                                      size_t max_queued = 1 << 20);

  // Suspends the running task for up to `d` and runs other tasks meanwhile, as if its thread had
  // lost the CPU.  They run on this stack, so the caller must hold no mutex that they need.  Does
  // nothing unless the running task is this machine's and has not blocked.
  void Preempt(Duration d);

  // Nothing runs until Resume; then all that was due meanwhile does.
  void Pause();
  void Resume();
  bool paused() const { return paused_; }
  // Tasks that wait for one strand or pool: the most there are now.
  size_t LongestQueue() const;
  uint64_t steps() const { return steps_; }  // Tasks that have begun here.

  // The process dies: its queued tasks and timers are destroyed without being run, what its objects
  // still post is too.  A task that kills its own machine comes to its end, unheard, and so do
  // preempted ones.  The caller destroys the process's objects, not from one of its own tasks;
  // strands made afterwards belong to the next process.
  void Kill();
  // Counts processes: what remembers it can tell whether its process is still there.
  uint64_t life() const { return life_; }
  // Runs at each Kill, once the tasks are gone.
  void OnKill(std::function<void()> task) { on_kill_.push_back(std::move(task)); }

 private:
  friend class Strand;
  friend struct SchedulerState;
  void Bury();

  Scheduler* const scheduler_;
  const std::string name_;
  const size_t number_;
  MachineClock clock_;
  std::vector<Strand*> strands_;  // In order of creation: the seed decides, never an address.
  std::vector<std::function<void()>> on_kill_;
  uint64_t life_ = 1;
  uint64_t steps_ = 0;
  int tasks_under_way_ = 0;  // The running one and those that are preempted.
  bool dying_ = false;       // Killed while it has tasks under way.
  bool paused_ = false;
};

}  // namespace tikv::sim
