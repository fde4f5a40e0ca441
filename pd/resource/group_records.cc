#include "pd/resource/group_records.h"

#include <map>
#include <string_view>
#include <utility>

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::pd {
namespace {

constexpr std::string_view kKeyspaceGroups = "resource_group/keyspace/settings/";
constexpr char kDefaultGroup[] = "default";
constexpr size_t kMaxGroupNameBytes = 256;

std::string GroupPrefix(uint32_t keyspace) {
  if (keyspace == kNullKeyspace) return "resource_group/settings/";
  return fmt::format("{}{}/", kKeyspaceGroups, keyspace);
}

// The keyspaces at whose keys the groups of `keyspace` may be, the preferred one first.
std::vector<uint32_t> GroupLocations(uint32_t keyspace) {
  if (keyspace == kNullKeyspace) return {kNullKeyspace};
  return {keyspace, kNullKeyspace};
}

ResourceGroup DefaultGroup(uint32_t keyspace) {
  ResourceGroup group;
  group.set_name(kDefaultGroup);
  group.set_mode(resource_manager::RUMode);
  group.set_priority(8);
  if (keyspace != kNullKeyspace) group.mutable_keyspace_id()->set_value(keyspace);
  auto* settings = group.mutable_r_u_settings()->mutable_r_u()->mutable_settings();
  settings->set_fill_rate(INT32_MAX);
  settings->set_burst_limit(-1);
  return group;
}

absl::Status CheckGroup(const ResourceGroup& group) {
  const std::string& name = group.name();
  if (name.empty() || name.size() > kMaxGroupNameBytes || name.find('/') != std::string::npos) {
    return InvalidArgument("invalid group name, it should have 1 to {} bytes and no slash",
                           kMaxGroupNameBytes);
  }
  if (group.priority() > 16) {
    return InvalidArgument("invalid group priority, the value should be in [0,16]");
  }
  return absl::OkStatus();
}

meta::Compare Unchanged(const meta::KeyValue& kv) {
  return meta::Compare::ModRevisionIs(kv.key, kv.mod_revision);
}

}  // namespace

meta::KeySelector NarrowToKeyspace(meta::KeySelector range) {
  const std::string_view key = range.key;
  if (key.starts_with(kKeyspaceGroups) && ParseDecimal(key.substr(kKeyspaceGroups.size())) &&
      range.end == meta::KeySelector::Prefix(range.key).end) {
    return meta::KeySelector::Prefix(range.key + "/");
  }
  return range;
}

absl::StatusOr<ResourceGroup> GroupRecords::Get(const std::string& name) const {
  for (const uint32_t location : GroupLocations(home())) {
    ASSIGN_OR_RETURN(std::optional<Record> record, Read(location, name));
    if (record && Owns(record->group)) return std::move(record->group);
  }
  if (name == kDefaultGroup) return DefaultGroup(keyspace_);
  return NotFound("resource group not found, the group {} does not exist",
                  name.substr(0, kMaxGroupNameBytes));
}

absl::StatusOr<std::vector<ResourceGroup>> GroupRecords::List() const {
  std::map<std::string, ResourceGroup> by_name;
  for (const uint32_t location : GroupLocations(home())) {
    ASSIGN_OR_RETURN(const meta::RangeResult found,
                     store_->RangeLocal(meta::KeySelector::Prefix(GroupPrefix(location))));
    for (const meta::KeyValue& kv : found.kvs) {
      ResourceGroup group;
      if (group.ParseFromString(kv.value) && Owns(group)) by_name.try_emplace(group.name(), group);
    }
  }
  by_name.try_emplace(kDefaultGroup, DefaultGroup(keyspace_));
  std::vector<ResourceGroup> groups;
  for (auto& [name, group] : by_name) groups.push_back(std::move(group));
  return groups;
}

absl::StatusOr<meta::Txn> GroupRecords::PlanPut(const ResourceGroup& group) const {
  RETURN_IF_ERROR(CheckGroup(group));
  RETURN_IF_ERROR(CheckRoom(group));
  meta::Txn txn;
  txn.then.push_back(meta::Op::Put(GroupPrefix(home()) + group.name(), group.SerializeAsString()));
  ASSIGN_OR_RETURN(const std::optional<Record> old, Read(kNullKeyspace, group.name()));
  if (!old) return txn;
  if (home() != kNullKeyspace && Owns(old->group)) {
    txn.when.push_back(Unchanged(old->kv));
    txn.then.push_back(meta::Op::Delete(old->kv.key));
  } else if (home() == kNullKeyspace && !Owns(old->group)) {
    txn.when.push_back(Unchanged(old->kv));
    txn.then.push_back(
        meta::Op::Put(GroupPrefix(GroupKeyspace(old->group)) + group.name(), old->kv.value));
  }
  return txn;
}

absl::StatusOr<meta::Txn> GroupRecords::PlanDelete(const std::string& name) const {
  if (name == kDefaultGroup) {
    return InvalidArgument(
        "[PD:resourcemanager:ErrDeleteReservedGroup]cannot delete reserved group");
  }
  ASSIGN_OR_RETURN(const std::optional<Record> old, Read(kNullKeyspace, name));
  meta::Txn txn;
  if (old && Owns(old->group)) {
    if (home() != kNullKeyspace) txn.when.push_back(Unchanged(old->kv));
    txn.then.push_back(meta::Op::Delete(old->kv.key));
  }
  if (home() != kNullKeyspace) txn.then.push_back(meta::Op::Delete(GroupPrefix(home()) + name));
  return txn;
}

absl::StatusOr<std::optional<GroupRecords::Record>> GroupRecords::Read(
    uint32_t location, const std::string& name) const {
  ASSIGN_OR_RETURN(meta::RangeResult found,
                   store_->RangeLocal(meta::KeySelector::Single(GroupPrefix(location) + name)));
  std::optional<Record> record;
  ResourceGroup group;
  if (!found.kvs.empty() && group.ParseFromString(found.kvs.front().value)) {
    record = Record{std::move(group), std::move(found.kvs.front())};
  }
  return record;
}

absl::Status GroupRecords::CheckRoom(const ResourceGroup& group) const {
  if (home() == kNullKeyspace) return absl::OkStatus();
  if (group.ByteSizeLong() > kMaxGroupBytes) {
    return InvalidArgument("the settings of a resource group are limited to {} bytes",
                           kMaxGroupBytes);
  }
  if (Get(group.name()).ok()) return absl::OkStatus();
  ASSIGN_OR_RETURN(
      const meta::RangeResult found,
      store_->RangeLocal(meta::KeySelector::Prefix(GroupPrefix(home())), {.limit = 1}));
  if (found.count < kMaxGroups) return absl::OkStatus();
  return InvalidArgument("keyspace {} has reached the limit of {} resource groups", keyspace_,
                         kMaxGroups);
}

bool GroupRecords::Owns(const ResourceGroup& group) const {
  return shared_ || GroupKeyspace(group) == keyspace_;
}

}  // namespace tikv::pd
