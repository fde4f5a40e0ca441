#include "pd/cluster/cluster.h"

#include "lib/env/executor.h"

namespace tikv::pd {

Cluster::Cluster(const Host& host, std::unique_ptr<RegionCache> cache)
    : parts_(host, std::move(cache), [this] { loader_.Restore(); }) {}

void Cluster::OnBecomeLeader(uint64_t term) {
  host().executor->Post([this, term] { loader_.Load(term); });
}

void Cluster::OnLoseLeadership(uint64_t term) {
  parts_.leader.StopServing();
  host().executor->Post([this, term] { loader_.Unload(term); });
}

}  // namespace tikv::pd
