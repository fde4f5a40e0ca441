// Keyspaces: the tenants of an API V2 cluster, each with its own range of keys.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "proto/keyspacepb.pb.h"

namespace tikv::pd {

using Keyspace = keyspacepb::KeyspaceMeta;

// Start and end of the keyspace's raw keys ('r', then the id in three bytes), then of its
// transactional keys ('x'), in the memcomparable form that region bounds have.
std::array<std::string, 4> KeyspaceBounds(uint32_t id);

// FailedPrecondition unless a new keyspace may have this name.
absl::Status CheckKeyspaceName(std::string_view name);

// All keyspaces by id and by name.  DEFAULT, with id 0, is always there; none is ever removed, so
// an id is never used twice.  The caller persists the record that a change returns.
// Errors: NotFound for an unknown keyspace, AlreadyExists, else FailedPrecondition.
// Not thread-safe; Cluster guards it.
class KeyspaceTable {
 public:
  static constexpr size_t kMaxKeyspaces = 16'384;
  static constexpr uint32_t kMaxId = 0xFF'FFFE;  // Its end must fit into three bytes too.
  static constexpr size_t kMaxConfigBytes = 2'048;
  // nullopt removes the item.
  using ConfigChanges = std::map<std::string, std::optional<std::string>>;

  KeyspaceTable();

  // DEFAULT is as old as the cluster.
  void SetBootstrapTime(int64_t seconds);
  // Takes a persisted record.
  void Load(Keyspace keyspace);
  // Ids up to `last` may belong to forgotten keyspaces, and are given out only when asked for.
  void Reserve(uint32_t last) { reserved_ = last; }

  // Without `wanted_id`, it gets the one after the highest.
  absl::StatusOr<Keyspace> Create(const std::string& name, const ConfigChanges& config,
                                  int64_t now_s, std::optional<uint64_t> wanted_id = std::nullopt);
  // Allowed: enabled <-> disabled -> archived -> tombstone.  DEFAULT stays enabled.
  absl::StatusOr<Keyspace> SetState(uint32_t id, keyspacepb::KeyspaceState state, int64_t now_s);
  absl::StatusOr<Keyspace> Configure(uint32_t id, const ConfigChanges& changes);

  absl::StatusOr<Keyspace> ById(uint64_t id) const;
  absl::StatusOr<Keyspace> ByName(const std::string& name) const;
  // In order of id; `limit` 0 means all.
  std::vector<Keyspace> From(uint32_t first_id, size_t limit) const;
  // The first `limit` bounds of keyspaces that lie strictly inside (start, end); "" is no end.
  std::vector<std::string> BoundsInside(std::string_view start, std::string_view end,
                                        size_t limit) const;
  bool IsBound(std::string_view key) const { return bounds_.contains(key); }

 private:
  std::map<uint32_t, Keyspace> by_id_;
  std::map<std::string, uint32_t> id_by_name_;
  std::set<std::string, std::less<>> bounds_;
  uint32_t reserved_ = 0;
};

}  // namespace tikv::pd
