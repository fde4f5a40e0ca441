#include "pd/resource/token_bucket.h"

#include <algorithm>
#include <limits>
#include <vector>

namespace tikv::pd {
namespace {

// A client that is short of tokens asks again within this time.
constexpr double kForecastSeconds = 2;
// One that has used kReportThreshold tokens does so within this time.
constexpr double kReportSeconds = 7;
constexpr double kReportThreshold = 100;
// Even an idle one does so within this time.
constexpr double kClientExpirySeconds = 30;

constexpr double kAverageSeconds = 2;
constexpr double kThrottledFraction = 0.9;
constexpr double kRepaySeconds = 5;
constexpr double kMaxDebtSeconds = 30;
// The part of the rate that is left in any debt, so that requests slow down rather than fail.
constexpr double kMinRateFraction = 0.25;

double InSeconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

}  // namespace

double ClampAmount(double amount) { return amount > 0 ? std::min(amount, 1e15) : 0; }

GroupTokenBucket::Grant GroupTokenBucket::Acquire(const Request& request, MonotonicTime now) {
  Refill(now);
  const double consumed = ClampAmount(request.consumed);
  const double trickle_seconds = InSeconds(kTrickleTime);
  if (clients_.size() >= kMaxClients && !clients_.contains(request.client)) {
    Charge(consumed);
    return {FairRate(request.client, now) * trickle_seconds, BurstPerClient()};
  }

  const auto [it, is_new] = clients_.try_emplace(request.client, Client{.seen_at = now});
  Client& client = it->second;
  client.wanted_rate = std::min(ClampAmount(request.wanted_rate), limit_.rate);
  if (is_new) {
    // Not its forecast, which has spikes.  A guess that is too high wastes tokens for good, whereas
    // one that is too low only causes a debt.
    client.used_rate = std::min(consumed / kReportSeconds, limit_.rate);
    // Use from before this bucket was granted by another leader, or under another limit.
    const double seconds = std::min(InSeconds(now - created_at_), kReportSeconds);
    Charge(std::min(consumed, client.wanted_rate * seconds));
  } else {
    Charge(client.Settle(consumed, limit_.rate * kMaxDebtSeconds, now));
  }

  const double unfinished =
      client.rate * std::max(0.0, trickle_seconds - InSeconds(now - client.seen_at));
  const double tokens = std::max(0.0, FairRate(request.client, now) * trickle_seconds - unfinished);
  client.seen_at = now;
  client.rate = (tokens + unfinished) / trickle_seconds;
  client.burst = BurstPerClient();
  return {tokens, client.burst};
}

double GroupTokenBucket::Client::Settle(double consumed, double max_debt, MonotonicTime now) {
  const double elapsed = InSeconds(now - seen_at);
  const double supply = std::max(tokens, 0.0) + rate * elapsed;
  const double due = std::max(-tokens, 0.0) + consumed;
  const double paid = std::min(supply, due);
  tokens = std::clamp(supply - due, -max_debt, burst);
  const double window = std::max(elapsed, kAverageSeconds);
  used_rate = (used_rate * (window - elapsed) + paid) / window;
  // A throttled client's use says nothing about its demand.
  const double nearly_all = rate * kThrottledFraction;
  if (paid > nearly_all * elapsed || wanted_rate > nearly_all) {
    wanted_rate = std::numeric_limits<double>::infinity();
  }
  return paid;
}

double GroupTokenBucket::Client::Demand(MonotonicTime now) const {
  const double silence = InSeconds(now - seen_at);
  if (silence < kForecastSeconds) return std::max(used_rate, wanted_rate);
  if (silence < kReportSeconds) return used_rate;
  return std::min(used_rate, kReportThreshold / silence);
}

void GroupTokenBucket::Refill(MonotonicTime now) {
  std::erase_if(clients_, [now](const auto& entry) {
    return InSeconds(now - entry.second.seen_at) > kClientExpirySeconds;
  });
  // Use is reported late, so the tokens for the time that is not yet reported must be kept.
  MonotonicTime reported_until = now;
  for (const auto& [id, client] : clients_) {
    reported_until = std::min(reported_until, client.seen_at);
  }
  const double capacity = limit_.burst + limit_.rate * InSeconds(now - reported_until);
  balance_ = std::min(capacity, balance_ + limit_.rate * InSeconds(now - refilled_at_));
  refilled_at_ = now;
}

void GroupTokenBucket::Charge(double tokens) {
  balance_ = std::max(balance_ - tokens, -limit_.rate * kMaxDebtSeconds);
}

double GroupTokenBucket::FairRate(uint64_t client, MonotonicTime now) const {
  std::vector<double> demands;
  // Counts the use that is not yet reported, or the first client to report would get the most.
  double balance = balance_;
  for (const auto& [id, other] : clients_) {
    if (id == client) continue;
    demands.push_back(other.Demand(now));
    balance -= std::min(demands.back(), other.rate) * InSeconds(now - other.seen_at);
  }
  std::sort(demands.begin(), demands.end());
  double rate = std::clamp(limit_.rate + balance / kRepaySeconds, limit_.rate * kMinRateFraction,
                           limit_.rate);
  auto sharers = static_cast<double>(demands.size() + 1);
  for (const double demand : demands) {
    rate -= std::min(demand, rate / sharers);
    --sharers;
  }
  return rate;
}

double GroupTokenBucket::BurstPerClient() const {
  return std::max(1.0, limit_.burst / static_cast<double>(clients_.size()));
}

}  // namespace tikv::pd
