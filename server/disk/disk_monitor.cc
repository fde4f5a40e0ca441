#include "server/disk/disk_monitor.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "lib/base/check.h"

namespace tikv::server {
namespace {

std::array<std::pair<const char*, uint64_t>, 3> SizesOf(const WatchedDisk& disk) {
  return {{{"capacity", disk.capacity}, {"available", disk.available}, {"reserve", disk.reserve}}};
}

}  // namespace

uint64_t UsedBytes(const engine::KvEngine& engine, const raftlog::RaftLog& raft_log) {
  const raftlog::LogStats log = raft_log.Stats();
  uint64_t used = log.disk_bytes + log.retired_bytes;
  for (const auto& [name, value] : engine.Stats()) {
    if (name.starts_with("total-sst-files-size/") || name.starts_with("total-blob-file-size/") ||
        name.starts_with("cur-size-all-mem-tables/")) {
      used += value;
    }
  }
  return used;
}

uint64_t ReserveOf(uint64_t configured, uint64_t capacity) {
  return std::min(configured, capacity / 5);
}

disk_usage::DiskUsage DiskUsageOf(uint64_t available, uint64_t reserve) {
  if (reserve == 0) return disk_usage::Normal;
  if (available <= reserve / 2) return disk_usage::AlreadyFull;
  return available <= reserve ? disk_usage::AlmostFull : disk_usage::Normal;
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

void DiskMonitor::Start(std::function<void(bool)> on_check) {
  CHECK(on_check_ == nullptr) << "the disk monitor was started twice";
  on_check_ = std::move(on_check);
  if (options_.reserve > 0) Check();
}

std::vector<WatchedDisk> DiskMonitor::Measure() const {
  std::vector<WatchedDisk> disks;
  if (const auto space = options_.files->Space(options_.data_dir); space.ok()) {
    const uint64_t granted = options_.capacity;
    const uint64_t capacity = granted == 0 ? space->capacity : std::min(granted, space->capacity);
    const uint64_t used = granted == 0 ? 0 : options_.used_bytes();
    disks.push_back({"data", capacity, AvailableOf(capacity, used, space->available),
                     ReserveOf(options_.reserve, capacity)});
  }
  if (options_.raft_dir.empty()) return disks;
  if (const auto space = options_.files->Space(options_.raft_dir); space.ok()) {
    const uint64_t reserve = options_.reserve == 0 ? 0 : options_.raft_reserve;
    disks.push_back(
        {"raft", space->capacity, space->available, ReserveOf(reserve, space->capacity)});
  }
  return disks;
}

void DiskMonitor::Check() {
  const std::vector<WatchedDisk> disks = Measure();
  bool changed = !disks.empty() && SetUsage(std::ranges::max(disks, {}, &WatchedDisk::usage));
  const bool room = std::ranges::all_of(disks, &WatchedDisk::HasRoomToReclaim);
  changed |= room_to_reclaim_.exchange(room) != room;
  if (const auto data = std::ranges::find(disks, "data", &WatchedDisk::name); data != disks.end())
    bytes_until_full_ = data->available - std::min(data->available, data->reserve);
  on_check_(changed);
  // A disk near its reserve fills within a second.
  const bool near = std::ranges::any_of(
      disks, [](const WatchedDisk& disk) { return disk.available < 4 * disk.reserve; });
  options_.timers->PostAfter(std::chrono::milliseconds(near ? 100 : 1000),
                             [this] { options_.background->Post([this] { Check(); }); });
}

bool DiskMonitor::SetUsage(const WatchedDisk& fullest) {
  constexpr const char* kNames[] = {"normal", "almost full", "already full"};
  const disk_usage::DiskUsage before = usage_.exchange(fullest.usage());
  if (before == fullest.usage()) return false;
  LOG_WARN(options_.log, "disk usage state changed", {"from", kNames[before]},
           {"to", kNames[fullest.usage()]}, {"disk", fullest.name},
           {"available", fullest.available}, {"reserve", fullest.reserve});
  return true;
}

}  // namespace tikv::server
