#include "e2e/sim/plan/draw.h"

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <string>

#include "e2e/sim/plan/distributions.h"
#include "e2e/sim/plan/draw_focused.h"
#include "e2e/sim/plan/draw_txn.h"
#include "e2e/sim/plan/names.h"
#include "e2e/sim/plan/validate.h"
#include "lib/base/check.h"
#include "lib/env/random.h"

namespace tikv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Some plans are restless: elections take moments, and what befalls the cluster is short and many.
bool IsRestless(uint64_t seed) { return Random(seed, "plan/restless").OneIn(3); }

Options DrawOptions(uint64_t seed) {
  Random r(seed, "plan/options");
  Options o;
  o.replicas = Chance(&r, 0.7) ? 3 : Chance(&r, 0.5) ? 5 : 1;
  o.stores = static_cast<uint32_t>(r.Between(o.replicas, 7));
  o.pd_members = static_cast<uint32_t>(1 + 2 * r.Uniform(3));
  o.schedulers = Chance(&r, 0.7);

  o.tick = LogTime(&r, milliseconds(20), milliseconds(1'000));
  o.election_ticks = static_cast<uint32_t>(r.Between(5, 20));
  o.heartbeat_ticks = static_cast<uint32_t>(r.Between(1, 2));
  o.lease_share = Percent(&r, 50, 90);
  o.region_split_size = config::Size::KiB(LogCount(&r, 1, 64));
  o.split_check_interval = LogTime(&r, milliseconds(200), seconds(5));
  o.log_gc_threshold = LogCount(&r, 3, 200);
  o.log_gc_count_limit = o.log_gc_threshold + LogCount(&r, 1, 400);
  o.log_gc_interval = LogTime(&r, milliseconds(100), seconds(5));
  o.region_heartbeat_interval = LogTime(&r, milliseconds(500), seconds(20));
  o.store_heartbeat_interval = LogTime(&r, milliseconds(500), seconds(10));
  o.entry_batch_size = {LogCount(&r, 64, 1 << 20)};
  o.raft_log_segment_size = config::Size::KiB(LogCount(&r, 64, 1024));
  o.pd_keep_entries = LogCount(&r, 3, 1'000);

  o.policy = static_cast<SchedulePolicy>(r.Uniform(3));
  o.network_delay = std::chrono::microseconds(LogCount(&r, 20, 2'000));
  o.network_jitter = std::chrono::microseconds(LogCount(&r, 10, 20'000));
  o.network_tail = Chance(&r, 0.5) ? 0 : Percent(&r, 0, 3);
  o.sync_time = std::chrono::microseconds(LogCount(&r, 50, 10'000));
  if (IsRestless(seed)) {
    o.tick = LogTime(&r, milliseconds(10), milliseconds(50));
    o.election_ticks = static_cast<uint32_t>(r.Between(5, 10));
    // Who is elected must have the time to say so.
    o.network_tail = 0;
    for (Duration* part : {&o.network_delay, &o.network_jitter, &o.sync_time}) {
      *part = std::min(*part, o.tick / 5);
    }
  }
  o.clock_drift = Chance(&r, 0.5) ? 0.00005 : 0.0005;
  o.clock_offset =
      Chance(&r, 0.5) ? Duration(milliseconds(10)) : LogTime(&r, seconds(1), seconds(3600));
  o.buggify = Chance(&r, 0.75);

  // Slow groups need time to elect anybody, also to get into trouble.
  const Duration election = o.tick * o.election_ticks;
  o.warm_up = seconds(3) + 4 * election;
  o.storm = std::max<Duration>(LogTime(&r, seconds(10), seconds(60)), 10 * election);
  o.rehearsals = Chance(&r, 0.5);
  o.tso_save_interval = LogTime(&r, milliseconds(100), seconds(3));
  o.apply_batch_size = {LogCount(&r, 64, 1 << 20)};
  return o;
}

void DrawThreads(Plan* plan) {
  Random r(plan->seed, "plan/threads");
  Options& o = plan->options;
  if (Chance(&r, 0.5)) {
    o.task_time =
        std::min<Duration>(std::chrono::microseconds(LogCount(&r, 10, 500)), o.tick / 100);
  }
  if (Chance(&r, 0.7)) o.preemptions = Percent(&r, 1, 20);
  if (Chance(&r, 0.7)) o.cache_misses = Percent(&r, 1, 30);
}

// Limits that a short run would otherwise never reach.
void DrawLimits(Plan* plan) {
  Random r(plan->seed, "plan/limits");
  Options& o = plan->options;
  if (r.OneIn(4)) o.max_uncommitted_size = config::Size::KiB(LogCount(&r, 1, 64));
  if (r.OneIn(3)) o.raft_log_size_limit = {o.raft_log_segment_size.bytes * r.Between(1, 4)};
  if (r.OneIn(2)) o.raft_log_cache_size = {r.OneIn(2) ? 0 : LogCount(&r, 256, 64 << 10)};
  if (r.OneIn(2)) o.background_delay = LogTime(&r, milliseconds(100), seconds(5));
  o.shards = static_cast<uint32_t>(r.Between(1, 3));
  o.apply_workers = static_cast<uint32_t>(r.Between(1, 2));
  o.hibernate = !r.OneIn(5);
  // In production it is an hour, so no region may depend on it for its availability.
  o.max_sleep = r.OneIn(2) ? LogTime(&r, seconds(2), seconds(20)) : seconds(3600);
  o.mixed_timing = r.OneIn(3);
  if (r.OneIn(2)) o.catch_up_budget = config::Size::KiB(LogCount(&r, 4, 64));
  if (r.OneIn(4)) o.check_interval = LogTime(&r, seconds(2), seconds(20));
}

void DrawWorkloads(Plan* plan) {
  Random r(plan->seed, "plan/workloads");
  while (plan->workloads.empty()) {
    for (const Load what : {Load::kRegister, Load::kAppend, Load::kSet, Load::kCounter, Load::kScan,
                            Load::kTimestamps}) {
      if (Chance(&r, what == Load::kRegister ? 0.25 : 0.5)) continue;
      Workload w{.what = what};
      w.clients = static_cast<uint32_t>(LogCount(&r, 1, what == Load::kRegister ? 32 : 8));
      w.keys = static_cast<uint32_t>(LogCount(&r, 1, 200));
      w.ops_per_key = static_cast<uint32_t>(LogCount(&r, 30, 600));
      w.value_bytes = static_cast<uint32_t>(LogCount(&r, 8, 1'024));
      w.max_ops = LogCount(&r, 500, 20'000);
      // They are spread over the storm, or come as fast as they can.
      if (Chance(&r, 0.7)) {
        const auto share = plan->options.storm * w.clients / static_cast<int64_t>(w.max_ops);
        w.pause = std::chrono::floor<milliseconds>(share);
      }
      // Each kind of operation is missing from a quarter of the plans.
      w.deletes = Chance(&r, 0.25) ? 0 : Percent(&r, 1, 10);
      w.swaps = Chance(&r, 0.25) ? 0 : Percent(&r, 5, 30);
      w.puts = Chance(&r, 0.25) ? 0 : Percent(&r, 10, 55);
      if (what == Load::kRegister && Chance(&r, 0.5)) w.any_replica = Percent(&r, 10, 90);
      plan->workloads.push_back(w);
    }
  }
  if (r.OneIn(5))
    plan->workloads.push_back(
        {.what = Load::kSafePoints, .clients = 2, .pause = milliseconds(200)});
}

// With more regions than some hundred, a run would spend its time on their heartbeats.
void BoundRegions(Plan* plan) {
  constexpr uint64_t kMostRegions = 150;
  uint64_t bytes = 0;
  for (const Workload& w : plan->workloads) {
    const uint64_t keys = w.what == Load::kSet ? w.max_ops : w.keys + w.max_ops / w.ops_per_key;
    bytes += keys * w.value_bytes;
  }
  uint64_t& split = plan->options.region_split_size.bytes;
  split = std::max(split, bytes / kMostRegions);
}

// Draws the episodes of one family after the other.
class Storm {
 public:
  explicit Storm(Plan* plan) : plan_(plan), o_(plan->options) {}

  void DrawAll() {
    Network();
    Machines();
    Disks();
    Clocks();
    Orders();
    Ambushes();
    Churn();
    Stalls();
    PartialFailure();
    Backlog();
    if (plan_->transactional()) DrawTxnFaults(plan_);
    if (o_.beyond_tolerance) Destruction();
    std::stable_sort(plan_->faults.begin(), plan_->faults.end(),
                     [](const Episode& a, const Episode& b) { return a.at < b.at; });
  }

 private:
  using Fill = absl::FunctionRef<void(Random*, Episode*)>;

  // Half of the families are off.  An episode that the plan would not survive is left out.
  void Family(Fault what, double most, Fill fill) {
    Random r(plan_->seed, "plan/" + std::string(NameOf(what)));
    const bool off = Chance(&r, 0.5);
    const uint64_t count = LogCount(&r, 0.6, restless_ && most > 1 ? 8 * most : most);
    for (uint64_t i = 0; i < count && !off; ++i) {
      Episode e{.what = what, .at = o_.warm_up + Within(&r, o_.storm)};
      e.stream = static_cast<uint32_t>(what) * 1'000 + static_cast<uint32_t>(i);
      fill(&r, &e);
      plan_->faults.push_back(std::move(e));
      if (!Validate(*plan_).ok()) plan_->faults.pop_back();
    }
  }

  Duration Lasting(Random* r, milliseconds low, milliseconds high) const {
    const Duration most = restless_ ? 10 * o_.tick * o_.election_ticks : o_.storm;
    return std::min<Duration>(LogTime(r, low, high), most);
  }

  Node Any(Random* r, Role role) const {
    const uint32_t n = role == Role::kStore ? o_.stores : o_.pd_members;
    return {role, static_cast<uint32_t>(r->Between(1, n))};
  }
  // Mostly one machine, often the one that matters, at times several or all.
  std::vector<Node> Some(Random* r) const {
    const Role role = Chance(r, 0.7) ? Role::kStore : Role::kPd;
    const double dice = r->Fraction();
    if (dice < 0.25) return {{role == Role::kStore ? Role::kLeader : Role::kPdLeader, 0}};
    if (dice < 0.75) return {Any(r, role)};
    const uint32_t n = role == Role::kStore ? o_.stores : o_.pd_members;
    std::vector<Node> nodes;
    for (uint32_t i = 1; i <= n; ++i) {
      if (dice > 0.95 || r->OneIn(2)) nodes.push_back({role, i});
    }
    return nodes.empty() ? std::vector<Node>{Any(r, role)} : nodes;
  }
  std::vector<Node> Servers() const {
    std::vector<Node> nodes;
    for (uint32_t i = 1; i <= o_.stores; ++i) nodes.push_back({Role::kStore, i});
    for (uint32_t i = 1; i <= o_.pd_members; ++i) nodes.push_back({Role::kPd, i});
    return nodes;
  }
  static std::vector<Node> Shuffled(Random* r, std::vector<Node> nodes) {
    for (size_t i = nodes.size(); i > 1; --i) std::swap(nodes[i - 1], nodes[r->Uniform(i)]);
    return nodes;
  }

  void Network() {
    const auto weather = [&](Random* r, Episode* e) {
      e->lasts = Lasting(r, milliseconds(500), seconds(60));
      e->rate = Percent(r, 1, e->what == Fault::kDrop ? 30 : 20);
      if (e->what == Fault::kDelay || e->what == Fault::kReorder) {
        e->amount = LogTime(r, milliseconds(1), seconds(2));
      }
    };
    for (const Fault what : {Fault::kDelay, Fault::kDrop, Fault::kDuplicate, Fault::kReorder}) {
      Family(what, 3, weather);
    }
    const auto partition = [&](Random* r, Episode* e) {
      e->lasts = Lasting(r, milliseconds(200), seconds(30));
      e->whom = Some(r);
      const double dice = r->Fraction();
      if (dice < 0.3) e->others = Some(r);
      if (dice > 0.7) e->others = Servers();  // Clients still reach both sides.
      if (e->what == Fault::kHalfOpen) e->lasts = {};
    };
    for (const Fault what : {Fault::kCut, Fault::kCutOneWay, Fault::kHalfOpen}) {
      Family(what, 4, partition);
    }
    const auto shape = [&](Random* r, Episode* e) {
      e->lasts = Lasting(r, milliseconds(500), seconds(30));
      e->whom = Shuffled(r, Servers());
    };
    Family(Fault::kRing, 2, shape);
    Family(Fault::kBridge, 2, shape);
  }

  void Machines() {
    const auto stop = [&](Random* r, Episode* e) {
      e->lasts = Lasting(r, milliseconds(10), seconds(30));
      e->whom = Some(r);
      if (e->what == Fault::kPause || Chance(r, 0.3)) return;
      // Where it hurts: between two writes of one thing.
      e->before_rare = Chance(r, 0.5);
      if (e->before_rare) return;
      (Chance(r, 0.5) ? e->before_write : e->before_sync) =
          static_cast<uint32_t>(r->Between(1, 50));
    };
    Family(Fault::kKill, 6, stop);
    Family(Fault::kPowerCut, 6, stop);
    Family(Fault::kPause, 4, stop);
  }

  void Disks() {
    const auto disk = [&](Random* r, Episode* e) {
      e->lasts = Lasting(r, milliseconds(100), seconds(20));
      e->whom = Some(r);
      if (e->what == Fault::kDiskFull) e->amount_bytes = config::Size::KiB(r->Uniform(256));
      if (e->what == Fault::kDiskError) {
        e->reads_only = r->OneIn(2);
        e->rate = e->reads_only ? 1 : Percent(r, 1, 5);
      }
      if (e->what == Fault::kSlowDisk) e->amount = LogTime(r, milliseconds(1), seconds(1));
    };
    Family(Fault::kDiskFull, 2, disk);
    Family(Fault::kDiskError, 2, disk);
    Family(Fault::kSyncError, 3, disk);
    Family(Fault::kSlowDisk, 3, disk);
    Family(Fault::kHungDisk, 2, disk);
    Family(Fault::kBitRot, 1, [&](Random* r, Episode* e) {
      e->whom = {Any(r, Chance(r, 0.7) ? Role::kStore : Role::kPd)};
      e->count = static_cast<uint32_t>(r->Between(1, 3));
    });
  }

  void Stalls() {
    Family(Fault::kEngineStall, 3, [&](Random* r, Episode* e) {
      e->lasts = Lasting(r, milliseconds(500), seconds(30));
      e->whom = {Chance(r, 0.5) ? Node{Role::kLeader, 0} : Any(r, Role::kStore)};
      e->rate = Percent(r, 1, 20);
      e->amount = LogTime(r, milliseconds(2), seconds(3));
    });
  }

  // One store has a slow link, disk or engine, or no link to PD, for long enough to give up its
  // leaders.
  void PartialFailure() {
    Random r(plan_->seed, "plan/partial");
    if (!r.OneIn(4)) return;
    constexpr Fault kKinds[] = {Fault::kDelay, Fault::kCut, Fault::kSlowDisk, Fault::kEngineStall};
    Episode e{.what = kKinds[r.Uniform(std::size(kKinds))], .at = o_.warm_up};
    e.lasts = std::min<Duration>(o_.storm, seconds(25));
    e.whom = {{Role::kLeader, 0}};
    if (e.what != Fault::kCut) e.amount = LogTime(&r, milliseconds(300), seconds(1));
    if (e.what == Fault::kEngineStall) e.rate = 1;
    for (uint32_t i = 1; e.what == Fault::kCut && i <= o_.pd_members; ++i)
      e.others.push_back({Role::kPd, i});
    Add(std::move(e));
  }

  // One store misses half of the storm, and gets it from logs that have long left the cache.
  void Backlog() {
    Random r(plan_->seed, "plan/backlog");
    if (o_.replicas < 3 || !r.OneIn(6)) return;
    plan_->options.log_gc_count_limit = 100'000;
    plan_->options.raft_log_cache_size = config::Size::KiB(4);
    Add({.what = Fault::kKill,
         .at = o_.warm_up,
         .lasts = o_.storm / 2,
         .whom = {Any(&r, Role::kStore)}});
  }

  void Clocks() {
    const auto clock = [&](Random* r, Episode* e) {
      e->lasts = Lasting(r, seconds(1), seconds(60));
      e->whom = Some(r);
      if (e->what != Fault::kClockDrift) e->amount = LogTime(r, milliseconds(100), seconds(86'400));
      // What leases allow for is half a percent.
      else
        e->rate = (Chance(r, 0.5) ? 1 : -1) * 0.0005;
    };
    Family(Fault::kClockDrift, 2, clock);
    Family(Fault::kClockAhead, 2, clock);
    Family(Fault::kClockBehind, 2, clock);
  }

  void Orders() {
    const auto some = [&](Random* r, Episode* e) {
      e->count = static_cast<uint32_t>(r->Between(1, 4));
    };
    Family(Fault::kResignPd, 4, [](Random*, Episode*) {});
    Family(Fault::kTransferLeader, 10, some);
    Family(Fault::kSplit, 5, some);
    Family(Fault::kMerge, 30, some);
    Family(Fault::kMoveReplica, 5, some);
    Family(Fault::kAddStore, 1, [](Random*, Episode*) {});
    Family(Fault::kAddPd, 1, [](Random*, Episode*) {});
    Family(Fault::kRemoveStore, 1,
           [&](Random* r, Episode* e) { e->whom = {Any(r, Role::kStore)}; });
    Family(Fault::kRemovePd, 1, [&](Random* r, Episode* e) { e->whom = {Any(r, Role::kPd)}; });
  }

  // What chance alone would hardly bring together within one lease.  Families that are off stay
  // off.
  void Ambushes() {
    const bool restarts = Has(Fault::kCut) && Has(Fault::kKill);
    const bool orders = Has(Fault::kCut) && Has(Fault::kReorder) && Has(Fault::kTransferLeader);
    if (!restarts && !orders) return;
    Random r(plan_->seed, "plan/ambush");
    const Duration election = o_.tick * o_.election_ticks;
    const uint64_t count = LogCount(&r, 1, restless_ ? 10 : 3);
    for (uint64_t i = 0; i < count; ++i) {
      const Duration at = o_.warm_up + Within(&r, o_.storm);
      const Duration later = at + election + Within(&r, 2 * election);
      if (restarts && (!orders || Chance(&r, 0.5))) {
        // Those who would replace a leader reach only one that hears it; that one starts anew.
        const Node friend_of_both = Any(&r, Role::kStore);
        std::vector<Node> others;
        for (const Node& node : Servers()) {
          if (node.role == Role::kStore && node != friend_of_both) others.push_back(node);
        }
        Add({.what = Fault::kCut, .at = at, .lasts = 5 * election, .others = others});
        Add({.what = Fault::kKill,
             .at = later,
             .lasts = milliseconds(1),
             .whom = {friend_of_both}});
        // Then the leader does not learn of its successor, nor who started of the leader.
        Add({.what = Fault::kCut, .at = later, .lasts = 2 * election, .others = Servers()});
      } else {
        // An order to hand over is on its way for longer than the leader waits for it.
        Add({.what = Fault::kReorder,
             .at = at,
             .lasts = election / 2,
             .rate = 0.7,
             .amount = 3 * election});
        Add({.what = Fault::kTransferLeader, .at = at, .count = 4});
        // When it comes, the leader hears nobody any more.
        Episode deaf{.what = Fault::kCutOneWay, .at = later, .lasts = 2 * election};
        deaf.whom = Servers();
        deaf.others = {{Role::kLeader, 0}};
        Add(std::move(deaf));
      }
    }
  }

  // Replicas move so often that some return to a store that has just removed them.
  void Churn() {
    Random r(plan_->seed, "plan/churn");
    if (!Has(Fault::kMoveReplica) || r.OneIn(2)) return;
    const Duration span = std::min<Duration>(o_.storm, seconds(10));
    const Duration start = o_.warm_up + Within(&r, o_.storm - span);
    for (uint64_t i = r.Between(10, 30); i > 0; --i) {
      Add({.what = Fault::kMoveReplica, .at = start + Within(&r, span), .count = 8});
    }
  }

  bool Has(Fault what) const {
    return std::any_of(plan_->faults.begin(), plan_->faults.end(),
                       [what](const Episode& e) { return e.what == what; });
  }

  void Add(Episode e) {
    if (e.what == Fault::kCut) e.whom = {{Role::kLeader, 0}};
    e.stream = 800'000 + static_cast<uint32_t>(plan_->faults.size());
    plan_->faults.push_back(std::move(e));
  }

  // Most disks rot: something is lost, and must be said to be lost.
  void Destruction() {
    Random r(plan_->seed, "plan/destruction");
    for (const Node& node : Servers()) {
      if (Chance(&r, 0.3)) continue;
      plan_->faults.push_back(
          {.what = Fault::kBitRot,
           .at = o_.warm_up + Within(&r, o_.storm),
           .whom = {node},
           .count = static_cast<uint32_t>(r.Between(1, 10)),
           .stream = 900'000 + static_cast<uint32_t>(node.role) * 100 + node.number});
    }
  }

  Plan* plan_;
  const Options& o_;
  const bool restless_ = IsRestless(plan_->seed);
};

Plan DrawBasePlan(uint64_t seed, bool beyond_tolerance, Api api) {
  Plan plan{.seed = seed, .options = DrawOptions(seed)};
  plan.options.beyond_tolerance = beyond_tolerance;
  DrawThreads(&plan);
  DrawLimits(&plan);
  if (api == Api::kAny && !beyond_tolerance && seed % 25 == 20) return DrawZonesPlan(seed);
  if (api == Api::kAny && !beyond_tolerance && seed % 25 == 23) return DrawTwoSitesPlan(seed);
  if (api == Api::kAny && !beyond_tolerance && Random(seed, "plan/merges").OneIn(8)) {
    return DrawMergesPlan(seed);
  }
  if (api == Api::kAny) api = Random(seed, "plan/api").OneIn(2) ? Api::kTxn : Api::kRaw;
  if (api == Api::kTxn && !beyond_tolerance) {
    if (Random(seed, "plan/is-focused").Fraction() < 0.6) return DrawFocusedPlan(seed);
    if (Random(seed, "plan/late").OneIn(4)) return DrawLateSplitsPlan(seed);
  }
  if (api == Api::kTxn) {
    DrawTxnWorkloads(&plan);
  } else {
    DrawWorkloads(&plan);
    BoundRegions(&plan);
  }
  Storm(&plan).DrawAll();
  CHECK_OK(Validate(plan));
  return plan;
}

}  // namespace

Plan DrawPlan(uint64_t seed, bool beyond_tolerance, Api api) {
  Plan plan = DrawBasePlan(seed, beyond_tolerance, api);
  DrawReplicaReads(&plan);
  plan.options.watch = CanWatch(plan) && !Random(seed, "plan/watch").OneIn(3);
  plan.options.imports = plan.options.watch && Random(seed, "plan/imports").OneIn(2);
  plan.options.careless = CanBeCareless(plan) && Random(seed, "plan/careless").OneIn(2);
  plan.options.access_control = plan.options.careless && Random(seed, "plan/access").OneIn(3);
  return plan;
}

}  // namespace tikv::sim
