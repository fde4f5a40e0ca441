// KeyRange: a range of keys, and the steps of a walk through its regions.
#pragma once

#include <algorithm>
#include <compare>
#include <string>
#include <string_view>

namespace tikv {

// The keys from `start` up to but not including `end`.  An empty `end` means no bound.
//
// Every walk over regions keeps the range that is left.  It finds the region at the near end,
// visits the part Within that region, and then Skips that part.  After a failure it looks the
// region up again, so splits and merges make it neither miss nor repeat a key.
struct KeyRange {
  std::string start;
  std::string end;

  bool empty() const { return !end.empty() && start >= end; }
  bool Contains(std::string_view key) const { return key >= start && (end.empty() || key < end); }

  KeyRange Within(const KeyRange& other) const {
    const bool ends_first = other.end.empty() || (!end.empty() && end <= other.end);
    return {std::max(start, other.start), ends_first ? end : other.end};
  }
  // Drops `part`, the first one in the walk's direction.  False if nothing else was left.
  bool Skip(const KeyRange& part, bool reverse = false) {
    if (reverse ? part.start <= start : part.end == end) return false;
    reverse ? end = part.start : start = part.end;
    return true;
  }

  auto operator<=>(const KeyRange&) const = default;
};

}  // namespace tikv
