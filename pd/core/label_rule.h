// Region label rules: labels for all regions in some key ranges, and their JSON form.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <limits>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "pd/core/region_table.h"

namespace tikv::pd {

// One label of a rule. With a time to live, it expires at `start_at` + `ttl`.
struct RegionLabel {
  static constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

  std::string key;
  std::string value;
  std::string ttl;       // "1h30m"; empty if the label does not expire.
  std::string start_at;  // "Mon Jan  2 15:04:05 UTC 2006"; set if `ttl` is.
  int64_t expires_ms = kNever;
};

// Gives its labels to every region that lies entirely within one of its ranges.
struct RegionLabelRule {
  static constexpr size_t kMaxIdBytes = 1'024;
  static constexpr size_t kMaxLabels = 64;

  std::string id;
  int64_t index = 0;  // Where two rules have a label with the same key, the higher index wins.
  std::vector<RegionLabel> labels;
  std::vector<KeyRange> ranges;

  // Drops the labels that have expired. Returns whether there were any.
  bool DropExpired(int64_t now_ms);
};

// Parses the JSON form that the HTTP API and the metadata store share. A time to live without
// `start_at` starts at `now_ms`. Expired labels are kept. InvalidArgument with upstream PD's error
// code.
absl::StatusOr<RegionLabelRule> ParseLabelRule(const nlohmann::ordered_json& json, int64_t now_ms);
// The same for a rule that a client sets: drops expired labels and fails if none is left.
absl::StatusOr<RegionLabelRule> ParseNewLabelRule(const nlohmann::ordered_json& json,
                                                  int64_t now_ms);

nlohmann::ordered_json LabelRuleJson(const RegionLabelRule& rule);
// The rule's record in the metadata store.
std::string SerializeLabelRule(const RegionLabelRule& rule);

}  // namespace tikv::pd
