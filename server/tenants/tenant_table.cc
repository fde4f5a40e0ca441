#include "server/tenants/tenant_table.h"

#include <utility>

namespace tikv::server {
namespace {

template <class Function>
void ForEachNamed(const google::protobuf::RepeatedPtrField<std::string>& names,
                  TenantLimits* limits, Function change) {
  for (const std::string& name : names) {
    const auto found = limits->tenants.find(name);
    if (found != limits->tenants.end()) change(found->second);
  }
}

// Returns `known` if nothing has changed, so that the gates of idle streams share one copy.
std::shared_ptr<const ClosedKeyspaces> ClosedIn(
    const replicapb::Restrictions& restrictions,
    const std::shared_ptr<const ClosedKeyspaces>& known) {
  const auto& all = restrictions.closed_keyspaces();
  const auto& purged = restrictions.purged_keyspaces();
  if (all.empty()) return nullptr;
  ClosedKeyspaces closed{{all.begin(), all.end()}, {purged.begin(), purged.end()}};
  if (known != nullptr && *known == closed) return known;
  return std::make_shared<const ClosedKeyspaces>(std::move(closed));
}

}  // namespace

void TenantTable::Set(const replicapb::AccessTable& table,
                      const replicapb::Restrictions& restrictions) {
  const bool enforced = table.mode() == replicapb::AccessTable::ENFORCE;
  auto next = std::make_shared<TenantLimits>();
  for (const replicapb::Grant& grant : table.grants()) {
    if (table.mode() == replicapb::AccessTable::OFF) break;
    if (grant.role() != replicapb::Grant::TENANT) continue;
    const TenantLimits::Tenant* known = current_->Find(grant.name());
    next->tenants[grant.name()] = {
        .throttle =
            known != nullptr ? known->throttle : std::make_shared<Throttle>(&shared_, grant.name()),
        .rate = enforced ? static_cast<double>(grant.rate()) : 0,
        .rights = std::make_shared<const protocol::Rights>(grant)};
  }
  for (const auto& [name, tenant] : next->tenants) next->index[name] = &tenant;
  if (enforced) Restrict(restrictions, next.get());
  next->closed = ClosedIn(restrictions, current_->closed);
  limits_.Set(next->tenants.empty() && next->closed == nullptr ? nullptr : next);

  // Waiting requests were checked under the old table, and must not write after a purge.
  const bool states_changed = next->closed != current_->closed;
  for (const auto& [name, tenant] : current_->tenants) {
    if (states_changed || next->Find(name) == nullptr) tenant.throttle->RefuseWaiting();
  }
  current_ = std::move(next);
}

void TenantTable::Restrict(const replicapb::Restrictions& restrictions, TenantLimits* next) const {
  ForEachNamed(restrictions.over_quota(), next, [](auto& t) { t.quota = QuotaState::kOver; });
  ForEachNamed(restrictions.far_over_quota(), next,
               [](auto& t) { t.quota = QuotaState::kFarOver; });
  ForEachNamed(restrictions.out_of_regions(), next, [](auto& t) { t.out_of_regions = true; });
  for (auto& [name, tenant] : next->tenants) {
    if (tenant.quota == QuotaState::kWithin) continue;
    if (const TenantLimits::Tenant* known = current_->Find(name))
      tenant.allowance = known->allowance;
    if (tenant.allowance != nullptr) continue;
    tenant.allowance =
        std::make_shared<CleanupAllowance>(shared_.clock, tenant.rights->grant().quota_bytes());
  }
}

void TenantTable::SetShares(const replicapb::TenantSyncResponse& response) {
  std::map<std::string_view, double> shares;
  for (const auto& share : response.shares()) {
    shares[share.name()] = share.fraction();
    const TenantLimits::Tenant* tenant = current_->Find(share.name());
    if (tenant == nullptr || tenant->allowance == nullptr) continue;
    tenant->allowance->OnClusterDeletions(share.deleted_keys());
  }
  for (const auto& [name, tenant] : current_->tenants) {
    const auto found = shares.find(name);
    const double share = found == shares.end() ? response.default_fraction() : found->second;
    tenant.throttle->SetRate(tenant.rate * (share > 0 && share < 1 ? share : 1));
  }
}

void TenantTable::TakeActivity(replicapb::TenantSyncRequest* request) {
  for (const auto& [name, tenant] : current_->tenants) {
    std::optional<replicapb::TenantActivity> activity = tenant.throttle->TakeActivity();
    if (!activity) continue;
    activity->set_name(name);
    *request->add_activity() = *std::move(activity);
  }
}

bool TenantTable::MayLock(std::string_view name, std::string_view key) const {
  const std::shared_ptr<const TenantLimits> limits = Get();
  const TenantLimits::Tenant* tenant = limits == nullptr ? nullptr : limits->Find(name);
  return tenant == nullptr || tenant->rights->HasKey(key, /*raw=*/false);
}

void TenantTable::CountRefusalForRights(std::string_view name) const {
  const std::shared_ptr<const TenantLimits> limits = Get();
  const TenantLimits::Tenant* tenant = limits == nullptr ? nullptr : limits->Find(name);
  if (tenant != nullptr) tenant->throttle->CountRefusalForRights();
}

}  // namespace tikv::server
