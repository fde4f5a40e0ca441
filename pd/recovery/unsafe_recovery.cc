#include "pd/recovery/unsafe_recovery.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::pd {

void UnsafeRecovery::Start(RecoveryRequest request, const std::set<uint64_t>& survivors,
                           int64_t now_ms) {
  CHECK(state_ != State::kRunning && !survivors.empty());
  // A report for an earlier recovery, also another leader's, must not pass for one of this.
  const uint64_t step = std::max(step_, static_cast<uint64_t>(now_ms) * 1000);
  // What an attempt that failed has recovered looks healthy to the next one.
  if (state_ != State::kFailed || request_.dry_run || request.dry_run) damaged_.clear();
  auto recovered = std::move(damaged_);
  *this = UnsafeRecovery();
  damaged_ = std::move(recovered);
  step_ = step;
  state_ = State::kRunning;
  request_ = std::move(request);
  started_ms_ = now_ms;
  for (const uint64_t store : survivors) reports_[store];
  BeginRound();
}

void UnsafeRecovery::Fail(std::string reason, int64_t now_ms) {
  failure_ = std::move(reason);
  End(State::kFailed, now_ms);
}

void UnsafeRecovery::End(State state, int64_t now_ms) {
  CHECK(state_ == State::kRunning);
  state_ = state;
  ended_ms_ = now_ms;
  planner_ = {};
  reports_.clear();
  awaited_.clear();
}

void UnsafeRecovery::Tick(int64_t now_ms) {
  if (state_ == State::kRunning && now_ms - started_ms_ > request_.timeout_ms)
    Fail("timed out; " + Detail(), now_ms);
}

std::string UnsafeRecovery::Detail() const {
  if (state_ == State::kFailed) return failure_;
  std::vector<std::string> parts;
  if (!round_.electing.empty())
    parts.push_back(
        fmt::format("{} regions that may have a quorum have no leader yet, such as region {}",
                    round_.electing.size(), round_.electing.front()));
  if (state_ == State::kRunning) {
    if (!round_.damaged.empty())
      parts.push_back(fmt::format("{} ranges are left to recover", round_.damaged.size()));
    parts.push_back(fmt::format("waiting for the reports of stores {}", fmt::join(awaited_, ", ")));
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

void UnsafeRecovery::OnStoreHeartbeat(const pdpb::StoreHeartbeatRequest& request, int64_t now_ms,
                                      const RegionSource& source,
                                      pdpb::StoreHeartbeatResponse* reply) {
  const uint64_t store = request.stats().store_id();
  if (awaited_.contains(store) && request.store_report().step() == step_)
    AddPage(store, request.store_report(), now_ms);
  if (state_ == State::kRunning && awaited_.empty()) FinishRound(now_ms, source);
  if (!reports_.contains(store)) return;
  pdpb::RecoveryPlan& plan = *reply->mutable_recovery_plan();
  if (!awaited_.contains(store)) return;
  if (const auto orders = round_.orders.find(store); orders != round_.orders.end())
    plan = orders->second;
  plan.set_step(step_);
}

void UnsafeRecovery::AddPage(uint64_t store, const pdpb::StoreReport& page, int64_t now_ms) {
  auto& replicas = reports_.at(store);
  for (const pdpb::PeerReport& replica : page.peer_reports()) {
    if (replica.has_region_state()) {
      replicas[replica.region_state().region().id()] = replica;
    } else {
      awaited_.erase(store);
    }
  }
  if (replicas.size() > kMaxReplicasPerStore || replicas.contains(0))
    Fail(fmt::format("the report of store {} is invalid", store), now_ms);
}

void UnsafeRecovery::BeginRound() {
  ++step_;
  for (auto& [store, replicas] : reports_) {
    replicas.clear();
    awaited_.insert(store);
  }
}

void UnsafeRecovery::FinishRound(int64_t now_ms, const RegionSource& source) {
  round_ = planner_.Plan(reports_, now_ms, source);
  const bool creates = std::ranges::any_of(
      round_.orders, [](const auto& order) { return !order.second.creates().empty(); });
  if (request_.dry_run) {
    round_.orders.clear();
    // A region whose quorum exists only on paper shows as damaged once its time to elect is up.
    const bool may_wait = !request_.hypothetical &&
                          now_ms - started_ms_ < std::min(2 * RecoveryPlanner::kElectionPatienceMs,
                                                          request_.timeout_ms / 2);
    if (may_wait && !round_.electing.empty()) return BeginRound();
  }
  if (creates || request_.dry_run) {
    for (const DamagedRange& range : round_.damaged) damaged_[range.start] = range;
  }
  const bool over = request_.dry_run ||
                    (round_.damaged.empty() && round_.electing.empty() && round_.orders.empty());
  over ? End(State::kFinished, now_ms) : BeginRound();
}

}  // namespace tikv::pd
