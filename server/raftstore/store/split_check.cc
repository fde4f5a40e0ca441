#include "server/raftstore/store/split_check.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <vector>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "lib/engine/engine.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

using engine::RangeEstimate;

// A few hundred evenly spread keys of a range, with the amount of data before each.
class KeySampler {
 public:
  explicit KeySampler(const RaftStoreConfig& config) : config_(config) {}

  // REQUIRES: keys in ascending order.
  void Add(std::string_view key, uint64_t bytes) {
    constexpr size_t kMaxSamples = 512;
    if (samples_.empty() || Weight(total_) >= samples_.back().weight_before + stride_) {
      samples_.push_back({std::string(key), Weight(total_)});
    }
    total_.bytes += bytes;
    ++total_.keys;
    if (samples_.size() < kMaxSamples) return;
    for (size_t i = 1; i < kMaxSamples / 2; ++i) samples_[i] = std::move(samples_[2 * i]);
    samples_.resize(kMaxSamples / 2);
    stride_ = Weight(total_) / (kMaxSamples / 2);
  }

  const RangeEstimate& total() const { return total_; }

  // The data key that has about `share` of the data before it.  REQUIRES: a key was added.
  const std::string& KeyAt(double share) const {
    const auto found =
        std::ranges::lower_bound(samples_, Weight(total_) * share, {}, &Sample::weight_before);
    return found == samples_.end() ? samples_.back().key : found->key;
  }

 private:
  struct Sample {
    std::string key;
    double weight_before;
  };

  // Bytes and keys both count, each relative to a full region.
  double Weight(const RangeEstimate& amount) const {
    const auto ratio = [](uint64_t part, uint64_t full) {
      return static_cast<double>(part) / static_cast<double>(std::max<uint64_t>(full, 1));
    };
    return ratio(amount.bytes, config_.region_split_bytes) +
           ratio(amount.keys, config_.region_split_keys);
  }

  const RaftStoreConfig& config_;
  RangeEstimate total_;
  std::vector<Sample> samples_;
  double stride_ = 0;
};

absl::StatusOr<RangeEstimate> EstimateRegion(const engine::KvEngine& engine,
                                             const KeyRange& range) {
  RangeEstimate total;
  for (const engine::Cf cf : engine::kDataCfs) {
    ASSIGN_OR_RETURN(const RangeEstimate part, engine.Estimate(cf, range.start, range.end));
    total.bytes += part.bytes;
    total.keys += part.keys;
  }
  return total;
}

// Feeds the live entries of all column families to the sampler, merged by key.
absl::Status SampleRegion(const engine::KvEngine& engine, const KeyRange& range,
                          KeySampler* sampler) {
  std::vector<std::unique_ptr<engine::Iterator>> families;
  for (const engine::Cf cf : engine::kDataCfs) {
    families.push_back(engine.NewIterator(
        cf, {.lower = range.start, .upper = range.end, .fill_cache = false, .keys_only = true}));
    families.back()->SeekToFirst();
  }
  for (;;) {
    engine::Iterator* first = nullptr;
    for (const auto& it : families) {
      if (it->Valid() && (first == nullptr || it->key() < first->key())) first = it.get();
    }
    if (first == nullptr) break;
    const size_t value_bytes = first->ApproximateValueSize();
    if (!first->Valid()) break;
    sampler->Add(first->key(), first->key().size() + value_bytes);
    first->Next();
  }
  for (const auto& it : families) RETURN_IF_ERROR(it->status());
  return absl::OkStatus();
}

// 1: leave it whole.
uint64_t PiecesFor(const RangeEstimate& size, const RaftStoreConfig& config, bool forced) {
  if (forced) return 2;
  if (size.bytes < config.region_max_bytes && size.keys < config.region_max_keys) return 1;
  const uint64_t pieces = std::max(size.bytes / std::max<uint64_t>(config.region_split_bytes, 1),
                                   size.keys / std::max<uint64_t>(config.region_split_keys, 1));
  return std::clamp<uint64_t>(pieces, 2, config.max_split_batch + 1);
}

std::vector<std::string> ChooseSplitKeys(const KeySampler& sampler, uint64_t pieces,
                                         const SplitCheckTask& task) {
  if (sampler.total().keys == 0) return {};
  std::vector<std::string> keys;
  std::string previous = std::max(task.start, SplitBoundary(sampler.KeyAt(0)));
  for (uint64_t i = 1; i < pieces; ++i) {
    std::string key =
        SplitBoundary(sampler.KeyAt(static_cast<double>(i) / static_cast<double>(pieces)));
    if (key <= previous) continue;
    previous = key;
    keys.push_back(std::move(key));
  }
  return keys;
}

// The first keys of up to `limit` TiDB tables that begin inside the region and have committed data
// in it.  Takes one seek per table.
std::vector<std::string> FindTableBorders(const engine::KvEngine& engine, const KeyRange& range,
                                          size_t limit) {
  constexpr size_t kTablePrefixBytes = 9;  // 't' and the table id.
  // With the data prefix, and the marker that the encoding inserts after eight bytes.
  constexpr size_t kStoredPrefixBytes = kTablePrefixBytes + 2;
  const std::string lower = std::max(range.start, DataKey("t"));
  const std::string upper = std::min(range.end, DataKey("u"));
  if (lower >= upper) return {};

  std::vector<std::string> borders;
  const auto it =
      engine.NewIterator(engine::Cf::kWrite, {.lower = lower, .upper = upper, .fill_cache = false});
  for (it->SeekToFirst(); it->Valid() && borders.size() < limit;) {
    std::string_view encoded = StripDataPrefix(it->key());
    const std::optional<std::string> key = DecodeMemcomparable(&encoded);
    if (!key.has_value() || key->size() < kTablePrefixBytes) {
      it->Next();
      continue;
    }
    std::string border = EncodeMemcomparable(key->substr(0, kTablePrefixBytes));
    if (DataKey(border) > range.start) borders.push_back(std::move(border));
    it->Seek(PrefixEnd(it->key().substr(0, kStoredPrefixBytes)));
  }
  return borders;
}

}  // namespace

std::string SplitBoundary(std::string_view data_key) {
  const std::string_view key = StripDataPrefix(data_key);
  std::string_view rest = key;
  constexpr size_t kTimestamp = 8;
  if (DecodeMemcomparable(&rest).has_value() && rest.size() == kTimestamp) {
    return std::string(key.substr(0, key.size() - kTimestamp));
  }
  return std::string(key);
}

SplitCheckResult RunSplitCheck(const engine::KvEngine& engine, const RaftStoreConfig& config,
                               const SplitCheckTask& task) {
  SplitCheckResult result{task.region, task.version, 0, 0, {}};
  const KeyRange range{DataKey(task.start), DataEndKey(task.end)};
  absl::StatusOr<RangeEstimate> size = EstimateRegion(engine, range);
  if (!size.ok()) return result;
  if (config.split_on_table && !task.forced) {
    result.split_keys = FindTableBorders(engine, range, config.max_split_batch);
  }
  // Estimates count overwritten and deleted entries too, such as every lock there ever was.
  if (result.split_keys.empty() && PiecesFor(*size, config, task.forced) > 1) {
    KeySampler sampler(config);
    if (!SampleRegion(engine, range, &sampler).ok()) return result;
    size = sampler.total();
    result.split_keys = ChooseSplitKeys(sampler, PiecesFor(*size, config, task.forced), task);
  }
  result.bytes = std::max<uint64_t>(size->bytes, 1);
  result.keys = size->keys;
  return result;
}

}  // namespace tikv::server
