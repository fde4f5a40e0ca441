#include "pd/core/keyspace.h"

#include <algorithm>
#include <cctype>

#include "lib/base/status.h"
#include "pd/core/gc_config.h"

namespace tikv::pd {
namespace {

constexpr char kDefaultKeyspace[] = "DEFAULT";

// Four bytes in memcomparable form: padded with zeros to eight, then 0xFF minus the padding.
std::string KeyspacePrefix(char mode, uint32_t id) {
  const uint32_t prefix = (static_cast<uint32_t>(mode) << 24) + id;
  std::string key(9, '\0');
  for (int i = 0; i < 4; ++i) key[i] = static_cast<char>(prefix >> (24 - 8 * i));
  key[8] = static_cast<char>(0xFF - 4);
  return key;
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
  return {KeyspacePrefix('r', id), KeyspacePrefix('r', id + 1), KeyspacePrefix('x', id),
          KeyspacePrefix('x', id + 1)};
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
  for (std::string& bound : KeyspaceBounds(id)) bounds_.insert(std::move(bound));
  id_by_name_[keyspace.name()] = id;
  by_id_[id] = std::move(keyspace);
}

absl::StatusOr<Keyspace> KeyspaceTable::Create(const std::string& name, const ConfigChanges& config,
                                               int64_t now_s, std::optional<uint64_t> wanted_id) {
  RETURN_IF_ERROR(CheckKeyspaceName(name));
  if (id_by_name_.contains(name)) return AlreadyExists("keyspace already exists");
  const uint64_t id = wanted_id.value_or(uint64_t{std::max(by_id_.rbegin()->first, reserved_)} + 1);
  if (id > kMaxId) return FailedPrecondition("a keyspace id is at most {}, got {}", kMaxId, id);
  if (by_id_.size() >= kMaxKeyspaces) {
    return FailedPrecondition("a cluster may have at most {} keyspaces", kMaxKeyspaces);
  }
  if (by_id_.contains(static_cast<uint32_t>(id))) return AlreadyExists("keyspace already exists");
  Keyspace keyspace;
  keyspace.set_id(static_cast<uint32_t>(id));
  keyspace.set_name(name);
  keyspace.set_created_at(now_s);
  keyspace.set_state_changed_at(now_s);
  RETURN_IF_ERROR(ChangeKeyspaceConfig(config, &keyspace));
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
  keyspace.set_state(state);
  keyspace.set_state_changed_at(now_s);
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

std::vector<std::string> KeyspaceTable::BoundsInside(std::string_view start, std::string_view end,
                                                     size_t limit) const {
  std::vector<std::string> out;
  for (auto it = bounds_.upper_bound(start); it != bounds_.end() && out.size() < limit; ++it) {
    if (!end.empty() && *it >= end) break;
    out.push_back(*it);
  }
  return out;
}

}  // namespace tikv::pd
