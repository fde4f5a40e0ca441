#include "backup/repository/checksum.h"

#include <fmt/format.h>
#include <lzma.h>

#include <algorithm>

#include "lib/base/check.h"

namespace tikv::client {

Checksum Checksum::OfPair(std::string_view key, std::string_view value) {
  uint64_t crc = 0;
  for (const std::string_view part : {key, value})
    crc = lzma_crc64(reinterpret_cast<const uint8_t*>(part.data()), part.size(), crc);
  return {crc, 1, key.size() + value.size()};
}

Checksum& Checksum::operator+=(const Checksum& more) {
  crc64xor ^= more.crc64xor;
  keys += more.keys;
  bytes += more.bytes;
  return *this;
}

std::string Checksum::Text() const {
  return fmt::format("{} keys, {} bytes, CRC {:016x}", keys, bytes, crc64xor);
}

std::pair<ChecksumMap::Iterator, ChecksumMap::Iterator> ChecksumMap::Overlapping(
    const KeyRange& range) {
  auto first = segments_.upper_bound(range.start);
  if (first != segments_.begin() && RangeSet::Before(range.start, std::prev(first)->second.end))
    --first;
  return {first, range.end.empty() ? segments_.end() : segments_.lower_bound(range.end)};
}

void ChecksumMap::Add(KeyRange range, Checksum sum) {
  if (!RangeSet::Before(range.start, range.end)) range = {};  // The total must stay right.
  const auto [first, last] = Overlapping(range);
  for (auto it = first; it != last; ++it) {
    range.start = std::min(range.start, it->first);
    if (RangeSet::EndsBefore(range.end, it->second.end)) range.end = it->second.end;
    sum += it->second.sum;
  }
  segments_.erase(first, last);
  segments_[std::move(range.start)] = {std::move(range.end), sum};
}

void ChecksumMap::Add(const ChecksumMap& more) {
  for (const auto& [start, segment] : more.segments_) Add({start, segment.end}, segment.sum);
}

RangeSet ChecksumMap::Remove(const RangeSet& ranges) {
  RangeSet removed = ranges;
  for (const auto& [start, end] : ranges.ranges()) {
    const auto [first, last] = Overlapping({start, end});
    for (auto it = first; it != last; ++it) removed.Add({it->first, it->second.end});
    segments_.erase(first, last);
  }
  return removed;
}

void ChecksumMap::Coarsen(size_t limit) {
  CHECK_GT(limit, 1U);
  if (segments_.size() <= limit) return;
  // Afterwards, any two neighbors exceed this together.
  const uint64_t max_bytes = Total().bytes / (limit / 2);
  for (auto it = segments_.begin(), next = std::next(it); next != segments_.end();) {
    if (it->second.sum.bytes + next->second.sum.bytes > max_bytes) {
      it = next++;
      continue;
    }
    it->second.end = std::move(next->second.end);
    it->second.sum += next->second.sum;
    next = segments_.erase(next);
  }
}

Checksum ChecksumMap::Total() const {
  Checksum total;
  for (const auto& [start, segment] : segments_) total += segment.sum;
  return total;
}

bool ChecksumMap::Matches(const ChecksumMap& other, const RangeSet& except) const {
  ChecksumMap difference = *this;
  for (const auto& [start, segment] : other.segments_)
    difference.Add({start, segment.end}, -segment.sum);
  difference.Remove(except);
  return difference.Total() == Checksum();
}

}  // namespace tikv::client
