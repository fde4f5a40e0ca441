// OperatorDispatcher: runs operators, and sends their steps to the stores as commands.
#pragma once

#include <absl/container/btree_map.h>

#include <memory>
#include <optional>
#include <vector>

#include "pd/cluster/id_sequence.h"
#include "pd/schedule/controller.h"
#include "pd/schedule/scatter.h"

namespace tikv::pd {

// Where the commands for one store go: its region heartbeat stream.  Thread-safe.
class CommandStream {
 public:
  virtual ~CommandStream() = default;
  virtual void Send(const pdpb::RegionHeartbeatResponse& command) = 0;
  // Stores report their idle regions only to a new stream.
  virtual void End() {}
};

// Thread-safe.  Nothing here is persisted: operators end with the term.
// Invariant: streams are never called under the cluster's lock.
class OperatorDispatcher {
 public:
  OperatorDispatcher(Leadership* leader, IdSequence* ids) : leader_(leader), ids_(ids) {}

  // Builds an operator under the lock, starts it and sends its first command.
  absl::Status Add(absl::FunctionRef<absl::StatusOr<Operator>(const ClusterView&)> build);
  // See Scatterer::Scatter.  NotFound for an unknown region.  Sends nothing yet.
  absl::Status Scatter(RegionId id, const ScatterOptions& options);
  absl::Status Cancel(RegionId region, std::string why);
  // Sends the commands of new operators, and repeats old ones.
  void SendDueCommands();
  void CloseStream(const CommandStream* stream);
  // Makes stores report all their regions, even those that hibernate.
  void EndStreams();

  const OperatorController& operators(const LockedState&) const { return operators_; }
  void Reset(const LockedState&);
  // A view from which operators can be built.  It must not outlive `state`.
  ClusterView View(const LockedState& state);
  // See OperatorController::Add.
  absl::Status Start(const LockedState&, const ClusterView& view, Operator op) {
    return operators_.Add(view, std::move(op));
  }
  // Advances the region's operator, and returns its next command.
  std::optional<pdpb::RegionHeartbeatResponse> OnRegionHeartbeat(const LockedState&,
                                                                 const ClusterView& view,
                                                                 const RegionInfo& region);
  void CancelAll(const LockedState&, const std::string& why);
  void DropAll(const LockedState&) { operators_.Clear(); }
  // False if the store has this stream already.
  bool BindStream(const LockedState&, StoreId store, const std::shared_ptr<CommandStream>& stream);
  void OnStoreHeartbeat(const LockedState&, StoreId store);
  // Stores whose stream has broken since their last heartbeat.  They have probably died, long
  // before their silence shows it.
  std::vector<StoreId> StoresWithBrokenStream(const LockedState&) const;

 private:
  Leadership* const leader_;
  IdSequence* const ids_;
  OperatorController operators_;
  Scatterer scatterer_;
  absl::btree_map<uint64_t, std::shared_ptr<CommandStream>> streams_;  // By store; null if broken.
};

}  // namespace tikv::pd
