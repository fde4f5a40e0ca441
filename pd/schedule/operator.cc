#include "pd/schedule/operator.h"

#include <fmt/core.h>

#include "lib/base/check.h"
#include "pd/core/duration.h"

namespace tikv::pd {
namespace {

constexpr std::pair<uint32_t, std::string_view> kKindNames[] = {
    {kOpAdmin, "admin"},     {kOpMerge, "merge"},   {kOpRange, "range"},
    {kOpReplica, "replica"}, {kOpSplit, "split"},   {kOpHotRegion, "hot-region"},
    {kOpRegion, "region"},   {kOpLeader, "leader"},
};

}  // namespace

std::string KindText(uint32_t kind) {
  std::string out;
  // The original lists the bits from the highest to the lowest.
  for (auto it = std::rbegin(kKindNames); it != std::rend(kKindNames); ++it) {
    if ((kind & it->first) == 0) continue;
    if (!out.empty()) out += ",";
    out += it->second;
  }
  return out.empty() ? "unknown" : out;
}

uint32_t KindByName(std::string_view name) {
  for (const auto& [bit, known] : kKindNames) {
    if (known == name) return bit;
  }
  return 0;
}

bool Operator::YieldsToRepair(int64_t now_ms) const {
  constexpr int64_t kOverdueMs = 3'000;
  return !finished() && std::holds_alternative<SplitRegion>(steps[current]) &&
         desc != kRepairBoundary && now_ms - step_started_ms >= kOverdueMs;
}

bool Operator::Explains(const metapb::RegionEpoch& now) const {
  CHECK(!finished());
  uint64_t version = epoch.version(), conf_ver = epoch.conf_ver();
  if (!passive) {
    for (size_t i = 0; i <= current; ++i) conf_ver += ConfVerRise(steps[i]);
    // PrepareMerge raises the source's version by one.  RollbackMerge raises it again.
    if (std::holds_alternative<MergeRegion>(steps[current])) ++version;
  }
  return now.version() >= epoch.version() && now.version() <= version && now.conf_ver() <= conf_ver;
}

std::string Operator::Text() const {
  std::string list;
  for (size_t i = 0; i < steps.size(); ++i) {
    list += fmt::format("{}{}:{{{}}}", i == 0 ? "" : ", ", i, Describe(steps[i]));
  }
  int64_t timeout_ms = 0;
  for (const Step& step : steps) timeout_ms += TimeoutMs(step, region_size_mib);
  return fmt::format(
      "{} {{{}}} (kind:{}, region:{}({}, {}), createAt:{}, startAt:{}, currentStep:{}, size:{}, "
      "steps:[{}], timeout:[{}]){}{}",
      desc, brief, KindText(kind), region.value, epoch.version(), epoch.conf_ver(),
      FormatTime(created_ms * 1'000'000), FormatTime(created_ms * 1'000'000), current,
      region_size_mib, list, FormatDuration(timeout_ms * 1'000'000), finished() ? " finished" : "",
      why.empty() ? "" : ", " + why);
}

}  // namespace tikv::pd
