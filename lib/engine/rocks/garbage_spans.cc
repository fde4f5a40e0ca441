#include "lib/engine/rocks/garbage_spans.h"

#include <algorithm>
#include <optional>

#include "lib/base/bytes.h"
#include "lib/engine/rocks/iterator.h"

namespace tikv::engine {
namespace {

constexpr char kGarbageProperty[] = "tikv.garbage", kExpiryProperty[] = "tikv.expiry";

void EncodeSpan(const GarbageSpan& span, std::string* out) {
  out->push_back(static_cast<char>(span.kind));
  PutLengthPrefixed(out, span.range.start);
  PutLengthPrefixed(out, span.range.end);
  for (const uint64_t number : {span.entries, span.bytes, span.expires_at}) PutVarint(out, number);
}

std::optional<GarbageSpan> DecodeSpan(std::string_view* in) {
  GarbageSpan span{.kind = static_cast<GarbageSpan::Kind>(in->front())};
  in->remove_prefix(1);
  for (std::string* key : {&span.range.start, &span.range.end}) {
    const auto bytes = GetLengthPrefixed(in);
    if (!bytes) return std::nullopt;
    *key = *bytes;
  }
  for (uint64_t* number : {&span.entries, &span.bytes, &span.expires_at}) {
    const std::optional<uint64_t> value = GetVarint(in);
    if (!value) return std::nullopt;
    *number = *value;
  }
  return span;
}

// Groups the point entries of one kind into spans.  Short spans are dropped but for the first few,
// so the property stays a small fraction of its file.
class SpanBuilder {
 public:
  SpanBuilder(GarbageSpan::Kind kind, uint64_t max_entries, std::string* out)
      : max_entries_(max_entries), out_(out), span_{.kind = kind} {}

  void Add(std::string_view key, uint64_t bytes, uint64_t expires_at) {
    if (span_.entries == 0) span_.range.start = key;
    span_.range.end = key;
    span_.bytes += bytes;
    if (expires_at != 0) expiries_.emplace_back(expires_at, bytes);
    gap_ = 0;
    if (++span_.entries == max_entries_) Close();
  }

  // For an entry of another kind.
  void Skip() {
    if (++gap_ == kMaxGap) Close();
  }

  void Close() {
    if (span_.entries == 0) return;
    if (span_.entries >= kShortSpan || span_.bytes >= kShortSpanBytes ||
        ++short_spans_ <= kMaxShortSpans) {
      span_.expires_at = WhenAQuarterHasExpired();
      span_.range.end.push_back('\0');
      EncodeSpan(span_, out_);
    }
    span_.entries = span_.bytes = 0;
    expiries_.clear();
  }

 private:
  uint64_t WhenAQuarterHasExpired() {
    std::ranges::sort(expiries_);
    uint64_t expired = 0;
    for (const auto& [expires_at, bytes] : expiries_) {
      if ((expired += bytes) * 4 >= span_.bytes) return expires_at;
    }
    return 0;
  }

  static constexpr uint64_t kMaxGap = 16;
  static constexpr uint64_t kShortSpan = 64, kShortSpanBytes = 256 << 10;
  static constexpr uint64_t kMaxShortSpans = 4;

  const uint64_t max_entries_;
  std::string* const out_;
  GarbageSpan span_;
  std::vector<std::pair<uint64_t, uint64_t>> expiries_;  // Time and bytes.
  uint64_t gap_ = 0;
  uint64_t short_spans_ = 0;
};

class SpanCollector final : public rocksdb::TablePropertiesCollector {
 public:
  explicit SpanCollector(std::shared_ptr<const CompactionFilterFactory> filter)
      : filter_(std::move(filter)) {}

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber, uint64_t) override {
    if (type == rocksdb::kEntryRangeDeletion) {
      AddRangeTombstone(ToView(key), ToView(value));
    } else if (type == rocksdb::kEntryDelete) {
      tombstones_.Add(ToView(key), key.size(), 0);
    } else if (type == rocksdb::kEntryBlobIndex) {  // StaleBlobs finds out when it expires.
      tombstones_.Skip();
      expiring_.Skip();
    } else {
      AddValue(ToView(key), ToView(value));
    }
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    tombstones_.Close();
    expiring_.Close();
    if (range_) EncodeSpan(*range_, &encoded_);
    if (earliest_ != UINT64_MAX) PutVarint(&(*properties)[kExpiryProperty], earliest_);
    if (!encoded_.empty()) properties->emplace(kGarbageProperty, std::move(encoded_));
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return "tikv.SpanCollector"; }

 private:
  void AddValue(std::string_view key, std::string_view value) {
    tombstones_.Skip();
    const uint64_t expires_at = filter_ == nullptr ? 0 : filter_->ExpiresAt(key, value);
    if (expires_at != 0) earliest_ = std::min(earliest_, expires_at);
    expires_at == 0 ? expiring_.Skip() : expiring_.Add(key, key.size() + value.size(), expires_at);
  }

  // They come as ordered fragments; those that touch are joined again.
  void AddRangeTombstone(std::string_view begin, std::string_view end) {
    if (range_ && begin > range_->range.end) EncodeSpan(*std::exchange(range_, {}), &encoded_);
    if (!range_) range_ = {GarbageSpan::Kind::kRangeTombstones, {std::string(begin), ""}};
    if (end > range_->range.end) range_->range.end = end;
    ++range_->entries;
  }

  const std::shared_ptr<const CompactionFilterFactory> filter_;  // Null: nothing expires.
  std::string encoded_;
  uint64_t earliest_ = UINT64_MAX;
  // Tombstone spans are short because one stray key at the start of a span hides the rest of it.
  SpanBuilder tombstones_{GarbageSpan::Kind::kTombstones, 256, &encoded_};
  SpanBuilder expiring_{GarbageSpan::Kind::kExpiringValues, 4096, &encoded_};
  std::optional<GarbageSpan> range_;
};

}  // namespace

rocksdb::TablePropertiesCollector* NewSpanCollector(const FilterSwitch& filter) {
  return new SpanCollector(filter.Get());
}

std::vector<GarbageSpan> GarbageSpansOf(const rocksdb::TableProperties& properties) {
  const auto found = properties.user_collected_properties.find(kGarbageProperty);
  if (found == properties.user_collected_properties.end()) return {};
  std::vector<GarbageSpan> spans;
  for (std::string_view rest = found->second; !rest.empty();) {
    std::optional<GarbageSpan> span = DecodeSpan(&rest);
    if (!span) return {};
    spans.push_back(*std::move(span));
  }
  std::ranges::sort(
      spans, {}, [](const GarbageSpan& s) -> auto& { return s.range.start; });
  return spans;
}

uint64_t EarliestExpiryOf(const rocksdb::TableProperties& properties) {
  const auto found = properties.user_collected_properties.find(kExpiryProperty);
  if (found != properties.user_collected_properties.end()) {
    std::string_view encoded = found->second;
    return GetVarint(&encoded).value_or(0);
  }
  // A file of an older release shows at most that some value expires.
  const bool unknown =
      properties.property_collectors_names.find(kSpanCollectorFactory) == std::string::npos;
  const auto expires = [](const GarbageSpan& span) { return span.expires_at != 0; };
  return unknown || std::ranges::any_of(GarbageSpansOf(properties), expires) ? 0 : UINT64_MAX;
}

}  // namespace tikv::engine
