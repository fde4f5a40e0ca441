#include "pd/resource/active_groups.h"

#include <algorithm>

namespace tikv::pd {
namespace {

using resource_manager::Consumption;
using resource_manager::TokenBucketRequest;
using resource_manager::TokenBucketResponse;

std::optional<GroupTokenBucket::Limit> LimitOf(const resource_manager::ResourceGroup& group) {
  // A burst limit of 0 sets no capacity, but a day's savings would suspend the rate for hours.
  constexpr double kDefaultBurstSeconds = 60;
  const resource_manager::TokenBucket& bucket = group.r_u_settings().r_u();
  if (!bucket.has_settings() || bucket.settings().burst_limit() < 0) return std::nullopt;
  const double rate = ClampAmount(static_cast<double>(bucket.settings().fill_rate()));
  const double burst = ClampAmount(static_cast<double>(bucket.settings().burst_limit()));
  return GroupTokenBucket::Limit{rate, burst > 0 ? burst : rate * kDefaultBurstSeconds};
}

// Otherwise the request only reports consumption.
bool AsksForTokens(const TokenBucketRequest& request) {
  return !request.ru_items().request_r_u().empty();
}

double WantedTokens(const TokenBucketRequest& request) {
  double tokens = 0;
  for (const auto& item : request.ru_items().request_r_u()) tokens += ClampAmount(item.value());
  return tokens;
}

double WantedRate(const TokenBucketRequest& request, uint64_t period_ms) {
  constexpr double kUsualPeriodSeconds = 5;
  constexpr double kClientMargin = 1.1;  // Clients ask for this much of what they expect to use.
  const double seconds =
      period_ms == 0 ? kUsualPeriodSeconds : static_cast<double>(period_ms) / 1000;
  return WantedTokens(request) / seconds / kClientMargin;
}

TokenBucketResponse MakeGrant(const TokenBucketRequest& request, double tokens, int64_t burst,
                              std::chrono::milliseconds trickle) {
  TokenBucketResponse response;
  response.set_resource_group_name(request.resource_group_name());
  if (request.has_keyspace_id()) *response.mutable_keyspace_id() = request.keyspace_id();
  if (!AsksForTokens(request)) return response;
  auto* grant = response.add_granted_r_u_tokens();
  grant->set_trickle_time_ms(trickle.count());
  grant->mutable_granted_tokens()->set_tokens(tokens);
  grant->mutable_granted_tokens()->mutable_settings()->set_burst_limit(burst);
  return response;
}

void AddConsumption(const Consumption& more, Consumption* sum) {
  sum->set_r_r_u(sum->r_r_u() + ClampAmount(more.r_r_u()));
  sum->set_w_r_u(sum->w_r_u() + ClampAmount(more.w_r_u()));
  sum->set_read_bytes(sum->read_bytes() + ClampAmount(more.read_bytes()));
  sum->set_write_bytes(sum->write_bytes() + ClampAmount(more.write_bytes()));
  // Only the stores' part is kept.
  sum->set_total_cpu_time_ms(sum->total_cpu_time_ms() +
                             ClampAmount(more.total_cpu_time_ms() - more.sql_layer_cpu_time_ms()));
  sum->set_kv_read_rpc_count(sum->kv_read_rpc_count() + ClampAmount(more.kv_read_rpc_count()));
  sum->set_kv_write_rpc_count(sum->kv_write_rpc_count() + ClampAmount(more.kv_write_rpc_count()));
}

void CollectConsumption(const std::string& keyspace, const std::string& name,
                        const Consumption& sum, metrics::Samples* out) {
  const auto add = [&](const char* metric, const char* help, const char* type, double value) {
    out->AddCounter(
        std::string("resource_manager_resource_") + metric, help,
        {{"keyspace_name", keyspace}, {"name", name}, {"resource_group", name}, {"type", type}},
        value);
  };
  add("unit_read_request_unit_sum", "Request units of a group's reads.", "tp", sum.r_r_u());
  add("unit_write_request_unit_sum", "Request units of a group's writes.", "tp", sum.w_r_u());
  add("read_byte_sum", "Bytes that a group has read.", "tp", sum.read_bytes());
  add("write_byte_sum", "Bytes that a group has written.", "tp", sum.write_bytes());
  add("kv_cpu_time_ms_sum", "A group's CPU time in stores.", "tp", sum.total_cpu_time_ms());
  add("request_count", "A group's requests to stores.", "read", sum.kv_read_rpc_count());
  add("request_count", "A group's requests to stores.", "write", sum.kv_write_rpc_count());
}

}  // namespace

TokenBucketResponse GrantWithoutLimit(const TokenBucketRequest& request) {
  return MakeGrant(request, WantedTokens(request), /*burst=*/-1, /*trickle=*/{});
}

TokenBucketResponse ActiveGroups::Acquire(const Caller& caller,
                                          const resource_manager::ResourceGroup& group,
                                          const TokenBucketRequest& request) {
  MutexLock lock(&mu_);
  const MonotonicTime now = clock_->Now();
  ForgetIdle(now);
  Entry& entry = Touch(caller.keyspace_name, group.name(), now);
  const Consumption& consumed = request.consumption_since_last_request();
  AddConsumption(consumed, &entry.consumed);

  const std::optional<GroupTokenBucket::Limit> limit = LimitOf(group);
  if (!limit) entry.bucket.reset();
  if (!limit || !AsksForTokens(request)) return GrantWithoutLimit(request);
  if (!entry.bucket || entry.bucket->limit() != *limit || entry.term != caller.term) {
    entry.bucket.emplace(*limit, now);
    entry.term = caller.term;
  }
  const GroupTokenBucket::Grant grant = entry.bucket->Acquire(
      {.client = caller.client,
       .wanted_rate = WantedRate(request, caller.period_ms),
       .consumed = ClampAmount(consumed.r_r_u()) + ClampAmount(consumed.w_r_u())},
      now);
  return MakeGrant(request, grant.tokens, static_cast<int64_t>(grant.burst),
                   GroupTokenBucket::kTrickleTime);
}

void ActiveGroups::Collect(metrics::Samples* out) {
  MutexLock lock(&mu_);
  ForgetIdle(clock_->Now());
  for (const auto& [keyspace, groups] : keyspaces_) {
    for (const auto& [name, entry] : groups)
      CollectConsumption(keyspace, name, entry.consumed, out);
  }
}

ActiveGroups::Entry& ActiveGroups::Touch(const std::string& keyspace, const std::string& name,
                                         MonotonicTime now) {
  auto& groups = keyspaces_[keyspace];
  if (groups.size() >= kMaxPerKeyspace && !groups.contains(name)) {
    groups.erase(std::min_element(groups.begin(), groups.end(), [](const auto& a, const auto& b) {
      return a.second.used_at < b.second.used_at;
    }));
  }
  Entry& entry = groups[name];
  entry.used_at = now;
  return entry;
}

void ActiveGroups::ForgetIdle(MonotonicTime now) {
  constexpr std::chrono::seconds kSweepInterval{10};
  if (now < next_sweep_) return;
  next_sweep_ = now + kSweepInterval;
  for (auto& [keyspace, groups] : keyspaces_) {
    std::erase_if(groups,
                  [now](const auto& group) { return now - group.second.used_at > kIdleTime; });
  }
  std::erase_if(keyspaces_, [](const auto& keyspace) { return keyspace.second.empty(); });
}

}  // namespace tikv::pd
