// ApplyTask: one replica's committed entries on their way to an apply worker and back.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "proto/eraftpb.pb.h"
#include "server/raftstore/apply/applier.h"

namespace tikv::server {

// What became of one entry, for whoever proposed it.
struct AppliedEntry {
  uint64_t term = 0;
  uint64_t index = 0;
  ApplyVerdict verdict = ApplyVerdict::kDone;
  std::string reason;  // When refused.
};

// A task carries all the state that applying needs, so any worker can run it.  A replica has at
// most one task in flight, which keeps its entries in order.
struct ApplyTask {
  Applier applier;  // Before the entries; afterwards, after those that were applied.
  // The worker stops after an entry that has an effect, or before one with tables, and leaves the
  // rest here.
  std::vector<eraftpb::Entry> entries;
  bool ahead_of_log = false;  // A quorum has them, but this store's log may not.

  // ---- results ----
  std::vector<AppliedEntry> applied;
  ApplyEffect effect;  // Of the last one.
  // After a split: the new regions that have a replica on this store.
  std::vector<RegionPtr> children;
};

}  // namespace tikv::server
