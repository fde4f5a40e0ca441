#include "pd/cluster/keyspace_registry.h"

#include <fmt/format.h>

#include <algorithm>

#include "lib/base/check.h"
#include "lib/env/executor.h"
#include "pd/cluster/handover.h"
#include "pd/core/gc_config.h"
#include "pd/meta/standby_position.h"
#include "protocol/pd_recovery.h"

namespace tikv::pd {

void KeyspaceRegistry::NoteApiV2() {
  const LockedState state = leader_->Lock();
  if (leader_->term() == 0 || state->api_v2()) return;
  checkers_->Hurry(state);
  // Should the write fail, the marker is taken back, and the next store heartbeat sets it again.
  leader_->Write(state, {markers_->Add(state, kApiV2Marker, "true")});
  enforcement_->FollowKeyspaces(state);
}

void KeyspaceRegistry::Create(const std::string& name, const KeyspaceTable::ConfigChanges& config,
                              std::optional<uint64_t> id, Done done) {
  const auto create = [&](const LockedState&, MetaOps* ops) -> absl::StatusOr<Keyspace> {
    if (!id) RETURN_IF_ERROR(CheckMayChooseIds());
    const absl::StatusOr<Keyspace> renamed = keyspaces_.ByName(name);
    absl::StatusOr<Keyspace> created = keyspaces_.Create(name, config, leader_->NowMs() / 1000, id);
    if (created.ok() && renamed.ok()) ops->push_back(KeyspaceOp(*keyspaces_.ById(renamed->id())));
    return created;
  };
  Change(create, std::move(done));
}

void KeyspaceRegistry::Configure(uint32_t id, const KeyspaceTable::ConfigChanges& changes,
                                 Done done) {
  Change([&](const LockedState&, MetaOps*) { return keyspaces_.Configure(id, changes); },
         std::move(done));
}

void KeyspaceRegistry::SetState(uint32_t id, keyspacepb::KeyspaceState state, Done done) {
  Change([&](const LockedState&,
             MetaOps*) { return keyspaces_.SetState(id, state, leader_->NowMs() / 1000); },
         std::move(done));
}

void KeyspaceRegistry::Delete(uint32_t id, int64_t grace_s, Done done) {
  const auto order = [&](const LockedState& state, MetaOps* ops) -> absl::StatusOr<Keyspace> {
    RETURN_IF_ERROR(
        CheckFeatureFormat("deleting a keyspace", kAccessControlFormat, state->usable_format()));
    const int64_t now_s = leader_->NowMs() / 1000;
    ASSIGN_OR_RETURN(Keyspace keyspace, keyspaces_.Delete(id, now_s + grace_s, now_s));
    ops->push_back(DeletionOp(id));
    return keyspace;
  };
  Change(order, std::move(done));
}

void KeyspaceRegistry::Undelete(uint32_t id, Done done) {
  const auto undo = [&](const LockedState&, MetaOps* ops) -> absl::StatusOr<Keyspace> {
    ASSIGN_OR_RETURN(Keyspace keyspace, keyspaces_.Undelete(id, leader_->NowMs() / 1000));
    ops->push_back(DeletionOp(id));
    return keyspace;
  };
  Change(undo, std::move(done));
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

void KeyspaceRegistry::BeginPurges(bool standby,
                                   Callback<absl::StatusOr<std::vector<uint32_t>>> done) {
  leader_->Change<std::vector<uint32_t>>(
      [&](const LockedState& state, MetaOps* ops) { return BeginDuePurges(state, standby, ops); },
      std::move(done));
}

std::vector<uint32_t> KeyspaceRegistry::BeginDuePurges(const LockedState& state, bool standby,
                                                       MetaOps* ops) {
  const int64_t now_s = leader_->NowMs() / 1000;
  const std::vector<uint64_t> behind = enforcement_->Lagging(state).connected;
  std::vector<uint32_t> confirmed;
  for (const auto& [id, deletion] : keyspaces_.deletions()) {
    if (!keyspaces_.IsDue(id, now_s)) continue;
    if (standby) {
      keyspaces_.SetWaitingFor(id, "the promotion of this standby");
    } else if (!behind.empty()) {
      keyspaces_.SetWaitingFor(id, fmt::format("a confirmation from store {}", behind.front()));
    } else if (deletion.purging) {
      confirmed.push_back(id);
    } else if (ops->size() < MetaWriter::kMaxOpsPerWrite) {
      ops->push_back(KeyspaceOp(keyspaces_.BeginPurge(id, now_s)));
      ops->push_back(DeletionOp(id));
    }
  }
  if (!ops->empty()) enforcement_->FollowKeyspaces(state);
  return confirmed;
}

void KeyspaceRegistry::NotePurgeFailure(uint32_t id, const absl::Status& why) {
  const LockedState state = leader_->Lock();
  const KeyspaceDeletion* deletion = keyspaces_.DeletionOf(id);
  if (deletion == nullptr || deletion->waiting_for == Message(why)) return;
  keyspaces_.SetWaitingFor(id, std::string(Message(why)));
  leader_->Report(fmt::format("the purge of keyspace {} will be retried", id), Message(why));
}

void KeyspaceRegistry::FinishPurge(uint32_t id, Callback<absl::Status> done) {
  const auto finish = [&](const LockedState& state, MetaOps* ops) {
    const KeyspaceDeletion* deletion = keyspaces_.DeletionOf(id);
    if (deletion == nullptr || !deletion->purging) {
      return FailedPrecondition("keyspace {} is not being purged", id);
    }
    const Keys& keys = leader_->keys();
    const std::string name = keyspaces_.ById(id)->name();
    keyspaces_.FinishPurge(id);
    *ops = {meta::Op::Delete(keys.Keyspace(id)), DeletionOp(id),
            meta::Op::Put(keys.PurgedKeyspaces() + std::to_string(id), name),
            meta::Op::Put(keys.LastKeyspaceId(), std::to_string(keyspaces_.LastId()))};
    for (const char* root : {"/keyspaces/tidb", "resource_group/keyspace/settings"}) {
      ops->push_back(
          meta::Op::DeleteRange(meta::KeySelector::Prefix(fmt::format("{}/{}/", root, id))));
    }
    safe_points_->RemoveScope(state, id, ops);
    access_->DropKeyspace(state, id, ops);
    enforcement_->FollowKeyspaces(state);
    return absl::OkStatus();
  };
  leader_->Change(finish, std::move(done));
}

void KeyspaceRegistry::Load(const LockedState& state, KeyspaceTable keyspaces) {
  keyspaces_ = std::move(keyspaces);
  enforcement_->FollowKeyspaces(state);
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
    const absl::Status allowed = CheckMayChooseIds();
    const absl::StatusOr<Keyspace> created =
        allowed.ok() ? keyspaces_.Create(name, {}, leader_->NowMs() / 1000) : allowed;
    if (created.ok()) {
      leader_->Write(state, {KeyspaceOp(*created)});
    } else if (!absl::IsAlreadyExists(created.status())) {
      leader_->Report("keyspace.pre-alloc: cannot create " + name, Message(created.status()));
    }
  }
}

void KeyspaceRegistry::Change(
    absl::FunctionRef<absl::StatusOr<Keyspace>(const LockedState&, MetaOps*)> change, Done done) {
  leader_->Change<Keyspace>(
      [&](const LockedState& state, MetaOps* ops) -> absl::StatusOr<Keyspace> {
        RETURN_IF_ERROR(CheckNotHandingOver(leader_->host().meta));
        ASSIGN_OR_RETURN(Keyspace changed, change(state, ops));
        enforcement_->FollowKeyspaces(state);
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

// The primary will give the same id to its next keyspace, which the standby could then not follow.
absl::Status KeyspaceRegistry::CheckMayChooseIds() const {
  RETURN_IF_ERROR(CheckNotHandingOver(leader_->host().meta));
  ASSIGN_OR_RETURN(const auto position, meta::ReadStandbyPosition(leader_->host().meta));
  if (!position) return absl::OkStatus();
  return FailedPrecondition("this cluster is a standby: create the keyspace on its primary");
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

meta::Op KeyspaceRegistry::DeletionOp(uint32_t id) const {
  const std::string key = leader_->keys().KeyspaceDeletions() + std::to_string(id);
  const KeyspaceDeletion* deletion = keyspaces_.DeletionOf(id);
  if (deletion == nullptr) return meta::Op::Delete(key);
  return meta::Op::Put(
      key, std::to_string(deletion->after_s) + (deletion->purging ? Keys::kPurging : ""));
}

void KeyspaceRegistry::KeepClosed(const LockedState& state, std::span<const uint32_t> ids) {
  bool forgotten = false;
  for (const uint32_t id : ids) forgotten |= keyspaces_.NoteClosedOnStore(id);
  if (forgotten) enforcement_->FollowKeyspaces(state);
}

}  // namespace tikv::pd
