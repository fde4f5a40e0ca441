#include "pd/core/region_health.h"

#include <algorithm>
#include <string_view>

namespace tikv::pd {
namespace {

constexpr int64_t kHealthIntervalMs = 1'000;

bool SendsHeartbeats(const StoreInfo& store, int64_t now_ms, int64_t leader_since_ms) {
  if (store.removed()) return false;
  if (!store.disconnected(now_ms)) return true;
  return now_ms - leader_since_ms <= kDisconnectedMs &&
         store.silent_ms(leader_since_ms) <= kPersistHeartbeatMs + kDisconnectedMs;
}

bool HasLiveMajority(const std::vector<uint64_t>& voters, const std::vector<uint64_t>& live) {
  const size_t count = std::count_if(voters.begin(), voters.end(), [&](uint64_t store) {
    return std::binary_search(live.begin(), live.end(), store);
  });
  return 2 * count > voters.size();
}

// The value that a majority of at least two voters share; "" when there is none.
std::string_view MajorityValue(const std::vector<uint64_t>& voters,
                               const std::map<uint64_t, std::string>& values) {
  if (voters.size() < 2) return {};
  std::vector<std::string_view> found;
  for (const uint64_t store : voters) {
    const auto it = values.find(store);
    found.push_back(it == values.end() ? std::string_view() : it->second);
  }
  std::sort(found.begin(), found.end());
  const std::string_view median = found[found.size() / 2];  // A majority covers the middle.
  const size_t count = std::count(found.begin(), found.end(), median);
  return 2 * count > voters.size() ? median : std::string_view();
}

}  // namespace

const RegionHealth& RegionHealthCache::Get(const RegionTable& regions, const StoreTable& stores,
                                           const std::vector<std::string>& location_labels,
                                           int64_t now_ms, int64_t leader_since_ms) {
  if (inputs_ && now_ms - computed_ms_ < kHealthIntervalMs) return health_;
  Inputs inputs;
  inputs.voters_version = regions.voter_sets().version();
  for (const auto& [id, store] : stores.all()) {
    if (SendsHeartbeats(store, now_ms, leader_since_ms)) inputs.live_stores.push_back(id);
  }
  for (const std::string& label : location_labels) {
    std::map<uint64_t, std::string>& values = inputs.locations[label];
    for (const auto& [id, store] : stores.all()) {
      if (const std::string_view value = store.Label(label); !value.empty()) values[id] = value;
    }
  }
  if (inputs_ == inputs) return health_;
  Compute(regions.voter_sets(), inputs);
  inputs_ = std::move(inputs);
  computed_ms_ = now_ms;
  ++computations_;
  return health_;
}

void RegionHealthCache::Compute(const VoterSets& voters, const Inputs& inputs) {
  health_ = {};
  for (const auto& [set, regions] : voters.counts()) {
    const uint64_t count = set.incoming.size();
    health_.fewest_voters = health_.regions == 0 ? count : std::min(health_.fewest_voters, count);
    health_.regions += regions;
    const bool quorum = HasLiveMajority(set.incoming, inputs.live_stores) &&
                        (set.outgoing.empty() || HasLiveMajority(set.outgoing, inputs.live_stores));
    if (!quorum) health_.without_quorum += regions;
  }
  for (const auto& [label, values] : inputs.locations) {
    uint64_t& total = health_.colocated_by_label[label];
    std::map<std::string_view, uint64_t> by_value;
    for (const auto& [set, regions] : voters.counts()) {
      const std::string_view incoming = MajorityValue(set.incoming, values);
      const std::string_view outgoing = MajorityValue(set.outgoing, values);
      if (!incoming.empty()) by_value[incoming] += regions;
      if (!outgoing.empty() && outgoing != incoming) by_value[outgoing] += regions;
      if (!incoming.empty() || !outgoing.empty()) total += regions;
    }
    for (const auto& [value, regions] : by_value) {
      health_.colocated.push_back({label, std::string(value), regions});
    }
  }
  std::stable_sort(health_.colocated.begin(), health_.colocated.end(),
                   [](const auto& a, const auto& b) { return a.regions > b.regions; });
  health_.colocated.resize(std::min(health_.colocated.size(), RegionHealth::kMaxColocated));
}

}  // namespace tikv::pd
