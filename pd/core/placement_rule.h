// Placement rules: how many replicas of a key range go to which stores, and their JSON form.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "pd/core/store.h"

namespace tikv::pd {

// The rule that follows max-replicas, location-labels and isolation-level.
inline constexpr char kDefaultGroup[] = "pd";
inline constexpr char kDefaultRule[] = "default";

// A voter may lead, a leader must, and a follower votes but must not lead.
enum class RuleRole { kVoter, kLeader, kFollower, kLearner };

// A condition on one label of a store.
struct LabelConstraint {
  enum class Op { kIn, kNotIn, kExists, kNotExists };

  std::string key;
  Op op = Op::kIn;
  std::vector<std::string> values;

  bool operator==(const LabelConstraint&) const = default;
};

// Asks for `count` replicas of every region in [start, end). A plain value.
struct PlacementRule {
  static constexpr size_t kMaxIdBytes = 256;  // Also of a group.
  static constexpr size_t kMaxCount = 100;
  static constexpr size_t kMaxConstraints = 16;
  static constexpr size_t kMaxValues = 64;  // Of one constraint.
  static constexpr size_t kMaxLocationLabels = 16;
  static constexpr size_t kMaxBytes = 16 << 10;

  std::string group, id;
  int64_t index = 0;
  bool overrides = false;  // Hides the earlier rules of its group.
  std::string start, end;  // "" as end means no bound.
  RuleRole role = RuleRole::kVoter;
  size_t count = 0;
  std::vector<LabelConstraint> constraints;
  std::vector<std::string> location_labels;
  std::string isolation_level;  // "" or one of `location_labels`.

  // Set by SealRule:
  std::string text;   // The JSON form.
  std::string shape;  // Equal for rules that ask the same of stores, whatever their ids and keys.

  bool votes() const { return role != RuleRole::kLearner; }
  // Whether the store meets all constraints, and these name each label that reserves the store:
  // engine, exclusive, specialUse, and those that start with '$'.
  bool Matches(const StoreInfo& store) const;
  // Whether the stores differ in a label no finer than the isolation level; true without a level.
  bool Isolates(const StoreInfo& a, const StoreInfo& b) const;
  bool operator==(const PlacementRule&) const = default;
};
using RulePtr = std::shared_ptr<const PlacementRule>;

// The rules of one source, such as a TiDB table. Groups apply in the order of index, then id.
struct RuleGroup {
  int64_t index = 0;
  bool overrides = false;                // Hides the earlier groups wherever it has a rule.
  bool configured = false;               // The settings are stored, and outlive the rules.
  std::map<std::string, RulePtr> rules;  // By id.

  bool empty() const { return !configured && rules.empty(); }
  // In the order in which they apply: by index, then id.
  std::vector<RulePtr> OrderedRules() const;
};
using RuleGroups = std::map<std::string, RuleGroup>;  // By id.

// Fills the derived fields and makes the rule immutable.
RulePtr SealRule(PlacementRule rule);

// Parses the JSON form that the HTTP API and the metadata store share. Unless `group` is empty, the
// rule belongs to it and need not name it. Like all errors here: InvalidArgument with upstream PD's
// error code.
absl::StatusOr<RulePtr> ParseRule(const nlohmann::ordered_json& json, const std::string& group);
// The same for a list, or null. Of several rules with one id, the last wins.
absl::StatusOr<std::map<std::string, RulePtr>> ParseGroupRules(const nlohmann::ordered_json& list,
                                                               const std::string& group);
// Reads the members `prefix`index and `prefix`override.
absl::Status ParseGroupSettings(const nlohmann::ordered_json& json, const std::string& prefix,
                                RuleGroup* group);
absl::Status CheckGroupId(const std::string& id);
// Whether regions can be split at the rule's keys. `key_type` is pd-server.key-type.
absl::Status CheckRuleKeys(const PlacementRule& rule, std::string_view key_type);
absl::Status InvalidRule(std::string_view why);

nlohmann::ordered_json RuleJson(const PlacementRule& rule);
nlohmann::ordered_json GroupSettingsJson(const std::string& id, const RuleGroup& group);

}  // namespace tikv::pd
