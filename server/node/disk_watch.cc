#include "server/node/disk_watch.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "lib/metrics/metrics.h"
#include "proto/pdpb.pb.h"

namespace tikv::server {
namespace {

std::array<std::pair<const char*, uint64_t>, 3> SizesOf(const WatchedDisk& disk) {
  return {{{"capacity", disk.capacity}, {"available", disk.available}, {"reserve", disk.reserve}}};
}

}  // namespace

uint64_t ReserveOf(uint64_t configured, uint64_t capacity) {
  return std::min(configured, capacity / 5);
}

DiskUsage DiskUsageOf(uint64_t available, uint64_t reserve) {
  if (reserve == 0) return DiskUsage::kNormal;
  if (available <= reserve / 2) return DiskUsage::kAlreadyFull;
  return available <= reserve ? DiskUsage::kAlmostFull : DiskUsage::kNormal;
}

uint64_t AvailableOf(uint64_t capacity, uint64_t used, uint64_t disk_available) {
  return std::min(disk_available, capacity - std::min(capacity, used));
}

void CollectDisks(std::span<const WatchedDisk> disks, metrics::Samples* samples) {
  for (const WatchedDisk& disk : disks) {
    const std::string name(disk.name);
    for (const auto& [type, bytes] : SizesOf(disk)) {
      samples->AddGauge("tikv_store_disk_bytes",
                        "Disk space. Writes stop when no more than the reserve is available.",
                        {{"disk", name}, {"type", type}}, static_cast<double>(bytes));
    }
    samples->AddGauge("tikv_store_disk_state", "0: normal, 1: almost full, 2: already full.",
                      {{"disk", name}}, static_cast<int>(disk.usage()));
  }
}

void ReportDisks(std::span<const WatchedDisk> disks, pdpb::StoreStats* stats) {
  for (const WatchedDisk& disk : disks) {
    for (const auto& [type, bytes] : SizesOf(disk)) {
      pdpb::RecordPair* pair = stats->add_op_latencies();
      pair->set_key(fmt::format("disk/{}/{}_bytes", disk.name, type));
      pair->set_value(bytes);
    }
  }
}

}  // namespace tikv::server
