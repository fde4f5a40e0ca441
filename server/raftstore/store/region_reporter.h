// Sends a store's region heartbeats and split reports to PD in a safe order.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "proto/metapb.pb.h"
#include "proto/pdpb.pb.h"

namespace tikv::server {

// PD replaces a region by all its parts in one step when it gets a split report.  A heartbeat of
// one part that overtook the report would leave PD without a region for the keys of the others, and
// client-rust fails at once on such a key.  Heartbeats and reports travel separately, so reports go
// out one at a time, and heartbeats of the regions that they name wait for the answer.
// Pure; not thread-safe.
class RegionReporter {
 public:
  struct Output {
    std::function<void(pdpb::RegionHeartbeatRequest)> send_heartbeat;
    // Must be answered by one later call of OnSplitAnswered.
    std::function<void(const std::vector<metapb::Region>&)> send_split;
  };
  explicit RegionReporter(Output output) : output_(std::move(output)) {}

  void Heartbeat(pdpb::RegionHeartbeatRequest heartbeat);
  // `regions`: all parts of a split, in key order.
  void Split(std::vector<metapb::Region> regions);
  // After a failure the queued reports are dropped too, since each would wait for its own timeout.
  // Heartbeats then tell PD the same.
  void OnSplitAnswered(const absl::Status& status);

 private:
  struct Held {
    int splits = 0;  // Queued reports that name the region.
    std::vector<pdpb::RegionHeartbeatRequest> heartbeats;
  };
  void FinishOldestSplit();

  const Output output_;
  std::deque<std::vector<metapb::Region>> splits_;  // The first one is in flight.
  std::map<uint64_t, Held> held_;                   // By region id.
};

}  // namespace tikv::server
