// Chooses the replica that serves a read.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>

#include "client/driver/ports.h"
#include "client/driver/region_cache.h"
#include "client/raw_client.h"
#include "lib/env/clock.h"
#include "lib/env/random.h"

namespace tikv::client {

// Who may serve a request.
enum class ReadMode {
  kLeader,
  kFollower,  // Any replica, after a read index (Context.replica_read).
  kStale,     // Any replica whose safe timestamp has reached the read's (Context.stale_read).
};

// InvalidArgument for an empty label or a time out of range.
absl::Status CheckReplicaOptions(const ReplicaOptions& options);

// Never makes a read wait for PD: it looks stores up in the background, and does not choose one
// until PD has described it.  Thread-safe.  Must outlive its calls to `pd`.
class ReplicaSelector {
 public:
  struct Replica {
    metapb::Peer peer;
    std::string address;
  };

  ReplicaSelector(ReplicaOptions options, PdAccess* pd, Clock* clock, Random random)
      : options_(std::move(options)), pd_(pd), clock_(clock), random_(random) {}

  // The nearest usable replica, which may be the leader; nullopt if none is near.
  std::optional<Replica> Choose(const Region& region);
  // The store is not chosen for options.retry_after, and is then looked up again.
  void Avoid(uint64_t store_id);
  std::chrono::milliseconds timeout() const { return options_.timeout; }

 private:
  struct Store {
    std::string address;  // Empty: unknown, or it serves no key-value reads.
    size_t matching_labels = 0;
    std::optional<MonotonicTime> look_up_at;  // nullopt while PD is being asked.
    MonotonicTime usable_at;
  };

  void LookUpStores(const Region& region, MonotonicTime now);
  void OnStore(uint64_t id, const absl::StatusOr<metapb::Store>& found);

  const ReplicaOptions options_;
  PdAccess* const pd_;
  Clock* const clock_;

  std::mutex mutex_;  // Guards the rest.
  Random random_;
  std::map<uint64_t, Store> stores_;  // By id.
};

}  // namespace tikv::client
