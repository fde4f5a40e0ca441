// SpanMap: how far each part of a watched range is complete.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/range_set.h"

namespace tikv::client {

// All rows of `range` that commit at or below `resolved_ts` have been received.
struct Span {
  KeyRange range;
  uint64_t resolved_ts = 0;

  bool operator==(const Span&) const = default;
};

// Every key of the range is in exactly one span.  A span is either unclaimed, and kept here, or
// claimed, and kept by its subscription until that gives it back.  Pure; not thread-safe.
class SpanMap {
 public:
  // REQUIRES: the range is not empty.
  explicit SpanMap(Span whole);

  // The lowest of all spans.  It never falls.
  uint64_t resolved_ts() const { return spans_at_.begin()->first; }
  bool all_claimed() const { return unclaimed_.empty(); }
  // The smallest range with all unclaimed keys at or after `from`, if there are any.
  std::optional<KeyRange> Unclaimed(const std::string& from) const;

  // Takes the unclaimed keys of `range`.  Neighbours are joined, at the lower of their timestamps.
  std::vector<Span> Claim(const KeyRange& range);
  // These two take claimed spans.  Advance returns false, and does nothing, unless `ts` is higher.
  bool Advance(Span* span, uint64_t ts);
  void Release(Span span);

 private:
  using Spans = std::map<std::string, Span>;  // By start.
  Spans::const_iterator FirstEndingAfter(const std::string& key) const;
  void Uncount(uint64_t ts);

  Spans unclaimed_;
  std::map<uint64_t, size_t> spans_at_;  // How many spans of either kind have each timestamp.
};

}  // namespace tikv::client
