// TenantSync: keeps the store's rights and limits current, and tells PD what tenants have used.
#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <utility>
#include <vector>

#include "lib/access/authorizer.h"
#include "lib/engine/engine.h"
#include "server/tenants/tenant_table.h"

namespace tikv::server {

// The store's copy; empty if it has never had one.
absl::StatusOr<protocol::AccessTable> ReadAccessTable(const engine::Reader& engine);

// The pointers outlive the TenantSync.
struct TenantSyncDependencies {
  using Reply = absl::StatusOr<replicapb::TenantSyncResponse>;

  access::Authorizer* authorizer = nullptr;
  TenantTable* table = nullptr;
  engine::KvEngine* engine = nullptr;
  Clock* clock = nullptr;
  Executor* strand = nullptr;
  log::Logger log;
  // Adds who the store is, asks PD, and answers on the strand.
  std::function<void(replicapb::TenantSyncRequest, Callback<Reply>)> call_pd;
};

// Only a newer table replaces the store's, so a PD that has lost its own opens nothing.  Without
// PD, all stays as it is.  The strand is stopped before this object is destroyed.
class TenantSync {
 public:
  explicit TenantSync(TenantSyncDependencies deps) : deps_(std::move(deps)) {}

  // Puts the store's copy in force.  Call it first.
  absl::Status Load();
  // One exchange with PD.  REQUIRES: no other is under way.
  void Sync(Callback<absl::Status> done);
  // Repeats that every second from now on.
  void Start();

  // On the strand, or between exchanges before Start.
  protocol::AccessTable::Mode mode() const { return table_.mode(); }

 private:
  void Apply(const replicapb::TenantSyncResponse& response);
  void EndFeedsOf(const std::vector<uint32_t>& keyspaces);  // REQUIRES: they ascend.
  void Save();
  void SaveClosedKeyspaces();

  const TenantSyncDependencies deps_;
  protocol::AccessTable table_;
  uint64_t saved_version_ = 0;
  std::string saved_closed_;  // The record under kClosedKeyspacesKey.
  bool pd_is_behind_ = false;
  replicapb::Restrictions restrictions_;
  uint64_t restrictions_digest_ = 0;
  MonotonicTime reported_;
};

}  // namespace tikv::server
