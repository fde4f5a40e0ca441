// How RawStorage reads out of a granted view.
#include "server/codec/keys.h"
#include "server/storage/raw/raw_storage.h"

namespace tikv::server {
namespace {

// A stored range cut to what the iterator needs; keys as the region holds them.
struct StoredRange {
  std::string lower;
  std::string upper;
  bool empty = false;
};

StoredRange StoredRangeOf(const RawCodec& codec, const RawRange& range, bool reverse) {
  StoredRange out{codec.Bound(reverse ? range.end : range.start),
                  codec.Bound(reverse ? range.start : range.end)};
  out.empty = !out.upper.empty() && out.lower >= out.upper;
  return out;
}

}  // namespace

RawGetResult RawStorage::GetFrom(const RegionView& view, engine::Cf cf, std::string_view key,
                                 ReadTurn* turn) const {
  RawGetResult result;
  if (!view.Contains(key)) return {view.KeyNotInRegion(key)};
  engine::PinnedValue stored;
  const absl::StatusOr<bool> found = view.Get(cf, key, &stored, turn->options);
  if (!found.ok()) {
    result.error = turn->options.cache_only && absl::IsUnavailable(found.status())
                       ? StorageError::CacheMiss()
                       : StorageError::Engine(found.status());
    return result;
  }
  if (!*found) return result;
  const absl::StatusOr<RawValue> value = codec_.Decode(stored.view());
  if (!value.ok()) return {StorageError::Engine(value.status())};
  const uint64_t now = codec_.ttl_enabled() ? NowSeconds() : 0;
  if (!value->VisibleAt(now)) return result;
  result.found = true;
  result.value = value->value;
  reads_->CountRead(view, turn, 1, key.size() + value->value.size());
  if (value->expires_at != 0) result.ttl_seconds = value->expires_at - now;
  return result;
}

StorageError RawStorage::ScanInto(const RegionView& view, engine::Cf cf, const RawRange& range,
                                  const RawScanOptions& options, ReadTurn* turn, size_t* bytes,
                                  EncodedPairs* pairs) const {
  const StoredRange stored = StoredRangeOf(codec_, range, options.reverse);
  if (RegionError e = view.CheckScan(stored.lower, stored.upper, options.reverse)) return e;
  if (stored.empty || options.limit == 0) return {};
  const std::unique_ptr<engine::Iterator> it =
      view.NewKeyIterator(cf, stored.lower, stored.upper, turn->options);
  const bool needs_values =
      !options.key_only || codec_.ttl_enabled();  // They say when they expire.
  const uint64_t now = NowSeconds();
  const size_t before = *bytes;
  uint32_t taken = 0;
  size_t visited = 0, expired = 0;
  std::string decoded;
  for (options.reverse ? it->SeekToLast() : it->SeekToFirst(); it->Valid();
       options.reverse ? it->Prev() : it->Next()) {
    if (turn->options.cache_only && ++visited > limits_.max_inline_visits) {
      return StorageError::CacheMiss();
    }
    if (needs_values && !it->LoadValue()) break;
    const std::string_view stored_value = needs_values ? it->value() : std::string_view();
    if (RegionError e = reads_->MayGoOn(turn, stored_value.size())) return e;
    const absl::StatusOr<RawValue> value = codec_.Decode(stored_value);
    if (!value.ok()) return StorageError::Engine(value.status());
    if (!value->VisibleAt(now)) {
      ++expired;
      continue;
    }
    const auto key = codec_.UserKey(StripDataPrefix(it->key()), &decoded);
    if (!key.has_value()) continue;  // Not a raw key: transactions share V2's key space.
    *bytes += key->size() + (options.key_only ? 0 : value->value.size()) + kPairOverhead;
    if (*bytes > limits_.max_result_bytes) {
      return StorageError::ResultTooLarge(limits_.max_result_bytes);
    }
    pairs->Add(*key, options.key_only ? std::string_view() : value->value);
    if (++taken == 1) pairs->Expect(pairs->size() + options.limit);
    if (taken == options.limit) break;
  }
  it->NoteExpired(expired);
  if (turn->options.cache_only && absl::IsUnavailable(it->status()))
    return StorageError::CacheMiss();
  if (!it->status().ok()) return StorageError::Engine(it->status());
  reads_->CountRead(view, turn, taken, *bytes - before - taken * kPairOverhead);
  return {};
}

RawDigestResult RawStorage::DigestOf(const RegionView& view, const std::vector<RawRange>& ranges,
                                     ReadTurn* turn) const {
  RawDigestResult result;
  std::string decoded;
  const uint64_t now = NowSeconds();
  for (const RawRange& range : ranges) {
    const StoredRange stored = StoredRangeOf(codec_, range, false);
    if (result.error = view.CheckScan(stored.lower, stored.upper, false); result.error)
      return result;
    const std::unique_ptr<engine::Iterator> it =
        view.NewIterator(engine::Cf::kDefault, stored.lower, stored.upper, turn->options);
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      if (result.error = reads_->MayGoOn(turn, it->value().size()); result.error) return result;
      const absl::StatusOr<RawValue> value = codec_.Decode(it->value());
      if (!value.ok()) {
        result.error = StorageError::Engine(value.status());
        return result;
      }
      const auto key = codec_.UserKey(StripDataPrefix(it->key()), &decoded);
      if (value->VisibleAt(now) && key.has_value()) result.digest.Add(*key, value->value);
    }
    if (!it->status().ok()) {
      result.error = StorageError::Engine(it->status());
      return result;
    }
  }
  return result;
}

}  // namespace tikv::server
