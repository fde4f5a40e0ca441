// FixedBounds: keys at which PD splits regions, and across which it never merges them.
#pragma once

#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tikv::pd {

// Keys are in the form of region bounds.  One that is added twice stays until it is removed twice.
class FixedBounds {
 public:
  void Add(std::string key) { keys_.insert(std::move(key)); }
  // REQUIRES: Contains(key).
  void Remove(std::string_view key) { keys_.erase(keys_.find(key)); }

  bool Contains(std::string_view key) const { return keys_.contains(key); }
  // The first `limit` that lie strictly inside (start, end); "" is no end.
  std::vector<std::string> Inside(std::string_view start, std::string_view end,
                                  size_t limit) const {
    std::vector<std::string> out;
    for (auto it = keys_.upper_bound(start); it != keys_.end(); it = keys_.upper_bound(*it)) {
      if (out.size() == limit || (!end.empty() && *it >= end)) break;
      out.push_back(*it);
    }
    return out;
  }

 private:
  std::multiset<std::string, std::less<>> keys_;
};

}  // namespace tikv::pd
