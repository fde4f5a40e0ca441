// When a disk counts as full, and how that is reported.  Pure; the node measures every second.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "server/raftstore/peer/disk_table.h"

namespace pdpb {
class StoreStats;
}
namespace tikv::metrics {
class Samples;
}

namespace tikv::server {

// What storage.reserve-space keeps free: as configured (0: nothing), but on a small disk no more
// than a fifth of it, or nothing could ever be stored there.
uint64_t ReserveOf(uint64_t configured, uint64_t capacity);

// Almost full below the reserve, already full below half of it.
DiskUsage DiskUsageOf(uint64_t available, uint64_t reserve);

// What is left of `capacity` on a disk with so much available, when `used` is ours.
uint64_t AvailableOf(uint64_t capacity, uint64_t used, uint64_t disk_available);

// One measurement of a file system that the store writes to, in bytes.
struct WatchedDisk {
  DiskUsage usage() const { return DiskUsageOf(available, reserve); }
  // GC and compactions need space to free space, so they go on for longer than clients' deletes.
  // Otherwise those could fill the disk for good.
  bool HasRoomToReclaim() const { return reserve == 0 || available > reserve / 4; }

  std::string_view name;  // "data" or "raft".
  uint64_t capacity = 0;
  uint64_t available = 0;
  uint64_t reserve = 0;
};

// As tikv_store_disk_bytes and tikv_store_disk_state.
void CollectDisks(std::span<const WatchedDisk> disks, metrics::Samples* samples);
// For PD's list of stores.  The protocol has no field for them, so they travel as named numbers,
// such as "disk/data/reserve_bytes".
void ReportDisks(std::span<const WatchedDisk> disks, pdpb::StoreStats* stats);

}  // namespace tikv::server
