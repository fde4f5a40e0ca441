#include <fmt/core.h>

#include <algorithm>
#include <tuple>

#include "operator/reconcile/preflight.h"
#include "operator/reconcile/rules.h"
#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

constexpr char kRestartStoreStep[] = "RestartStore";
constexpr char kTask[] = "tikv-rolling";  // As PD knows such work; by the name of the store.

// A store with many leaders gets time to regain them before the next restart.  Otherwise the last
// store to be restarted would lead every region.
constexpr int64_t kManyLeaders = 200;
constexpr absl::Duration kReturnTime = absl::Seconds(400);

// A store is given one second for this many regions to close, and half a minute at least.
constexpr int64_t kRegionsPerSecond = 200;

bool LeadersAreBack(const Pass& pass, const Store& store) {
  const api::Eviction& eviction = *store.status.eviction;
  return eviction.leaders < kManyLeaders || store.pd->leaders * 3 >= eviction.leaders * 2 ||
         pass.now >= eviction.released + kReturnTime;
}

// Ends the leader eviction of a store that has been restarted.
void Release(Pass& pass, Store* store) {
  std::optional<api::Eviction>& eviction = store->status.eviction;
  if (!eviction || store->leaving() || store->outdated()) return;
  const std::string& name = store->meta.name;
  if (!store->up() || !pass.Settled(*store)) {
    pass.Wait(absl::Seconds(3));
    return pass.Step(kRestartStoreStep, name, "the store to be up and ready");
  }
  if (store->status.drain) return eviction.reset();  // Its leaders stay away for another reason.
  // Set only once, or every pass would write the status.
  if (eviction->released == api::kNever) eviction->released = pass.now;
  if (pass.seen.pd->evicting.contains(store->pd->id)) {
    pass.Do(PdCall{pdapi::StopEvicting{store->pd->id}});
    pass.Wait(absl::Seconds(2));
    return pass.Step(kRestartStoreStep, name, "leaders to come back");
  }
  if (LeadersAreBack(pass, *store)) return eviction.reset();
  pass.Wait(absl::Seconds(5));
  pass.Step(kRestartStoreStep, name, fmt::format("{} leaders to come back", eviction->leaders),
            eviction->released + kReturnTime);
}

// One whose restart has begun, then what does not run anyway, is not ready, or leads least.
Store* PickOutdatedStore(Pass& pass) {
  Store* next = nullptr;
  const auto rank = [](const Store& s) {
    return std::tuple(!s.status.eviction, !s.broken(), s.ready(),
                      s.pd != nullptr ? s.pd->leaders : 0, s.meta.name);
  };
  for (Store& store : pass.stores) {
    if (!store.outdated() || store.pod->meta.being_deleted() || store.removed) continue;
    if (store.leaving() && !store.broken()) continue;  // It ends soon.
    if (next == nullptr || rank(store) < rank(*next)) next = &store;
  }
  return next;
}

// True once the leaders are away, for long enough, or have nowhere to go.
bool LeadersAreEvicted(Pass& pass, Store* store) {
  const int64_t up = std::ranges::count_if(pass.stores, &Store::up);
  if (store->pd == nullptr || up < 2 || WantedVoters(pass).most == 1) return true;
  std::optional<api::Eviction>& eviction = store->status.eviction;
  if (!eviction) {
    eviction = api::Eviction{.since = pass.now, .leaders = store->pd->leaders};
    pass.Tell(*store, "RestartingStore", store->WhyRestart());
  }
  pass.Wait(absl::Seconds(2));
  if (!pass.seen.pd->evicting.contains(store->pd->id)) {
    pass.Do(PdCall{pdapi::EvictLeaders{store->pd->id}});
  }
  return store->pd->leaders == 0 || pass.now >= eviction->since + pass.cluster.spec.evict_timeout;
}

// Takes PD's maintenance lock; false while somebody else holds it.
bool IsAnnounced(Pass& pass, const std::string& name) {
  const std::optional<pdapi::Maintenance>& task = pass.seen.pd->maintenance;
  if (!task) {
    pass.Do(PdCall{pdapi::BeginMaintenance{{kTask, name}}});
  } else if (task->type != kTask || task->id != name) {
    pass.Wait(absl::Seconds(5));
    pass.Step(kRestartStoreStep, name,
              fmt::format("other maintenance, {} {}", task->type, task->id));
    return false;
  }
  return true;
}

// Releases this cluster's maintenance lock once its store is back or gone.
void EndMaintenance(Pass& pass) {
  const std::optional<pdapi::Maintenance>& task = pass.seen.pd->maintenance;
  const bool ours =
      task && task->type == kTask && task->id.starts_with(pass.cluster.meta.name + "-");
  if (!ours) return;
  for (const Store& store : pass.stores) {
    const bool back = store.up() && pass.Settled(store) && !store.outdated();
    if (store.meta.name != task->id || store.leaving()) continue;
    if (!back || store.status.eviction) return;
  }
  pass.Do(PdCall{pdapi::EndMaintenance{*task}});
}

void Restart(Pass& pass, Store* store) {
  const std::string& name = store->meta.name;
  const api::Pod& pod = *store->pod;
  if (store->broken()) {
    pass.Tell(*store, "RestartingStore", "its pod is not running: " + pod.trouble);
    pass.Do(Delete{api::RefTo(pod), pod.meta.uid});
    return pass.Step(kRestartStoreStep, name, "its new pod");
  }
  // What was begun within the window is brought to its end.
  std::string closed = store->status.eviction || !store->ready() ? "" : pass.WhyNotMaintain();
  if (!closed.empty()) return pass.Step(kWaitForWindow, name, std::move(closed));
  std::string why = pass.WhyNotDisturb(store);
  if (why.empty()) why = pass.WhyNotStop(*store);
  if (!why.empty()) {
    pass.Wait(absl::Seconds(5));
    return pass.Step(kRestartStoreStep, name, why);
  }
  if (!SuccessorCanBeScheduled(pass, *store)) return;
  pass.Do(DryRunSuccessor(pass, *store));
  if (!IsAnnounced(pass, name)) return;
  if (!LeadersAreEvicted(pass, store)) {
    return pass.Step(kRestartStoreStep, name,
                     fmt::format("{} leaders to move away", store->pd->leaders),
                     store->status.eviction->since + pass.cluster.spec.evict_timeout);
  }
  const int64_t regions = store->pd == nullptr ? 0 : store->pd->regions;
  const absl::Duration grace = absl::Seconds(std::max<int64_t>(30, regions / kRegionsPerSecond));
  if (store->up()) pass.Do(PdCall{pdapi::ReserveStop{store->pd->id}});
  pass.TakeDown(*store, grace);
  pass.Step(kRestartStoreStep, name, "its new pod");
}

}  // namespace

void RestartStores(Pass& pass) {
  if (!pass.seen.pd) return;
  for (Store& store : pass.stores) Release(pass, &store);
  EndMaintenance(pass);
  pass.BeginTask();
  const bool pd_first = std::ranges::any_of(pass.members, &Member::outdated);
  Store* store = PickOutdatedStore(pass);
  if (store == nullptr) return;
  // One whose restart has begun is brought to its end: PD waits for it.
  if (!pd_first || store->broken() || store->status.eviction) Restart(pass, store);
}

}  // namespace tikv_operator::reconcile
