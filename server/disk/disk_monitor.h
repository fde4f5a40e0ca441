// DiskMonitor: when a disk counts as full, and how that is reported.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/engine/engine.h"
#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "lib/raftlog/raft_log.h"
#include "proto/disk_usage.pb.h"
#include "proto/pdpb.pb.h"

namespace tikv::server {

// What the data takes: files and memtables of the engine, files of the Raft log.
uint64_t UsedBytes(const engine::KvEngine& engine, const raftlog::RaftLog& raft_log);

// What storage.reserve-space keeps free: as configured (0: nothing), but on a small disk no more
// than a fifth of it, or nothing could ever be stored there.
uint64_t ReserveOf(uint64_t configured, uint64_t capacity);

// Almost full below the reserve, already full below half of it.
disk_usage::DiskUsage DiskUsageOf(uint64_t available, uint64_t reserve);

// What is left of `capacity` on a disk with so much available, when `used` is ours.
uint64_t AvailableOf(uint64_t capacity, uint64_t used, uint64_t disk_available);

// One measurement of a file system that the store writes to, in bytes.
struct WatchedDisk {
  disk_usage::DiskUsage usage() const { return DiskUsageOf(available, reserve); }
  // GC, compactions and deletes need space to free space, so they go on for longer than other
  // writes.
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

// Tracks the usage of the store's fullest disk.  Thread-safe.
class DiskMonitor {
 public:
  // The pointers must outlive the monitor, and both runners be stopped before it is destroyed.
  struct Options {
    FileSystem* files = nullptr;
    Executor* timers = nullptr;
    TaskRunner* background = nullptr;  // May block.
    log::Logger log;
    std::string data_dir;
    std::string raft_dir;   // "": the Raft log is in the data directory.
    uint64_t capacity = 0;  // Granted on the data disk; 0: all of it.
    uint64_t reserve = 0;   // 0: no disk is ever full.
    uint64_t raft_reserve = 0;
    std::function<uint64_t()> used_bytes;  // Of `capacity`.
  };

  explicit DiskMonitor(Options options) : options_(std::move(options)) {}

  // Checks once on the calling thread, then every second, or ten times as often near the reserve.
  // `on_check` runs after each check and is told whether usage() or has_room_to_reclaim() has
  // changed.  Call it once.
  void Start(std::function<void(bool changed)> on_check);
  // Blocks.  Leaves out the disks that cannot be measured.
  std::vector<WatchedDisk> Measure() const;

  // As of the last check.
  disk_usage::DiskUsage usage() const { return usage_; }
  bool full() const { return usage_ != disk_usage::Normal; }
  bool has_room_to_reclaim() const { return room_to_reclaim_; }
  uint64_t bytes_until_full() const { return bytes_until_full_; }  // On the data disk.

 private:
  void Check();
  bool SetUsage(const WatchedDisk& fullest);

  const Options options_;
  std::function<void(bool)> on_check_;
  std::atomic<disk_usage::DiskUsage> usage_{disk_usage::Normal};
  std::atomic<bool> room_to_reclaim_{true};
  std::atomic<uint64_t> bytes_until_full_{UINT64_MAX};
};

}  // namespace tikv::server
