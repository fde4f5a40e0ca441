// StoreLoad: turns a store's running totals into the figures of one heartbeat.
#pragma once

#include <array>
#include <cstdint>

#include "proto/pdpb.pb.h"
#include "server/admission/admission_controller.h"
#include "server/metrics/service_metrics.h"
#include "server/port/read_flow.h"
#include "server/raftstore/store/options.h"

namespace tikv::server {

// Remembers the totals that it has reported.  Not thread-safe.
class StoreLoad {
 public:
  // Sets what was served since the last call, and the snapshots in progress.
  void Report(const RaftStoreStats& regions, const ReadFlow& reads, const ServiceMetrics& calls,
              const AdmissionController& admission, pdpb::StoreStats* stats);

 private:
  std::array<uint64_t, 16> reported_{};  // In the order in which Report reads them.
};

// PD merges no regions that this store would split again.  The protocol has no field for the
// limits, so they travel as named numbers.
void ReportSplitLimits(const RaftStoreConfig& config, pdpb::StoreStats* stats);
// Likewise.  PD starts copies from and to this store at that rate.
void ReportSnapshotRate(uint64_t bytes_per_second, pdpb::StoreStats* stats);

}  // namespace tikv::server
