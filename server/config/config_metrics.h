// The running configuration as numbers, for dashboards that show limits beside figures.
#pragma once

#include "lib/metrics/metrics.h"
#include "server/config/live_config.h"

namespace tikv::server {

// Adds the settings of the raftstore and RocksDB that are numbers.
void CollectConfig(LiveConfig* config, metrics::Samples* samples);

}  // namespace tikv::server
