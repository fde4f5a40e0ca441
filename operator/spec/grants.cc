#include "operator/spec/grants.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>

#include "lib/base/percent.h"
#include "lib/base/status.h"
#include "lib/http/message.h"
#include "operator/api/quantity.h"
#include "operator/spec/names.h"
#include "operator/spec/revision.h"
#include "operator/spec/settings.h"

namespace tikv_operator::spec {
namespace {

// The user's prefix as PD prints it, so that grants can be compared.
std::vector<std::string> CanonicalPrefixes(const std::string& prefix) {
  if (prefix.empty()) return {};
  return {tikv::PercentEncode(tikv::http::PercentDecode(prefix, /*plus_is_space=*/false),
                              [](char c) { return c >= ' ' && c <= '~' && c != '%'; })};
}

std::optional<uint64_t> QuotaBytes(const std::string& quota) {
  if (quota.empty()) return 0;
  const double bytes = api::ParseQuantity(quota).value_or(0);
  return bytes >= 1 && bytes < 0x1p63 ? std::optional(static_cast<uint64_t>(bytes)) : std::nullopt;
}

void EraseOverlapping(const std::vector<std::string>& others, std::vector<std::string>* prefixes) {
  for (const std::string& other : others) {
    std::erase_if(*prefixes, [&](const std::string& prefix) {
      return prefix.starts_with(other) || other.starts_with(prefix);
    });
  }
}

bool NamesMembers(const api::GroupTemplate& group) {
  return !ReadSettings(group.instance.config)["security.member-cn"].empty();
}

bool HasKeyspaces(const api::GroupTemplate& group) {
  return ReadSettings(group.instance.config)["storage.api-version"] == 2;
}

bool IsMemberName(const api::TikvCluster& cluster, const std::string& name) {
  if (OperatorIssuesCertificates(cluster)) return name == kMemberCommonName;
  const api::Json names = ReadSettings(cluster.spec.pd.instance.config)["security.member-cn"];
  return std::find(names.begin(), names.end(), api::Json(name)) != names.end();
}

absl::Status CheckRoles(const api::TikvCluster& cluster) {
  for (const auto& [name, role] : cluster.spec.access.roles) {
    if (name.starts_with(kTenantNamePrefix))
      return tikv::InvalidArgument("spec.access.roles: {} is reserved for a TikvTenant", name);
    if (role != api::kAdminRole && IsMemberName(cluster, name)) {
      return tikv::InvalidArgument(
          "spec.access.roles: {} is the servers' name, and always an administrator", name);
    }
  }
  return absl::OkStatus();
}

}  // namespace

std::string TenantCommonName(const api::TikvCluster& cluster, const api::TikvTenant& tenant) {
  std::string name = kTenantNamePrefix + tenant.meta.name;
  const bool users_own = cluster.spec.tls && !OperatorIssuesCertificates(cluster);
  // With the 40 characters that the CRD allows, this reaches X.509's limit of 64.
  if (!users_own) name += "." + HashOf(tenant.meta.uid).substr(4);
  return name;
}

std::string TenantSecretName(const api::TikvTenant& tenant) {
  return fmt::format("{}-tenant-{}", tenant.spec.cluster, tenant.meta.name);
}

std::vector<std::string> ClientCommonNames(const api::TikvCluster& cluster) {
  if (!OperatorIssuesCertificates(cluster)) return {};
  std::vector<std::string> names = {"client"};
  if (!cluster.spec.access.mode.empty()) names.push_back(kMonitorCommonName);
  for (const std::string& name : cluster.spec.tls->clients) names.push_back("client-" + name);
  return names;
}

absl::Status CheckAccess(const api::TikvCluster& cluster) {
  const api::ClusterSpec& spec = cluster.spec;
  RETURN_IF_ERROR(CheckRoles(cluster));
  if (!spec.access.enabled() && !cluster.status.access.enabled()) return absl::OkStatus();
  if (!spec.tls) {
    return tikv::InvalidArgument(
        "access control needs spec.tls: to do without, first set spec.access.mode to Disabled "
        "while the cluster runs");
  }
  if (OperatorIssuesCertificates(cluster) ||
      (NamesMembers(spec.pd) && std::ranges::all_of(spec.tikv, NamesMembers))) {
    return absl::OkStatus();
  }
  return tikv::InvalidArgument(
      "with spec.tls.secretName, access control needs that certificate's common name as "
      "security.member-cn in the config of PD and of all stores");
}

absl::Status CheckTenant(const api::TikvCluster& cluster, const api::TenantSpec& tenant) {
  if (!cluster.spec.tls)
    return tikv::InvalidArgument("tenants are known by certificates: the cluster needs spec.tls");
  if (!QuotaBytes(tenant.storage_quota))
    return tikv::InvalidArgument("spec.storageQuota is not a usable size, such as 10Gi");
  // PD would create the keyspace and split its regions, and only then refuse the grant.
  if (!tenant.keyspace.empty() && std::ranges::none_of(cluster.spec.tikv, HasKeyspaces))
    return tikv::InvalidArgument(
        "keyspaces need stores with storage.api-version = 2: use a prefix");
  return absl::OkStatus();
}

pdapi::Grant GrantOf(const api::TenantSpec& tenant) {
  pdapi::Grant grant{.prefixes = CanonicalPrefixes(tenant.prefix),
                     .raw_prefixes = CanonicalPrefixes(tenant.raw_prefix),
                     .etcd_prefixes = CanonicalPrefixes(tenant.etcd_prefix),
                     .open_scans = tenant.open_scans,
                     .rate = static_cast<uint64_t>(tenant.rate),
                     .quota_bytes = QuotaBytes(tenant.storage_quota).value_or(0)};
  if (tenant.read_only) grant.read_only = true;
  if (!tenant.keyspace.empty()) grant.keyspaces.push_back(tenant.keyspace);
  return grant;
}

pdapi::Grant WithoutSharedData(pdapi::Grant grant, const pdapi::Grant& other) {
  // Under API V1, raw and transactional keys lie in one key space.
  for (std::vector<std::string>* prefixes : {&grant.prefixes, &grant.raw_prefixes}) {
    EraseOverlapping(other.prefixes, prefixes);
    EraseOverlapping(other.raw_prefixes, prefixes);
  }
  EraseOverlapping(other.etcd_prefixes, &grant.etcd_prefixes);
  for (const std::string& keyspace : other.keyspaces) std::erase(grant.keyspaces, keyspace);
  return grant;
}

std::vector<std::string> PurgeArgs(const pdapi::Grant& grant) {
  std::vector<std::string> args;
  const auto add = [&args](const char* option, const std::vector<std::string>& prefixes) {
    // Kubernetes would expand "$(NAME)" and "$$", and an option parser may split lists.
    for (const std::string& prefix : prefixes) {
      args.push_back(option + tikv::http::PercentEncode(tikv::http::PercentDecode(prefix, false)));
    }
  };
  add("--prefix=", grant.prefixes);
  add("--raw-prefix=", grant.raw_prefixes);
  add("--etcd-prefix=", grant.etcd_prefixes);
  if (!args.empty()) args.insert(args.begin(), {"access", "purge", "--yes"});
  return args;
}

}  // namespace tikv_operator::spec
