#include "server/node/transactions.h"

#include <functional>

namespace tikv::server {

Transactions::Transactions(const TransactionsDependencies& deps)
    : storage(TxnDependencies{
          deps.regions, deps.reads, deps.clock, deps.strand, deps.metrics,
          std::bind_front(&PdClient::Tso, deps.pd),
          [this](const deadlock::DeadlockRequest& request) { detector.Tell(request); },
          deps.cluster_format,
          SafePointsFromPd(std::bind_front(&PdClient::GetGcStates, deps.pd),
                           deps.api == ApiVersion::kV2),
          [this](RegionId region, PeerId peer) { return resolver.ClosedTs(region, peer); }}),
      detector(deps.pd, deps.streams, deps.clock, deps.strand,
               std::bind_front(&LockWaits::OnDeadlock, &storage.waits())),
      deadlocks(deps.clock, deps.metrics),
      commands(deps.gate, &storage, deps.clock),
      gc_worker(GcDependencies{&storage, deps.regions, deps.regions, deps.clock, deps.gc_strand,
                               deps.write_files, deps.log},
                deps.metrics),
      resolver(ResolverDependencies{
          deps.store, deps.regions, &storage, deps.engine, deps.clock, deps.resolver_strand,
          deps.metrics, deps.log, std::bind_front(&PdClient::ReportSafeTs, deps.pd, deps.store)}) {}

void Transactions::SetMaxLockWait(Duration wait) {
  storage.settings().max_lock_wait = wait;
  deadlocks.SetLongestWait(wait);
}

}  // namespace tikv::server
