// The ClusterPort of tikv-ctl.
#pragma once

#include <memory>

#include "backup/port/cluster_port.h"
#include "client/ctl/command_line.h"

namespace tikv::client {

// Does no I/O yet.
std::shared_ptr<ClusterPort> NewRemoteCluster(Common options);

}  // namespace tikv::client
