// The schedulers that move leaders for other reasons than balance.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/env/random.h"
#include "pd/schedule/builder.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/fit.h"
#include "pd/schedule/scheduler.h"

namespace tikv::pd {
namespace {

using Json = Scheduler::Json;

// How many regions of a store one run looks at.
constexpr size_t kMaxCandidates = 1'024;

absl::StatusOr<int> EvictionBatch(const Json& batch) {
  if (!batch.is_number() || batch.get<double>() < 1 || batch.get<double>() > 100) {
    return InvalidArgument("invalid batch size which should be an integer between 1 and 100");
  }
  return static_cast<int>(batch.get<double>());
}

}  // namespace

std::vector<Operator> EvictLeaders(const ClusterView& view, const OperatorController& running,
                                   StoreId store, int batch, const std::string& desc) {
  std::vector<Operator> out;
  const auto& ids = view.regions.OfStore(store).leaders.ids();
  if (ids.empty()) return out;
  // A random place to begin, then in turn: a few stuck regions must not hold up the others.
  const size_t begin = view.random->Uniform(ids.size());
  const size_t candidates = std::min(ids.size(), kMaxCandidates);
  for (size_t i = 0; i < candidates && out.size() < static_cast<size_t>(batch); ++i) {
    RegionPtr r = view.regions.ById(RegionId(ids[(begin + i) % ids.size()]));
    if (r == nullptr || r->InJointState()) continue;
    const Operator* busy = running.Running(r->id());
    if (busy != nullptr && busy->priority >= OperatorPriority::kUrgent) continue;
    const metapb::Peer* to = BestLeader(view, *r, nullptr);
    if (to == nullptr) continue;
    auto op = MoveLeader(view, r, StoreId(to->store_id()), desc, 0);
    if (!op.ok()) continue;
    op->priority = OperatorPriority::kUrgent;
    out.push_back(*std::move(op));
  }
  return out;
}

Json PerStoreScheduler::ConfigJson() const {
  const Json whole_range = Json::array({Json{{"start-key", ""}, {"end-key", ""}}});
  Json ranges = Json::object();
  for (StoreId s : stores_) ranges[std::to_string(s.value)] = whole_range;
  return {{"store-id-ranges", ranges}};
}

void PerStoreScheduler::Load(const Json& config) {
  Scheduler::Load(config);
  stores_.clear();
  const auto ranges = config.find("store-id-ranges");
  if (ranges == config.end() || !ranges->is_object()) return;
  for (const auto& [id, range] : ranges->items()) {
    if (id.size() < 20 && id.find_first_not_of("0123456789") == id.npos && !id.empty()) {
      stores_.push_back(StoreId(std::stoull(id)));
    }
  }
}

void PerStoreScheduler::AddStore(StoreId store) {
  if (std::ranges::count(stores_, store) == 0) stores_.push_back(store);
}

std::vector<Operator> EvictLeader::Schedule(const ClusterView& view,
                                            const OperatorController& running) {
  std::vector<Operator> out;
  for (StoreId s : stores_) {
    auto ops = EvictLeaders(view, running, s, batch_, "evict-leader");
    std::move(ops.begin(), ops.end(), std::back_inserter(out));
  }
  return out;
}

Json EvictLeader::ConfigJson() const {
  Json config = PerStoreScheduler::ConfigJson();
  config["batch"] = batch_;
  return config;
}

absl::Status EvictLeader::Configure(const Json& items) {
  if (!items.is_object() || items.size() != 1 || !items.contains("batch")) {
    return InvalidArgument("Config item is not found.");
  }
  ASSIGN_OR_RETURN(batch_, EvictionBatch(items["batch"]));
  return absl::OkStatus();
}

std::vector<Operator> GrantLeader::Schedule(const ClusterView& view,
                                            const OperatorController& running) {
  std::vector<Operator> out;
  constexpr size_t kBatch = 4;
  if (AtLimit(view, name(), kOpLeader, running.Count(kOpLeader),
              view.config.schedule().leader_schedule_limit)) {
    return out;
  }
  for (StoreId s : stores_) {
    const StoreInfo* to = view.stores.Find(s);
    if (to == nullptr || !Passes(view, name(), false, *to, LeaderTargetObstacle(view, *to))) {
      continue;
    }
    const auto& ids = view.regions.OfStore(s).followers.ids();
    if (ids.empty()) continue;
    const size_t begin = view.random->Uniform(ids.size());
    const size_t candidates = std::min(ids.size(), kMaxCandidates);
    for (size_t i = 0; i < candidates && out.size() < kBatch; ++i) {
      RegionPtr r = view.regions.ById(RegionId(ids[(begin + i) % ids.size()]));
      if (r == nullptr || r->leader.id() == 0 || running.Running(r->id()) != nullptr) continue;
      const metapb::Peer* p = r->PeerOn(s);
      if (p == nullptr || r->IsPending(PeerId(p->id())) || r->IsDown(PeerId(p->id()))) continue;
      if (view.Pinned(*r) || !RulesAllowLeader(view, *r, s)) continue;
      auto op = MoveLeader(view, r, s, "grant-leader", 0);
      if (!op.ok()) continue;
      op->priority = OperatorPriority::kHigh;
      out.push_back(*std::move(op));
    }
  }
  return out;
}

std::vector<Operator> EvictSlowStore::Schedule(const ClusterView& view,
                                               const OperatorController& running) {
  constexpr uint64_t kSlow = 100, kWell = 1;
  if (!evicted_) {
    // Only when exactly one store is slow: otherwise the cause is not the store.
    for (const auto& [id, s] : view.stores.all()) {
      if (!s.up() || s.stats.slow_score() < kSlow) continue;
      if (evicted_) {
        evicted_ = StoreId();
        return {};
      }
      evicted_ = s.id();
    }
    recovered_since_ms_ = 0;
    if (!evicted_) return {};
  }
  const StoreInfo* s = view.stores.Find(evicted_);
  if (s == nullptr || !s->up()) {
    evicted_ = StoreId();
    return {};
  }
  if (s->stats.slow_score() > kWell) {
    recovered_since_ms_ = 0;
  } else if (recovered_since_ms_ == 0) {
    recovered_since_ms_ = view.now_ms;
  } else if (view.now_ms - recovered_since_ms_ > recovery_s_ * 1000) {
    evicted_ = StoreId();
    return {};
  }
  return EvictLeaders(view, running, evicted_, batch_, "evict-slow-store");
}

Json EvictSlowStore::ConfigJson() const {
  Json stores = Json::array();
  if (evicted_) stores.push_back(evicted_.value);
  return {{"recovery-duration", recovery_s_}, {"evicted-stores", stores}, {"batch", batch_}};
}

absl::Status EvictSlowStore::Configure(const Json& items) {
  if (!items.is_object() || items.empty()) return InvalidArgument("Config item is not found.");
  int batch = batch_;
  int64_t recovery_s = recovery_s_;
  for (const auto& [key, value] : items.items()) {
    if (key == "batch") {
      ASSIGN_OR_RETURN(batch, EvictionBatch(value));
    } else if (key != "recovery-duration") {
      return InvalidArgument("Config item is not found.");
    } else if (value.is_number() && value.get<double>() >= 0 && value.get<double>() < 1e9) {
      recovery_s = static_cast<int64_t>(value.get<double>());
    } else {
      return InvalidArgument("invalid recovery-duration: expected seconds");
    }
  }
  batch_ = batch;
  recovery_s_ = recovery_s;
  return absl::OkStatus();
}

std::vector<StoreId> EvictSlowStore::Stores() const {
  return evicted_ ? std::vector<StoreId>{evicted_} : std::vector<StoreId>{};
}

std::vector<Operator> ShuffleLeader::Schedule(const ClusterView& view,
                                              const OperatorController& running) {
  if (AtLimit(view, name(), kOpLeader, running.Count(kOpLeader),
              view.config.schedule().leader_schedule_limit)) {
    return {};
  }
  const auto& stores = view.stores.all();
  if (stores.empty()) return {};
  auto it = std::next(stores.begin(), view.random->Uniform(stores.size()));
  const StoreInfo& to = it->second;
  const auto& ids = view.regions.OfStore(to.id()).followers.ids();
  if (ids.empty() || LeaderTargetObstacle(view, to) != nullptr) return {};
  RegionPtr r = view.regions.ById(RegionId(ids[view.random->Uniform(ids.size())]));
  if (r == nullptr || !r->Healthy() || running.Running(r->id()) != nullptr) return {};
  if (view.Pinned(*r) || !RulesAllowLeader(view, *r, to.id())) return {};
  auto op = MoveLeader(view, r, to.id(), "shuffle-leader", 0);
  if (!op.ok()) return {};
  return {*std::move(op)};
}

}  // namespace tikv::pd
