// What PD says about its cluster, and what it can be asked to do.  Plain values.
#pragma once

#include <absl/time/time.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "operator/pdapi/access.h"
#include "operator/pdapi/rules.h"

namespace tikv_operator::pdapi {

// A member of PD.
struct Member {
  std::string name;  // Empty until it has joined for good.
  uint64_t id = 0;
  std::string peer_url;  // "http://basic-pd-0.default.svc:2380"
  bool healthy = false;
  bool leader = false;
};

// The space on one of a store's volumes.
struct Disk {
  int64_t capacity_bytes = 0, available_bytes = 0;
  int64_t reserve_bytes = 0;  // With no more than this available, the store refuses writes.

  int64_t usable_bytes() const { return capacity_bytes - reserve_bytes; }
  int64_t left_bytes() const { return available_bytes - reserve_bytes; }
  template <class F>
  void Fields(F& f) {
    f("capacity_bytes", capacity_bytes);
    f("available_bytes", available_bytes);
    f("reserve_bytes", reserve_bytes);
  }
};
constexpr char kDataDisk[] = "data", kRaftLogDisk[] = "raft";

// How far a store has been filled, drained or repaired.
struct Progress {
  double done = 0;  // 0..1
  double left_seconds = 0;
  std::string action = "removing";  // Or "preparing" or "repairing".
};

// A store that PD knows.
struct Store {
  uint64_t id = 0;
  std::string address;  // "basic-tikv-0.default.svc:20160"
  std::string state;    // Up, Disconnected, Down; Offline: its data moves away; Tombstone: gone.
  std::map<std::string, std::string> labels;
  int64_t leaders = 0, regions = 0;
  int64_t capacity_bytes = 0, available_bytes = 0, used_bytes = 0;
  int64_t last_heartbeat_s = 0;       // Unix time; 0: never.
  bool busy = false;                  // It refuses requests.
  std::map<std::string, Disk> disks;  // Those that it has reported.
};

// Work that somebody has announced: only one at a time may take stores down on purpose.
struct Maintenance {
  std::string type, id;
};

// Regions with a majority of their voters on stores that share a label's value.
struct ColocatedRegions {
  std::string label, value;
  int64_t regions = 0;
};

// What PD knows about the regions' replicas.
struct RegionHealth {
  int64_t regions = 0;
  int64_t without_quorum = 0;
  std::vector<ColocatedRegions> colocated;  // Largest first.
  int64_t fewest_voters = 0;                // Of any region.
  bool incomplete = false;                  // PD knows no region for some keys.
};

// How far a backup log has been written, or applied.
struct LogPosition {
  absl::Time time = absl::InfinitePast();  // So until there is a first position.
  double lag_seconds = 0;
  // Of a standby:
  bool readable = false;
  std::optional<bool> promoting = {};  // PD of 0.2.0 does not say.
  std::string demoted_at = {};         // When it handed over, if it was the primary.

  template <class F>
  void Fields(F& f) {
    f("time", time);
    f("lag_seconds", lag_seconds);
    f("readable", readable);
    f("promoting", promoting);
    f("demoted_at", demoted_at);
  }
};

// All of it at one time.
struct Picture {
  absl::Time taken;
  uint64_t cluster_id = 0;
  std::vector<Member> members;
  std::vector<Store> stores;    // Removed ones, too, until PD forgets them.
  std::set<uint64_t> evicting;  // Stores that leaders are being moved off.
  std::map<uint64_t, Progress> progress;
  std::map<uint64_t, int64_t> down_peers;  // By store: regions with a replica there that is down.
  std::optional<RegionHealth> health;      // Older PDs do not report it.
  int64_t cluster_format = 0;              // 0: this PD keeps none.
  bool format_about_to_rise = false;       // It is not held, and waits for at most one server.
  // By store: why it may not stop now.  Older PDs do not say.
  std::map<uint64_t, std::string> stop_obstacles;
  // Why PD, asking the stores, could not confirm that every region has a leader; usually empty.
  std::string leader_trouble;
  int64_t max_replicas = 0;
  std::vector<std::string> location_labels;
  bool strictly_match_label = false;
  std::optional<absl::Duration> gc_lifetime;  // 0: off.  Older PDs have no such setting.
  std::optional<Maintenance> maintenance;
  absl::Duration max_store_down = absl::Minutes(30);  // A store away for longer is Down.
  std::optional<PlacementStatus> placement;           // Older PDs have no placement rules.
  bool rules_disabled = false;                        // enable-placement-rules is false.
  std::optional<std::vector<RuleBundle>> rules;       // On request, if PD applies them.
  std::optional<LogPosition> backup_log, standby;     // If the cluster has one, or is one.
  std::optional<AccessTable> access;
  std::string access_error;                                  // Why there is none.
  std::optional<std::map<std::string, Keyspace>> keyspaces;  // By name; on request.
};

// The parts of a Picture that are read only on request, because they may have thousands of items.
struct Extras {
  bool rules = false, keyspaces = false;
  friend bool operator==(const Extras&, const Extras&) = default;
};

// Moves the leaders off a store and keeps them off.
struct EvictLeaders {
  uint64_t store = 0;
};
// Lets them come back.
struct StopEvicting {
  uint64_t store = 0;
};
// Keeps others from stopping stores that share regions with this one, until it has restarted.
// Aborted if it may not stop.
struct ReserveStop {
  uint64_t store = 0;
};
// Has the store's data moved to others; then it is removed for good.
struct RemoveStore {
  uint64_t store = 0;
};
// Has it stay after all.
struct KeepStore {
  uint64_t store = 0;
};
// Where the store stands.
struct SetLabels {
  uint64_t store = 0;
  std::map<std::string, std::string> labels;
};
// Takes one of those labels away.
struct DeleteLabel {
  uint64_t store = 0;
  std::string name;
};
// Goes on without the member.
struct RemoveMember {
  uint64_t id = 0;
};
// Has that member lead.
struct TransferLeader {
  std::string to;  // Name of a member.
};
// How many replicas there are of each piece of data, and by which labels they are spread.
struct SetReplication {
  int64_t max_replicas = 0;
  std::vector<std::string> location_labels;
};

// How long old versions are kept; 0 turns PD's garbage collection off.
struct SetGcLifetime {
  absl::Duration lifetime;
};

// Ends a continuous backup, and with it its hold on garbage collection.
struct EndBackupLog {};

// Replaces one group of placement rules.
struct SetRules {
  RuleBundle bundle;
};
// Removes the group and its rules.
struct DeleteRules {
  std::string group;
};

// Announces work; refused while there is other work.
struct BeginMaintenance {
  Maintenance task;
};
// The announced work is over.
struct EndMaintenance {
  Maintenance task;
};

// One request.  Asking again for what is so already is no error, but for RemoveMember,
// BeginMaintenance and CreateKeyspace.
using Call =
    std::variant<EvictLeaders, StopEvicting, ReserveStop, RemoveStore, KeepStore, SetLabels,
                 DeleteLabel, RemoveMember, TransferLeader, SetReplication, SetGcLifetime, SetRules,
                 DeleteRules, BeginMaintenance, EndMaintenance, EndBackupLog, SetAccessMode,
                 SetGrant, RevokeGrant, CreateKeyspace, DeleteKeyspace>;

// "EvictLeaders 4", for logs.
std::string Describe(const Call& call);

}  // namespace tikv_operator::pdapi
