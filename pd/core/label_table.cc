#include "pd/core/label_table.h"

#include <absl/strings/match.h>

#include <algorithm>
#include <set>

#include "lib/base/boundaries.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"

namespace tikv::pd {
namespace {

constexpr std::string_view kScheduleLabel = "schedule", kMergeLabel = "merge_option";

// nullptr if the rule has no such label.
const RegionLabel* FindLabel(const RegionLabelRule& rule, std::string_view key) {
  const auto it = std::ranges::find(rule.labels, key, &RegionLabel::key);
  return it == rule.labels.end() ? nullptr : &*it;
}

bool HasIndexedLabel(const RegionLabelRule& rule) {
  return FindLabel(rule, kScheduleLabel) != nullptr || FindLabel(rule, kMergeLabel) != nullptr;
}

bool IsDenied(const std::vector<std::string>& edges, const RegionInfo& region) {
  const auto next = std::upper_bound(edges.begin(), edges.end(), region.start());
  if ((next - edges.begin()) % 2 == 0) return false;
  return next == edges.end() || (!region.end().empty() && region.end() <= *next);
}

bool RangeCovers(const KeyRange& range, const RegionInfo& region) {
  const auto& [start, end] = range;
  return start <= region.start() && (end.empty() || (!region.end().empty() && region.end() <= end));
}

// Sorts rules that are in id order so that the one whose labels win comes first.
void SortByPrecedence(std::vector<const RegionLabelRule*>* rules) {
  std::stable_sort(
      rules->begin(), rules->end(),
      [](const RegionLabelRule* a, const RegionLabelRule* b) { return a->index > b->index; });
}

}  // namespace

absl::StatusOr<std::vector<std::string>> LabelTable::Patch(
    std::vector<RegionLabelRule> sets, const std::vector<std::string>& deletes) {
  std::map<std::string, Entry> entries;
  for (RegionLabelRule& rule : sets) {
    Entry& entry = entries[rule.id];
    entry.bytes = SerializeLabelRule(rule).size();
    entry.rule = std::move(rule);
  }
  std::set<std::string> deleted;
  for (const std::string& id : deletes) {
    if (rules_.contains(id) && !entries.contains(id)) deleted.insert(id);
  }
  std::vector<std::string> changed;
  for (const auto& [id, entry] : entries) changed.push_back(id);
  changed.insert(changed.end(), deleted.begin(), deleted.end());
  if (!entries.empty()) RETURN_IF_ERROR(CheckLimits(entries, changed));

  for (const std::string& id : changed) Erase(id);
  for (auto& [id, entry] : entries) Insert(std::move(entry));
  Reindex();
  return changed;
}

absl::Status LabelTable::CheckLimits(const std::map<std::string, Entry>& sets,
                                     const std::vector<std::string>& replaced) const {
  size_t rules = rules_.size() + sets.size(), ranges = total_ranges_, bytes = total_bytes_;
  for (const auto& [id, entry] : sets) {
    if (entry.bytes > kMaxRuleBytes) {
      return InvalidArgument("region label rule {} is larger than {} bytes", id, kMaxRuleBytes);
    }
    ranges += entry.rule.ranges.size();
    bytes += entry.bytes;
  }
  for (const std::string& id : replaced) {
    const auto old = rules_.find(id);
    if (old == rules_.end()) continue;
    --rules;
    ranges -= old->second.rule.ranges.size();
    bytes -= old->second.bytes;
  }
  if (rules <= kMaxRules && ranges <= kMaxRanges && bytes <= kMaxTotalBytes) {
    return absl::OkStatus();
  }
  return InvalidArgument(
      "too many region label rules: {} rules with {} key ranges in {} bytes would exceed the "
      "limits of {} rules, {} key ranges and {} bytes",
      rules, ranges, bytes, kMaxRules, kMaxRanges, kMaxTotalBytes);
}

void LabelTable::Load(std::vector<RegionLabelRule> rules) {
  for (RegionLabelRule& rule : rules) {
    Erase(rule.id);
    const size_t bytes = SerializeLabelRule(rule).size();
    Insert({std::move(rule), bytes});
  }
  Reindex();
}

std::vector<std::string> LabelTable::Expire(int64_t now_ms) {
  if (now_ms < next_expiry_ms_) return {};
  next_expiry_ms_ = RegionLabel::kNever;
  std::vector<std::string> changed;
  for (const auto& [id, entry] : rules_) {
    const int64_t first_ms =
        std::ranges::min_element(entry.rule.labels, {}, &RegionLabel::expires_ms)->expires_ms;
    if (first_ms <= now_ms) {
      changed.push_back(id);
    } else {
      next_expiry_ms_ = std::min(next_expiry_ms_, first_ms);
    }
  }
  std::vector<RegionLabelRule> remaining;
  for (const std::string& id : changed) {
    RegionLabelRule rule = *Find(id);
    Erase(id);
    rule.DropExpired(now_ms);
    if (!rule.labels.empty()) remaining.push_back(std::move(rule));
  }
  Load(std::move(remaining));
  return changed;
}

void LabelTable::SetDecodable(bool decodable) {
  if (decodable == decodable_) return;
  std::vector<RegionLabelRule> rules;
  for (auto& [id, entry] : rules_) rules.push_back(std::move(entry.rule));
  *this = LabelTable();
  decodable_ = decodable;
  Load(std::move(rules));
}

std::vector<KeyRange> LabelTable::RegionRanges(const RegionLabelRule& rule) const {
  if (!decodable_) return rule.ranges;
  std::vector<KeyRange> ranges;
  for (const auto& [start, end] : rule.ranges) {
    KeyRange rounded{RoundBoundary(start), RoundBoundary(end)};
    if (end.empty() || rounded.start < rounded.end) ranges.push_back(std::move(rounded));
  }
  return ranges;
}

void LabelTable::Insert(Entry entry) {
  const RegionLabelRule& rule = entry.rule;
  entry.ranges = RegionRanges(rule);
  for (const auto& [start, end] : entry.ranges) {
    ++bounds_[start];
    ++bounds_[end];
  }
  for (const RegionLabel& label : rule.labels) {
    next_expiry_ms_ = std::min(next_expiry_ms_, label.expires_ms);
  }
  total_ranges_ += rule.ranges.size();
  total_bytes_ += entry.bytes;
  deny_edges_stale_ |= HasIndexedLabel(rule);
  std::string id = rule.id;
  rules_.emplace(std::move(id), std::move(entry));
}

void LabelTable::Erase(const std::string& id) {
  const auto it = rules_.find(id);
  if (it == rules_.end()) return;
  const RegionLabelRule& rule = it->second.rule;
  for (const auto& [start, end] : it->second.ranges) {
    if (--bounds_[start] == 0) bounds_.erase(start);
    if (--bounds_[end] == 0) bounds_.erase(end);
  }
  total_ranges_ -= rule.ranges.size();
  total_bytes_ -= it->second.bytes;
  deny_edges_stale_ |= HasIndexedLabel(rule);
  rules_.erase(it);
}

void LabelTable::Reindex() {
  if (!std::exchange(deny_edges_stale_, false)) return;
  schedule_edges_ = DenyEdges(kScheduleLabel);
  merge_edges_ = DenyEdges(kMergeLabel);
}

// Sweeps over the boundaries in key order, keeping the ranks of the rules that cover each.
std::vector<std::string> LabelTable::DenyEdges(std::string_view label) const {
  std::vector<const RegionLabelRule*> ranked = All();
  std::erase_if(ranked,
                [&](const RegionLabelRule* rule) { return FindLabel(*rule, label) == nullptr; });
  SortByPrecedence(&ranked);

  struct Boundary {
    std::vector<size_t> opens, closes;
  };
  std::map<std::string_view, Boundary> boundaries;
  for (size_t rank = 0; rank < ranked.size(); ++rank) {
    for (const auto& [start, end] : rules_.at(ranked[rank]->id).ranges) {
      boundaries[start].opens.push_back(rank);
      if (!end.empty()) boundaries[end].closes.push_back(rank);
    }
  }
  std::vector<std::string> edges;
  std::multiset<size_t> covering;
  for (const auto& [key, boundary] : boundaries) {
    for (size_t rank : boundary.closes) covering.erase(covering.find(rank));
    covering.insert(boundary.opens.begin(), boundary.opens.end());
    const bool denied =
        !covering.empty() &&
        absl::EqualsIgnoreCase(FindLabel(*ranked[*covering.begin()], label)->value, "deny");
    const bool denied_before = edges.size() % 2 == 1;
    if (denied != denied_before) edges.emplace_back(key);
  }
  return edges;
}

const RegionLabelRule* LabelTable::Find(const std::string& id) const {
  const auto it = rules_.find(id);
  return it == rules_.end() ? nullptr : &it->second.rule;
}

std::vector<const RegionLabelRule*> LabelTable::All() const {
  std::vector<const RegionLabelRule*> all;
  for (const auto& [id, entry] : rules_) all.push_back(&entry.rule);
  return all;
}

std::map<std::string, std::string> LabelTable::LabelsOf(const RegionInfo& region) const {
  std::vector<const RegionLabelRule*> matching = All();
  std::erase_if(matching, [&](const RegionLabelRule* rule) {
    return std::ranges::none_of(rules_.at(rule->id).ranges,
                                [&](const KeyRange& range) { return RangeCovers(range, region); });
  });
  SortByPrecedence(&matching);
  std::map<std::string, std::string> labels;
  for (const RegionLabelRule* rule : matching) {
    for (const RegionLabel& label : rule->labels) labels.try_emplace(label.key, label.value);
  }
  return labels;
}

bool LabelTable::DeniesScheduling(const RegionInfo& region) const {
  return IsDenied(schedule_edges_, region);
}

bool LabelTable::DeniesMerging(const RegionInfo& region) const {
  return IsDenied(merge_edges_, region);
}

std::vector<std::string> LabelTable::BoundsInside(const RegionInfo& region, size_t limit) const {
  std::vector<std::string> keys;
  for (auto it = bounds_.upper_bound(region.start());
       it != bounds_.end() && keys.size() < limit && region.Contains(it->first); ++it) {
    // Stores never split between the versions of a key.
    if (WithoutVersionSuffix(it->first) == it->first) keys.push_back(it->first);
  }
  return keys;
}

}  // namespace tikv::pd
