// balance-hot-region: its settings. hot_search.h finds the moves.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/hot_search.h"
#include "pd/schedule/scheduler.h"

namespace tikv::pd {
namespace {

// As the original shows them; scheduler_keys.cc says which of them work.
constexpr char kDefaults[] = R"json({
  "min-hot-byte-rate": 100, "min-hot-key-rate": 10, "min-hot-query-rate": 10,
  "min-hot-cpu-rate": 10, "max-zombie-rounds": 3, "max-peer-number": 1000,
  "byte-rate-rank-step-ratio": 0.05, "key-rate-rank-step-ratio": 0.05,
  "query-rate-rank-step-ratio": 0.05, "count-rank-step-ratio": 0.01,
  "great-dec-ratio": 0.95, "minor-dec-ratio": 0.99, "src-tolerance-ratio": 1.05,
  "dst-tolerance-ratio": 1.05, "write-leader-priorities": ["query", "byte"],
  "write-peer-priorities": ["byte", "key"], "read-priorities": ["cpu", "byte"],
  "strict-picking-store": "true", "enable-for-tiflash": "true", "rank-formula-version": "v2",
  "forbid-rw-type": "none", "split-thresholds": 0.2, "history-sample-duration": "5m0s",
  "history-sample-interval": "30s"
})json";

// "cpu" stands for queries, because stores do not report CPU time by region.
std::optional<LoadDimension> DimensionNamed(const Scheduler::Json& name) {
  if (name == "byte") return LoadDimension::kByte;
  if (name == "key") return LoadDimension::kKey;
  if (name == "query" || name == "cpu") return LoadDimension::kQuery;
  return std::nullopt;
}

bool ValidPriorities(const Scheduler::Json& names) {
  return !names.empty() && names.size() <= 4 &&
         std::all_of(names.begin(), names.end(),
                     [](const auto& name) { return DimensionNamed(name).has_value(); });
}

HotSettings HotSettingsOf(const Scheduler::Json& config) {
  const auto number = [&](const char* key) { return config.at(key).get<double>(); };
  HotSettings settings;
  const auto balance = [&](LoadKind kind, const char* traffic, const char* priorities) {
    if (config.at("forbid-rw-type") == traffic) return;
    for (const auto& name : config.at(priorities)) {
      const std::optional<LoadDimension> dimension = DimensionNamed(name);
      CHECK(dimension.has_value()) << "Configure accepted a bad value of " << priorities;
      settings.measures.push_back({kind, *dimension});
    }
  };
  balance(LoadKind::kWriteLeader, "write", "write-leader-priorities");
  balance(LoadKind::kReadLeader, "read", "read-priorities");
  balance(LoadKind::kWritePeer, "write", "write-peer-priorities");
  settings.min_rate = {number("min-hot-byte-rate"), number("min-hot-key-rate"),
                       number("min-hot-query-rate")};
  settings.source_tolerance = std::max(1.0, number("src-tolerance-ratio"));
  settings.target_tolerance = std::max(1.0, number("dst-tolerance-ratio"));
  settings.min_share = 1 - number("minor-dec-ratio");
  settings.rest_rounds = static_cast<uint64_t>(number("max-zombie-rounds"));
  settings.max_regions = static_cast<uint64_t>(number("max-peer-number"));
  return settings;
}

}  // namespace

BalanceHotRegion::BalanceHotRegion() : config_(std::make_unique<Json>(Json::parse(kDefaults))) {}
BalanceHotRegion::~BalanceHotRegion() = default;

std::vector<Operator> BalanceHotRegion::Schedule(const ClusterView& view,
                                                 const OperatorController& running) {
  const size_t limit = view.config.schedule().hot_region_schedule_limit;
  if (AtLimit(view, name(), kOpHotRegion, running.Count(kOpHotRegion), limit)) return {};
  std::optional<Operator> op = FindHotMove(view, running, HotSettingsOf(*config_), round_++);
  if (!op) return {};
  return {*std::move(op)};
}

Scheduler::Json BalanceHotRegion::ConfigJson() const { return *config_; }

absl::Status BalanceHotRegion::Configure(const Json& items) {
  if (!items.is_object()) return InvalidArgument("Config item is not found.");
  Json next = *config_;
  for (const auto& [key, value] : items.items()) {
    auto it = next.find(key);
    if (it == next.end()) return InvalidArgument("Config item is not found.");
    const bool fits = (it->is_number() && value.is_number() && value.get<double>() >= 0 &&
                       value.get<double>() < 1e15) ||
                      (!it->is_number() && it->type() == value.type());
    if (!fits) return InvalidArgument("invalid value of {}", key);
    if (key == "forbid-rw-type" && value != "none" && value != "read" && value != "write") {
      return InvalidArgument("invalid forbid-rw-type: expected none, read or write");
    }
    if (key.ends_with("-priorities") && !ValidPriorities(value)) {
      return InvalidArgument("invalid {}: expected a list of byte, key, query or cpu", key);
    }
    *it = value;
  }
  *config_ = std::move(next);
  return absl::OkStatus();
}

}  // namespace tikv::pd
