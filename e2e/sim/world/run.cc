#include "e2e/sim/world/run.h"

#include "e2e/sim/world/backup/drill.h"
#include "e2e/sim/world/careless.h"
#include "e2e/sim/world/nemesis.h"
#include "e2e/sim/world/pd_regions.h"
#include "e2e/sim/world/recovery.h"
#include "e2e/sim/world/replicas_agree.h"
#include "e2e/sim/world/sessions.h"
#include "e2e/sim/world/two_sites.h"
#include "e2e/sim/world/watching.h"
#include "e2e/sim/world/zone_rules.h"
#include "lib/sim/probes.h"
#include "pd/cluster/cluster.h"
#include "server/raftstore/store/raft_store.h"
#include "server/resolved_ts/resolver.h"

namespace tikv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// Between two looks at whether something has come to pass.
constexpr Duration kLook = milliseconds(100);
// From the end of the last fault until every region has a leader, until clients have their answers,
// and until replicas are as many as wanted and where they should be.
constexpr Duration kElections = seconds(10);
constexpr Duration kAnswers = seconds(15);
constexpr Duration kRepair = minutes(5);
// A transaction makes several calls in a row, each of which may wait until its timeout.
constexpr int kTimeoutsPerTxn = 4;
// Replicas that were removed while they were away have to find out.  Every five elections a store
// looks who has had no leader for as long, so that it takes twice this.
constexpr Duration kTidying = minutes(1);
// Tasks that may wait for one thread; some hundreds do when a disk hangs.
constexpr size_t kMaxQueue = 4'000;
// Bytes that were sent and not taken, over the whole network; hardly half a MiB is.
constexpr size_t kMaxWaitingBytes = size_t{8} << 20;
// Tasks that a store may have when nobody wants anything: in a second, and besides for each of
// Raft's ticks, which are up to a hundred times as frequent as in production.  Of the latter there
// are some ten per other store and shard, for heartbeats or pings and their answers.
constexpr uint64_t kIdleTasksPerSecond = 50;
constexpr uint64_t kIdleTasksPerTick = 80;
// All servers on average, each time that PD saves how far timestamps go, which its members keep.
constexpr uint64_t kIdleTasksPerSave = 10;
// Each round of PD's garbage collector scans every region for locks, which may wake it.
constexpr uint64_t kIdleTasksPerLockScan = 20;
// A round of the resolver: a timestamp, a visit to each shard, and messages to and from each store.
constexpr uint64_t kIdleTasksPerResolve = 80;
// A round of PD's lock patrol: one call to each store.
constexpr uint64_t kIdleTasksPerPatrol = 10;
// One operation in so many has to be answered, whatever happens.
constexpr uint64_t kLeastShare = 10;
// A server is done with every call by then, whether it could carry it out or not.
constexpr Duration kLongestCall = seconds(60);
// What was not answered in that time is given up at the store's next tick, which its disk may hold
// up.
constexpr Duration kLateEnd = seconds(20);

class Run {
 public:
  Run(const Plan& plan, const RunListener& listener)
      : plan_(plan),
        listener_(listener),
        probes_({.seed = plan.seed, .buggify = plan.options.buggify, .mutant = plan.mutant}),
        cluster_(plan, listener.log,
                 [this](std::string_view invariant, const std::string& what) {
                   if (!forcing_) Violate(std::string(invariant), what);
                 }),
        sessions_(&cluster_),
        nemesis_(&cluster_, [this](std::string_view what) { Note(what); }) {}

  // What clients have under way ends with them, and tells their loads.
  ~Run() { cluster_.EndClients(); }

  RunReport Go() {
    if (listener_.task) {
      cluster_.scheduler().Watch([this](const std::string& machine, const std::string& strand) {
        listener_.task(cluster_.scheduler().Now() - MonotonicTime{0}, machine, strand,
                       cluster_.scheduler().digest());
      });
    }
    // 1. A cluster that holds every region as often as the plan wants.
    cluster_.Start();
    if (!Await("I45", "the cluster does not come up", Allow(kRepair),
               [this] { return cluster_.Settled(); })) {
      return Finish();
    }
    Demand("I53", Allow(kRepair), [this] { return careless_.SplitAtRawKey(); });
    Demand("I53", Allow(kRepair), [this] { return careless_.DeclareTransactions(); });
    Demand("I52", Allow(kRepair), [this] { return careless_.Confine(); });
    Note("the cluster has settled");
    // 2. Load, and then faults.
    nemesis_.Begin();
    zone_rules_.Begin();
    sessions_.Begin();
    watching_.Begin();
    careless_.Begin();
    Pass(plan_.options.warm_up + plan_.options.storm);
    // 3. Everything is whole again, and soon well.
    probes_.Calm();
    nemesis_.EndAll();
    if (plan_.options.disaster == Disaster::kLostPd) SurviveLostPd();
    sessions_.End();
    watching_.StopImports();
    careless_.Stop();
    if (plan_.options.disaster == Disaster::kLostStores) return SurviveLostStores();
    healed_ = cluster_.scheduler().Now();
    const bool survivable = !plan_.options.beyond_tolerance;
    if (survivable) {
      cluster_.region_ledger().ForgetLeaders();
      Demand("I45", Left(kElections), [this] { return FindLeaderless(); });
      Mark("leaders");
    }
    const Duration waits =
        plan_.transactional() ? kTimeoutsPerTxn * plan_.options.client_timeout : Duration(0);
    if (!Await("I45", "operations of clients do not end",
               Left((survivable ? kAnswers : kRepair) + waits),
               [this] { return sessions_.idle(); })) {
      return Finish();
    }
    Mark("answers");
    stormed_ = sessions_.answered();
    if (survivable) Demand("I34", Left(kRepair), [this] { return sessions_.ClearLocks(); });
    // 4. What was written is there, unless it was destroyed: then nobody makes anything up.
    bool read = false;
    sessions_.ReadBack([&read] { read = true; });
    if (!survivable) {
      while (report_.ok() && !read && Left(kRepair) > Duration(0)) Pass(kLook);
      cluster_.Count(read ? "all was read" : "refused");
      Judge();
      return Finish();
    }
    if (!Await("I45", "what was written cannot be read", Left(kRepair), [&read] { return read; })) {
      return Finish();
    }
    Demand("I49", Left(kRepair), [this] { return watching_.FindLag(); });
    Demand("I50", Left(kRepair), [this] { return careless_.FindStuckGc(); });
    Demand("I50", Left(kRepair), [this] { return careless_.FindExpiredLock(); });
    if (plan_.options.careless) Demand("I24", Left(kRepair), [this] { return FindStuckSafeTs(); });
    Demand("I50", Left(kRepair), [this] { return careless_.EndOtherLocks(); });
    watching_.End();
    Judge();
    Mark("reads");
    // 5. PD has brought every region to where the rules want it.
    Demand("I53", Left(kRepair), [this] { return careless_.FindRawBoundary(); });
    Demand("I42", Left(kRepair), [this] { return cluster_.Unsettled(); });
    Demand("I42", Left(kRepair), [this] { return zone_rules_.FindMisplaced(); });
    Demand("I46", Left(kRepair), [this] { return two_sites_.WhyNotInSync(); });
    Mark("replicas");
    Demand("I45", Left(kRepair), [this] { return FindDead(); });
    // Whoever lags catches up, and what is left over goes.
    Demand("I5", 2 * Allow(kTidying), [this] { return FindDisagreement(&cluster_); });
    Demand("I14", 2 * Allow(kTidying), [this] { return CompareWithPd(&cluster_); });
    Demand("I18", 2 * Allow(kTidying), [this] { return CompareSizes(&cluster_); });
    Mark("rest");
    Demand("I44", kLongestCall, [this] { return FindUnanswered(); });
    Demand("I34", kLongestCall, [this] { return FindWaitingCommands(); });
    Demand("I45", Allow(kTidying), [this] { return FindUnready(); });
    if (plan_.options.check_interval != Duration(0)) {  // Such a cluster never rests.
      Demand("I5", {}, [this] { return FindFalseAlarm(); });
      return Finish();
    }
    Demand("I45", Allow(kTidying), [this] { return FindAwake(); });
    Demand("I24", Allow(kTidying), [this] { return FindStuckSafeTs(); });
    CheckIdle();
    return Finish();
  }

 private:
  // The load goes on, and all promises hold.
  void SurviveLostPd() {
    Note("PD loses all its disks");
    LosePd(&cluster_);
    pd_regions_ = {};
    Demand("I48", Allow(kRepair), [this] { return RebuildPd(&cluster_); });
    Note("PD is rebuilt");
    Pass(seconds(10));
  }

  RunReport SurviveLostStores() {
    Note("most stores are lost");
    lost_stores_.Strike();
    Pass(Allow(kElections) + seconds(20));  // Until PD calls them disconnected.
    Demand("I47", Allow(kRepair), [this] { return lost_stores_.DryRun(); });
    Note("the dry run has ended");
    forcing_ = true;
    Demand("I47", Allow(kRepair), [this] { return lost_stores_.Recover(); });
    Note("the recovery has ended");
    Demand("I47", Allow(kRepair), [this] { return lost_stores_.ReadAll(); });
    Demand("I47", {}, [this] { return lost_stores_.FindLoss(); });
    Demand("I42", Allow(kRepair), [this] { return lost_stores_.Replace(); });
    Demand("I5", 2 * Allow(kTidying), [this] { return FindDisagreement(&cluster_); });
    Demand("I14", 2 * Allow(kTidying), [this] { return CompareWithPd(&cluster_); });
    return Finish();
  }

  // Among the counts: how long that took after the last fault.
  void Mark(const char* what) {
    cluster_.Count(fmt::format("ms until {}", what),
                   (cluster_.scheduler().Now() - healed_) / milliseconds(1));
  }
  // Slow groups take their time for everything.
  Duration Allow(Duration limit) const {
    return limit + 5 * plan_.options.tick * plan_.options.election_ticks;
  }
  // Of what is allowed since the faults ended.
  Duration Left(Duration limit) { return healed_ + Allow(limit) - cluster_.scheduler().Now(); }

  void Note(std::string_view what) {
    if (listener_.event) listener_.event(cluster_.scheduler().Now() - MonotonicTime{0}, what);
  }

  void Violate(std::string invariant, std::string what) {
    if (!report_.ok()) return;
    report_.invariant = std::move(invariant);
    report_.what = std::move(what);
    Note(fmt::format("{} is broken: {}", report_.invariant, report_.what));
    cluster_.scheduler().Stop();
  }

  // What can be seen at any time.
  void Look() {
    if (const std::string op = zone_rules_.FindStrayOperator(); !op.empty()) Violate("I42", op);
    if (const std::string why = two_sites_.FindUnprotectedCommit(); !why.empty())
      Violate("I46", why);
    if (const std::string& end = nemesis_.unexplained_end(); !end.empty()) Violate("E1", end);
    for (const Host* host : cluster_.hosts()) {
      // One that stood still has everything before it when it goes on, and gets a second for that.
      const MonotonicTime now = cluster_.scheduler().Now();
      if (host->machine.paused()) excused_until_[host] = now + seconds(1);
      const size_t queue = now < excused_until_[host] ? 0 : host->machine.LongestQueue();
      longest_queue_ = std::max(longest_queue_, queue);
      if (queue > kMaxQueue) {
        Violate("I43", fmt::format("{} tasks wait for one thread of {}", queue, host->name()));
      }
    }
    const size_t waiting = cluster_.network().waiting_bytes();
    most_bytes_ = std::max(most_bytes_, waiting);
    if (waiting > kMaxWaitingBytes) {
      Violate("I43", fmt::format("{} bytes wait to be taken", waiting));
    }
    if (const std::string call = FindStuckCall(); !call.empty()) Violate("I44", call);
    if (const std::string older = pd_regions_.Check(&cluster_); !older.empty())
      Violate("I15", older);
  }

  std::string FindStuckCall() {
    for (const Host* host : cluster_.hosts()) {
      const Duration held = host->machine.paused() ? Duration(0) : host->OldestCall();
      longest_call_ = std::max(longest_call_, held);
      if (held <= kLongestCall + kLateEnd) continue;
      return fmt::format("{} has not answered a call for {} s", host->name(), held / seconds(1));
    }
    return "";
  }

  std::string FindUnanswered() {
    for (const auto& store : cluster_.stores()) {
      const size_t held = store->node.batched_requests();
      if (held == 0) continue;
      return fmt::format("{} holds {} requests of batches", store->name(), held);
    }
    return "";
  }

  std::string FindWaitingCommands() {
    for (const auto& store : cluster_.stores()) {
      const size_t commands = store->node.txn_commands();
      if (commands > 0) return fmt::format("{} still runs {} commands", store->name(), commands);
    }
    return "";
  }

  std::string FindLeaderless() {
    for (const auto& store : cluster_.stores()) {
      const server::RaftStore* regions = store->node.regions();
      if (regions == nullptr || regions->stats().sleeping == 0) continue;
      cluster_.region_ledger().CountSleepingLeaders(store->name());
    }
    return cluster_.region_ledger().Leaderless();
  }

  // Lock scans and short limits on sleep keep waking regions.
  std::string FindAwake() {
    const Options& o = plan_.options;
    if (!o.hibernate || o.gc_lifetime != Duration(0) || o.max_sleep < kLongestCall) return "";
    for (const auto& store : cluster_.stores()) {
      const server::RaftStore* regions = store->node.regions();
      if (regions == nullptr || store->removed) continue;
      const uint64_t awake = regions->stats().regions - regions->stats().sleeping;
      if (awake > 0)
        return fmt::format("{} has {} replicas that do not sleep", store->name(), awake);
    }
    return "";
  }

  std::string FindUnready() {
    for (const auto& store : cluster_.stores()) {
      const server::RaftStore* regions = store->node.regions();
      if (regions != nullptr && !store->removed && !regions->CaughtUp())
        return store->name() + " is not ready";
    }
    return "";
  }

  std::string FindFalseAlarm() {
    for (const auto& store : cluster_.stores()) {
      if (store->node.ReportsInconsistency())
        return store->name() + " reports a replica that differs";
    }
    return "";
  }

  std::string FindStuckSafeTs() {
    if (!plan_.transactional() || plan_.options.resolved_ts_interval == Duration(0) ||
        !cluster_.txn_ledger().mvcc().LockedKeys().empty()) {
      return "";
    }
    for (const auto& store : cluster_.stores()) {
      const server::Resolver* resolver = store->node.resolver();
      if (resolver == nullptr || store->removed) continue;
      if (resolver->safe_ts() > cluster_.txn_ledger().acknowledged()) continue;
      return fmt::format("the safe timestamp of {} stays at {}", store->name(),
                         resolver->safe_ts());
    }
    return "";
  }

  // Only who has lost what its disk held may stay away.
  std::string FindDead() {
    for (const Host* host : cluster_.hosts()) {
      if (host->running() || host->rotten || host->removed) continue;
      return fmt::format("{} does not run: {}", host->name(), std::string(host->ended().message()));
    }
    return "";
  }

  // An upper bound for one store.
  uint64_t LockScansIn(Duration span) {
    if (plan_.options.gc_lifetime == Duration(0)) return 0;
    size_t regions = 0;
    for (const auto& store : cluster_.stores()) {
      regions = std::max(regions, store->witness.replicas().size());
    }
    return regions * static_cast<uint64_t>(span / plan_.options.gc_interval + 1);
  }

  // The last of PD's operators that has ended.
  std::string LatestOperator() {
    pd::Cluster* const leader = cluster_.pd();
    if (leader == nullptr) return "";
    return leader->Read([](const pd::ClusterState& state) {
      const auto& ended = state.operators.records();
      return ended.empty() ? ""
                           : fmt::format("{} at {}", ended.back().Text(), ended.back().finished_ms);
    });
  }

  // Balancing may go on after all is repaired, but it must end.
  void CheckIdle() {
    const MonotonicTime deadline = cluster_.scheduler().Now() + Allow(kRepair);
    while (report_.ok()) {
      const std::string before = LatestOperator();
      const std::string excess = MeasureIdleTasks();
      const std::string after = LatestOperator();
      if (after == before) {
        if (!excess.empty()) Violate("I45", excess);
        return;
      }
      if (cluster_.scheduler().Now() > deadline)
        Violate("I45", "PD does not come to rest: " + after);
    }
  }

  // Lets some seconds pass, and says so if they were too busy.  PD's members may be busier than
  // stores, for a leader persists its promises again and again.
  std::string MeasureIdleTasks() {
    constexpr uint64_t kSeconds = 10;
    const auto ticks = static_cast<uint64_t>(seconds(kSeconds) / plan_.options.tick);
    const Duration interval = cluster_.stores().front()->node.options().resolved_ts_interval;
    const auto resolves =
        static_cast<uint64_t>(interval == Duration(0) ? 0 : seconds(kSeconds) / interval);
    const uint64_t allowed =
        kIdleTasksPerSecond * kSeconds + kIdleTasksPerTick * plan_.options.shards * ticks +
        kIdleTasksPerLockScan * LockScansIn(seconds(kSeconds)) + kIdleTasksPerResolve * resolves +
        kIdleTasksPerPatrol *
            static_cast<uint64_t>(seconds(kSeconds) / plan_.options.patrol_interval);
    // PD saves the next bound when half of the interval is left.
    const Duration between_saves = plan_.options.tso_save_interval / 2;
    const auto saves = static_cast<uint64_t>(seconds(kSeconds) / between_saves);
    const uint64_t allowed_average = allowed + kIdleTasksPerSave * saves;
    const uint64_t all_before = cluster_.scheduler().steps();
    std::vector<uint64_t> before;
    for (const auto& store : cluster_.stores()) before.push_back(store->machine.steps());
    Pass(seconds(kSeconds));
    const uint64_t average = (cluster_.scheduler().steps() - all_before) / cluster_.hosts().size();
    uint64_t most = 0;
    for (size_t i = 0; i < before.size(); ++i) {
      most = std::max(most, cluster_.stores()[i]->machine.steps() - before[i]);
    }
    idle_tasks_ = most / kSeconds;
    if (most <= allowed && average <= allowed_average) return "";
    return fmt::format(
        "at rest a store runs {} tasks in {} s, servers {} on average; {} and {} are allowed", most,
        kSeconds, average, allowed, allowed_average);
  }

  void Pass(Duration d) {
    Scheduler& scheduler = cluster_.scheduler();
    for (const MonotonicTime end = scheduler.Now() + d; report_.ok() && scheduler.Now() < end;) {
      scheduler.RunFor(std::min(end - scheduler.Now(), kLook));
      Look();
    }
  }

  bool Await(const char* invariant, const char* what, Duration limit,
             const std::function<bool()>& done) {
    for (Duration left = limit; report_.ok() && !done(); left -= kLook) {
      if (left <= Duration(0)) {
        Violate(invariant, what);
        break;
      }
      Pass(kLook);
    }
    return report_.ok();
  }

  // `complain` tells what is wrong; within `limit` nothing is.
  void Demand(const char* invariant, Duration limit, const std::function<std::string()>& complain) {
    constexpr Duration kPause = seconds(1);
    for (; report_.ok(); limit -= kPause) {
      const std::string complaint = complain();
      if (complaint.empty()) return;
      if (limit <= Duration(0)) return Violate(invariant, complaint);
      Pass(kPause);
    }
  }

  void Judge() {
    const absl::Status checked = sessions_.Check();
    if (IsViolation(checked)) {
      return Violate(plan_.transactional() ? "I32" : "I21", std::string(checked.message()));
    }
    if (!checked.ok()) cluster_.Count("undecided");
    const std::map<std::string, uint64_t> counts = Counts();
    // A run that does nothing proves nothing.
    const uint64_t least = plan_.options.beyond_tolerance ? 1 : 1 + sessions_.begun() / kLeastShare;
    if (stormed_ < least) {
      return Violate("Y1", fmt::format("{} operations were answered, not {}", stormed_, least));
    }
    for (const auto& [name, least] : plan_.at_least) {
      const auto it = counts.find(name);
      const uint64_t n = it == counts.end() ? 0 : it->second;
      if (n < least) {
        return Violate("Y1", fmt::format("\"{}\" happened {} times, not {}", name, n, least));
      }
    }
  }

  std::map<std::string, uint64_t> Counts() const {
    std::map<std::string, uint64_t> counts = cluster_.Counts();
    for (const auto& [name, n] : probes_.Reached()) counts[name] = n;
    counts.merge(sessions_.Counts());
    counts["ops"] = sessions_.begun();
    counts["answered"] = sessions_.answered();
    counts["longest queue"] = longest_queue_;
    counts["idle tasks of a store, per second"] = idle_tasks_;
    counts["most bytes under way"] = most_bytes_;
    counts["longest call, ms"] = static_cast<uint64_t>(longest_call_ / milliseconds(1));
    return counts;
  }

  RunReport Finish() {
    report_.counts = Counts();
    report_.digest = cluster_.scheduler().digest();
    report_.steps = cluster_.scheduler().steps();
    report_.simulated = cluster_.scheduler().Now() - MonotonicTime{0};
    return report_;
  }

  const Plan& plan_;
  const RunListener& listener_;
  RunReport report_;
  bool forcing_ = false;  // Unsafe recovery breaks the ledgers' rules on purpose.
  Probes probes_;
  Cluster cluster_;
  Sessions sessions_;
  Nemesis nemesis_;
  PdRegionWatch pd_regions_;
  ZoneRules zone_rules_{&cluster_};
  TwoSites two_sites_{&cluster_};
  Watching watching_{&cluster_, [this](std::string_view invariant, const std::string& what) {
                       Violate(std::string(invariant), what);
                     }};
  Careless careless_{&cluster_, [this](std::string_view invariant, const std::string& what) {
                       Violate(std::string(invariant), what);
                     }};
  LostStores lost_stores_{&cluster_};
  MonotonicTime healed_;
  uint64_t stormed_ = 0;  // Operations that were answered before all was well again.
  std::map<const Host*, MonotonicTime> excused_until_;  // From the bound on queues.
  size_t longest_queue_ = 0;
  size_t most_bytes_ = 0;
  Duration longest_call_{0};
  uint64_t idle_tasks_ = 0;
};

}  // namespace

RunReport RunPlan(const Plan& plan, const RunListener& listener) {
  const Disaster disaster = plan.options.disaster;
  return disaster == Disaster::kDrill || disaster == Disaster::kForcedPd ? RunDrill(plan, listener)
                                                                         : Run(plan, listener).Go();
}

}  // namespace tikv::sim
