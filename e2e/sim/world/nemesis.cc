#include "e2e/sim/world/nemesis.h"

#include <algorithm>

#include "e2e/sim/loads/txn_runner.h"
#include "e2e/sim/plan/names.h"
#include "e2e/sim/plan/text.h"

namespace tikv::sim {
namespace {

bool IsNetwork(Fault what) { return what <= Fault::kBridge || what == Fault::kDamage; }
bool IsDisk(Fault what) { return what >= Fault::kDiskFull && what <= Fault::kHungDisk; }
bool IsOrder(Fault what) {
  return (what >= Fault::kResignPd && what <= Fault::kRemovePd) || what == Fault::kMerge;
}
bool IsClock(Fault what) { return what >= Fault::kClockDrift && what <= Fault::kClockBehind; }

}  // namespace

Nemesis::Nemesis(Cluster* cluster, std::function<void(std::string_view)> report)
    : cluster_(cluster), report_(std::move(report)) {
  Watch();
}

void Nemesis::Begin() {
  const Options& options = cluster_->plan().options;
  storm_end_ = cluster_->scheduler().Now() + options.warm_up + options.storm;
  for (const Episode& episode : cluster_->plan().faults) {
    cluster_->strand()->PostAfter(episode.at, [this, &episode] {
      if (!ended_) Strike(episode);
    });
  }
}

void Nemesis::Strike(const Episode& e) {
  auto active = std::make_shared<Active>(
      Active{.episode = &e,
             .end = std::min(cluster_->scheduler().Now() + e.lasts, storm_end_),
             .random = Random(cluster_->plan().seed, fmt::format("episode-{}", e.stream)),
             .whom = Find(e.whom),
             .others = Find(e.others)});
  for (Host* host : cluster_->hosts()) {
    if (std::ranges::count(active->whom, &host->machine) > 0) active->hosts.push_back(host);
  }
  if (!e.whom.empty() && active->whom.empty()) return;  // Nobody has that role just now.
  std::string names;
  for (const Machine* m : active->whom) names += " " + m->name();
  report_(fmt::format("{} ->{}", Summary(e), names));
  cluster_->Count(std::string(NameOf(e.what)));

  if (e.what == Fault::kKill || e.what == Fault::kPowerCut) {
    for (Host* host : active->hosts) StopHost(active, host);
    return;  // Each comes back by itself.
  }
  if (e.what == Fault::kEmptyDisk) {
    for (Host* host : active->hosts) {
      host->rotten = true;
      BringDown(host, /*power_cut=*/true, e.lasts);
      host->disk.Empty();
    }
    return;
  }
  if (IsOrder(e.what)) return Order(active);
  if (e.what == Fault::kHalfOpen) return ForgetConnections(*active);
  active_.push_back(active);
  if (e.what == Fault::kPause) {
    for (Machine* machine : active->whom) machine->Pause();
  }
  if (e.what == Fault::kClockAhead || e.what == Fault::kClockBehind) {
    const Duration step = e.what == Fault::kClockAhead ? e.amount : -e.amount;
    for (Machine* machine : active->whom) machine->clock()->StepWall(step);
  }
  if (e.what == Fault::kBitRot) {
    for (Host* host : active->hosts) {
      host->disk_suffered = true;
      host->rotten = true;
      for (uint32_t i = 0; i < e.count; ++i) host->disk.RotAnywhere(&active->random);
    }
  }
  Refresh(*active);
  cluster_->strand()->PostAfter(e.lasts, [this, active] { End(active); });
}

void Nemesis::End(const ActivePtr& active) {
  if (std::exchange(active->over, true)) return;
  std::erase(active_, active);
  const Episode& e = *active->episode;
  if (e.what == Fault::kPause) {
    for (Machine* machine : active->whom) {
      const bool still = std::ranges::any_of(active_, [&](const ActivePtr& a) {
        return a->episode->what == Fault::kPause && std::ranges::count(a->whom, machine) > 0;
      });
      if (!still) machine->Resume();
    }
  }
  if (e.what == Fault::kClockAhead || e.what == Fault::kClockBehind) {
    const Duration step = e.what == Fault::kClockAhead ? -e.amount : e.amount;
    for (Machine* machine : active->whom) machine->clock()->StepWall(step);
  }
  Refresh(*active);
}

void Nemesis::Refresh(const Active& changed) {
  const Fault what = changed.episode->what;
  if (IsNetwork(what)) RefreshLinks();
  if (what == Fault::kEngineStall) RefreshEngines();
  if (what == Fault::kLateRequests) RefreshRequests();
  for (Host* host : changed.hosts) {
    if (IsDisk(what)) RefreshDisk(host);
    if (IsClock(what)) RefreshClock(host);
  }
}

void Nemesis::RefreshRequests() {
  RequestFaults faults;
  for (const ActivePtr& active : active_) {
    const Episode& e = *active->episode;
    if (e.what == Fault::kLateRequests) faults = {e.rate, e.amount};
  }
  for (const auto& client : cluster_->clients()) {
    if (TxnRunner* runner = client->transactions()) runner->SetRequestFaults(faults);
  }
}

void Nemesis::EndAll() {
  ended_ = true;
  report_("the storm is over");
  for (const ActivePtr& active : std::vector<ActivePtr>(active_)) End(active);
  for (Host* host : cluster_->hosts()) {
    host->disk.StopNoMore();
    if (host->down) BringUp(host);
  }
}

std::vector<Machine*> Nemesis::Find(const std::vector<Node>& nodes) {
  std::vector<Machine*> found;
  const auto add = [&found](Machine* machine) {
    if (std::ranges::count(found, machine) == 0) found.push_back(machine);
  };
  for (const Node& node : nodes) {
    const size_t index = node.number - 1;
    switch (node.role) {
      case Role::kStore:
        if (index < cluster_->stores().size()) add(&cluster_->stores()[index]->machine);
        break;
      case Role::kPd:
        if (index < cluster_->pds().size()) add(&cluster_->pds()[index]->machine);
        break;
      case Role::kClient:
        add(cluster_->client_machines()[index % cluster_->client_machines().size()].get());
        break;
      case Role::kLeader:
        if (StoreHost* host = cluster_->busiest_store()) add(&host->machine);
        break;
      case Role::kPdLeader:
        if (PdHost* host = cluster_->pd_leader()) add(&host->machine);
        break;
    }
  }
  return found;
}

std::vector<Machine*> Nemesis::Everybody() {
  std::vector<Machine*> all;
  for (Host* host : cluster_->hosts()) all.push_back(&host->machine);
  for (const auto& machine : cluster_->client_machines()) all.push_back(machine.get());
  return all;
}

}  // namespace tikv::sim
