#include <fmt/core.h>

#include <algorithm>

#include "operator/reconcile/placement.h"
#include "operator/reconcile/rules.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/rules.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kRemoveStoreStep[] = "RemoveStore";

std::string GiB(double bytes) { return fmt::format("{:.1f} GiB", bytes / (1 << 30)); }

// What the stores that would get its data can take.  With no more zones than replicas, those are
// the ones in its own zone.  `margin` is the share of each disk that is to stay free beside its
// reserve.
double RoomFor(const Pass& pass, const Store& leaving, double margin) {
  const std::string label = spec::ZoneLabel(pass.cluster.spec);
  const auto zone_of = [&label](const Store& store) {
    const auto zone = store.pd->labels.find(label);
    return zone == store.pd->labels.end() ? "" : zone->second;
  };
  std::map<std::string, double> by_zone;
  double all = 0;
  for (const Store& store : pass.stores) {
    if (!store.up() || store.leaving()) continue;
    const auto reported = store.pd->disks.find(pdapi::kDataDisk);
    const pdapi::Disk disk = reported != store.pd->disks.end()
                                 ? reported->second
                                 : pdapi::Disk{store.pd->capacity_bytes, store.pd->available_bytes};
    const double room = std::max(0.0, static_cast<double>(disk.left_bytes()) -
                                          margin * static_cast<double>(disk.capacity_bytes));
    by_zone[zone_of(store)] += room;
    all += room;
  }
  const auto own = by_zone.find(zone_of(leaving));
  const bool stays_in_zone =
      own != by_zone.end() && std::ssize(by_zone) == pass.cluster.spec.max_replicas;
  return stays_in_zone ? own->second : all;
}

// Why its data cannot go to the others; empty when it can.
std::string WhyNotEnough(const Pass& pass, const Store& leaving) {
  int64_t up = 0;
  for (const Store& store : pass.stores) {
    if (&store == &leaving || store.removed || store.pd == nullptr) continue;
    if (store.up()) {
      up += store.leaving() ? 0 : 1;
    } else if (!store.leaving()) {
      return fmt::format("{} is {}", store.meta.name, store.pd->state);
    }
  }
  const int64_t replicas = pass.cluster.spec.max_replicas;
  if (up < replicas) {
    return fmt::format("only {} other stores are up, but each region needs {} replicas", up,
                       replicas);
  }
  if (std::string why = WhyRulesNeed(pass, leaving); !why.empty()) return why;
  // A replacement must go on also in a cluster that is nearly full.
  const bool shrinks = leaving.spec.offline_reason == api::kScaled;
  const double needed = static_cast<double>(leaving.pd->used_bytes) * (shrinks ? 1.2 : 1);
  if (const double room = RoomFor(pass, leaving, shrinks ? 0.1 : 0); room < needed) {
    return fmt::format("the other stores have room for {}, {} are needed", GiB(room), GiB(needed));
  }
  return "";
}

// What else is going on that it has to wait for.
std::string WhyNotNow(const Pass& pass, const Store& leaving) {
  if (leaving.group != nullptr && leaving.group->created > 0) return "its replacement";
  for (const Store& store : pass.stores) {
    if (&store == &leaving || store.removed) continue;
    // A store that is down anyway takes nothing away by leaving; the other may even wait for that.
    if (store.status.eviction && leaving.up()) return "leaders are kept off " + store.meta.name;
    if (store.status.removal) return store.meta.name + " is being removed";
    if (store.pd == nullptr && !store.leaving()) return store.meta.name + " has not come up yet";
    if (store.up() && !std::ranges::includes(store.pd->labels, TopologyLabelsOf(pass, store)))
      return store.meta.name + " has not been labeled yet";
  }
  return "";
}

// True once no requests go to the store any more, or for long enough.
bool LeadersAreAway(Pass& pass, Store* store) {
  // It leads nothing, or its regions have no other replica to lead them.
  if (!store->up() || WantedVoters(pass).most == 1) return true;
  std::optional<api::Eviction>& eviction = store->status.eviction;
  if (!eviction) {
    eviction = api::Eviction{.since = pass.now, .leaders = store->pd->leaders};
    pass.Tell(*store, "RemovingStore",
              fmt::format("moving its {} regions to other stores", store->pd->regions));
  }
  if (!pass.seen.pd->evicting.contains(store->pd->id)) {
    pass.Do(PdCall{pdapi::EvictLeaders{store->pd->id}});
    pass.Wait(absl::Seconds(2));
  }
  const absl::Time deadline = eviction->since + pass.cluster.spec.evict_timeout;
  if (store->pd->leaders == 0 || pass.now >= deadline) return true;
  pass.Wait(absl::Seconds(2));
  pass.Step(kRemoveStoreStep, store->meta.name,
            fmt::format("{} leaders to move away", store->pd->leaders), deadline);
  return false;
}

// Its data is moving.
void Watch(Pass& pass, Store* store) {
  if (!store->status.removal) store->status.removal.emplace().since = pass.now;
  const api::Removal& removal = *store->status.removal;
  const absl::Time end =
      removal.left_seconds > 0 ? pass.now + absl::Seconds(removal.left_seconds) : api::kNever;
  pass.Wait(absl::Seconds(5));
  pass.Step(kRemoveStoreStep, store->meta.name,
            fmt::format("{} regions to move away", store->pd->regions), end);
}

void Leave(Pass& pass, Store* store) {
  const std::string& name = store->meta.name;
  if (store->awaits_recovery) return;
  if (store->removed) {
    const bool evicting = store->pd != nullptr && pass.seen.pd->evicting.contains(store->pd->id);
    if (evicting) pass.Do(PdCall{pdapi::StopEvicting{store->pd->id}});
    if (store->pod == nullptr)
      pass.Tell(*store, "StoreRemoved", "its data has moved to other stores");
    return Retire(pass, store);
  }
  if (store->pd == nullptr) {
    // It never served: nothing to move.  One that PD knew and does not know now is another matter.
    if (store->status.id.empty()) return Retire(pass, store);
    return pass.Block(
        "StoreUnknown",
        fmt::format("PD no longer knows {} (store {}), so its claim is kept. If `tikv-ctl cluster` "
                    "shows that no region lacks a replica, remove the finalizer with `kubectl edit "
                    "tikvstore {}` and delete that object",
                    name, store->status.id, name));
  }
  if (store->pd->state == "Offline") return Watch(pass, store);
  std::string why = WhyNotNow(pass, *store);
  if (!why.empty()) return pass.Step(kRemoveStoreStep, name, why);
  why = WhyNotEnough(pass, *store);
  if (!why.empty()) {
    pass.Block(
        "CannotRemoveStore",
        fmt::format("{}: {}. Bring stores back, or add some with `kubectl scale tikvgroup/{}`",
                    name, why, store->spec.group));
    return pass.Step(kRemoveStoreStep, name, why);
  }
  if (!LeadersAreAway(pass, store)) return;
  if (!store->status.removal) store->status.removal.emplace().since = pass.now;
  pass.Do(PdCall{pdapi::RemoveStore{store->pd->id}});
  pass.Wait(absl::Seconds(2));
  pass.Step(kRemoveStoreStep, name, "PD to move its regions away");
}

// It stays after all; what was begun is taken back.
void Stay(Pass& pass, Store* store) {
  if (!store->status.removal || store->pd == nullptr) return;
  if (store->pd->state == "Offline") {
    pass.Tell(*store, "KeepingStore", "the removal was cancelled");
    pass.Do(PdCall{pdapi::KeepStore{store->pd->id}});
    pass.Wait(absl::Seconds(2));
  } else {
    store->status.removal.reset();
  }
}

}  // namespace

void LetStoresGo(Pass& pass) {
  if (!pass.seen.pd) return;
  for (Store& store : pass.stores) {
    pass.BeginTask();
    store.leaving() ? Leave(pass, &store) : Stay(pass, &store);
  }
}

}  // namespace tikv_operator::reconcile
