#include "pd/cluster/enforcement.h"

#include <algorithm>

#include "lib/base/cluster_format.h"
#include "pd/cluster/forced_records.h"
#include "pd/meta/meta_store.h"
#include "protocol/reason.h"

namespace tikv::pd {

void Enforcement::FollowKeyspaces(const LockedState& state) {
  restrictions_.clear_closed_keyspaces();
  restrictions_.clear_purged_keyspaces();
  // Under API V1, keys that look like a keyspace's belong to somebody else.
  if (state->api_v2()) {
    for (const uint32_t id : state->keyspaces.ClosedIds()) restrictions_.add_closed_keyspaces(id);
    for (const auto& [id, deletion] : state->keyspaces.deletions()) {
      if (deletion.purging) restrictions_.add_purged_keyspaces(id);
    }
  }
  auto& closed = *restrictions_.mutable_closed_keyspaces();
  for (const uint32_t id : state->keyspaces.ForgottenClosedIds()) closed.Add(id);
  std::sort(closed.begin(), closed.end());
  UpdateDigest();
}

void Enforcement::SetOverQuota(const LockedState&, const std::vector<std::string>& over,
                               const std::vector<std::string>& far_over,
                               const std::vector<std::string>& out_of_regions) {
  restrictions_.mutable_over_quota()->Assign(over.begin(), over.end());
  restrictions_.mutable_far_over_quota()->Assign(far_over.begin(), far_over.end());
  restrictions_.mutable_out_of_regions()->Assign(out_of_regions.begin(), out_of_regions.end());
  UpdateDigest();
}

absl::Status Enforcement::Confirm(const LockedState& state,
                                  const replicapb::TenantSyncRequest& request) {
  constexpr size_t kMaxUnknownStores = 4'096;
  const uint64_t id = request.store_id();
  if (Of(id) == nullptr && state->stores.Find(StoreId(id)) == nullptr &&
      confirmed_.size() >= state->stores.all().size() + kMaxUnknownStores) {
    return ResourceExhausted("too many stores have not registered");
  }
  // The answer replaces other restrictions, so they must not count should they come back.
  const uint64_t digest = request.restrictions_digest() == digest_ ? digest_ : 0;
  confirmed_[id] = {request.table_version(), digest, request.authenticates(), leader_->NowMs()};
  return absl::OkStatus();
}

void Enforcement::Expire(const LockedState& state) {
  const int64_t oldest_ms = leader_->NowMs() - kDisconnectedMs;
  std::erase_if(confirmed_, [&](const auto& store) {
    return store.second.at_ms < oldest_ms && state->stores.Find(StoreId(store.first)) == nullptr;
  });
}

LaggingStores Enforcement::Lagging(const LockedState& state) const {
  const uint64_t version = state->access.version();
  const bool unused = version == 0 && restrictions_.closed_keyspaces().empty();
  LaggingStores lagging;
  for (const auto& [id, store] : state->stores.all()) {
    if (store.removed() || (unused && store.format_version() < kAccessControlFormat)) continue;
    const Confirmation* last = Of(id);
    if (last != nullptr && last->table_version == version && last->digest == digest_) continue;
    (IsConnected(state, store) ? lagging.connected : lagging.unreachable).push_back(id);
  }
  return lagging;
}

absl::Status Enforcement::CheckAuthentication(const LockedState& state) const {
  constexpr std::string_view kNeeds = "access control needs mutual TLS and security.member-cn";
  if (!leader_->host().authenticates) return FailedPrecondition("{} on PD", kNeeds);
  for (const meta::Member& member : leader_->host().meta->Members()) {
    const bool started = !member.binary_version.empty();
    if (!started || member.Announced().authenticates()) continue;
    return FailedPrecondition("{} on PD member {}: restart it with them, or remove it", kNeeds,
                              member.name);
  }
  for (const auto& [id, store] : state->stores.all()) {
    const Confirmation* last = Of(id);
    if (store.removed() || (last != nullptr && last->authenticates)) continue;
    if (last != nullptr) return FailedPrecondition("{} on store {}", kNeeds, id);
    if (state->access.mode() != AccessTable::OFF) continue;  // An earlier leader has checked.
    if (IsConnected(state, store)) {
      return protocol::WithReason(
          protocol::Reasons::TEMPORARY,
          Unavailable("store {} has not reported to this PD leader yet: try again", id));
    }
    return FailedPrecondition("{}, and store {} is unreachable: start or remove it", kNeeds, id);
  }
  return absl::OkStatus();
}

absl::Status Enforcement::CheckTableIsNewest(const LockedState& state) const {
  const bool forced = state->gc.unified().global_barriers().contains(kForcedBarrier);
  for (const uint64_t id : Lagging(state).connected) {
    const Confirmation* last = Of(id);
    if (last == nullptr ? forced : last->table_version > state->access.version()) {
      return protocol::WithReason(
          protocol::Reasons::TEMPORARY,
          Unavailable("store {} may have a newer access table than PD: try again", id));
    }
  }
  return absl::OkStatus();
}

const Enforcement::Confirmation* Enforcement::Of(uint64_t store) const {
  const auto found = confirmed_.find(store);
  return found == confirmed_.end() ? nullptr : &found->second;
}

bool Enforcement::IsConnected(const LockedState& state, const StoreInfo& store) const {
  const int64_t now_ms = leader_->NowMs();
  const Confirmation* last = Of(store.meta.id());
  return (last != nullptr && now_ms - last->at_ms <= kDisconnectedMs) ||
         !store.SilentFor(kDisconnectedMs, now_ms, state->leader_since_ms);
}

// FNV-1a, because it must not differ between processes.
void Enforcement::UpdateDigest() {
  uint64_t hash = 0xCBF29CE484222325;
  for (const char byte : restrictions_.SerializeAsString()) {
    hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001B3;
  }
  digest_ = std::max<uint64_t>(hash, 1);
}

}  // namespace tikv::pd
