// Decides which regions the checker looks at, and when.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "pd/schedule/checker.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// Finds the regions that need an operator, at a cost per tick that does not depend on the number
// of regions.  It has three sources, in this order:
//
//  1. Requests: regions that somebody asked for, each checked once.
//  2. Suspects: regions that are known to need repair.  They stay until they are well.
//  3. The sweep over all keys, which finds the rest, such as replicas that could be spread better.
//     It keeps the configured pace while it finds work or after Hurry, and otherwise crawls.
//
// Not thread-safe.
class Patrol {
 public:
  static constexpr size_t kMaxRequests = 65'536;

  // Checks one region and starts its operator.  Returns whether the region needed one.
  using Check = std::function<bool(const RegionPtr&)>;

  // Makes the region a suspect if it needs repair, and clears it if not.
  void Notice(const ClusterView& view, const RegionInfo& region);
  // Makes suspects of the regions on stores that have gone down or offline since the last call,
  // and of those that stores report as damaged.
  void NoticeStores(const ClusterView& view);
  // Has the regions in [start, end) checked soon, as far as kMaxRequests allows.
  void Request(const RegionTable& regions, std::string_view start, std::string_view end);
  // The same for the region that holds `key`, unless it starts there.
  void RequestSplitAt(const RegionTable& regions, std::string_view key);
  // Something has changed that may concern any region: sweeps them all at the configured pace.
  void Hurry() { hurried_sweeps_ = sweep_key_.empty() ? 1 : 2; }
  // The same when regions may have come to break their placement rules.
  void Recheck() {
    Hurry();
    unchecked_sweeps_ = hurried_sweeps_;
  }
  // The region no longer exists.
  void Forget(RegionId region);

  // Does one tick's work.  `check` must use `checker`.  If a sweep has ended, returns how many
  // milliseconds it took.
  std::optional<int64_t> Run(const ClusterView& view, const RegionChecker& checker, int64_t tick_ms,
                             const Check& check);

  size_t suspects() const { return suspects_.size(); }
  // Whether the sweep has seen every region since the last Recheck.
  bool checked_all() const { return unchecked_sweeps_ == 0; }
  // The suspects that broke a placement rule when they were last seen, and those of them that had
  // too few and too many replicas.
  const RegionIdSet& violating() const { return violating_; }
  const RegionIdSet& missing_peers() const { return missing_peers_; }
  const RegionIdSet& extra_peers() const { return extra_peers_; }
  // Those with fewer voters than their rules ask for, wherever these are.
  const RegionIdSet& missing_voters() const { return missing_voters_; }

 private:
  class Budget;

  void CheckRequests(const ClusterView& view, const Budget& budget, const Check& check);
  void CheckSuspects(const ClusterView& view, const Budget& budget, const Check& check);
  // Returns whether it has reached the end of the key space.
  bool SweepBatch(const ClusterView& view, const Budget& budget, const Check& check);

  std::deque<RegionId> requests_;
  RegionIdSet suspects_, violating_, missing_peers_, extra_peers_, missing_voters_;
  std::set<StoreId> failed_stores_;  // Their regions have been made suspects.
  std::string sweep_key_;
  int64_t sweep_began_ms_ = 0, next_batch_ms_ = 0;
  int hurried_sweeps_ = 1;    // Including the current one.
  int unchecked_sweeps_ = 1;  // Likewise.
};

}  // namespace tikv::pd
