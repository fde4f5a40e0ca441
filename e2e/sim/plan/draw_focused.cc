#include "e2e/sim/plan/draw_focused.h"

#include <algorithm>
#include <array>
#include <utility>

#include "e2e/sim/plan/distributions.h"

namespace tikv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class FocusedPlan {
 public:
  explicit FocusedPlan(uint64_t seed) : r_(seed, "plan/focused"), plan_{.seed = seed} {
    o_.tick = milliseconds(20);
    o_.election_ticks = 6;
    o_.warm_up = milliseconds(500);
    o_.storm = seconds(8);
    o_.region_split_size = config::Size::KiB(64);
    o_.split_check_interval = milliseconds(200);
    o_.region_heartbeat_interval = seconds(1);
    o_.client_timeout = seconds(1);
    o_.max_lock_wait = milliseconds(50);
    o_.batch_keys = 1;
    o_.preemptions = Percent(&r_, 1, 20);
    o_.policy = static_cast<SchedulePolicy>(r_.Uniform(3));
    plan_.at_least["commits"] = 3;
  }

  Plan Draw() && {
    constexpr std::array kHazards = {
        &FocusedPlan::CalmLockStorm,   &FocusedPlan::ImpatientResolvers,
        &FocusedPlan::LateFlushes,     &FocusedPlan::DeafLeaders,
        &FocusedPlan::IdleNewLeaders,  &FocusedPlan::GcCloseBehind,
        &FocusedPlan::StaleSafePoints, &FocusedPlan::LostMemoryLocks,
        &FocusedPlan::SlowStores};
    (this->*kHazards[r_.Uniform(kHazards.size())])();
    return Finish();
  }

  // Regions split and move while snapshots are slow.  By the time a store applies a split, its
  // replica of a new region may have been removed or replaced.
  Plan DrawLateSplits() && {
    o_.stores = 4;
    o_.region_heartbeat_interval = milliseconds(200);
    o_.region_split_size = config::Size::KiB(4);
    o_.split_check_interval = milliseconds(50);
    o_.slow_snapshot_rate = config::Size::KiB(r_.Between(2, 6));
    AddLoad(Load::kListAppend, 3, 30, milliseconds(30)).value_bytes = 300;
    Scatter(Fault::kMoveReplica, 60);
    Scatter(Fault::kTransferLeader, 60);
    Scatter(Fault::kSplit, 30, /*regions=*/2);
    return Finish();
  }

  Plan DrawMerges() && {
    o_.replicas = r_.OneIn(5) ? 5 : 3;
    o_.stores = o_.replicas + static_cast<uint32_t>(r_.Uniform(2));
    o_.shards = static_cast<uint32_t>(r_.Between(1, 3));
    o_.apply_workers = static_cast<uint32_t>(r_.Between(1, 2));
    o_.sync_time = LogTime(&r_, milliseconds(1), milliseconds(4));
    o_.log_gc_threshold = 3;
    o_.log_gc_count_limit = LogCount(&r_, 4, 40);
    o_.log_gc_interval = milliseconds(50);
    o_.lock_ttl = milliseconds(200);
    o_.client_timeout = seconds(3);
    o_.storm = seconds(20);
    o_.rehearsals = r_.OneIn(3);
    constexpr std::array kLoads = {Load::kRegister, Load::kScan, Load::kBank, Load::kListAppend,
                                   Load::kMixed};
    Workload& w = AddLoad(kLoads[r_.Uniform(kLoads.size())], 5, 30, milliseconds(50));
    w.pessimistic = 0.5;
    if (w.what == Load::kRegister) w.any_replica = 0.5;
    if (!plan_.transactional()) plan_.at_least.clear();
    Scatter(Fault::kSplit, 60, /*regions=*/2);
    Scatter(Fault::kMerge, 40);
    Scatter(Fault::kTransferLeader, 40, /*regions=*/2);
    Scatter(Fault::kMoveReplica, 10, /*regions=*/2);
    for (Duration at = seconds(2); at < o_.storm; at += milliseconds(1'500)) InterruptMerges(at);
    if (o_.stores > o_.replicas) MergeWithoutOneStore();
    return Finish();
  }

  Plan DrawZones() && {
    o_.stores = Options::kZones + static_cast<uint32_t>(r_.Between(1, 2));
    o_.pd_members = r_.OneIn(2) ? 3 : 1;
    o_.rule_changes = static_cast<uint32_t>(r_.Between(1, 4));
    o_.merge_keys = r_.OneIn(3) ? 20 : 0;
    o_.lock_ttl = milliseconds(200);
    o_.client_timeout = seconds(3);
    o_.storm = seconds(20);
    Workload& w =
        AddLoad(r_.OneIn(2) ? Load::kRegister : Load::kListAppend, 4, 30, milliseconds(50));
    if (w.what == Load::kRegister) w.any_replica = 0.5;
    plan_.at_least = {{"rule changes", 1}};
    for (const Fault order : {Fault::kSplit, Fault::kTransferLeader, Fault::kMoveReplica}) {
      Scatter(order, 6, /*regions=*/2);
    }
    for (Duration at = seconds(2); at < o_.storm; at += seconds(5)) {
      const uint64_t zone = r_.Uniform(Options::kZones);
      std::vector<Node> lost = Stores();
      std::erase_if(lost, [&](const Node& n) { return n.number % Options::kZones != zone; });
      Add({.what = r_.OneIn(2) ? Fault::kPowerCut : Fault::kCut,
           .at = at,
           .lasts = LogTime(&r_, milliseconds(300), seconds(3)),
           .whom = std::move(lost)});
    }
    Add({.what = Fault::kKill,
         .at = seconds(2) + Within(&r_, seconds(17)),
         .lasts = seconds(1),
         .whom = {{Role::kPdLeader, 0}}});
    // Its zone has another one.
    if (r_.OneIn(2))
      Add({.what = Fault::kRemoveStore, .at = seconds(9), .whom = {{Role::kStore, 1}}});
    return Finish();
  }

  Plan DrawTwoSites() && {
    o_.two_sites = true;
    o_.stores = r_.OneIn(2) ? 6 : 3;
    o_.client_timeout = seconds(3);
    o_.storm = seconds(50);
    AddLoad(Load::kRegister, 4, 30, milliseconds(100));
    plan_.at_least = {};
    for (const Fault order : {Fault::kSplit, Fault::kTransferLeader, Fault::kMoveReplica}) {
      Scatter(order, 6, /*regions=*/2);
    }
    std::vector<Node> primary, dr;
    for (const Node& store : Stores()) (store.number % 3 == 0 ? dr : primary).push_back(store);
    for (Duration at = seconds(6); at < seconds(40); at += seconds(16)) {
      Episode loss{.what = r_.OneIn(3) ? Fault::kPowerCut : Fault::kCut,
                   .at = at,
                   .lasts = seconds(2) + Within(&r_, seconds(5)),
                   .whom = dr};
      if (loss.what == Fault::kCut && r_.OneIn(2)) loss.others = primary;  // PD still hears them.
      const Duration back = at + loss.lasts;
      Add(std::move(loss));
      const Node store = primary[r_.Uniform(primary.size())];
      Add({.what = Fault::kCut,
           .at = back - Within(&r_, seconds(1)),
           .lasts = std::min<Duration>(Within(&r_, seconds(14)) + seconds(1), o_.storm - back),
           .whom = {store},
           .others = {{Role::kPdLeader, 0}}});
      Add({.what = Fault::kKill,
           .at = at + Within(&r_, seconds(10)),
           .lasts = milliseconds(300),
           .whom = {r_.OneIn(3) ? Node{Role::kPdLeader, 0} : primary[r_.Uniform(primary.size())]}});
    }
    return Finish();
  }

 private:
  Plan Finish() {
    std::ranges::stable_sort(plan_.faults, {}, &Episode::at);
    return std::move(plan_);
  }

  // Each wait must end soon, by a wake-up or a deadlock.  Under faults, timeouts and retries hide a
  // lost wake-up and an undetected deadlock.
  void CalmLockStorm() {
    o_ = {.stores = 1, .replicas = 1, .policy = o_.policy};
    o_.region_split_size = config::Size::MiB(64);
    o_.storm = seconds(10);
    o_.lock_wait_bound = o_.max_lock_wait * 9 / 10;
    o_.memory_locks = Chance(&r_, 0.75);
    Workload& w = AddLoad(Load::kLockStorm, r_.Between(3, 6), r_.Between(3, 10), Duration(0));
    w.max_ops = 1'000;
    w.pessimistic = 1;
    w.longest_hold = milliseconds(10);
  }

  // Locks expire while the rest of their transaction is on its way.
  void ImpatientResolvers() {
    o_.lock_ttl = milliseconds(10);
    o_.region_split_size = config::Size::KiB(8);
    Workload& w = AddLoad(Load::kMixed, 6, r_.Between(4, 10), milliseconds(40));
    w.pessimistic = 0.1;
    w.async_commits = 0.8;
    w.one_phase = 0.1;
    w.pipelined = 0.4;
    w.mishaps = 0.4;
    Workload& stalling = AddLoad(Load::kListAppend, 3, 2, milliseconds(20));
    stalling.pipelined = 1;
    stalling.mishaps = 0.8;
    DelayRequests(0.15, milliseconds(30));
  }

  // Pipelined transactions write a key again while an earlier flush of it is on its way.
  void LateFlushes() {
    AddLoad(Load::kListAppend, 2, 2, milliseconds(10)).pipelined = 1;
    DelayRequests(0.3, milliseconds(20));
  }

  // A leader's entries commit without its knowing, and it catches up by a snapshot.
  void DeafLeaders() {
    o_.client_timeout = seconds(4);
    o_.lock_ttl = milliseconds(50);
    o_.log_gc_threshold = 3;
    o_.log_gc_count_limit = 5;
    o_.log_gc_interval = milliseconds(50);
    AddLoad(Load::kMixed, 10, 100, milliseconds(60)).mishaps = 0.01;
    for (Duration at = o_.warm_up; at < o_.storm; at += seconds(1)) {
      Add({.what = Fault::kCutOneWay,
           .at = at,
           .lasts = milliseconds(800),
           .whom = Stores(),
           .others = {{Role::kLeader, 0}}});
    }
  }

  // A delayed prewrite is the first request that a new leader sees.
  void IdleNewLeaders() {
    o_.lock_ttl = milliseconds(50);
    o_.storm = seconds(45);
    Workload& w = AddLoad(Load::kMixed, 2, 3, milliseconds(60));
    w.async_commits = w.one_phase = 0.5;
    DelayRequests(0.3, milliseconds(150));
    Scatter(Fault::kTransferLeader, 1'800);
  }

  // GC passes the transactions of clients that die or stall.
  void GcCloseBehind() {
    CollectGarbageSoon();
    o_.storm = seconds(20);
    o_.region_split_size = config::Size::KiB(4);
    Workload& mixed = AddLoad(Load::kMixed, 6, 40, milliseconds(60));
    mixed.pessimistic = 0.1;
    mixed.past_reads = 0.7;
    mixed.mishaps = 0.5;
    AddLoad(Load::kListAppend, 4, r_.Between(100, 300), milliseconds(30)).mishaps = 0.8;
    Scatter(Fault::kTransferLeader, 20);
  }

  // Leaders move to a store that has not heard from PD for a while.
  void StaleSafePoints() {
    CollectGarbageSoon();
    Workload& w = AddLoad(Load::kMixed, 6, 3, milliseconds(20));
    w.async_commits = w.one_phase = 0;  // These would keep the clients waiting for PD.
    w.past_reads = 1;
    for (Duration at = o_.warm_up; at < o_.storm - seconds(1); at += milliseconds(2'500)) {
      Add({.what = Fault::kCut,
           .at = at,
           .lasts = milliseconds(1'200),
           .whom = {Stores()[r_.Uniform(o_.stores)]},
           .others = {{Role::kPd, 1}}});
      for (int ms = 500; ms < 1'000; ms += 100) {
        Add({.what = Fault::kTransferLeader, .at = at + milliseconds(ms), .count = 4});
      }
    }
  }

  // Leaders fail with locks in memory, and lead again while those transactions still run.
  void LostMemoryLocks() {
    o_.client_timeout = seconds(3);
    o_.storm = seconds(50);
    Workload& w = AddLoad(Load::kListAppend, 8, 6, milliseconds(40));
    w.pessimistic = 1;
    w.mishaps = 0.1;
    o_.lock_ttl = milliseconds(200);
    for (Duration at = o_.warm_up; at < o_.storm; at += milliseconds(700)) {
      Add({.what = Fault::kCut,
           .at = at,
           .lasts = milliseconds(250),
           .whom = {{Role::kLeader, 0}},
           .others = Stores()});
      for (int ms = 350; ms < 600; ms += 100) {
        Add({.what = Fault::kTransferLeader, .at = at + milliseconds(ms), .count = 4});
      }
    }
  }

  // Reports and snapshots are overtaken while regions split and move.
  void SlowStores() {
    o_.stores = 4;
    o_.region_heartbeat_interval = milliseconds(100);
    o_.region_split_size = config::Size::KiB(4);
    o_.split_check_interval = milliseconds(50);
    o_.slow_snapshot_rate = config::Size::KiB(r_.Between(2, 6));
    o_.storm = seconds(12);
    AddLoad(Load::kListAppend, 3, 30, milliseconds(40)).value_bytes = 300;
    Add({.what = Fault::kSlowDisk,
         .at = seconds(8),
         .lasts = o_.storm,
         .whom = {{Role::kStore, 4}},
         .amount = milliseconds(30)});
    Add({.what = Fault::kDelay,
         .at = seconds(2),
         .lasts = o_.storm,
         .whom = {{Role::kStore, 2}},
         .others = {{Role::kPd, 1}},
         .rate = 1,
         .amount = milliseconds(800)});
    Scatter(Fault::kTransferLeader, 90);
    Scatter(Fault::kSplit, 40);
    Scatter(Fault::kMoveReplica, 90);
  }

  // A store fails at a random step of some merges, and sometimes another one as it returns.
  void InterruptMerges(Duration at) {
    constexpr std::array kFailures = {Fault::kKill, Fault::kPowerCut, Fault::kCut, Fault::kPause};
    Add({.what = Fault::kMerge, .at = at, .count = 6});
    do {
      at += Within(&r_, 40 * o_.sync_time);
      const Duration lasts = LogTime(&r_, milliseconds(100), seconds(1));
      Add({.what = kFailures[r_.Uniform(kFailures.size())],
           .at = at,
           .lasts = lasts,
           .whom = {Stores()[r_.Uniform(o_.stores)]}});
      at += lasts;
    } while (at < o_.storm && r_.OneIn(3));
  }

  // Its replicas are removed, and their regions merged away, before it returns.
  void MergeWithoutOneStore() {
    constexpr Duration kAbsence = seconds(6);
    const Duration at = std::exchange(o_.storm, o_.storm + kAbsence) + seconds(1);
    Add({.what = r_.OneIn(2) ? Fault::kKill : Fault::kCut,
         .at = at,
         .lasts = kAbsence,
         .whom = {Stores()[r_.Uniform(o_.stores)]}});
    for (int i = 0; i < 40; ++i) {
      Add({.what = i % 2 == 0 ? Fault::kMoveReplica : Fault::kMerge,
           .at = at + Within(&r_, kAbsence - seconds(1)),
           .count = 4});
    }
  }

  void CollectGarbageSoon() {
    o_.lock_ttl = milliseconds(100);
    o_.gc_lifetime = milliseconds(60);
    o_.gc_interval = milliseconds(100);
  }

  Workload& AddLoad(Load what, uint64_t clients, uint64_t keys, Duration pause) {
    return plan_.workloads.emplace_back(Workload{.what = what,
                                                 .clients = static_cast<uint32_t>(clients),
                                                 .keys = static_cast<uint32_t>(keys),
                                                 .value_bytes = r_.OneIn(4) ? 300u : 8u,
                                                 .pause = pause,
                                                 .pessimistic = 0});
  }

  void DelayRequests(double rate, Duration most) {
    Add({.what = Fault::kLateRequests,
         .at = o_.warm_up,
         .lasts = o_.storm,
         .rate = rate,
         .amount = most});
  }

  // So many orders, at random times.
  void Scatter(Fault order, int count, uint32_t regions = 4) {
    for (int i = 0; i < count; ++i) {
      Add({.what = order, .at = o_.warm_up + Within(&r_, o_.storm), .count = regions});
    }
  }

  void Add(Episode episode) {
    episode.stream = static_cast<uint32_t>(plan_.faults.size()) + 1;
    plan_.faults.push_back(std::move(episode));
  }

  std::vector<Node> Stores() const {
    std::vector<Node> stores;
    for (uint32_t i = 1; i <= o_.stores; ++i) stores.push_back({Role::kStore, i});
    return stores;
  }

  Random r_;
  Plan plan_;
  Options& o_ = plan_.options;
};

}  // namespace

Plan DrawFocusedPlan(uint64_t seed) { return FocusedPlan(seed).Draw(); }

Plan DrawLateSplitsPlan(uint64_t seed) { return FocusedPlan(seed).DrawLateSplits(); }

Plan DrawMergesPlan(uint64_t seed) { return FocusedPlan(seed).DrawMerges(); }

Plan DrawZonesPlan(uint64_t seed) { return FocusedPlan(seed).DrawZones(); }

Plan DrawTwoSitesPlan(uint64_t seed) { return FocusedPlan(seed).DrawTwoSites(); }

}  // namespace tikv::sim
