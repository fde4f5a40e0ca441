// One run in a process of its own: a failed CHECK, a crash or a hang ends nobody else.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <string_view>

#include "e2e/sim/plan/plan.h"
#include "e2e/sim/world/run.h"
#include "lib/env/clock.h"

namespace tikv::sim {

// Forked, so it starts at once; not thread-safe, and the caller must have no threads.
class Child {
 public:
  // `listener` hears in this process, within Poll, what happens in that one.  It has no `task`.
  explicit Child(Plan plan, RunListener listener = {});
  ~Child();  // Kills it if it still runs.
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

  const Plan& plan() const { return plan_; }
  // Readable when there is something for Poll to do.
  int fd() const { return fd_; }
  // The report once it has ended.  A process that dies or takes too long broke invariant "C1".
  std::optional<RunReport> Poll();

 private:
  bool StandsStill();
  void HandOn();
  void Tell(std::string_view message) const;

  const Plan plan_;
  const RunListener listener_;
  MonotonicTime last_active_;
  MonotonicTime last_polled_;
  Duration cpu_time_{0};  // That it had used then.
  pid_t pid_ = -1;
  int fd_ = -1;
  std::string output_;  // What it printed.
};

// Runs it and waits.
RunReport RunInChild(const Plan& plan, const RunListener& listener = {});

// A report as text, and back.
std::string ToText(const RunReport& report);
std::optional<RunReport> ParseReport(const std::string& text);

}  // namespace tikv::sim
