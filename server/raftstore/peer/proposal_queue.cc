#include "server/raftstore/peer/proposal_queue.h"

#include <tuple>

#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server {
namespace {

void Fail(Proposal proposal, absl::FunctionRef<RegionError()> error) {
  for (ProposalDone& done : proposal.waiters) {
    std::move(done)(WriteResult{error(), 0, proposal.stages});
  }
}

}  // namespace

void ProposalQueue::Push(Proposal proposal) {
  CHECK(queue_.empty() || std::tie(queue_.back().term, queue_.back().index) <
                              std::tie(proposal.term, proposal.index));
  queue_.push_back(std::move(proposal));
}

void ProposalQueue::OnPersisted(uint64_t index, MonotonicTime begin, MonotonicTime end) {
  for (auto it = queue_.rbegin(); it != queue_.rend(); ++it) {
    if (it->stages.persisted != MonotonicTime()) return;
    if (it->index > index) continue;
    it->stages.logged = begin;
    it->stages.persisted = end;
  }
}

Proposal ProposalQueue::TakeApplied(uint64_t term, uint64_t index,
                                    absl::FunctionRef<RegionError()> superseded) {
  while (!queue_.empty() && queue_.front().term < term) {
    PROBE("peer: a proposal is overwritten");
    Fail(PopFront(), superseded);
  }
  if (queue_.empty() || queue_.front().term > term || queue_.front().index != index) return {};
  return PopFront();
}

void ProposalQueue::AbandonAll() {
  while (!queue_.empty()) Fail(PopFront(), RegionError::StaleCommand);
}

Proposal ProposalQueue::PopFront() {
  Proposal first = std::move(queue_.front());
  queue_.pop_front();
  return first;
}

}  // namespace tikv::server
