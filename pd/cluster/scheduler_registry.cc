#include "pd/cluster/scheduler_registry.h"

#include <algorithm>

#include "pd/core/config_keys.h"
#include "pd/core/json.h"
#include "pd/schedule/scheduler_keys.h"

namespace tikv::pd {
namespace {

absl::Status NoSuchScheduler() {
  return NotFound("[PD:scheduler:ErrSchedulerNotFound]scheduler not found");
}

void ActOnStore(StoreId store, SchedulerEntry* entry) {
  entry->scheduler->AddStore(store);
  entry->next_run_ms = entry->interval_ms = 0;
}

// Takes the members out of `items` that are shown but cannot be set.
absl::Status DropReadOnlyItems(const Scheduler::Json& shown, Scheduler::Json* items) {
  items->erase("name");
  for (const char* key : {"store-id-ranges", "evicted-stores", "ranges"}) {
    if (!shown.contains(key) || !items->contains(key)) continue;
    // The order of members does not count.
    if (nlohmann::json((*items)[key]) != nlohmann::json(shown[key])) {
      return InvalidArgument("{} cannot be changed here", key);
    }
    items->erase(key);
  }
  return absl::OkStatus();
}

// Takes store_id and ranges out of `items`, and returns the store if there is one.
absl::StatusOr<std::optional<StoreId>> TakeStoreItems(const StoreTable& stores,
                                                      Scheduler::Json* items,
                                                      Config::Notes* notes) {
  std::optional<StoreId> store;
  if (items->contains("store_id")) {
    const std::optional<uint64_t> id = AsUint((*items)["store_id"]);
    if (!id) return InvalidArgument("please input a right store id");
    RETURN_IF_ERROR(stores.Get(store.emplace(*id)).status());
    items->erase("store_id");
  }
  if (!items->contains("ranges")) return store;
  const Scheduler::Json& ranges = (*items)["ranges"];
  if (std::any_of(ranges.begin(), ranges.end(), [](const auto& key) { return key != ""; })) {
    if (store)
      return InvalidArgument("ranges are not supported: all leaders of the store would move");
    notes->push_back("ranges has no effect: the scheduler acts on all keys of its stores");
  }
  items->erase("ranges");
  return store;
}

absl::Status ConfigureEntry(const StoreTable& stores, Scheduler::Json items, SchedulerEntry* entry,
                            Config::Notes* notes) {
  Scheduler& scheduler = *entry->scheduler;
  const Scheduler::Json shown = scheduler.ConfigJson();
  if (!items.is_object() || (items.empty() && !shown.empty())) return scheduler.Configure(items);
  const bool whole = items.size() * 2 > shown.size();
  RETURN_IF_ERROR(DropReadOnlyItems(shown, &items));
  std::optional<StoreId> store;
  if (scheduler.PerStore()) {
    ASSIGN_OR_RETURN(store, TakeStoreItems(stores, &items, notes));
  }
  if (!items.empty()) RETURN_IF_ERROR(scheduler.Configure(items));
  if (store) ActOnStore(*store, entry);
  return ReviewChanges(SchedulerKeys(), fmt::format("{}.", scheduler.name()),
                       whole ? shown : Scheduler::Json(), items, notes);
}

}  // namespace

void SchedulerRegistry::Add(const std::string& name, std::optional<StoreId> store,
                            Callback<absl::StatusOr<bool>> done) {
  const auto add = [&](const LockedState& state, MetaOps* ops) -> absl::StatusOr<bool> {
    const bool is_new = Find(name) == nullptr;
    if (!is_new && !store)
      return AlreadyExists("[PD:scheduler:ErrSchedulerExisted]scheduler existed");
    if (store) {
      const absl::Status known = state->stores.Get(*store).status();
      if (!known.ok()) return Internal("{}", Message(known));
    }
    if (is_new) {
      std::unique_ptr<Scheduler> scheduler = NewScheduler(name);
      if (scheduler == nullptr) return NoSuchScheduler();
      entries_.push_back({std::move(scheduler)});
    }
    if (store) ActOnStore(*store, Find(name));
    RETURN_IF_ERROR(Persist(state, "", ops));
    return is_new;
  };
  leader_->Change<bool>(add, std::move(done));
}

void SchedulerRegistry::Remove(const std::string& name, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) {
        return Erase(name) ? Persist(state, name, ops) : NoSuchScheduler();
      },
      std::move(done));
}

void SchedulerRegistry::RemoveStore(const std::string& name, StoreId store,
                                    Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) {
        SchedulerEntry* entry = Find(name);
        if (entry == nullptr || !entry->scheduler->RemoveStore(store)) {
          return NotFound("[PD:scheduler:ErrScheduleConfigNotExist]the config does not exist");
        }
        const bool ended = entry->scheduler->Stores().empty() && Erase(name);
        return Persist(state, ended ? name : "", ops);
      },
      std::move(done));
}

void SchedulerRegistry::Configure(const std::string& name, const Scheduler::Json& items,
                                  Callback<absl::StatusOr<Config::Notes>> done) {
  leader_->Change<Config::Notes>(
      [&](const LockedState& state, MetaOps* ops) -> absl::StatusOr<Config::Notes> {
        SchedulerEntry* entry = Find(name);
        if (entry == nullptr) return NoSuchScheduler();
        Config::Notes notes;
        RETURN_IF_ERROR(ConfigureEntry(state->stores, items, entry, &notes));
        RETURN_IF_ERROR(Persist(state, "", ops));
        return notes;
      },
      std::move(done));
}

bool SchedulerRegistry::Pause(const std::string& name, int64_t for_ms) {
  const LockedState state = leader_->Lock();
  for (SchedulerEntry& entry : entries_) {
    if (name != "all" && entry.scheduler->name() != name) continue;
    entry.paused_at_ms = leader_->NowMs();
    entry.paused_until_ms = entry.paused_at_ms + for_ms;
  }
  return name == "all" || Find(name) != nullptr;
}

void SchedulerRegistry::Run(const LockedState& state) {
  constexpr int64_t kMinMs = 100, kMaxMs = 5'000;
  stores_->UpdateLeaderPauses(state);
  if (!state->prepared || state->halted()) return;
  ClusterMetrics* metrics = leader_->metrics();
  const ClusterView view = dispatcher_->View(state);
  for (SchedulerEntry& e : entries_) {
    if (view.now_ms < e.next_run_ms || e.Paused(view.now_ms)) continue;
    if (metrics != nullptr) metrics->CountScheduler(e.scheduler->name(), "schedule");
    e.found_work = false;
    for (Operator& op : e.scheduler->Schedule(view, state->operators)) {
      e.found_work |= dispatcher_->Start(state, view, std::move(op)).ok();
    }
    if (metrics != nullptr && e.found_work) {
      metrics->CountScheduler(e.scheduler->name(), "new_operator");
    }
    // An idle scheduler runs ever more rarely: looking at everything costs, too.
    e.interval_ms = e.found_work ? kMinMs : std::clamp(e.interval_ms * 13 / 10, kMinMs, kMaxMs);
    e.next_run_ms = view.now_ms + e.interval_ms;
  }
}

void SchedulerRegistry::Load(const LockedState&, std::vector<SchedulerEntry> entries) {
  for (SchedulerEntry& entry : entries) {
    const SchedulerEntry* old = Find(entry.scheduler->name());
    if (old == nullptr) continue;
    entry.paused_at_ms = old->paused_at_ms;
    entry.paused_until_ms = old->paused_until_ms;
  }
  entries_ = std::move(entries);
}

SchedulerEntry* SchedulerRegistry::Find(std::string_view name) {
  const auto it = std::ranges::find_if(
      entries_, [&](const SchedulerEntry& e) { return e.scheduler->name() == name; });
  return it == entries_.end() ? nullptr : &*it;
}

bool SchedulerRegistry::Erase(std::string_view name) {
  return std::erase_if(entries_, [&](const auto& e) { return e.scheduler->name() == name; }) > 0;
}

absl::Status SchedulerRegistry::Persist(const LockedState& state, const std::string& removed,
                                        MetaOps* ops) {
  stores_->UpdateLeaderPauses(state);
  Config::Json list = Config::Json::array();
  const auto add = [&](const std::string& type, bool disabled) {
    list.push_back(
        {{"type", type}, {"args", nullptr}, {"disable", disabled}, {"args-payload", ""}});
  };
  // Defaults stay in the list, disabled when removed, so that a restart does not revive them.
  for (const std::string& name : DefaultSchedulers()) {
    add(NewScheduler(name)->type(), Find(name) == nullptr);
  }
  for (const SchedulerEntry& e : entries_) {
    const std::string name = e.scheduler->name();
    if (std::ranges::count(DefaultSchedulers(), name) == 0) add(e.scheduler->type(), false);
    ops->push_back(
        meta::Op::Put(leader_->keys().Scheduler(name), e.scheduler->ConfigJson().dump()));
  }
  if (!removed.empty()) ops->push_back(meta::Op::Delete(leader_->keys().Scheduler(removed)));
  RETURN_IF_ERROR(settings_->SetSchedulerList(state, list));
  ops->push_back(settings_->ConfigOp(state));
  return absl::OkStatus();
}

}  // namespace tikv::pd
