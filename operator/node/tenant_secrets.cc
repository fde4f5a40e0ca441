#include "operator/node/tenant_secrets.h"

#include <chrono>
#include <utility>

#include "lib/base/status.h"

namespace tikv_operator::node {

std::vector<api::TikvTenant> TenantSecrets::Due(const std::vector<api::TikvTenant>& tenants,
                                                tikv::MonotonicTime now) {
  std::map<std::string, Check> earlier = std::exchange(checks_, {});
  std::vector<api::TikvTenant> due;
  for (const api::TikvTenant& tenant : tenants) {
    if (tenant.status.secret_name.empty() || tenant.meta.being_deleted()) continue;
    auto check = earlier.extract(tenant.meta.uid);
    const bool fresh = check && check.mapped().problem.empty() &&
                       now - check.mapped().time < std::chrono::minutes(1);
    if (!fresh) due.push_back(tenant);
    checks_.insert(std::move(check));
  }
  return due;
}

void TenantSecrets::Record(const std::string& uid, const absl::Status& result,
                           tikv::MonotonicTime now) {
  checks_[uid] = {std::string(tikv::Message(result)), now};
}

std::map<std::string, std::string> TenantSecrets::Problems() const {
  std::map<std::string, std::string> problems;
  for (const auto& [uid, check] : checks_) problems[uid] = check.problem;
  return problems;
}

}  // namespace tikv_operator::node
