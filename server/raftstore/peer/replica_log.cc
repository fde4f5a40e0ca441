#include "server/raftstore/peer/replica_log.h"

namespace tikv::server {

void ReplicaLog::Write(log::Level level, RegionId region, PeerId peer, std::string_view text) {
  if (!Enabled(level)) return;
  uint64_t& lines = level >= log::Level::kWarn ? warnings_ : routine_;
  if (++lines > kLinesPerWindow && !Enabled(log::Level::kDebug)) {
    ++dropped_;
    return;
  }
  TIKV_LOG(logger_, level, text, {"region_id", region.value}, {"peer_id", peer.value});
}

void ReplicaLog::Tick() {
  const MonotonicTime now = clock_->Now();
  if (now - window_start_ < kWindow) return;
  if (dropped_ > 0) LOG_WARN(logger_, "dropped log lines about replicas", {"count", dropped_});
  window_start_ = now;
  routine_ = warnings_ = dropped_ = 0;
}

}  // namespace tikv::server
