// Heartbeats: checks what stores report, and passes it to the parts that it concerns.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "pd/cluster/parts.h"

namespace tikv::pd {

// Thread-safe.  Invariant: a report that is rejected changes nothing.
class Heartbeats {
 public:
  // What is to be sent back on a region heartbeat stream.
  struct Outcome {
    absl::Status end;       // Not OK: ends the stream.
    std::string rejection;  // Not empty: an error reply of type UNKNOWN; the stream goes on.
    std::optional<pdpb::RegionHeartbeatResponse> command;
    bool busy = false;  // Nothing was done.
  };

  explicit Heartbeats(ClusterParts* parts) : parts_(*parts) {}

  // Send the reply through Cluster::WhenDurable.  Errors are those of StoreTable::Heartbeat.
  absl::Status FromStore(const pdpb::StoreHeartbeatRequest& request,
                         pdpb::StoreHeartbeatResponse* reply);
  // Empties the request.  With a null `stream` it only updates the region table.  Unless it may
  // `wait`, it gives up when the lock is taken, as a scheduler may hold it for milliseconds.
  Outcome FromRegion(pdpb::RegionHeartbeatRequest* request,
                     const std::shared_ptr<CommandStream>& stream, bool wait = true);
  // For a heartbeat that is answered with "not leader".  If only the lease has lapsed, it may come
  // back in the same term, and the operators must not then go on from an older report.
  void KeepRefused(pdpb::RegionHeartbeatRequest* request);

 private:
  absl::Status ApplyStoreReport(const LockedState& state,
                                const pdpb::StoreHeartbeatRequest& request,
                                pdpb::StoreHeartbeatResponse* reply);
  // Returns the command for the region, if it has a stream.
  std::optional<pdpb::RegionHeartbeatResponse> ApplyRegionReport(const LockedState& state,
                                                                 std::shared_ptr<RegionInfo> region,
                                                                 bool has_stream,
                                                                 StageTimer* timer);

  ClusterParts& parts_;
  std::atomic<uint64_t> region_heartbeats_{0};
};

}  // namespace tikv::pd
