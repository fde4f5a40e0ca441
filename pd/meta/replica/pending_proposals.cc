#include "pd/meta/replica/pending_proposals.h"

#include "lib/base/check.h"
#include "lib/base/probe.h"
#include "pd/meta/errors.h"

namespace tikv::pd::meta {

// A change that is answered too late costs as much as any, and makes others late.
absl::Status PendingProposals::CheckInTime(Duration time_left) const {
  // So many changes are begun whatever the last one took: they tell when it is better again.
  constexpr size_t kAlwaysBegun = 8;
  if (time_left <= Duration::zero())
    return absl::DeadlineExceededError("the request's deadline has already passed");
  const bool too_late = waiters_.size() >= kAlwaysBegun && time_left < last_change_took_ * 3 / 2;
  return too_late ? ErrTooManyRequests() : absl::OkStatus();
}

void PendingProposals::Add(uint64_t request_id, bool own_removal, MonotonicTime now,
                           Callback<absl::StatusOr<Response>> done) {
  CHECK(!full());
  const bool fresh = waiters_.emplace(request_id, Waiter{std::move(done), now, own_removal}).second;
  CHECK(fresh) << "request id " << request_id << " is in use";
}

void PendingProposals::OnProposed(uint64_t request_id, const absl::StatusOr<std::string>& position,
                                  uint64_t applied_index) {
  const auto it = waiters_.find(request_id);
  if (it == waiters_.end()) return;
  CHECK_EQ(it->second.index, 0u) << "request " << request_id << " was proposed twice";
  if (!position.ok()) return Complete(request_id, position.status());
  uint64_t term, index;
  if (!DecodeNumbers(*position, &term, &index)) return;
  it->second.index = index;
  if (index <= applied_index) return Complete(request_id, ErrLeaderChanged());
  placed_[index] = {term, request_id};
}

void PendingProposals::OnCommitted(uint64_t index, uint64_t term) {
  const auto placed = placed_.extract(index);
  if (placed.empty() || placed.mapped().term == term) return;
  PROBE("meta: a command is overwritten by another leader's");
  Complete(placed.mapped().request_id, ErrLeaderChanged());
}

void PendingProposals::OnApplied(uint64_t request_id, absl::StatusOr<Response> response,
                                 MonotonicTime now) {
  const auto it = waiters_.find(request_id);
  if (it != waiters_.end() && response.ok()) last_change_took_ = now - it->second.begun;
  Complete(request_id, std::move(response));
}

void PendingProposals::OnRemoved() {
  std::vector<uint64_t> removals;
  for (const auto& [id, waiter] : waiters_) {
    if (waiter.own_removal) removals.push_back(id);
  }
  for (const uint64_t id : removals) Complete(id, Response());
}

void PendingProposals::Expire(MonotonicTime now) {
  std::vector<uint64_t> expired;
  for (const auto& [id, waiter] : waiters_) {
    if (waiter.begun + kRequestTimeout <= now) expired.push_back(id);
  }
  for (const uint64_t id : expired) Complete(id, ErrTimeout());
}

void PendingProposals::Complete(uint64_t request_id, absl::StatusOr<Response> response) {
  auto waiter = waiters_.extract(request_id);
  if (waiter.empty()) return;
  placed_.erase(waiter.mapped().index);
  CHECK_LE(placed_.size(), waiters_.size());
  std::move(waiter.mapped().done)(std::move(response));
}

}  // namespace tikv::pd::meta
