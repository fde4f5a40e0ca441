// Checksums of data, as BR computes them.  Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "lib/base/range_set.h"

namespace tikv::client {

// Of a set of pairs.  Sums wrap around, so one may also stand for a difference.
struct Checksum {
  uint64_t crc64xor = 0;
  uint64_t keys = 0;
  uint64_t bytes = 0;

  // Takes a backup::File or a backup::TableMeta.
  static Checksum Of(const auto& message) {
    return {message.crc64xor(), message.total_kvs(), message.total_bytes()};
  }
  static Checksum OfPair(std::string_view key, std::string_view value);
  Checksum& operator+=(const Checksum& more);
  Checksum operator-() const { return {crc64xor, -keys, -bytes}; }
  std::string Text() const;
  bool operator==(const Checksum&) const = default;
};

// Checksums by key range, so that a change to one range need not be followed by a read of all data.
// Segments are disjoint, and there is no data between them.
class ChecksumMap {
 public:
  struct Segment {
    std::string end;
    Checksum sum;
  };

  // By their start keys.
  const std::map<std::string, Segment>& segments() const { return segments_; }

  // `range` and the segments that overlap it become one segment.
  void Add(KeyRange range, Checksum sum);
  void Add(const ChecksumMap& more);
  // Removes the segments that overlap `ranges`.  Returns their keys together with `ranges`.
  RangeSet Remove(const RangeSet& ranges);
  // Joins small neighbors until at most `limit` segments are left.  REQUIRES: limit > 1.
  void Coarsen(size_t limit);

  Checksum Total() const;
  // Ignores the segments that overlap `except`.
  bool Matches(const ChecksumMap& other, const RangeSet& except) const;

 private:
  using Iterator = std::map<std::string, Segment>::iterator;
  std::pair<Iterator, Iterator> Overlapping(const KeyRange& range);

  std::map<std::string, Segment> segments_;
};

}  // namespace tikv::client
