// What befalls PD's members in a drill.
#include "e2e/sim/pd/pd_drill.h"
#include "pd/meta/store/replicated_store.h"

namespace tikv::sim {

using std::chrono::milliseconds;
using std::chrono::seconds;

PdHost* PdDrill::AnyHost() {
  if (random_.OneIn(2)) {
    for (auto& host : hosts_) {
      if (host->pd.running() && host->pd.member().store().IsLeader()) return host.get();
    }
  }
  return hosts_[random_.Uniform(hosts_.size())].get();
}

void PdDrill::Fault() {
  PdHost* host = AnyHost();
  switch (random_.Uniform(10)) {
    case 0:
    case 1:
    case 2:
      return FaultOfProcess(host);
    case 3:
    case 4:
      return FaultOfNetwork(host);
    case 5:
    case 6:
      return FaultOfDisk(host);
    case 7:
      return FaultOfClock(host);
    case 8:
      return hosts_.size() < 6 ? Join() : Remove(host);
    default:
      return hosts_.size() > 1 ? Remove(host) : Join();
  }
}

void PdDrill::FaultOfProcess(PdHost* host) {
  const uint64_t what = random_.Uniform(4);
  if (what == 0 && !host->machine.paused()) {
    const Duration pause = Draw(10, 5'000);
    Note(fmt::format("{} stands still for {} ms", host->pd.name(), pause / milliseconds(1)));
    host->machine.Pause();
    return Later(pause, [host] { host->machine.Resume(); });
  }
  if (what == 1 && host->pd.running()) {
    Note(host->pd.name() + " is asked to resign");
    return host->pd.member().store().Resign([](const absl::Status&) {});
  }
  if (!host->pd.running()) return;
  Note(fmt::format("{} {}", host->pd.name(), what == 2 ? "is killed" : "loses its power"));
  what == 2 ? host->pd.Kill() : host->pd.CutPower();
}

void PdDrill::FaultOfNetwork(PdHost* host) {
  const uint64_t ways = random_.Between(1, 3);  // Out, in, both.
  const Duration length = Draw(50, 8'000);
  Note(fmt::format("{} is cut off {} for {} ms", host->pd.name(),
                   ways == 1   ? "outwards"
                   : ways == 2 ? "inwards"
                               : "both ways",
                   length / milliseconds(1)));
  for (auto& other : hosts_) {
    if (other.get() == host) continue;
    if ((ways & 1) != 0) network_.Cut(&host->machine, &other->machine);
    if ((ways & 2) != 0) network_.Cut(&other->machine, &host->machine);
  }
  Later(length, [this, host] {
    for (auto& other : hosts_) {
      network_.Heal(&host->machine, &other->machine);
      network_.Heal(&other->machine, &host->machine);
    }
  });
}

void PdDrill::FaultOfDisk(PdHost* host) {
  if (!host->pd.running() || host->disk.stopped()) return;
  const uint64_t what = random_.Uniform(4);
  if (what == 0) {
    const Duration length = Draw(100, 6'000);
    Note(fmt::format("{} has a slow disk for {} ms", host->pd.name(), length / milliseconds(1)));
    host->SlowDown(Draw(10, 2'000));
    return Later(length, [host] { host->SlowDown(Duration(0)); });
  }
  if (what == 1) {
    const uint64_t next = host->disk.operations() + random_.Between(1, 30);
    Note(fmt::format("{}: operation {} of the disk fails", host->pd.name(), next));
    return host->disk.FailOperation(next);
  }
  // Within a task of the machine's own, which is unheard from there on.
  host->disk.OnStop([this, host] {
    host->machine.Kill();
    Note(host->pd.name() + " has lost its power");
    Later(Duration(0), [host] { host->pd.CutPower(); });
  });
  const uint64_t next = random_.Between(1, 20);
  Note(fmt::format("{} will lose its power before {} {}", host->pd.name(), next,
                   what == 2 ? "operations" : "syncs"));
  what == 2 ? host->disk.StopBefore(host->disk.operations() + next)
            : host->disk.StopBeforeSync(host->disk.syncs() + next);
}

void PdDrill::FaultOfClock(PdHost* host) {
  const Duration step = Draw(1, random_.OneIn(4) ? 7'200'000 : 3'000);
  const bool back = random_.OneIn(2);
  Note(fmt::format("{}: the wall clock is set {} by {} ms", host->pd.name(),
                   back ? "back" : "forward", step / milliseconds(1)));
  host->machine.clock()->StepWall(back ? -step : step);
}

void PdDrill::Join() {
  std::string urls;
  for (const std::string& endpoint : context_.endpoints) urls += "http://" + endpoint + ",";
  AddHost(PdNode::JoiningMember(machines_ + 1, urls, seed_));
  Note(hosts_.back()->pd.name() + " wants to join");
  last_join_ = scheduler_.Now();
}

// One thing at a time, as an operator does it: nobody leaves while another still joins, nor before
// clients can have heard of it.
void PdDrill::Remove(PdHost* host) {
  if (scheduler_.Now() < last_join_ + seconds(8)) return;
  for (auto& other : hosts_) {
    if (!other->pd.running()) return;
  }
  const uint64_t id = host->pd.member().store().Self().id;
  for (auto& asked : hosts_) {
    if (!asked->pd.running() || random_.OneIn(2)) continue;
    Note(fmt::format("{} is asked to remove {}", asked->pd.name(), host->pd.name()));
    return asked->pd.member().store().RemoveMember(id, [](const absl::Status&) {});
  }
}

}  // namespace tikv::sim
