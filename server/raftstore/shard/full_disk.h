// What leaders withhold from a store whose disk is full.
#pragma once

#include <cstdint>

#include "proto/metapb.pb.h"
#include "server/raftstore/peer/disk_table.h"

namespace tikv::server {

// Entries and snapshots would fill the store's disk to the last byte.  They wait, unless the region
// has no quorum without full disks.
inline bool WaitsForDiskSpace(const DiskTable& disks, const metapb::Region& region,
                              uint64_t store) {
  if (disks.Of(store) != DiskUsage::kAlreadyFull) return false;
  int voters = 0, full = 0;
  for (const metapb::Peer& peer : region.peers()) {
    if (peer.role() == metapb::PeerRole::Learner) continue;
    ++voters;
    if (disks.Of(peer.store_id()) == DiskUsage::kAlreadyFull) ++full;
  }
  return full * 2 < voters;
}

}  // namespace tikv::server
