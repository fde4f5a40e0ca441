#include "client/txn/write_buffer.h"

#include "client/txn/errors.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

// `written` to `written_end` are the buffer's entries of the range, in its direction.
template <class Iterator>
void MergeWrites(Iterator written, Iterator written_end, const ScanOptions& range,
                 std::vector<KeyValue> stored, size_t limit, std::vector<KeyValue>* out) {
  auto next = stored.begin();
  while (out->size() < limit && (written != written_end || next != stored.end())) {
    const bool stored_first =
        written == written_end ||
        (next != stored.end() &&
         (range.reverse ? next->first > written->first : next->first < written->first));
    if (stored_first) {
      out->push_back(std::move(*next++));
      continue;
    }
    const auto& [key, entry] = *written++;
    if (entry.write == WriteBuffer::Write::kNone) continue;
    if (next != stored.end() && next->first == key) ++next;
    if (entry.write == WriteBuffer::Write::kPut) {
      out->emplace_back(key, range.key_only ? std::string() : entry.value);
    }
  }
}

kvrpcpb::Op OpOf(const WriteBuffer::Entry& entry) {
  if (entry.write == WriteBuffer::Write::kNone) return kvrpcpb::Lock;
  if (entry.write == WriteBuffer::Write::kDelete) return kvrpcpb::Del;
  return entry.must_be_new ? kvrpcpb::Insert : kvrpcpb::Put;
}

}  // namespace

absl::Status WriteBuffer::Put(std::string_view key, std::string_view value) {
  return Set(key, Write::kPut, value).status();
}

absl::Status WriteBuffer::Insert(std::string_view key, std::string_view value) {
  const Entry* old = Find(key);
  const bool first_write = old == nullptr || old->write == Write::kNone;
  if (old != nullptr &&
      (first_write ? old->lock && old->lock->key_exists : old->write == Write::kPut)) {
    return KeyExists(key);
  }
  ASSIGN_OR_RETURN(Entry* const entry, Set(key, Write::kPut, value));
  entry->must_be_new |= first_write;
  has_inserts_ = true;
  return absl::OkStatus();
}

absl::Status WriteBuffer::Delete(std::string_view key) {
  return Set(key, Write::kDelete, {}).status();
}

absl::StatusOr<WriteBuffer::Entry*> WriteBuffer::Set(std::string_view key, Write write,
                                                     std::string_view value) {
  RETURN_IF_ERROR(CheckKey(key));
  if (value.size() > kMaxValueBytes) {
    return MakeError(TxnError::kTooLarge,
                     fmt::format("a value of {} bytes is too large", value.size()));
  }
  auto it = entries_.lower_bound(key);
  const bool is_new = it == entries_.end() || it->first != key;
  const uint64_t bytes = value.size() + (is_new ? bytes_ + key.size() + kEntryBytes
                                                : bytes_ - it->second.value.size());
  RETURN_IF_ERROR(CheckTotal(bytes));
  if (is_new) it = entries_.emplace_hint(it, key, Entry());
  bytes_ = bytes;
  it->second.write = write;
  std::string(value).swap(it->second.value);  // Assigning would keep a larger value's memory.
  return &it->second;
}

absl::Status WriteBuffer::CheckTotal(uint64_t bytes) const {
  if (bytes <= max_bytes_) return absl::OkStatus();
  return MakeError(TxnError::kTooLarge,
                   fmt::format("the transaction is too large: its writes exceed max_buffer_bytes "
                               "({}); split it, raise the limit or make it pipelined",
                               max_bytes_));
}

absl::Status WriteBuffer::CheckRoomFor(const std::vector<std::string>& keys) const {
  uint64_t bytes = bytes_;
  for (const std::string& key : keys) {
    if (Find(key) == nullptr) bytes += key.size() + kEntryBytes;
  }
  return CheckTotal(bytes);
}

void WriteBuffer::Lock(std::string_view key, std::optional<HeldLock> lock) {
  const auto [it, is_new] = entries_.try_emplace(std::string(key));
  if (is_new) bytes_ += key.size() + kEntryBytes;
  it->second.lock = lock;
}

const WriteBuffer::Entry* WriteBuffer::Find(std::string_view key) const {
  const auto it = entries_.find(key);
  return it == entries_.end() ? nullptr : &it->second;
}

void WriteBuffer::Overlay(const ScanOptions& range, std::vector<KeyValue> stored, size_t limit,
                          std::vector<KeyValue>* out) const {
  if (!range.end.empty() && range.start >= range.end) return;
  const auto first = entries_.lower_bound(range.start);
  const auto last = range.end.empty() ? entries_.end() : entries_.lower_bound(range.end);
  if (!range.reverse) return MergeWrites(first, last, range, std::move(stored), limit, out);
  MergeWrites(std::make_reverse_iterator(last), std::make_reverse_iterator(first), range,
              std::move(stored), limit, out);
}

absl::StatusOr<std::vector<std::string>> WriteBuffer::InsertsToCheck() const {
  std::vector<std::string> keys;
  if (!has_inserts_) return keys;
  for (const auto& [key, entry] : entries_) {
    if (!entry.must_be_new) continue;
    if (entry.lock && entry.lock->key_exists) return KeyExists(key);
    if (!entry.lock && entry.write == Write::kDelete) keys.push_back(key);
  }
  return keys;
}

std::vector<Mutation> WriteBuffer::TakeMutations(const KeyCodec& codec) {
  std::vector<Mutation> mutations;
  mutations.reserve(entries_.size());
  for (auto it = entries_.begin(); it != entries_.end(); it = entries_.erase(it)) {
    Entry& entry = it->second;
    mutations.push_back({OpOf(entry), codec.Key(it->first), std::move(entry.value), entry.lock});
  }
  bytes_ = 0;
  has_inserts_ = false;
  return mutations;
}

}  // namespace tikv::client
