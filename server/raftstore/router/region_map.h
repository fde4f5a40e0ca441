// RegionMap: which replica of a store owns which keys.  The only state that shards share.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/base/strong_id.h"
#include "proto/metapb.pb.h"

namespace tikv::server {

// The shard that runs a region.  Ids are allocated in strides, so they are mixed first.
inline size_t ShardOf(RegionId region, size_t shards) {
  return static_cast<size_t>((region.value * 0x9E3779B97F4A7C15) >> 32) % shards;
}

// Arbitrates between shards and apply workers when replicas come, go or change their range.
// Ordinary Raft messages never use it, and requests only call Find.  Thread-safe.
//
// Invariant: the ranges of replicas with data are disjoint, and a range that is claimed for a
// snapshot overlaps no other region's range or claim.
class RegionMap {
 public:
  using Region = std::shared_ptr<const metapb::Region>;
  // Replicas without data, which anybody's messages can create.  A store that is being filled has a
  // few dozen.
  static constexpr size_t kMaxUninitialized = 4096;

  // ---- replicas with data ----
  // Replaces `old`, which may be null or have no peers, by `regions` in one step.
  // REQUIRES: they overlap no other region.
  void Replace(const Region& old, const std::vector<Region>& regions);
  // Replaces two neighbours by their union in one step.
  void Merge(const metapb::Region& source, const metapb::Region& target, const Region& merged);
  // Null if it is not here.  Only then does it take the lock of the whole map.
  Region Find(RegionId id) const;
  // Whether the region is here with this range and epoch.
  bool Holds(const metapb::Region& region) const;
  // Whether a region other than `except` holds or claims keys in [start, end).
  bool Overlaps(std::string_view start, std::string_view end, RegionId except) const;
  // `region` and those to its left that a client which knew version `known` would miss.
  std::vector<metapb::Region> Around(const metapb::Region& region, uint64_t known) const;
  // The regions that overlap [start, end).
  std::vector<RegionId> Intersecting(std::string_view start, std::string_view end) const;
  // Whether one of them has a single voter.
  bool HasOnlyReplica(std::string_view start, std::string_view end) const;
  // The stores that have a member of any region here, ascending.
  std::vector<StoreId> Stores() const;
  bool HasStore(StoreId store) const;

  // ---- snapshots ----
  // Whether no other region has or claims the range, and no old data is being deleted from it.
  bool MayClaim(const metapb::Region& region) const;
  // Reserves the range for a snapshot if MayClaim, until Unclaim.
  bool Claim(const Region& region);
  void Unclaim(RegionId region);

  // ---- data that no region owns ----
  // No snapshot may claim these keys from BeginCleanup until EndCleanup.
  void BeginCleanup(const Region& range);
  void EndCleanup(const Region& range);

  // ---- replicas that are being created or destroyed ----
  // False if the region is already listed as one of these, or there are too many.
  bool AddUninitialized(RegionId region, PeerId peer);
  // Undoes that, unless a split has reserved the region meanwhile.
  void RemoveUninitialized(RegionId region);
  size_t uninitialized() const;
  // Reserves the region for the child of a split.  False if another replica has its place.
  bool BeginSplit(RegionId child, PeerId peer);
  bool IsSplitting(RegionId child) const;
  // False if a split has reserved the region: the replica is about to get its data.
  bool BeginDestroy(RegionId region);
  // The replica has its data now, or is gone.
  void EndTransition(RegionId region);

 private:
  enum class Phase : uint8_t { kUninitialized, kSplitting, kDestroying };
  struct Transition {
    Phase phase;
    PeerId peer;
  };
  struct ByStart {
    using is_transparent = void;
    static std::string_view Key(const Region& region) { return region->start_key(); }
    static std::string_view Key(std::string_view key) { return key; }
    bool operator()(const auto& a, const auto& b) const { return Key(a) < Key(b); }
  };
  using Ranges = absl::btree_set<Region, ByStart>;
  struct alignas(64) Stripe {
    Mutex mutex;
    absl::flat_hash_map<uint64_t, Region> regions ABSL_GUARDED_BY(mutex);
  };

  Stripe& StripeOf(uint64_t id) const { return by_id_[ShardOf(RegionId(id), by_id_.size())]; }

  void InsertRange(const Region& region) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void EraseRange(const metapb::Region& region) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The first region that ends after `key`.
  Ranges::const_iterator Seek(std::string_view key) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool OverlapsLocked(std::string_view start, std::string_view end, RegionId except) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool MayClaimLocked(const metapb::Region& region) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void SetPhase(RegionId region, Transition transition) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Erase(RegionId region) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool InPhase(RegionId region, Phase phase) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable std::array<Stripe, 64> by_id_;  // An index of ranges_, whose writers also hold mutex_.
  mutable Mutex mutex_;
  Ranges ranges_ ABSL_GUARDED_BY(mutex_);
  std::map<StoreId, size_t> members_ ABSL_GUARDED_BY(mutex_);  // Of ranges_, counted by store.
  std::vector<Region> claims_ ABSL_GUARDED_BY(mutex_);
  std::vector<Region> cleanups_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<uint64_t, Transition> transitions_ ABSL_GUARDED_BY(mutex_);
  size_t uninitialized_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t destroying_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace tikv::server
