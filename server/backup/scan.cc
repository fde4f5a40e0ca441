#include "server/backup/scan.h"

#include <algorithm>

#include "lib/base/boundaries.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/write_view.h"
#include "server/storage/mvcc/txn_values.h"
#include "server/storage/mvcc/version_summary.h"

namespace tikv::server {
namespace {

using engine::Cf;

// A backup reads everything once, and would push the working set out of the cache.
constexpr engine::ReadOptions kUncached{.fill_cache = false};
// So many steps cost about as much as a seek.
constexpr int kStepsBeforeSeek = 16;

// nullopt unless it is an encoded key followed by `suffix_bytes`.
std::optional<std::string> PlainKey(std::string_view data_key, size_t suffix_bytes) {
  std::string_view rest = StripDataPrefix(data_key);
  std::optional<std::string> key = DecodeMemcomparable(&rest);
  return rest.size() == suffix_bytes ? key : std::nullopt;
}

class TxnScan {
 public:
  TxnScan(const RegionView& view, const KeySpan& span, const TxnBackupOptions& options,
          BackupFileWriter* out)
      : view_(view),
        options_(options),
        out_(*out),
        needs_file_([&options](std::string_view bytes) {
          const std::optional<VersionSummary> summary = VersionSummary::Decode(bytes);
          return !summary || summary->records.MayHave(options.after_ts + 1, options.until_ts + 1);
        }),
        writes_(view.NewIterator(Cf::kWrite, span.lower, span.upper, kUncached,
                                 incremental() ? &needs_file_ : nullptr)),
        values_(view.NewIterator(Cf::kDefault, span.lower, span.upper, kUncached)),
        history_(view.NewIterator(Cf::kWrite, span.lower, span.upper, kUncached)) {}

  absl::Status Run() {
    if (!incremental()) values_->SeekToFirst();
    for (writes_->SeekToFirst(); writes_->Valid();) RETURN_IF_ERROR(ScanKey());
    return writes_->status();
  }

 private:
  bool incremental() const { return options_.after_ts != 0; }
  // Steps over raw keys that sort among the versions.
  bool OnKey(engine::Iterator& it) const {
    for (; it.Valid() && it.key().starts_with(prefix_); it.Next()) {
      if (it.key().size() == prefix_.size() + kTimestampBytes) return true;
    }
    return false;
  }
  const std::string& At(uint64_t ts) {
    AppendTimestamp(&versioned_.assign(prefix_), ts);
    return versioned_;
  }

  // False for a lock or rollback.  The view is valid until the iterator moves, or the next call.
  absl::StatusOr<bool> ReadChange(const engine::Iterator& it, WriteView* change) {
    if (change->ReadChange(it.value())) return true;
    record_ = WriteRecord::Decode(it.value());
    if (!record_) return DataLoss("region {} has a damaged write record", view_.region().id.value);
    change->type = record_->type;
    change->start_ts = record_->start_ts;
    change->short_value = record_->short_value;
    return ChangesValue(record_->type);
  }

  absl::Status ScanKey() {
    std::optional<std::string> key = PlainKey(writes_->key(), kTimestampBytes);
    if (!key) {
      writes_->Next();
      return absl::OkStatus();
    }
    key_ = *std::move(key);
    prefix_ = writes_->key().substr(0, writes_->key().size() - kTimestampBytes);
    RETURN_IF_ERROR(out_.BeginKey(key_));
    ASSIGN_OR_RETURN(const bool changed, AddRecords());
    RETURN_IF_ERROR(AddLongValues());
    for (int steps = 1; OnKey(*writes_); ++steps) {
      steps == kStepsBeforeSeek ? writes_->Seek(At(0)) : writes_->Next();
    }
    // Only a manifest needs the change, which costs two seeks for each key.
    if (!changed || !options_.all_versions || !out_.writes_files()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto after, ValueAt(options_.until_ts));
    ASSIGN_OR_RETURN(const auto before, ValueAt(options_.after_ts));
    out_.NoteChange(key_, before, after);
    return absl::OkStatus();
  }

  // Returns whether there were any.
  absl::StatusOr<bool> AddRecords() {
    bool added = false;
    long_values_.clear();
    for (; OnKey(*writes_) && (options_.all_versions || !added); writes_->Next()) {
      const uint64_t commit_ts = DecodeTimestamp(writes_->key());
      if (commit_ts > options_.until_ts) continue;
      if (commit_ts <= options_.after_ts) break;
      WriteView change;
      ASSIGN_OR_RETURN(const bool changes, ReadChange(*writes_, &change));
      if (!changes) continue;
      if (change.type == RecordType::kDelete && !incremental()) break;
      RETURN_IF_ERROR(out_.Add(Cf::kWrite, writes_->key(), writes_->value()));
      added = true;
      if (change.type == RecordType::kPut && !change.short_value) {
        long_values_.push_back(change.start_ts);
      } else {
        out_.digest(Cf::kWrite).Add(key_, change.short_value.value_or(""));
      }
    }
    return added;
  }

  absl::Status AddLongValues() {
    // Pessimistic transactions do not commit in the order in which they start.
    std::ranges::sort(long_values_, std::greater());
    for (const uint64_t start_ts : long_values_) {
      ASSIGN_OR_RETURN(const std::string_view value, LongValue(start_ts));
      RETURN_IF_ERROR(out_.Add(Cf::kDefault, At(start_ts), value));
      out_.digest(Cf::kDefault).Add(key_, value);
    }
    return absl::OkStatus();
  }

  // Valid until the next call.  An increment needs few values, and Bloom filters find those faster.
  absl::StatusOr<std::string_view> LongValue(uint64_t start_ts) {
    const std::string& key = At(start_ts);
    if (incremental()) {
      ASSIGN_OR_RETURN(const bool found,
                       view_.Get(Cf::kDefault, StripDataPrefix(key), &pinned_, kUncached));
      if (found) return pinned_.view();
    } else {
      RETURN_IF_ERROR(AdvanceValues(key));
      if (values_->Valid() && values_->key() == key) return values_->value();
    }
    return DataLoss("region {} lacks the value that transaction {} committed",
                    view_.region().id.value, start_ts);
  }

  absl::Status AdvanceValues(std::string_view target) {
    for (int steps = 1; values_->Valid() && values_->key() < target; ++steps) {
      steps == kStepsBeforeSeek ? values_->Seek(target) : values_->Next();
    }
    return values_->status();
  }

  absl::StatusOr<std::optional<std::string>> ValueAt(uint64_t ts) {
    for (history_->Seek(At(ts)); OnKey(*history_); history_->Next()) {
      WriteView change;
      ASSIGN_OR_RETURN(const bool changes, ReadChange(*history_, &change));
      if (!changes) continue;
      if (change.type == RecordType::kDelete) break;
      if (change.short_value) return std::string(*change.short_value);
      ASSIGN_OR_RETURN(const std::string_view value, LongValue(change.start_ts));
      return std::string(value);
    }
    RETURN_IF_ERROR(history_->status());
    return std::nullopt;
  }

  const RegionView& view_;
  const TxnBackupOptions& options_;
  BackupFileWriter& out_;
  const engine::SummaryFilter needs_file_;
  const std::unique_ptr<engine::Iterator> writes_;
  const std::unique_ptr<engine::Iterator> values_;
  const std::unique_ptr<engine::Iterator> history_;  // Skips no file.

  // Of the current key.
  std::string key_;
  std::string prefix_;                 // Its data key, without a timestamp.
  std::vector<uint64_t> long_values_;  // By start_ts.

  std::string versioned_;
  std::optional<WriteRecord> record_;
  engine::PinnedValue pinned_;
};

}  // namespace

absl::StatusOr<Refusal> FindBlockingLock(const RegionView& view, const KeySpan& span, uint64_t ts,
                                         const kvrpcpb::Context& context,
                                         const PushedTransactions& pushed) {
  const auto it = view.NewIterator(Cf::kLock, span.lower, span.upper, kUncached);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::optional<LockRecord> lock = LockRecord::Decode(it->value());
    const std::optional<std::string> key = PlainKey(it->key(), 0);
    if (!key) continue;
    if (!lock) return DataLoss("region {} has a damaged lock", view.region().id.value);
    if (ChangesValue(lock->type) && lock->start_ts <= ts && lock->min_commit_ts <= ts &&
        lock->commit_floor < ts && pushed.Limit(lock->txn()) < ts &&
        std::ranges::count(context.resolved_locks(), lock->start_ts) == 0) {
      return KeyIsLocked(TxnKey(*key), *lock);
    }
  }
  RETURN_IF_ERROR(it->status());
  return Refusal();
}

absl::Status ScanTxnData(const RegionView& view, const KeySpan& span,
                         const TxnBackupOptions& options, BackupFileWriter* out) {
  return TxnScan(view, span, options, out).Run();
}

absl::Status ScanRawData(const RegionView& view, const KeySpan& span,
                         const RawBackupOptions& options, BackupFileWriter* out) {
  // Records and locks are taken as they are.
  if (options.stored == ApiVersion::kV2 && options.cf != Cf::kDefault)
    return ScanRawData(view, span, {.cf = options.cf}, out);
  const RawCodec stored(options.stored), wanted(options.wanted);
  const bool converts = options.stored != options.wanted;
  KeySpan raw = span;
  if (options.stored == ApiVersion::kV2) {
    raw = {std::max<std::string>(span.lower, "r"),
           span.upper.empty() ? "s" : std::min<std::string>(span.upper, "s")};
    if (raw.lower >= raw.upper) return absl::OkStatus();
  }
  std::string buffer;
  TxnValueFinder txn_values(&view);
  const auto it = view.NewIterator(options.cf, raw.lower, raw.upper, kUncached);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    std::optional<std::string_view> key = stored.UserKey(StripDataPrefix(it->key()), &buffer);
    if (!key) return DataLoss("region {} has a damaged raw key", view.region().id.value);
    if (options.skip_txn_values && IsEncodedKey(*key, kTimestampBytes)) {
      ASSIGN_OR_RETURN(const bool of_transaction, txn_values.IsTxnValue(*key));
      if (of_transaction) continue;
      if (options.seen != nullptr) options.seen->Note(protocol::kLookalikeKeys);
    }
    if (converts) key = buffer.assign(kDefaultRawPrefix).append(*key);
    RETURN_IF_ERROR(out->BeginKey(*key));
    ASSIGN_OR_RETURN(const RawValue value, stored.Decode(it->value()));
    if (!value.VisibleAt(options.now_seconds)) continue;
    if (options.wanted == ApiVersion::kV2) {
      // Upstream stores need a timestamp that is not 0.
      RETURN_IF_ERROR(out->Add(options.cf, DataKey(TxnKey(*key).At(1)),
                               wanted.Value(value.value, value.expires_at)));
    } else {
      RETURN_IF_ERROR(out->Add(options.cf, it->key(), it->value()));
    }
    out->digest(options.cf).Add(*key, value.value);
  }
  return it->status();
}

}  // namespace tikv::server
