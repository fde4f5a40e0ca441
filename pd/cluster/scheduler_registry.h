// SchedulerRegistry: which schedulers are on, their settings, and when each runs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "pd/cluster/store_registry.h"

namespace tikv::pd {

// Thread-safe.  NotFound is for an unknown scheduler.  Pauses are lost with the term.
// Invariant: names are unique, and the list in the configuration is persisted with every change.
class SchedulerRegistry {
 public:
  SchedulerRegistry(Leadership* leader, OperatorDispatcher* dispatcher, Settings* settings,
                    StoreRegistry* stores)
      : leader_(leader), dispatcher_(dispatcher), settings_(settings), stores_(stores) {}

  // Turns a scheduler on, or gives a running one another `store` to act on.  The result says
  // whether it is new.  AlreadyExists if neither applies; Internal for an unknown store.
  void Add(const std::string& name, std::optional<StoreId> store,
           Callback<absl::StatusOr<bool>> done);
  void Remove(const std::string& name, Callback<absl::Status> done);
  // The scheduler ends with its last store.  NotFound also if it does not act on this one.
  void RemoveStore(const std::string& name, StoreId store, Callback<absl::Status> done);
  // `items` may be what Scheduler::ConfigJson gave.  The notes name those that have no effect.
  void Configure(const std::string& name, const Scheduler::Json& items,
                 Callback<absl::StatusOr<Config::Notes>> done);
  // `name` may be "all".  False for an unknown scheduler.
  bool Pause(const std::string& name, int64_t for_ms);

  const std::vector<SchedulerEntry>& entries(const LockedState&) const { return entries_; }
  void Reset(const LockedState&) { entries_.clear(); }
  void Load(const LockedState&, std::vector<SchedulerEntry> entries);  // Keeps the pauses.
  // Runs those that are due.
  void Run(const LockedState& state);

 private:
  SchedulerEntry* Find(std::string_view name);
  bool Erase(std::string_view name);
  // `removed`: the name of the scheduler that the change may have ended.
  absl::Status Persist(const LockedState& state, const std::string& removed, MetaOps* ops);

  Leadership* const leader_;
  OperatorDispatcher* const dispatcher_;
  Settings* const settings_;
  StoreRegistry* const stores_;
  std::vector<SchedulerEntry> entries_;
};

}  // namespace tikv::pd
