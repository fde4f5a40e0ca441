// When the tenants' secrets were last checked, and with what result.
#pragma once

#include <absl/status/status.h>

#include <map>
#include <string>
#include <vector>

#include "lib/env/clock.h"
#include "operator/api/tenant.h"

namespace tikv_operator::node {

// For one cluster, which may have too many tenants to read each secret in each pass.  Not
// thread-safe.
class TenantSecrets {
 public:
  // Those of `tenants` that should have a secret, unless it was in order within the last minute.
  // Forgets all who should have none.
  std::vector<api::TikvTenant> Due(const std::vector<api::TikvTenant>& tenants,
                                   tikv::MonotonicTime now);
  void Record(const std::string& uid, const absl::Status& result, tikv::MonotonicTime now);
  // See reconcile::Observed::tenant_secrets.
  std::map<std::string, std::string> Problems() const;

 private:
  struct Check {
    std::string problem;
    tikv::MonotonicTime time;
  };
  std::map<std::string, Check> checks_;  // By the tenant's UID.
};

}  // namespace tikv_operator::node
