// RecoveryAgent: the store's end of an unsafe recovery (pd/recovery/README.md).
#pragma once

#include <deque>

#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "proto/pdpb.pb.h"

namespace tikv::server {

class RaftStore;

// Executes each step's plan once, and then reports the replicas page by page.  Lives on `strand`.
class RecoveryAgent {
 public:
  // Both must outlive it, and their threads be stopped before it goes.
  RecoveryAgent(RaftStore* regions, Executor* strand, log::Logger log)
      : regions_(regions), strand_(strand), log_(std::move(log)) {}

  // Adds the next page, and returns its number; 0 if there is none.
  uint64_t AddReport(pdpb::StoreHeartbeatRequest* heartbeat) const;
  // PD has taken the heartbeat with that page.
  void OnReply(uint64_t page, const pdpb::RecoveryPlan& plan);

 private:
  void CutIntoPages(pdpb::StoreReport report);

  RaftStore* const regions_;
  Executor* const strand_;
  log::Logger log_;
  uint64_t step_ = 0;  // 0: PD wants no report.
  bool collecting_ = false;
  std::deque<pdpb::StoreReport> pages_;
  uint64_t first_page_ = 1;  // The number of pages_.front(); never used twice.
};

}  // namespace tikv::server
