// What a backup records of access control, and what a restore makes of that.  Pure.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>

namespace tikv::client {

// The member of a backup's settings that has an AccessRecord.
inline constexpr char kAccessSetting[] = "access";

// A cluster's mode and grants.  A plain value.
struct AccessRecord {
  enum class Mode { kOff, kLog, kEnforce };

  // From PD's answer, and its list of keyspaces.
  static AccessRecord OfCluster(const nlohmann::json& access, const nlohmann::json& keyspaces);
  // Empty if the settings have none.  A mode that this version does not know counts as kEnforce.
  static AccessRecord OfSettings(const nlohmann::json& settings);
  nlohmann::json Encode() const;

  bool empty() const { return mode == Mode::kOff && grants.empty(); }
  const char* ModeName() const;
  bool HasAdmin(const std::string& name) const;
  // Takes all other keyspaces out of the grants, and drops tenants that have nothing left.
  void LimitTo(const nlohmann::json& keyspaces);

  Mode mode = Mode::kOff;
  // As in PD's API, but with keyspaces by id, since a name may pass to another tenant.
  std::map<std::string, nlohmann::json> grants;
};

// The record for a time between two others.  Nobody knows on which side of that time a change was,
// so the stricter mode and the later grants count.
struct AccessBetween {
  static AccessBetween Of(const AccessRecord& earlier, const AccessRecord& later);

  AccessRecord record;
  std::map<std::string, nlohmann::json> outdated;  // Earlier grants that were revoked or changed.
};

// How the target's grants change.  Its own never do.
struct GrantChanges {
  // `followed`: the names whose grants a standby has from its primary.  `caller` stays an
  // administrator if it is one.
  static GrantChanges Of(const AccessRecord& target, const AccessRecord& wanted,
                         const std::set<std::string>& followed, const std::string& caller);

  std::set<std::string> revoke;
  std::map<std::string, nlohmann::json> set;
  std::set<std::string> kept;  // Although `wanted` differs.
};

}  // namespace tikv::client
