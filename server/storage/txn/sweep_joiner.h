// SweepJoiner: runs equal sweeps of one region only once.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <tuple>

#include "lib/base/mutex.h"
#include "lib/env/clock.h"
#include "server/storage/txn/command.h"

namespace tikv::server {

// Whether nobody waits for the answer any more.
bool HasCallerLeft(const RequestHeader& header, MonotonicTime now);

// Every client that meets a lock of a large transaction asks for the same sweep, and again at each
// timeout.  Later calls wait for the one that runs and share its success.  If it fails, the next
// one runs.  Thread-safe.
class SweepJoiner {
 public:
  static constexpr size_t kMaxWaiting = 1024;  // For one sweep.

  using Start = std::function<void(const RequestHeader&, std::unique_ptr<Command>)>;

  SweepJoiner(Clock* clock, Start start) : clock_(clock), start_(std::move(start)) {}

  // REQUIRES: the command's plan has a sweep with a name.
  void Run(const RequestHeader& header, std::unique_ptr<Command> command);

 private:
  class Running;

  using Key = std::tuple<RegionId, uint64_t /*version*/, std::string>;
  struct Call {
    RequestHeader header;
    std::unique_ptr<Command> command;
  };

  void OnEnded(const Key& key, bool succeeded);

  Clock* const clock_;
  const Start start_;
  Mutex mutex_;
  std::map<Key, std::deque<Call>> waiting_ ABSL_GUARDED_BY(mutex_);  // For each running sweep.
};

}  // namespace tikv::server
