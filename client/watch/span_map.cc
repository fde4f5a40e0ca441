#include "client/watch/span_map.h"

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::client {

SpanMap::SpanMap(Span whole) : spans_at_{{whole.resolved_ts, 1}} {
  CHECK(RangeSet::Before(whole.range.start, whole.range.end));
  Release(std::move(whole));
}

SpanMap::Spans::const_iterator SpanMap::FirstEndingAfter(const std::string& key) const {
  const auto it = unclaimed_.upper_bound(key);
  const bool inside =
      it != unclaimed_.begin() && RangeSet::Before(key, std::prev(it)->second.range.end);
  return inside ? std::prev(it) : it;
}

std::optional<KeyRange> SpanMap::Unclaimed(const std::string& from) const {
  const auto first = FirstEndingAfter(from);
  if (first == unclaimed_.end()) return std::nullopt;
  return KeyRange{std::max(from, first->first), unclaimed_.rbegin()->second.range.end};
}

std::vector<Span> SpanMap::Claim(const KeyRange& range) {
  std::vector<Span> claimed;
  if (!RangeSet::Before(range.start, range.end)) return claimed;
  auto it = FirstEndingAfter(range.start);
  while (it != unclaimed_.end() && RangeSet::Before(it->first, range.end)) {
    Span span = std::move(unclaimed_.extract(it++).mapped());
    const auto leave = [&](KeyRange rest) {
      ++spans_at_[span.resolved_ts];
      Release({std::move(rest), span.resolved_ts});
    };
    if (span.range.start < range.start) {
      leave({std::exchange(span.range.start, range.start), range.start});
    }
    if (RangeSet::EndsBefore(range.end, span.range.end)) {
      leave({range.end, std::exchange(span.range.end, range.end)});
    }
    if (claimed.empty() || claimed.back().range.end != span.range.start) {
      claimed.push_back(std::move(span));
      continue;
    }
    Span& joined = claimed.back();
    Uncount(std::max(joined.resolved_ts, span.resolved_ts));
    joined.resolved_ts = std::min(joined.resolved_ts, span.resolved_ts);
    joined.range.end = std::move(span.range.end);
  }
  return claimed;
}

bool SpanMap::Advance(Span* span, uint64_t ts) {
  if (ts <= span->resolved_ts) return false;
  ++spans_at_[ts];
  Uncount(std::exchange(span->resolved_ts, ts));
  return true;
}

void SpanMap::Release(Span span) {
  std::string start = span.range.start;
  const bool is_new = unclaimed_.emplace(std::move(start), std::move(span)).second;
  CHECK(is_new);
}

void SpanMap::Uncount(uint64_t ts) {
  const auto it = spans_at_.find(ts);
  CHECK(it != spans_at_.end());
  if (--it->second == 0) spans_at_.erase(it);
}

}  // namespace tikv::client
