#include "pd/cluster/tenants.h"

#include <algorithm>
#include <utility>

namespace tikv::pd {
namespace {

using SyncResult = absl::StatusOr<replicapb::TenantSyncResponse>;

bool IsSplitFor(const ClusterState& state, const Grant& grant) {
  const auto starts_region = [&](const std::string& key) {
    const RegionPtr region = state.regions.ByKey(key);
    return region != nullptr && region->start() == key;
  };
  const auto ranges = protocol::RegionRangesOf(grant, state.decodable());
  return std::ranges::all_of(ranges, [&](const protocol::GrantedRange& range) {
    return starts_region(range.start) && (range.end.empty() || starts_region(range.end));
  });
}

}  // namespace

void Tenants::Sync(const replicapb::TenantSyncRequest& request, Callback<SyncResult> done) {
  SyncResult response;
  std::shared_ptr<const AccessTable> table;  // Copied outside the lock.
  {
    const LockedState state = parts_.leader.Lock();
    response = Answer(state, request);
    table = state->access.contents();
  }
  if (!response.ok()) return std::move(done)(std::move(response));
  if (request.table_version() < table->version()) *response->mutable_table() = *table;
  parts_.leader.WhenDurable(
      [response = std::move(response), done = std::move(done)](absl::Status durable) mutable {
        if (!durable.ok()) response = std::move(durable);
        std::move(done)(std::move(response));
      });
}

SyncResult Tenants::Answer(const LockedState& state, const replicapb::TenantSyncRequest& request) {
  if (parts_.leader.term() == 0) return Leadership::NotLeader();
  const auto& closed = request.closed_keyspaces();
  parts_.keyspaces.KeepClosed(state, {closed.data(), static_cast<size_t>(closed.size())});
  RETURN_IF_ERROR(parts_.enforcement.Confirm(state, request));
  if (request.has_table()) RETURN_IF_ERROR(parts_.access.Adopt(state, request.table()));
  replicapb::TenantSyncResponse response;
  response.set_table_version(state->access.version());
  response.set_restrictions_digest(parts_.enforcement.digest(state));
  if (request.restrictions_digest() != response.restrictions_digest()) {
    *response.mutable_restrictions() = parts_.enforcement.restrictions(state);
  }
  parts_.traffic.Report(state, request, &response);
  return response;
}

void Tenants::CountRefusal(std::string_view name) {
  if (parts_.leader.term() == 0) return;
  parts_.traffic.CountRefusal(parts_.leader.Lock(), std::string(name));
}

AccessStatus Tenants::Status(std::optional<std::string_view> only) const {
  const LockedState state = parts_.leader.Lock();
  AccessStatus status{.table = state->access.contents(),
                      .lagging = parts_.enforcement.Lagging(state)};
  const bool confirmed = status.lagging.connected.empty() && !state->access.lost();
  for (const Grant& grant : status.table->grants()) {
    if (only && grant.name() != *only) continue;
    status.grants.push_back({&grant, confirmed && IsSplitFor(*state, grant),
                             parts_.storage.Of(state, grant.name()),
                             parts_.traffic.Of(state, grant.name())});
    for (const uint32_t id : grant.keyspaces()) {
      const absl::StatusOr<Keyspace> keyspace = state->keyspaces.ById(id);
      if (keyspace.ok()) status.keyspace_names[id] = keyspace->name();
    }
  }
  status.ready = confirmed && std::ranges::all_of(status.grants, &GrantStatus::ready);
  return status;
}

}  // namespace tikv::pd
