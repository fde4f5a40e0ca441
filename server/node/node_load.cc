// What the node watches about itself: its disk, and the load that PD is told of.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <utility>
#include <vector>

#include "lib/base/status.h"
#include "server/node/engine_options.h"
#include "server/node/node_impl.h"

namespace tikv::server {

using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

// PD merges no regions that this store would split again.  The protocol has no field for that.
void AddSplitLimits(const RaftStoreConfig& config, pdpb::StoreStats* stats) {
  const auto add = [stats](const char* name, uint64_t value) {
    pdpb::RecordPair* pair = stats->add_op_latencies();
    pair->set_key(name);
    pair->set_value(value);
  };
  add("region-max-size", config.region_max_bytes);
  add("region-max-keys", config.region_max_keys);
}

}  // namespace

// What is acknowledged is on disk; what is not will never be answered.
void Node::Impl::EndWithoutRoom(const absl::Status& status) {
  const std::string text = fmt::format(
      "cannot write to data directory {} ({}), so this store is stopping; no data is lost, and if "
      "the disk is still full after a restart, the store waits for free space",
      config_.storage.data_dir, Message(status));
  LOG_FATAL(log_, text, {"error", status});
  if (!config_.log.file.filename.empty()) log::PrintToStderr("tikv-server", text, log_.style());
  _exit(1);
}

std::vector<WatchedDisk> Node::Impl::MeasureDisks() {
  const StorageConfig& storage = config_.storage;
  std::vector<WatchedDisk> disks;
  if (const auto space = files_.Space(storage.data_dir); space.ok()) {
    const uint64_t granted = config_.raftstore.capacity.bytes;
    const uint64_t capacity = granted == 0 ? space->capacity : std::min(granted, space->capacity);
    const uint64_t used = granted == 0 ? 0 : UsedBytes(*engine_, *raft_log_);
    disks.push_back({"data", capacity, AvailableOf(capacity, used, space->available),
                     ReserveOf(storage.reserve_space.bytes, capacity)});
  }
  if (config_.raft_engine.dir.empty()) return disks;
  if (const auto space = files_.Space(config_.raft_engine.dir); space.ok()) {
    const uint64_t reserve =
        storage.reserve_space.bytes == 0 ? 0 : storage.reserve_raft_space.bytes;
    disks.push_back(
        {"raft", space->capacity, space->available, ReserveOf(reserve, space->capacity)});
  }
  return disks;
}

void Node::Impl::WatchDisks() {
  const std::vector<WatchedDisk> disks = MeasureDisks();
  if (!disks.empty()) SetDiskUsage(std::ranges::max(disks, {}, &WatchedDisk::usage));
  room_to_reclaim_ = std::ranges::all_of(disks, &WatchedDisk::HasRoomToReclaim);
  // A store that has room itself cannot tell how close to the last byte the others are.
  transactions_->gc_worker.settings().writes_to_full_disks =
      disk_usage_ != DiskUsage::kNormal && room_to_reclaim_;
  // A disk near its reserve fills within a second.
  const bool near = std::ranges::any_of(
      disks, [](const WatchedDisk& disk) { return disk.available < 4 * disk.reserve; });
  completions_.PostAfter(milliseconds(near ? 100 : 1000),
                         [this] { background_.Post([this] { WatchDisks(); }); });
}

void Node::Impl::SetDiskUsage(const WatchedDisk& fullest) {
  constexpr const char* kNames[] = {"normal", "almost full", "already full"};
  const DiskUsage usage = fullest.usage();
  const DiskUsage before = disk_usage_.exchange(usage);
  if (usage == before) return;
  LOG_WARN(log_, "disk usage state changed", {"from", kNames[static_cast<int>(before)]},
           {"to", kNames[static_cast<int>(usage)]}, {"disk", fullest.name},
           {"available", fullest.available}, {"reserve", fullest.reserve});
  regions_->SetDiskUsage(usage);
  reporter_->ReportNow();
}

void Node::Impl::CollectRejections(metrics::Samples* samples) const {
  const auto add = [samples](std::string_view reason, uint64_t count) {
    samples->AddCounter("tikv_admission_rejected_total",
                        "Requests and messages rejected because of overload.",
                        {{"reason", std::string(reason)}}, static_cast<double>(count));
  };
  for (uint8_t i = 0; i < static_cast<uint8_t>(Overload::kCount); ++i) {
    const auto reason = static_cast<Overload>(i);
    add(OverloadLabel(reason), admission_.rejected(reason));
  }
  samples->AddGauge("tikv_scheduler_discard_ratio",
                    "Writes rejected because compaction is behind, per ten million.", {},
                    admission_.write_pressure() * 10'000'000);
}

void Node::Impl::StartLoadMonitor() {
  const auto options = [this] {
    const SplitConfig split = live_config_.Get()->split;
    return LoadSplitOptions{.qps_threshold = split.qps_threshold,
                            .byte_threshold = split.byte_threshold.bytes,
                            .detect_times = split.detect_times,
                            .sample_num = split.sample_num,
                            .sample_threshold = split.sample_threshold,
                            .balance_score = split.split_balance_score,
                            .contained_score = split.split_contained_score};
  };
  load_monitor_.emplace(LoadMonitorDependencies{.store = identity_.store,
                                                .encode_raw_keys = identity_.api == ApiVersion::kV2,
                                                .sampler = &load_sampler_,
                                                .admin = regions_.get(),
                                                .clock = &clock_,
                                                .strand = &pd_strand_,
                                                .log = log_,
                                                .metrics = &metrics_,
                                                .options = options});
  load_monitor_->Start();
}

void Node::Impl::StartDamageRepair() {
  damage_repair_.emplace(DamageRepairDependencies{.damage = engine_->damage(),
                                                  .regions = regions_->region_map(),
                                                  .timers = &completions_,
                                                  .background = &background_,
                                                  .log = log_,
                                                  .metrics = &metrics_,
                                                  .on_change = [this] { reporter_->ReportNow(); }});
  damage_repair_->Start();
}

// From 80 on, client-go avoids a store and PD sends it no leaders.  At 100, PD's evict-slow-store
// would keep them away for half an hour after the store has recovered.
int32_t Node::Impl::ReportedSlowScore() const {
  return std::max(disk_inspector_.slow_score(), regions_->IsSlow() ? 80 : 0);
}

void Node::Impl::AddLoad(pdpb::StoreStats* stats) {
  load_monitor_->Report(stats);
  for (const RegionId id : damage_repair_->damaged_regions()) {
    stats->add_damaged_regions_id(id.value);
  }
  const RaftStoreStats& regions = regions_->stats();
  size_t next = 0;
  // What was added to a counter since the last report.
  const auto since = [&](uint64_t now) { return now - std::exchange(reported_[next++], now); };
  stats->set_bytes_written(since(regions.bytes_written));
  stats->set_keys_written(since(regions.keys_written));
  stats->set_slow_score(static_cast<uint64_t>(ReportedSlowScore()));
  stats->set_is_busy(since(regions.refused + admission_.rejected(Overload::kCompaction)) > 0);
  stats->set_bytes_read(since(reads_->flow().bytes()));
  stats->set_keys_read(since(reads_->flow().keys()));
  stats->set_sending_snap_count(static_cast<uint32_t>(regions.sending_snapshots));
  stats->set_receiving_snap_count(static_cast<uint32_t>(regions.receiving_snapshots));
  stats->set_applying_snap_count(static_cast<uint32_t>(regions.applying_snapshots));
  const auto served = [&](std::initializer_list<Method> methods) {
    uint64_t sum = 0;
    for (const Method method : methods) sum += service_metrics_.Served(method);
    return since(sum);
  };
  AddSplitLimits(RaftStoreConfigOf(*live_config_.Get(), memory_limit_), stats);
  ReportDisks(MeasureDisks(), stats);
  pdpb::QueryStats* queries = stats->mutable_query_stats();
  queries->set_get(served({Method::kRawGet, Method::kRawBatchGet, Method::kRawGetKeyTtl,
                           Method::kGet, Method::kBatchGet}));
  queries->set_scan(
      served({Method::kRawScan, Method::kRawBatchScan, Method::kRawChecksum, Method::kScan}));
  queries->set_put(served({Method::kRawPut, Method::kRawBatchPut, Method::kRawCompareAndSwap}));
  queries->set_delete_(served({Method::kRawDelete, Method::kRawBatchDelete}));
  queries->set_deleterange(served({Method::kRawDeleteRange, Method::kDeleteRange}));
  queries->set_acquirepessimisticlock(served({Method::kPessimisticLock}));
  queries->set_prewrite(served({Method::kPrewrite}));
  queries->set_commit(served({Method::kCommit}));
  queries->set_rollback(served({Method::kBatchRollback}));
}

}  // namespace tikv::server
