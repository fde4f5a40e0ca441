#include "lib/raftlog/group.h"

#include <algorithm>
#include <string>

#include "lib/base/bytes.h"
#include "lib/base/check.h"

namespace tikv::raftlog {
namespace {

// Up to this many entries, as idle groups have, get no spare capacity.
constexpr size_t kFewEntries = 4;

}  // namespace

PackedValues::Value PackedValues::TakeFront(std::string_view* packed) {
  const auto segment = GetVarint(packed);
  const auto key_size = GetVarint(packed);
  const auto size = GetVarint(packed);
  CHECK(segment && key_size && size && *key_size + *size <= packed->size());
  const Value value{.key = packed->substr(0, *key_size),
                    .bytes = packed->substr(*key_size, *size),
                    .segment = static_cast<uint32_t>(*segment)};
  packed->remove_prefix(*key_size + *size);
  return value;
}

std::optional<std::string_view> PackedValues::Find(std::string_view key) const {
  for (std::string_view rest = packed(); !rest.empty();) {
    if (const Value value = TakeFront(&rest); value.key == key) return value.bytes;
  }
  return std::nullopt;
}

void PackedValues::Put(const Value& value) {
  Erase(value.key);
  std::string head;
  PutVarint(&head, value.segment);
  PutVarint(&head, value.key.size());
  PutVarint(&head, value.bytes.size());
  for (const std::string_view part : {std::string_view(head), value.key, value.bytes}) {
    packed_.insert(packed_.end(), part.begin(), part.end());
  }
}

void PackedValues::Erase(std::string_view key) {
  for (std::string_view rest = packed(); !rest.empty();) {
    const char* const begin = rest.data();
    if (TakeFront(&rest).key != key) continue;
    packed_.erase(begin, rest.data());
    return;
  }
}

void PackedValues::ForEach(absl::FunctionRef<void(const Value&)> visit) const {
  for (std::string_view rest = packed(); !rest.empty();) visit(TakeFront(&rest));
}

void Group::Append(uint64_t index, const EntryRef& ref) {
  if (!CanAppend(index)) {  // Replay only: a front that we have not seen.
    DropFront(entry_count());
    first_ = index;
  }
  DropBack(entry_count() - (index - first_));  // An existing entry goes, with all after it.
  // Group::LastBefore and Group::EntriesPin rely on it.
  CHECK(entry_count() == 0 || entries_.back().segment <= ref.segment);
  if (entries_.size() < kFewEntries) entries_.reserve(entries_.size() + 1);
  entries_.push_back(ref);
  entry_bytes_ += ref.size;
}

void Group::DropBack(size_t count) {
  CHECK_LE(count, entry_count());
  for (; count > 0; --count) {
    entry_bytes_ -= entries_.back().size;
    entries_.pop_back();
  }
}

void Group::DropFront(size_t count) {
  CHECK_LE(count, entry_count());
  first_ += count;
  for (; count > 0; --count) entry_bytes_ -= entries_[head_++].size;
  if (head_ < entry_count() && entry_count() > kFewEntries) return;
  // A new vector, because the group may now stay idle for good.
  entries_ = std::vector(entries_.begin() + static_cast<ptrdiff_t>(head_), entries_.end());
  head_ = 0;
}

void Group::Compact(uint64_t index, uint64_t term, uint32_t segment) {
  if (index < truncated_index_) return;
  if (index == truncated_index_ && truncated_segment_ != 0) {
    truncated_segment_ = segment;  // Said once more, so that the older record may go.
    return;
  }
  truncated_index_ = index;
  truncated_term_ = term;
  truncated_segment_ = segment;
  if (index + 1 < first_) return;  // Replay only.
  DropFront(index >= last_index() ? entry_count() : index + 1 - first_);
  first_ = index + 1;
}

void Group::SetHardState(const HardState& state, uint32_t segment) {
  hard_state_ = state;
  hard_state_segment_ = segment;
}

void Group::Put(std::string_view key, std::string_view value, uint32_t segment) {
  values_.Put({.key = key, .bytes = value, .segment = segment});
}

uint64_t Group::LastBefore(uint32_t segment) const {
  const auto begin = entries_.begin() + static_cast<ptrdiff_t>(head_);
  const auto end = std::partition_point(
      begin, entries_.end(), [segment](const EntryRef& ref) { return ref.segment < segment; });
  return end == begin ? 0 : first_ + static_cast<uint64_t>(end - begin) - 1;
}

Pin Group::EntriesPin() const {
  if (entry_count() == 0) return {};
  return {.segment = entries_[head_].segment, .cost = entry_bytes_ + entry_count() * kItemCost};
}

Pin Group::MetadataPin() const {
  Pin pin{.cost = kItemCost};
  const auto consider = [&pin](uint32_t segment) {
    if (segment != 0 && (pin.segment == 0 || segment < pin.segment)) pin.segment = segment;
  };
  consider(hard_state_segment_);
  consider(truncated_segment_);
  values_.ForEach([&](const PackedValues::Value& value) {
    consider(value.segment);
    pin.cost += kItemCost + value.key.size() + value.bytes.size();
  });
  return pin.segment == 0 ? Pin() : pin;
}

void Group::RestateMetadata(GroupId id, LogBatch* batch) const {
  if (truncated_segment_ != 0) batch->CompactTo(id, truncated_index_, truncated_term_);
  if (hard_state_segment_ != 0) batch->SetHardState(id, hard_state_);
  values_.ForEach(
      [&](const PackedValues::Value& value) { batch->Put(id, value.key, value.bytes); });
}

}  // namespace tikv::raftlog
