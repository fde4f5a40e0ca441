#include "pd/cluster/keyspace_registry.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/check.h"
#include "lib/env/executor.h"
#include "pd/core/gc_config.h"
#include "protocol/pd_recovery.h"

namespace tikv::pd {

void KeyspaceRegistry::NoteApiV2() {
  const LockedState state = leader_->Lock();
  if (leader_->term() == 0 || state->api_v2()) return;
  checkers_->Hurry(state);
  // Should the write fail, the marker is taken back, and the next store heartbeat sets it again.
  leader_->Write(state, {markers_->Add(state, kApiV2Marker, "true")});
}

void KeyspaceRegistry::Create(const std::string& name, const KeyspaceTable::ConfigChanges& config,
                              std::optional<uint64_t> id, Done done) {
  Change([&] { return keyspaces_.Create(name, config, leader_->NowMs() / 1000, id); },
         std::move(done));
}

void KeyspaceRegistry::Configure(uint32_t id, const KeyspaceTable::ConfigChanges& changes,
                                 Done done) {
  Change([&] { return keyspaces_.Configure(id, changes); }, std::move(done));
}

void KeyspaceRegistry::SetState(uint32_t id, keyspacepb::KeyspaceState state, Done done) {
  Change([&] { return keyspaces_.SetState(id, state, leader_->NowMs() / 1000); }, std::move(done));
}

void KeyspaceRegistry::AwaitRegions(uint32_t id, Duration timeout, Callback<bool> done) {
  const bool split = HasOwnRegions(id);
  if (split || timeout <= Duration::zero() || !leader_->serving()) return std::move(done)(split);
  const Duration pause = std::min(timeout, leader_->host().keyspace.check_region_split_interval);
  leader_->host().executor->PostAfter(
      pause, [this, id, left = timeout - pause, done = std::move(done)]() mutable {
        AwaitRegions(id, left, std::move(done));
      });
}

void KeyspaceRegistry::CreatePreallocated(const LockedState& state) {
  CHECK(state->bootstrapped);
  const std::vector<std::string> missing = MissingPreallocated();
  if (state->markers.contains(protocol::kKeyspacesLostMarker)) {
    if (!missing.empty()) {
      return leader_->Warn(
          {fmt::format("keyspace.pre-alloc does not create {} after a recovery of PD, because they "
                       "may have data: create each with its old id through /pd/api/v2/keyspaces/id",
                       fmt::join(missing, ", "))});
    }
    leader_->Write(state, {markers_->Remove(state, protocol::kKeyspacesLostMarker)});
  }
  for (const std::string& name : missing) {
    const absl::StatusOr<Keyspace> created = keyspaces_.Create(name, {}, leader_->NowMs() / 1000);
    if (created.ok()) {
      leader_->Write(state, {KeyspaceOp(*created)});
    } else if (!absl::IsAlreadyExists(created.status())) {
      leader_->Report("keyspace.pre-alloc: cannot create " + name, Message(created.status()));
    }
  }
}

void KeyspaceRegistry::Change(absl::FunctionRef<absl::StatusOr<Keyspace>()> change, Done done) {
  leader_->Change<Keyspace>(
      [&](const LockedState& state, MetaOps* ops) -> absl::StatusOr<Keyspace> {
        ASSIGN_OR_RETURN(Keyspace changed, change());
        if (HasOwnSafePoints(changed)) safe_points_->AddScope(state, changed.id());
        for (const std::string& bound : KeyspaceBounds(changed.id())) {
          checkers_->SplitSoon(state, bound);
        }
        checkers_->Hurry(state);
        ops->push_back(KeyspaceOp(changed));
        if (state->markers.contains(protocol::kKeyspacesLostMarker) &&
            MissingPreallocated().empty()) {
          ops->push_back(markers_->Remove(state, protocol::kKeyspacesLostMarker));
        }
        return changed;
      },
      std::move(done));
}

std::vector<std::string> KeyspaceRegistry::MissingPreallocated() const {
  std::vector<std::string> names = leader_->host().keyspace.pre_alloc;
  std::erase_if(names, [&](const std::string& name) { return keyspaces_.ByName(name).ok(); });
  return names;
}

bool KeyspaceRegistry::HasOwnRegions(uint32_t id) const {
  const LockedState state = leader_->Lock();
  return !state->api_v2() || std::ranges::all_of(KeyspaceBounds(id), [&](const std::string& bound) {
    const RegionPtr region = state->regions.ByKey(bound);
    return region != nullptr && region->start() == bound;
  });
}

meta::Op KeyspaceRegistry::KeyspaceOp(const Keyspace& keyspace) const {
  return meta::Op::Put(leader_->keys().Keyspace(keyspace.id()), keyspace.SerializeAsString());
}

}  // namespace tikv::pd
