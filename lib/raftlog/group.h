// One Raft group in memory, with its entries as places in segment files.  A store has 100,000 of
// these, so the layout is compact.
#pragma once

#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "lib/raftlog/raft_log.h"

namespace tikv::raftlog {

// 24 bytes per entry of the log.
struct EntryRef {
  uint64_t term = 0;
  uint32_t segment = 0;
  uint32_t offset = 0;  // Of the data, in the file.
  uint32_t size = 0;
  uint32_t checksum = 0;
};

// A group's few key-value pairs, each with the segment that holds it, packed into one array.  One
// short pair needs no allocation.  Every operation is linear.  Not thread-safe.
class PackedValues {
 public:
  // The views live until the next change.
  struct Value {
    std::string_view key;
    std::string_view bytes;
    uint32_t segment = 0;
  };

  std::optional<std::string_view> Find(std::string_view key) const;
  void Put(const Value& value);
  void Erase(std::string_view key);
  void ForEach(absl::FunctionRef<void(const Value&)> visit) const;

 private:
  std::string_view packed() const { return {packed_.data(), packed_.size()}; }
  static Value TakeFront(std::string_view* packed);

  // For each pair: varint segment, varint key size, varint value size, key, value.
  absl::InlinedVector<char, 24> packed_;
};

// What rewriting an item costs besides its bytes: its encoding, and the time to index it.
inline constexpr uint64_t kItemCost = 64;

// A part of a group that keeps a segment from being retired.
struct Pin {
  uint32_t segment = 0;  // The oldest that holds some of it; 0: the group has no such part.
  uint64_t cost = 0;     // Of rewriting all of it: its bytes, and a fixed amount for each item.
  friend bool operator==(const Pin&, const Pin&) = default;
};

// One group.  Entries are [first, last], contiguous.  In a running log first is the truncated
// index + 1; while segments are replayed it may be more, because the front of the group went with
// an older segment and an image of the group is still to come (see LogIndex::FindGap).
// Not thread-safe.
class Group {
 public:
  uint64_t first_index() const { return first_; }
  uint64_t last_index() const { return first_ + entry_count() - 1; }
  size_t entry_count() const { return entries_.size() - head_; }
  // REQUIRES: first_index() <= index <= last_index().
  const EntryRef& entry(uint64_t index) const { return entries_[head_ + (index - first_)]; }
  bool has_gap() const { return entry_count() > 0 && first_ != truncated_index_ + 1; }
  bool CanAppend(uint64_t index) const { return index >= first_ && index <= last_index() + 1; }
  // The last entry that stands before `segment`; 0: none does.
  uint64_t LastBefore(uint32_t segment) const;

  const HardState& hard_state() const { return hard_state_; }
  uint64_t truncated_index() const { return truncated_index_; }
  uint64_t truncated_term() const { return truncated_term_; }
  const PackedValues& values() const { return values_; }

  // The items of format.md; `segment` is where the item stands.
  void Append(uint64_t index, const EntryRef& ref);
  void Compact(uint64_t index, uint64_t term, uint32_t segment);
  void SetHardState(const HardState& state, uint32_t segment);
  void Put(std::string_view key, std::string_view value, uint32_t segment);
  void Delete(std::string_view key) { values_.Erase(key); }

  Pin EntriesPin() const;
  // Metadata is all but the entries: the truncation point, the hard state and the values.
  Pin MetadataPin() const;
  // Adds items that restate the metadata, so that the older ones are no longer needed.
  void RestateMetadata(GroupId id, LogBatch* batch) const;

 private:
  void DropFront(size_t count);
  void DropBack(size_t count);

  HardState hard_state_;
  uint64_t truncated_index_ = 0;
  uint64_t truncated_term_ = 0;
  uint32_t hard_state_segment_ = 0;  // 0: never set.
  uint32_t truncated_segment_ = 0;   // 0: never set.
  PackedValues values_;

  std::vector<EntryRef> entries_;  // From head_ on; what is before waits to be erased in bulk.
  size_t head_ = 0;
  uint64_t first_ = 1;
  uint64_t entry_bytes_ = 0;  // The sum of the entries' sizes.
};

}  // namespace tikv::raftlog
