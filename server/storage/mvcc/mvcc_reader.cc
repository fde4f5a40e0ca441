#include "server/storage/mvcc/mvcc_reader.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

// So many steps cost about as much as a seek.
constexpr int kStepsPerSeek = 8;

// As Seek, and cheaper when the target is just ahead.
void SeekNear(engine::Iterator* it, std::string_view target) {
  for (int step = 0; step < kStepsPerSeek && it->Valid() && it->key() < target; ++step) {
    if (!it->TryNext()) break;
    if (!it->Valid() || it->key() >= target) return;
  }
  it->Seek(target);
}

// To the last key below `bound`.  REQUIRES: it stands at or above.
void RetreatBelow(engine::Iterator* it, std::string_view bound) {
  for (int step = 1; it->Valid() && it->key() >= bound; ++step) {
    step == kStepsPerSeek ? it->SeekForPrev(bound) : it->Prev();
  }
}

}  // namespace

template <class Record>
std::optional<Record> MvccReader::Decode(const TxnKey& key, std::string_view bytes) {
  std::optional<Record> record = Record::Decode(bytes);
  if (!record) Check(DataLoss("a record of key {} is damaged", Hex(key.plain)));
  return record;
}

std::optional<LockRecord> MvccReader::Lock(const TxnKey& key) {
  std::optional<LockRecord> lock = StoredLock(key);
  if (lock || failed()) return lock;
  const auto it = std::ranges::lower_bound(
      memory_locks_, key.encoded, {}, [](const MemoryLock& l) -> auto& { return l.key.encoded; });
  if (it == memory_locks_.end() || it->key.encoded != key.encoded || !it->ValidIn(view_->region()))
    return std::nullopt;
  lock = it->record;
  lock->in_memory = true;
  return lock;
}

std::optional<LockRecord> MvccReader::StoredLock(const TxnKey& key) {
  const bool at_cursor = locks_ != nullptr && !failed() && locks_->Valid() &&
                         StripDataPrefix(locks_->key()) == key.encoded;
  engine::PinnedValue pinned;
  if (!at_cursor && !Get(engine::Cf::kLock, key.encoded, &pinned)) return std::nullopt;
  const std::string_view bytes = at_cursor ? locks_->value() : pinned.view();
  std::optional<LockRecord> lock = Decode<LockRecord>(key, bytes);
  if (lock && lock->async_commit) Spend(lock->secondaries.size() * sizeof(std::string));
  if (lock && lock->type == RecordType::kShared) {
    Spend(lock->holders.size() * sizeof(LockRecord));
    shared_lock_bytes_ += bytes.size();
  }
  return lock;
}

std::optional<LockRecord> MvccReader::LockOf(const TxnKey& key, uint64_t start_ts) {
  std::optional<LockRecord> lock = Lock(key);
  const LockRecord* own = lock ? lock->HeldBy(start_ts) : nullptr;
  if (own == nullptr) return std::nullopt;
  if (own->shared) return *own;
  return lock;
}

void MvccReader::WalkVersions(const TxnKey& key, uint64_t ts,
                              absl::FunctionRef<bool(Version&)> visit) {
  if (failure_) return;
  if (versions_ == nullptr)
    versions_ = view_->NewVersionIterator(span_.lower, span_.upper, turn_->options);
  seek_key_.reserve(1 + key.encoded.size() + kTimestampBytes);
  AppendTimestamp(&seek_key_.assign(1, kDataPrefix).append(key.encoded), ts);
  for (versions_->Seek(seek_key_); Visit(*versions_); versions_->Next()) {
    const std::string_view found = StripDataPrefix(versions_->key());
    if (!found.starts_with(key.encoded)) return;
    if (found.size() != key.encoded.size() + kTimestampBytes) continue;  // A raw client's.
    std::optional<WriteRecord> write = Decode<WriteRecord>(key, versions_->value());
    if (!write) return;
    Version version{*std::move(write), DecodeTimestamp(found)};
    if (!visit(version)) return;
  }
}

std::optional<Version> MvccReader::Newest(const TxnKey& key, uint64_t ts) {
  std::optional<Version> newest;
  WalkVersions(key, ts, [&](Version& version) {
    newest = std::move(version);
    return false;
  });
  return newest;
}

std::optional<Version> MvccReader::Visible(const TxnKey& key, uint64_t ts) {
  std::optional<Version> put;
  for (std::optional<uint64_t> from = ts; from;) {
    WalkVersions(key, *std::exchange(from, std::nullopt), [&](Version& version) {
      if (ChangesValue(version.type)) {
        if (version.type == RecordType::kPut) put = std::move(version);
        return false;
      }
      const std::optional<LastChange>& hint = version.last_change;
      // A damaged hint must not lead in a circle.
      if (!hint || hint->commit_ts >= version.commit_ts) return true;
      if (hint->commit_ts != 0) from = hint->commit_ts;
      return false;
    });
  }
  return put;
}

LastChange MvccReader::LastChangeBelow(const TxnKey& key, uint64_t commit_ts) {
  LastChange found;
  uint64_t steps = 0;
  WalkVersions(key, commit_ts - 1, [&](const Version& version) {
    ++steps;
    if (ChangesValue(version.type)) {
      found = {version.commit_ts, steps};
    } else if (version.last_change) {
      found = {version.last_change->commit_ts, version.last_change->distance + steps};
    } else {
      return true;
    }
    return false;
  });
  return found;
}

std::optional<WriteRecord> MvccReader::WriteAt(const TxnKey& key, uint64_t commit_ts) {
  engine::PinnedValue bytes;
  if (!Get(engine::Cf::kWrite, key.At(commit_ts), &bytes)) return std::nullopt;
  return Decode<WriteRecord>(key, bytes.view());
}

TxnHistory MvccReader::History(const TxnKey& key, uint64_t start_ts) {
  TxnHistory history;
  WalkVersions(key, kMaxTimestamp, [&](Version& version) {
    if (version.commit_ts == start_ts) {
      history.rolled_back = version.type == RecordType::kRollback || version.overlapped_rollback;
    } else if (version.start_ts == start_ts) {
      history.commit_ts = version.commit_ts;
      history.secondary = version.secondary;
    }
    const bool more = version.commit_ts > start_ts && !history.ended();
    if (!history.newest) history.newest = std::move(version);
    return more;
  });
  return history;
}

bool MvccReader::IsCached(const TxnKey& key, uint64_t ts) const {
  ReadTurn turn{turn_->header, {.fill_cache = turn_->options.fill_cache, .cache_only = true}};
  MvccReader probe(view_, span_, reads_, &turn);
  const std::optional<Version> put = probe.Visible(key, ts);
  engine::PinnedValue value;
  if (put && !put->short_value) probe.Get(engine::Cf::kDefault, key.At(put->start_ts), &value);
  return !probe.failure_.is_cache_miss();
}

void MvccReader::GiveOut(size_t bytes) {
  if (failure_) return;
  reads_->CountRead(*view_, turn_, 1, bytes);
  given_bytes_ += bytes + kPairOverhead;
  const size_t most = reads_->limits().max_result_bytes;
  if (given_bytes_ > most) Fail(StorageError::ResultTooLarge(most));
}

void MvccReader::Fail(StorageError error) {
  if (!failure_) failure_ = std::move(error);
}

bool MvccReader::Get(engine::Cf cf, std::string_view key, engine::PinnedValue* value) {
  if (failure_) return false;
  const absl::StatusOr<bool> found = view_->Get(cf, key, value, turn_->options);
  Check(found.status());
  return Spend(value->view().size()) && *found;
}

std::string MvccReader::LongValue(const TxnKey& key, uint64_t start_ts) {
  engine::PinnedValue value;
  if (Get(engine::Cf::kDefault, key.At(start_ts), &value)) return std::string(value.view());
  Check(DataLoss("DefaultNotFound: key {} has no value for start_ts {}", Hex(key.plain), start_ts));
  return {};
}

std::unique_ptr<engine::Iterator> MvccReader::NewIterator(engine::Cf cf) const {
  return view_->NewIterator(cf, span_.lower, span_.upper, turn_->options);
}

bool MvccReader::Visit(const engine::Iterator& it) {
  if (it.Valid()) return Spend(it.value().size());
  Check(it.status());
  return false;
}

bool MvccReader::Spend(size_t bytes) {
  constexpr size_t kBytesPerVisit = 1024;
  visits_ += 1 + bytes / kBytesPerVisit;
  if (turn_->options.cache_only && visits_ > reads_->limits().max_inline_visits) {
    Fail(StorageError::CacheMiss());
  }
  if (RegionError error = reads_->MayGoOn(turn_, bytes)) Fail(std::move(error));
  return !failure_;
}

void MvccReader::Check(const absl::Status& status) {
  if (status.ok()) return;
  const bool miss = turn_->options.cache_only && absl::IsUnavailable(status);
  Fail(miss ? StorageError::CacheMiss() : StorageError::Engine(status));
}

KeyCursor::KeyCursor(MvccReader* reader, engine::Cf cf, bool reverse)
    : reader_(reader),
      suffix_bytes_(cf == engine::Cf::kLock ? 0 : kTimestampBytes),
      reverse_(reverse),
      it_(reader->NewIterator(cf)) {
  if (cf == engine::Cf::kLock) reader_->locks_ = it_.get();
  reverse_ ? it_->SeekToLast() : it_->SeekToFirst();
  Settle();
  if (cf == engine::Cf::kLock && !reverse) in_memory_ = reader->memory_locks_;
  SkipInvalid();
}

KeyCursor::~KeyCursor() {
  if (reader_->locks_ == it_.get()) reader_->locks_ = nullptr;
}

const TxnKey* KeyCursor::key() const {
  if (reader_->failed()) return nullptr;
  if (!in_memory_.empty() && (!stored_ || in_memory_[0].key.encoded <= stored_->encoded))
    return &in_memory_[0].key;
  return stored_ ? &*stored_ : nullptr;
}

void KeyCursor::SkipInvalid() {
  while (!in_memory_.empty() && !in_memory_[0].ValidIn(reader_->view().region()))
    in_memory_ = in_memory_.subspan(1);
}

void KeyCursor::Next() {
  if (!in_memory_.empty() && key() == &in_memory_[0].key) {
    const bool also_stored = stored_ && stored_->encoded == in_memory_[0].key.encoded;
    in_memory_ = in_memory_.subspan(1);
    SkipInvalid();
    if (!also_stored) return;
  }
  if (!stored_) return;
  if (reverse_) {
    RetreatBelow(it_.get(), DataKey(stored_->encoded));
  } else {
    SeekNear(it_.get(), DataKey(stored_->End()));
  }
  Settle();
}

void KeyCursor::Settle() {
  for (stored_.reset(); reader_->Visit(*it_); reverse_ ? it_->Prev() : it_->Next()) {
    std::string_view rest = StripDataPrefix(it_->key());
    const std::optional<std::string> plain = DecodeMemcomparable(&rest);
    if (!plain || rest.size() != suffix_bytes_) continue;
    stored_.emplace(*plain);
    return;
  }
}

}  // namespace tikv::server
