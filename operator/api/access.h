// A TikvCluster's access control.
#pragma once

#include <map>
#include <optional>
#include <string>

namespace tikv_operator::api {

// Not "Off", which YAML reads as false.
constexpr char kAccessDisabled[] = "Disabled", kAccessLog[] = "Log", kAccessEnforce[] = "Enforce";
constexpr char kAdminRole[] = "Admin", kMonitorRole[] = "Monitor", kNoRole[] = "None";

using Roles = std::map<std::string, std::string>;  // By the certificate's common name.

// Whether rights are checked, and who has which besides the tenants.
struct AccessSpec {
  std::string mode;  // Empty: the operator changes neither the mode nor roles.
  Roles roles;

  bool enabled() const { return !mode.empty() && mode != kAccessDisabled; }

  template <class F>
  void Fields(F& f) {
    f("mode", mode);
    f("roles", roles);
  }
  friend bool operator==(const AccessSpec&, const AccessSpec&) = default;
};

// Empty in a cluster that does not use access control.
struct AccessStatus {
  std::string mode;             // As PD last reported it; empty if it is off.
  std::optional<bool> pending;  // Set until the stores have confirmed that mode.
  Roles roles;                  // The grants that the operator may change and revoke.

  // Whether a server may check rights, and so needs TLS to recognize anybody.
  bool enabled() const { return !mode.empty() || pending.has_value(); }

  template <class F>
  void Fields(F& f) {
    f("mode", mode);
    f("pending", pending);
    f("roles", roles);
  }
  friend bool operator==(const AccessStatus&, const AccessStatus&) = default;
};

}  // namespace tikv_operator::api
