// ReadDelegates: what lets RPC threads read a region without asking its shard.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <shared_mutex>

#include "server/port/region_view.h"
#include "server/port/request_header.h"

namespace tikv::server {

// A replica as its shard last published it.  Immutable but for the lease; replaced when
// range, term or role change.
struct ReadDelegate {
  std::shared_ptr<const RegionRange> range;
  // Monotonic nanoseconds until which no other replica can lead; 0 = no lease.
  std::atomic<int64_t> lease_until{0};
};

// Raft shards publish, RPC threads look up.  Lookups take a stripe's lock shared; it is taken
// exclusively only when a region changes, never per request or per renewal of a lease.
class ReadDelegates {
 public:
  explicit ReadDelegates(StoreId store) : store_(store) {}

  // The delegate under which this request may be served on this store right now; null when the
  // region's shard must decide.
  std::shared_ptr<const RegionRange> Find(const RequestHeader& header, MonotonicTime now) const;

  void Publish(RegionId region, std::shared_ptr<ReadDelegate> delegate);
  void Withdraw(RegionId region);

 private:
  static constexpr size_t kStripes = 64;
  struct alignas(64) Stripe {
    mutable std::shared_mutex mutex;
    absl::flat_hash_map<uint64_t, std::shared_ptr<ReadDelegate>> delegates;
  };
  const Stripe& StripeOf(RegionId region) const { return stripes_[region.value % kStripes]; }
  Stripe& StripeOf(RegionId region) { return stripes_[region.value % kStripes]; }

  StoreId store_;
  std::array<Stripe, kStripes> stripes_;
};

}  // namespace tikv::server
