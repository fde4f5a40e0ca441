#include "server/coprocessor/range_scanner.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"

namespace tikv::copr {
namespace {

using server::KeySpan;
using server::TxnKey;

// A batch ends at about a millisecond of work.  A step is one key of a scan.
constexpr size_t kMaxBatchBytes = 1 << 20;
constexpr size_t kMaxBatchSteps = 4096;
constexpr size_t kStepsPerSeek = 16;

// TiDB ends such a range by adding one to the key, with a carry.
bool HoldsOneKey(const ScanRange& range) {
  const std::optional<TableKey> row = TableKey::Parse(range.start, 'r');
  const std::optional<TableKey> entry = TableKey::Parse(range.start, 'i');
  const bool whole_key = row ? row->rest.size() == 8 : entry && !entry->rest.empty();
  if (!whole_key || range.start.size() != range.end.size()) return false;
  std::string next = PrefixEnd(range.start);
  next.resize(range.start.size());
  return next == range.end;
}

}  // namespace

RangeScanner::RangeScanner(Source source, ScanOptions options)
    : source_(std::move(source)), options_(options) {}

std::span<const Record> RangeScanner::Next(size_t max_rows) {
  CHECK(!stopped());
  records_.clear();
  memory_.Reset();
  max_rows_ = max_rows;
  batch_bytes_ = batch_steps_ = 0;
  reader_is_shared_ = false;  // A reader limits the bytes that it gives out in all.
  while (!stopped() && !full()) {
    options_.single_keys&& HoldsOneKey(range()) ? ReadSingleKey() : ReadPartOfRange();
    if (!reader_->failed()) continue;
    failure_ = reader_->TakeFailure();
    records_.clear();
  }
  rows_ += records_.size();
  bytes_ += batch_bytes_;
  return records_;
}

std::string RangeScanner::position() const {
  CHECK(!stopped());
  if (border_) return *border_;
  return std::string(options_.reverse ? range().end : range().start);
}

const ScanRange& RangeScanner::range() const {
  return source_.ranges[options_.reverse ? source_.ranges.size() - 1 - next_range_ : next_range_];
}

bool RangeScanner::full() const {
  return records_.size() >= max_rows_ || batch_bytes_ >= kMaxBatchBytes ||
         batch_steps_ >= kMaxBatchSteps;
}

void RangeScanner::OpenReader(KeySpan span) {
  cursor_.reset();
  read_.reset();
  reader_.emplace(source_.view, std::move(span), source_.reads, source_.turn);
  read_.emplace(
      &*reader_, *source_.context,
      server::SnapshotOptions{
          .ts = source_.ts, .need_commit_ts = options_.needs_commit_ts, .known = source_.known});
}

void RangeScanner::ReadSingleKey() {
  if (!std::exchange(reader_is_shared_, true)) OpenReader(source_.span);
  Take(read_->Get(TxnKey(range().start)));
  batch_steps_ += kStepsPerSeek;
  ++versions_seen_;
  ++next_range_;
}

void RangeScanner::ReadPartOfRange() {
  KeySpan window = KeySpan::OfPlain(range().start, range().end);
  if (border_) (options_.reverse ? window.upper : window.lower) = EncodeMemcomparable(*border_);
  if (!border_ || !cursor_) {
    reader_is_shared_ = false;
    OpenReader(window);
    cursor_.emplace(&*reader_, window, source_.turn->options, source_.ts, options_.reverse);
  }
  batch_steps_ += kStepsPerSeek;

  const size_t first_record = records_.size();
  const size_t bytes_before = batch_bytes_;
  border_ = ReadVersions();
  source_.reads->CountRead(*source_.view, source_.turn, records_.size() - first_record,
                           batch_bytes_ - bytes_before);
  if (border_) (options_.reverse ? window.lower : window.upper) = EncodeMemcomparable(*border_);
  ApplyLocks(std::move(window), first_record);
  if (!border_) ++next_range_;
}

// Returns the border that it has reached, or nullopt at the end of the range.
std::optional<std::string> RangeScanner::ReadVersions() {
  const bool newest_only = source_.context->isolation_level() == kvrpcpb::RCCheckTS;
  const uint64_t seen_before = cursor_->versions_seen();
  std::optional<std::string> border;
  while (!border && cursor_->Next()) {
    ++batch_steps_;
    if (newest_only && cursor_->has_newer_version()) {
      Take(read_->Get(TxnKey(cursor_->key())));
    } else if (cursor_->exists()) {
      Add(cursor_->key(), options_.keys_only ? "" : cursor_->value(), cursor_->commit_ts());
    }
    if (full() || conflict_) border = Past(cursor_->key());
  }
  versions_seen_ += cursor_->versions_seen() - seen_before;
  return border;
}

// Merges the locked keys of the window into its records.  If that fills the batch, the window ends
// early and the cursor starts again from there.
void RangeScanner::ApplyLocks(KeySpan window, size_t first_record) {
  server::MvccReader locks(source_.view, std::move(window), source_.reads, source_.turn);
  server::KeyCursor locked(&locks, engine::Cf::kLock, options_.reverse);
  if (locked.key() == nullptr) return reader_->Fail(locks.TakeFailure());

  const std::vector<Record> committed(records_.begin() + first_record, records_.end());
  records_.resize(first_record);
  auto next = committed.begin();
  const auto end_window_at = [&](std::string_view key) {
    border_ = Past(key);
    cursor_.reset();
  };
  for (size_t keys = 1; next != committed.end() || locked.key() != nullptr; ++keys) {
    if (locked.key() == nullptr ||
        (next != committed.end() && Before(next->key, locked.key()->plain))) {
      records_.push_back(*next++);
      const bool more = next != committed.end() || locked.key() != nullptr;
      if (more && records_.size() >= max_rows_) return end_window_at(records_.back().key);
      continue;
    }
    const TxnKey& key = *locked.key();
    if (next != committed.end() && next->key == key.plain) ++next;
    Take(read_->Get(key));
    batch_steps_ += kStepsPerSeek;
    if (conflict_ || records_.size() >= max_rows_ || batch_bytes_ >= 2 * kMaxBatchBytes ||
        keys >= kMaxBatchSteps) {
      return end_window_at(key.plain);
    }
    locked.Next();
  }
  reader_->Fail(locks.TakeFailure());
}

void RangeScanner::Take(std::optional<kvrpcpb::KvPair> pair) {
  if (!pair) return;
  if (pair->has_error()) {
    conflict_ = std::move(*pair->mutable_error());
  } else {
    Add(pair->key(), pair->value(), pair->commit_ts());
  }
}

void RangeScanner::Add(std::string_view key, std::string_view value, uint64_t commit_ts) {
  // Field by field, since a Record built on the stack is read back before its stores complete.
  Record& record = records_.emplace_back();
  record.key = memory_.Copy(key);
  if (!value.empty()) record.value = memory_.Copy(value);
  record.commit_ts = commit_ts;
  batch_bytes_ += key.size() + value.size();
}

std::string RangeScanner::Past(std::string_view key) const {
  std::string border(key);
  if (!options_.reverse) border.push_back('\0');
  return border;
}

}  // namespace tikv::copr
