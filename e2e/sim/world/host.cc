#include "e2e/sim/world/host.h"

#include "lib/base/status.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::sim {
namespace {

// Where a start is tried out: nobody is there, and no time passes.
struct EmptyWorld {
  explicit EmptyWorld(const std::string& name) : machine(&scheduler, name) {}

  Scheduler scheduler;
  Machine machine;
  Network network{&scheduler, Random(0)};
};

template <class Options, class Observer>
Options WithObserver(Options options, Observer* observer) {
  options.observer = observer;
  return options;
}

}  // namespace

StoreHost::StoreHost(Scheduler* scheduler, Network* network, StoreNodeOptions options,
                     ClockError clock_error, RaftLedger* raft, RegionLedger* regions,
                     AppliedWrites* writes)
    : Host(scheduler, options.name, clock_error, options.seed),
      witness(options.name, machine.clock(), raft, regions, &rotten, writes),
      node(WithObserver(std::move(options), &witness), &machine, network, &disk) {
  witness.hash_keys = std::bind_front(&StoreNode::HashKeys, &node);
}

PdHost::PdHost(Scheduler* scheduler, Network* network, PdNodeOptions options,
               ClockError clock_error, RaftLedger* raft)
    : Host(scheduler, options.config.name, clock_error, options.seed),
      witness_(raft, &rotten),
      node(WithObserver(std::move(options), &witness_), &machine, network, &disk) {}

absl::Status StoreHost::Rehearse(SimFileSystem* copy, RehearsalWitness* observer, Duration run) {
  if (node.store_id() == 0) return absl::OkStatus();  // It has no replicas yet.
  EmptyWorld world(name());
  StoreNodeOptions options = WithObserver(node.options(), observer);
  options.log = nullptr;
  options.preemptions = 0;
  options.seed = twins.Next();
  StoreNode twin(std::move(options), &world.machine, &world.network, copy);
  RETURN_IF_ERROR(twin.StartAlone(node.store_id()));
  for (const auto& [region, replica] : witness.replicas()) {
    const auto state = server::ReadRegionState(*twin.engine(), RegionId(region));
    if (!state.has_value()) observer->OnMissing(region, replica.peer.value);
  }
  world.scheduler.RunFor(run);
  return twin.ended();
}

absl::Status PdHost::Rehearse(SimFileSystem* copy, RehearsalWitness* observer, Duration run) {
  EmptyWorld world(name());
  PdNodeOptions options = WithObserver(node.options(), observer);
  options.audit = nullptr;
  options.log = nullptr;
  options.seed = twins.Next();
  PdNode twin(std::move(options), &world.machine, &world.network, copy);
  RETURN_IF_ERROR(twin.Start());
  world.scheduler.RunFor(run);
  return twin.ended();
}

}  // namespace tikv::sim
