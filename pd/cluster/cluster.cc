#include "pd/cluster/cluster.h"

#include "lib/engine/engine.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"

namespace tikv::pd {

Cluster::Cluster(const Host& host, std::unique_ptr<RegionCache> cache)
    : parts_(host, std::move(cache), [this] { loader_.Restore(); }) {}

std::unique_ptr<Cluster> Cluster::Open(const Host& host, const meta::EngineFactory& new_engine) {
  std::unique_ptr<RegionCache> cache;
  auto engine = new_engine(JoinPath(host.data_dir, "region-meta"));
  if (engine.ok()) {
    cache = std::make_unique<RegionCache>(*std::move(engine));
  } else if (host.report) {
    host.report("continuing without the region cache", Message(engine.status()));
  }
  auto cluster = std::make_unique<Cluster>(host, std::move(cache));
  host.meta->AddLeaderListener(cluster.get());
  return cluster;
}

void Cluster::OnBecomeLeader(uint64_t term) {
  host().executor->Post([this, term] { loader_.Load(term); });
}

void Cluster::OnLoseLeadership(uint64_t term) {
  parts_.leader.StopServing();
  host().executor->Post([this, term] { loader_.Unload(term); });
}

}  // namespace tikv::pd
