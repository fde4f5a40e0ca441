#include "server/control/recovery_agent.h"

#include "server/raftstore/store/raft_store.h"

namespace tikv::server {

uint64_t RecoveryAgent::AddReport(pdpb::StoreHeartbeatRequest* heartbeat) const {
  if (pages_.empty()) return 0;
  *heartbeat->mutable_store_report() = pages_.front();
  return first_page_;
}

void RecoveryAgent::OnReply(uint64_t page, const pdpb::RecoveryPlan& plan) {
  if (plan.step() != step_) {
    step_ = plan.step();
    first_page_ += std::exchange(pages_, {}).size();
    for (const metapb::Region& region : plan.creates()) {
      LOG_WARN(log_, "unsafe recovery creates a region", {"region_id", region.id()});
    }
    regions_->ExecuteRecoveryPlan(plan);
  } else if (page == first_page_) {
    pages_.pop_front();
    ++first_page_;
  }
  if (step_ == 0 || !pages_.empty() || std::exchange(collecting_, true)) return;
  regions_->ReportReplicas([this, step = step_](std::optional<pdpb::StoreReport> report) {
    strand_->Post([this, step, report = std::move(report)]() mutable {
      collecting_ = false;
      if (report.has_value() && step == step_) CutIntoPages(*std::move(report));
    });
  });
}

void RecoveryAgent::CutIntoPages(pdpb::StoreReport report) {
  constexpr size_t kPageBytes = 2 << 20;
  report.add_peer_reports();  // An empty one marks the end.
  size_t bytes = kPageBytes;
  for (pdpb::PeerReport& replica : *report.mutable_peer_reports()) {
    if (bytes >= kPageBytes) {
      pages_.emplace_back().set_step(step_);
      bytes = 0;
    }
    bytes += replica.ByteSizeLong();
    *pages_.back().add_peer_reports() = std::move(replica);
  }
}

}  // namespace tikv::server
