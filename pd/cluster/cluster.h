// Cluster: what services see of the PD leader.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "pd/cluster/bootstrapper.h"
#include "pd/cluster/heartbeats.h"
#include "pd/cluster/loader.h"
#include "pd/cluster/lookup_guard.h"
#include "pd/cluster/region_jobs.h"
#include "pd/cluster/scheduling_loop.h"
#include "pd/cluster/tenants.h"
#include "pd/meta/meta_store.h"

namespace tikv::pd {

// Serves from when this member has become leader and loaded its state, until leadership ends.
// Thread-safe; nothing blocks but on a short lock.  Callbacks run on the metadata store's threads
// or inside the call.
//
// Read shows the state, and the parts change it.  A change is answered once it is durable, and
// taken back if its write fails.  Whoever reads for a client answers through WhenDurable, so that
// nobody sees what a failover takes back.
class Cluster : public meta::LeaderListener {
 public:
  // `cache` may be null.  What the host names must outlive the cluster.  Add it to the
  // metadata store's leader listeners.
  Cluster(const Host& host, std::unique_ptr<RegionCache> cache);

  void OnBecomeLeader(uint64_t term) override;
  void OnLoseLeadership(uint64_t term) override;

  const Host& host() const { return parts_.leader.host(); }
  uint64_t cluster_id() const { return host().meta->cluster_id(); }
  const Keys& keys() const { return parts_.leader.keys(); }  // REQUIRES: has served once.
  int64_t NowMs() const { return parts_.leader.NowMs(); }
  // Logs sentences about settings that have no effect.
  void Warn(const std::vector<std::string>& sentences) const { parts_.leader.Warn(sentences); }

  // Has loaded its state and is still in that term, with or without a valid lease.
  bool loaded() const { return parts_.leader.term() != 0; }
  bool serving() const { return parts_.leader.serving(); }
  bool bootstrapped() const { return serving() && parts_.leader.bootstrapped(); }
  std::string load_error() const { return loader_.error(); }

  // Runs f(const ClusterState&) under the lock.  `f` must be quick and must not call a part.
  template <class F>
  auto Read(F f) const {
    return f(*parts_.leader.Lock());
  }
  // The same with a second argument, const ClusterView&.
  template <class F>
  auto ReadView(F f) {
    const LockedState state = parts_.leader.Lock();
    return f(*state, parts_.leader.View(state));
  }
  // As ReadView, after bringing RegionTable::counts up to date.
  template <class F>
  auto ReadCounts(F f) {
    const LockedState state = parts_.leader.Lock();
    parts_.regions.RefreshCounts(state);
    return f(*state, parts_.leader.View(state));
  }
  // Whether the lock is taken just now.  Event loops then leave their work to the executor.
  bool Busy() const { return !parts_.leader.TryLock(); }
  // OK once all that Read could show before the call is durable; else Unavailable "not leader".
  void WhenDurable(Callback<absl::Status> done) { parts_.leader.WhenDurable(std::move(done)); }

  Bootstrapper& bootstrapper() { return bootstrapper_; }
  Heartbeats& heartbeats() { return heartbeats_; }
  Tenants& tenants() { return tenants_; }
  RegionJobs& jobs() { return jobs_; }
  LookupGuard& lookups() { return lookups_; }
  IdSequence& ids() { return parts_.ids; }
  Markers& markers() { return parts_.markers; }
  Settings& settings() { return parts_.settings; }
  StoreRegistry& stores() { return parts_.stores; }
  RegionRegistry& regions() { return parts_.regions; }
  RuleRegistry& rules() { return parts_.rules; }
  LabelRegistry& labels() { return parts_.labels; }
  AccessRegistry& access() { return parts_.access; }
  KeyspaceRegistry& keyspaces() { return parts_.keyspaces; }
  KeyKindRegistry& key_kinds() { return parts_.key_kinds; }
  SafePointRegistry& safe_points() { return parts_.safe_points; }
  OperatorDispatcher& operators() { return parts_.dispatcher; }
  Checkers& checkers() { return parts_.checkers; }
  SchedulerRegistry& schedulers() { return parts_.schedulers; }
  RecoveryRunner& recovery() { return parts_.recovery; }

 private:
  ClusterParts parts_;
  Bootstrapper bootstrapper_{&parts_};
  Heartbeats heartbeats_{&parts_};
  Tenants tenants_{&parts_};
  RegionJobs jobs_{&parts_.leader, &parts_.dispatcher};
  LookupGuard lookups_{&parts_.leader, &parts_.dispatcher};
  SchedulingLoop loop_{&parts_};
  Loader loader_{&parts_, [this](uint64_t term) { loop_.Start(term); }};
};

}  // namespace tikv::pd
