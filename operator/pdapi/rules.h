// PD's placement rules as plain values, with their JSON fields (see api/fields.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace tikv_operator::pdapi {

// Which stores a rule may use.
struct LabelConstraint {
  std::string key, op;
  std::vector<std::string> values;

  template <class F>
  void Fields(F& f) {
    f("key", key);
    f("op", op);
    f("values", values);
  }
  friend bool operator==(const LabelConstraint&, const LabelConstraint&) = default;
};

// So many replicas of one role, for each region of a key range.
struct Rule {
  std::string group, id;
  int64_t index = 0;
  bool overrides = false;          // In its range, it hides its group's rules of a lower index.
  std::string start_key, end_key;  // In lower-case hex.
  std::string role;                // "leader", "voter", "follower" or "learner"
  int64_t count = 0;
  std::vector<LabelConstraint> constraints;
  std::vector<std::string> location_labels;
  std::string isolation_level;

  template <class F>
  void Fields(F& f) {
    f("group_id", group);
    f("id", id);
    f("index", index);
    f("override", overrides);
    f("start_key", start_key);
    f("end_key", end_key);
    f("role", role);
    f("count", count);
    f("label_constraints", constraints);
    f("location_labels", location_labels);
    f("isolation_level", isolation_level);
  }
  friend bool operator==(const Rule&, const Rule&) = default;
};

// A group with all its rules, which PD replaces in one step.
struct RuleBundle {
  std::string group;
  int64_t index = 0;
  bool overrides = false;   // Where it has rules, it hides the groups before it by index and name.
  std::vector<Rule> rules;  // By index.

  template <class F>
  void Fields(F& f) {
    f("group_id", group);
    f("group_index", index);
    f("group_override", overrides);
    f("rules", rules);
  }
  friend bool operator==(const RuleBundle&, const RuleBundle&) = default;
};

// Whether the regions are where the rules of all groups want them.
struct PlacementStatus {
  struct UnsatisfiableRule {
    std::string group, id, reason;
    template <class F>
    void Fields(F& f) {
      f("group_id", group);
      f("id", id);
      f("reason", reason);
    }
  };
  struct Violation {
    uint64_t region = 0;
    std::string reason;
    template <class F>
    void Fields(F& f) {
      f("region_id", region);
      f("reason", reason);
    }
  };

  bool satisfied = false;
  int64_t violating_regions = 0;
  bool checking = false;                // The counts may be too low.
  int64_t regions_missing_voters = -1;  // -1: PD is too old to count them.
  std::vector<UnsatisfiableRule> unsatisfiable;
  std::vector<Violation> examples;

  template <class F>
  void Fields(F& f) {
    f("satisfied", satisfied);
    f("violating_regions", violating_regions);
    f("checking", checking);
    f("regions_missing_voters", regions_missing_voters);
    f("unsatisfiable_rules", unsatisfiable);
    f("regions", examples);
  }
};

}  // namespace tikv_operator::pdapi
