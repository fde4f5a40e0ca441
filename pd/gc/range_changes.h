// Keeps the stores' records of imports and range deletions (protocol/range_change.h) few,
// whether or not anybody makes backups.  The stores limit the size of each.
#pragma once

#include <cstdint>
#include <vector>

#include "pd/meta/meta_store.h"

namespace tikv::pd {

class Cluster;

inline constexpr size_t kMaxRangeChanges = 1000;

// Drops the records that ended before `safe_point`.  If more than kMaxRangeChanges remain, replaces
// old ones of one kind and with nearby keys by records that cover them.  Each transaction is safe
// on its own, and does nothing if one of its records has changed.  Pure.
std::vector<meta::Txn> TrimRangeChanges(const meta::RangeResult& records, uint64_t safe_point);

// Does that every few seconds while this member leads.  Runs on the cluster's executor, which is
// stopped before the trimmer is destroyed.
class RangeChangeTrimmer : public meta::LeaderListener {
 public:
  // Add it to the metadata store's leader listeners.
  explicit RangeChangeTrimmer(Cluster* cluster) : cluster_(cluster) {}

  void OnBecomeLeader(uint64_t term) override { Schedule(term); }
  void OnLoseLeadership(uint64_t) override {}  // The next pass notices.

 private:
  void Schedule(uint64_t term);
  void Trim(uint64_t term);

  Cluster* const cluster_;
};

}  // namespace tikv::pd
