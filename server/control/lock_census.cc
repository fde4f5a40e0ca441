#include "server/control/lock_census.h"

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/extensions.pb.h"
#include "server/control/lock_patrol_service.h"

namespace tikv::server {
namespace {

using CensusResult = absl::StatusOr<std::set<uint64_t>>;

// Collects the answers of `stores` stores.  Thread-safe.
class CensusTally {
 public:
  CensusTally(size_t stores, Callback<CensusResult> done)
      : stores_(stores), pending_(stores), done_(std::move(done)) {}

  void Add(const absl::StatusOr<replicapb::PatrolResponse>& report) {
    if (std::optional<CensusResult> result = Count(report)) std::move(done_)(*std::move(result));
  }

 private:
  std::optional<CensusResult> Count(const absl::StatusOr<replicapb::PatrolResponse>& report) {
    const MutexLock guard(&mutex_);
    if (report.ok()) {
      for (const auto& lock : report->locks()) txns_.insert(lock.start_ts());
    }
    // Releases up to 0.2.0 cannot tell, and their deletions do not ask either.
    if (report.ok() ? report->partial() : !absl::IsUnimplemented(report.status())) ++silent_;
    if (--pending_ > 0) return std::nullopt;
    if (2 * silent_ <= stores_) return std::move(txns_);
    return Unavailable("{} of {} stores have not said which transactions have locks", silent_,
                       stores_);
  }

  const size_t stores_;
  Mutex mutex_;
  size_t pending_ ABSL_GUARDED_BY(mutex_);
  size_t silent_ ABSL_GUARDED_BY(mutex_) = 0;
  std::set<uint64_t> txns_ ABSL_GUARDED_BY(mutex_);
  Callback<CensusResult> done_;
};

void AskForLocks(ClusterId cluster, std::vector<metapb::Store> stores, rpc::ChannelPool* channels,
                 TaskRunner* runner, Callback<CensusResult> done) {
  std::erase_if(stores, [](const metapb::Store& s) { return s.state() == metapb::Tombstone; });
  if (stores.empty()) return std::move(done)(Unavailable("PD knows no store"));
  const auto tally = std::make_shared<CensusTally>(stores.size(), std::move(done));
  replicapb::PatrolRequest request;
  request.set_cluster_id(cluster.value);
  request.set_census(true);
  for (const metapb::Store& store : stores) {
    rpc::CallUnary<replicapb::PatrolResponse>(
        *channels->Get(store.peer_address().empty() ? store.address() : store.peer_address()),
        kLockPatrolPath, request, {.timeout = std::chrono::seconds(1), .runner = runner},
        std::bind_front(&CensusTally::Add, tally));
  }
}

}  // namespace

LockCensus CensusOfAllStores(PdClient* pd, rpc::ChannelPool* channels, TaskRunner* runner) {
  return [pd, channels, runner](Callback<CensusResult> done) {
    pd->GetAllStores([pd, channels, runner, done = std::move(done)](
                         absl::StatusOr<std::vector<metapb::Store>> stores) mutable {
      if (!stores.ok()) return std::move(done)(stores.status());
      AskForLocks(pd->cluster_id(), *std::move(stores), channels, runner, std::move(done));
    });
  };
}

}  // namespace tikv::server
