#include "server/port/region_view.h"

#include <absl/container/fixed_array.h>

#include "server/codec/keys.h"

namespace tikv::server {

bool RegionView::Contains(std::string_view key) const {
  return InRange(key, region_->start, region_->end);
}

RegionError RegionView::KeyNotInRegion(std::string_view key) const {
  return RegionError::KeyNotInRegion(key, region_->id, region_->start, region_->end);
}

RegionError RegionView::CheckScan(std::string_view lower, std::string_view upper,
                                  bool reverse) const {
  if (!reverse) return Contains(lower) ? RegionError() : KeyNotInRegion(lower);
  if (upper.empty() || upper == region_->end || Contains(upper)) return {};
  return KeyNotInRegion(upper);
}

absl::StatusOr<bool> RegionView::Get(engine::Cf cf, std::string_view key,
                                     engine::PinnedValue* value,
                                     const engine::ReadOptions& options) const {
  absl::FixedArray<char, 256> data_key(1 + key.size());  // Most keys need no allocation.
  data_key[0] = kDataPrefix;
  key.copy(data_key.data() + 1, key.size());
  return reader_->Get(cf, {data_key.data(), data_key.size()}, value, options);
}

std::unique_ptr<engine::Iterator> RegionView::NewIterator(
    engine::Cf cf, std::string_view lower, std::string_view upper, const engine::ReadOptions& read,
    const engine::SummaryFilter* needs_file) const {
  engine::IteratorOptions options = Bounded(lower, upper, read);
  options.needs_file = needs_file;
  return reader_->NewIterator(cf, std::move(options));
}

std::unique_ptr<engine::Iterator> RegionView::NewKeyIterator(
    engine::Cf cf, std::string_view lower, std::string_view upper,
    const engine::ReadOptions& read) const {
  engine::IteratorOptions options = Bounded(lower, upper, read);
  options.keys_only = true;
  return reader_->NewIterator(cf, std::move(options));
}

std::unique_ptr<engine::Iterator> RegionView::NewVersionIterator(
    std::string_view lower, std::string_view upper, const engine::ReadOptions& read) const {
  engine::IteratorOptions options = Bounded(lower, upper, read);
  options.within_prefix = true;
  return reader_->NewIterator(engine::Cf::kWrite, std::move(options));
}

engine::IteratorOptions RegionView::Bounded(std::string_view lower, std::string_view upper,
                                            const engine::ReadOptions& read) const {
  std::string_view end = region_->end;
  if (!upper.empty() && (end.empty() || upper < end)) end = upper;
  engine::IteratorOptions options;
  options.lower = DataKey(std::max(lower, std::string_view(region_->start)));
  options.upper = DataEndKey(end);
  options.fill_cache = read.fill_cache;
  options.cache_only = read.cache_only;
  return options;
}

}  // namespace tikv::server
