// Stores (tikv-server processes) as PD knows them, and the rules of their life cycle.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/strong_id.h"
#include "lib/base/version.h"
#include "proto/metapb.pb.h"
#include "proto/pdpb.pb.h"

namespace tikv::pd {

// The replicas a minute that a user lets one store gain and lose.
struct StoreLimit {
  std::optional<double> add_peer, remove_peer;
};

// How long a store may be silent before it counts as...
inline constexpr int64_t kDisconnectedMs = 20'000;    // no target for new work
inline constexpr int64_t kUnhealthyMs = 10 * 60'000;  // no target for anything

// A store's heartbeat is saved this often: rarely enough not to burden the metadata store, often
// enough to date a silent store.
inline constexpr int64_t kPersistHeartbeatMs = 5 * 60'000;

// One store: descriptor, last statistics, settings made through the admin API.
struct StoreInfo {
  metapb::Store meta;
  pdpb::StoreStats stats;
  double leader_weight = 1, region_weight = 1;
  // Set by evict-leader and grant-leader: no leader may move in (out).
  bool pause_leader_in = false, pause_leader_out = false;
  bool slow_evicted = false;
  int64_t persisted_heartbeat_ms = 0;  // The last_heartbeat that is on disk.

  // What is not persisted stays as `old` has it.
  void KeepVolatile(const StoreInfo& old);

  StoreId id() const { return StoreId(meta.id()); }
  bool up() const { return meta.state() == metapb::Up; }
  bool removing() const { return meta.state() == metapb::Offline; }
  bool removed() const { return meta.state() == metapb::Tombstone; }
  bool preparing() const { return up() && meta.node_state() == metapb::Preparing; }
  int64_t heartbeat_ms() const { return meta.last_heartbeat() / 1'000'000; }
  int64_t silent_ms(int64_t now_ms) const { return now_ms - heartbeat_ms(); }
  bool disconnected(int64_t now_ms) const { return silent_ms(now_ms) > kDisconnectedMs; }
  // Silent for more than `limit_ms`, although it has had time to find this leader.
  bool SilentFor(int64_t limit_ms, int64_t now_ms, int64_t leader_since_ms) const {
    return silent_ms(now_ms) > limit_ms && disconnected(now_ms) &&
           now_ms - leader_since_ms > kDisconnectedMs;
  }
  // "" when the store has no such label.  Label keys are compared without case.
  std::string_view Label(std::string_view key) const;
  // StoreStats has no field for a store's settings, so they travel among its named figures.
  uint64_t AnnouncedSetting(std::string_view name, uint64_t by_default) const;
  // See docs/reference/releases.md.
  int format_version() const;
  // Seconds since it started; 0 before its first heartbeat.
  int64_t uptime_s() const;
  // Up, Disconnected, Down, Offline or Tombstone.
  std::string_view StateName(int64_t now_ms, int64_t max_down_ms) const;
  // Less free space than 1 - low_space_ratio.  Nearly empty clusters on small disks are spared.
  bool LowSpace(double low_space_ratio, size_t cluster_regions) const;
};

// replication.strictly-match-label: when `strict`, a store has a label for each of `keys` and no
// other, except "engine".
struct LabelRule {
  bool strict = false;
  std::vector<std::string> keys;

  // FailedPrecondition names the label that is missing or not expected.
  absl::Status Check(const metapb::Store& store) const;
};

// Every store by id.  The rules here decide, the caller persists the descriptor that comes out.
// Not thread-safe; Cluster guards it.  Errors carry the original's texts, the codes say which
// HTTP status fits: NotFound 404, OutOfRange 410 (already removed), FailedPrecondition 400.
class StoreTable {
 public:
  StoreTable() = default;
  StoreTable(StoreTable&&) = default;
  StoreTable& operator=(StoreTable&&) = default;

  // Registers or re-registers.  InvalidArgument for a bad record or version, FailedPrecondition
  // "duplicated store address" or for labels against `rule`, OutOfRange for a tombstone.
  absl::StatusOr<const StoreInfo*> Put(const metapb::Store& store, const Version& cluster_version,
                                       int64_t now_ms, const LabelRule& rule = {});
  // Takes what was persisted.
  void Load(metapb::Store store);
  // Heartbeats that an earlier leader heard by a clock that was ahead were heard now: or else a
  // store that has died since would pass for living until then.
  void ForgetFuture(int64_t now_ms);
  void Clear() { *this = StoreTable(); }

  // OutOfRange "store is tombstone", NotFound "store 7 not found".
  absl::Status Heartbeat(const pdpb::StoreStats& stats, int64_t now_ms);

  // Up -> Offline; `destroyed`: the machine is gone for good.  `needed`: replicas that must still
  // find a home each.
  absl::Status Remove(StoreId id, bool destroyed, uint64_t needed);
  // Offline -> Up.
  absl::Status Restore(StoreId id);
  // Offline -> Tombstone.  FailedPrecondition while regions are left.
  absl::Status Bury(StoreId id, size_t region_count);
  // Preparing -> Serving.
  absl::Status Serve(StoreId id);
  // Forgets a tombstone.
  void Erase(StoreId id);

  absl::Status SetLabels(StoreId id, const std::map<std::string, std::string>& labels, bool replace,
                         const LabelRule& rule = {});
  absl::Status DeleteLabel(StoreId id, const std::string& key, const LabelRule& rule = {});
  absl::Status SetWeight(StoreId id, double leader, double region);

  const StoreInfo* Find(StoreId id) const;
  // Change the store before the next call of LevelAvailable.
  StoreInfo* FindMutable(StoreId id);
  // NotFound "[PD:core:ErrStoreNotFound]store 7 not found".
  absl::StatusOr<StoreInfo*> Get(StoreId id);
  absl::StatusOr<const StoreInfo*> Get(StoreId id) const;
  const std::map<uint64_t, StoreInfo>& all() const { return stores_; }
  size_t up_count() const;
  // The lowest version among stores that are not tombstones; nullopt without any.
  std::optional<Version> LowestVersion() const;
  // `cluster_format`, or the format of an older store that is neither a tombstone nor `ignored`.
  // A leader of 0.1.0 may have admitted such a store, or it may be another program.
  int UsableFormat(int cluster_format, const std::set<uint64_t>& ignored = {}) const;
  // The store's free bytes, averaged with those of the stores of equal capacity that differ from it
  // by at most a hundredth of the capacity.  Such differences are noise: reports of different
  // seconds, or stores that share a disk.  Logarithmic, after one sort per change of the table.
  double LevelAvailable(const StoreInfo& store) const;

 private:
  struct Space {
    std::pair<uint64_t, uint64_t> bytes;  // Capacity, then what is available.
    long double available_so_far = 0;     // Of this entry and those before it.
  };

  StoreInfo& FindOrAdd(uint64_t id);

  std::map<uint64_t, StoreInfo> stores_;
  absl::flat_hash_map<uint64_t, StoreInfo*> index_;  // Of `stores_`; several times as fast.
  mutable std::vector<Space> spaces_;                // Sorted; empty until it is needed.
};

// A label key or value of one store, as the admin API checks it: InvalidArgument with the pattern.
absl::Status CheckLabel(std::string_view key, std::string_view value);

}  // namespace tikv::pd
