// The regions that were most recently merged away.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "pd/core/region.h"

namespace tikv::pd {

// RegionTable refuses a late heartbeat of a merge's source only while it holds the target, which a
// new PD leader may not.  This history is small enough for the replicated metadata store, where its
// owner persists it as a ring of kSlots records.  Not thread-safe.
class MergeHistory {
 public:
  static constexpr uint64_t kSlots = 4'096;

  // Replaces the earlier record in its slot.
  struct Record {
    uint64_t slot = 0;
    std::string value;
  };

  // Forgets the oldest merge if the ring is full.  REQUIRES: `target` covers `source`.
  Record Add(const RegionInfo& source, const RegionInfo& target);
  // Takes the values of persisted records, in any order.  Ignores one that is cut off.
  void Load(std::string_view value);
  // Whether `region` describes a source as it was before its merge.
  bool Outdates(const RegionInfo& region) const;

 private:
  // An id alone would not do.  To a PD that has missed heartbeats, a region that has moved on to
  // other keys looks as if it had been merged away.
  struct Loss {
    std::string key;       // The source has lost this key ...
    uint64_t version = 0;  // ... to a region of this version.
  };

  std::map<RegionId, Loss> losses_;
  std::map<uint64_t, RegionId> sources_;  // By sequence number.
};

}  // namespace tikv::pd
