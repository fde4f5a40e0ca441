// What one simulated run is: the cluster, its load, and what befalls both.  Plain values.  A plan
// is drawn from a seed (draw.h) or written by hand (e2e/sim/specs), and is all that a run depends
// on: the same plan replays the same run.  text.h prints and parses it.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "lib/config/visitor.h"
#include "lib/env/clock.h"

namespace tikv::sim {

// How the next strand is picked among those that can run.
enum class SchedulePolicy {
  kUniform,     // Each time by chance.
  kPriorities,  // The one of highest priority, which changes now and then.
  kFifo,        // The one that has waited longest.
};

// What ends the storm and takes a recovery (world/recovery.h).
enum class Disaster {
  kNone,
  kLostPd,      // All members lose their disks.
  kLostStores,  // Most stores are gone for good.
  kDrill,       // Another kind of run, with several clusters and a bucket (world/backup).
  kForcedPd,    // A drill in which one cluster's PD is forced from a member that has fallen behind.
};

// The cluster and its machines.  What is random in a run comes from streams named after the
// component that draws (Random(plan.seed, "store-2/disk")), so that one does not disturb another.
struct Options {
  // ---- the cluster ----
  uint32_t stores = 3;
  uint32_t pd_members = 1;
  uint32_t replicas = 3;    // Of each region.
  bool schedulers = true;   // PD balances on its own.
  uint64_t merge_keys = 0;  // PD merges regions of up to so many keys on its own; 0: none.
  // Placement rules are replaced so often during the storm.  Unless it is 0, the stores are in
  // kZones zones in turn.
  uint32_t rule_changes = 0;
  static constexpr uint32_t kZones = 4;
  // The replication mode is dr-auto-sync, with every third store in the DR site.
  bool two_sites = false;

  // ---- the product's own settings ----
  Duration tick = std::chrono::milliseconds(100);
  uint32_t heartbeat_ticks = 2;
  uint32_t election_ticks = 10;
  double lease_share = 0.9;   // Of (election_ticks - 1) ticks.
  bool mixed_timing = false;  // Each start of a store draws its election ticks, up to those.
  config::Size catch_up_budget = config::Size::MiB(4);
  Duration check_interval = {};  // In which stores compare each region's replicas; 0: never.
  config::Size region_split_size = config::Size::KiB(16);
  Duration split_check_interval = std::chrono::seconds(1);
  uint64_t log_gc_threshold = 50;     // Entries that all replicas have.
  uint64_t log_gc_count_limit = 200;  // Entries that a slow replica may lack.
  Duration log_gc_interval = std::chrono::seconds(1);
  Duration region_heartbeat_interval = std::chrono::seconds(5);
  Duration store_heartbeat_interval = std::chrono::seconds(2);
  Duration max_store_down = std::chrono::seconds(30);  // Then its replicas are made anew.
  config::Size entry_batch_size = config::Size::KiB(64);
  config::Size apply_batch_size = config::Size::KiB(1024);    // Committed entries taken at a time.
  config::Size max_uncommitted_size = config::Size::MiB(64);  // Of a region; more is refused.
  config::Size raft_log_segment_size = config::Size::KiB(256);
  config::Size raft_log_size_limit = config::Size::MiB(2048);  // Of a store; then its log is cut.
  config::Size raft_log_cache_size = config::Size::MiB(16);
  // A second, of store-1, whose snapshots the others' then overtake; 0: as fast as theirs.
  config::Size slow_snapshot_rate = {};
  uint32_t shards = 1;  // Of a store; so its apply workers.
  uint32_t apply_workers = 1;
  bool hibernate = true;
  Duration max_sleep = std::chrono::seconds(10);
  uint64_t pd_keep_entries = 100;  // Of PD's log, for members that lag behind.
  Duration tso_save_interval = std::chrono::seconds(3);  // How far ahead timestamps are saved.

  // ---- transactions ----
  Duration lock_ttl = std::chrono::seconds(1);  // Twice as long for pessimistic and pipelined ones.
  Duration max_lock_wait = std::chrono::seconds(1);  // Of one request in a store.
  // Not 0: no lock request may take so long.  For plans without faults and with brief transactions.
  Duration lock_wait_bound = {};
  Duration client_timeout = std::chrono::seconds(10);
  uint32_t batch_keys = 1024;  // The most that a client puts into one request.
  Duration async_commit_window = std::chrono::seconds(2);  // Then it falls back to two phases.
  Duration resolved_ts_interval =
      std::chrono::milliseconds(400);  // 0: off, as without transactions.
  bool watch = false;                  // A client watches all keys.
  bool imports = false;                // It also imports keys.
  bool careless = false;               // A client misuses timestamps, locks and raw keys.
  bool access_control = false;         // It is enforced, and that client is a tenant.
  // Between the rounds of PD's lock patrol.  Its other times are in proportion.
  Duration patrol_interval = std::chrono::seconds(1);
  bool memory_locks = true;   // Leaders keep young pessimistic locks in memory only.
  Duration gc_lifetime = {};  // PD's gc.lifetime; 0: nothing is collected.
  Duration gc_interval =
      std::chrono::seconds(10);  // Between PD's runs, and between a store's polls.

  // ---- the machines ----
  SchedulePolicy policy = SchedulePolicy::kUniform;
  Duration network_delay = std::chrono::microseconds(200);   // One way: at least this,
  Duration network_jitter = std::chrono::microseconds(300);  // and up to this much more;
  double network_tail = 0.001;  // this share of messages takes up to a hundred times as long.
  Duration sync_time = std::chrono::microseconds(500);  // Of a file, up to twice as much.
  double clock_drift = 0.00005;  // Each machine's clock is off by up to this rate,
  Duration clock_offset = std::chrono::milliseconds(10);  // its wall clock by up to this much more.
  Duration task_time = {};  // Some tasks keep their thread busy for up to so long.
  double preemptions = 0;   // Share of a store's engine calls during which other threads run.
  double cache_misses = 0;  // Share of a store's cache-only reads that fail.
  Duration background_delay = {};  // A store's background tasks start up to so much later.
  bool buggify = true;      // Rare branches of the product are taken often (lib/base/probe.h).
  bool rehearsals = false;  // What power cuts would leave is tried out (world/rehearsals.h).

  // ---- phases: start and fill, faults, then health is demanded ----
  Duration warm_up = std::chrono::seconds(3);
  Duration storm = std::chrono::seconds(20);

  // False: the faults leave a majority of every group alive and its disks sound, so all must work
  // again after them.  True: anything may be destroyed; demanded is refusal, never a wrong answer.
  bool beyond_tolerance = false;
  Disaster disaster = Disaster::kNone;

  void Visit(config::Visitor& v);
};

// What clients do; each kind has its checker (e2e/sim/checkers).
enum class Load {
  kRegister,    // Put, get, delete and compare-and-swap on keys: linearizable.
  kAppend,      // Lists that grow by compare-and-swap.
  kSet,         // Unique ids written once: none is lost.
  kCounter,     // Numbers that rise by compare-and-swap.
  kScan,        // Scans over keys that come and go while regions split.
  kTimestamps,  // Timestamps of PD: unique and rising.
  kSafePoints,  // Safe points of GC: they never fall, and no barrier is passed.

  // Transactions.  A plan cannot mix them with raw workloads, whose keys are encoded differently.
  kBank,        // Transfers between accounts; every snapshot has the same total.
  kListAppend,  // Reads of lists and appends to them; no forbidden dependency cycle.
  kLongFork,    // Single writes, which all readers must see in one order.
  kWriteSkew,   // Writes one key of a pair if both are absent.  Only locks keep both from existing.
  kLockStorm,   // Locks a few keys in any order, and so deadlocks.
  kMixed,       // All operations at random, scans in both directions among them.
};

constexpr bool IsTransactional(Load what) { return what >= Load::kBank; }

// One kind of load.  `clients` clients each have one operation under way at a time.
struct Workload {
  Load what = Load::kRegister;
  uint32_t clients = 4;
  uint32_t keys = 50;          // In use at a time.
  uint32_t ops_per_key = 300;  // Then a fresh key takes its place; 0: keys live as long as the run.
  uint32_t value_bytes = 64;
  Duration pause = {};   // Between operations of a client, on average.
  bool bursts = false;   // Its clients begin together, once in each `pause`, so that they collide.
  uint64_t max_ops = 0;  // 0: until the storm is over.
  // Shares of the kinds of operations; the rest are gets.
  double puts = 0.4;
  double deletes = 0.05;
  double swaps = 0.15;
  double any_replica = 0;  // Of a register's gets and of transactions: any replica may answer.

  // Shares of the transactions.  Half of their values are short, whatever `value_bytes` is.
  double pessimistic = 0.5;
  double async_commits = 0.3;
  double one_phase = 0.3;  // The rest commit in two phases.
  double pipelined = 0;    // Of those that neither lock nor scan.
  double past_reads =
      0;  // Of those that only read: at an old timestamp, perhaps below the safe point.
  double stale_reads = 0;  // Of those that only read: from a stale snapshot, on any replica.
  double mishaps = 0;      // Their client dies or stalls.  Unless it is 0, many also give up early.
  Duration longest_hold =
      std::chrono::milliseconds(1'500);  // For kLockStorm: its rare long pauses.
  bool locking_reads = false;            // For kWriteSkew.

  void Visit(config::Visitor& v);
};

// What can befall a cluster, by family.
enum class Fault {
  // Network, between `whom` and `others`.
  kDelay,      // Messages take up to `amount` longer.
  kDrop,       // A share `rate` of the packets is lost: sent again, or the connection breaks.
  kDuplicate,  // A share `rate` arrives twice.
  kReorder,    // A share `rate` is overtaken by what is sent up to `amount` later.
  kCut,        // Nothing arrives, either way; connections break.
  kCutOneWay,  // Nothing arrives from `whom` at `others`.
  kHalfOpen,   // Connections are dead and nobody is told; new ones work.
  kRing,       // Of `whom`, each reaches its two neighbours only.
  kBridge,     // `whom` falls into two halves that only its first machine reaches.

  // Machines.
  kKill,      // The process ends; what it wrote stays.  Started again after `lasts`.
  kPowerCut,  // As kKill, and what was not synced is new, old or noise.
  kPause,     // It stands still for `lasts`, and does not know it.

  // Disks of `whom`.
  kDiskFull,   // `amount_bytes` are left.
  kDiskError,  // A share `rate` of reads and writes fails.
  kSyncError,  // The next sync fails; what it should have saved may be gone.
  kBitRot,     // `count` bits at rest flip.
  kSlowDisk,   // Each operation takes up to `amount` longer.
  kHungDisk,   // No operation ends before the episode does.

  // Clocks of `whom`.
  kClockDrift,   // They run off by `rate`, which may be negative.
  kClockAhead,   // Wall clocks jump forward by `amount`, and back at the end.
  kClockBehind,  // The other way.

  // Orders to the cluster.
  kResignPd,        // The PD leader hands over.
  kTransferLeader,  // `count` regions get another leader.
  kSplit,           // `count` regions are split.
  kMoveReplica,     // `count` regions get a replica elsewhere in place of one they have.
  kAddStore,        // One more store joins.
  kRemoveStore,     // `whom` is decommissioned.
  kAddPd,           // One more PD member joins.
  kRemovePd,        // `whom` leaves PD.

  // A share `rate` of the engine writes and disk reads of `whom` stalls for up to `amount`, while
  // its
  // other threads go on.
  kEngineStall,
  // A share `rate` of the requests of transactions is delayed by up to `amount`, or loses its
  // reply,
  // or fails at once and still arrives that much later.
  kLateRequests,
  kMerge,  // An order: `count` regions are merged into a neighbour.

  // Never drawn.
  kDamage,     // A share `rate` of the messages that carry snapshots arrives altered.
  kEmptyDisk,  // `whom` loses power, and has another disk after `lasts`, with nothing on it.
};

// What a machine is, or does at the moment when it is looked for.
enum class Role {
  kStore,
  kPd,
  kClient,
  kLeader,    // The store that leads most regions.
  kPdLeader,  // The PD member that leads.
};

// A machine: "store-2", "pd-1", "client-4"; numbers begin at 1.  "leader" and "pd-leader" have
// none.
struct Node {
  Role role = Role::kStore;
  uint32_t number = 0;

  friend auto operator<=>(const Node&, const Node&) = default;
};

// One thing that befalls some machines for some time.  Times count from the start of the run.
struct Episode {
  Fault what = Fault::kKill;
  Duration at = {};
  // 0: over at once, for what has no duration.  All episodes end with the storm at the latest.
  Duration lasts = {};
  std::vector<Node> whom;
  std::vector<Node> others;  // The other side, in the network; empty: everybody else.
  double rate = 0;
  Duration amount = {};
  config::Size amount_bytes = {};
  uint32_t count = 1;
  // kKill, kPowerCut: not at `at` but right before the machine's n-th change of its disk, or n-th
  // sync, after it; 0: at `at`.
  uint32_t before_write = 0;
  uint32_t before_sync = 0;
  bool before_rare = false;  // Before its next change of a kind drawn from all kinds so far.
  bool reads_only = false;   // kDiskError: writes succeed.
  // Names the stream from which the episode draws what is left open: Random(plan.seed,
  // "episode-<stream>").  It stays when other episodes are taken away.
  uint32_t stream = 0;

  void Visit(config::Visitor& v);
};

// The whole.  `at_least` are the yield gates: what must have happened this often for the run to
// count, by the names of probes and of the world's counters ("ops", "splits", "snapshots").
struct Plan {
  std::string name;  // Of a spec; a drawn plan has none.
  uint64_t seed = 0;
  std::string mutant;  // A bug to be switched on (e2e/sim/mutants); empty: none.
  Options options;
  std::vector<Workload> workloads;
  std::vector<Episode> faults;
  std::map<std::string, uint64_t> at_least;

  bool transactional() const;
};

}  // namespace tikv::sim
