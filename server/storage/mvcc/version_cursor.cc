#include "server/storage/mvcc/version_cursor.h"

#include <bit>
#include <cstring>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

// After so many steps within one key, a seek is cheaper.
constexpr int kStepsBeforeSeeking = 8;
// Shorter runs of deleted keys are not worth a report.
constexpr uint64_t kLongRun = 256;

uint64_t TimestampAtEnd(std::string_view key) {
  uint64_t inverted = 0;
  std::memcpy(&inverted, key.data() + key.size() - kTimestampBytes, kTimestampBytes);
  return ~std::byteswap(inverted);
}

// Decodes exactly one memcomparable key into `out`, which has room for it.  Returns its size.
std::optional<size_t> DecodeWholeKey(std::string_view encoded, char* out) {
  for (size_t at = 0, size = 0; at + 9 <= encoded.size(); at += 9, size += 8) {
    std::memcpy(out + size, encoded.data() + at, 8);
    const size_t padding = 0xff - static_cast<uint8_t>(encoded[at + 8]);
    if (padding == 0) continue;
    if (padding > 8 || at + 9 != encoded.size()) break;
    uint64_t group = 0;
    std::memcpy(&group, out + size, 8);
    if (group >> (64 - 8 * padding) != 0) break;
    return size + 8 - padding;
  }
  return std::nullopt;
}

// Returns whether the key exists.  Cheap if it is just ahead in that direction.
bool MoveTo(engine::Iterator* it, std::string_view target, bool reverse) {
  for (int step = 0; step < kStepsBeforeSeeking && it->Valid(); ++step) {
    const int order = it->key().compare(target);
    if (order == 0) return true;
    if ((order > 0) != reverse) break;
    if (reverse) {
      it->Prev();
    } else if (!it->TryNext()) {
      break;
    }
  }
  reverse ? it->SeekForPrev(target) : it->Seek(target);
  return it->Valid() && it->key() == target;
}

}  // namespace

VersionCursor::VersionCursor(MvccReader* reader, KeySpan span, engine::ReadOptions options,
                             uint64_t ts, bool reverse)
    : reader_(reader),
      span_(std::move(span)),
      options_(options),
      ts_(ts),
      reverse_(reverse),
      writes_(reader->view().NewIterator(engine::Cf::kWrite, span_.lower, span_.upper, options)) {}

bool VersionCursor::Next() {
  if (!std::exchange(started_, true)) {
    reverse_ ? writes_->SeekToLast() : writes_->SeekToFirst();
    Load();
  } else if (!reverse_) {
    LeaveKeyForward();
  }
  // Raw clients of API V1 may have written other keys here.
  for (; valid_ && !EnterKey(); Load()) {
    if (!reader_->Spend(0)) return false;
    reverse_ ? writes_->Prev() : writes_->Next();
  }
  if (!valid_) return false;
  commit_ts_ = 0;
  has_newer_version_ = false;
  reverse_ ? ReadBackward() : ReadForward();
  if (exists() || has_newer_version_) {
    deleted_in_a_row_ = 0;
  } else if (++deleted_in_a_row_ % kLongRun == 0) {
    reader_->CountSkipped(kLongRun);
  }
  return !reader_->failed();
}

std::string_view VersionCursor::value() {
  return write_.short_value ? *write_.short_value : LongValue();
}

bool VersionCursor::Load() {
  valid_ = writes_->Valid();
  if (valid_) {
    entry_ = writes_->key();
    ++versions_seen_;
  } else {
    reader_->Check(writes_->status());
  }
  return valid_;
}

bool VersionCursor::EnterKey() {
  if (entry_.size() <= 1 + kTimestampBytes) return false;
  prefix_size_ = entry_.size() - kTimestampBytes;
  if (prefix_.size() < prefix_size_) {
    prefix_.resize(prefix_size_);
    plain_.resize(prefix_size_);
  }
  std::memcpy(prefix_.data(), entry_.data(), prefix_size_);
  const std::optional<size_t> size =
      DecodeWholeKey(entry_.substr(1, prefix_size_ - 1), plain_.data());
  plain_size_ = size.value_or(0);
  return size.has_value();
}

void VersionCursor::LeaveKeyForward() {
  for (int step = 0; std::exchange(at_visible_version_, false) || InKey(); ++step) {
    // GC leaves a tombstone for each version, until a compaction.
    if (step == kStepsBeforeSeeking || !writes_->TryNext())
      writes_->Seek(DataKey(TxnKey(key()).End()));
    Load();
  }
}

// Newest first: the first change that is old enough decides.  The iterator stays on it.
void VersionCursor::ReadForward() {
  for (int step = 0; step < kStepsBeforeSeeking && AtVersion(); ++step) {
    const uint64_t commit_ts = TimestampAtEnd(entry_);
    if (commit_ts <= ts_) {
      at_visible_version_ = TakeChange(commit_ts);
      if (at_visible_version_) return;
      break;
    }
    has_newer_version_ = true;
    writes_->Next();
    if (!Load() || !InKey()) return;
  }
  ReadBySeeking();
}

// Oldest first: the last change that is old enough decides.  The iterator leaves the key.
void VersionCursor::ReadBackward() {
  bool plain_history = true;
  for (int step = 0; InKey(); ++step) {
    const bool seek = step == kStepsBeforeSeeking;
    if (seek || !AtVersion()) {
      plain_history = false;
    } else if (const uint64_t commit_ts = TimestampAtEnd(entry_); commit_ts > ts_) {
      has_newer_version_ = true;
    } else if (!TakeChange(commit_ts)) {
      plain_history = false;
    } else if (write_.short_value) {
      write_.short_value = value_copy_.assign(*write_.short_value);
    }
    seek ? writes_->SeekForPrev(prefix()) : writes_->Prev();
    Load();
  }
  if (!plain_history) ReadBySeeking();
}

bool VersionCursor::TakeChange(uint64_t commit_ts) {
  if (!write_.ReadChange(writes_->value())) return false;
  commit_ts_ = write_.type == RecordType::kPut ? commit_ts : 0;
  return true;
}

// For keys with many versions, or with lock and rollback records.
void VersionCursor::ReadBySeeking() {
  const TxnKey txn_key(key());
  const std::optional<Version> newest = reader_->Newest(txn_key);
  has_newer_version_ = newest && newest->commit_ts > ts_;
  std::optional<Version> put = reader_->Visible(txn_key, ts_);
  commit_ts_ = put ? put->commit_ts : 0;
  if (!put) return;
  write_.start_ts = put->start_ts;
  write_.short_value.reset();
  if (put->short_value) write_.short_value = value_copy_ = *std::move(put->short_value);
}

std::string_view VersionCursor::LongValue() {
  value_copy_.assign(prefix());
  AppendTimestamp(&value_copy_, write_.start_ts);
  const std::string_view target = value_copy_;
  if (values_ == nullptr) {
    values_ =
        reader_->view().NewKeyIterator(engine::Cf::kDefault, span_.lower, span_.upper, options_);
  }
  if (MoveTo(values_.get(), target, reverse_) && values_->LoadValue()) return values_->value();
  absl::Status status = values_->status();
  status.Update(DataLoss("DefaultNotFound: key {} has no value for start_ts {}", Hex(key()),
                         write_.start_ts));
  reader_->Check(status);
  return {};
}

}  // namespace tikv::server
