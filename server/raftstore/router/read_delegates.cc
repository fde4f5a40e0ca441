#include "server/raftstore/router/read_delegates.h"

#include <mutex>

#include "lib/base/probe.h"

namespace tikv::server {

std::shared_ptr<const RegionRange> ReadDelegates::Find(const RequestHeader& header,
                                                       MonotonicTime now) const {
  if (header.store != store_) return nullptr;
  const Stripe& stripe = StripeOf(header.region);
  if (BUGGIFY("reads: the raft thread decides")) return nullptr;
  const std::shared_lock lock(stripe.mutex);
  const auto it = stripe.delegates.find(header.region.value);
  if (it == stripe.delegates.end()) return nullptr;
  const RegionRange& range = *it->second->range;
  if (range.peer != header.peer || range.version != header.version) return nullptr;
  if (header.term != 0 && header.term + 1 < range.term) return nullptr;
  if (now.nanos >= it->second->lease_until.load(std::memory_order_acquire)) return nullptr;
  return it->second->range;
}

void ReadDelegates::Publish(RegionId region, std::shared_ptr<ReadDelegate> delegate) {
  Stripe& stripe = StripeOf(region);
  const std::unique_lock lock(stripe.mutex);
  stripe.delegates[region.value] = std::move(delegate);
}

void ReadDelegates::Withdraw(RegionId region) {
  Stripe& stripe = StripeOf(region);
  const std::unique_lock lock(stripe.mutex);
  stripe.delegates.erase(region.value);
}

}  // namespace tikv::server
