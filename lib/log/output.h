// Where finished log lines go.
#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace tikv::log {

// Thread-safe.  Never blocks its caller on a slow disk or a full pipe: lines queue up to a bound,
// beyond which the oldest are dropped.
class Output {
 public:
  virtual ~Output() = default;
  virtual void Write(std::string line) = 0;
  // For the last words of a process: what is queued is written before `line`, unless that takes
  // longer than a second; `line` is on its way to the file when this returns.
  virtual void WriteLast(std::string_view line) = 0;
};

inline constexpr size_t kQueuedLines = 8192;

// Standard error, by a thread of its own.  A line that may be queued costs 400 bytes from the
// start.
std::shared_ptr<Output> StderrOutput(size_t queued_lines = kQueuedLines);

// Waits until every line given to a StderrOutput so far has been written, but at most a second.
void AwaitStderrBacklog();

// Calls `write` with every line, in the thread that logs; for tests and simulation.
std::shared_ptr<Output> FunctionOutput(std::function<void(std::string_view)> write);

}  // namespace tikv::log
