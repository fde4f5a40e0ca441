// Access control in a simulated store: server/node/tenancy.h without its blocking calls.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "lib/pdchannel/pd_channel.h"
#include "server/control/identity.h"
#include "server/raftstore/store/raft_store.h"
#include "server/tenants/tenant_gate.h"
#include "server/tenants/tenant_sync.h"

namespace tikv::sim {

class StoreTenancy {
 public:
  struct Dependencies {
    std::vector<std::string> member_names;
    server::StoreIdentity identity;
    engine::KvEngine* engine;
    pdchannel::PdChannel* pd;
    const std::unique_ptr<server::RaftStore>* regions;  // Set before the store serves.
    Clock* clock;
    Executor* pd_strand;
    Executor* timers;
    log::Logger log;
  };

  explicit StoreTenancy(Dependencies deps);

  absl::Status Load() { return sync_.Load(); }
  // Runs `then` once PD's table is in force.
  void FollowPd(Task then);

  const server::TenantDependencies* gates() const { return &gates_; }
  bool enforces() const { return sync_.mode() == protocol::AccessTable::ENFORCE; }

 private:
  void CallPd(replicapb::TenantSyncRequest request,
              Callback<server::TenantSyncDependencies::Reply> done);

  const Dependencies deps_;
  server::TenantTable table_;
  access::Authorizer authorizer_;
  server::TenantSync sync_;
  server::TenantDependencies gates_;
};

}  // namespace tikv::sim
