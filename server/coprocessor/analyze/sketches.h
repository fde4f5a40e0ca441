// Summaries of a stream of values, in the forms that TiDB merges across regions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "proto/tipb.pb.h"

namespace tikv::copr {

// MurmurHash3_x64_128 with seed 0.  TiDB looks values up in the sketches with the same function.
std::pair<uint64_t, uint64_t> Murmur3(std::string_view bytes);

// Flajolet-Martin: estimates the number of distinct values from the hashes that end in enough
// zeros.
class FmSketch {
 public:
  static constexpr size_t kBytesPerHash = 48;

  explicit FmSketch(size_t max_hashes) : max_hashes_(max_hashes) {}
  void Add(std::string_view value);
  size_t size() const { return hashes_.size(); }
  void Describe(tipb::FMSketch* out) const;

 private:
  size_t max_hashes_;
  uint64_t mask_ = 0;
  std::unordered_set<uint64_t> hashes_;
};

// Count-min: estimates how often a value occurs.
class CountMinSketch {
 public:
  // REQUIRES: width > 0.
  CountMinSketch(size_t depth, size_t width) : width_(width), counters_(depth * width) {}
  // A negative count takes back what was added.
  void Add(std::string_view value, int64_t count);
  void Describe(tipb::CMSketch* out) const;

 private:
  size_t width_;
  std::vector<uint32_t> counters_;
};

// Buckets of about equal depth over sorted values.  All occurrences of a value are in one bucket.
class Histogram {
 public:
  // REQUIRES: max_buckets > 0.
  explicit Histogram(size_t max_buckets) : max_buckets_(max_buckets) {}
  // REQUIRES: `value` sorts after those before it.
  void Add(std::string_view value, int64_t count);
  size_t size() const { return buckets_.size(); }
  void Describe(bool with_distinct_counts, tipb::Histogram* out) const;

 private:
  struct Bucket {
    std::string lower;
    std::string upper;
    int64_t rows = 0;
    int64_t rows_at_upper = 0;
    int64_t distinct = 0;
  };

  void MergePairs();

  size_t max_buckets_;
  int64_t depth_ = 1;
  std::vector<Bucket> buckets_;
};

}  // namespace tikv::copr
