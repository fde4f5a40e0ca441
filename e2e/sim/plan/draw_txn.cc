#include "e2e/sim/plan/draw_txn.h"

#include <algorithm>

#include "e2e/sim/plan/distributions.h"

namespace tikv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A feature is missing from a quarter of the workloads.
double SomeShare(Random* r, uint64_t most_percent) {
  return Chance(r, 0.25) ? 0 : Percent(r, 1, most_percent);
}

void DrawTxnOptions(Plan* plan) {
  Random r(plan->seed, "plan/txn-options");
  Options& o = plan->options;
  // Roughly what a replicated write takes; most transactions should be able to finish.
  const Duration write = std::chrono::ceil<milliseconds>(4 * (o.network_delay + o.network_jitter) +
                                                         2 * o.sync_time + 10 * o.task_time);
  o.lock_ttl = std::max(LogTime(&r, milliseconds(20), seconds(3)), 2 * write);
  o.max_lock_wait = LogTime(&r, milliseconds(20), seconds(1));
  o.client_timeout = std::max(LogTime(&r, seconds(1), seconds(15)), 100 * write);
  o.batch_keys = Chance(&r, 0.5) ? 1024 : static_cast<uint32_t>(r.Between(1, 3));
  o.async_commit_window = LogTime(&r, milliseconds(5), seconds(5));
  o.memory_locks = Chance(&r, 0.75);
  Random resolved(plan->seed, "plan/resolved-ts");
  o.resolved_ts_interval =
      Chance(&resolved, 0.25) ? Duration(0) : LogTime(&resolved, milliseconds(50), seconds(1));
  Random patrol(plan->seed, "plan/patrol");
  o.patrol_interval =
      std::clamp<Duration>(10 * write, LogTime(&patrol, milliseconds(100), seconds(1)), seconds(1));
  if (Chance(&r, 0.4)) return;
  o.gc_lifetime = std::max(LogTime(&r, milliseconds(300), seconds(10)), 50 * write);
  o.gc_interval = LogTime(&r, milliseconds(500), seconds(5));
}

Workload DrawTxnWorkload(Random* r, Load what, Duration storm) {
  Workload w{.what = what};
  w.clients = static_cast<uint32_t>(LogCount(r, 2, 12));
  w.keys = static_cast<uint32_t>(LogCount(r, 3, what == Load::kLockStorm ? 10 : 100));
  w.ops_per_key = static_cast<uint32_t>(LogCount(r, 10, 200));
  w.value_bytes = static_cast<uint32_t>(Chance(r, 0.3) ? 8 : r->Between(250, 400));
  w.max_ops = LogCount(r, 100, 1'500);
  w.pause = std::chrono::floor<milliseconds>(storm * w.clients / static_cast<int64_t>(w.max_ops));
  w.bursts = Chance(r, 0.75);
  w.pessimistic = what == Load::kLockStorm ? 0.9 : SomeShare(r, 100);
  w.async_commits = SomeShare(r, 50);
  w.one_phase = SomeShare(r, 50);
  w.pipelined = SomeShare(r, 30);
  w.past_reads = SomeShare(r, 50);
  w.mishaps = SomeShare(r, 20);
  w.locking_reads = what == Load::kWriteSkew && Chance(r, 0.75);
  return w;
}

// Each version takes room, and too many regions would make scans slow.
void BoundTxnRegions(Plan* plan) {
  constexpr uint64_t kMostRegions = 40;
  uint64_t bytes = 0;
  for (const Workload& w : plan->workloads) bytes += w.max_ops * (128 + w.value_bytes);
  uint64_t& split = plan->options.region_split_size.bytes;
  split = std::max(split, bytes / kMostRegions);
}

}  // namespace

void DrawTxnWorkloads(Plan* plan) {
  DrawTxnOptions(plan);
  Random r(plan->seed, "plan/txn-workloads");
  while (plan->workloads.empty()) {
    for (const Load what : {Load::kBank, Load::kListAppend, Load::kLongFork, Load::kWriteSkew,
                            Load::kLockStorm, Load::kMixed}) {
      if (!Chance(&r, what == Load::kLongFork || what == Load::kWriteSkew ? 0.2 : 0.45)) continue;
      plan->workloads.push_back(DrawTxnWorkload(&r, what, plan->options.storm));
    }
  }
  BoundTxnRegions(plan);
  plan->at_least["commits"] = 3;
}

void DrawTxnFaults(Plan* plan) {
  Random r(plan->seed, "plan/txn-faults");
  const Options& o = plan->options;
  uint32_t stream = 700'000;
  const auto add = [&](Episode e) {
    e.at = o.warm_up + Within(&r, o.storm);
    e.stream = ++stream;
    plan->faults.push_back(std::move(e));
  };
  const auto some = [&](double most) { return Chance(&r, 0.25) ? 0 : LogCount(&r, 1, most); };
  for (uint64_t i = some(3); i > 0; --i) {
    add({.what = Fault::kLateRequests,
         .lasts = Within(&r, o.storm),
         .rate = Percent(&r, 1, 20),
         .amount = LogTime(&r, milliseconds(1), seconds(10))});
  }
  for (uint64_t i = some(3); i > 0; --i) {
    add({.what = Fault::kPause,
         .lasts = LogTime(&r, milliseconds(50), seconds(20)),
         .whom = {{Role::kClient, static_cast<uint32_t>(r.Between(1, 2))}}});
  }
  for (uint64_t i = some(40); i > 0; --i) add({.what = Fault::kTransferLeader, .count = 4});
  for (uint64_t i = some(8); i > 0; --i) add({.what = Fault::kSplit, .count = 2});
}

void DrawReplicaReads(Plan* plan) {
  Random r(plan->seed, "plan/replica-reads");
  if (r.OneIn(2)) return;
  for (Workload& w : plan->workloads) {
    if (!IsTransactional(w.what)) continue;
    w.any_replica = SomeShare(&r, 100);
    w.stale_reads = SomeShare(&r, 80);
  }
}

}  // namespace tikv::sim
