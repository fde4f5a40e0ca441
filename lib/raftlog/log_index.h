// What is where: every group in memory, and for each segment the groups that still need it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "lib/raftlog/format.h"
#include "lib/raftlog/group.h"

namespace tikv::raftlog {

// All groups.  Totals and the lists of each segment follow every change, so only Ids and FindGap
// visit all groups.  Not thread-safe, except that const methods may run side by side.
class LogIndex {
 public:
  enum class Mode {
    kReplay,  // Tolerates groups whose front is missing; FindGap tells at the end.
    kLive,    // CHECKs that entries are contiguous.
  };

  LogIndex() = default;
  LogIndex(LogIndex&&) = default;
  LogIndex& operator=(LogIndex&&) = default;

  // Applies a record (header and payload) that stands at `offset` of `segment`.  False when its
  // payload is malformed.
  bool Apply(std::string_view record, uint32_t segment, uint64_t offset, Mode mode);

  const Group* Find(GroupId group) const;
  std::vector<GroupId> Ids() const;  // In no particular order.
  uint64_t group_count() const { return groups_.size(); }
  uint64_t entry_count() const { return entry_count_; }
  // The first group that misses entries between its truncation point and its first entry.
  std::optional<GroupId> FindGap() const;

  // The oldest segment that some group needs; UINT32_MAX when there is none.
  uint32_t OldestNeeded() const;
  // The cost (see Pin) of rewriting all that pins `segment`.
  uint64_t CostToFree(uint32_t segment) const;
  // Groups that pin `segment`, until the cost of rewriting them reaches `max_cost`.
  struct Pinning {
    std::vector<GroupId> by_entries;
    std::vector<GroupId> by_metadata_only;
    uint64_t cost = 0;
  };
  Pinning GroupsPinning(uint32_t segment, uint64_t max_cost) const;

  // Where a scan for old entries goes on.
  struct Cursor {
    uint32_t segment = 0;
    size_t remaining = SIZE_MAX;  // Of that segment's groups.
  };
  // Adds up to `limit` groups with entries before `segment` to `out`, each with the last such
  // entry.  False when the scan is complete.  If the index changes between two calls, a group may
  // be added twice, but none is missed.
  bool ScanEntriesBefore(uint32_t segment, size_t limit, Cursor* cursor,
                         std::vector<std::pair<GroupId, uint64_t>>* out) const;

 private:
  class Applier;
  enum Part { kEntries, kMetadata, kParts };
  using Pins = std::array<Pin, kParts>;

  struct Slot {
    Group group;
    std::array<uint32_t, kParts> position = {};  // In PinList::nodes.
  };
  using Node = std::pair<const GroupId, Slot>;
  // The groups that pin one segment with one of their parts.  Never empty.
  struct PinList {
    std::vector<Node*> nodes;
    uint64_t cost = 0;
  };

  void Repin(Node* node, Part part, const Pin& from, const Pin& to);

  std::unordered_map<GroupId, Slot> groups_;
  std::array<std::map<uint32_t, PinList>, kParts> pins_;  // By segment.
  uint64_t entry_count_ = 0;
};

}  // namespace tikv::raftlog
