// All placement rules of the cluster.
#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "pd/core/config.h"
#include "pd/core/rule_index.h"

namespace tikv::pd {

// Changes to some groups, which RuleTable::Apply makes all at once or not at all.
class RulePatch {
 public:
  // `base` must outlive the patch and stay as it is until the patch is applied.
  explicit RulePatch(const RuleGroups* base) : base_(base) {}

  // The group as it will be. One that is left empty is deleted.
  RuleGroup& Edit(const std::string& group);
  void Set(const RulePtr& rule) { Edit(rule->group).rules[rule->id] = rule; }

  const RuleGroups& base() const { return *base_; }
  // The rules that the base does not have in this form.
  std::vector<RulePtr> Added() const;

 private:
  friend class RuleTable;
  const RuleGroups* base_;
  RuleGroups edited_;
};

// Holds the rules by group, and the index of those in force. It starts with the default rule, which
// is derived from the configuration and not stored, so it also follows what an older leader sets.
// Methods that change groups report their ids, and the owner persists them. Not thread-safe;
// Cluster guards it.
class RuleTable {
 public:
  static constexpr size_t kMaxRules = 16'384;
  static constexpr size_t kMaxGroups = 16'384;
  static constexpr size_t kMaxTotalBytes = 8 << 20;
  using GroupIds = std::vector<std::string>;

  explicit RuleTable(const ReplicationConfig& config = {});
  // From the stored `settings` and `records` (see Record), both by group id. DataLoss names a group
  // that cannot be decoded. Rules that do not add up show in index().status().
  static absl::StatusOr<RuleTable> Load(const ReplicationConfig& config,
                                        const std::map<std::string, std::string>& settings,
                                        const std::map<std::string, std::string>& records);

  // Returns the groups that changed, those with rules first. Fails as RuleIndex::status() does, and
  // with InvalidArgument beyond a limit; then nothing has changed.
  absl::StatusOr<GroupIds> Apply(RulePatch patch);
  // Carries changed settings over to the default rule. FailedPrecondition, and no change, if that
  // rule is gone, covers only some keys, or has been given its own value for a changed setting.
  absl::StatusOr<GroupIds> Follow(const ReplicationConfig& config);
  // Whether the index rounds the rules' keys; see RuleIndex.
  void SetDecodable(bool decodable);

  // The stored form of a group's rules: a JSON list, or null for the derived default rule. nullopt
  // if the group needs no record.
  std::optional<std::string> Record(const std::string& group) const;

  const RuleGroups& groups() const { return groups_; }
  RulePtr Find(const std::string& group, const std::string& id) const;  // May be null.
  size_t rule_count() const { return rule_count_; }
  // Has only the derived default rule while enable-placement-rules is off.
  const RuleIndex& index() const { return enabled_ ? index_ : derived_index_; }
  // Whether rules are enabled and somebody has ever changed one. Until then, replicas stay on
  // reserved stores (see PlacementRule::Matches), so that an upgrade moves nothing.
  bool customized() const { return enabled_ && stored_; }

 private:
  absl::Status Reindex();

  RulePtr derived_;
  RuleGroups groups_;  // None is empty.
  RuleIndex derived_index_, index_;
  size_t rule_count_ = 1;
  bool enabled_ = true;
  bool decodable_ = false;
  bool stored_ = false;  // Some group has a record.
};

}  // namespace tikv::pd
