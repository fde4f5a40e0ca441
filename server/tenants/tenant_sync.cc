#include "server/tenants/tenant_sync.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>

#include "lib/base/status.h"
#include "server/codec/keys.h"

namespace tikv::server {

absl::StatusOr<protocol::AccessTable> ReadAccessTable(const engine::Reader& engine) {
  std::string bytes;
  ASSIGN_OR_RETURN(const bool found, engine.Get(engine::Cf::kRaft, kAccessTableKey, &bytes));
  protocol::AccessTable table;
  if (found && !table.ParseFromString(bytes)) {
    return DataLoss("the store's copy of the access table is damaged");
  }
  return table;
}

absl::Status TenantSync::Load() {
  ASSIGN_OR_RETURN(table_, ReadAccessTable(*deps_.engine));
  saved_version_ = table_.version();
  RETURN_IF_ERROR(
      deps_.engine->Get(engine::Cf::kRaft, kClosedKeyspacesKey, &saved_closed_).status());
  if (!restrictions_.ParseFromString(saved_closed_))
    return DataLoss("the store's list of closed keyspaces is damaged");
  reported_ = deps_.clock->Now();
  deps_.table->Set(table_, restrictions_);
  deps_.authorizer->SetTable(table_);
  return absl::OkStatus();
}

void TenantSync::Sync(Callback<absl::Status> done) {
  const MonotonicTime now = deps_.clock->Now();
  replicapb::TenantSyncRequest request;
  request.set_table_version(table_.version());
  request.set_restrictions_digest(restrictions_digest_);
  *request.mutable_closed_keyspaces() = restrictions_.closed_keyspaces();
  if (pd_is_behind_) *request.mutable_table() = table_;
  request.set_elapsed_ms(
      static_cast<uint32_t>((now - std::exchange(reported_, now)) / std::chrono::milliseconds(1)));
  deps_.table->TakeActivity(&request);
  deps_.call_pd(std::move(request),
                [this, done = std::move(done)](const TenantSyncDependencies::Reply& reply) mutable {
                  if (reply.ok()) Apply(*reply);
                  // A PD of 0.1.0 knows no tenants.
                  const bool too_old = absl::IsUnimplemented(reply.status());
                  std::move(done)(too_old ? absl::OkStatus() : reply.status());
                });
}

void TenantSync::Start() {
  deps_.strand->PostAfter(std::chrono::seconds(1),
                          [this] { Sync([this](const absl::Status&) { Start(); }); });
}

void TenantSync::Apply(const replicapb::TenantSyncResponse& response) {
  constexpr uint64_t kPlaceholderVersion = 1;  // That of a rebuilt PD, which is closed to clients.
  const bool newer = response.table().version() > table_.version();
  if (newer) table_ = response.table();
  pd_is_behind_ = response.table_version() < table_.version();
  std::vector<uint32_t> newly_closed;
  std::ranges::set_difference(response.restrictions().closed_keyspaces(),
                              restrictions_.closed_keyspaces(), std::back_inserter(newly_closed));
  if (response.has_restrictions()) restrictions_ = response.restrictions();
  restrictions_digest_ = response.restrictions_digest();
  // Limits first, so that a new tenant never runs without them.
  if (newer || response.has_restrictions()) deps_.table->Set(table_, restrictions_);
  deps_.table->SetShares(response);
  if (newer) {
    deps_.authorizer->SetTable(table_);
    LOG_INFO(deps_.log, "a new access table is in force", {"version", table_.version()},
             {"mode", protocol::AccessTable::Mode_Name(table_.mode())},
             {"grants", table_.grants_size()});
  }
  if (!newly_closed.empty()) EndFeedsOf(newly_closed);
  if (table_.version() > kPlaceholderVersion && table_.version() != saved_version_) Save();
  SaveClosedKeyspaces();
}

// A feed is checked only when it subscribes.  Those of a tenant's other keyspaces subscribe again.
void TenantSync::EndFeedsOf(const std::vector<uint32_t>& keyspaces) {
  const auto listed = [&](uint32_t id) { return std::ranges::binary_search(keyspaces, id); };
  deps_.authorizer->EndStreams([&](const access::Caller& caller) {
    return caller.rights != nullptr &&
           std::ranges::any_of(caller.rights->grant().keyspaces(), listed);
  });
}

void TenantSync::Save() {
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kRaft, kAccessTableKey, table_.SerializeAsString());
  if (const absl::Status s = deps_.engine->Write(&batch, {.sync = true}); !s.ok()) {
    LOG_WARN(deps_.log, "cannot save the access table, trying again", {"error", s});
    return;
  }
  saved_version_ = table_.version();
}

void TenantSync::SaveClosedKeyspaces() {
  replicapb::Restrictions closed;
  *closed.mutable_closed_keyspaces() = restrictions_.closed_keyspaces();
  std::string bytes = closed.SerializeAsString();
  if (bytes == saved_closed_) return;
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kRaft, kClosedKeyspacesKey, bytes);
  if (const absl::Status s = deps_.engine->Write(&batch, {.sync = true}); !s.ok()) {
    LOG_WARN(deps_.log, "cannot save the list of closed keyspaces, trying again", {"error", s});
    return;
  }
  saved_closed_ = std::move(bytes);
}

}  // namespace tikv::server
