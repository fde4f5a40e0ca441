// Progress: tells the user how far a long command has come.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "lib/base/mutex.h"
#include "lib/env/clock.h"

namespace tikv::client {

// Writes to standard error: one line that is updated on a terminal, and else one every few
// seconds.  Thread-safe.
class Progress {
 public:
  explicit Progress(Clock* clock);
  // Passes its lines to `print` instead.
  Progress(Clock* clock, std::function<void(std::string_view)> print)
      : clock_(clock), terminal_(false), print_(std::move(print)) {}
  ~Progress();

  void Note(const std::string& text);
  // A note that JSON output repeats.
  void Warn(const std::string& text);  // Does nothing if it is empty.
  // All so far, as one line; "" if there were none.
  std::string Warnings();
  // A phase has `total` units of work, of which an earlier run has `done` some.
  void Begin(std::string phase, uint64_t total, uint64_t done = 0);
  void Advance(uint64_t units, uint64_t bytes);

 private:
  void Show(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Clock* const clock_;
  const bool terminal_;
  const std::function<void(std::string_view)> print_;
  Mutex mutex_;
  std::string warnings_ ABSL_GUARDED_BY(mutex_);
  struct Phase {
    std::string name;
    uint64_t total = 0;
    uint64_t resumed = 0;
    MonotonicTime began;
    MonotonicTime shown;
    uint64_t units = 0;  // Since it began; so are the bytes.
    uint64_t bytes = 0;
  } phase_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::client
