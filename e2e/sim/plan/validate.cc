#include "e2e/sim/plan/validate.h"

#include <set>

#include "e2e/sim/plan/names.h"
#include "lib/base/status.h"

namespace tikv::sim {
namespace {

uint32_t Added(const Plan& plan, Fault what) {
  uint32_t n = 0;
  for (const Episode& e : plan.faults) n += e.what == what ? e.count : 0;
  return n;
}

// Faults that need somebody to befall.
bool NeedsWhom(Fault what) {
  switch (what) {
    case Fault::kResignPd:
    case Fault::kTransferLeader:
    case Fault::kSplit:
    case Fault::kMoveReplica:
    case Fault::kMerge:
    case Fault::kAddStore:
    case Fault::kAddPd:
    case Fault::kDamage:
    case Fault::kLateRequests:
    case Fault::kDelay:
    case Fault::kDrop:
    case Fault::kDuplicate:
    case Fault::kReorder:
      return false;
    default:
      return true;
  }
}

absl::Status ValidateEpisode(const Plan& plan, const Episode& e) {
  for (const std::vector<Node>* nodes : {&e.whom, &e.others}) {
    for (const Node& node : *nodes) {
      if (node.role >= Role::kLeader) continue;
      if (node.number >= 1 && node.number <= MachineCount(plan, node.role)) continue;
      return InvalidArgument("{}: there is no machine {}", NameOf(e.what), NameOf(node));
    }
  }
  if (NeedsWhom(e.what) && e.whom.empty()) {
    return InvalidArgument("{} at {}: whom does it befall?", NameOf(e.what),
                           config::FormatDuration(e.at));
  }
  return absl::OkStatus();
}

// Machines of a role that are damaged for good or have left.
struct Losses {
  std::set<uint32_t> rotten;
  std::set<uint32_t> removed;
};

absl::Status CountLosses(const Plan& plan, Role role, Fault removal, Losses* losses) {
  for (const Episode& e : plan.faults) {
    const bool spoils = e.what == Fault::kBitRot || e.what == Fault::kEmptyDisk;
    if (!spoils && e.what != removal) continue;
    for (const Node& node : e.whom) {
      if (node.role >= Role::kLeader) {
        return InvalidArgument("{}: name the machine, not its role", NameOf(e.what));
      }
      if (node.role == role) {
        (e.what == removal ? losses->removed : losses->rotten).insert(node.number);
      }
    }
  }
  return absl::OkStatus();
}

uint32_t Minority(size_t members) {
  return members == 0 ? 0 : static_cast<uint32_t>((members - 1) / 2);
}

}  // namespace

uint32_t MachineCount(const Plan& plan, Role role) {
  if (role == Role::kStore) return plan.options.stores + Added(plan, Fault::kAddStore);
  if (role == Role::kPd) return plan.options.pd_members + Added(plan, Fault::kAddPd);
  uint32_t clients = 0;
  for (const Workload& w : plan.workloads) clients += w.clients;
  return clients;
}

absl::Status Validate(const Plan& plan) {
  const Options& o = plan.options;
  if (o.two_sites && (o.stores < 3 || o.replicas < 2 || o.rule_changes > 0)) {
    return InvalidArgument("two-sites needs three stores, two replicas and no rule-changes");
  }
  if (o.rule_changes > 0 && o.stores < Options::kZones) {
    return InvalidArgument("rule-changes needs a store in each of {} zones", Options::kZones);
  }
  if (o.replicas > o.stores) {
    return InvalidArgument("{} replicas need more than {} stores", o.replicas, o.stores);
  }
  if (o.heartbeat_ticks >= o.election_ticks) {
    return InvalidArgument("heartbeat-ticks must be less than election-ticks");
  }
  for (const Workload& w : plan.workloads) {
    if (w.puts + w.deletes + w.swaps > 1 + 1e-9) {
      return InvalidArgument("{}: puts, deletes and swaps are more than all", NameOf(w.what));
    }
    if (w.async_commits + w.one_phase > 1 + 1e-9) {
      return InvalidArgument("{}: async-commits and one-phase add up to more than 1",
                             NameOf(w.what));
    }
    if (plan.transactional() && w.what < Load::kTimestamps) {
      return InvalidArgument("{}: raw workloads cannot run beside transactions", NameOf(w.what));
    }
    if (plan.transactional() && w.what == Load::kSafePoints) {
      return InvalidArgument("safe-points would collect versions that transactions still need");
    }
  }
  if (o.imports && !o.watch) return InvalidArgument("imports needs watch, which checks them");
  if (o.watch && !CanWatch(plan)) {
    return InvalidArgument("watch needs transactions and resolved timestamps, and no lost data");
  }
  if (o.access_control && !o.careless) return InvalidArgument("access-control needs careless");
  if (o.careless && !CanBeCareless(plan)) {
    return InvalidArgument("careless needs transactions, no bound on lock waits and no lost data");
  }
  for (const Episode& e : plan.faults) RETURN_IF_ERROR(ValidateEpisode(plan, e));
  return o.beyond_tolerance ? absl::OkStatus() : CheckTolerance(plan);
}

bool CanBeCareless(const Plan& plan) {
  const Options& o = plan.options;
  return plan.transactional() && o.lock_wait_bound == Duration(0) && !o.beyond_tolerance &&
         o.disaster == Disaster::kNone;
}

bool CanWatch(const Plan& plan) {
  const Options& o = plan.options;
  return plan.transactional() && o.resolved_ts_interval != Duration(0) && !o.beyond_tolerance &&
         o.disaster == Disaster::kNone;
}

absl::Status CheckTolerance(const Plan& plan) {
  const Options& o = plan.options;
  Losses stores;
  RETURN_IF_ERROR(CountLosses(plan, Role::kStore, Fault::kRemoveStore, &stores));
  if (stores.rotten.size() > Minority(o.replicas)) {
    return InvalidArgument("{} stores rot: a region may have most of its {} replicas there",
                           stores.rotten.size(), o.replicas);
  }
  // Regions must find room on sound stores.
  if (o.stores < o.replicas + stores.removed.size() + stores.rotten.size() &&
      !stores.removed.empty()) {
    return InvalidArgument("{} stores leave: too few for {} replicas remain", stores.removed.size(),
                           o.replicas);
  }
  Losses members;
  RETURN_IF_ERROR(CountLosses(plan, Role::kPd, Fault::kRemovePd, &members));
  const size_t remaining = o.pd_members - std::min<size_t>(o.pd_members, members.removed.size());
  if (remaining == 0 || members.rotten.size() > Minority(remaining)) {
    return InvalidArgument("of {} PD members {} leave and {} rot", o.pd_members,
                           members.removed.size(), members.rotten.size());
  }
  return absl::OkStatus();
}

}  // namespace tikv::sim
