// All region label rules of the cluster, indexed for the schedulers.
#pragma once

#include <absl/status/status.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "pd/core/label_rule.h"
#include "pd/core/region.h"

namespace tikv::pd {

// Holds the rules by id. Methods that change rules report the affected ids, which the owner
// persists. Not thread-safe; Cluster guards it.
class LabelTable {
 public:
  // Sizes are those of the serialized rules. One rule must hold a range for each of the 8,192
  // partitions that a TiDB table can have.
  static constexpr size_t kMaxRules = 16'384;
  static constexpr size_t kMaxRanges = 65'536;
  static constexpr size_t kMaxRuleBytes = 1 << 20;
  static constexpr size_t kMaxTotalBytes = 8 << 20;

  // Deletes and then sets rules; of several rules with one id, the last wins. Unknown ids in
  // `deletes` are ignored. Returns the ids that changed, those of set rules first. InvalidArgument,
  // and no change, if a limit would be exceeded.
  absl::StatusOr<std::vector<std::string>> Patch(std::vector<RegionLabelRule> sets,
                                                 const std::vector<std::string>& deletes);
  // Adds persisted rules, regardless of the limits.
  void Load(std::vector<RegionLabelRule> rules);
  // Drops expired labels, and the rules left without any. Returns the ids that changed. Takes
  // constant time if nothing is due.
  std::vector<std::string> Expire(int64_t now_ms);
  // Whether labels apply to the rules' ranges with their keys rounded by RoundBoundary.
  void SetDecodable(bool decodable);

  // nullptr if there is no such rule. The pointers are valid until the next change.
  const RegionLabelRule* Find(const std::string& id) const;
  std::vector<const RegionLabelRule*> All() const;

  // The region's labels by key. Among rules with equal indexes the smallest id wins. Linear in the
  // number of ranges.
  std::map<std::string, std::string> LabelsOf(const RegionInfo& region) const;
  // Whether every key of the region is labelled schedule=deny. Logarithmic.
  bool DeniesScheduling(const RegionInfo& region) const;
  // The same for merge_option=deny.
  bool DeniesMerging(const RegionInfo& region) const;
  // Whether a range of some rule starts or ends at the key.
  bool IsBound(std::string_view key) const { return bounds_.contains(key); }
  // The first `limit` range boundaries that lie strictly inside the region, in key order.
  std::vector<std::string> BoundsInside(const RegionInfo& region, size_t limit) const;

 private:
  struct Entry {
    RegionLabelRule rule;
    size_t bytes = 0;                   // Serialized.
    std::vector<KeyRange> ranges = {};  // In force; see SetDecodable.
  };

  absl::Status CheckLimits(const std::map<std::string, Entry>& sets,
                           const std::vector<std::string>& replaced) const;
  std::vector<KeyRange> RegionRanges(const RegionLabelRule& rule) const;
  void Insert(Entry entry);
  void Erase(const std::string& id);
  // Rebuilds the edges if a rule with one of their labels has changed.
  void Reindex();
  // The sorted keys at which `label`=deny alternately begins and ends.
  std::vector<std::string> DenyEdges(std::string_view label) const;

  std::map<std::string, Entry> rules_;
  size_t total_ranges_ = 0;
  size_t total_bytes_ = 0;
  int64_t next_expiry_ms_ = RegionLabel::kNever;           // No label expires before this.
  std::map<std::string, size_t, std::less<>> bounds_;      // How many ranges start or end at a key.
  std::vector<std::string> schedule_edges_, merge_edges_;  // See DenyEdges.
  bool deny_edges_stale_ = false;
  bool decodable_ = false;
};

}  // namespace tikv::pd
