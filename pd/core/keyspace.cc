#include "pd/core/keyspace.h"

#include <algorithm>
#include <cctype>

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "pd/core/gc_config.h"
#include "protocol/keyspace.h"

namespace tikv::pd {
namespace {

constexpr char kDefaultKeyspace[] = "DEFAULT";
constexpr char kDeleteAfterItem[] = "delete_after";

std::string KeyspaceBound(char mode, uint32_t id) {
  return EncodeMemcomparable(protocol::KeyspacePrefix(mode, id));
}

absl::Status NoSuchKeyspace() { return NotFound("keyspace does not exist"); }

bool MayChangeState(keyspacepb::KeyspaceState from, keyspacepb::KeyspaceState to) {
  switch (from) {
    case keyspacepb::ENABLED:
      return to == keyspacepb::DISABLED;
    case keyspacepb::DISABLED:
      return to == keyspacepb::ENABLED || to == keyspacepb::ARCHIVED;
    case keyspacepb::ARCHIVED:
      return to == keyspacepb::TOMBSTONE;
    default:
      return false;
  }
}

void EnterState(keyspacepb::KeyspaceState state, int64_t now_s, Keyspace* keyspace) {
  if (keyspace->state() == state) return;
  keyspace->set_state(state);
  keyspace->set_state_changed_at(now_s);
}

absl::Status ChangeKeyspaceConfig(const KeyspaceTable::ConfigChanges& changes, Keyspace* keyspace) {
  for (const auto& [key, value] : changes) {
    if (value) {
      (*keyspace->mutable_config())[key] = *value;
    } else {
      keyspace->mutable_config()->erase(key);
    }
  }
  size_t bytes = 0;
  for (const auto& item : keyspace->config()) bytes += item.first.size() + item.second.size();
  if (bytes <= KeyspaceTable::kMaxConfigBytes) return absl::OkStatus();
  return FailedPrecondition("the configuration of a keyspace is limited to {} bytes, got {}",
                            KeyspaceTable::kMaxConfigBytes, bytes);
}

}  // namespace

std::array<std::string, 4> KeyspaceBounds(uint32_t id) {
  return {KeyspaceBound(protocol::kRawKeyMode, id), KeyspaceBound(protocol::kRawKeyMode, id + 1),
          KeyspaceBound(protocol::kTxnKeyMode, id), KeyspaceBound(protocol::kTxnKeyMode, id + 1)};
}

absl::Status CheckKeyspaceName(std::string_view name) {
  constexpr size_t kMaxLength = 256;
  const auto allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; };
  if (name.empty() || name.size() > kMaxLength || !std::ranges::all_of(name, allowed)) {
    return FailedPrecondition(
        "illegal keyspace name \"{}\": expected 1 to {} letters, digits, '-' and '_'",
        name.substr(0, 64), kMaxLength);
  }
  if (name == kDefaultKeyspace) {
    return FailedPrecondition("illegal keyspace name {}: the name is reserved", name);
  }
  return absl::OkStatus();
}

KeyspaceTable::KeyspaceTable() {
  Keyspace first;
  first.set_name(kDefaultKeyspace);
  Load(std::move(first));
}

void KeyspaceTable::SetBootstrapTime(int64_t seconds) {
  by_id_.at(0).set_created_at(seconds);
  by_id_.at(0).set_state_changed_at(seconds);
}

void KeyspaceTable::Load(Keyspace keyspace) {
  const uint32_t id = keyspace.id();
  for (std::string& bound : KeyspaceBounds(id)) bounds_.Add(std::move(bound));
  id_by_name_[keyspace.name()] = id;
  by_id_[id] = std::move(keyspace);
}

void KeyspaceTable::LoadDeletion(uint32_t id, KeyspaceDeletion deletion) {
  if (ById(id).value_or(Keyspace()).state() >= keyspacepb::ARCHIVED)
    deletions_[id] = std::move(deletion);
}

void KeyspaceTable::LoadPurged(uint32_t id, const std::string& name) {
  if (by_id_.contains(id)) return;
  purged_ids_.insert(id);
  purged_names_.insert(name);
}

absl::StatusOr<Keyspace> KeyspaceTable::Create(const std::string& name, const ConfigChanges& config,
                                               int64_t now_s, std::optional<uint64_t> wanted_id) {
  RETURN_IF_ERROR(CheckKeyspaceName(name));
  const absl::StatusOr<Keyspace> holder = ByName(name);
  if (holder.ok() && !(wanted_id && IsDue(holder->id(), now_s))) {
    return AlreadyExists("keyspace already exists");
  }
  const uint64_t id = wanted_id.value_or(uint64_t{LastId()} + 1);
  if (id > kMaxId) return FailedPrecondition("a keyspace id is at most {}, got {}", kMaxId, id);
  if (by_id_.size() >= kMaxKeyspaces) {
    return FailedPrecondition("a cluster may have at most {} keyspaces", kMaxKeyspaces);
  }
  if (by_id_.contains(static_cast<uint32_t>(id))) return AlreadyExists("keyspace already exists");
  if (purged_ids_.contains(static_cast<uint32_t>(id))) {
    return FailedPrecondition("keyspace {} was deleted, and its id cannot be used again", id);
  }
  Keyspace keyspace;
  keyspace.set_id(static_cast<uint32_t>(id));
  keyspace.set_name(name);
  keyspace.set_created_at(now_s);
  keyspace.set_state_changed_at(now_s);
  RETURN_IF_ERROR(ChangeKeyspaceConfig(config, &keyspace));
  if (holder.ok()) {
    const std::string renamed = fmt::format("{}.{}", name, holder->id());
    by_id_.at(holder->id()).set_name(renamed);
    id_by_name_[renamed] = holder->id();
  }
  Load(keyspace);
  return keyspace;
}

absl::StatusOr<Keyspace> KeyspaceTable::SetState(uint32_t id, keyspacepb::KeyspaceState state,
                                                 int64_t now_s) {
  if (id == 0) return FailedPrecondition("cannot modify default keyspace's state");
  ASSIGN_OR_RETURN(Keyspace keyspace, ById(id));
  if (keyspace.state() == state) return keyspace;
  if (!MayChangeState(keyspace.state(), state)) {
    return FailedPrecondition("cannot change keyspace state from {} to {}",
                              keyspacepb::KeyspaceState_Name(keyspace.state()),
                              keyspacepb::KeyspaceState_Name(state));
  }
  EnterState(state, now_s, &keyspace);
  return by_id_[id] = std::move(keyspace);
}

absl::StatusOr<Keyspace> KeyspaceTable::Configure(uint32_t id, const ConfigChanges& changes) {
  ASSIGN_OR_RETURN(Keyspace keyspace, ById(id));
  if (keyspace.state() != keyspacepb::ENABLED && keyspace.state() != keyspacepb::DISABLED) {
    return FailedPrecondition("cannot change config for keyspace with state {}",
                              keyspacepb::KeyspaceState_Name(keyspace.state()));
  }
  RETURN_IF_ERROR(ChangeKeyspaceConfig(changes, &keyspace));
  // Its versions may already have been collected up to the other safe point.
  if (HasOwnSafePoints(keyspace) != HasOwnSafePoints(by_id_.at(id))) {
    return FailedPrecondition("gc_management_type can be chosen only when a keyspace is created");
  }
  return by_id_[id] = std::move(keyspace);
}

absl::StatusOr<Keyspace> KeyspaceTable::Delete(uint32_t id, int64_t after_s, int64_t now_s) {
  if (id == 0) return FailedPrecondition("the default keyspace cannot be deleted");
  ASSIGN_OR_RETURN(Keyspace keyspace, ById(id));
  KeyspaceDeletion& deletion = deletions_.try_emplace(id, KeyspaceDeletion{after_s}).first->second;
  deletion.after_s = std::min(deletion.after_s, after_s);
  if (keyspace.state() != keyspacepb::TOMBSTONE) EnterState(keyspacepb::ARCHIVED, now_s, &keyspace);
  (*keyspace.mutable_config())[kDeleteAfterItem] = std::to_string(deletion.after_s);
  return by_id_[id] = std::move(keyspace);
}

absl::StatusOr<Keyspace> KeyspaceTable::Undelete(uint32_t id, int64_t now_s) {
  ASSIGN_OR_RETURN(Keyspace keyspace, ById(id));
  if (keyspace.state() == keyspacepb::ENABLED) return keyspace;
  const KeyspaceDeletion* deletion = DeletionOf(id);
  if (deletion == nullptr && keyspace.state() != keyspacepb::ARCHIVED) {
    return FailedPrecondition("keyspace {} is not being deleted", keyspace.name());
  }
  if (deletion != nullptr && deletion->purging) {
    return FailedPrecondition("the purge of keyspace {} has begun, and cannot be undone",
                              keyspace.name());
  }
  deletions_.erase(id);
  keyspace.mutable_config()->erase(kDeleteAfterItem);
  EnterState(keyspacepb::ENABLED, now_s, &keyspace);
  return by_id_[id] = std::move(keyspace);
}

Keyspace KeyspaceTable::BeginPurge(uint32_t id, int64_t now_s) {
  deletions_.at(id).purging = true;
  EnterState(keyspacepb::TOMBSTONE, now_s, &by_id_.at(id));
  return by_id_.at(id);
}

void KeyspaceTable::FinishPurge(uint32_t id) {
  const std::string name = by_id_.at(id).name();
  for (const std::string& bound : KeyspaceBounds(id)) bounds_.Remove(bound);
  deletions_.erase(id);
  id_by_name_.erase(name);
  by_id_.erase(id);
  LoadPurged(id, name);
}

const KeyspaceDeletion* KeyspaceTable::DeletionOf(uint32_t id) const {
  const auto found = deletions_.find(id);
  return found == deletions_.end() ? nullptr : &found->second;
}

std::vector<uint32_t> KeyspaceTable::ClosedIds() const {
  std::vector<uint32_t> ids(purged_ids_.begin(), purged_ids_.end());
  for (auto it = by_id_.upper_bound(0); it != by_id_.end(); ++it) {  // DEFAULT stays enabled.
    if (it->second.state() != keyspacepb::ENABLED) ids.push_back(it->first);
  }
  std::ranges::inplace_merge(ids, ids.begin() + std::ssize(purged_ids_));
  return ids;
}

uint32_t KeyspaceTable::LastId() const {
  return std::max(
      {by_id_.rbegin()->first, reserved_, purged_ids_.empty() ? 0 : *purged_ids_.rbegin()});
}

absl::StatusOr<Keyspace> KeyspaceTable::ById(uint64_t id) const {
  const auto found = id > UINT32_MAX ? by_id_.end() : by_id_.find(static_cast<uint32_t>(id));
  if (found == by_id_.end()) return NoSuchKeyspace();
  return found->second;
}

absl::StatusOr<Keyspace> KeyspaceTable::ByName(const std::string& name) const {
  const auto found = id_by_name_.find(name);
  if (found == id_by_name_.end()) return NoSuchKeyspace();
  return ById(found->second);
}

std::vector<Keyspace> KeyspaceTable::From(uint32_t first_id, size_t limit) const {
  std::vector<Keyspace> out;
  for (auto it = by_id_.lower_bound(first_id); it != by_id_.end(); ++it) {
    if (limit != 0 && out.size() == limit) break;
    out.push_back(it->second);
  }
  return out;
}

bool KeyspaceTable::IsDue(uint32_t id, int64_t now_s) const {
  const KeyspaceDeletion* deletion = DeletionOf(id);
  return deletion != nullptr && (deletion->purging || deletion->after_s <= now_s);
}

bool KeyspaceTable::NoteClosedOnStore(uint32_t id) {
  constexpr size_t kMaxForgotten = 100'000;
  return !purged_ids_.contains(id) && !ById(id).ok() && closed_on_stores_.size() < kMaxForgotten &&
         closed_on_stores_.insert(id).second;
}

std::vector<uint32_t> KeyspaceTable::ForgottenClosedIds() const {
  std::vector<uint32_t> ids(closed_on_stores_.begin(), closed_on_stores_.end());
  std::erase_if(ids, [this](uint32_t id) { return purged_ids_.contains(id) || ById(id).ok(); });
  return ids;
}

}  // namespace tikv::pd
