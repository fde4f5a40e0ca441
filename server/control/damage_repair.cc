#include "server/control/damage_repair.h"

#include <chrono>
#include <memory>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

// Null if the range reaches into the store's own records, which no peer could restore.
RegionMap::Region UserRangeOf(const KeyRange& range) {
  CHECK_LT(range.start, range.end);
  if (!range.start.starts_with(kDataPrefix)) return nullptr;
  auto keys = std::make_shared<metapb::Region>();
  keys->set_start_key(range.start.substr(1));
  if (range.end.starts_with(kDataPrefix)) keys->set_end_key(range.end.substr(1));
  return keys;
}

}  // namespace

DamageRepair::DamageRepair(DamageRepairDependencies deps)
    : deps_(std::move(deps)),
      files_(deps_.metrics->AddGauge("tikv_rocksdb_damaged_files",
                                     "Table files that are known to be damaged.")),
      files_deleted_(deps_.metrics->AddCounter("tikv_rocksdb_damaged_files_deleted",
                                               "Damaged table files that are gone.")) {}

void DamageRepair::Start() {
  deps_.timers->PostAfter(std::chrono::seconds(1), [this] {
    if (repairs_.empty() && !deps_.damage->suspected()) return Start();
    deps_.background->Post([this] {
      Step();
      Start();
    });
  });
}

void DamageRepair::Step() {
  const std::vector<engine::DamagedFile> files = deps_.damage->Survey();
  // Ranges can grow, so all are closed anew, and only then are the old ones opened.
  std::map<std::string, Repair> next;
  for (const engine::DamagedFile& file : files) next.emplace(file.name, Begin(file));
  CHECK_EQ(next.size(), files.size());
  for (const auto& [name, old] : std::exchange(repairs_, std::move(next))) {
    if (old.closed != nullptr) deps_.regions->EndCleanup(old.closed);
    if (repairs_.contains(name)) continue;
    LOG_INFO(deps_.log, "a damaged table file is gone", {"file", name});
    files_deleted_.Add();
  }
  Publish();
  for (const engine::DamagedFile& file : files) Advance(file, &repairs_.at(file.name));
}

std::set<RegionId> DamageRepair::damaged_regions() const {
  const MutexLock lock(&mutex_);
  return damaged_regions_;
}

DamageRepair::Repair DamageRepair::Begin(const engine::DamagedFile& file) {
  Repair repair{.closed = file.discardable ? UserRangeOf(file.range) : nullptr};
  if (repair.closed != nullptr) deps_.regions->BeginCleanup(repair.closed);
  if (const auto known = repairs_.find(file.name); known != repairs_.end()) {
    repair.only_copy = known->second.only_copy;
  } else if (repair.closed != nullptr) {
    LOG_ERROR(deps_.log, "a table file is damaged, asking PD to replace the replicas in it",
              {"file", file.name}, {"cf", engine::CfName(file.cf)}, {"error", file.error});
  } else if (!file.discardable && file.cf != engine::Cf::kRaft) {
    deps_.on_fatal(DataLoss("table file {} in level 0 is lost, which a restart repairs: {}",
                            file.name, file.error));
  } else {
    LOG_ERROR(deps_.log, "a table file is damaged beyond repair: replace this store",
              {"file", file.name}, {"cf", engine::CfName(file.cf)}, {"error", file.error});
  }
  return repair;
}

void DamageRepair::Advance(const engine::DamagedFile& file, Repair* repair) {
  if (repair->closed == nullptr) return deps_.damage->SetOnlyCopy(file.name, true);
  const std::string& start = repair->closed->start_key();
  const std::string& end = repair->closed->end_key();
  const bool only_copy = deps_.regions->HasOnlyReplica(start, end);
  deps_.damage->SetOnlyCopy(file.name, only_copy);
  if (!std::exchange(repair->only_copy, only_copy) && only_copy) {
    LOG_ERROR(deps_.log,
              "a damaged table file holds the only replica of a region; compactions that need it "
              "free no space until the damaged keys are deleted",
              {"file", file.name});
  }
  // This includes a snapshot that was accepted before the range was closed.
  if (deps_.regions->Overlaps(start, end, RegionId())) return;
  if (const absl::StatusOr<bool> done = deps_.damage->Discard(file); !done.ok()) {
    LOG_WARN(deps_.log, "cannot discard a damaged table file, trying again", {"file", file.name},
             {"error", done.status()});
  }
}

void DamageRepair::Publish() {
  files_.Set(static_cast<double>(repairs_.size()));
  std::set<RegionId> regions;
  for (const auto& [name, repair] : repairs_) {
    if (repair.closed == nullptr) continue;
    const std::vector<RegionId> ids =
        deps_.regions->Intersecting(repair.closed->start_key(), repair.closed->end_key());
    regions.insert(ids.begin(), ids.end());
  }
  {
    const MutexLock lock(&mutex_);
    if (regions == damaged_regions_) return;
    damaged_regions_ = std::move(regions);
  }
  deps_.on_change();
}

}  // namespace tikv::server
