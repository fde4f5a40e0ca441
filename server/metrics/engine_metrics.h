// The engine's figures under the names of TiKV's dashboards.
#pragma once

#include "lib/engine/engine.h"
#include "lib/env/clock.h"
#include "lib/metrics/metrics.h"
#include "lib/raftlog/raft_log.h"

namespace tikv::server {

void CollectEngine(const engine::KvEngine& engine, Clock* clock, metrics::Samples* samples);
void CollectRaftLog(const raftlog::LogStats& stats, metrics::Samples* samples);

}  // namespace tikv::server
