// ReplicaLog: log lines about a shard's replicas.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "lib/base/strong_id.h"
#include "lib/env/clock.h"
#include "lib/log/logger.h"

namespace tikv::server {

// One event can make every region speak at once, so lines beyond a rate are only counted.  The
// debug level lifts that limit.  Not thread-safe.
class ReplicaLog {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(10);
  // Of routine lines, and as many again of warnings and errors.
  static constexpr uint64_t kLinesPerWindow = 500;

  ReplicaLog(log::Logger logger, Clock* clock) : logger_(std::move(logger)), clock_(clock) {}

  bool Enabled(log::Level level) const { return logger_.Enabled(level); }
  void Write(log::Level level, RegionId region, PeerId peer, std::string_view text);
  // Starts a new window if it is due, and says how many lines the last one dropped.
  void Tick();

 private:
  const log::Logger logger_;
  Clock* const clock_;
  MonotonicTime window_start_;
  uint64_t routine_ = 0, warnings_ = 0, dropped_ = 0;
};

}  // namespace tikv::server
