#include "e2e/sim/plan/shrink.h"

#include <algorithm>
#include <set>
#include <utility>

#include "e2e/sim/plan/validate.h"

namespace tikv::sim {
namespace {

using std::chrono::seconds;

// Takes away what names machines that do not exist any more.
void DropMissing(Plan* plan) {
  const auto missing = [&](const Node& n) {
    return n.role < Role::kLeader && n.number > MachineCount(*plan, n.role);
  };
  std::erase_if(plan->faults, [&](Episode& e) {
    const bool had_whom = !e.whom.empty();
    const bool had_others = !e.others.empty();
    std::erase_if(e.whom, missing);
    std::erase_if(e.others, missing);
    return (had_whom && e.whom.empty()) || (had_others && e.others.empty());
  });
}

class Shrinker {
 public:
  Shrinker(Plan plan, const std::function<bool(const Plan&)>& fails, size_t max_runs)
      : best_(std::move(plan)), fails_(fails), runs_left_(max_runs) {}

  // The cheapest big steps first; all again while anything helps, for one step makes way for
  // others.
  Plan Run() {
    bool helped = true;
    while (helped && runs_left_ > 0) {
      helped = Shorten();
      helped |= DropFamilies();
      helped |= DropEpisodes();
      helped |= DropWorkloads();
      helped |= Reduce();
      helped |= Simplify();
      helped |= RoundTimes();
    }
    return std::move(best_);
  }

 private:
  // Changes a copy and keeps it if it still fails.
  template <class Change>
  bool Try(Change change) {
    if (runs_left_ == 0) return false;
    Plan plan = best_;
    change(&plan);
    DropMissing(&plan);
    if (!Validate(plan).ok()) return false;
    --runs_left_;
    if (!fails_(plan)) return false;
    best_ = std::move(plan);
    return true;
  }

  // Halves the distance of a number to its least value as long as that fails; then tries the steps
  // in between.  `field` finds the number in a plan.
  template <class Field, class T>
  bool Lower(Field field, T least) {
    bool helped = false;
    T step = static_cast<T>((field(best_) - least + 1) / 2);
    while (step > 0 && field(best_) > least && runs_left_ > 0) {
      const T next = field(best_) - least > step ? static_cast<T>(field(best_) - step) : least;
      if (Try([&](Plan* p) { field(*p) = next; })) {
        helped = true;
      } else {
        step = static_cast<T>(step / 2);
      }
    }
    return helped;
  }

  bool Shorten() {
    bool helped = false;
    while (best_.options.storm > seconds(1) && Try([](Plan* p) {
             p->options.storm = std::chrono::floor<std::chrono::milliseconds>(p->options.storm / 2);
             const Duration end = p->options.warm_up + p->options.storm;
             std::erase_if(p->faults, [&](const Episode& e) { return e.at > end; });
           })) {
      helped = true;
    }
    return helped;
  }

  bool DropFamilies() {
    std::set<Fault> families;
    for (const Episode& e : best_.faults) families.insert(e.what);
    bool helped = false;
    for (const Fault what : families) {
      helped |= Try([&](Plan* p) {
        std::erase_if(p->faults, [&](const Episode& e) { return e.what == what; });
      });
    }
    return helped;
  }

  // Delta debugging: takes away ever smaller slices until no single episode can go.
  bool DropEpisodes() {
    const size_t before = best_.faults.size();
    for (size_t slice = (before + 1) / 2; slice > 0 && !best_.faults.empty(); slice /= 2) {
      for (size_t at = 0; at < best_.faults.size();) {
        const bool dropped = Try([&](Plan* p) {
          const auto begin = p->faults.begin() + static_cast<ptrdiff_t>(at);
          const size_t n = std::min(slice, p->faults.size() - at);
          p->faults.erase(begin, begin + static_cast<ptrdiff_t>(n));
        });
        if (!dropped) at += slice;
      }
    }
    return best_.faults.size() < before;
  }

  bool DropWorkloads() {
    bool helped = false;
    for (size_t at = 0; best_.workloads.size() > 1 && at < best_.workloads.size();) {
      const bool dropped = Try(
          [&](Plan* p) { p->workloads.erase(p->workloads.begin() + static_cast<ptrdiff_t>(at)); });
      helped |= dropped;
      at += dropped ? 0 : 1;
    }
    return helped;
  }

  bool Reduce() {
    bool helped = false;
    for (size_t i = 0; i < best_.workloads.size(); ++i) {
      helped |= Lower([i](Plan& p) -> uint32_t& { return p.workloads[i].clients; }, 1u);
      helped |= Lower([i](Plan& p) -> uint32_t& { return p.workloads[i].keys; }, 1u);
      helped |= Lower([i](Plan& p) -> uint64_t& { return p.workloads[i].max_ops; }, uint64_t{1});
    }
    for (size_t i = 0; i < best_.faults.size(); ++i) {
      helped |= Lower([i](Plan& p) -> uint32_t& { return p.faults[i].count; }, 1u);
      for (size_t at = 0; best_.faults[i].whom.size() > 1 && at < best_.faults[i].whom.size();) {
        const bool dropped = Try([&](Plan* p) {
          std::vector<Node>& whom = p->faults[i].whom;
          whom.erase(whom.begin() + static_cast<ptrdiff_t>(at));
        });
        helped |= dropped;
        at += dropped ? 0 : 1;
      }
      if (best_.faults[i].others.empty()) continue;
      helped |= Try([&](Plan* p) { p->faults[i].others.clear(); });  // Against everybody.
    }
    helped |= Lower([](Plan& p) -> uint32_t& { return p.options.stores; }, best_.options.replicas);
    for (const uint32_t members : {1u, 3u}) {
      if (best_.options.pd_members <= members) continue;
      helped |= Try([&](Plan* p) { p->options.pd_members = members; });
    }
    return helped;
  }

  // One by one, to plain machines; a step that changes nothing costs no run.
  bool Simplify() {
    bool helped = false;
    const auto set = [&](auto member, auto value) {
      if (best_.options.*member == value) return;
      helped |= Try([&](Plan* p) { p->options.*member = value; });
    };
    const Duration none = Duration::zero();
    set(&Options::policy, SchedulePolicy::kFifo);
    set(&Options::buggify, false);
    set(&Options::schedulers, false);
    set(&Options::rehearsals, false);
    set(&Options::network_tail, 0.0);
    set(&Options::network_jitter, none);
    set(&Options::clock_drift, 0.0);
    set(&Options::clock_offset, none);
    set(&Options::gc_lifetime, none);
    set(&Options::memory_locks, false);
    set(&Options::access_control, false);
    set(&Options::careless, false);
    set(&Options::imports, false);
    set(&Options::watch, false);
    set(&Options::task_time, none);
    set(&Options::background_delay, none);
    set(&Options::mixed_timing, false);
    set(&Options::check_interval, none);
    set(&Options::hibernate, false);
    set(&Options::shards, 1U);
    set(&Options::apply_workers, 1U);
    set(&Options::preemptions, 0.0);
    set(&Options::cache_misses, 0.0);
    for (size_t i = 0; i < best_.workloads.size(); ++i) {
      if (!IsTransactional(best_.workloads[i].what)) continue;
      for (const auto share :
           {&Workload::mishaps, &Workload::past_reads, &Workload::pipelined, &Workload::one_phase,
            &Workload::async_commits, &Workload::pessimistic, &Workload::any_replica,
            &Workload::stale_reads}) {
        if (best_.workloads[i].*share == 0) continue;
        helped |= Try([&](Plan* p) { p->workloads[i].*share = 0; });
      }
    }
    return helped;
  }

  bool RoundTimes() {
    bool helped = false;
    for (size_t i = 0; i < best_.faults.size(); ++i) {
      helped |= Round([i](Plan& p) -> Duration& { return p.faults[i].at; });
      helped |= Round([i](Plan& p) -> Duration& { return p.faults[i].lasts; });
    }
    return helped;
  }

  template <class Field>
  bool Round(Field field) {
    const Duration now = field(best_);
    for (const Duration unit : {Duration(seconds(1)), Duration(std::chrono::milliseconds(100))}) {
      const Duration round = now / unit * unit;
      if (round == now) return false;
      if (round > Duration::zero() && Try([&](Plan* p) { field(*p) = round; })) return true;
    }
    return false;
  }

  Plan best_;
  const std::function<bool(const Plan&)>& fails_;
  size_t runs_left_;
};

}  // namespace

Plan Shrink(Plan plan, const std::function<bool(const Plan&)>& fails, size_t max_runs) {
  return Shrinker(std::move(plan), fails, max_runs).Run();
}

}  // namespace tikv::sim
