// RegionRegistry: the routing table, its copy on the local disk, and the regions' load.
#pragma once

#include <atomic>
#include <memory>
#include <shared_mutex>
#include <string>
#include <vector>

#include "pd/cluster/id_sequence.h"
#include "pd/cluster/region_cache.h"
#include "pd/core/merge_history.h"

namespace tikv::pd {

// Thread-safe.  Lookups take only the routing lock, which writers hold while they store one
// region, or a few saved ones.
// Invariants: a region is never replaced by an older one, and those in the MergeHistory stay gone,
// until ForgetRolledBack.
class RegionRegistry {
 public:
  // What a region of sane size never exceeds; bounds what one message can make us keep.
  static constexpr int kMaxPeers = 256;
  static constexpr uint32_t kMaxSplits = 10'000;  // Of one region at a time.

  static bool IsWellFormed(const metapb::Region& region);

  // Without a `cache`, a new leader knows no region until stores report.
  RegionRegistry(Leadership* leader, IdSequence* ids, RegionCache* cache)
      : leader_(leader), ids_(ids), cache_(cache) {}

  const RegionCache* cache() const { return cache_; }
  // Whether region heartbeats should wait.  They would take the CPU from loading, which makes
  // regions routable several times faster.
  bool DefersHeartbeats() const {
    const int64_t until_ms = defer_until_ms_;
    return until_ms != 0 && leader_->NowMs() < until_ms;
  }
  // Runs f(const RegionTable&), which may look regions up by key or id, scan them, and ask for
  // size() and Covered().
  template <class F>
  auto Lookup(F f) const {
    const std::shared_lock routing(routing_mu_);
    return f(regions_);
  }
  // As RegionTable::Scan, but lets heartbeats through after every page.  The regions of a long scan
  // are in order and do not overlap, but are not all of one moment.
  std::vector<RegionPtr> Scan(std::string_view start, std::string_view end, int64_t limit) const;

  // One entry per new region.  NotFound, or InvalidArgument "invalid region epoch, ...".
  void AllocateSplitIds(const metapb::Region& region, uint32_t count,
                        Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done);
  // A store has applied a split.  See RegionTable::PutSplit.
  void ReportSplit(const std::vector<metapb::Region>& parts);
  void Drop(RegionId id) { Drop(leader_->Lock(), id); }
  void DropAll();

  const RegionTable& table(const LockedState&) const { return regions_; }
  const HotStatistics& hot(const LockedState&) const { return hot_; }
  const bool& loading(const LockedState&) const { return loading_; }
  const bool& prepared(const LockedState&) const { return prepared_; }
  // FailedPrecondition "region is stale: ..." unless Put may take it.
  absl::Status CheckFresh(const LockedState&, const RegionInfo& region) const;
  RegionTable::Change Put(const LockedState& state, std::shared_ptr<RegionInfo> region,
                          int64_t now_ms);
  void PutFirst(const LockedState&, const metapb::Region& region);
  void Drop(const LockedState&, RegionId id);
  // After a rollback, which may have undone any split, merge or election.
  void ForgetRolledBack(const LockedState& state, MetaOps* ops);
  void NoteLoad(const LockedState&, const pdpb::StoreStats& stats) {
    hot_.OnStoreHeartbeat(stats, regions_);
  }
  void RefreshCounts(const LockedState& state);
  void UpdatePrepared(const LockedState& state);

  // Starts over with an empty table.  `loading` lasts until FinishLoad or TakeAll.
  // REQUIRES: the stores are loaded.
  void BeginLoad(const LockedState& state, MergeHistory merges);
  // `total`: how many saved regions there are, as far as known.
  void AddSaved(const LockedState&, std::vector<std::shared_ptr<RegionInfo>> saved, size_t total);
  // `first_region` is the bootstrap's, which stands in if nothing else covers its range.
  void FinishLoad(const LockedState&, const std::string& first_region);
  // Empties the table.  Free the result outside the lock.
  RegionTable TakeAll(const LockedState&);

 private:
  absl::Status CheckSplit(const metapb::Region& region, uint32_t count) const;
  void RecordMerges(const LockedState& state, const RegionInfo& target,
                    const std::vector<RegionPtr>& replaced);

  Leadership* const leader_;
  IdSequence* const ids_;
  RegionCache* const cache_;
  std::atomic<int64_t> defer_until_ms_{0};  // 0 unless loading.
  // Changing which regions the table holds, or any of them, takes the cluster's lock and then this
  // one.  Either is enough for a lookup.
  mutable std::shared_mutex routing_mu_;
  RegionTable regions_;
  MergeHistory merges_;
  HotStatistics hot_;
  bool loading_ = false;
  bool prepared_ = false;
  int64_t last_first_report_ms_ = 0;  // When a region last reported for the first time.
};

}  // namespace tikv::pd
