#include "operator/reconcile/capacity.h"

#include <fmt/core.h>

#include <cmath>

#include "operator/api/quantity.h"
#include "operator/reconcile/placement.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

// Clouds limit how often a volume may change, so the steps are large.
constexpr double kGrowth = 1.5;
// A file system that shows less than this share of its claim has not grown with it yet.
constexpr double kLeastVisibleShare = 0.8;

double BytesOf(const std::string& quantity) { return api::ParseQuantity(quantity).value_or(0); }

// Null unless the store is up and has reported it.
const pdapi::Disk* ReportedDisk(const Store& store, const char* name) {
  if (!store.up()) return nullptr;
  const auto it = store.pd->disks.find(name);
  return it == store.pd->disks.end() ? nullptr : &it->second;
}

// The usable space of some disks.
struct Space {
  void Add(const pdapi::Disk& disk) {
    usable += static_cast<double>(disk.usable_bytes());
    left += static_cast<double>(disk.left_bytes());
  }
  int64_t used_percent() const { return static_cast<int64_t>(100 * (usable - left) / usable); }

  double usable = 0, left = 0;
};

// The store's report is not yet that of the size which was last asked for.
bool IsGrowing(const api::Claim& claim, const pdapi::Disk& disk) {
  const double capacity = BytesOf(claim.capacity);
  return capacity < BytesOf(claim.requested) ||
         static_cast<double>(disk.capacity_bytes) < kLeastVisibleShare * capacity;
}

// The volume is a folder on a larger file system, so its claim's size means nothing.
bool IsShared(const api::Claim& claim, const pdapi::Disk& disk) {
  return static_cast<double>(disk.capacity_bytes) > 2 * BytesOf(claim.capacity);
}

std::string RoundedUp(double bytes) {
  constexpr double kMi = 1 << 20, kGi = 1 << 30;
  return bytes < kGi ? fmt::format("{:.0f}Mi", std::ceil(bytes / kMi))
                     : fmt::format("{:.0f}Gi", std::ceil(bytes / kGi));
}

// A larger volume is on its way, which is cheaper than moving data to another store.
bool AwaitsLargerVolume(const Pass& pass, const Store& store, const pdapi::Disk& disk) {
  const api::Claim& claim = *store.claim;
  const bool refused =
      std::ranges::count(pass.seen.failures, claim.meta.name, &Failure::subject) > 0;
  if (refused || disk.left_bytes() < disk.capacity_bytes / 10) return false;
  return IsGrowing(claim, disk) ||
         BytesOf(WantedSize(store, store.volumes[0])) > BytesOf(claim.requested);
}

// How full the group is; nullopt while it is changing.  With no more zones than replicas, each zone
// holds all data, so the fullest counts.
std::optional<int64_t> UsedPercent(const Pass& pass, const Group& group) {
  Space all;
  std::map<std::string, Space> zones;
  int64_t stores = 0;
  const auto& topology = pass.cluster.spec.topology;
  for (const Store& store : pass.stores) {
    if (store.group != &group || store.leaving()) continue;
    const pdapi::Disk* disk = ReportedDisk(store, pdapi::kDataDisk);
    if (disk == nullptr || store.claim == nullptr || AwaitsLargerVolume(pass, store, *disk))
      return std::nullopt;
    ++stores;
    all.Add(*disk);
    zones[topology.empty() ? "" : DomainOf(pass, store, topology[0].node_label)].Add(*disk);
  }
  if (stores == 0 || stores != group.replicas()) return std::nullopt;
  int64_t percent = all.used_percent();
  if (std::ssize(zones) > pass.cluster.spec.max_replicas) return percent;
  for (const auto& [zone, space] : zones) percent = std::max(percent, space.used_percent());
  return percent;
}

}  // namespace

std::string WantedSize(const Instance& instance, const Volume& volume) {
  const std::optional<api::Autoscaling>& scaling = instance.group->autoscaling;
  const api::Claim& claim = *volume.claim;
  const double least = BytesOf(volume.storage->size);
  if (!scaling || BytesOf(scaling->max_volume_size) <= least || BytesOf(claim.requested) < least)
    return volume.storage->size;
  std::string size = claim.requested;
  const pdapi::Disk* disk = ReportedDisk(static_cast<const Store&>(instance), volume.disk);
  if (disk != nullptr && !IsGrowing(claim, *disk) && !IsShared(claim, *disk)) {
    Space space;
    space.Add(*disk);
    if (space.used_percent() >= scaling->used_percent)
      size = RoundedUp(BytesOf(claim.capacity) * kGrowth);
  }
  return BytesOf(size) < BytesOf(scaling->max_volume_size) ? size : scaling->max_volume_size;
}

api::Storage InitialStorage(const Pass& pass, const Instance& instance, const Volume& volume) {
  api::Storage storage = *volume.storage;
  const double bound =
      BytesOf(instance.group->autoscaling.value_or(api::Autoscaling()).max_volume_size);
  for (const Store& store : pass.stores) {
    for (const Volume& other : store.volumes) {
      if (other.storage != volume.storage || other.claim == nullptr) continue;
      const double bytes = BytesOf(other.claim->capacity);
      if (bytes > BytesOf(storage.size) && bytes <= bound) storage.size = other.claim->capacity;
    }
  }
  return storage;
}

void AutoscaleStores(Pass& pass) {
  for (const Group& group : pass.groups) {
    const std::optional<api::Autoscaling>& scaling = group.autoscaling;
    if (pass.groups_stale || !scaling || group.replicas() >= scaling->max_stores.value_or(0))
      continue;
    const std::optional<int64_t> percent = UsedPercent(pass, group);
    if (!percent || *percent < scaling->used_percent) continue;
    pass.BeginTask();
    pass.Do(Patch{group.ref(), group.meta.uid, {{"spec", {{"replicas", group.replicas() + 1}}}}});
    pass.Do(Event{api::RefTo(pass.cluster), false, "AddingStore",
                  fmt::format("{} is {}% full", group.meta.name, *percent)});
  }
}

Finding IsShortOfSpace(const Pass& pass) {
  Finding worst;
  for (const Store& store : pass.stores) {
    for (const Volume& volume : store.volumes) {
      const pdapi::Disk* disk = ReportedDisk(store, volume.disk);
      if (disk == nullptr || disk->left_bytes() >= disk->capacity_bytes / 10) continue;
      const bool full = disk->left_bytes() <= 0;
      worst = {
          true, full ? "DiskFull" : "DiskAlmostFull",
          fmt::format("{} {} writes for lack of space on {}: enlarge the volumes, add stores or "
                      "delete data",
                      store.meta.name, full ? "refuses" : "will soon refuse", volume.claim_name)};
      if (full) return worst;
    }
  }
  return worst;
}

}  // namespace tikv_operator::reconcile
