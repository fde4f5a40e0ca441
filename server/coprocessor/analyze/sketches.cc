#include "server/coprocessor/analyze/sketches.h"

#include <algorithm>
#include <bit>

namespace tikv::copr {

std::pair<uint64_t, uint64_t> Murmur3(std::string_view bytes) {
  constexpr uint64_t kFirst = 0x87c37b91114253d5;
  constexpr uint64_t kSecond = 0x4cf5ad432745937f;
  uint64_t a = 0;
  uint64_t b = 0;
  for (std::string_view rest = bytes;; rest.remove_prefix(16)) {
    // The last block is padded with zeros, which leave the state as it is.
    uint64_t block[2] = {};
    const bool whole = rest.copy(reinterpret_cast<char*>(block), 16) == 16;
    a ^= std::rotl(block[0] * kFirst, 31) * kSecond;
    if (whole) a = (std::rotl(a, 27) + b) * 5 + 0x52dce729;
    b ^= std::rotl(block[1] * kSecond, 33) * kFirst;
    if (!whole) break;
    b = (std::rotl(b, 31) + a) * 5 + 0x38495ab5;
  }
  const auto avalanche = [](uint64_t x) {
    x = (x ^ x >> 33) * 0xff51afd7ed558ccd;
    x = (x ^ x >> 33) * 0xc4ceb9fe1a85ec53;
    return x ^ x >> 33;
  };
  a = (a ^ bytes.size()) + (b ^ bytes.size());
  b = avalanche((b ^ bytes.size()) + a);
  a = avalanche(a) + b;
  return {a, a + b};
}

void FmSketch::Add(std::string_view value) {
  const uint64_t hash = Murmur3(value).first;
  if ((hash & mask_) != 0) return;
  hashes_.insert(hash);
  if (hashes_.size() <= max_hashes_) return;
  mask_ = mask_ << 1 | 1;
  std::erase_if(hashes_, [this](uint64_t kept) { return (kept & mask_) != 0; });
}

void FmSketch::Describe(tipb::FMSketch* out) const {
  out->set_mask(mask_);
  out->mutable_hashset()->Add(hashes_.begin(), hashes_.end());
  std::sort(out->mutable_hashset()->begin(), out->mutable_hashset()->end());
}

void CountMinSketch::Add(std::string_view value, int64_t count) {
  auto [position, stride] = Murmur3(value);
  for (size_t row = 0; row < counters_.size(); row += width_, position += stride) {
    uint32_t& counter = counters_[row + position % width_];
    counter = std::clamp<int64_t>(counter + count, 0, UINT32_MAX);
  }
}

void CountMinSketch::Describe(tipb::CMSketch* out) const {
  for (auto row = counters_.begin(); row != counters_.end(); row += width_) {
    out->add_rows()->mutable_counters()->Add(row, row + width_);
  }
}

void Histogram::Add(std::string_view value, int64_t count) {
  const auto last_is_full = [&] { return buckets_.empty() || buckets_.back().rows >= depth_; };
  while (buckets_.size() == max_buckets_ && last_is_full()) MergePairs();
  if (last_is_full()) buckets_.push_back({.lower = std::string(value)});
  Bucket& last = buckets_.back();
  last.upper = value;
  last.rows += count;
  last.rows_at_upper = count;
  ++last.distinct;
}

void Histogram::MergePairs() {
  std::vector<Bucket> merged;
  for (size_t i = 0; i < buckets_.size(); ++i) {
    Bucket& bucket = buckets_[i];
    if (i % 2 == 1) {
      Bucket& left = merged.back();
      bucket.lower = std::move(left.lower);
      bucket.rows += left.rows;
      bucket.distinct += left.distinct;
      merged.pop_back();
    }
    merged.push_back(std::move(bucket));
  }
  buckets_ = std::move(merged);
  depth_ *= 2;
}

void Histogram::Describe(bool with_distinct_counts, tipb::Histogram* out) const {
  int64_t rows = 0;
  int64_t distinct = 0;
  for (const Bucket& bucket : buckets_) {
    tipb::Bucket* described = out->add_buckets();
    described->set_count(rows += bucket.rows);
    described->set_lower_bound(bucket.lower);
    described->set_upper_bound(bucket.upper);
    described->set_repeats(bucket.rows_at_upper);
    described->set_ndv(with_distinct_counts ? bucket.distinct : 0);
    distinct += bucket.distinct;
  }
  out->set_ndv(distinct);
}

}  // namespace tikv::copr
