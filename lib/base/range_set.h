// RangeSet: a set of keys, made of ranges.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/key_range.h"

namespace tikv {

// Not thread-safe.
class RangeSet {
 public:
  static bool Before(const std::string& key, const std::string& end) {
    return end.empty() || key < end;
  }
  static bool EndsBefore(const std::string& a, const std::string& b) {
    return !a.empty() && Before(a, b);
  }

  static RangeSet All() { return RangeSet(KeyRange()); }
  RangeSet() = default;
  explicit RangeSet(const KeyRange& initial) { ends_[initial.start] = initial.end; }

  bool empty() const { return ends_.empty(); }
  // The end of each range, by its start.
  const std::map<std::string, std::string>& ranges() const { return ends_; }

  // False for an empty range.
  bool Contains(const KeyRange& range) const {
    auto it = ends_.upper_bound(range.start);
    return Before(range.start, range.end) && it != ends_.begin() &&
           !EndsBefore((--it)->second, range.end);
  }

  // Returns the parts that it had, ascending.
  std::vector<KeyRange> Remove(const KeyRange& range) {
    std::vector<KeyRange> removed;
    if (!Before(range.start, range.end)) return removed;
    auto it = ends_.upper_bound(range.start);
    if (it != ends_.begin() && Before(range.start, std::prev(it)->second)) --it;
    while (it != ends_.end() && Before(it->first, range.end)) {
      KeyRange part{it->first, it->second};
      it = ends_.erase(it);
      if (part.start < range.start)
        ends_.emplace(std::exchange(part.start, range.start), range.start);
      if (EndsBefore(range.end, part.end))
        ends_.emplace(range.end, std::exchange(part.end, range.end));
      removed.push_back(std::move(part));
    }
    return removed;
  }

  // Joins it with the ranges that it overlaps or touches.
  void Add(KeyRange range) {
    if (!Before(range.start, range.end)) return;
    Remove(range);
    if (!range.end.empty()) {
      if (auto next = ends_.extract(range.end)) range.end = std::move(next.mapped());
    }
    const auto after = ends_.lower_bound(range.start);
    if (after != ends_.begin() && std::prev(after)->second == range.start)
      range.start = std::prev(after)->first;
    ends_[range.start] = std::move(range.end);
  }

  RangeSet Without(const RangeSet& other) const {
    RangeSet left = *this;
    for (const auto& [start, end] : other.ends_) left.Remove({start, end});
    return left;
  }
  RangeSet Intersection(const RangeSet& other) const { return Without(Without(other)); }

 private:
  std::map<std::string, std::string> ends_;
};

}  // namespace tikv
