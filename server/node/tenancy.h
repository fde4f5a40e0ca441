// Tenancy: the rights and limits that the store enforces, and their connection to PD.
#pragma once

#include <functional>
#include <optional>

#include "server/node/replication.h"
#include "server/tenants/tenant_gate.h"
#include "server/tenants/tenant_sync.h"

namespace tikv::server {

// One exchange of TenantSync with PD's leader.
void CallTenantSync(pdchannel::PdChannel* pd, const replicapb::TenantSyncRequest& request,
                    Callback<TenantSyncDependencies::Reply> done);

// For the main thread.
class Tenancy {
 public:
  explicit Tenancy(Replication* replication)
      : process_(replication->process),
        replication_(*replication),
        table_(&process_.clock, &replication->threads.completions) {}

  // Puts the stored access table in force.  Call it first, once the engines are open.
  absl::Status Load();
  // Returns once PD's table is in force, or Cancelled if `interrupted` says to give up.
  // REQUIRES: the store has its identity.
  absl::Status FollowPd(const std::function<bool()>& interrupted);

  access::Authorizer* authorizer() { return &*authorizer_; }
  // They may be used once the regions have started.
  const TenantDependencies* gates() const { return &gates_; }

 private:
  void CallPd(replicapb::TenantSyncRequest request, Callback<TenantSyncDependencies::Reply> done);

  Process& process_;
  Replication& replication_;
  TenantTable table_;
  std::optional<access::Authorizer> authorizer_;
  std::optional<TenantSync> sync_;
  TenantDependencies gates_;
};

}  // namespace tikv::server
