#include "lib/engine/rocks/size_marks.h"

#include <string>
#include <vector>

#include "lib/base/bytes.h"

namespace tikv::engine {
namespace {

constexpr char kSizesProperty[] = "tikv.sizes";

class SizeMarker final : public rocksdb::TablePropertiesCollector {
 public:
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber, uint64_t) override {
    if (type == rocksdb::kEntryRangeDeletion) return rocksdb::Status::OK();  // Out of order.
    total_.bytes += key.size() + value.size();
    if (type != rocksdb::kEntryDelete) ++total_.keys;
    // Properties stay in memory, so long keys get fewer marks.
    if (marks_.empty() || total_.bytes - marks_.back().total.bytes >= stride_ + 256 * key.size())
      Mark(key);
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    if (marks_.size() < 2) return rocksdb::Status::OK();
    std::string& encoded = (*properties)[kSizesProperty];
    for (const auto& [key, total] : marks_) {
      PutLengthPrefixed(&encoded, key);
      PutVarint(&encoded, total.bytes);
      PutVarint(&encoded, total.keys);
    }
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return "tikv.SizeMarker"; }

 private:
  struct SizeMark {
    std::string key;
    RangeEstimate total;
  };

  void Mark(const rocksdb::Slice& key) {
    constexpr uint64_t kMaxMarks = 128, kMaxStride = 4 << 20;
    marks_.push_back({key.ToString(), total_});
    if (marks_.size() < kMaxMarks || stride_ >= kMaxStride) return;
    stride_ *= 2;
    for (SizeMark& mark : std::exchange(marks_, {})) {
      if (marks_.empty() || mark.total.bytes - marks_.back().total.bytes >= stride_)
        marks_.push_back(std::move(mark));
    }
  }

  std::vector<SizeMark> marks_;
  RangeEstimate total_;
  uint64_t stride_ = 32 << 10;
};

void AddRun(const RangeEstimate& from, const RangeEstimate& to, RangeEstimate* sum) {
  sum->bytes += to.bytes - std::min(from.bytes, to.bytes);
  sum->keys += to.keys - std::min(from.keys, to.keys);
}

}  // namespace

rocksdb::TablePropertiesCollector* NewSizeMarker() { return new SizeMarker(); }

RangeEstimate ContentsOf(const rocksdb::TableProperties& table) {
  constexpr uint64_t kTrailerBytes = 8;  // Sequence number and type.
  return {.bytes = table.raw_key_size + table.raw_value_size - kTrailerBytes * table.num_entries,
          .keys = table.num_entries - table.num_deletions};
}

SizeBounds BoundsOf(const rocksdb::TableProperties& table, std::string_view begin,
                    std::string_view end) {
  const auto found = table.user_collected_properties.find(kSizesProperty);
  std::string_view rest, previous;
  if (found != table.user_collected_properties.end()) rest = found->second;
  SizeBounds bounds;
  RangeEstimate before;
  while (previous < end) {
    const auto key = GetLengthPrefixed(&rest);
    const auto bytes = GetVarint(&rest), keys = GetVarint(&rest);
    if (!key || !bytes || !keys) {
      AddRun(before, ContentsOf(table), &bounds.most);
      break;
    }
    const RangeEstimate upto{*bytes, *keys};
    if (*key >= begin) AddRun(before, upto, &bounds.most);
    if (previous >= begin && *key < end) AddRun(before, upto, &bounds.least);
    previous = *key;
    before = upto;
  }
  return bounds;
}

}  // namespace tikv::engine
