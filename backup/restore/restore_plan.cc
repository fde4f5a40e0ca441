#include "backup/restore/restore_plan.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/check.h"

namespace tikv::client {
namespace {

// A segment has one checksum, so it is compared whole or not at all.
void PlanComparison(const BackupDetails& details, RestorePlan* plan) {
  RestoreStep& step = plan->steps.back();
  const RangeSet known = step.backup->incremental()
                             ? step.ranges.Without(details.ChangedAfter(step.until_ts))
                             : step.ranges;
  ChecksumMap checksums = details.checksums;
  plan->compared = known.Without(checksums.Remove(RangeSet::All().Without(known)));
  plan->compared_ts = step.until_ts;
  step.checksum = checksums.Total();
}

RangeSet ReplacedBy(const Manifest& backup, const BackupDetails& details, uint64_t ts) {
  // PD may have merged a later deletion into a record that began earlier.
  return details.ReplacedAt(ts).Without(ts < backup.ts ? details.DeletedAfter(ts) : RangeSet());
}

// Adds steps, newest first, and returns the keys that are still needed from the backups.
RangeSet PlanLog(const LogPiece& log, RangeSet needed, RestorePlan* plan) {
  plan->log_ts = log.to_ts;
  for (auto note = log.ranges.rbegin(); note != log.ranges.rend(); ++note) {
    const uint64_t ts = std::min(note->copy.ts, log.to_ts);
    const RangeSet replaced = needed.Intersection(
        ts == note->copy.ts ? note->details.copied : ReplacedBy(note->copy, note->details, ts));
    if (replaced.empty()) continue;
    for (const char* part : {kTxnPart, kChangedPart})
      plan->steps.push_back({&note->copy, part, replaced, ts, std::nullopt});
    if (ts < log.to_ts) plan->log_rows[ts] = replaced;
    plan->history_start_ts = std::max(plan->history_start_ts, note->copy.parent_ts);
    needed = needed.Without(replaced);
  }
  if (!needed.empty()) plan->log_rows[log.from_ts] = needed;
  return needed;
}

}  // namespace

KeyMapping KeyMapping::Of(const std::string& old_prefix, const std::string& new_prefix,
                          const KeyRange& range, size_t min_end_bytes) {
  const auto below = [&](const std::string& prefix) {
    std::string end = range.end.empty() ? PrefixEnd(prefix) : prefix + range.end;
    end.resize(std::max(end.size(), min_end_bytes));
    return KeyRange{prefix + range.start, end};
  };
  return {old_prefix, new_prefix, below(old_prefix), below(new_prefix)};
}

KeyRange KeyMapping::Apply(const KeyRange& range) const {
  const auto move = [this](const std::string& key) {
    return key.starts_with(old_prefix) ? new_prefix + key.substr(old_prefix.size()) : to.end;
  };
  return {move(range.start), range.end == from.end ? to.end : move(range.end)};
}

RangeSet KeyMapping::Apply(const RangeSet& ranges) const {
  RangeSet moved;
  for (const auto& [start, end] : ranges.ranges()) moved.Add(Apply({start, end}));
  return moved;
}

// Works backwards: a range that a backup has copied anew is not needed from those before it.
RestorePlan RestorePlan::Of(const RestorePoint& point, const std::vector<BackupDetails>& details,
                            const KeyMapping& keys, const LogPiece& log) {
  CHECK_EQ(point.chain.size(), details.size());
  RangeSet needed(keys.from);
  RestorePlan plan;
  RangeSet exact =
      needed.Without(details.back().DeletedAfter(point.ts)).Without(details.back().incomplete);
  if (point.ts < point.chain.back()->ts)
    exact = exact.Without(details[details.size() - 2].incomplete);
  if (log.to_ts != 0)
    exact = needed.Without(details.back().DeletedAfter(log.to_ts)).Without(InexactAtEnd(log));
  plan.inexact = needed.Without(exact);
  if (log.to_ts != 0) needed = PlanLog(log, needed, &plan);
  const bool same_keys = keys.old_prefix == keys.new_prefix;
  for (size_t i = details.size(); i-- > 0 && !needed.empty();) {
    const Manifest& backup = *point.chain[i];
    const uint64_t ts = std::min(backup.ts, point.ts);
    plan.steps.push_back({&backup, kTxnPart, needed, ts, std::nullopt});
    if (plan.compared_ts == 0 && same_keys && backup.exact && ts == backup.ts)
      PlanComparison(details[i], &plan);
    if (!backup.incremental() || !backup.exact)
      plan.history_start_ts = std::max(plan.history_start_ts, ts);

    const RangeSet replaced = ReplacedBy(backup, details[i], ts).Intersection(needed);
    if (replaced.empty()) continue;
    plan.steps.push_back({&backup, kChangedPart, replaced, ts, std::nullopt});
    plan.history_start_ts = std::max(plan.history_start_ts, backup.parent_ts);
    needed = needed.Without(replaced);
  }
  std::ranges::reverse(plan.steps);
  return plan;
}

RestorePlan RestorePlan::OfLog(const LogPiece& log) {
  RestorePlan plan{.inexact = InexactAtEnd(log)};
  PlanLog(log, RangeSet::All(), &plan);
  std::ranges::reverse(plan.steps);
  return plan;
}

bool RestorePlan::Compares(const RestoreStep& step) const {
  return step.until_ts <= compared_ts && step.ranges.Without(compared).empty();
}

RangeSet InexactAtEnd(const LogPiece& log) {
  RangeSet exact = RangeSet::All();
  for (const RangeNote& note : log.ranges) {
    exact = exact.Without(note.details.DeletedAfter(log.to_ts));
    if (note.copy.ts >= log.to_ts) exact = exact.Without(note.details.incomplete);
  }
  return Coarsened(RangeSet::All().Without(exact));
}

RangeSet Coarsened(RangeSet set) {
  constexpr size_t kMaxRanges = 16;
  if (set.ranges().size() > kMaxRanges)
    set.Add({set.ranges().begin()->first, set.ranges().rbegin()->second});
  return set;
}

}  // namespace tikv::client
