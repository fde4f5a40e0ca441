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
#include <utility>
#include <vector>

#include "pd/core/fixed_bounds.h"
#include "proto/keyspacepb.pb.h"

namespace tikv::pd {

using Keyspace = keyspacepb::KeyspaceMeta;

// Start and end of the keyspace's raw keys ('r', then the id in three bytes), then of its
// transactional keys ('x'), in the memcomparable form that region bounds have.
std::array<std::string, 4> KeyspaceBounds(uint32_t id);

// FailedPrecondition unless a new keyspace may have this name.
absl::Status CheckKeyspaceName(std::string_view name);

// An order to delete a keyspace's data.  The item "delete_after" of its configuration only shows
// this to clients: anybody may have set that item, so PD never reads it.
struct KeyspaceDeletion {
  int64_t after_s = 0;      // Unix time.
  bool purging = false;     // It can no longer be undone.
  std::string waiting_for;  // What last held the purge up.  Not persisted.
};

// All keyspaces by id and by name.  DEFAULT, with id 0, is always there.  An id is never used
// twice, even after a purge.  The caller persists the record that a change returns.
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
  // These take persisted records, those of the keyspaces first.
  void Load(Keyspace keyspace);
  void LoadDeletion(uint32_t id, KeyspaceDeletion deletion);
  void LoadPurged(uint32_t id, const std::string& name);
  // Ids up to `last` may belong to forgotten keyspaces, and are given out only when asked for.
  void Reserve(uint32_t last) { reserved_ = last; }

  // Without `wanted_id`, it gets the one after the highest.  With it, as on a standby, it may take
  // the name of a keyspace whose deletion is due, which is renamed to "NAME.ID".
  absl::StatusOr<Keyspace> Create(const std::string& name, const ConfigChanges& config,
                                  int64_t now_s, std::optional<uint64_t> wanted_id = std::nullopt);
  // Allowed: enabled <-> disabled -> archived -> tombstone.  DEFAULT stays enabled.
  absl::StatusOr<Keyspace> SetState(uint32_t id, keyspacepb::KeyspaceState state, int64_t now_s);
  absl::StatusOr<Keyspace> Configure(uint32_t id, const ConfigChanges& changes);

  // Archives the keyspace unless it is a tombstone, and orders its deletion.  Never postpones one.
  absl::StatusOr<Keyspace> Delete(uint32_t id, int64_t after_s, int64_t now_s);
  // Enables a keyspace that is archived or awaits its purge.
  absl::StatusOr<Keyspace> Undelete(uint32_t id, int64_t now_s);
  // These require a deletion.  The first makes the keyspace a tombstone, and the second removes it.
  Keyspace BeginPurge(uint32_t id, int64_t now_s);
  void FinishPurge(uint32_t id);
  void SetWaitingFor(uint32_t id, std::string what) {
    deletions_.at(id).waiting_for = std::move(what);
  }

  const std::map<uint32_t, KeyspaceDeletion>& deletions() const { return deletions_; }
  const KeyspaceDeletion* DeletionOf(uint32_t id) const;  // May be null.
  // Whether the keyspace is to be deleted, and its grace period has ended.
  bool IsDue(uint32_t id, int64_t now_s) const;
  const std::set<uint32_t>& purged_ids() const { return purged_ids_; }
  bool WasPurged(const std::string& name) const { return purged_names_.contains(name); }
  // Of all that are not enabled, ascending.  Purged ones count, since clients may still use the id.
  std::vector<uint32_t> ClosedIds() const;
  // A store keeps this keyspace closed.  True if that is news, because PD has lost its record.
  bool NoteClosedOnStore(uint32_t id);
  // Those of them that are still missing here, ascending.
  std::vector<uint32_t> ForgottenClosedIds() const;
  // The highest that has been given out or reserved.
  uint32_t LastId() const;

  absl::StatusOr<Keyspace> ById(uint64_t id) const;
  absl::StatusOr<Keyspace> ByName(const std::string& name) const;
  // In order of id; `limit` 0 means all.
  std::vector<Keyspace> From(uint32_t first_id, size_t limit) const;
  // The first `limit` bounds of keyspaces that lie strictly inside (start, end); "" is no end.
  std::vector<std::string> BoundsInside(std::string_view start, std::string_view end,
                                        size_t limit) const {
    return bounds_.Inside(start, end, limit);
  }
  bool IsBound(std::string_view key) const { return bounds_.Contains(key); }

 private:
  std::map<uint32_t, Keyspace> by_id_;
  std::map<std::string, uint32_t> id_by_name_;
  std::map<uint32_t, KeyspaceDeletion> deletions_;  // Only of archived keyspaces and tombstones.
  std::set<uint32_t> purged_ids_;
  std::set<uint32_t> closed_on_stores_;  // Not persisted.
  std::set<std::string> purged_names_;
  FixedBounds bounds_;
  uint32_t reserved_ = 0;
};

}  // namespace tikv::pd
