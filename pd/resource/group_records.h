// Resource groups in the metadata store, at the keys that clients read and watch:
//   resource_group/settings/NAME              without a keyspace
//   resource_group/keyspace/settings/ID/NAME
// Release 0.1.0 kept all groups at the first key.  Such a record belongs to the keyspace that it
// names, and moves when it is next changed or its key is needed.
#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "pd/cluster/gc_state.h"
#include "pd/meta/meta_store.h"
#include "proto/resource_manager.pb.h"

namespace tikv::pd {

using ResourceGroup = resource_manager::ResourceGroup;

// The keyspace that a group or a request of the resource manager names, or kNullKeyspace.
template <class Message>
uint32_t GroupKeyspace(const Message& message) {
  return message.has_keyspace_id() ? message.keyspace_id().value() : kNullKeyspace;
}

// PD's Go client reads and watches ".../settings/1" as a prefix, and would take the groups of
// keyspace 10 for its own.  Adds the missing slash to such a range, and returns others unchanged.
meta::KeySelector NarrowToKeyspace(meta::KeySelector range);

// The groups of one keyspace.  "default" always exists, and has no limit until it is changed.
// Reads this member's copy of the store, and leaves committing to the caller.
class GroupRecords {
 public:
  // Tenants can create groups in their keyspaces; the null keyspace has neither limit.  Creations
  // that are not yet committed do not count.
  static constexpr int64_t kMaxGroups = 1000;
  static constexpr size_t kMaxGroupBytes = 4096;

  // `shared`: a member of 0.1.0 may still lead, so all keyspaces share its one set of records.
  GroupRecords(meta::MetaStore* store, uint32_t keyspace, bool shared)
      : store_(store), keyspace_(keyspace), shared_(shared) {}

  absl::StatusOr<ResourceGroup> Get(const std::string& name) const;  // NotFound if it is unknown.
  absl::StatusOr<std::vector<ResourceGroup>> List() const;           // In order of name.

  // These succeed whether or not the group exists.  So a client can repeat a call, and TiDB can
  // repair a group that is in its schema but not in a recovered PD.  Refusals are InvalidArgument.
  // REQUIRES: `group` names this keyspace.
  absl::StatusOr<meta::Txn> PlanPut(const ResourceGroup& group) const;
  absl::StatusOr<meta::Txn> PlanDelete(const std::string& name) const;

 private:
  // A group as it is stored.
  struct Record {
    ResourceGroup group;
    meta::KeyValue kv;
  };

  absl::StatusOr<std::optional<Record>> Read(uint32_t location, const std::string& name) const;
  absl::Status CheckRoom(const ResourceGroup& group) const;
  bool Owns(const ResourceGroup& group) const;
  // The keyspace at whose keys changes are written.
  uint32_t home() const { return shared_ ? kNullKeyspace : keyspace_; }

  meta::MetaStore* store_;
  uint32_t keyspace_;
  bool shared_;
};

}  // namespace tikv::pd
