// StoreRegistry: the stores, from registration to tombstone.
#pragma once

#include <map>
#include <string>

#include "pd/cluster/format.h"
#include "pd/cluster/region_registry.h"
#include "pd/cluster/settings.h"

namespace tikv::pd {

// Thread-safe.  Errors are those of StoreTable.  Invariant: a store becomes a tombstone only if it
// was declared destroyed, or if every region has reported and none is on it.
class StoreRegistry {
 public:
  using Done = Callback<absl::Status>;

  StoreRegistry(Leadership* leader, RegionRegistry* regions, OperatorDispatcher* dispatcher,
                Checkers* checkers, Settings* settings, ReplicationMode* mode,
                FormatTracker* format)
      : leader_(leader),
        regions_(regions),
        dispatcher_(dispatcher),
        checkers_(checkers),
        settings_(settings),
        mode_(mode),
        format_(format) {}

  // Also see CheckStoreFormat and CheckMayLoseCommits.
  void Put(const metapb::Store& store, Done done);
  // Starts to decommission a store.  Unless it is `destroyed`, FailedPrecondition if the other
  // stores cannot take its replicas.
  void Remove(StoreId id, bool destroyed, Done done);
  void CancelRemoval(StoreId id, Done done);
  // FailedPrecondition if one of them still holds regions.
  void ForgetTombstones(Done done);
  void SetLabels(StoreId id, const std::map<std::string, std::string>& labels, bool replace,
                 Done done);
  void DeleteLabel(StoreId id, const std::string& key, Done done);
  void SetWeight(StoreId id, double leader, double region, Done done);
  // See Config::SetStoreLimit.
  void SetLimit(StoreId id, std::string_view kind, double rate, Done done);
  // False for a tombstone or an unknown store.
  bool ReportMinResolvedTs(StoreId id, uint64_t ts);
  uint64_t ClusterMinResolvedTs();

  const StoreTable& table(const LockedState&) const { return stores_; }
  const StoreProgress& progress(const LockedState&) const { return progress_; }
  const MinResolvedTs& min_resolved_ts(const LockedState&) const { return min_resolved_ts_; }
  void Reset(const LockedState&);
  // Keeps what is not persisted, such as the latest statistics.
  void Load(const LockedState&, StoreTable stores);
  void PutFirst(const LockedState&, const metapb::Store& store) { stores_.Load(store); }
  absl::StatusOr<const StoreInfo*> OnHeartbeat(const LockedState& state,
                                               const pdpb::StoreHeartbeatRequest& request);
  // Makes it a tombstone at once, whatever it holds.
  void Destroy(const LockedState&, StoreId id, MetaOps* ops);
  // Takes new stores into service, and makes tombstones of those that have been emptied.
  void AdvanceStates(const LockedState& state);
  // Sets the flags that keep leaders from moving, by the schedulers and the broken streams.
  void UpdateLeaderPauses(const LockedState& state);

 private:
  absl::Status Register(const LockedState& state, const metapb::Store& store);
  void Change(StoreId id, absl::FunctionRef<absl::Status(const LockedState&)> change, Done done);
  std::optional<StoreInfo> Copy(StoreId id) const;
  void OnChanged(const LockedState& state, const std::optional<StoreInfo>& before,
                 const StoreInfo& after);
  void TrackProgress(const LockedState& state);
  void TrackFilling(const ClusterView& view, const std::vector<StoreId>& stores);
  meta::Op StoreOp(const StoreInfo& store) const;

  Leadership* const leader_;
  RegionRegistry* const regions_;
  OperatorDispatcher* const dispatcher_;
  Checkers* const checkers_;
  Settings* const settings_;
  ReplicationMode* const mode_;
  FormatTracker* const format_;
  StoreTable stores_;
  StoreProgress progress_;
  MinResolvedTs min_resolved_ts_;
};

}  // namespace tikv::pd
