#include "server/node/transactions.h"

#include <functional>

#include "server/control/saved_safe_points.h"

namespace tikv::server {

Transactions::Transactions(const TransactionsDependencies& deps)
    : storage(TxnDependencies{
          deps.regions, deps.reads, deps.clock, deps.strand, deps.metrics,
          std::bind_front(&PdClient::Tso, deps.pd),
          [this](const deadlock::DeadlockRequest& request) { detector.Tell(request); },
          deps.cluster_format,
          WithSavedSafePoints(SafePointsFromPd(std::bind_front(&PdClient::GetGcStates, deps.pd),
                                               deps.api == ApiVersion::kV2),
                              deps.engine),
          [this](RegionId region, PeerId peer) { return resolver.ClosedTs(region, peer); },
          std::bind_front(&RequestGate::HasLookalikes, deps.gate), deps.log}),
      detector(deps.pd, deps.streams, deps.clock, deps.strand,
               std::bind_front(&LockWaits::OnDeadlock, &storage.waits())),
      deadlocks(deps.clock, deps.metrics),
      commands(deps.gate, &storage, deps.clock),
      gc_worker(GcDependencies{&storage, deps.regions, deps.regions, deps.clock, deps.gc_strand,
                               deps.write_files, deps.log, &deps.regions->stats().leaders_gained},
                deps.metrics),
      replica_reads(deps.regions, &storage),
      feed(cdc::FeedDependencies{deps.pd->cluster_id().value, deps.store, deps.api, deps.regions,
                                 deps.engine, &storage.safe_points(),
                                 deps.closes_timestamps
                                     ? std::bind_front(&Resolver::ClosedTs, &resolver)
                                     : std::function<uint64_t(RegionId, PeerId)>(),
                                 deps.cluster_format, deps.clock, deps.feed_strand,
                                 deps.feed_scanner, deps.metrics, deps.log, &storage.pushed()}),
      resolver(ResolverDependencies{deps.store, deps.regions, &storage, deps.engine, deps.clock,
                                    deps.resolver_strand, deps.metrics, deps.log,
                                    std::bind_front(&PdClient::ReportSafeTs, deps.pd, deps.store),
                                    [this] { feed.OnRound(); }}) {
  deps.regions->Subscribe(feed.observer());
}

void Transactions::SetMaxLockWait(Duration wait) {
  storage.settings().max_lock_wait = wait;
  deadlocks.SetLongestWait(wait);
}

}  // namespace tikv::server
