// PD's access table and keyspaces.  Plain values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace tikv_operator::pdapi {

constexpr char kModeOff[] = "off", kModeLog[] = "log", kModeEnforce[] = "enforce";
constexpr char kTenantRole[] = "tenant";

// The rights and limits of one common name.
struct Grant {
  std::string role = kTenantRole;
  // As PD prints them: only "%" and bytes outside printable ASCII are percent-encoded.
  std::vector<std::string> prefixes, raw_prefixes, etcd_prefixes;
  std::vector<std::string> keyspaces;  // "#7" for one whose name PD has lost.
  bool open_scans = false;
  std::optional<bool> read_only;  // True or unset: a PD of 0.2.0 refuses the key.
  uint64_t rate = 0, quota_bytes = 0;

  template <class F>
  void Fields(F& f) {
    f("role", role);
    f("prefixes", prefixes);
    f("raw_prefixes", raw_prefixes);
    f("etcd_prefixes", etcd_prefixes);
    f("keyspaces", keyspaces);
    f("open_scans", open_scans);
    f("read_only", read_only);
    f("rate", rate);
    f("quota_bytes", quota_bytes);
  }
  friend bool operator==(const Grant&, const Grant&) = default;
};

// A grant and its use.
struct GrantState {
  Grant grant;
  bool ready = false;  // Also false for a moment after any other grant has changed.
  int64_t bytes = 0;
  double units_per_second = 0;
  bool over_quota = false;
};

// Who may do what.
struct AccessTable {
  std::string mode = kModeOff;
  bool stores_behind = false;  // A connected store has not confirmed this table yet.
  std::map<std::string, GrantState> grants;

  // Null if the name has no grant.
  const GrantState* Find(const std::string& name) const {
    const auto found = grants.find(name);
    return found == grants.end() ? nullptr : &found->second;
  }
};

// One keyspace.
struct Keyspace {
  int64_t id = 0;
  bool enabled = true;
  bool deleted = false;  // PD removes its data after a grace period.
};

// One of the modes above.
struct SetAccessMode {
  std::string mode;
};
// Replaces the name's grant.
struct SetGrant {
  std::string name;
  Grant grant;
};
// Removes it.
struct RevokeGrant {
  std::string name;
};
// With garbage collection of its own.
struct CreateKeyspace {
  std::string name;
};
// With PD's default grace period.
struct DeleteKeyspace {
  std::string name;
};

}  // namespace tikv_operator::pdapi
