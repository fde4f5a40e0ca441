// StoreLimits: how fast replicas may be copied from and to each store.
#pragma once

#include <chrono>
#include <map>
#include <optional>

#include "lib/env/token_bucket.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// What a move asks of a store.  The region's leader counts as the sender.
enum class StoreWork { kAdd, kRemove, kSend };

// The bytes a second at which the store sends snapshots, and receives them; 0: no limit.
uint64_t SnapshotRate(const StoreInfo& store);
// The user's limit in replicas a minute, or what the store's rate comes to for average regions.
double ReplicasPerMinute(const ClusterView& view, const StoreInfo& store, StoreWork work);

// A store sends and receives at its SnapshotRate, and removing a replica costs it nothing.  A limit
// that a user has set replaces these.  Empty regions are free.  Not thread-safe.
class StoreLimits {
 public:
  bool Allows(const ClusterView& view, StoreId store, StoreWork work, uint64_t size_mib) const;
  // Also beyond the limit, which delays later moves.
  void Take(const ClusterView& view, StoreId store, StoreWork work, uint64_t size_mib);

 private:
  using Tokens = TokenBucket<std::chrono::milliseconds>;
  struct Key {
    StoreId store;
    StoreWork work;
    bool in_bytes;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Charge {
    Key key;
    Tokens tokens;  // A copy of the bucket, at the present limit.
    double cost;
  };

  // nullopt: the work is free.
  std::optional<Charge> ChargeFor(const ClusterView& view, StoreId store, StoreWork work,
                                  uint64_t size_mib) const;

  std::map<Key, Tokens> tokens_;
};

}  // namespace tikv::pd
